"""Imports what a flow's first run will need while the kernel waits for the user.

The imports run on the kernel's main thread, between cells. They therefore never overlap with a
cell's own imports, and a cell waits for one library at most. That thread also lasts as long as the
process; a library with mimalloc 3.3 crashes once the thread that loaded it has ended.
"""

from collections.abc import Collection, Mapping
from functools import cache
from itertools import chain
from types import ModuleType
from typing import Any

from vgd_kernel.feature import PRODUCT, parts_of
from vgd_kernel.notebook.drawn.notebook import notebook_shell
from vgd_kernel.toolkit.python.libraries import preload

_IDLE_S = 0.3
"""The pause after a cell from which the kernel counts as idle. *Run All* leaves shorter ones."""

_TURN_S = 0.01
"""The pause between two imports, in which the kernel takes a request that has arrived."""

_ENGINE_MODULES = ("vgd_kernel.notebook.outputs", "vgd_kernel.notebook.upstream_steps")


def preload_for(entries: Collection[Mapping[str, Any]]) -> None:
    """Have the libraries of these entries loaded when the kernel is idle."""
    for part in parts_of(PRODUCT, "preloading"):
        if part.is_needed(entries):
            _load_when_idle(part)


def preload_for_canvas(entries: Collection[Mapping[str, Any]]) -> None:
    """As `preload_for`, for an open canvas. An empty one is about to get its first step."""
    is_empty = all(entry["type"] == "tab" for entry in entries)
    for part in parts_of(PRODUCT, "preloading"):
        if is_empty or part.is_needed(entries):
            _load_when_idle(part)


@cache
def _load_when_idle(part: ModuleType) -> None:
    shell = notebook_shell()
    loop = getattr(getattr(shell, "kernel", None), "io_loop", None)
    if loop is None:
        return
    modules = chain(part.modules(), _ENGINE_MODULES)

    def load_next(cell_count: int | None) -> None:
        if shell.execution_count != cell_count:
            loop.call_later(_IDLE_S, load_next, shell.execution_count)
        elif (name := next(modules, None)) and preload(name):
            loop.call_later(_TURN_S, load_next, cell_count)

    loop.add_callback(load_next, None)  # only this method may be called from other threads
