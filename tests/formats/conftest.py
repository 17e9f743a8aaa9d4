import sqlite3
import tarfile
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import pytest
import pytest_asyncio
from deployment_site import DeploymentSite
from servers import run_platform

FIXTURES = Path(__file__).with_name("fixtures")


@dataclass(frozen=True)
class Stored:
    """An unpacked fixture: a server's folder, its state, and the files of other machines."""

    format: int
    work: Path
    state: Path
    apart: Path


@pytest.fixture
def stored(request, tmp_path, monkeypatch):
    with tarfile.open(FIXTURES / f"format-{request.param}.tar.xz") as archive:
        archive.extractall(tmp_path, filter="data")
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "account"))
    monkeypatch.chdir(tmp_path / "work")
    return Stored(request.param, tmp_path / "work", tmp_path / "state", tmp_path / "apart")


@pytest_asyncio.fixture
async def site(tmp_path):
    """Workers in this process."""
    site = DeploymentSite(tmp_path)
    yield site
    for name in list(site.workers):
        await site.end_worker(name)


@pytest_asyncio.fixture
async def platform(stored, site):
    with closing(sqlite3.connect(stored.state / "vgd.sqlite")) as database, database:
        database.execute("UPDATE copy SET worker = ''")  # or it dials a port of another day
    async with run_platform(stored.work, site, store={"state_dir": stored.state}) as platform:
        yield platform
