"""A store of an earlier release gets a history of messages."""

from contextlib import closing

import pytest

from vgd_kernel.features.history.messages import MessageHistoryTable
from vgd_kernel.model.document.history_limits import HistoryLimits
from vgd_kernel.services.store.migrations import MIGRATIONS
from vgd_kernel.system.sqlite import Database, opened

COLUMNS = "name, revision, desired, owner, created, updated"
DEPLOYMENT = ("plant", 1, "stopped", "ada", 1, 1)


@pytest.mark.parametrize("schema", [8, 12], ids=["0.1.0", "0.2.0"])
def test_an_old_deployment_gets_a_bounded_history_that_is_deleted_with_it(tmp_path, schema):
    path = tmp_path / "vgd.sqlite"
    Database(path, MIGRATIONS[:schema]).close()
    with opened(path) as old:
        old.execute(f"INSERT INTO deployment ({COLUMNS}) VALUES (?, ?, ?, ?, ?, ?)", DEPLOYMENT)

    with closing(Database(path, MIGRATIONS)) as database:
        assert list(map(tuple, database.read(f"SELECT {COLUMNS} FROM deployment"))) == [DEPLOYMENT]
        table = MessageHistoryTable(database)
        assert table.summaries("plant") == []
        states = enumerate(["failed", "succeeded", "succeeded"])
        messages = [(f"m{n}", {"started": n, "state": state}, {"n": n}) for n, state in states]
        table.put("plant", messages, HistoryLimits(runs=1))
        assert [each["id"] for each in table.summaries("plant")] == ["m2", "m0"]
        assert table.get("plant", "m0") == {"n": 0}
        with database.transaction() as connection:
            connection.execute("DELETE FROM deployment")
        assert table.summaries("plant") == []
