"""The queue under the outbox node, and the SQLite files of release 0.2.0."""

from contextlib import closing

import pytest

from vgd_kernel.features.edge.model import Stored
from vgd_kernel.features.edge.outbox import Outbox
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.sqlite import Database, lock

OLD_SCHEMA = """
    CREATE TABLE item (
        number INTEGER PRIMARY KEY AUTOINCREMENT,
        time_s REAL NOT NULL,
        data BLOB NOT NULL
    ) STRICT;
"""


def old_outbox(path, count, delivered):
    with closing(Database(path, (OLD_SCHEMA,))) as database, database.transaction() as connection:
        items = [(number / 2, b"%d" % number) for number in range(1, count + 1)]
        connection.executemany("INSERT INTO item (time_s, data) VALUES (?, ?)", items)
        connection.executemany("DELETE FROM item WHERE number = ?", [(it,) for it in delivered])


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("delivered", [0, 7, 2500])
def test_an_old_file_is_migrated_with_its_numbers_and_times(tmp_path, delivered):
    path = tmp_path / "box.sqlite"
    old_outbox(path, 2500, range(1, delivered + 1))
    Outbox(path).close()
    assert [each.name for each in tmp_path.iterdir()] == ["box.sqlite.log"]
    with closing(Outbox(path)) as box:
        box.put([(1250.5, b"2501")])
        expected = [Stored(n, n / 2, b"%d" % n) for n in range(delivered + 1, 2502)]
        assert box.first(5000) == expected
        assert (box.count, box.size_bytes) == (len(expected), sum(len(it.data) for it in expected))


def test_old_items_with_gaps_get_numbers_that_no_receiver_has_seen(tmp_path):
    old_outbox(tmp_path / "box", 4, [2, 4])
    with closing(Outbox(tmp_path / "box")) as box:
        assert [(it.number, it.data) for it in box.first(9)] == [(5, b"1"), (6, b"3")]


def test_an_old_file_that_is_in_use_and_a_foreign_file_are_left_alone(tmp_path):
    old_outbox(tmp_path / "box", 1, [])
    with closing(lock(tmp_path / "box.lock")), pytest.raises(PlatformError, match="is in use by"):
        Outbox(tmp_path / "box")
    (tmp_path / "notes").write_text("no outbox" * 100)
    with pytest.raises(PlatformError, match="not a database"):
        Outbox(tmp_path / "notes")
    assert (tmp_path / "notes").exists()
    (tmp_path / "linked.log").symlink_to(tmp_path)
    with pytest.raises(PlatformError, match="symbolic link"):
        Outbox(tmp_path / "linked")
    with closing(Outbox(tmp_path / "box")) as box:
        assert box.count == 1


def test_items_leave_in_any_order_and_damaged_ones_are_counted(tmp_path):
    with closing(Outbox(tmp_path / "box")) as box:
        box.put([(0.0, b"item %d" % number) for number in range(1, 7)])
        box.remove([2, 99])
        assert (box.count, [it.number for it in box.first(2)]) == (5, [1, 3])
        box.remove([1])
        (segment,) = (tmp_path / "box.log").glob("*.segment")
        segment.write_bytes(segment.read_bytes().replace(b"item 4", b"item ?"))
        assert [it.number for it in box.first(9)] == [3]
        box.remove([3])
        assert ([it.number for it in box.first(9)], box.damaged) == ([5, 6], 1)
        assert (box.trim(6), box.size_bytes) == (1, 6)


def test_the_queue_does_not_look_empty_while_some_items_are_being_removed(tmp_path, monkeypatch):
    queue, counts = Outbox(tmp_path / "box"), []
    queue.put([(0.0, b"first"), (0.0, b"second")])
    monkeypatch.setattr(queue._log, "_save_cursor", lambda sync: counts.append(queue.count))
    queue.remove([1])
    queue.close()
    assert (counts, queue.count) == ([2], 1)
