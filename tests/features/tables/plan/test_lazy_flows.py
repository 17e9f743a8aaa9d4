"""A flow over large files runs as one query, and nobody can tell from its results."""

import base64
import os
import signal
import subprocess
import sys
import tempfile
from decimal import Decimal
from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pandas as pd
import pyarrow as pa
import pytest
from pandas.testing import assert_frame_equal
from pyarrow import parquet
from waiting import wait_until

from vgd_kernel import Flow, col
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.tables.plan import planner, process, query_resources, sinks, sources, table
from vgd_kernel.features.tables.plan.query_resources import cgroup_limit_bytes
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.features.tables.steps.planning import Planner
from vgd_kernel.notebook.canvas_backend import CanvasBackend
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.services.inspection.node_data import DataQuestions
from vgd_kernel.services.inspection.pin_requests import peek_questions
from vgd_kernel.services.pins import read_pin

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]

ROWS = 30_000
NUMBERS = np.arange(ROWS)
SALES = pd.DataFrame({"n": NUMBERS, "shop": NUMBERS % 7, "city": ["Oslo", "Rome", "Bern"] * 10_000})
KEPT = SALES[SALES["shop"] > 2]
IN_QUERY = "ran in query"


def configure(monkeypatch, **settings):
    monkeypatch.setitem(runtime_services(), Planner, planner.LazyPlanner(TableSettings(**settings)))


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    configure(monkeypatch, table_lazy_rows=1000)
    SALES.to_parquet("sales.parquet")


def sales(expression="n * 2", path="sales.parquet"):
    flow = Flow("sales")
    (
        flow.add("read table", id="read", path=path)
        >> flow.add("filter rows", id="keep", rules=[{"column": "shop", "test": ">", "value": 2}])
        >> flow.add("add column", id="add", mode="expression", column="m", expression=expression)
        >> flow.add("group rows", id="sum", by="city", summaries=[{"column": "m", "name": "m"}])
        >> flow.add("debug", id="out")
    )
    return flow


def finished(flow):
    with flow.run() as run:
        assert run.wait(120)
    return run


def statuses(run):
    return {event.node: event.text for event in run.events() if getattr(event, "fill", "")}


def problems(run):
    return [(line.node, line.level, line.text) for line in run.logs() if line.level != "info"]


@pytest.fixture
def both_ways(monkeypatch):
    """Run a flow in memory and lazily, compare all that comes out, and return the lazy run."""

    def compare(flow):
        with monkeypatch.context() as patch:
            configure(patch, table_lazy_rows=0)
            eager = finished(flow)
        lazy = finished(flow)
        assert IN_QUERY not in statuses(eager).values()
        assert problems(lazy) == problems(eager)
        assert eager.values() or problems(eager)
        for id in (entry["id"] for entry in flow.entries() if entry["type"] == "debug"):
            for ours, theirs in zip(lazy.messages(id), eager.messages(id), strict=True):
                assert_frame_equal(ours["payload"], theirs["payload"])
                assert ours.get("warnings") == theirs.get("warnings")
        return lazy

    return compare


@pytest.mark.parametrize(("lazy_rows", "is_loaded"), [(0, False), (1000, False), (1000, True)])
def test_unchanged_columns_keep_nan_and_their_string_type(monkeypatch, lazy_rows, is_loaded):
    configure(monkeypatch, table_lazy_rows=lazy_rows)
    floats, words = [1.5, None, float("nan")] * 10_000, SALES["city"].tolist()
    columns = {"double": floats, "float": pa.array(floats, "f4"), "string": words}
    source = pa.table({**columns, "large": pa.array(words, pa.large_string())})
    parquet.write_table(source, "in.parquet")
    lookup = pa.table({"string": words[:3], "other": floats[:3], "word": words[:3]})
    parquet.write_table(lookup, "lookup.parquet")
    flow = Flow("copy")
    last = flow.read_table("in.parquet").join_tables(flow.read_table("lookup.parquet"))
    if is_loaded:
        last >> (last := flow.add("junction"))
    last.write_table("out.parquet")
    assert not problems(finished(flow))
    copy = parquet.read_table("out.parquet")
    assert copy.schema.types == [*source.schema.types, *lookup.schema.types[1:]]
    for name in ("double", "float", "other"):
        assert repr(copy[name].to_pylist()) == repr(floats), name


