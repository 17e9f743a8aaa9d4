"""Processes of runs that have started before their task is there."""

import os
import sys

import pytest

from vgd_kernel.features.jobs.running import process as processes
from vgd_kernel.features.jobs.running.process import RunProcessPool

pytestmark = [pytest.mark.starts("python"), pytest.mark.asyncio]

COMMAND = (sys.executable, "-S", "-c", "import sys; sys.stdin.readline()")


async def end(started):
    os.close(started.output)
    started.process.stdin.close()
    return await started.process.wait()


async def test_a_process_that_was_expected_is_taken_and_then_none_is_left():
    ours = RunProcessPool(os.environ)
    ours.expect(COMMAND, 2)
    ours.expect(COMMAND, 1)  # there are enough
    (waiting,) = ours._waiting.values()
    expected = [await each for each in waiting]
    taken = [await ours.take(COMMAND) for _ in range(3)]
    assert [each in expected for each in taken] == [True, True, False]
    assert [await end(each) for each in taken] == [0, 0, 0]


async def test_a_process_that_died_meanwhile_is_not_taken():
    ours = RunProcessPool(os.environ)
    ours.expect((sys.executable, "-S", "-c", ""), 1)
    (waiting,) = ours._waiting.values()
    dead = (await waiting[0]).process
    await dead.wait()
    taken = await ours.take((sys.executable, "-S", "-c", ""))
    assert taken.process is not dead
    await end(taken)


async def test_who_is_not_taken_ends(monkeypatch):
    monkeypatch.setattr(processes, "IDLE_S", 0.001)
    ours = RunProcessPool(os.environ)
    ours.expect(COMMAND, 1)
    (waiting,) = ours._waiting.values()
    process, _ = await waiting[0]
    assert await process.wait() == 0
    monkeypatch.setattr(processes, "IDLE_S", 60)
    ours.expect(COMMAND, 1)
    process, _ = await waiting[0]
    await ours.close()
    assert process.returncode == 0
