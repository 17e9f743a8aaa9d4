import json
import os
import sqlite3
import tarfile
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import pytest
import pytest_asyncio
from deployment_site import DeploymentSite
from servers import run_platform
from stored_formats import WRITTEN_IN

from vgd_kernel.features.deployments.rollouts import service as rollouts
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.settings import read_settings

FIXTURES = Path(__file__).with_name("fixtures")


@dataclass(frozen=True)
class Stored:
    """An unpacked fixture: a server's folder, its state, and the files of other machines.

    Attributes:
        former_work: Where the state says that ``work`` was; nothing is there.
    """

    format: int
    work: Path
    state: Path
    apart: Path
    former_work: Path


@pytest.fixture(autouse=True)
def stay_out_of_the_writers_folder(monkeypatch):
    """Fail a test that looks at `WRITTEN_IN`, where anyone may have put anything."""
    touched = []

    def watch(function):
        def watched(path, *arguments, **options):
            if str(path).startswith(str(WRITTEN_IN)):
                touched.append(path)
            return function(path, *arguments, **options)

        return watched

    for name in ("stat", "lstat", "mkdir"):
        monkeypatch.setattr(os, name, watch(getattr(os, name)))
    yield
    assert not touched


def replace_origin(state, former):
    """Make a state name a folder of the test, because a server checks whether it still exists."""
    if (origin := state / "folder.json").exists():
        fields = json.loads(origin.read_bytes())
        origin.write_text(json.dumps(fields | {"path": str(former)}))
    with closing(sqlite3.connect(state / "revisions.sqlite")) as database, database:
        query = "UPDATE flow_revision SET path = replace(path, ?, ?)"
        database.execute(query, (str(WRITTEN_IN / "work"), str(former)))


@pytest.fixture
def stored(request, tmp_path, monkeypatch):
    with tarfile.open(FIXTURES / f"format-{request.param}.tar.xz") as archive:
        archive.extractall(tmp_path)
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "account"))
    monkeypatch.chdir(tmp_path / "work")
    stored = Stored(
        request.param, *(tmp_path / name for name in ("work", "state", "apart", "gone"))
    )
    replace_origin(stored.state, stored.former_work)
    return stored


@pytest_asyncio.fixture
async def site(tmp_path):
    """Workers in this process."""
    site = DeploymentSite(tmp_path)
    yield site
    for name in list(site.workers):
        await site.end_worker(name)


def forget_workers(state):
    """Keep a server from dialing the ports of another day."""
    with closing(sqlite3.connect(state / "vgd.sqlite")) as database, database:
        database.execute("UPDATE copy SET worker = ''")


@pytest_asyncio.fixture
async def platform(stored, site):
    forget_workers(stored.state)
    async with run_platform(stored.work, site, store={"state_dir": stored.state}) as platform:
        yield platform


@pytest_asyncio.fixture
async def rolling(stored, site, monkeypatch):
    """The deployments of a server that was stopped during rollouts; it has no workers yet."""
    monkeypatch.setattr(rollouts, "POLL_S", 3600)  # an observation would change what was stored
    forget_workers(state := stored.apart / "rollouts/state")
    async with run_platform(stored.work, site, store={"state_dir": state}) as platform:
        yield platform[Deployments]


@pytest.fixture
def default_settings(stored, monkeypatch):
    """The settings of a user who has set nothing, with the fixture's home directory."""
    monkeypatch.setenv("HOME", str(stored.apart / "home"))
    for name in ("VGD_STATE_DIR", "XDG_STATE_HOME"):
        monkeypatch.delenv(name)
    return read_settings(stored.work)
