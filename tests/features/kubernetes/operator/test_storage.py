"""Which flows get volumes, and how their data gets there."""

import sqlite3
import subprocess
import sys
from contextlib import closing

import pytest

from vgd_kernel.features.edge.files import LocalFiles
from vgd_kernel.features.kubernetes.operator import home_transfer
from vgd_kernel.features.kubernetes.operator.document import needs_of

STORING = ("table", "vgd:table", "outbox", "cache", "chat in", "file", "vector store", "report")


@pytest.mark.parametrize(
    ("node", "stores_data"),
    [
        *(({"type": type}, True) for type in STORING),
        *(({"type": type}, False) for type in ("debug", "file in", "read table", "sql", "unknown")),
        ({"type": "sql", "file": "a.db"}, True),
        ({"type": "sql", "file": "a.db", "engine": "server"}, False),
        ({"type": "debug", "vgd": {"placement": {"replicas": 2}}}, True),
    ],
)
def test_a_flow_needs_a_volume_if_a_node_or_a_wire_stores_data(node, stores_data):
    place = {"z": "t", "x": 0, "y": 0, "wires": []}
    source = {"id": "a", "type": "inject", **place, "wires": [["b"]]}
    flow = [{"id": "t", "type": "tab"}, source, {"id": "b", **place, **node}]
    assert needs_of(flow).stores_data is stores_data


def step(name, folder, data=b""):
    command = [sys.executable, "-IS", home_transfer.__file__, name, folder]
    return subprocess.run(command, input=data, capture_output=True)


@pytest.mark.integration
def test_an_open_database_arrives_whole_and_nothing_on_the_volume_is_overwritten(tmp_path):
    old, new = tmp_path / "old", tmp_path / "new"
    for folder in (old, new):
        (folder / ".state").mkdir(parents=True)
    (new / ".state/db").write_text("earlier")
    with closing(sqlite3.connect(old / ".state/db")) as database:
        database.executescript("PRAGMA journal_mode=WAL; CREATE TABLE t AS SELECT 7")
        archive = step("pack", old).stdout
    assert step("unpack", new, archive[: len(archive) // 2]).returncode
    assert step("unpack", new, archive).returncode == 0
    with closing(sqlite3.connect(new / ".state/db")) as database:
        assert database.execute("SELECT * FROM t").fetchall() == [(7,)]
    assert [path.read_text() for path in new.glob(".replaced-*/.state/db")] == ["earlier"]


@pytest.mark.integration
def test_a_volume_that_is_too_small_is_noticed_before_the_copy(tmp_path):
    (tmp_path / "file").write_bytes(b"x" * 1000)
    assert step("measure", tmp_path).stdout == b"1000\n"
    assert step("check", tmp_path, b"1000\n").returncode == 0
    assert b"kubectl edit pvc" in step("check", tmp_path, b"%d\n" % 2**60).stderr


@pytest.mark.integration
@pytest.mark.parametrize("own", ["shop", "shop#1"])
def test_a_moved_pod_delivers_what_other_replicas_left_in_its_outbox(tmp_path, own):
    old, new, runs = tmp_path / "old", tmp_path / "new", ["shop", "shop#1", "shop#12"]

    def queue_in(home, run):
        return closing(LocalFiles(home / ".state/edge").open_queue(run, "box"))

    for run in (*runs, "shop#2/part", "shop-1"):
        with queue_in(old, run) as queue:
            assert queue.count == 0
            queue.put([(1.0, run.encode())])
    new.mkdir()
    script = [sys.executable, "-I", home_transfer.__file__]
    archive = subprocess.check_output([*script, "pack", old])
    subprocess.run([*script, "unpack", new], input=archive, check=True)
    for _ in range(2):
        with queue_in(new, own) as queue:
            assert sorted(item.data.decode() for item in queue.first(9)) == runs
