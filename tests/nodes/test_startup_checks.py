"""Nodes that work beside the loop report at the start what can be known then."""

import contextlib
import sqlite3
from pathlib import Path

import pytest

from vgd_kernel.app import start_run
from vgd_kernel.engine import RunOptions
from vgd_kernel.model import FlowDocument, installed

pytestmark = pytest.mark.asyncio

CREATE = "CREATE TABLE t (a INTEGER)"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("text.db").write_text("not a database" * 100)
    with contextlib.closing(sqlite3.connect("old.db")) as connection:
        connection.execute(CREATE)


@contextlib.asynccontextmanager
async def started(*nodes):
    entries = [{"id": f"n{at}", "type": "sql", "wires": [[]], **n} for at, n in enumerate(nodes)]
    run = await start_run(FlowDocument(entries), installed(), RunOptions())
    try:
        await run.wait_started()
        yield run
    finally:
        await run.stop()


@pytest.mark.integration
@pytest.mark.parametrize(
    ("node", "cause"),
    [
        ({"file": "no/dir/x.db"}, "x.db does not exist"),
        ({"file": "no/dir/x.db", "engine": "duckdb"}, "x.db does not exist"),
        ({"file": "new.db", "read_only": True}, "new.db does not exist"),
        ({"file": "text.db"}, "not a database"),
        ({"file": "new.db", "setup": "creat tabl"}, "syntax error"),
        ({"file": "old.db", "setup": CREATE}, "already exists"),
        ({"engine": "duckdb", "setup": "creat tabl"}, "syntax error"),
        *(
            ({"type": "python", "run_in": place, "code": "1 / 0\ndef handle(msg): ..."}, "by zero")
            for place in ("thread", "process")
        ),
    ],
)
async def test_a_cause_that_is_known_at_the_start_is_a_fault(node, cause):
    async with started(node) as run:
        (fault,) = run.start_failures()
        assert cause in fault.cause


async def test_the_check_changes_nothing_and_allows_for_what_comes_later():
    async with started(
        {"file": "new.db", "read_only": True},
        {"file": "new.db", "setup": "CREATE INDEX i ON t (a)"},
        {"file": "new.db", "setup": CREATE},
        {"file": "old.db", "setup": "DROP TABLE t; ATTACH 'other.db' AS o; CREATE TABLE o.t (a)"},
        {"setup": "CREATE TABLE t AS SELECT complete('hello')"},
        {"engine": "server", "credentials": {"url": "sqlite:///no/dir/x.db"}},
    ) as run:
        assert list(run.faults()) == []
    assert sorted(file.name for file in Path().glob("*.db")) == ["old.db", "text.db"]
    with contextlib.closing(sqlite3.connect("old.db")) as connection:
        assert connection.execute("SELECT * FROM t").fetchall() == []


async def test_a_message_that_succeeds_ends_the_fault():
    code = "import os\nos.listdir('late')\ndef handle(msg): return msg"
    python = {"type": "python", "run_in": "thread", "code": code}
    async with started({"file": "late/x.db", "setup": CREATE}, python) as run:
        assert len(run.start_failures()) == 2
        Path("late").mkdir()
        run.inject("n0", {})
        run.inject("n1", {})
        await run.idle()
        assert list(run.faults()) == []
