"""Stops a flow's run when a rerun of its cell has replaced the flow.

Otherwise the old run would keep its routes, timers and subscriptions, with no variable to stop it.
"""

from __future__ import annotations

import threading
import time
from typing import TYPE_CHECKING
from weakref import WeakKeyDictionary

if TYPE_CHECKING:
    from vgd_kernel.notebook.drawn.notebook import Cell
    from vgd_kernel.notebook.front_ends import MarimoCell
    from vgd_kernel.notebook.live_run import LiveRun

_ORIGINS: WeakKeyDictionary[LiveRun, tuple[Cell, str]] = WeakKeyDictionary()
"""The cell and the flow name of each run. The engine keeps a running one alive."""

_MARIMO_RUNS: dict[LiveRun, MarimoCell] = {}
_POLL_S = 0.5
_STOPPING = threading.Lock()
"""Makes a new run wait until the one that it replaces has released its ports."""


def register(cell: Cell | None, name: str, run: LiveRun) -> None:
    """Remember which cell created the flow of a run."""
    if cell is not None and cell.id:
        _ORIGINS[run] = cell, name


def stop_with(cell: MarimoCell | None, run: LiveRun) -> None:
    """Stop a run when marimo discards the cell that created its flow."""
    if cell is None or cell.is_discarded:  # then the flow has outlived it, in a cache or a module
        return

    def watch() -> None:
        while run.running and not cell.is_discarded:
            time.sleep(_POLL_S)
        with _STOPPING:
            run.stop()
        del _MARIMO_RUNS[run]

    _MARIMO_RUNS[run] = cell
    threading.Thread(target=watch, name="vgd-marimo-cell", daemon=True).start()


def stop_replaced(cell: Cell | None, name: str) -> None:
    """Stop the flows of this name that other executions of the cell created."""
    for run, marimo_cell in _MARIMO_RUNS.copy().items():
        if marimo_cell.is_discarded:
            with _STOPPING:
                run.stop()
    if cell is None:
        return
    for run, (origin, flow_name) in list(_ORIGINS.items()):
        if (origin.id, flow_name) == (cell.id, name) and origin.execution != cell.execution:
            run.stop()
