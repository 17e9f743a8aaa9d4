"""The last release's guide and the examples of its manual run on today's code.

The pages come from git with their `page_setups`, which check the results that they state. The
runners, the servers and the mocks are today's.
"""
# ruff: noqa: E501 - each break is one line

import os
import re
import sys
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

import nbformat
import pytest
from guide_runs import running_guide
from manual_examples import run_examples
from releases import COMMITS, LATEST, ROOT, extract, git


class Break(NamedTuple):
    """A change that is meant, as the edit that a user who upgrades has to make.

    Attributes:
        page: The release's page or notebook, below ``notebooks``.
        old: Text that no longer holds: code, a shown result, or a check in the page's setup.
        new: Its replacement, wherever it occurs in the page and in its setup.
        step: Words of the upgrade step in CHANGELOG.md.
    """

    page: str
    old: str
    new: str
    step: str


# One line each, such as:
#   Break("reference/tables.md", '"export.csv")', '"export.csv", encoding="cp852")', "need `encoding=`"),
# fmt: off
BREAKS: list[Break] = [
    Break("1_start/5_problems.ipynb", 'col("units").sum()', 'col("units").number(strict=False).sum()', "`number(strict=False)`"),
    Break("reference/tables.md", "summed = amounts.", 'summed = amounts.filter_rows(col("amount") != "open").', "a cell that it cannot read"),
    Break("reference/python-environments.md", "assert page.version", "page.flow.run(wait=True); assert page.version", "`flow.run(wait=True)` to update"),
]
# fmt: on

TOOLS = Path("tests/tools")
SETUPS = ("page_setups", "page_checks")

long = pytest.mark.long("integration/test_manual_examples.py", "integration/test_notebooks.py")
pytestmark = pytest.mark.timeout(900)


def released(pattern, *git_arguments):
    return re.findall(rf"notebooks/({pattern})$", git(*git_arguments).decode(), re.M)


PAGES = released(r"reference/.*\.md", "grep", "-lE", "^```(python|bash)$", COMMITS[LATEST])
NOTEBOOKS = released(r"\d\w+/\d\w+\.ipynb", "ls-tree", "-r", "--name-only", COMMITS[LATEST])


def upgraded(folder, breaks):
    """Extract the release's pages and their setups, and make the edits of some breaks."""
    tree = folder / "release"
    extract(LATEST, tree, "notebooks", f"{TOOLS}/page_setups", f"{TOOLS}/page_checks.py")
    for name in ("vgd_kernel", "server_ext", "node_modules"):  # setups look for them in a checkout
        (tree / name).symlink_to(ROOT / name)
    for each in breaks:
        page = tree / "notebooks" / each.page
        setup = tree / TOOLS / "page_setups" / f"{page.stem.replace('-', '_')}.py"
        edited = [edit(file, each.old, each.new) for file in (page, setup) if file.exists()]
        assert any(edited), f"{each.page} and its setup do not have {each.old!r}."
    return tree


def edit(file, old, new):
    """Replace text in a file or in a notebook's cells; return whether it was there."""
    if file.suffix != ".ipynb":
        text = file.read_text("utf-8")
        file.write_text(text.replace(old, new), "utf-8")
        return old in text
    notebook = nbformat.read(file, as_version=4)
    cells = [cell for cell in notebook.cells if old in cell.source]
    for cell in cells:
        cell.source = cell.source.replace(old, new)
    nbformat.write(notebook, file)
    return bool(cells)


@contextmanager
def setups_of(tree):
    """Let the release's setups hide today's, here and in the process of the examples."""

    def forget():
        names = [name for name in sys.modules if name.partition(".")[0] in SETUPS]
        return {name: sys.modules.pop(name) for name in names}

    todays = forget()
    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.syspath_prepend(tree / TOOLS)
            paths = filter(None, (tree / TOOLS, ROOT / TOOLS, os.environ.get("PYTHONPATH")))
            patch.setenv("PYTHONPATH", os.pathsep.join(map(str, paths)))
            yield
    finally:
        forget()
        sys.modules.update(todays)


def failure(page, breaks, work):
    """Run a page or notebook with the edits of some breaks; return its error, or None."""
    tree = upgraded(work, breaks)
    if page in NOTEBOOKS:
        with running_guide(work, tree / "notebooks") as guide:
            return guide.begin(page.removesuffix(".ipynb")).exception()
    with setups_of(tree):
        done = run_examples(tree / "notebooks" / page, work)
    return done.stdout[-5000:] if done.returncode else None


@pytest.fixture(scope="module")
def guide(tmp_path_factory):
    work = tmp_path_factory.mktemp("guide")
    with running_guide(work, upgraded(work, BREAKS) / "notebooks") as started:
        yield started


@long
@pytest.mark.parametrize("page", PAGES)
def test_the_examples_of_a_released_page_run(page, tmp_path):
    error = failure(page, BREAKS, tmp_path)
    assert error is None, f"If this break is meant, add it to BREAKS.\n{error}"


@long
@pytest.mark.parametrize("page", NOTEBOOKS)
def test_a_released_notebook_runs(page, guide):
    guide.results(page.removesuffix(".ipynb"))


if BREAKS:  # without parameters the test would be skipped, which fails in CI

    @long
    @pytest.mark.parametrize("meant", BREAKS, ids=lambda each: each.page)
    def test_a_page_still_breaks_without_its_edit(meant, tmp_path):
        others = [each for each in BREAKS if each != meant]
        assert failure(meant.page, others, tmp_path), "It works again; remove it from BREAKS."


def test_each_break_is_on_its_page_and_has_an_upgrade_step(tmp_path):
    changelog = (ROOT / "CHANGELOG.md").read_text("utf-8")
    steps = changelog.partition("\n### Upgrading\n")[2].partition("\n### ")[0]
    assert steps
    assert [each for each in BREAKS if not each.step or each.step not in steps] == []
    assert "reference/tables.md" in PAGES
    assert "1_start/1_first_flow.ipynb" in NOTEBOOKS
    assert [each for each in BREAKS if each.page not in PAGES + NOTEBOOKS] == []
    upgraded(tmp_path, BREAKS)


@long
def test_a_result_that_differs_from_the_released_page_is_noticed(tmp_path):
    page = "reference/pipelines.md"
    other_result = Break(page, '"north,16.5"', '"north,61.5"', "")
    error = failure(page, [*BREAKS, other_result], tmp_path)
    assert '"north,61.5"' in error