@pytest.mark.parametrize("lazy_rows", [0, 1000])
def test_calculated_columns_have_null_for_nan(monkeypatch, lazy_rows):
    configure(monkeypatch, table_lazy_rows=lazy_rows)
    floats = [float("nan"), 1.5, None] * 1000
    parquet.write_table(pa.table({"id": range(3000), "x": floats, "y": floats}), "in.parquet")
    flow = Flow("calculate")
    last = flow.read_table("in.parquet")
    formulas = ["x", "x * 2", "round(x, 1)", "abs(-x)", "case when id >= 0 then x end"]
    for at, formula in enumerate([*formulas, "if(id >= 0, x, 1)", "previous(x)", "x - max(x)"]):
        last = last.add_column(f"c{at}", formula)
    last.clean_table([{"action": "down", "columns": ["y"]}]).write_table("out.parquet")
    assert not problems(finished(flow))
    columns = parquet.read_table("out.parquet").to_pydict()
    assert [name for name, cells in columns.items() if "nan" in repr(cells)] == ["x"]


def json_cells(texts):
    """Return an array of the type `pa.json_()`, which pyarrow 18 reads but has no name for."""
    field = pa.field("", pa.string(), metadata={"ARROW:extension:name": "arrow.json"})
    kind = pa.ipc.read_schema(pa.schema([field]).serialize())[0].type
    return pa.ExtensionArray.from_storage(kind, pa.array(texts))


@pytest.mark.parametrize(
    ("cells", "text"),
    [
        (pa.array([b"\xab" * 16, None, bytes(16)], pa.uuid()), "AB" * 16),
        (json_cells(["[]", None, "{}"]), "[]"),
        (pa.array([b"a", None, b"b"], pa.binary_view()), "a"),
        (pa.array([1, None, 0], pa.int8()).view(pa.bool8()), "true"),
        (pa.array([Decimal(1), None, Decimal(2)], pa.decimal256(50, 1)), "1"),
    ],
)
def test_unusual_types_are_copied_and_compared(both_ways, cells, text):
    rows = pa.table({"n": NUMBERS, "v": pa.concat_arrays([cells] * 10_000)})
    declared = {"ARROW:schema": base64.b64encode(rows.schema.serialize())}
    if cells.type == pa.binary_view():  # pyarrow 18 cannot write views
        rows = rows.set_column(1, "v", rows["v"].cast(pa.binary()))
    with parquet.ParquetWriter("in.parquet", rows.schema, store_schema=False) as writer:
        writer.write_table(rows)
        writer.add_key_value_metadata(declared)
    flow = Flow("types")
    for id, condition in {"copy": "n < 9", "equal": f"v = '{text}'"}.items():
        flow.read_table("in.parquet").filter_rows(condition) >> flow.add("debug", id=id)
    (message,) = both_ways(flow).messages("equal")
    assert message["payload"]["n"].tolist() == NUMBERS[::3].tolist()


@pytest.mark.parametrize("source", ["flags.parquet", "flags.csv", "join"])
def test_a_late_empty_boolean_stays_empty(both_ways, source):
    flags = pd.DataFrame({"n": NUMBERS, "ok": pd.array([True] * (ROWS - 1) + [None])})
    flags.to_parquet("flags.parquet")
    flags.to_csv("flags.csv", index=False)
    flags.dropna().astype({"ok": bool}).to_parquet("lookup.parquet")
    flow = Flow("flags")
    last = flow.read_table("sales.parquet" if source == "join" else source)
    if source == "join":
        last = last.join_tables(flow.read_table("lookup.parquet"), how="left")
    for name, formula in {"a": "not ok", "b": "ok and n > 1", "c": "if(n < 5, true, ok)"}.items():
        last = last.add_column(name, formula)
    last >> flow.add("debug", id="out")
    (message,) = both_ways(flow).messages("out")
    assert message["payload"][["a", "b", "c"]].count().tolist() == [ROWS - 1] * 3


