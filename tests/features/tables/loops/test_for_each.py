"""*For each* runs its steps for each item, and *collect* appends the results."""

import datetime
import os
from pathlib import Path

import pandas as pd
import pytest
from waiting import wait_until

from vgd_kernel import Flow, col, expr
from vgd_kernel.model.errors import FlowError, RunFailedError
from vgd_kernel.notebook.live_run import LiveRun

pytestmark = pytest.mark.usefixtures("in_empty_folder")

TRIPS = pd.DataFrame(
    {"month": [2, 1, 2, 1, 3], "city": ["A", "B", "a/b", None, "A"], "km": [1, 2, 3, 4, 5]}
)
PLACES = ["thread", pytest.param("process", marks=pytest.mark.integration)]


def trips(flow=None):
    TRIPS.to_csv("trips.csv", index=False)
    return (Flow("trips") if flow is None else flow).read_table("trips.csv")


def write_days(count=3):
    Path("in").mkdir()
    for day in range(1, count + 1):
        Path(f"in/day {day}.csv").write_text(f"city,km\nA,{day}\nA,10\nB,1\n")


def rows(table):
    return table.astype(object).where(table.notna(), None).to_numpy().tolist()


def failure(flow):
    with pytest.raises(RunFailedError) as error:
        flow.run(wait=True)
    return str(error.value)


def test_values_give_an_item_for_each_combination():
    def fit(alpha, region, folds=3):
        return pd.DataFrame({"score": [f"{region}{alpha * folds}"]})

    flow = Flow("sweep")
    table = flow.for_each(alpha=range(1, 3), region=["N", "S"]).pipe(fit).collect().output()
    assert list(table) == ["alpha", "region", "score"]
    assert rows(table) == [[1, "N", "N3"], [1, "S", "S3"], [2, "N", "N6"], [2, "S", "S6"]]
    assert flow.check() == ()


@pytest.mark.parametrize("run_in", PLACES)
def test_files_are_read_one_by_one_and_joined_with_one_lookup_table(run_in):
    def zones():
        with open("calls.txt", "a") as file:  # noqa: PTH123
            file.write("call\n")
        return pd.DataFrame({"city": ["A", "B"], "zone": ["x", "y"]})

    write_days()
    flow = Flow("days")
    days = flow.for_each_file("in/*.csv", at_once=2, run_in=run_in).read_table()
    joined = days.filter_rows(col("km") > 1).join_tables(flow.pipe(zones), on="city")
    joined.group_rows("zone", km=col("km").sum()).collect().write_table("all.csv")
    run = flow.run(wait=True)
    assert rows(pd.read_csv("all.csv")) == [
        ["in/day 1.csv", "day 1", "x", 10],
        ["in/day 2.csv", "day 2", "x", 12],
        ["in/day 3.csv", "day 3", "x", 13],
    ]
    assert Path("calls.txt").read_text() == "call\n"
    items = run.items()
    assert list(items) == ["file", "stem", "state", "worker", "duration_s", "rows", "error"]
    assert rows(items[["state", "rows", "error"]]) == [["done", 1, ""]] * 3
    assert set(items["worker"]) == {f"{run_in} 1", f"{run_in} 2"}
    assert run.logs() == []


def test_a_function_gets_a_table_from_outside_beside_its_values():
    def scale(df, factor):
        return df[["km"]].head(1) * factor

    flow = Flow()
    table = trips(flow)
    for step in (
        flow.for_each(factor=[7]).pipe(scale, table),
        flow.for_each(factor=[7]).pipe(scale, df=table),
    ):
        assert rows(step.collect().output()) == [[7, 7]]


def test_groups_come_in_the_order_of_their_first_rows():
    result = trips().for_each("month").group_rows(km=col("km").sum()).collect().output()
    assert rows(result) == [[2, 4], [1, 6], [3, 5]]


def test_rows_keep_their_types_and_are_not_repeated_as_columns():
    def weekday(df, day):
        return df.assign(weekday=day.day_name())

    days = pd.DataFrame({"id": [7, 8], "day": pd.to_datetime(["2026-01-05", "2026-01-06"])})
    result = Flow().add(days).for_each().pipe(weekday).collect().output()
    assert rows(result[["id", "weekday"]]) == [[7, "Monday"], [8, "Tuesday"]]
    assert list(result) == ["id", "day", "weekday"]


