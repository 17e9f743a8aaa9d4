"""A backup keeps what jobs wait for, and the states of their datasets."""

import asyncio
import contextlib
import json
import shutil

import pytest

from vgd_kernel.cli.main import main
from vgd_kernel.features.backup.cli.archives import places_of
from vgd_kernel.features.jobs.model import waiting_text
from vgd_kernel.services.states.relocation import settle
from vgd_kernel.services.store import Store
from vgd_kernel.settings import Settings

pytestmark = pytest.mark.asyncio


def open_store(folder):
    """Open a folder's store as a server does."""
    places = places_of(folder, Settings(), None)
    settle(places.state, folder, places.account / "revisions.sqlite")
    return contextlib.closing(Store(places.state))


@pytest.fixture
def store(root, tmp_path, monkeypatch):
    monkeypatch.delenv("VGD_STATE_DIR", raising=False)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "first"))
    with open_store(root) as opened:
        yield opened


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("folder", ["root", "elsewhere"])
async def test_waits_and_states_are_as_before(warehouse, tmp_path, monkeypatch, capsys, folder):
    def mart(work):
        work.read_files("orders.csv")
        work.read("payments")
        work.write_file("mart.csv")

    async def status():
        job = await warehouse.schedule.describe(warehouse.ids["mart"])
        return waiting_text(job), warehouse.outdated(), warehouse.datasets()

    daily = {"kind": "cron", "cron": "0 2 * * *", "timezone": "UTC"}
    await warehouse.add("orders", lambda work: work.write_file("orders.csv"), trigger=daily)
    await warehouse.add("payments", writes="payments", trigger=daily)
    await warehouse.add("mart", mart, after="orders payments")
    await warehouse.go("orders payments", "2025-12-30")
    await warehouse.go("payments", "2025-12-31")
    before = await status()
    assert before[:2] == (
        "waiting for orders (has not run for 2025-12-31)",
        {"mart.csv": "changed"},
    )

    old, new, archive = warehouse.root, tmp_path.resolve() / folder, str(tmp_path / "a.tar.gz")
    assert await asyncio.to_thread(main, ["backup", str(old), "--json"]) == 0
    shutil.move(json.loads(capsys.readouterr().out)["archive"], archive)
    await warehouse.schedule.close()
    shutil.rmtree(old)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "second"))
    assert await asyncio.to_thread(main, ["restore", archive, str(new)]) == 0

    with open_store(new) as warehouse.store:
        warehouse.root = new
        await warehouse.start()
        assert json.dumps(await status()) == json.dumps(before).replace(str(old), str(new))
        await warehouse.go("orders", "2025-12-31")
        assert warehouse.ran[-1] == ("mart", "2025-12-31")
        assert (await status())[:2] == ("", {})
        await warehouse.schedule.close()
