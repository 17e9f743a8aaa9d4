"""`output` follows edits and changed files, or raises. Any warning fails these tests."""

import sqlite3
from contextlib import closing
from pathlib import Path

import pandas as pd
import pytest

from vgd_kernel import Flow, col
from vgd_kernel.model.errors import FlowError, RunFailedError
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.services.inspection.node_data import DataQuestions

pytestmark = pytest.mark.filterwarnings("error::UserWarning")


@pytest.fixture
def flow(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write("sales.csv", 10, 50, 80)
    flow = Flow("sales")
    yield flow
    flow.stop()


def write(name, *numbers):
    pd.DataFrame({"region": "north", "units": numbers}).to_csv(name, index=False)


def units(table):
    return table["units"].tolist()


def counted(msg):
    with open("calls.txt", "a") as file:  # noqa: PTH123 - the node's code has no imports
        file.write("x")
    return msg


def above(source, least):
    return source.filter_rows(col("units") > least)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("wait", [True, False])
def test_an_edit_recomputes_table_steps_and_the_run_keeps_its_value(flow, wait):
    large = above(flow.read_table("sales.csv"), 40)
    last = large.sort_rows("units")
    sink = last.write_table("large.csv")
    run = flow.run(wait=wait)
    assert units(last.output()) == [50, 80]
    for least, expected in [(60, [80]), (0, [10, 50, 80]), (40, [50, 80])]:
        large.configure(col("units") > least)
        assert units(last.output()) == units(large.output()) == units(flow.input(sink)) == expected
        assert units(run.output(last)) == units(pd.read_csv("large.csv")) == [50, 80]


@pytest.mark.exhaustive
def test_another_path_is_an_edit(flow):
    write("other.csv", 99)
    source = flow.read_table("sales.csv")
    large = above(source >> flow.add("junction"), 40)
    flow.run(wait=True)
    source.configure(path="other.csv")
    assert units(large.output()) == [99]


def test_user_code_is_replayed_before_an_edit_and_is_an_error_after_one(flow):
    first = above(flow.read_table("sales.csv"), 0)
    last = above(first.python(counted), 40)
    flow.run(wait=True)
    last.configure(col("units") > 60)
    assert units(last.output()) == [80]
    first.configure(col("units") > 90)
    with pytest.raises(FlowError, match=r'been edited.*"counted".*flow\.run\(wait=True\)'):
        last.output()
    assert Path("calls.txt").read_text() == "x"


@pytest.mark.exhaustive
def test_an_edit_repeats_a_pipe_and_no_write(flow):
    large = above(flow.read_table("sales.csv"), 40)
    written, piped = large.write_table("large.csv"), large.pipe(lambda df: df)
    flow.run(wait=True)
    large.configure(col("units") > 60)
    assert units(piped.output()) == [80]
    for path in ("large.csv", "other.csv"):
        written.configure(path=path)
        with pytest.raises(FlowError, match="been edited"):
            written.output()
    assert units(pd.read_csv("large.csv")) == [50, 80]
    assert not Path("other.csv").exists()


def test_appearance_and_later_steps_are_no_edit(flow):
    code = flow.read_table("sales.csv").python(counted)
    large = above(code, 40)
    flow.run(wait=True)
    flow.update(code.id, {"name": "count", "x": 7})
    large.configure(col("units") > 60)
    assert units(code.output()) == [10, 50, 80]


@pytest.mark.exhaustive
def test_steps_are_recomputed_with_the_parameters_of_the_run(flow, monkeypatch):
    monkeypatch.setenv("site", "sales")
    large = above(flow.read_table("${site}.csv"), 40)
    flow.run(wait=True)
    monkeypatch.setenv("site", "other")
    large.configure(col("units") > 60)
    assert units(large.output()) == [80]


@pytest.mark.exhaustive
def test_steps_are_recomputed_without_the_pins_that_the_run_ignored(flow, monkeypatch):
    monkeypatch.setattr("vgd_kernel.notebook.pinning.is_unattended", lambda: False)
    source = flow.read_table("sales.csv")
    large = above(source, 40)
    flow.pin(source, pd.DataFrame({"units": [99]}))
    flow.run(wait=True)
    large.configure(col("units") > 60)
    assert units(large.output()) == [80]


@pytest.mark.exhaustive
def test_a_table_that_code_has_sent_is_not_replaced_by_the_file(flow):
    large = above(flow.read_table("sales.csv"), 40)
    run = flow.run()
    run.wait()
    run.send(large, pd.DataFrame({"units": [45]}))
    large.configure(col("units") > 60)
    with pytest.raises(FlowError, match="send it its messages"):
        large.output()
    assert units(run.output(large)) == [45]


def test_an_edited_stream_gives_its_last_value_with_a_warning(flow):
    tick = flow.inject(1, repeat=3600)
    doubled = tick.change(payload=2)
    flow.run().send(tick)
    assert doubled.output() == 2
    doubled.configure(payload=3)
    with pytest.warns(UserWarning, match="been edited") as caught:
        assert doubled.output() == 2
    assert [each.filename for each in caught] == [__file__]


@pytest.mark.exhaustive
def test_an_edit_that_was_deployed_to_the_run_gives_no_warning(flow):
    start = flow.inject(1)
    code = start.python("return {'payload': 2}")
    run = flow.run()
    code.configure("return {'payload': 3}")
    run.deploy(flow)
    run.send(start)
    assert code.output() == 3


def test_an_edit_that_fails_raises_until_it_is_fixed(flow):
    large = above(flow.read_table("sales.csv"), 40)
    run = flow.run(wait=True)
    large.configure(col("missing") > 60)
    for _ in range(2):
        with pytest.raises(RunFailedError, match="missing"):
            large.output()
    assert units(run.output(large)) == [50, 80]
    large.configure(col("units") > 60)
    assert units(large.output()) == [80]


@pytest.mark.exhaustive
def test_the_other_output_of_a_recomputed_step_keeps_its_rows(flow):
    write("sales.csv", None, 50, 80)
    rules = [{"test": "not empty", "columns": ["units"]}]
    good, bad = flow.read_table("sales.csv").check_table(rules, action="route")
    large = above(good, 40)
    bad.sort_rows("units")
    flow.run(wait=True)
    large.configure(col("units") > 60)
    assert [units(large.output()), len(bad.output())] == [[80], 1]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("name", "expected"),
    [("sales.csv", [99]), ("sales2.csv", [50, 80, 99])],
    ids=["modified", "added"],
)
@pytest.mark.parametrize("wait", [True, False])
def test_a_changed_file_is_read_again_and_the_run_keeps_its_value(flow, name, expected, wait):
    large = above(flow.read_table("sales*.csv").pipe(lambda df: df), 40)
    large.write_table("large.csv")
    run = flow.run(wait=wait)
    if not wait:
        run.wait()
    write(name, 99)
    assert units(large.output()) == units(large.output()) == expected
    assert units(run.output(large)) == units(pd.read_csv("large.csv")) == [50, 80]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("has_run", [True, False])