def test_values_are_escaped_inside_a_path():
    step = trips().for_each("city").write_table("out/${city}.csv")
    step.flow.run(wait=True)
    names = ["A.csv", "B.csv", "__HIVE_DEFAULT_PARTITION__.csv", "a%2Fb.csv"]
    assert sorted(path.name for path in Path("out").iterdir()) == names
    assert pd.read_csv("out/A.csv")["km"].tolist() == [1, 5]


def test_values_are_data_in_formulas_and_never_code():
    TRIPS.to_csv("trips.csv", index=False)
    each = Flow().for_each(town=["A", "' or 1=1 or '"]).read_table("trips.csv")
    assert each.filter_rows('city = env("town")').collect().output()["km"].tolist() == [1, 5]
    query = each.sql("select count(*) as n from payload where city = :town", engine="duckdb")
    assert query.collect().output()["n"].tolist() == [2, 0]
    flow = Flow()
    flow.for_each(query=["select 1"]).sql(query="${query}")
    assert 'An item\'s text cannot replace the field "query"' in failure(flow)


@pytest.mark.parametrize("run_in", PLACES)
def test_a_failed_item_lets_the_others_finish_and_then_fails_collect(run_in):
    def invert(n):
        return pd.DataFrame({"x": [1 / n]})

    flow = Flow()
    step = flow.for_each(n=[1, 0, 2], run_in=run_in).pipe(invert).write_table("${n}.csv")
    end = step.collect()
    end.write_table("all.csv")
    text = failure(flow)
    assert '1 of 3 items failed.\nn=0: step "invert": ZeroDivisionError' in text
    assert "max_failed=1" in text
    assert sorted(path.name for path in Path().glob("*.csv")) == ["1.csv", "2.csv"]
    end.configure(max_failed=1)
    run = flow.run(wait=True)
    assert rows(pd.read_csv("all.csv")) == [[1, 1], [2, 0.5]]
    assert run.items()["state"].tolist() == ["done", "failed", "done"]


def test_a_loop_without_collect_fails_itself():
    flow = Flow()
    flow.for_each(name_=["missing"]).read_table("${name_}.csv")
    assert "1 of 1 item failed.\nname_='missing'" in failure(flow)


@pytest.mark.exhaustive
def test_an_item_that_is_filtered_out_blocks_nothing():
    def add_total(df, other):
        return df.assign(total=other["km"].sum())

    flow = Flow()
    odd = flow.for_each(n=[2, 1, 4, 3]).switch(expr.env("n") % 2 == 1)[0]
    assert rows(odd.pipe(add_total, trips(flow)).collect().output()) == [[1, 15], [3, 15]]


@pytest.mark.exhaustive
def test_a_catch_node_of_the_body_handles_one_item():
    flow = Flow()
    step = flow.for_each(n=[0, 2]).python(lambda msg: {"payload": 1 / msg["payload"]["n"]})
    end = step.collect()
    flow.catch(scope=[step]).change(payload=-1) >> end
    assert rows(flow.run(wait=True).output(end)) == [[0, -1], [2, 0.5]]


def test_conflicting_types_name_both_items():
    def code(n):
        return pd.DataFrame({"zip": [1067 if n == 1 else "SW1"]})

    end = Flow().for_each(n=[1, 2]).pipe(code).collect()
    with pytest.raises(FlowError, match=r"number in the item n=1, and text in n=2.*types="):
        end.output()
    end.configure(types={"zip": "text"})
    assert end.output()["zip"].tolist() == ["1067", "SW1"]
    end.configure(types={"zip": "integer"})
    with pytest.raises(FlowError, match="SW1"):
        end.output()


def test_the_code_of_a_step_is_loaded_once():
    code = """
with open("loads.txt", "a") as file:
    file.write("x")
def handle(df):
    return df.assign(m=env("month"))"""
    result = trips().for_each("month").pipe(code).collect().output()
    assert result["m"].tolist() == [2, 2, 1, 1, 3]
    assert Path("loads.txt").read_text() == "x"


@pytest.mark.parametrize(
    ("at_once", "write", "error"),
    [
        (1, {"path": "out.csv"}, r"month=2 and month=1 would both replace out\.csv.*\$\{month\}"),
        (2, {"path": "out.csv", "append": True}, "at_once=2"),
        (2, {"path": "out.xlsx", "sheet": "${month}"}, "at_once=2"),
        (1, {"path": "out", "partition_by": ["city"]}, 'Add "month" to partition_by'),
    ],
)
def test_items_that_would_overwrite_each_other_are_refused_before_the_first(at_once, write, error):
    step = trips().for_each("month", at_once=at_once).write_table(**write)
    with pytest.raises(RunFailedError, match=error):
        step.flow.run(wait=True)
    assert not list(Path().glob("out*"))


