"""The links in a user's copy of the guide."""

import json
import posixpath
from urllib.parse import urlsplit

from markdown_it import MarkdownIt
from markdown_it.tree import SyntaxTreeNode

from vgd_kernel.services.guide_copy import guide_copy


def elements_of(name, data):
    text = data.decode()
    if name.endswith(".ipynb"):
        cells = [cell for cell in json.loads(text)["cells"] if cell["cell_type"] == "markdown"]
        text = "\n\n".join("".join(cell["source"]) for cell in cells)
    return list(SyntaxTreeNode(MarkdownIt().parse(text)).walk())


def ids_in_jupyterlab(elements):
    headings = [element.children[0] for element in elements if element.type == "heading"]
    return ["".join(part.content for part in each.children).replace(" ", "-") for each in headings]


def test_every_relative_link_leads_to_a_file_and_heading_of_the_copy():
    files = guide_copy()
    pages = {
        name: elements_of(name, files[name]) for name in files if name.endswith((".md", ".ipynb"))
    }
    links = [
        (name, element.attrs.get("href") or element.attrs["src"])
        for name, elements in pages.items()
        for element in elements
        if element.type in ("link", "image")
    ]
    assert ("1_start/1_first_flow.ipynb", "../index.ipynb") in links
    broken = []
    for name, link in links:
        url = urlsplit(link)
        if url.scheme:
            continue
        target = posixpath.normpath(f"{name}/../{url.path}") if url.path else name
        if target not in files or (
            url.fragment and url.fragment not in ids_in_jupyterlab(pages[target])
        ):
            broken.append((name, link))
    assert broken == []


def test_a_page_outside_the_guide_is_named_instead_of_linked():
    text = guide_copy()["reference/upgrading.md"].decode()
    assert "changelog (`CHANGELOG.md` in the source repository)" in text
