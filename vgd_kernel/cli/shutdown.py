"""Forces a process that ran flows to exit, even if a node's code never returns.

After the flows have stopped, asyncio still waits for tasks that swallow their cancellation, and
Python waits for threads in endless loops. Interpreter finalization can hang too: a thread may be
killed in the middle of a garbage collection, and finalizers can do anything. So it is skipped.
"""

import argparse
import asyncio
import atexit
import contextlib
import os
import sys
import threading

GRACE_S = 2.0
"""The grace period for remaining tasks and threads."""

_codes: list[int] = []
"""The requested exit codes, of which the last wins. If empty, Python exits normally."""


def ensure_exit(arguments: argparse.Namespace, code: int = 0) -> None:
    """Call `exit_soon`, unless the command is embedded in another program's process."""
    if getattr(arguments, "own_process", False):
        exit_soon(code)


def exit_soon(code: int = 0) -> None:
    """Exit this process after at most `GRACE_S`."""
    exit_with(code)
    timer = threading.Timer(GRACE_S, _end, (code,))
    timer.daemon = True
    timer.start()


def exit_with(code: int) -> None:
    """Exit with a code as soon as this process's threads have finished."""
    _codes.append(code)


@atexit.register
def _leave() -> None:
    if _codes:
        _end(_codes[-1])


def leave_tasks(runner: asyncio.Runner) -> None:
    """Close a runner like `asyncio.run`, but abandon tasks that outlast `GRACE_S`."""
    runner.run(_end_tasks())
    runner.get_loop().close()  # not the runner, as that waits for each task and thread


async def _end_tasks() -> None:
    others = asyncio.all_tasks() - {asyncio.current_task()}
    for task in others:
        task.cancel()
    if others:
        await asyncio.wait(others, timeout=GRACE_S)


def _end(code: int) -> None:
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(OSError):  # the reader went away, as in `vgd nodes | head -1`
            stream.flush()
    os._exit(code)
