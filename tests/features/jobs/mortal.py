"""Runs a schedule in a process that kills itself (``kill -9``) at a point that the caller names.

    python mortal.py FOLDER

For each of `POINTS` one due time comes and the process dies there; the next process, which lives,
finishes what is left. Prints a JSON object per due time: what the store says, and how often the
target was begun.
"""

import asyncio
import json
import os
import signal
import sys
from pathlib import Path

from vgd_kernel.features.jobs.running import Outcome
from vgd_kernel.features.jobs.service import Schedule
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.services.store import Store

MINUTE = 60.0
POINTS = (
    (JobTable, "take", "before"),  # the run is due, and not written down
    (JobTable, "take", "after"),  # written down, and nobody knows yet
    (RunTable, "save", "before"),  # its turn has come
    (RunTable, "save", "after"),  # it says that it runs, and has not begun
    (None, "", "while"),  # it goes on
    (RunTable, "end", "before"),  # it has ended, and that is not written down
    (RunTable, "end", "after"),  # all is written down
)


def die():
    os.kill(os.getpid(), signal.SIGKILL)


class Target:
    """Notes that it was begun, and dies in the midst of it when told so."""

    def __init__(self, folder, *, mortal):
        self.folder, self.mortal = folder, mortal

    def expect(self, targets):
        self.expected = list(targets)

    async def close(self):
        pass

    async def run(self, target, parameters, *, run, folder, progress, placement, resume, variables):
        with (self.folder / "begun").open("a") as begun:
            begun.write(f"{run}\n")
        if self.mortal:
            die()
        return Outcome(None, {}, [])


def kill_at(table, method, when):
    """Let a process die before or after a write to the store."""
    write = getattr(table, method)

    def last(*arguments, **named):
        if when == "after":
            write(*arguments, **named)
        die()

    setattr(table, method, last)


async def live(folder, now, point=None):
    """Run the schedule at a moment until nothing is left to do."""
    if point is not None and point[0] is not None:
        kill_at(*point)
    store = Store(folder / "state")
    target = Target(folder, mortal=point is not None and point[0] is None)
    schedule = Schedule(store, target, folder, clock=lambda: now, send=None)
    await schedule.start()
    if not store.jobs.all():
        fields = {
            "target": "a.ipynb", "trigger": {"kind": "cron", "cron": "* * * * *"},
            "catch_up": "all", "retries": {"times": 1, "delay_s": 0},
        }  # fmt: skip
        await schedule.create(fields)
    while store.jobs.due(now, most=1) or store.runs.unfinished():
        await asyncio.sleep(0.001)
    await schedule.close()
    store.close()


def in_process(folder, now, point=None):
    """Run the schedule in a process of its own; return the signal that ended it."""
    pid = os.fork()
    if pid == 0:
        asyncio.run(live(folder, now, point))
        os._exit(0)
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


def main():
    folder = Path(sys.argv[1])
    (folder / "a.ipynb").write_text(
        '{"cells": [], "metadata": {"kernelspec": {"name": "python3"}}}'
    )
    assert in_process(folder, 0.0) == 0
    for number, point in enumerate(POINTS, start=1):
        assert in_process(folder, number * MINUTE, point) == -signal.SIGKILL
        assert in_process(folder, number * MINUTE) == 0
    begun = (folder / "begun").read_text().split()
    store = Store(folder / "state")
    (job,) = store.jobs.all()
    for run in reversed(store.runs.of(job.job.id)):
        told = {"due": run.scheduled / MINUTE, "state": run.state, "attempt": run.attempt}
        sys.stdout.write(json.dumps({**told, "begun": begun.count(run.id)}) + "\n")
    store.close()


if __name__ == "__main__":
    main()
