"""*Write table* escapes spreadsheet formulas in CSV, in every way of writing one."""

from decimal import Decimal
from pathlib import Path

import pandas as pd
import pytest
from patience import PATIENCE_S
from table_calls import read_files

from vgd_kernel import Flow
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.tables.plan import planner, sinks, table
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.features.tables.steps.planning import Planner
from vgd_kernel.model.errors import RunFailedError

CELLS = ["@first", "+44 20", "-", "+", "=1+1", "'-", "-\nx", "plain"]
ESCAPED = ["'@first", "'+44 20", "-", "+", "'=1+1", "''-", "'-\nx", "plain"]
BOTH_SETTINGS = pytest.mark.parametrize(
    ("escapes", "cells", "count"), [(True, ESCAPED, ", 5 cells escaped"), (False, CELLS, "")]
)


@pytest.fixture(autouse=True)
def source(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    pd.DataFrame({"text": CELLS, "n": -1, "key": "k"}).to_parquet("in.parquet")


def copy_flow(path, **fields):
    flow = Flow()
    flow.read_table("in.parquet").filter_rows("n < 0").write_table(path, id="write", **fields)
    return flow


def status_of(flow):
    events = flow.run(wait=True).events()
    return [x.text for x in events if getattr(x, "fill", "") and x.node == "write"][-1]


def texts_in(path):
    return pd.read_csv(path)["text"].tolist()


@pytest.mark.exhaustive
@BOTH_SETTINGS
@pytest.mark.parametrize("is_streamed", [False, pytest.param(True, marks=pytest.mark.integration)])
@pytest.mark.parametrize("keys", [[], ["key"]])
def test_the_status_counts_escaped_cells(escapes, cells, count, is_streamed, keys, monkeypatch):
    if is_streamed:
        lazy = planner.LazyPlanner(TableSettings(table_lazy_rows=1))
        monkeypatch.setitem(runtime_services(), Planner, lazy)
        monkeypatch.setattr(sinks, "BATCH_CELLS", 9)
        monkeypatch.delattr(table.LazyTable, "evaluate")
    path = "out" if keys else "out.csv"
    flow = copy_flow(path, format="csv", partition_by=keys, escape_formulas=escapes)
    assert status_of(flow) == f"8 rows written{count}"
    assert [cell for file in sorted(Path().rglob("*.csv")) for cell in texts_in(file)] == cells


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("fields", "count"), [({}, 1), ({"escape_formulas": True}, 0), ({"escape_formulas": False}, 0)]
)
def test_escaped_cells_are_reported_once_unless_the_call_decides(fields, count):
    flow = Flow()
    flow.python("return [[{'payload': [{'text': '@a'}] * n} for n in (2, 3)]]", id="rows")
    flow["rows"].write_table("out.csv", **fields)
    with flow.run() as live:
        live.send("rows", {})
        assert live.wait(PATIENCE_S)
        warnings = [x.text for x in live.events() if getattr(x, "level", "") == "warn"]
    assert [text.startswith("2 cells got a leading") for text in warnings] == [True] * count


@pytest.mark.exhaustive_after(1)
@BOTH_SETTINGS
def test_an_append_escapes_only_the_new_rows(escapes, cells, count):
    Path("out.csv").write_text("text,n,key\n@old,1,k\n")
    flow = copy_flow("out.csv", append=True, escape_formulas=escapes)
    assert status_of(flow) == f"8 rows appended{count}"
    assert texts_in("out.csv") == ["@old", *cells]


@pytest.mark.exhaustive
@pytest.mark.parametrize(("escapes", "cells"), [(True, ESCAPED), (False, CELLS)])
def test_an_exported_script_writes_the_same_cells(escapes, cells):
    exec(copy_flow("out.csv", escape_formulas=escapes).to_python("pandas"), {})
    assert texts_in("out.csv") == cells


def test_a_header_is_escaped_but_negative_amounts_are_not():
    columns = {"=a": [Decimal("-1.5")], "d": [pd.Timedelta(hours=-1)], "n": [-1]}
    pd.DataFrame(columns).to_parquet("in.parquet")
    assert status_of(copy_flow("out.csv")) == "1 row written, 1 cell escaped"
    assert Path("out.csv").read_text() == "'=a,d,n\n-1.5,-01:00:00,-1\n"


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("cells", [CELLS, ["-", "+"], ["-", "-"], ["A", "-"]])
def test_written_cells_are_read_back(cells):
    pd.DataFrame({"text": cells, "n": -1}).to_parquet("in.parquet")
    copy_flow("out.csv").run(wait=True)
    assert Flow().read_table("out.csv").output()["text"].tolist() == cells


def test_signs_that_earlier_releases_escaped_are_read_back():
    Path("old.csv").write_text("text,n\n'-,1\n'+,2\n''-,3\n")
    assert Flow().read_table("old.csv").output()["text"].tolist() == ["-", "+", "'-"]


@pytest.mark.exhaustive
@pytest.mark.parametrize("path", ["out.xlsx", "out.parquet", "out.jsonl"])
def test_the_option_is_refused_in_other_formats(path):
    with pytest.raises(RunFailedError, match="applies only to CSV files"):
        copy_flow(path, escape_formulas=False).run(wait=True)
    assert not Path(path).exists()


@pytest.mark.integration
@pytest.mark.parametrize("keeps_types", [False, True])
@pytest.mark.parametrize(("other", "warns"), [("-a", True), ("''-a", False), ("-b", False)])
def test_cells_that_differ_only_in_an_escape_give_a_warning(other, warns, keeps_types):
    reading = read_files(f"id,v\n1,'-a\n2,{other}\n", keeps_types=keeps_types)
    assert ['"v"' in x and "apostrophe" in x for x in reading.warnings] == [True] * warns


@pytest.mark.integration
@pytest.mark.parametrize("keeps_types", [False, True])
def test_a_removed_apostrophe_is_logged(keeps_types):
    (note,) = read_files("c,v\n'-x,1\n", keeps_types=keeps_types).notes
    assert '"c" lost the apostrophe' in note
