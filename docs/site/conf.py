"""The Sphinx configuration of the documentation site, which docs/site/build uses."""

import re
from pathlib import Path
from xml.etree import ElementTree

DOCS = Path(__file__).resolve().parents[1]
ROOT = DOCS.parent
DOXYGEN_XML = ROOT / "build/doxygen/xml"

project = "tranca"
release = re.search(r"^ +VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text(), re.M)[1]
extensions = ["breathe", "myst_parser", "sphinxcontrib.mermaid"]
html_theme = "sphinx_rtd_theme"
html_static_path = ["layout.css", str(ROOT / "build/mermaid/static")]
html_js_files = ["mermaid.min.js"]
html_css_files = ["layout.css"]
html_title = f"tranca {release}"
html_show_copyright = False
highlight_language = "cpp"
suppress_warnings = ["misc.highlighting_failure"]  # A @verbatim block is not C++.
mermaid_version = ""  # Selects the site's own copy instead of a CDN, so that the diagrams work offline.
mermaid_init_js = ""  # Mermaid starts by itself.
myst_heading_anchors = 3
toc_object_entries = False

breathe_projects = {project: str(DOXYGEN_XML)}
breathe_default_project = project
breathe_default_members = ("members", "undoc-members")

linked_files = set()  # The files outside docs to which the guides link, relative to the repository.


def navigation(index):
    """Returns the sidebar as toctree directives, with one for each section of the index page."""
    directives = ""
    for section in index.split("\n## ")[1:]:
        caption = section.partition("\n")[0]
        pages = re.findall(r"^- \[.*?\]\((.*?)\.(?:md|rst)\)", section, re.M)
        directives += "\n".join(["", "```{toctree}", ":hidden:", f":caption: {caption}", *pages, "```", ""])
    return directives


def quick_start():
    """Returns the first program and the table of locks from the README, with links that are relative to docs."""
    readme = (ROOT / "README.md").read_text()
    program = re.search(r"^```cpp\n#include.*?(?=^## )", readme, re.M | re.S)[0]
    table = re.search(r"^## Which lock do I need\?\n.*?(?=^## )", readme, re.M | re.S)[0]
    text = f"## A first program\n\n{program}{table}"
    return re.sub(r"\]\((?!\w+:)", "](../", text).replace("](../docs/", "](")


def adapt_markdown(app, page, source):
    """The guides are written for GitHub, so this converts the parts that Sphinx spells differently."""

    def link(match):
        label, path = match[1], match[2]
        target = ((DOCS / page).parent / path).resolve()
        if DOCS in target.parents:
            return match[0]
        if not target.is_file():
            return label
        file = target.relative_to(ROOT)
        linked_files.add(file)
        url = app.builder.get_relative_uri(page, f"files/{file}")
        return f'<a href="{url}">{label}</a>'

    text = source[0].replace("```mermaid", "```{mermaid}")
    text = text.replace("[API reference](../include/tranca)", "[API reference](site/api.rst)")
    if page == "index":
        text = text.replace("## Start here", quick_start() + "## Start here") + navigation(text)
    source[0] = re.sub(r"(?<!!)\[([^][]+)\]\((\.\./[^)#]*)[^)]*\)", link, text)


def file_pages(app):
    """Yields a page for each linked file, because a browser would download the file itself instead of showing it."""
    for file in sorted(linked_files):
        language = {".cpp": "cpp", ".hpp": "cpp", ".md": "markdown"}.get(file.suffix, "text")
        code = app.builder.highlighter.highlight_block((ROOT / file).read_text(), language)
        yield f"files/{file}", {"title": file.name, "body": f"<h1>{file}</h1>{code}"}, "page.html"


def definition(reference):
    return ElementTree.parse(DOXYGEN_XML / f"{reference.get('refid')}.xml").find("compounddef")


def inherited_functions(compound):
    """Yields a paragraph for each of a class's bases in tranca, with links to its public functions."""
    for base in map(definition, compound.findall("basecompoundref[@refid]")):
        scope = base.findtext("compoundname")
        functions = base.findall("sectiondef[@kind='public-func']/memberdef/name")
        omitted = (scope.split("::")[-1], "lock")  # The constructor, and a deleted function.
        names = dict.fromkeys(f.text for f in functions if f.text.isidentifier() and f.text not in omitted)
        if names:
            links = ", ".join(f":cpp:func:`~{scope}::{name}`" for name in names)
            yield f"Inherited from :cpp:class:`~{scope}`: {links}."
        yield from inherited_functions(base)


def add_entries(_app, _page, source):
    """Replaces the comment ".. entry for NAME" with a section that documents everything of that name."""

    def entry_for(match):
        name = match[1]
        namespace = ElementTree.parse(DOXYGEN_XML / "namespacetranca.xml")
        parts = []
        for compound in map(definition, namespace.findall(f".//innerclass[.='tranca::{name}']")):
            header = compound.find("location").get("file").removeprefix("include/")
            parts.append(f"Defined in ``<{header}>``.")
            parts += [*inherited_functions(compound), f".. doxygen{compound.get('kind')}:: tranca::{name}"]
        for member in namespace.findall(f".//memberdef[name='{name}']"):
            parts.append(f".. doxygen{member.get('kind')}:: tranca::{name}{member.findtext('argsstring', '')}")
        if not parts:
            raise LookupError(f"tranca::{name} does not exist")
        return "\n\n".join([f"{name}\n{'-' * len(name)}", *parts, ""])

    source[0] = re.sub(r"^\.\. entry for (.*)", entry_for, source[0], flags=re.M)


def add_name_index(_app, _page, source):
    """Replaces the comment ".. index of NAMESPACE" with links to its classes, enumerations and functions."""

    def index_of(match):
        namespace = ElementTree.parse(DOXYGEN_XML / f"namespace{match[1]}.xml")
        entries = namespace.findall(".//innerclass") + namespace.findall(".//memberdef/name")
        names = sorted({entry.text.split("::")[-1] for entry in entries})
        links = "".join(f"   * :cpp:any:`~{match[1]}::{name}`\n" for name in names if name.isidentifier())
        return f".. hlist::\n   :columns: 3\n\n{links}"

    source[0] = re.sub(r"^\.\. index of (.*)", index_of, source[0], flags=re.M)


def setup(app):
    app.connect("html-collect-pages", file_pages)
    app.connect("source-read", add_entries)
    app.connect("source-read", add_name_index)
    app.connect("source-read", adapt_markdown)