def test_a_column_name_in_double_quotes_gets_a_warning(both_ways):
    assert "`city`" in problems(both_ways(sales('length("city")')))[0][2]


@pytest.mark.parametrize("condition", ['city = "Bern"', "shop < 3 and price > 0"])
def test_a_filter_skips_partitions(condition):
    rows = SALES.assign(price=0.5, kind=pd.Categorical(["a"] * ROWS)).set_axis(NUMBERS[::-1] ** 2)
    rows.to_parquet("parts", partition_cols=["city", "shop"])
    flow = Flow("partitions")
    flow.read_table("parts").filter_rows(condition).debug()
    expected = finished(flow).values()[0]
    (path,) = Path("parts/city=Rome/shop=6").iterdir()
    at = parquet.read_metadata(path).row_group(0).column(0).data_page_offset
    path.write_bytes((data := path.read_bytes())[:at] + bytes(20) + data[at + 20 :])
    run = finished(flow)
    assert not problems(run)
    assert_frame_equal(run.values()[0], expected)
    assert len(expected) == len(rows.query(condition.replace(" = ", " == ")))


@pytest.mark.parametrize("path", ["sales.parquet", "sales.csv"])
def test_a_chain_runs_as_one_query(both_ways, monkeypatch, path):
    monkeypatch.setattr(table, "spool", spool := Mock(wraps=process.spool))
    SALES.to_csv("sales.csv", index=False)
    run = both_ways(sales(path=path))
    assert statuses(run) == {
        "read": "30,000 rows, 3 columns",
        "keep": IN_QUERY,
        "add": IN_QUERY,
        "sum": "3 rows",
    }
    assert spool.call_count == 1
    assert_frame_equal(run.output("keep"), KEPT)
    assert_frame_equal(run.input("keep"), SALES)


@pytest.mark.parametrize(("most", "action"), [("6", "fail"), ("5", "fail"), ("5", "route")])
def test_a_table_is_checked_in_its_query(both_ways, most, action):
    flow, rule = Flow("checked"), {"test": "in range", "columns": ["shop"], "max": most}
    check = flow.add("check table", id="check", rules=[rule], action=action)
    flow.add("read table", path="sales.parquet") >> check
    check[0] >> flow.add("group rows", by="city") >> flow.add("debug", id="out")
    assert (statuses(both_ways(flow))["check"] == IN_QUERY) == (most == "6")


def test_groups_of_numbers_as_text_are_sorted_without_loading_the_rows(both_ways):
    SALES.assign(city=["10", "9", "B", "a", "8", None] * 5000).to_parquet("sales.parquet")
    assert statuses(both_ways(sales()))["add"] == IN_QUERY


@pytest.mark.parametrize("total", ["sum(n)", "sum(n) / 2"])
def test_the_labels_of_a_large_table_follow_their_dates(total):
    days = pd.to_datetime(["2025-04-01", "2025-01-01", "2025-02-01"] * 1000)
    pd.DataFrame({"day": days, "month": days.month_name(), "n": 1}).to_parquet("days.parquet")
    flow = Flow("months")
    groups = flow.read_table("days.parquet").group_rows(
        "month", n=col.formula(total), order_by="day"
    )
    groups.write_table("months.csv")
    finished(flow)
    assert pd.read_csv("months.csv")["month"].tolist() == ["January", "February", "April"]


def test_default_settings_scan_half_a_million_rows(monkeypatch):
    configure(monkeypatch)
    assert statuses(finished(sales()))["keep"] == f"{len(KEPT):,} of {len(SALES):,} rows"
    pd.concat([SALES] * 17).to_parquet("sales.parquet", index=False)
    assert statuses(finished(sales()))["keep"] == IN_QUERY


@pytest.mark.parametrize("type", ["junction", "change", "complete"])
def test_other_nodes_get_a_dataframe(both_ways, type):
    flow = sales()
    if type == "complete":
        flow.add("complete", scope=["add"]) >> flow.add("debug")
    else:
        (
            flow["add"]
            >> flow.add(type, **({"rules": []} if type == "change" else {}))
            >> flow.add("debug")
        )
    assert len(both_ways(flow).values()) == 2


