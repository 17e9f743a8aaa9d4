"""A step whose settings would let through what it is to remove fails, and nothing is written."""

from pathlib import Path

import pytest

from vgd_kernel import Flow
from vgd_kernel.features.tables.nodes.filter_rows import FilterRows
from vgd_kernel.features.tables.nodes.select_columns import SelectColumns
from vgd_kernel.features.tables.preview import Arrival
from vgd_kernel.features.tables.refusal import RefusalError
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


def test_dropping_a_missing_column_fails(is_streamed, staff):
    step = staff.select_columns("ssn", action="drop")
    assert_refused(step, r'Did you mean "SSN".*optional=\["ssn"\]')
    assert [problem.code for problem in step.flow.check()] == ["unknown-column"]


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


def test_an_unfinished_filter_fails_a_streamed_table_too(is_streamed, staff):
    assert_refused(staff.filter_rows(), "has no condition")


def test_a_blank_rule_beside_a_complete_one_is_no_fault():
    assert len(FilterRows(rules=[{}, OPS]).apply(ROWS)[0]) == 1
