"""What is written survives, and nothing else is let in."""

import sqlite3
import subprocess
import sys
import textwrap
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.features.deployments.store.journal import Cursor, JournalTable, Record
from vgd_kernel.features.deployments.store.replicas import CopyTable, PlacedCopy
from vgd_kernel.features.deployments.store.state import StateTable
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.store import Store
from vgd_kernel.services.store.migrations import MIGRATIONS
from vgd_kernel.system.sqlite import Database
from vgd_kernel.toolkit.distribution.placement import Placement

FLOW = [{"id": "a", "type": "tab"}]


@pytest.fixture
def store(tmp_path):
    opened = Store(tmp_path / "state")
    yield opened
    opened.close()


def put(store, name="plant", flow=FLOW, now=1.0):
    return store[DeploymentTable].put(
        name,
        flow=flow,
        placement=Placement(labels={"site": "x"}, replicas=2),
        environment={"A": "1"},
        owner="ada",
        now=now,
    )


def test_a_first_revision_makes_the_deployment_and_wants_it_running(store):
    revision = put(store)
    row = store[DeploymentTable].get("plant")
    assert (row.revision, row.desired, row.owner, row.created) == (1, "running", "ada", 1.0)
    assert store[DeploymentTable].revision("plant", 1) == revision


def test_revisions_are_numbered_and_stay_as_they_were(store):
    put(store)
    put(store, flow=[], now=2.0)
    assert [r.number for r in store[DeploymentTable].revisions("plant")] == [1, 2]
    assert store[DeploymentTable].revision("plant", 1).flow == FLOW
    assert store[DeploymentTable].get("plant").revision == 2
    assert store[DeploymentTable].revision("plant", 3) is None


def test_where_copies_were_started_is_written_down(store):
    put(store)
    copies = [PlacedCopy("plant", "plant", 7, "{}"), PlacedCopy("plant#1", "plant", 3, "{}")]
    for copy in (*copies, PlacedCopy("plant", "plant", 8, "{}"), PlacedCopy("x", "removed", 1, "")):
        store[CopyTable].place(copy)
    assert store[CopyTable].all() == [PlacedCopy("plant", "plant", 8, "{}"), copies[1]]


def test_how_often_partitions_run_is_written_down(store):
    put(store)
    store[DeploymentTable].set_replicas("plant", {"main": 3}, now=5.0)
    put(store)
    assert store[DeploymentTable].get("plant").replicas == {"main": 3}


def test_a_new_deployment_is_newer_than_every_run_of_a_removed_namesake(store):
    put(store, now=100.0)
    first = store[DeploymentTable].get("plant").first_epoch
    store[DeploymentTable].remove("plant")
    put(store, now=101.0)
    assert store[DeploymentTable].get("plant").first_epoch > first + 3


def test_the_journal_keeps_the_last_records_and_its_cursor(store):
    put(store)
    records = [Record(seq, "log", "", {"n": seq}) for seq in range(1, 26)]
    assert store[JournalTable].append("plant", records, Cursor(25, {"plant": (3, 12)}), size=10)
    kept, cursor = store[JournalTable].load("plant")
    assert [record.seq for record in kept] == list(range(16, 26))
    assert cursor == Cursor(25, {"plant": (3, 12)})


def test_the_journal_of_a_removed_deployment_is_gone_and_takes_nothing(store):
    put(store)
    store[JournalTable].append("plant", [Record(1, "log", "", {})], Cursor(1), size=10)
    store[DeploymentTable].remove("plant")
    assert store[JournalTable].load("plant") == ([], Cursor())
    assert not store[JournalTable].append("plant", [Record(2, "log", "", {})], Cursor(2), size=10)


def test_a_state_folder_belongs_to_one_process_at_a_time(store):
    with pytest.raises(PlatformError, match="in use by another server"):
        Store(store.folder)


def test_a_folder_that_was_closed_can_be_opened_again(store, tmp_path):
    put(store)
    store.close()
    again = Store(store.folder)
    assert [row.name for row in again[DeploymentTable].all()] == ["plant"]
    again.close()


def test_a_failed_transaction_leaves_nothing(tmp_path):
    database = Database(tmp_path / "db.sqlite", MIGRATIONS)

    def add_and_fail():
        with database.transaction() as connection:
            connection.execute("INSERT INTO scheduled_job VALUES ('j', 0, NULL, NULL, '{}', 1)")
            raise RuntimeError

    with pytest.raises(RuntimeError):
        add_and_fail()
    assert database.read("SELECT count(*) FROM scheduled_job") == [(0,)]
    database.close()


