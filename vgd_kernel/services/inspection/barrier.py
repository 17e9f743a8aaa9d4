"""Keeps what a node sends from going on, for as long as a trial takes."""

from __future__ import annotations

from collections.abc import Callable

from vgd_kernel.engine import Run
from vgd_kernel.model.hooks import SendEvent

LABEL = "vgd-barrier"

LONGEST_S = 10.0
"""A trial that is not over by then lets messages pass again: the flow must not stay cut."""


async def try_node(run: Run, node: str, act: Callable[[], None]) -> None:
    """Do something with a run, and hold back what a node sends until the run is idle again.

    Args:
        run: The run.
        node: Id of the node.
        act: Sends messages; called once.
    """
    name = f"onSend.{LABEL}-{node}"
    if run.hooks.has(name):
        act()
        return

    def hold_back(events: list[SendEvent]) -> bool | None:
        if not events or events[0].source.id != node:
            return None
        for event in events:
            run.uncount(event.destination.id)
        return False

    run.hooks.add(name, hold_back)
    try:
        act()
        await run.idle(LONGEST_S)
    finally:
        run.hooks.remove(name)
