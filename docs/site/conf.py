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

breathe_projects = {project: str(DOXYGEN_XML)}
breathe_default_project = project


def navigation(index):
    """Returns the sidebar as toctree directives, with one for each section of the index page."""
    directives = ""
    for section in index.split("\n## ")[1:]:
        caption = section.partition("\n")[0]
        pages = re.findall(r"^- \[.*?\]\((.*?)\.(?:md|rst)\)", section, re.M)
        directives += "\n".join(["", "```{toctree}", ":hidden:", f":caption: {caption}", *pages, "```", ""])
    return directives


def adapt_markdown(_app, page, source):
    """The guides are written for GitHub, so this converts the parts that Sphinx spells differently."""

    def link(match):
        label, path = match[1], match[2]
        target = ((DOCS / page).parent / path).resolve()
        if DOCS in target.parents:
            return match[0]
        return f"{{download}}`{label.replace('`', '')} <{path}>`" if target.is_file() else label

    text = source[0].replace("```mermaid", "```{mermaid}")
    text = text.replace("[API reference](../include/tranca)", "[API reference](site/api.rst)")
    text = re.sub(r"(?<!!)\[([^][]+)\]\((\.\./[^)#]*)[^)]*\)", link, text)
    source[0] = text + navigation(text) if page == "index" else text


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
    app.connect("source-read", add_name_index)
    app.connect("source-read", adapt_markdown)