def test_a_changed_file_repeats_no_code_and_no_write(flow, has_run):
    source = flow.read_table("sales.csv")
    large, coded = above(source, 40), source.python(counted)
    later = [above(coded, 40), source.write_table("all.csv", append=True)]
    if has_run:
        flow.run(wait=True)
    for step in (large, *later):
        step.output()
    write("sales.csv", 99)
    assert units(large.output()) == [99]
    for step in later:
        with pytest.raises(FlowError, match=r"sales\.csv has changed.*flow\.run\(wait=True\)"):
            step.output()
    with pytest.raises(FlowError, match="would have to run again"):
        coded.sort_rows("units").output()
    assert (Path("calls.txt").read_text(), units(pd.read_csv("all.csv"))) == ("x", [10, 50, 80])
    flow.run(wait=True)
    assert units(later[0].output()) == [99]


@pytest.mark.exhaustive
def test_a_removed_file_is_an_error_until_it_is_back(flow):
    large = above(flow.read_table("sales.csv"), 40)
    large.output()
    Path("sales.csv").unlink()
    with pytest.raises(RunFailedError, match=r"sales\.csv"):
        large.output()
    write("sales.csv", 99)
    assert units(large.output()) == [99]


@pytest.mark.exhaustive
def test_file_in_reads_a_changed_file_again(flow):
    text = flow.inject().file_in("sales.csv")
    assert "80" in text.output()
    write("sales.csv", 99)
    assert "99" in text.output()


