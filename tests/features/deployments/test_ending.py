"""Whether a worker that is lost runs no more."""

import os
import subprocess
import sys

import pytest
from ports import closed_port

from vgd_kernel.features.deployments.control.controller import has_exited
from vgd_kernel.services.cluster.card import WorkerCard

pytestmark = pytest.mark.asyncio


@pytest.fixture
def process():
    """Start a process that sleeps, with more words in its command line."""
    started = []

    def start(*words):
        command = [sys.executable, "-c", "print(flush=True); input()", *words]
        started.append(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        started[-1].stdout.readline()  # until it runs, its command line may be empty
        return started[-1]

    yield start
    for one in started:
        with one:
            one.kill()


def local(pid):
    return WorkerCard("w", "127.0.0.1", closed_port(), closed_port(), "", pid=pid)


@pytest.mark.starts("python")
async def test_a_worker_of_this_machine_is_ended(process):
    worker = process("vgd", "worker")
    await has_exited(local(worker.pid))  # False when the system takes long to end it
    assert worker.wait(60) == -9
    assert await has_exited(local(worker.pid))


@pytest.mark.starts("python")
async def test_a_worker_that_is_spared_is_only_looked_at(process):
    worker = process("vgd", "worker")
    assert not await has_exited(local(worker.pid), spare=True)
    worker.kill()
    worker.wait()
    assert await has_exited(local(worker.pid), spare=True)


@pytest.mark.starts("python")
async def test_a_process_that_is_no_worker_is_left_alone(process):
    other = process("something else")
    assert await has_exited(local(other.pid))
    assert other.poll() is None
    assert await has_exited(local(os.getpid()))


async def test_of_a_machine_that_does_not_answer_nothing_is_known(monkeypatch):
    async def silent(host, port):
        raise TimeoutError

    async def closed(host, port):
        raise ConnectionRefusedError

    far = WorkerCard("w", "192.0.2.1", 1, 2, "")
    monkeypatch.setattr("asyncio.open_connection", silent)
    assert not await has_exited(far)
    monkeypatch.setattr("asyncio.open_connection", closed)
    assert await has_exited(far)
