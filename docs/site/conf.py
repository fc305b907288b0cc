"""The Sphinx configuration of the documentation site, which docs/site/build uses."""

import re
from pathlib import Path

DOCS = Path(__file__).resolve().parents[1]
ROOT = DOCS.parent

project = "tranca"
release = re.search(r"^ +VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text(), re.M)[1]
extensions = ["breathe", "myst_parser", "sphinxcontrib.mermaid"]
html_theme = "furo"
html_title = f"tranca {release}"
html_show_copyright = False
highlight_language = "text"
myst_heading_anchors = 3

breathe_projects = {project: str(ROOT / "build/doxygen/xml")}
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
    text = re.sub(r"(?<!!)\[([^][]+)\]\((\.\./[^)#]*)[^)]*\)", link, text)
    source[0] = text + navigation(text) if page == "index" else text


def setup(app):
    app.connect("source-read", adapt_markdown)
