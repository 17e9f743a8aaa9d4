"""Tests one node of a running flow, discarding its output so that later nodes do not run."""

from collections.abc import Callable

from vgd_kernel.engine import Run
from vgd_kernel.toolkit.runtime.hooks import SendEvent

LABEL = "vgd-barrier"

LONGEST_S = 10.0
"""After this time a trial stops blocking messages, so the flow is never left disconnected."""


async def try_node(run: Run, node: str, act: Callable[[], None]) -> None:
    """Call ``act``, which sends messages, and discard a node's output until the run is idle."""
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
