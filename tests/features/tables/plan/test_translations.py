"""The names in generated pandas code agree with those that the translation to polars knows."""

import datetime
from dataclasses import replace
from pathlib import Path
from unittest import mock

import pytest
from polars_oracle import random_table
from table_chains import query_of, run

from vgd_kernel.features.tables import pandas_helpers
from vgd_kernel.features.tables.formulas.catalog import catalog, declared_in
from vgd_kernel.features.tables.formulas.parser import with_variables
from vgd_kernel.features.tables.nodes.add_column import AddColumn
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import from_arrow
from vgd_kernel.features.tables.plan import lowering
from vgd_kernel.features.tables.plan.lowering import expressions, methods
from vgd_kernel.features.tables.plan.lowering.grouping import Aggregating
from vgd_kernel.features.tables.steps import interpreter
from vgd_kernel.model.errors import PlatformError

_LINES = Path(__file__).with_name("function_modes.txt").read_text("utf-8").splitlines()
RECORDS = [line.split(maxsplit=2) for line in _LINES if line and not line.startswith("#")]


def is_accepted(path):
    """Return whether the interpreter accepts a helper, or a path such as ``str.slice``."""
    try:
        return callable(pandas_helpers.functions()[path])
    except KeyError:
        attributes = path.removeprefix("pd.").removeprefix("np.").split(".")
        return interpreter._ATTRIBUTES.issuperset(attributes)


@pytest.mark.parametrize("table", ["ROW_WISE", "COLUMN_WISE", "IN_BATCHES"])
def test_each_key_names_a_helper_or_an_attribute(table):
    assert [path for path in getattr(methods, table) if not is_accepted(path)] == []


def test_no_key_is_both_row_wise_and_column_wise():
    assert methods.ROW_WISE.keys().isdisjoint(methods.COLUMN_WISE)
    assert methods.IN_BATCHES.isdisjoint(methods.COLUMN_WISE)


@pytest.mark.parametrize("is_row_wise", [True, False])
@pytest.mark.parametrize("path", ["abs", "shift", "dt.second"])
def test_a_second_translation_of_a_key_is_refused(path, is_row_wise):
    before = methods.ROW_WISE | methods.COLUMN_WISE
    function = replace(catalog()["sign"], polars={path: lambda x: x.raw}, is_row_wise=is_row_wise)
    with pytest.raises(PlatformError, match=f"sign translates {path} a second time"):
        methods.add_translations(function)
    assert before == methods.ROW_WISE | methods.COLUMN_WISE


def test_the_interpreter_names_the_helpers_that_it_replaces():
    callables, helpers = interpreter._callables(), pandas_helpers.functions()
    replaced = [name for name in helpers if callables.get(name, helpers[name]) is not helpers[name]]
    assert len(replaced) == 8
    assert [name for name in replaced if f"``{name}``" not in interpreter.__doc__] == []


def test_every_function_has_a_recorded_mode():
    assert sorted(name for _, name, _ in RECORDS) == sorted(catalog())
    assert [name for _, name, call in RECORDS if f"{name}(" not in call] == []


@pytest.fixture(scope="module")
def table():
    columns = random_table(
        digits=["7", "012", None],
        iso=["2024-01-31", None],
        clock=["08:30:00", None],
        span=[datetime.timedelta(hours=36), None],
        utc=[datetime.datetime(2024, 1, 31, tzinfo=datetime.UTC), None],
        numbers=[[1, 2], [], None],
    )
    return from_arrow(columns.to_arrow())


def mode_of(step, table):
    """Run a step as a query, and return where it is calculated."""
    with mock.patch.object(expressions, "_batched", wraps=expressions._batched) as batched:
        try:
            lowering.collect(query_of(table, [(step, [])]), run)
        except lowering.NotLowered:
            return "memory"
    return "batches" if batched.called else "polars"


def step_of(name, call):
    """Return the step in which a function is typically called."""
    if catalog()[name] in declared_in("aggregates"):
        summary = {"function": "expression", "expression": call, "name": "x"}
        return Aggregating(by="city", summaries=[summary])
    expression = with_variables(call, {"REGION": "north"}.get, ())
    return AddColumn(column="x", mode="expression", expression=expression)


@pytest.mark.exhaustive
@pytest.mark.parametrize(("mode", "name", "call"), RECORDS, ids=[name for _, name, _ in RECORDS])
def test_a_typical_call_runs_where_it_is_recorded(table, mode, name, call):
    actual = mode_of(step_of(name, call), table)
    assert actual == mode, "If this change is intended, update function_modes.txt."