@pytest.mark.exhaustive
def test_a_subflow_reads_a_changed_file_again(flow):
    start = flow.inject()
    ports = {"in": [{"wires": [{"id": "in"}]}], "out": [{"wires": [{"id": "in", "port": 0}]}]}
    flow.place("subflow", id="sub", **ports)
    flow.read_table("sales.csv", id="in", tab="sub", at_start=False)
    large = above(start >> flow.place("subflow:sub", id="use", z="tab", x=0, y=0, wires=[[]]), 40)
    flow.run(wait=True)
    write("sales.csv", 99)
    assert units(large.output()) == [99]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("has_run", [True, False])
def test_a_query_runs_again_only_if_it_or_its_input_has_changed(flow, has_run):
    def change(statement):
        with closing(sqlite3.connect("shop.db", isolation_level=None)) as database:
            database.execute(statement)

    change("CREATE TABLE sales AS SELECT 1 AS units")
    stored = flow.sql("SELECT sum(units) AS units FROM sales", file="shop.db")
    large = above(stored, 0)
    of_file = flow.read_table("sales.csv").sql("SELECT max(units) AS units FROM payload")
    if has_run:
        flow.run(wait=True)
    assert (units(large.output()), units(pd.DataFrame(of_file.output()))) == ([1], [80])
    change("INSERT INTO sales VALUES (50)")
    write("sales.csv", 99)
    large.configure(col("units") > -1)
    assert (units(large.output()), units(pd.DataFrame(of_file.output()))) == ([1], [99])
    stored.configure("SELECT max(units) AS units FROM sales")
    assert units(large.output()) == [50]


@pytest.mark.exhaustive
def test_the_panel_knows_which_results_were_read_from_a_database(flow):
    steps = [flow.sql("SELECT 1 AS units"), flow.read_table("sales.csv")]
    steps += [above(steps[0], 0), steps[0].sql(table="t", file="w.db")]
    flow.run(wait=True)
    questions = DataQuestions(flow.inspection.retention)
    summaries = [engine_loop().call(questions.summary, step.id) for step in steps]
    assert ["reads_outside" in each for each in summaries] == [True, False, False, False]


@pytest.mark.exhaustive
@pytest.mark.parametrize("wait", [True, False])
def test_a_file_that_the_run_itself_changed_gives_no_warning(flow, wait):
    source = flow.read_table("sales.csv")
    above(source, 40).write_table("sales.csv")
    flow.run(wait=wait)
    assert units(source.output()) == [10, 50, 80]
    assert units(pd.read_csv("sales.csv")) == [50, 80]


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "consume",
    [
        lambda rows: rows.write_table("sales.csv"),
        lambda rows: rows.python("import os\nos.rename('sales.csv', 'done.csv')"),
    ],
    ids=["overwritten", "moved"],
)
def test_an_edit_starts_from_the_rows_that_the_run_read_before_it_changed_the_file(flow, consume):
    large = above(flow.read_table("sales.csv"), 40)
    consume(large)
    flow.run(wait=True)
    for least in (0, 5):
        large.configure(col("units") > least)
        assert units(large.output()) == [10, 50, 80]
