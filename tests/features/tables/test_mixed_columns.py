"""Files with a word among numbers, or a doubtful last row, in flows and in their scripts."""

from pathlib import Path

import openpyxl
import pytest
from patience import PATIENCE_S

from vgd_kernel import Flow, col

pytestmark = pytest.mark.exhaustive

SALES = "invoice;amount\n11;1.200,50\n12;open\nC13;9,50\n14;\n"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def reading(text):
    Path("in.csv").write_text(text)
    return Flow().junction(id="start").read_table("in.csv")


def outcome(node):
    node.debug()
    with node.flow.run() as run:
        run.send("start", {})
        assert run.wait(PATIENCE_S)
        return run.values()[0], " ".join(line.text for line in run.logs() if line.level == "warn")


@pytest.mark.parametrize(
    ("rule", "amounts"),
    [
        ({"action": "fill", "value": 0}, ["1.200,50", "open", "9,50", "0"]),
        ("incomplete", ["1.200,50", "open", "9,50"]),
    ],
)
def test_cleaning_keeps_the_word_and_codes(rule, amounts):
    table, warnings = outcome(reading(SALES).clean_table([rule]))
    assert table["amount"].tolist() == amounts
    assert "C13" in table["invoice"].tolist()
    assert not warnings


def test_a_workbook_gets_numeric_cells_beside_the_word():
    node = reading(SALES).write_table("out.xlsx")
    for write in (lambda: exec(node.flow.to_python(), {}), lambda: outcome(node)):
        write()
        rows = list(openpyxl.load_workbook("out.xlsx").active.values)
        assert rows[1:] == [("11", 1200.5), ("12", "open"), ("C13", 9.5), ("14", None)]
        Path("out.xlsx").unlink()


def test_a_total_without_a_label_is_skipped_with_a_warning():
    assert "skipped as a total" in outcome(reading("k,n\na,1\nb,2\n,3\n"))[1]


@pytest.mark.parametrize("function", ["rank", "previous", "moving average", "row number"])
def test_a_script_has_only_the_helpers_that_it_reaches(function):
    groups = reading("k,n\na,1\nb,2\n").group_rows("k", n=col("n").max())
    direction = {"descending": True} if function in ("rank", "row number") else {}
    node = groups.window(function, "n", name="average", **direction)
    script, names = node.flow.to_python(), {}
    exec(script, names)
    assert names["average"].equals(outcome(node)[0])
    assert "add_up" not in script
    assert ("def moving_means" in script) == (function == "moving average")


def test_a_last_row_with_only_a_time_is_exported_as_data():
    flow, names = reading("t,n\n2024-01-01T10:00,1\n2024-01-02T10:00,\n").flow, {}
    exec(flow.to_python("pandas"), names)
    assert len(names["df_in"]) == 2
