"""Plain connections and the lock; `Database` is tested with the server's store."""

import sqlite3

import pytest

from vgd_kernel.system.sqlite import lock, opened

SCHEMA = "CREATE TABLE IF NOT EXISTS notes (text TEXT)"


def test_a_block_commits_or_rolls_back_and_keeps_the_file_format(tmp_path):
    path = tmp_path / "a?#.sqlite"
    with opened(path, SCHEMA) as connection:
        connection.execute("INSERT INTO notes VALUES ('kept')")
    with pytest.raises(sqlite3.OperationalError), opened(path) as connection:  # noqa: PT012
        connection.execute("INSERT INTO notes VALUES ('lost')")
        connection.execute("SELECT * FROM missing")
    with opened(path, access="ro") as connection:
        assert connection.execute("SELECT * FROM notes").fetchall() == [("kept",)]
        assert connection.execute("PRAGMA journal_mode").fetchone() == ("delete",)
        with pytest.raises(sqlite3.OperationalError, match="readonly"):
            connection.execute("DELETE FROM notes")


@pytest.mark.parametrize("access", ["ro", "rw"])
def test_a_missing_file_is_created_only_on_request(tmp_path, access):
    with pytest.raises(sqlite3.OperationalError), opened(tmp_path / "a.sqlite", access=access):
        pass
    assert not list(tmp_path.iterdir())


def test_a_lock_has_one_holder_even_within_a_process(tmp_path):
    first = lock(tmp_path / "lock")
    assert lock(tmp_path / "lock") is None
    first.close()
    second = lock(tmp_path / "lock")
    assert second is not None
    second.close()
