"""The help of each method of `col` has an example, which runs and shows how polars differs."""

import doctest
import pydoc
import random
import re
from pathlib import Path

import method_examples
import pytest
from method_examples import CALLS, DIFFERENCES, methods, shown_example
from polars.exceptions import PolarsError
from polars_oracle import differing_columns, in_polars

from vgd_kernel import Flow, col
from vgd_kernel.model.errors import RunFailedError

pytestmark = pytest.mark.filterwarnings("ignore:`q?cut` is deprecated")

ROOT = Path(__file__).parents[4]
METHODS = methods()

AWKWARD_CELLS = {
    int: [0, -3],
    float: [0.0, -2.5, 0.5, 2.675],
    bool: [True, False],
    str: [""],
    list: [[], [None, 40]],
}
"""Cells on which libraries tend to disagree, by the type of their column."""


class WordChecker(doctest.OutputChecker):
    def check_output(self, want, got, optionflags):
        got = got.removeprefix("vgd_kernel.model.errors.")  # of an exception
        return want.split() == got.split()


def test_every_method_has_an_example_that_calls_it():
    assert sorted(CALLS) == sorted(METHODS)
    assert DIFFERENCES.keys() <= CALLS.keys()
    for name, method in METHODS.items():
        call = name if name.startswith("col.") else f".{name}"
        assert f"{call}(" in shown_example(method), f"{name} has no example. Run `make fix`."


@pytest.mark.exhaustive_after(10)
@pytest.mark.parametrize("name", METHODS)
def test_an_example_prints_what_the_help_shows(name, capsys, caplog):
    help_text = pydoc.render_doc(METHODS[name], renderer=pydoc.plaintext)
    test = doctest.DocTestParser().get_doctest(help_text, {"Flow": Flow, "col": col}, name, None, 0)
    report = []
    result = doctest.DocTestRunner(WordChecker(), verbose=False).run(test, out=report.append)
    assert not result.failed, "".join(report)
    assert result.attempted >= 2
    has_warned = bool(capsys.readouterr().err or caplog.text)
    assert has_warned == ("a warning" in DIFFERENCES.get(name, ""))


def test_the_differences_that_the_manual_lists_have_examples():
    manual = (ROOT / "notebooks/reference/formulas.md").read_text("utf-8")
    table = manual.partition("These differ from polars")[2].split("\n\n")[1]
    first_cells = " ".join(row.split("|")[1] for row in table.splitlines())
    listed = set(re.findall(r"`([\w.]+)", first_cells)) & METHODS.keys()
    assert {"round", "str.join"} <= listed <= DIFFERENCES.keys()


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", METHODS)
def test_the_help_has_the_current_example(name):
    """This also checks polars' side of each difference."""
    current = method_examples.example(name)
    assert shown_example(METHODS[name]).split() == current.split(), "Run `make fix`."


def awkward_columns(call):
    """Return the columns of an example with empty, repeated and awkward cells, shuffled."""
    rng, columns = random.Random(0), {}
    for name, cells in method_examples.sample_columns(call).items():
        is_date = name in method_examples.SOURCE["conversions"]
        choices = [*cells, None, *([] if is_date else AWKWARD_CELLS[type(cells[0])])]
        columns[name] = rng.sample([*choices, *rng.choices(choices, k=24)][:24], 24)
    return columns


def differs_from_polars(call):
    columns = awkward_columns(call)
    table = method_examples.input_table(columns)
    try:
        theirs = in_polars(call, table)
    except AttributeError:  # polars has no such method
        return False
    except PolarsError:
        theirs = None
    try:
        ours = method_examples.run(call, columns)
    except RunFailedError:
        return theirs is not None
    return theirs is None or bool(differing_columns(ours, theirs))


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", sorted(CALLS.keys() - DIFFERENCES.keys()))
def test_a_method_gives_the_result_of_polars_unless_its_example_shows_a_difference(name):
    differing = list(filter(differs_from_polars, CALLS[name]))
    assert not differing, "Show and explain the difference in method_examples.ini."


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("name", ["round", "ne", "n_unique", "is_finite", "col.date", "qcut"])
def test_the_comparison_with_polars_finds_a_known_difference(name):
    assert differs_from_polars(CALLS[name][-1])