def test_hooks_and_taps_get_a_dataframe():
    flow, seen = sales(), []
    flow["read"].set(atStart=False)
    with flow.run() as run:
        run.messages("add")
        run.send("read", 1)
        assert run.wait(120)
        assert_frame_equal(run.messages("add")[0]["payload"], KEPT)
        engine_loop().call(
            run.engine.hooks.add,
            "preDeliver",
            lambda event: seen.append(type(event.msg["payload"])),
        )
        run.send("read", 1)
        assert run.wait(120)
    assert seen == [pd.DataFrame] * 4


def test_a_warning_is_logged_once_at_its_node_and_travels_on_each_branch(both_ways):
    flow = sales("n / (shop - 3)")
    flow["add"] >> flow.add("sort rows", by=[{"column": "city"}]) >> flow.add("debug")
    run = both_ways(flow)
    assert [line[:2] for line in problems(run)] == [("add", "warn")]
    assert statuses(run)["keep"] != "planned"


@pytest.mark.parametrize("shops", [5, 5000])
def test_a_join_takes_deferred_tables_and_dataframes(both_ways, shops):
    pd.DataFrame({"shop": range(shops), "size": range(shops)}).to_parquet("shops.parquet")
    flow = sales()
    join = flow.add("join tables", right="shops", keys=[{"column": "shop"}])
    flow.add("read table", id="shops", path="shops.parquet") >> join
    flow["add"] >> join >> flow.add("debug")
    assert statuses(both_ways(flow))["keep"] == IN_QUERY


@pytest.mark.parametrize("expression", ["missing * 2", "city * 2", "n * 9000000000000000"])
def test_a_failure_belongs_to_its_step_and_is_caught_with_the_table(both_ways, expression):
    flow = sales(expression)
    assert problems(both_ways(flow))[0][0] == "add"
    flow.add("catch", scope=["add"]) >> flow.add("debug")
    both_ways(flow)


def replace(path):
    SALES[["city"]].to_parquet("new.parquet")
    Path("new.parquet").replace(path)


@pytest.mark.parametrize(("module", "name"), [(table, "spool"), (table.lowering, "lower")])
@pytest.mark.parametrize(
    ("change", "word"),
    [
        (Path.unlink, "removed"),
        (SALES[::-1].reset_index(drop=True).to_parquet, "changed"),
        (replace, "replaced"),
    ],
)
def test_a_file_that_changes_under_a_query_fails_its_reader(
    monkeypatch, module, name, change, word
):
    original = getattr(module, name)

    def change_first(*arguments):
        monkeypatch.setattr(module, name, original)
        change(Path("sales.parquet"))
        return original(*arguments)

    monkeypatch.setattr(module, name, change_first)
    run = finished(sales())
    ((node, _, text),) = problems(run)
    assert (node, run.values()) == ("read", [])
    assert f"sales.parquet was {word} before the query had finished reading it" in text


@pytest.mark.parametrize(
    ("module", "name", "is_edited", "extra"),
    [(sources, "scan_delimited", False, 2), (table, "spool", False, 0), (table, "spool", True, 0)],
)
def test_a_csv_file_may_grow_but_not_change(monkeypatch, module, name, is_edited, extra):
    path, text, original = Path("sales.csv"), SALES.to_csv(index=False), getattr(module, name)
    path.write_text(text.rstrip())

    def append_first(*arguments):
        path.write_text(text.replace("15000,", "15001,", is_edited) + "1,6,Oslo\n")
        return original(*arguments)

    monkeypatch.setattr(module, name, append_first)
    run = finished(sales(path="sales.csv"))
    if is_edited:
        assert "sales.csv was changed" in problems(run)[0][2]
        assert statuses(run)["keep"] == "not run: an earlier node failed"
        assert not run.values()
    else:
        assert run.values()[0]["m"].sum() == 2 * KEPT["n"].sum() + extra


