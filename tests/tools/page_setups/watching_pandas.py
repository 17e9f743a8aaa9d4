"""A server for the job, and a notebook with the code of the page's script."""

import nbformat
from manual_examples import BLOCK
from page_checks import PAGES, check_afterward


def prepare(scene):
    blocks = BLOCK.finditer((PAGES / "watching-pandas.md").read_text("utf-8"))
    (code,) = (block["code"] for block in blocks if block["file"] == "clean.py")
    kernel = {"name": "python3", "display_name": "Python 3", "language": "python"}
    cells = [nbformat.v4.new_code_cell(code)]
    notebook = nbformat.v4.new_notebook(cells=cells, metadata={"kernelspec": kernel})
    nbformat.write(notebook, scene.folder / "clean.ipynb")
    scene.start_server()
    check_afterward(scene, check)


def check(page):
    assert list(page.nightly.runs()["state"]) == ["succeeded", "succeeded"]
    assert len(page.nightly.history().findings()) == len(page.seen.findings()) == 2
