"""Revisions that earlier releases stored lose their literal secrets, and still run with them."""

import json
import sqlite3
import zlib
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest
from servers import run_platform, settings_of

from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.features.deployments.store.migrations import MIGRATIONS as DATA
from vgd_kernel.features.servers import log
from vgd_kernel.features.servers.replica import Replica
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services import revisions
from vgd_kernel.services.secrets.secret_store import require_variables
from vgd_kernel.services.store import Store
from vgd_kernel.services.store.migrations import MIGRATIONS
from vgd_kernel.system.sqlite import Database, opened
from vgd_kernel.toolkit.distribution.placement import Placement

SCHEMAS = {"0.1.0": 8, "0.2.0": 12}


def flow(password):
    return [
        {"id": "b", "type": "mqtt-broker", "broker": f"mqtt://ada:plain-url-{password}@plant",
         "credentials": {"password": f"plain-{password}"}},
    ]  # fmt: skip


def store_old(folder: Path, schema: int) -> sqlite3.Connection:
    """Write a store as a release left it that was killed: its log is not folded in."""
    Database(folder / "vgd.sqlite", MIGRATIONS[:schema]).close()
    old = sqlite3.connect(folder / "vgd.sqlite", isolation_level=None)
    old.execute("PRAGMA secure_delete=OFF")
    for name, number in (("plant", 1), ("plant", 2), ("removed", 1)):
        old.execute(
            "INSERT OR REPLACE INTO deployment (name, revision, desired, owner, created, updated) "
            "VALUES (?, ?, 'stopped', 'ada', 1, 1)", (name, number),
        )  # fmt: skip
        old.execute(
            "INSERT INTO revision (deployment, number, flow, labels, environment, owner, created) "
            "VALUES (?, ?, ?, '{}', ?, 'ada', 1)",
            (name, number, json.dumps(flow(f"{name}{number}")) + " " * 9000,
             json.dumps({"TOKEN": f"plain-variable{number}"})),
        )  # fmt: skip
    old.execute("DELETE FROM revision WHERE deployment = 'removed'")
    old.execute("DELETE FROM deployment WHERE name = 'removed'")
    return old


def files_with(text: bytes, folder: Path) -> list[str]:
    return [path.name for path in folder.rglob("*") if path.is_file() and text in path.read_bytes()]


@pytest.mark.exhaustive_after(1)
@pytest.mark.asyncio
@pytest.mark.parametrize("release", SCHEMAS)
async def test_a_server_migrates_the_revisions_of_an_earlier_release(tmp_path, release):
    state = settings_of(tmp_path).store.state_dir
    packed = zlib.compress(json.dumps(flow("file")).encode())
    Database(state / "revisions.sqlite", revisions.SCHEMA[:1]).close()
    with opened(state / "revisions.sqlite") as old:
        row = "'/a.flow.json', 1, 'why', 'ada', 1, '', 0, ?"
        old.execute(f"INSERT INTO flow_revision VALUES ({row})", (packed,))
    with closing(store_old(state, SCHEMAS[release])):
        assert files_with(b"plain-", state) == ["vgd.sqlite-wal"]
        async with run_platform(tmp_path) as platform:
            assert files_with(b"plain-", state) == files_with(packed, state) == []
            stored = platform.store[DeploymentTable].revisions("plant")
            flows = [*(each.flow for each in stored), platform.revisions.entries("/a.flow.json", 1)]
            assert "plain-" not in json.dumps(flows)
            for entries, password in zip(flows, ("plant1", "plant2", "file"), strict=True):
                (given,) = platform.secrets.inject(entries)
                assert given.items() >= flow(password)[0].items()
            assert [each.environment for each in stored] == [
                {"TOKEN": "plain-variable1"}, {"TOKEN": "plain-variable2"},
            ]  # fmt: skip


class Log:
    """Stands in for etcd."""

    def __init__(self):
        self.entries = {}

    def admit(self):
        pass

    def append(self, index, statements):
        self.entries[index] = log.encode(statements)


def test_a_server_that_follows_erases_them_too_and_its_rows_keep_their_ids(tmp_path):
    replicas, shared = [], Log()
    for name in ("leader", "follower"):
        with closing(store_old(tmp_path / name, SCHEMAS["0.2.0"])) as old:
            old.execute("INSERT INTO scheduled_job (id, created, body) VALUES ('j', 1, '{}')")
            old.execute("INSERT INTO scheduled_run (rowid, id, job, state, scheduled, ready, body) "
                        "VALUES (7, 'r', 'j', 'failed', 1, 1, '{}')")  # fmt: skip
        replicas.append(Replica(tmp_path / name / "vgd.sqlite"))
        replicas[-1].begin()
    with closing(Store(tmp_path / "leader", sequencer=shared)) as store:
        store.database.migrate_data("deployments", DATA[:1], SimpleNamespace(store=store))
    replicas[1].apply(shared.entries)
    assert files_with(b"plain-", tmp_path) == []
    assert "plain-" not in str([log.decode(entry) for entry in shared.entries.values()])
    for replica in replicas:
        with closing(sqlite3.connect(replica.path)) as connection:
            assert connection.execute("SELECT rowid FROM scheduled_run").fetchall() == [(7,)]
        replica.close()


def test_a_variable_whose_store_is_lost_keeps_the_flow_from_starting(tmp_path):
    with closing(Store(tmp_path)) as store:
        table = store[DeploymentTable]
        variables = {"TOKEN": "plain-variable", "EMPTY": ""}
        table.put("a", flow=[], placement=Placement(), environment=variables, owner="", now=1)
        assert table.revision("a", 1).environment == variables
        (tmp_path / "secrets" / "secrets.json").unlink()
        with pytest.raises(PlatformError, match=r"variable TOKEN\. .*--env"):
            require_variables(table.revision("a", 1).environment)
