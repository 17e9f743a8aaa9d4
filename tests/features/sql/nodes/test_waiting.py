"""SQL steps in a pipeline: waiting for loads, first steps and retries."""

import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from vgd_kernel import Flow

pytestmark = pytest.mark.exhaustive

DB = {"file": "w.db"}
TOTAL = "CREATE TABLE IF NOT EXISTS m(s); INSERT INTO m SELECT sum(v*w) FROM a JOIN b USING(k)"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("a.csv").write_text("k,v\n1,10\n2,20\n")
    Path("b.csv").write_text("k,w\n1,1\n2,2\n")


def column(query):
    with closing(sqlite3.connect("w.db")) as connection:
        return [row[0] for row in connection.execute(query)]


def finish(flow):
    with flow.run(pins=True) as run:
        assert run.wait(60)
        return run.verdict()


def loads(flow):
    a = flow.read_table("a.csv").sql(table="a", if_exists="replace", **DB)
    b = flow.read_table("b.csv").delay(0.1).sql(table="b", if_exists="replace", **DB)
    return a, b


def test_sql_after_two_loads_runs_once_on_both_new_tables():
    flow = Flow("fan")
    flow.gather(*loads(flow)).sql(TOTAL, **DB)
    finish(flow)
    Path("b.csv").write_text("k,w\n1,100\n2,200\n")
    finish(flow)
    assert column("SELECT s FROM m") == [50, 5000]


def test_sql_does_not_run_after_a_failed_load():
    flow = Flow("fan")
    flow.gather(*loads(flow)).sql(TOTAL, **DB)
    finish(flow)
    Path("b.csv").unlink()
    [failure] = finish(flow).failures
    assert "b.csv" in failure.text
    assert column("SELECT s FROM m") == [50]


@pytest.mark.parametrize(
    ("payload", "query"),
    [
        ("{'n': %d}", "INSERT INTO t VALUES (:n)"),
        ("[{'n': %d}]", "INSERT INTO t SELECT n FROM payload"),
        ("{'incoming': [{'n': %d}]}", "INSERT INTO t SELECT n FROM incoming"),
    ],
)
def test_sql_that_reads_its_message_runs_for_each_wire(payload, query):
    flow = Flow("each")
    start = flow.read_table("a.csv")
    branches = [start.python(f"msg['payload'] = {payload % n}\nreturn msg") for n in (1, 2)]
    flow.gather(*branches).sql(query, setup="CREATE TABLE t(n)", **DB)
    assert finish(flow).state == "finished"
    assert column("SELECT n FROM t ORDER BY n") == [1, 2]


def test_sql_waits_for_every_table_that_one_node_loads():
    flow = Flow("merged")
    tables = flow.read_table("a.csv"), flow.read_table("a.csv").delay(0.05)
    loaded = flow.gather(*tables).sql(table="a", **DB)
    loaded.sql("CREATE TABLE m AS SELECT count(*) AS n FROM a", **DB)
    assert finish(flow).state == "finished"
    assert column("SELECT n FROM m") == [4]


def test_read_table_waits_for_the_branches_before_it():
    flow = Flow("files")
    start = flow.read_table("a.csv")
    written = start.write_table("p1.csv"), start.delay(0.05).write_table("p2.csv")
    flow.gather(*written).read_table("p?.csv").sql(table="t", **DB)
    assert finish(flow).state == "finished"
    assert column("SELECT count(*) FROM t") == [4]


def test_models_without_an_input_start_and_each_runs_once():
    flow = Flow("models")
    a, b = loads(flow)
    rates = flow.sql("CREATE TABLE rates AS SELECT 2 AS rate", **DB)
    left = flow.after(a, b).sql("CREATE TABLE l AS SELECT sum(v*w) s FROM a JOIN b USING(k)", **DB)
    right = flow.after(b, a, rates).sql("CREATE TABLE r AS SELECT rate FROM rates", **DB)
    flow.after(left, right).sql("CREATE TABLE m AS SELECT s*rate AS s FROM l, r", **DB)
    assert not flow.check()
    assert finish(flow).state == "finished"
    assert column("SELECT s FROM m") == [100]


def test_a_query_without_an_input_starts_for_the_join_that_needs_it():
    flow = Flow("joined")
    names = flow.sql("SELECT 1 AS k, 'one' AS name", output="dataframe")
    joined = flow.inject([{"k": 1, "n": 5}]).join_tables(names)
    rows = flow.run(wait=True).output(joined).to_dict("records")
    assert rows == [{"k": 1, "n": 5, "name": "one"}]


def test_a_loose_statement_beside_a_pipeline_does_not_run():
    flow = Flow("loose")
    loads(flow)
    flow.sql("CREATE TABLE loose(n)", **DB).debug()
    finish(flow)
    assert column("SELECT name FROM sqlite_master ORDER BY name") == ["a", "b"]


def test_read_table_retries_the_read_with_which_the_flow_starts():
    flow = Flow("late")
    flow.read_table("late.csv", retries=50, retry_delay_s=0.02).sql(table="t", **DB)
    flow.read_table("a.csv").delay(0.05).write_table("late.csv")
    assert finish(flow).state == "finished"
    assert column("SELECT v FROM t") == [10, 20]


def test_a_retry_of_sql_gets_all_its_input_tables_again():
    flow = Flow("tables")
    a, b = flow.read_table("a.csv", name="a"), flow.read_table("b.csv", name="b")
    query = "INSERT INTO m SELECT sum(v*w) FROM a JOIN b USING(k)"
    flow.gather(a, b).sql(query, tables="a, b", retries=50, retry_delay_s=0.02, **DB)
    b.delay(0.1).sql("CREATE TABLE m(s)", **DB)
    assert finish(flow).state == "finished"
    assert column("SELECT s FROM m") == [50]


def test_a_pinned_step_sends_its_pin_once():
    flow = Flow("pinned")
    total = flow.gather(*loads(flow)).sql(TOTAL, **DB)
    total.sql("CREATE TABLE IF NOT EXISTS runs(n); INSERT INTO runs VALUES (1)", **DB)
    finish(flow)
    flow.pin(total, [])
    finish(flow)
    assert (column("SELECT s FROM m"), column("SELECT n FROM runs")) == ([50], [1, 1])
