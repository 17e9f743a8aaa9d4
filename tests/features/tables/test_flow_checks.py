"""The check finds the joins and the columns on which a run would fail, and nothing else."""

import json
import queue
from pathlib import Path

import pandas as pd
import pytest

from vgd_kernel import Flow, col, rule
from vgd_kernel.app import check_flow
from vgd_kernel.cli.main import main
from vgd_kernel.features.tables.formats import headers
from vgd_kernel.notebook.canvas_backend import CanvasBackend


@pytest.fixture
def flow(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("orders.csv").write_text("order,customer,units\n1,10,3\n2,11,4\n")
    Path("customers.csv").write_text("customer,country\n10,DE\n11,FR\n")
    return Flow("orders")


def findings(flow, code="unknown-column"):
    return [(problem.node, problem.field) for problem in flow.check() if problem.code == code]


def with_join(flow, **fields):
    join = flow.add("join tables", id="join", **fields)
    flow.read_table("orders.csv", id="orders") >> join
    flow.read_table("customers.csv", id="customers") >> join
    return join


@pytest.mark.parametrize("right", ["", "nobody"])
def test_a_join_without_its_second_table_is_a_warning(flow, right):
    with_join(flow, right=right)
    (problem,) = flow.check()
    assert (problem.severity, problem.node, problem.field) == ("warning", "join", "right")


def test_a_second_table_may_be_named_by_a_topic(flow):
    join = with_join(flow, right="prices")
    flow.inject(topic="prices") >> join
    assert findings(flow, "missing-table") == []


def test_columns_are_followed_through_steps_and_joins(flow):
    joined = with_join(flow, right="customers").add_column("double", col("units") * 2)
    totals = joined.group_rows("country", total=col("double").sum())
    totals.sort_rows("total")
    assert flow.check() == ()
    totals.filter_rows("units > 1", id="late").sort_rows("unknown")
    (problem,) = flow.check()
    assert (problem.node, problem.severity, problem.code) == ("late", "warning", "unknown-column")
    assert 'no column "units"' in problem.seen
    assert '"country", "total"' in problem.action
    assert check_flow(flow, flow.registry) == ()  # as before a run or a deployment


def test_charts_rules_and_partitions_name_columns_too(flow):
    orders = flow.read_table("orders.csv")
    checked = orders.check_table(rule.row_count(min=1))
    checked >> flow.add("plot", id="plot", xColumn="day")
    checked.write_table("out", format="csv", partition_by="year", id="write")
    checked.check_table(rule.not_empty("price"), id="rule")
    assert findings(flow) == [
        ("plot", "xColumn"),
        ("write", "partitionBy"),
        ("rule", "rules.0.columns"),
    ]


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    "fields",
    [
        {"type": "pipe"},
        {"type": "sql"},
        {"type": "function"},
        {"type": "pivot table", "rows": ["order"], "column": "customer", "values": "units"},
        {"type": "dates and texts", "action": "columns", "column": "customer"},
        {"type": "add column", "column": "${NAME_OF_THE_RUN}", "expression": "1"},
        {"type": "read table", "path": "customers.csv"},
    ],
    ids=lambda fields: fields["type"],
)
def test_the_search_stops_where_columns_are_uncertain(flow, fields):
    fields = dict(fields)
    step = flow.add(fields.pop("type"), **fields)
    flow.read_table("orders.csv") >> step
    step.sort_rows("10")
    assert findings(flow) == []


def test_a_disabled_input_leaves_the_appended_columns_unknown(flow):
    customers = flow.read_table("customers.csv")
    flow.gather(flow.read_table("orders.csv"), customers).append_tables().sort_rows("country")
    assert findings(flow) == []
    customers.set(d=True)
    assert findings(flow) == []


def test_a_missing_file_has_no_findings(flow):
    flow.read_table("tomorrow.csv").sort_rows("price")
    assert flow.check() == ()


def test_partitions_and_further_files_add_columns(flow):
    for year, header in ((2024, "a,b"), (2025, "a,c")):
        Path(f"sales/year={year}").mkdir(parents=True)
        Path(f"sales/year={year}/part.csv").write_text(f"{header}\n1,2\n")
    sales = flow.read_table("sales", join_columns=True, file_column="file")
    sales.select_columns("year", "file", "b", "c").sort_rows("a", id="sort")
    assert [node for node, _ in findings(flow)] == ["sort"]


def test_only_the_beginning_of_a_large_file_is_read(flow, monkeypatch):
    rows = "Köln,1\n" * (headers.SMALL_FILE_BYTES // 6)
    Path("large.csv").write_text(f"Größe,n\n{rows}", "cp1252")
    sizes, read_table = [], headers.read_table

    def measured(path, options):
        sizes.append(Path(path).stat().st_size)
        return read_table(path, options)

    monkeypatch.setattr(headers, "read_table", measured)
    flow.read_table("large.csv").sort_rows("Größe").sort_rows("size", id="sort")
    assert [node for node, _ in findings(flow)] == ["sort"]
    assert sum(sizes) < headers.SMALL_FILE_BYTES / 4


@pytest.mark.parametrize(("readable", "count"), [("orders.csv", 1), ("customers.csv", 0)])
def test_a_sandbox_decides_which_files_are_read(flow, readable, count):
    flow.add("sandbox", scope="flow", read=readable)
    flow.read_table("orders.csv").sort_rows("price")
    assert len(findings(flow)) == count


def test_the_command_fails_only_with_the_option(flow, capsys):
    Path("sales").mkdir()
    pd.DataFrame({"units": [1]}).to_parquet("sales/data.parquet")
    flow.read_table("data.parquet").sort_rows("unit")
    Path("sales/a.flow.json").write_text(json.dumps(flow.entries()))
    assert main(["check", "--strict", "sales/a.flow.json"]) == 0
    assert "note: " in capsys.readouterr().out
    assert main(["check", "--columns", "sales/a.flow.json"]) == 1
    assert 'Did you mean "units"?' in capsys.readouterr().out


def test_a_canvas_shows_unknown_columns_until_they_are_corrected(flow):
    frames = queue.SimpleQueue()

    def next_problems():
        while (frame := frames.get(timeout=60))["kind"] != "state":
            pass
        return [problem["code"] for problem in frame["problems"]]

    step = flow.read_table("orders.csv").select_columns("unit")
    backend = CanvasBackend(flow, frames.put)
    backend.data_problems.watch()
    assert next_problems() == ["unknown-column"]
    step.set(columns=["units"])
    assert next_problems() == []
    backend.close()