@pytest.mark.parametrize("type", ["join tables", "append tables"])
def test_a_waiting_table_is_checked_and_outlives_its_file(monkeypatch, type):
    monkeypatch.setattr(planner, "_GRACE_S", 0)
    flow = Flow("waiting")
    read = flow.read_table("sales.parquet", id="read", at_start=False, file_column="file")
    both = flow.add(type, **({"right": "late", "how": "append"} if type == "join tables" else {}))
    read.check_table([{"test": "unique", "columns": ["n"]}], id="check") >> both
    flow.inject([{"n": -1}], id="late") >> both >> flow.add("debug")
    with flow.run() as run:
        for frame in (SALES.assign(n=NUMBERS // 2), SALES):
            frame.to_parquet("sales.parquet")
            run.send("read", 1)
            assert run.wait(120)
            assert [line[:2] for line in problems(run)] == [("check", "error")]
        assert statuses(run)["check"] == IN_QUERY
        Path("sales.parquet").unlink()
        run.send("late")
        assert run.wait(120)
    (result,) = run.values()
    assert sorted(result["n"]) == [-1, *NUMBERS]
    assert set(result["file"].dropna()) == {"sales.parquet"}


def test_files_that_were_added_after_the_scan_are_left_out():
    run = finished(sales(path="*.parquet"))
    SALES.to_parquet("more.parquet")
    assert_frame_equal(run.output("read"), SALES)


def test_a_query_removes_only_abandoned_temporary_files(monkeypatch, tmp_path):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    with query_resources.scratch_folder() as used:
        (abandoned := Path(f"{used}2")).mkdir()
        for folder in (used, abandoned):
            (folder / "0.arrow").touch()
        finished(sales())
        assert list(tmp_path.glob("vgd-query-*")) == [used]


def test_a_flow_may_overwrite_its_own_source():
    flow = sales()
    (
        flow["read"]
        >> flow.add("sort rows", by=[{"column": "n"}], limit=1)
        >> flow.add("write table", path="sales.parquet")
    )
    run = finished(flow)
    assert run.values()[0]["m"].sum() == 2 * KEPT["n"].sum()
    assert len(pd.read_parquet("sales.parquet")) == 1
    assert_frame_equal(run.output("keep"), KEPT)


@pytest.mark.asyncio
async def test_the_data_panel_asks_for_slices(monkeypatch):
    ask = DataQuestions(finished(sales()).inspection.retention).questions()
    ref = ask["data.node"]("keep")["outputs"][0]["messages"][0]["ref"]
    largest = await ask["data.rows"]("keep", ref, count=1, sort=0, descending=True)
    assert largest["labels"] == [str(KEPT.index[-1])]
    monkeypatch.delattr(table.LazyTable, "evaluate")
    assert (await ask["data.table"]("keep", ref))["rows"] == len(KEPT)
    for start in (0, 9_999, len(KEPT) - 1):
        window = await ask["data.rows"]("keep", ref, start=start, count=3)
        assert window["labels"] == [*map(str, KEPT.index[start : start + 3])]
    assert "29999" in str(await ask["data.column"]("keep", ref, 0))
    sample = await ask["data.column"]("keep", ref, 0, sample=True)
    assert sample["count"] == (await ask["data.table"]("keep", ref))["sample_rows"] < len(KEPT)
    total = await ask["data.sum"]("keep", ref, start=5, count=len(KEPT), columns=[0])
    assert total["$editors"]["sum"] == str(KEPT.iloc[5:, 0].sum())
    window = {"start": 10_001, "count": 1, "first_column": 0, "column_count": 1}
    assert await ask["data.cells"]("keep", ref, **window) == {"cells": [[str(KEPT.iat[10_001, 0])]]}
    assert "part of a query" in str(ask["data.get"]("keep", ref))


def test_run_reuses_a_query_until_a_step_or_a_file_changes():
    flow = sales()
    backend = CanvasBackend(flow, lambda frame: None)
    flow.serve(backend)

    def press_run():
        backend.command({"command": "run"})
        assert flow.live.wait(120)
        assert statuses(flow.live)["keep"] == IN_QUERY
        return "sum" in backend.freshness.state()[1], flow.live.values()[0]["m"].sum() / KEPT[
            "n"
        ].sum()

    assert [press_run(), press_run()] == [(False, 2), (True, 2)]
    flow["add"].set(expression="n * 3")
    assert press_run() == (False, 3)
    SALES.assign(n=-NUMBERS).to_parquet("sales.parquet")
    assert press_run() == (False, -3)
    flow.stop()


@pytest.mark.parametrize("least", [2, 99])
@pytest.mark.parametrize(
    "fields",
    [
        {"path": "o.csv"},
        {"path": "o.csv", "decimal": ",", "encoding": "utf-8-sig"},
        {"path": "o.jsonl"},
        {"path": "o.parquet"},
        {"path": "o.csv", "dateFormat": "%d.%m.%Y %H:%M"},
        {"path": "o.jsonl", "dateFormat": "%d.%m.%Y"},
    ],
)
def test_a_streamed_file_equals_that_of_the_whole_table(monkeypatch, fields, least):
    frame = (
        SALES.head(1400)
        .astype({"n": "Int64"})
        .assign(x=0.1 + 0.2, at=pd.Timestamp("2024-01-01"), day=None)
    )
    late = pd.Timestamp("2024-01-01 10:00:00.5")
    frame.loc[1399] = [pd.NA, 6, "=1+1", np.nan, late, late.date()]
    frame.astype({"n": "Int64"}).to_parquet("sales.parquet")
    flow, path = Flow("copy"), Path(fields["path"])
    keep = flow.add("filter rows", rules=[{"column": "shop", "test": ">", "value": least}])
    flow.add("read table", path="sales.parquet") >> keep >> flow.add("write table", **fields)
    monkeypatch.setattr(sinks, "BATCH_CELLS", 2000)
    monkeypatch.delattr(table.LazyTable, "evaluate")
    lazy, streamed = finished(flow), path.rename("streamed")
    configure(monkeypatch, table_lazy_rows=0)
    assert statuses(lazy) == statuses(finished(flow))
    if path.suffix == ".parquet":
        assert_frame_equal(pd.read_parquet(streamed), pd.read_parquet(path))
    else:
        assert streamed.read_bytes() == path.read_bytes()


def test_a_pin_and_a_call_get_a_dataframe():
    flow = sales()
    flow["read"].set(atStart=False)
    with flow.run() as run:
        run.send("read", 1)
        assert run.wait(120)
        ask = peek_questions(run.inspection.retention, {})["peek.pin"]
        pin = engine_loop().watch(ask("keep"), lambda: None)
        assert_frame_equal(read_pin(pin)[0][0]["payload"], KEPT)
        assert_frame_equal(
            run.call({"payload": 1}, input="read", output="add", timeout_s=120)["payload"], KEPT
        )


def write_200_parts():
    """Write 50 million rows, and return the sum of their column n."""
    part = pd.concat([SALES] * 9, ignore_index=True).head(250_000)
    part.to_parquet("0.part.parquet")
    for number in range(1, 200):
        Path(f"{number}.part.parquet").hardlink_to("0.part.parquet")
    return 200 * part["n"].sum()


@pytest.mark.long
def test_50_million_rows_in_200_files_are_summed_within_1_gb(monkeypatch):
    monkeypatch.syspath_prepend(Path(__file__).parents[3] / "bench")
    from tables.measuring import peak_memory

    total, peaks_mb = write_200_parts(), []
    script = """
from vgd_kernel import Flow, col
flow = Flow("large")
flow.read_table("*.part.parquet").group_rows("city", n=col("n").sum()).debug()
with flow.run() as run:
    assert run.wait(200) and run.values(), run.logs()
    print(run.values()[0]["n"].sum())
"""
    monkeypatch.setenv("VGD_TABLE_MEMORY_MB", "1000")
    with (
        subprocess.Popen([sys.executable, "-c", script], stdout=subprocess.PIPE) as process,
        peak_memory(process.pid, peaks_mb),
    ):
        assert int(process.communicate()[0]) == total
    assert 0 < peaks_mb[0] < 1000


@pytest.mark.long
@pytest.mark.parametrize("option", ["-v", "-d"])
def test_50_million_rows_are_joined_and_summed_under_a_ulimit_of_1_gb(option):
    total = write_200_parts()
    Path("cities.csv").write_text("city,land\nOslo,Norway\nRome,Italy\nBern,Switzerland\n")
    script = """
from vgd_kernel import Flow
flow = Flow("large")
join = flow.add("join tables", right="cities")
flow.read_table("*.part.parquet") >> join
flow.read_table("cities.csv", id="cities") >> join
join >> flow.add("group rows", by="land", summaries=[{"column": "n"}]) >> flow.add("debug")
with flow.run() as run:
    assert run.wait(200) and run.values(), run.logs()
    print(run.values()[0]["n_sum"].sum())
"""
    command = ["sh", "-c", f'ulimit {option} 1000000; exec "$@"', "-", sys.executable, "-c", script]
    assert int(subprocess.check_output(command)) == total


@pytest.mark.parametrize(
    ("membership", "file"),
    [
        ("0::/", "memory.max"),
        ("0::/users/job", "users/memory.max"),
        ("2:cpu:/\n1:memory:/users/job", "memory/users/job/memory.limit_in_bytes"),
    ],
)
def test_the_limit_of_any_enclosing_control_group_counts(tmp_path, membership, file):
    for name, text in {"own": membership, "users/job/memory.max": "max\n", file: "1000\n"}.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)
    assert cgroup_limit_bytes(tmp_path, Path("own")) == 1000


@pytest.mark.parametrize("least", [-1, 99])
def test_a_loaded_result_has_every_type_and_can_be_edited(both_ways, least):
    times = pd.Series(pd.date_range("2024-01-01", periods=2000, freq="h", tz="Europe/Oslo"))
    frame = SALES.head(2000).astype({"n": "Int32"})
    frame = frame.assign(
        x=0.5, y=frame["n"] / 2, flag=frame["n"] > 5, at=times, day=times.dt.date,
        span=times - times[0], kind=frame["city"].astype("category"), money=Decimal("1.10"),
    )  # fmt: skip
    frame.drop(7).reindex(frame.index).assign(shop=1).to_parquet("sales.parquet")
    flow, rule = Flow("types"), {"column": "shop", "test": ">", "value": least}
    flow.read_table("sales.parquet") >> flow.add("filter rows", rules=[rule]) >> flow.add("debug")
    run = both_ways(flow)
    assert not run.logs()
    for cells in (run.values()[0][name].array for name in frame):
        cells[:1] = cells[1:2]


def test_deferred_tables_are_appended(both_ways):
    flow = sales()
    flow["keep"] >> (append := flow.add("append tables"))
    flow["read"] >> append >> flow.add("debug")
    assert "planned" not in statuses(both_ways(flow)).values()


def test_an_appended_table_without_rows_does_not_end_the_query(both_ways):
    frame = pd.DataFrame({"n": pd.array([1, None] * 2000)})
    frame.to_parquet("many.parquet")
    frame.head(0).astype("int64").to_parquet("none.parquet")
    flow = Flow()
    tables = flow.gather(flow.read_table("many.parquet"), flow.read_table("none.parquet"))
    tables.append_tables().debug()
    assert not both_ways(flow).logs()


def test_a_query_warns_of_a_typed_time_in_a_repeated_hour(both_ways):
    times = pd.date_range("2025-10-26", periods=4000, freq="min", tz="Europe/Berlin")
    pd.DataFrame({"t": times}).to_parquet("times.parquet")
    flow = Flow()
    flow.read_table("times.parquet").filter_rows("t >= '2025-10-26 02:30'").debug()
    assert any("occurs twice" in line.text for line in both_ways(flow).logs())


def test_without_polars_the_table_is_read_into_memory(both_ways, monkeypatch):
    monkeypatch.setattr(planner, "_MIN_POLARS", (99, 0))
    assert "pip install" in both_ways(sales()).logs()[0].text


def test_running_out_of_memory_is_reported_as_that(monkeypatch):
    configure(monkeypatch, table_lazy_rows=1000, table_memory_mb=5)
    ((node, _, text),) = problems(finished(sales()))
    assert node == "sum"
    assert "Out of memory: the query needs more than 5 MB" in text
    assert text.endswith("or raise VGD_TABLE_MEMORY_MB.")


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_a_long_query_shows_progress_and_can_be_ended(monkeypatch, end):
    configure(monkeypatch, table_lazy_rows=1000, table_memory_mb=500)
    finished(sales())
    child = process._idle[0]._child
    os.kill(child.pid, signal.SIGSTOP)
    with sales().run() as run:
        wait_until(lambda: "MB in use" in statuses(run).get("sum", ""), "progress")
        assert statuses(run)["add"] == "planned"
        if end == "kill":
            child.kill()
            assert run.wait(120)
            assert "Out of memory" in problems(run)[0][2]
    wait_until(lambda: child.poll() is not None, "the end of the query")


@pytest.mark.parametrize("how", ["inner", "anti"])
def test_a_small_table_of_any_objects_leaves_the_large_one_streamed(how):
    small = pd.DataFrame(
        {
            "n": [5, -1, 7, -2],
            "fee": [Decimal("1.50"), Decimal("2.25"), None, Decimal("0.01")],
            "extra": [{"a": 1}, [2], "three", None],
            "is_open": [True, None, False, True],
        },
        index=[8, 3, 4, 1],
    )
    flow = Flow("shops")
    join = flow.add("join tables", id="join", right="read", how=how, keys=[{"column": "n"}])
    flow.add("read table", id="read", path="sales.parquet") >> join >> flow.add("debug")
    with flow.run() as run:
        run.send("join", small)
        assert run.wait(60)
        expected = small.merge(SALES) if how == "inner" else small[small["n"] < 0]
        assert_frame_equal(run.values()[-1], expected)
        assert not [each for each in run.logs() if "in memory" in each.text]


def test_partitions_are_streamed_in_and_out():
    flow = Flow("partitions")
    flow.read_table("sales.parquet").write_table("parts", partition_by=["shop", "city"])
    assert not finished(flow).logs()
    flow = Flow("one shop")
    flow.read_table("parts").filter_rows("shop = 3", id="keep").sort_rows("n").debug()
    run = finished(flow)
    assert statuses(run)["keep"] == IN_QUERY
    expected = SALES[SALES["shop"] == 3].reset_index(drop=True)
    assert_frame_equal(run.values()[0].reset_index(drop=True), expected)


def test_the_step_that_runs_the_query_shows_its_time():
    events = finished(sales()).events()
    timed = {each.node for each in events if "duration_s" in (getattr(each, "details", 0) or ())}
    assert timed == {"read", "sum"}


@pytest.mark.long
@pytest.mark.parametrize("lazy_rows", [1000, 10**9])
@pytest.mark.parametrize("city", ["Bern", "Rome"])
def test_a_damaged_partition_fails_only_a_flow_that_needs_it(monkeypatch, lazy_rows, city):
    configure(monkeypatch, table_lazy_rows=lazy_rows)
    rows = SALES.assign(kind=pd.Categorical(["a"] * ROWS))
    rows["shop"] = rows["shop"].astype("Int64").mask(NUMBERS == 2)  # only Bern has a null
    table = pa.Table.from_pandas(rows).replace_schema_metadata()
    parquet.write_to_dataset(table, "parts", ["city"])
    flows = {name: Flow(name) for name in ("Oslo", city)}
    for name, flow in flows.items():
        flow.read_table("parts").filter_rows(f'city = "{name}"').debug()
    expected = finished(flows["Oslo"]).values()[0]
    (path,) = Path(f"parts/city={city}").iterdir()
    data = path.read_bytes()
    footer = data[-8 - int.from_bytes(data[-8:-4], "little") :]
    path.write_bytes(data[:4].ljust(len(data) - len(footer), b"\xff") + footer)
    run = finished(flows["Oslo"])
    assert not problems(run)
    assert_frame_equal(run.values()[0], expected)
    ((_, level, text),) = problems(finished(flows[city]))
    assert level == "error"
    assert f"city={city}" in text