@pytest.mark.exhaustive
@pytest.mark.parametrize("run_in", PLACES)
def test_items_replace_only_their_own_partitions(run_in):
    each = trips().for_each("month", at_once=3, run_in=run_in)
    each.write_table("out", partition_by=["month"])
    each.flow.run(wait=True)
    TRIPS.assign(km=0).query("month > 1").to_csv("trips.csv", index=False)
    each.flow.run(wait=True)
    assert pd.read_parquet("out").groupby("month")["km"].sum().to_dict() == {1: 6, 2: 0, 3: 0}


@pytest.mark.exhaustive
def test_items_write_their_own_sheets_and_tables():
    each = trips().for_each("month")
    each.write_table("out.xlsx", sheet="Month ${month}")
    each.sql(file="out.db", table='m"${month}', if_exists="replace")
    each.write_table("out.csv", append=True)
    each.flow.run(wait=True)
    assert list(pd.read_excel("out.xlsx", sheet_name=None, engine="openpyxl")) == [
        "Month 2",
        "Month 1",
        "Month 3",
    ]
    assert Flow().read_table("out.db", sheet='m"2').output()["km"].tolist() == [1, 3]
    assert pd.read_csv("out.csv")["km"].tolist() == [1, 3, 2, 4, 5]


@pytest.mark.exhaustive
def test_placeholders_take_the_items_values_where_the_payload_has_none():
    groups = trips().for_each("month")
    assert groups.sql("select :month * 2 as n").collect().output()["n"].tolist() == [4, 2, 6]
    both = groups.select_columns("km").sql("select :month * 10 + :km as n").collect()
    assert both.output()["n"].tolist() == [21, 23, 12, 14, 35]
    changed = trips().for_each().add_column(km=col("km") * 2).sql("select :km as n").collect()
    assert changed.output()["n"].tolist() == [2, 4, 6, 8, 10]


@pytest.mark.exhaustive
def test_names_from_messages_cannot_collide_either():
    step = trips().for_each("month").change(filename="same.csv").write_table()
    assert "The item month=2 has already written same.csv" in failure(step.flow)
    assert pd.read_csv("same.csv")["km"].tolist() == [1, 3]


def _leaving(flow):
    step = flow.for_each(n=[1]).pipe("def handle(df): return df")
    flow.gather(step, step.collect()).append_tables()


@pytest.mark.parametrize(
    ("build", "error"),
    [
        (lambda flow: trips(flow).collect(), r"output\(\)"),
        (lambda flow: flow.for_each(a=[1]).for_each(b=[2]), "another loop"),
        (lambda flow: flow.for_each(a=[1]).sql(query="select 1 as t", since="t"), "watermark"),
        (_leaving, "leaves the loop"),
    ],
)
def test_invalid_loops_fail_the_check_and_the_run(build, error):
    build(flow := Flow())
    assert [p for p in flow.check() if p.severity == "error" and error.replace("\\", "") in str(p)]
    with pytest.raises(FlowError, match=error):
        flow.run(wait=True)


def test_a_step_in_a_loop_has_no_single_output_and_no_pandas_script():
    step = trips().for_each("month").sort_rows("km")
    with pytest.raises(FlowError, match=r"collect\(\)\.output\(\)"):
        step.output()
    with pytest.raises(FlowError, match='"for each" loop cannot be exported'):
        step.flow.to_python("pandas")


@pytest.mark.exhaustive
def test_too_many_items_are_refused_and_none_are_an_empty_table():
    with pytest.raises(FlowError, match="1,000,000 items, and the limit is 100,000"):
        Flow().for_each(a=range(1000), b=range(1000)).collect().output()
    table = trips().filter_rows(col("km") > 9).for_each("month").sort_rows("km").collect().output()
    assert (list(table), len(table)) == (["month"], 0)


@pytest.mark.exhaustive
def test_output_follows_a_new_file_and_an_edit():
    write_days(2)
    step = Flow().for_each_file("in").read_table().filter_rows(col("km") == 10)
    end = step.collect()
    assert len(end.output()) == 2
    Path("in/more.csv").write_text("city,km\nC,10\n")
    assert end.output()["stem"].tolist() == ["day 1", "day 2", "more"]
    step.configure(col("km") == 2)
    assert end.output()["stem"].tolist() == ["day 2"]


