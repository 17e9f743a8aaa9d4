"""Ends a process with all that it started."""

from __future__ import annotations

import contextlib
from typing import Any


def end_children(process: Any) -> None:
    """Kill all that a process (`psutil.Process`) started, also what is started meanwhile."""
    import psutil  # type: ignore[import-untyped]  # it has no types; few runs are ended

    gone = psutil.STATUS_ZOMBIE
    while True:
        children = []
        with contextlib.suppress(psutil.NoSuchProcess):
            children = process.children(recursive=True)
        alive = []
        for child in children:
            with contextlib.suppress(psutil.NoSuchProcess):
                if child.status() != gone:
                    alive.append(child)
                    child.kill()
        if not alive:
            return
        psutil.wait_procs(alive, timeout=1)


def end_tree(pid: int) -> None:
    """Kill a process and all that it started."""
    import psutil

    with contextlib.suppress(psutil.NoSuchProcess):
        process = psutil.Process(pid)
        process.suspend()  # or it would start another kernel, or say that the one it had has died
        end_children(process)
        process.kill()


__all__ = ("end_children", "end_tree")
