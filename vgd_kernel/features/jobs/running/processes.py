"""The processes of runs; some have started before their task is there.

A process needs a second or more until it has imported what a run takes. Who knows that a run will
begin has its process started before, so that the run itself begins at once.
"""

from __future__ import annotations

import asyncio
import os
from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from vgd_kernel.system.process import PIPE, Process, start

MOST_BYTES = 256 * 1024 * 1024
"""Maximum line of results; results are values to compare, not data sets."""

KEPT_S = 60.0
"""An unused prestarted process exits after this time, since it holds about 100 MB."""


class Started(NamedTuple):
    """A process that waits for its task.

    Attributes:
        process: The process.
        output: Reading end of the pipe that is its standard error; whoever takes it closes it.
    """

    process: Process
    output: int


Starting = asyncio.Task[Started]


class Processes:
    """Starts the processes of runs, ahead of time if possible: imports take a second or more."""

    def __init__(self, environment: Mapping[str, str]) -> None:
        self._environment = environment
        self._waiting: dict[tuple[str, ...], list[Starting]] = defaultdict(list)

    async def take(self, command: Sequence[str]) -> Started:
        """Return a process that waits for its task; the command starts one when none is ready."""
        waiting = self._waiting[tuple(command)]
        while waiting:
            started = await waiting.pop(0)
            if started.process.returncode is None:
                return started
            _end(started)
        return await self._start(command)

    def expect(self, command: Sequence[str], count: int) -> None:
        """Prestart processes until ``count`` of them are waiting."""
        waiting = self._waiting[tuple(command)]
        loop = asyncio.get_running_loop()
        while len(waiting) < count:
            started = loop.create_task(self._start(command))
            waiting.append(started)
            loop.call_later(KEPT_S, _give_up, waiting, started)

    async def close(self) -> None:
        """Stop the waiting processes."""
        started = [each for waiting in self._waiting.values() for each in waiting]
        self._waiting.clear()
        for each in await asyncio.gather(*started):
            _end(each)
            await each.process.wait()

    async def _start(self, command: Sequence[str]) -> Started:
        output, stderr = os.pipe()
        try:
            process = await start(
                command,
                stdin=PIPE,
                stdout=PIPE,
                stderr=stderr,
                env=self._environment,
                limit=MOST_BYTES,
            )
        except BaseException:
            os.close(output)
            raise
        finally:
            os.close(stderr)
        return Started(process, output)


def _give_up(waiting: list[Starting], started: Starting) -> None:
    if started in waiting:
        waiting.remove(started)
        started.add_done_callback(lambda task: _end(task.result()))


def _end(started: Started) -> None:
    process, output = started
    os.close(output)
    assert process.stdin is not None, "tasks come by it"
    process.stdin.close()  # it reads that there is no task, and has started nothing yet