@pytest.mark.parametrize(
    ("build", "call"),
    [
        (lambda f: f.for_each(alpha=[0.1], region=["N"]), 'for_each(alpha=[0.1], region=["N"])'),
        (lambda f: f.for_each({"id": [1, 2]}), 'for_each(values={"id": [1, 2]})'),
        (lambda f: f.for_each(pd.DataFrame({"a": [1]})), 'for_each(values=[{"a": 1}])'),
        (lambda f: f.for_each(day=[datetime.date(2026, 1, 5)]), 'for_each(day=["2026-01-05"])'),
        (lambda f: f.for_each_file("in", at_once=2), 'for_each_file("in", at_once=2)'),
        (lambda f: f.read_table("t.csv").for_each("a", "b"), 'for_each("a", "b")'),
    ],
)
def test_a_loop_becomes_the_same_code_again(build, call):
    build(flow := Flow("loop")).collect(max_failed=1)
    code, names = flow.to_python(), {"__name__": "rebuilt"}
    assert call in code
    exec(code, names)
    assert names["flow"].entries() == flow.entries()


@pytest.mark.parametrize("run_in", PLACES)
def test_stopping_cancels_the_items(run_in):
    code = """
import pathlib, time
def handle(n):
    pathlib.Path(f"{n}").touch()
    while True:
        time.sleep(0.01)"""
    flow = Flow()
    flow.for_each(n=[1, 2], run_in=run_in).pipe(code).collect()
    run = LiveRun.start(flow, flow.registry, mode="canvas")
    run.wait(0)
    wait_until(Path("1").exists)
    (status,) = run.engine.statuses().values()
    assert status.details["items"]["total"] == run.engine.shared_state.progress().total == 2
    run.stop()
    assert run.items()["state"].tolist() == ["canceled", "canceled"]
    assert [each.text for each in run.logs()] == []
    assert not Path("2").exists()


@pytest.mark.integration
def test_an_item_that_ends_its_process_fails_alone():
    def crash(n):
        if n == 1:
            os._exit(3)
        return pd.DataFrame({"x": [n]})

    end = Flow().for_each(n=[1, 2], run_in="process").pipe(crash).collect(max_failed=1)
    assert rows(end.output()) == [[2, 2]]


@pytest.mark.integration
@pytest.mark.parametrize("run_in", ["thread", "process"])
def test_a_sandbox_applies_to_the_items(run_in):
    def peek(df, month):
        if month == 3:
            Path("secret.txt").read_text()
        return df.assign(m=env("month"))  # noqa: F821

    Path("secret.txt").write_text("no")
    flow = Flow()
    flow.sandbox(read=["trips.csv"])
    trips(flow).for_each("month", run_in=run_in).pipe(peek).collect(max_failed=1, name="all")
    run = flow.run(wait=True)
    assert run.output("all")["m"].tolist() == [2, 2, 1, 1]
    assert run.items()["state"].tolist() == ["done", "done", "failed"]


@pytest.mark.integration
def test_a_sweep_of_notebooks_runs_at_once_and_keeps_its_values():
    import nbformat
    from nbformat import v4

    body = """import pathlib, time, vgd_kernel as vgd
pathlib.Path(f"began{alpha}").touch()
while len(list(pathlib.Path().glob("began*"))) < 2:
    time.sleep(0.05)
vgd.result("scores", [alpha * 10, 0])"""
    cells = [
        v4.new_code_cell("alpha = 0", metadata={"tags": ["parameters"]}),
        v4.new_code_cell(body),
    ]
    kernel = {"name": "python3", "display_name": "Python 3", "language": "python"}
    nbformat.write(v4.new_notebook(cells=cells, metadata={"kernelspec": kernel}), "fit.ipynb")
    table = Flow().for_each(alpha=[1, 2], at_once=2).notebook("fit.ipynb").collect().output()
    assert list(table) == ["alpha", "scores", "notebook"]
    assert rows(table[["alpha", "scores"]]) == [[1, [10, 0]], [2, [20, 0]]]
    assert len({path for path in table["notebook"] if Path(path).is_file()}) == 2


@pytest.mark.needs("seaweedfs")
def test_files_on_s3_are_read_with_the_keys_of_the_loop():
    from s3_server import BUCKET, s3_server

    with s3_server() as server:
        for n in (1, 2):
            server.files().pipe(f"{BUCKET}/in/{n}.csv", f"km\n{n}\n".encode())
        days = Flow().for_each_file(f"s3://{BUCKET}/in/*.csv", **server.arguments)
        table = days.read_table().collect().output()
    assert rows(table) == [[f"s3://{BUCKET}/in/{n}.csv", f"{n}", n] for n in (1, 2)]
