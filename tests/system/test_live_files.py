"""What reads an SQLite database in use sees all commits, and causes none to be lost."""

import asyncio
import json
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from vgd_kernel import Flow
from vgd_kernel.features.environments.bundles import Lock, collect
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.prepared import Prepared
from vgd_kernel.features.environments.settings import EnvironmentSettings
from vgd_kernel.features.jobs.run_history.graph import Graph
from vgd_kernel.features.jobs.running.cache import key_of
from vgd_kernel.model import installed
from vgd_kernel.notebook.canvas_backend import CanvasBackend
from vgd_kernel.system import live_files

COUNT = """
import sqlite3, sys
database = sqlite3.connect(sys.argv[1])
print(*database.execute("SELECT count(*) FROM t").fetchone())
database.close()
"""


def rows_in_another_process(name="a.db"):
    return int(subprocess.check_output([sys.executable, "-ISc", COUNT, name]))


@pytest.fixture
def add_row(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with closing(sqlite3.connect("a.db", isolation_level=None)) as database:
        database.executescript(
            "CREATE TABLE t(n); CREATE TABLE large AS SELECT zeroblob(1000000);"
            "PRAGMA journal_mode=WAL; INSERT INTO t VALUES (1)"
        )
        yield lambda: database.execute("INSERT INTO t VALUES (2)")


def table_on_a_canvas():
    flow = Flow("rows")
    flow.read_table("a.db*").debug()
    flow.serve(backend := CanvasBackend(flow, lambda frame: None))
    backend.command({"command": "run"})
    with flow.live as run:
        assert run.wait(120)
        return len(run.values()[0])


def cache_key_of_a_notebook():
    metadata = {"kernelspec": {"name": "python3"}}
    Path("n.ipynb").write_text(json.dumps({"cells": [], "metadata": metadata, "nbformat": 4}))
    return key_of(Path("n.ipynb").absolute(), {}, ["a.db*"], "")


def stamps_of_a_past_run():
    flow = Flow("rows")
    node = flow.read_table("a.db")
    return Graph(flow.entries(), installed()).file_stamps(node.id, Path.cwd())


def rows_on_a_worker():
    flow, cache = Flow("rows"), Cache(Path("cache").absolute(), EnvironmentSettings())
    flow.python_environment(files=["a.db*"])
    prepared = Prepared(cache, collect(flow.entries(), Path.cwd(), Lock(), cache, lambda _: ""))
    asyncio.run(prepared.build())
    prepared.place(Path("worker").absolute())
    return rows_in_another_process("worker/a.db")


def rows_of_a_copy():
    with live_files.open_content(Path("a.db")) as file:
        Path("copy.db").write_bytes(file.read())
    return rows_in_another_process("copy.db")


@pytest.mark.integration
@pytest.mark.parametrize(
    "read",
    [
        table_on_a_canvas,
        cache_key_of_a_notebook,
        stamps_of_a_past_run,
        rows_on_a_worker,
        rows_of_a_copy,
    ],
)
def test_a_reader_sees_a_commit_and_keeps_the_locks_of_the_process(add_row, read):
    before = read()
    assert read() == before
    # the newest SQLite versions survive a dropped lock; others delete the log when they close
    for name in ("a.db", "a.db-shm"):
        probe = f"import fcntl; fcntl.lockf(open({name!r}, 'r+b'), fcntl.LOCK_EX | fcntl.LOCK_NB)"
        other = subprocess.run([sys.executable, "-ISc", probe], capture_output=True)
        assert b"BlockingIOError" in other.stderr
    assert rows_in_another_process() == 1
    add_row()
    assert rows_in_another_process() == 2
    assert read() != before


@pytest.mark.integration
def test_a_new_revision_does_not_get_the_log_of_the_old_database(add_row):
    rows_on_a_worker()
    with closing(sqlite3.connect("worker/a.db", isolation_level=None)) as other:
        other.execute("DELETE FROM t")
        add_row()
        assert rows_on_a_worker() == 2
    assert rows_in_another_process("worker/a.db") == 2


@pytest.mark.integration
def test_a_database_too_large_for_memory_is_read_from_a_copy(add_row, monkeypatch):
    monkeypatch.setattr(live_files, "_MAX_IN_MEMORY_BYTES", 0)
    add_row()
    assert rows_of_a_copy() == 2


def test_closing_a_database_does_not_change_its_digest(tmp_path):
    with closing(sqlite3.connect(file := tmp_path / "a.db")) as database:
        database.executescript("PRAGMA journal_mode=WAL; CREATE TABLE t(n); CREATE TABLE u(n)")
        digest = live_files.file_digest(file)
    assert live_files.file_digest(file) == digest


@pytest.mark.parametrize("data", [b"", b"a,b\n", b"a,b\n" * 1024, bytes(4096)], ids=len)
def test_other_files_are_read_as_they_are(tmp_path, data):
    file = tmp_path / "50% #1.db".rjust(255, "a")
    file.write_bytes(data)
    assert live_files.first_bytes(file, 8) == data[:8]
    with live_files.open_content(file) as content:
        assert content.read() == data
    assert list(tmp_path.iterdir()) == [file]
