"""*Run* on the canvas computes only what has changed, and always gives the result of a full run."""

import os
import random
import sqlite3
from contextlib import closing
from pathlib import Path

import pandas as pd
import pytest
from rotation import todays
from waiting import wait_until

from vgd_kernel import Flow
from vgd_kernel.notebook.canvas_backend import CanvasBackend
from vgd_kernel.toolkit.values.deep_copies import is_identical

MEDDLING = """
def handle(msg):
    msg["payload"]["n"].array[:1] = {}  # behind the back of pandas's copy-on-write
    return msg
"""


class Canvas:
    def __init__(self, flow):
        self.flow, self.frames = flow, []
        self.backend = CanvasBackend(flow, self.frames.append)
        flow.serve(self.backend)

    def run(self, **options):
        """Press Run, and return the nodes whose results were reused."""
        self.backend.command({"command": "run", **options})
        assert self.flow.live.wait(120)
        return self.backend.freshness.state()[1]

    def stale(self):
        return self.backend.freshness.state()[0]


@pytest.fixture
def canvas(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("a-1.csv").write_text("k,n\nx,1\ny,2\nx,3\n")
    flow = Flow("sales")
    (
        flow.add("read table", id="read", path="a-*.csv")
        >> flow.add("add column", id="add", mode="expression", column="m", expression="n * 2")
        >> flow.add("sort rows", id="sort", by=[{"column": "m"}])
        >> flow.add("write table", id="write", path="out.csv")
        >> flow.add("debug", id="out")
    )
    yield Canvas(flow)
    flow.stop()


@pytest.mark.exhaustive
def test_a_changed_template_is_filled_again(canvas):
    canvas.flow["write"].set(path="out.xlsx", sheet="Data", template="t.xlsx")
    for title in ("Old", "New"):
        pd.DataFrame().to_excel("t.xlsx", sheet_name=title, engine="openpyxl")
        assert "write" not in canvas.run()
        assert list(pd.read_excel("out.xlsx", None, engine="calamine")) == [title, "Data"]
        assert "write" in canvas.run()


def test_run_computes_only_what_is_stale(canvas):
    flow, everything = canvas.flow, ["add", "read", "sort", "write"]
    assert canvas.run() == []
    flow["sort"].move(5, 5).set(name="Order")
    assert canvas.stale() == []
    flow["add"].set(expression="n * 3")
    assert canvas.stale() == ["add", "out", "sort", "write"]
    frame = {"kind": "freshness", "stale": canvas.stale(), "reused": []}
    wait_until(lambda: frame in canvas.frames, "the marks")
    flow["add"].set(expression="n * 2")
    assert canvas.stale() == []
    assert canvas.run() == everything
    flow["sort"].set(limit=1)
    assert canvas.run() == ["add", "read"]
    assert canvas.stale() == []
    assert Path("out.csv").read_text().split() == ["k,n,m", "x,1,2"]

    Path("out.csv").unlink()
    assert canvas.run() == ["add", "read", "sort"]
    assert Path("out.csv").exists()
    assert canvas.run(full=True) == []
    assert flow.run().wait(120)
    assert canvas.backend.freshness.state() == ([], []), "a run from Python is a full one"


@pytest.mark.exhaustive
def test_nodes_that_a_partial_run_skipped_stay_stale(canvas):
    canvas.run()
    canvas.flow["add"].set(expression="n * 3")
    assert canvas.flow.run_part("sort", "to").wait(120)
    assert canvas.stale() == ["out", "write"]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("expression", ["today()", "date(k)", "date(if(n > 0, 'now', ''))"])
def test_a_step_that_reads_the_clock_always_runs(canvas, expression):
    Path("a-1.csv").write_text("k,n\nnow,1\n2024-01-01,2\n")
    canvas.flow["add"].set(expression=expression)
    canvas.run()
    assert "add" not in canvas.run()
    assert len(canvas.flow.live.values()) == 1


@pytest.mark.exhaustive
def test_a_column_named_today_is_not_the_clock(canvas):
    Path("a-1.csv").write_text("k,n,today\nnow,1,5\n")
    canvas.flow["add"].set(expression="today + 1")
    canvas.run()
    assert "add" in canvas.run()


@pytest.mark.exhaustive
def test_a_commit_to_the_log_of_a_database_is_seen(canvas):
    canvas.flow["read"].set(path="a.sqlite")
    with closing(sqlite3.connect("a.sqlite", isolation_level=None)) as database:
        database.executescript(
            "PRAGMA journal_mode=WAL; CREATE TABLE t(n INT); INSERT INTO t VALUES (1);"
        )
        canvas.run()
        database.execute("INSERT INTO t VALUES (2)")
        canvas.run()
    assert canvas.flow.live.values()[0]["m"].tolist() == [2, 4]


LOOKUP = pd.DataFrame({"k": ["x", "y"], "weight": [1.0, 2.0]})


def random_edit(flow, rng):
    number = rng.randrange(1, 5)

    def rewrite_with_the_same_size_and_time():
        stat = Path("a-1.csv").stat()
        Path("a-1.csv").write_text(f"k,n\nx,{number}\ny,2\nx,{rng.randrange(10)}\n")
        os.utime("a-1.csv", ns=(stat.st_atime_ns, stat.st_mtime_ns))

    def change_the_variable_in_place():
        LOOKUP.loc[0, "weight"] = number

    def change_the_last_result():
        for table in flow.live.values("out"):
            table["m"].array[:] = -1

    def insert_or_bypass_code():
        wires = [["code"]] if flow["add"].entry["wires"] == [["sort"]] else [["sort"]]
        flow.update("add", {"wires": wires})

    def set_the_environment():
        flow.update("tab", {"env": [{"name": "NAME", "type": "str", "value": f"c{number}"}]})

    edits = [
        rewrite_with_the_same_size_and_time,
        change_the_variable_in_place,
        change_the_last_result,
        insert_or_bypass_code,
        set_the_environment,
        lambda: Path("a-2.csv").write_text(f"k,n\ny,{number}\nx,7\n"),
        lambda: Path("a-2.csv").unlink(missing_ok=True),
        lambda: Path("out.csv").unlink(missing_ok=True),
        lambda: Path("out.csv").write_text("spoiled"),
        lambda: flow["add"].set(expression=f"n * {number}"),
        lambda: flow["sort"].set(limit=number - 1),
        lambda: flow["code"].set(code=MEDDLING.format(number)),
        lambda: flow["join"].set(how=rng.choice(["left", "anti", "outer"])),
        lambda: flow["plot"].set(kind=rng.choice(["bar", "scatter"])),
        lambda: flow["sort"].set(name=f"Order {number}").move(number, number),
    ]
    rng.choice(edits)()


@pytest.mark.integration
@pytest.mark.parametrize(
    "seed", [0, *(pytest.param(seed, marks=pytest.mark.long) for seed in todays(range(1, 12)))]
)
def test_an_incremental_run_equals_a_full_one_after_random_edits(canvas, seed):
    flow, rng, reused = canvas.flow, random.Random(seed), set()
    LOOKUP["weight"] = [1.0, 2.0]
    flow.add("python", id="code", code=MEDDLING.format(0)) >> flow["sort"]
    join = flow.add("join tables", id="join", right="weights")
    flow.add(LOOKUP, id="weights") >> join
    named = flow.add("add column", id="env", column="${NAME}", mode="expression", expression="1")
    flow["sort"] >> join >> named >> flow.add("debug", id="joined")
    flow["sort"] >> flow.add("plot", id="plot", xColumn="k", yColumns="m") >> "debug"
    canvas.run()
    for _ in range(15):
        for _ in range(rng.randrange(1, 4)):
            random_edit(flow, rng)
        reused.update(canvas.run())
        full = Flow("full", flow.entries())
        full._variables = flow._variables
        full["write"].set(path="full.csv")
        with full.run() as expected:
            assert expected.wait(120)
            for node in ("out", "joined", "debug"):
                assert len(expected.values(node)) == 1, expected.logs()
                assert is_identical(flow.live.values(node), expected.values(node)), node
            pd.testing.assert_frame_equal(flow.live.frame("joined"), expected.frame("joined"))
        assert Path("out.csv").read_text() == Path("full.csv").read_text()
    assert reused >= {"read", "add", "sort", "plot"}
