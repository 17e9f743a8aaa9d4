"""The cluster of a server: workers of before are its own from the first moment."""

import asyncio
import json
import os
import signal
import subprocess
import sys

import pytest
from servers import run_platform
from waiting import until

from vgd_kernel.features.deployments.control.embedded import EmbeddedCluster
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.cluster.config import ClusterSettings

SLEEPER = "import time\nprint('up', flush=True)\ntime.sleep(60)"


@pytest.mark.integration
@pytest.mark.asyncio
async def test_a_close_that_comes_before_the_scheduler_ends_the_workers_of_before(tmp_path):
    cluster = EmbeddedCluster(ClusterSettings(workers=1), tmp_path, ["false"], tmp_path)
    command = [sys.executable, "-c", SLEEPER, "--embedded", "local-1", str(cluster._scratch)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as worker:
        assert worker.stdout is not None
        assert worker.stdout.readline() == "up\n"
        (tmp_path / "workers.json").write_text(json.dumps({"local-1": worker.pid}))
        starting = asyncio.create_task(cluster.start())
        await asyncio.sleep(0)
        await cluster.close()
        assert worker.poll() is not None, "the worker goes on without a server"
    await starting
    await cluster.close()


@pytest.mark.asyncio
async def test_other_machines_are_let_in_only_by_a_server_with_an_identity(tmp_path):
    settings = ClusterSettings(workers=0, listen="0.0.0.0")
    with pytest.raises(PlatformError, match=r"(?s)`vgd ca init`.*`vgd ca token NAME`"):
        await EmbeddedCluster(settings, tmp_path, ["false"], tmp_path).start()


ANNOUNCER = """
import os, sys, time
from pathlib import Path
from vgd_kernel.features.deployments.card_file import write_card
from vgd_kernel.services.cluster.card import WorkerCard
folder = Path(sys.argv[sys.argv.index("--scratch") + 1])
write_card(folder, WorkerCard("local-1", "127.0.0.1", 1, 2, "t", pid=os.getpid()))
time.sleep(60)
"""


@pytest.mark.integration
@pytest.mark.asyncio
async def test_the_worker_that_replaces_a_killed_one_is_told_of_without_dask(tmp_path):
    command = [sys.executable, "-c", ANNOUNCER]
    cluster = EmbeddedCluster(ClusterSettings(workers=1), tmp_path, command, tmp_path)
    cards = []
    cluster.on_ready = cards.append
    await cluster.start()
    try:
        await until(lambda: bool(cluster._pids))
        os.kill(cluster._pids["local-1"], signal.SIGKILL)
        await until(lambda: bool(cards))
        assert [card.pid for card in cards] == [cluster._pids["local-1"]]
    finally:
        await cluster.close()


@pytest.mark.integration
@pytest.mark.asyncio
async def test_a_deployment_says_why_the_workers_cannot_start_until_they_can(tmp_path, monkeypatch):
    broken = tmp_path / "site" / "zmq.py"
    broken.parent.mkdir()
    broken.write_text("raise OSError('wrong C library')")
    monkeypatch.setenv("PYTHONPATH", str(broken.parent), prepend=os.pathsep)
    async with run_platform(tmp_path, cluster={"workers": 1}) as platform:
        service = platform.deployments
        await service.put("a", [{"id": "t", "type": "tab"}, {"id": "d", "type": "debug", "z": "t"}])
        await until(lambda: "wrong C library" in service.describe("a")["reason"])
        assert "local-1.log" in service.describe("a")["condition"]["reason"]
        broken.unlink()
        await until(lambda: service.describe("a")["state"] == "running")
        assert service.workers()["problem"] == ""
