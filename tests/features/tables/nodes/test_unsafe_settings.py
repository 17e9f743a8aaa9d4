"""A step whose settings would let through what it is to remove fails, and nothing is written."""

from pathlib import Path

import pytest

from vgd_kernel import Flow
from vgd_kernel.features.tables.nodes.filter_rows import FilterRows
from vgd_kernel.features.tables.nodes.select_columns import SelectColumns
from vgd_kernel.features.tables.preview import Arrival
from vgd_kernel.features.tables.refusal import RefusalError
from vgd_kernel.model import installed
from vgd_kernel.model.errors import RunFailedError
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError

pytestmark = pytest.mark.starts("python")

ROWS = [{"team": "Ops", "SSN": 1}, {"team": "Dev", "SSN": 2}]
OPS = {"column": "team", "value": "Ops"}


@pytest.fixture
def staff(in_empty_folder):
    Path("staff.csv").write_text("team,SSN\nOps,1\nDev,2\n")
    return Flow().read_table("staff.csv")


def assert_refused(step, words):
    with pytest.raises(RunFailedError, match=words):
        step.write_table("public.csv").flow.run(wait=True)
    assert not Path("public.csv").exists()


@pytest.mark.exhaustive_after(1)
def test_dropping_a_missing_column_fails(is_streamed, staff):
    step = staff.select_columns("ssn", action="drop")
    assert_refused(step, r'Did you mean "SSN".*optional=\["ssn"\]')
    assert [problem.code for problem in step.flow.check()] == ["unknown-column"]


@pytest.mark.exhaustive
def test_an_optional_column_is_dropped_if_it_is_there(is_streamed, staff, caplog):
    step = staff.select_columns("notes", action="drop", optional=["notes", "SSN"])
    step.write_table("public.csv").flow.run(wait=True)
    assert Path("public.csv").read_text().split() == ["team", "Ops", "Dev"]
    assert not caplog.messages


def test_the_remedy_marks_all_missing_columns():
    fields = {"action": "drop", "columns": ["a", "SSN", "b"]}
    with pytest.raises(RefusalError) as refusal:
        SelectColumns(**fields).apply(ROWS)
    (remedy,) = refusal.value.remedies
    assert list(SelectColumns(**fields, **remedy.fields).apply(ROWS)[0]) == ["team"]


def test_optional_does_not_turn_keeping_into_dropping(staff):
    with pytest.raises(NodeArgumentError, match='unless action is "drop"'):
        staff.select_columns("team", optional=["SSN"])


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("fields", "problem", "rows"),
    [
        ({}, "has no condition", 2),
        ({"mode": "expression", "action": "drop"}, "has no condition", 2),
        ({"rules": [{"column": "team", "test": "in"}]}, "Rule 1 of the filter has no value", 2),
        ({"rules": [OPS, {"column": "SSN"}]}, "Rule 2 of the filter has no value", 1),
        ({"rules": [OPS, {"value": "1"}]}, "Rule 2 of the filter has no column", 1),
    ],
)
def test_an_unfinished_filter_fails_a_run_but_has_a_preview(staff, fields, problem, rows):
    assert_refused(staff.filter_rows(raw=fields), problem)
    preview = FilterRows(**fields).preview([Arrival("", "", {"payload": ROWS})])
    assert len(preview.table) == rows
    assert problem in preview.notes[0]


@pytest.mark.exhaustive
def test_an_unfinished_filter_fails_a_streamed_table_too(is_streamed, staff):
    assert_refused(staff.filter_rows(), "has no condition")


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("type", "fields", "problem"),
    [
        ("add column", {}, "adds no column"),
        ("add column", {"left": "SSN"}, "adds no column"),
        ("add column", {"left": "SSN", "number": "2", "more": [{"column": "b"}]}, "no expression"),
        ("clean table", {"rules": [{"columns": ["SSN"]}]}, "Rule 1 has no value"),
        ("group rows", {}, "no groups and no aggregations"),
    ],
)
def test_other_unfinished_steps_fail_a_run_but_have_a_preview(
    is_streamed, staff, type, fields, problem
):
    assert_refused(getattr(staff, type.replace(" ", "_"))(raw=fields), problem)
    preview = installed().get(type)(**fields).preview([Arrival("", "", {"payload": ROWS})])
    assert len(preview.table) == len(ROWS)
    assert problem in preview.notes[0]


def test_rows_are_not_appended_below_a_total(staff):
    Path("log.csv").write_text(before := "team,SSN\nA,1\nB,2\nC,4\nTotal,7\n")
    with pytest.raises(RunFailedError, match="ends with a total or a note"):
        staff.write_table("log.csv", append=True).flow.run(wait=True)
    assert Path("log.csv").read_text() == before


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("name", ["a.json", "a.jsonl"])
def test_a_repeated_json_key_needs_consent(in_empty_folder, name):
    Path(name).write_text('{"a": 1, "a": 2}\n{"a": 3}\n')
    assert_refused(Flow().read_table(name), 'repeats the key "a"')
    Flow().read_table(name, on_misfit="warn").write_table("a.csv").flow.run(wait=True).stop()
    assert Path("a.csv").read_text().split() == ["a", "2", "3"]


def test_a_blank_rule_beside_a_complete_one_is_no_fault():
    assert len(FilterRows(rules=[{}, OPS]).apply(ROWS)[0]) == 1
