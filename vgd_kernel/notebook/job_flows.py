"""Waits for the flows of a scheduled notebook after its last cell, and reports their failures.

``flow.run()`` returns at once and raises no node's error. Without this, the kernel would exit in
the middle of a flow, and the job would succeed whatever the nodes did.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.loop import engine_loop

if TYPE_CHECKING:
    from vgd_kernel.notebook.live_run import LiveRun
    from vgd_kernel.services.run_record import RunHistory

FINISH_S = 600.0
"""How long a flow may keep running after the last cell."""

GRACE_S = 10.0
"""The same for a flow that repeats, or listens and was sent to. It may never be idle."""

_runs: list[tuple[LiveRun, RunHistory]] = []


def register(run: LiveRun, history: RunHistory) -> None:
    """Make `finish_flows` wait for a run and check it."""
    _runs[:] = [(each, h) for each, h in _runs if each.running or each.verdict().failures]
    _runs.append((run, history))


def finish_flows() -> None:
    """Wait for all flows that this process has started for a job.

    Raises:
        FlowError: One has failed or does not finish.
    """
    failures = []
    while _runs:
        run, history = _runs.pop(0)
        run._start_first_steps()
        failures.append(engine_loop().watch(_finish(run, history), lambda: None))
    if failure := next(filter(None, failures), ""):
        raise FlowError(failure)


async def _finish(live: LiveRun, history: RunHistory) -> str:
    """Wait for a flow, and return why it fails the job, if it does."""
    run, name = live.engine, live.engine.options.name or "flow"
    if live.running:
        repeats = any(entry.get("repeat") or entry.get("crontab") for entry in live.document)
        if repeats or (live._was_sent_to and not run.is_batch):
            await run.idle(GRACE_S)
        else:
            await run.wait_started()
            if not await run.idle(FINISH_S):
                return (
                    f'The flow "{name}" was still busy {FINISH_S:g} s after the last cell. '
                    "Call run.wait(None) to wait for it, or run.stop()."
                )
    history.must_run = live.running and run.is_batch
    reason = run.verdict(is_final=history.must_run).reason
    return reason and f'The flow "{name}" failed: {reason}'
