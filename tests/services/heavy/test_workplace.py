"""A thread or process that keeps one thing for a node."""

import os
import sqlite3
import threading

import pytest

from vgd_kernel.model.errors import NodeMemoryError
from vgd_kernel.services.heavy.workplace import OwnPlaces
from vgd_kernel.testing import FakeContext

pytestmark = [pytest.mark.integration, pytest.mark.asyncio]


@pytest.mark.parametrize("run_in", ["thread", "process"])
async def test_a_connection_stays_in_one_place_and_is_closed_there(run_in, tmp_path):
    path, ctx = tmp_path / "rows.sqlite", FakeContext()
    place = OwnPlaces().open(ctx, lambda: sqlite3.connect(path), run_in=run_in)

    def ask(database, text):
        return database.execute(text).fetchall(), (os.getpid(), threading.get_ident())

    await place.call(ask, "PRAGMA journal_mode=WAL")
    await place.call(ask, "CREATE TABLE lasting (n)")
    await place.call(ask, "CREATE TEMP TABLE own AS SELECT 7")
    with pytest.raises(sqlite3.OperationalError, match="no such table"):
        await place.call(ask, "SELECT * FROM other")
    rows, where = await place.call(ask, "SELECT * FROM own")
    assert rows == [(7,)]
    assert where != (os.getpid(), threading.get_ident())
    assert (where[0] == os.getpid()) == (run_in == "thread")
    place.CLOSE_S = 60
    await ctx.close()
    assert [file.name for file in tmp_path.iterdir()] == ["rows.sqlite"]  # no log is left


async def test_a_process_that_ends_fails_one_call_and_begins_anew():
    ctx = FakeContext()
    place = OwnPlaces().open(ctx, list, run_in="process")
    await place.call(list.append, 1)
    with pytest.raises(NodeMemoryError, match="code 3"):
        await place.call(lambda thing: os._exit(3))
    assert await place.call(len) == 0
    await ctx.close()
