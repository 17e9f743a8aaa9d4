"""The numbered migrations of a server's data, on rows that the fixtures lack."""

import json
import sqlite3
from contextlib import closing

import pytest
from servers import run_platform

from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.store import Store

READ = {"id": "read", "type": "read table", "path": "in.csv"}
MORE = {"id": "more", "type": "read table", "path": "more.csv"}
APPEND = {"id": "log", "type": "file", "filename": "log.txt", "filenameType": "str"}
CODE = {"id": "code", "type": "python", "code": "import own_code"}


@pytest.mark.asyncio
@pytest.mark.exhaustive
@pytest.mark.parametrize("stored", [6], indirect=True)
@pytest.mark.parametrize(
    ("nodes", "former", "files", "folder", "to_move"),
    [
        ([READ, APPEND], ["."], ["in.csv", "log.txt"], ".", ""),
        ([READ, APPEND], ["old"], ["sales/in.csv", "sales/log.txt", "old/log.txt"], "sales", ""),
        ([READ, MORE, APPEND], ["old"], ["sales/in.csv", "sales/more.csv", "old/log.txt"], "old",
         "sales/more.csv"),
        ([READ, CODE], [], ["in.csv", "own_code.py"], ".", ""),
        ([READ, APPEND], [], ["in.csv", "log.txt"], "sales", "in.csv"),  # the log is another's
        ([READ], ["."], [], "sales", ""),
    ],
)  # fmt: skip
async def test_a_revision_gets_the_one_folder_that_has_its_files(
    stored, site, caplog, nodes, former, files, folder, to_move
):
    for file in (stored.work / name for name in files):
        file.parent.mkdir(exist_ok=True)
        file.touch()
    origin = {"source": "sales/a.flow.json", "folder": "sales", "former": former}
    with closing(sqlite3.connect(stored.state / "vgd.sqlite")) as database, database:
        database.execute("UPDATE copy SET worker = ''")
        database.execute(
            "UPDATE revision SET flow = ?, origin = ? WHERE deployment = 'plant' AND number = 1",
            (json.dumps(nodes), json.dumps(origin)),
        )
    async with run_platform(stored.work, site, store={"state_dir": stored.state}) as platform:
        migrated = platform.store[DeploymentTable].revision("plant", 1).origin
    assert (migrated.source, migrated.folder) == ("sales/a.flow.json", folder)
    named = caplog.text.partition("Move these there: ")[2]
    assert str(stored.work / to_move) in named if to_move else not named


def test_each_step_runs_until_it_has_succeeded_once(tmp_path):
    def fail(done):
        raise PlatformError("The disk is full.")

    def migrate(*steps):
        with closing(Store(tmp_path)) as store:
            store.database.migrate_data("notes", steps, done)

    done = []
    first, second = (lambda done: done.append(1)), (lambda done: done.append(2))
    with pytest.raises(PlatformError, match="disk is full"):
        migrate(first, fail)
    migrate(first, second)
    migrate(first, second)
    assert done == [1, 2]
    with pytest.raises(PlatformError, match="newer VisualGridDev"):
        migrate(first)
