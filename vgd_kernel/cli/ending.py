"""Ends a process that ran flows, although code of a node does not end.

When the flows are stopped and all is written, asyncio still waits for each task, also for one that
swallows its cancellation, and Python for each thread, also for one in an endless loop. Then Python
takes itself apart, which may never end either: a thread that was collecting garbage is gone in the
middle of it, and objects may do anything when they are deleted. So that is left out.
"""

from __future__ import annotations

import argparse
import asyncio
import atexit
import contextlib
import os
import sys
import threading

LEFT_S = 2.0
"""Time for what still wants to end by itself."""

_codes: list[int] = []
"""Exit codes of this process, the last one counts; none: it ends as Python does."""


def end_for_certain(arguments: argparse.Namespace, code: int = 0) -> None:
    """End the process after `LEFT_S` at the latest, unless it is that of somebody else.

    Args:
        arguments: Of the command; ``own_process`` tells whether it has the process for itself.
        code: Exit code.
    """
    if getattr(arguments, "own_process", False):
        end_soon(code)


def end_soon(code: int = 0) -> None:
    """End this process after `LEFT_S` at the latest."""
    end_with(code)
    timer = threading.Timer(LEFT_S, _end, (code,))
    timer.daemon = True
    timer.start()


def end_with(code: int) -> None:
    """Have this process end with an exit code as soon as its threads have ended."""
    _codes.append(code)


@atexit.register
def _leave() -> None:
    if _codes:
        _end(_codes[-1])


def leave_tasks(runner: asyncio.Runner) -> None:
    """Close a runner as `asyncio.run` does, but leave tasks behind that do not end in `LEFT_S`."""
    runner.run(_end_tasks())
    runner.get_loop().close()  # not the runner, as that waits for each task and thread


async def _end_tasks() -> None:
    others = asyncio.all_tasks() - {asyncio.current_task()}
    for task in others:
        task.cancel()
    if others:
        await asyncio.wait(others, timeout=LEFT_S)


def _end(code: int) -> None:
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(OSError):  # the reader went away, as in `vgd nodes | head -1`
            stream.flush()
    os._exit(code)