def test_a_file_that_is_no_database_is_named(tmp_path):
    path = tmp_path / "db.sqlite"
    path.write_bytes(b"this is a letter, not a database, and long enough for SQLite to look at it")
    with pytest.raises(PlatformError, match=r"db\.sqlite cannot be read"):
        Database(path, MIGRATIONS)


def test_a_file_that_another_process_holds_is_not_called_broken(tmp_path, monkeypatch):
    monkeypatch.setattr("vgd_kernel.system.sqlite.WAIT_S", 0)
    other = sqlite3.connect(tmp_path / "db.sqlite")
    other.execute("BEGIN EXCLUSIVE")
    with pytest.raises(PlatformError, match=r"is locked; another process .* Wait for that process"):
        Database(tmp_path / "db.sqlite", MIGRATIONS)
    other.close()


def test_a_full_disk_is_told_as_such(tmp_path):
    database = Database(tmp_path / "db.sqlite", MIGRATIONS)
    database.read("PRAGMA max_page_count = 4")
    insertion = "INSERT INTO job_notice VALUES (1, ?)"
    with (
        pytest.raises(PlatformError, match=r"is full; free up some disk space"),
        database.transaction() as connection,
    ):
        connection.execute(insertion, ["x" * 100_000])
    database.close()


def test_a_database_of_a_newer_version_is_left_alone(tmp_path):
    path = tmp_path / "db.sqlite"
    connection = sqlite3.connect(path)
    connection.execute(f"PRAGMA user_version={len(MIGRATIONS) + 1}")
    connection.close()
    with pytest.raises(PlatformError, match="newer VisualGridDev"):
        Database(path, MIGRATIONS)


def test_a_deployment_of_an_older_version_goes_on_where_it_was(tmp_path):
    database = Database(tmp_path / "vgd.sqlite", MIGRATIONS[:3])
    with database.transaction() as connection:
        for row in (
            "deployment VALUES ('plant', 1, 'running', 'ada', 1, 1, 9, '{}')",
            "revision VALUES ('plant', 1, '[]', '{\"site\": \"x\"}', '{}', 'ada', 1, 0)",
            "cursor VALUES ('plant', 5, 9, 4)",
            "state VALUES ('plant', x'61', x'62', x'63', x'01')",
            "state_cursor VALUES ('plant', 9, 3)",
        ):
            connection.execute(f"INSERT INTO {row}")
    database.close()
    store = Store(tmp_path)
    assert store[CopyTable].all() == [PlacedCopy("plant", "plant", 9, "{}")]
    assert store[DeploymentTable].revision("plant", 1).placement == Placement(labels={"site": "x"})
    assert store[JournalTable].load("plant") == ([], Cursor(5, {"plant": (9, 4)}))
    assert store[StateTable].version("plant", 9) == 3
    assert store[StateTable].begin("plant", 10) == {("a", "b", "c"): b"\x01"}
    store.close()


@pytest.mark.integration
def test_what_was_committed_survives_kill_9(tmp_path):
    script = textwrap.dedent("""
        import os, signal, sys
        from pathlib import Path
        from vgd_kernel.features.deployments.store.deployments import DeploymentTable
        from vgd_kernel.toolkit.distribution.placement import Placement
        from vgd_kernel.services.store import Store
        store = Store(Path(sys.argv[1]))
        store[DeploymentTable].put(
            "plant", flow=[], placement=Placement(), environment={}, owner="", now=1.0
        )
        os.kill(os.getpid(), signal.SIGKILL)
    """)
    folder = tmp_path / "killed"
    ended = subprocess.run([sys.executable, "-c", script, str(folder)], check=False)
    assert ended.returncode == -9
    store = Store(folder)
    assert [row.name for row in store[DeploymentTable].all()] == ["plant"]
    store.close()


def test_a_new_file_is_made_once_by_all_who_open_it_at_the_same_time(tmp_path):
    together = threading.Barrier(6, timeout=60)

    def open_all(_):
        for number in range(3):
            together.wait()
            Database(tmp_path / f"{number}.sqlite", MIGRATIONS).close()

    with ThreadPoolExecutor(6) as threads:
        list(threads.map(open_all, range(6)))


def test_an_sqlite_without_strict_tables_will_do(tmp_path, monkeypatch):
    """RHEL 9 has SQLite 3.34."""
    monkeypatch.setattr(sqlite3, "sqlite_version_info", (3, 34, 1))
    database = Database(tmp_path / "old.sqlite", MIGRATIONS)
    tables = database.read("SELECT name, sql FROM sqlite_schema WHERE type = 'table'")
    assert {"deployment", "scheduled_job"} <= {name for name, _ in tables}
    assert not [name for name, sql in tables if "STRICT" in sql]
    database.close()
