"""Makes the canvas's *Run* continue a pipeline whose last run did not finish."""

from __future__ import annotations

import atexit
import shutil
import time
from pathlib import Path
from tempfile import mkdtemp
from typing import TYPE_CHECKING

from vgd_kernel.engine import Run
from vgd_kernel.model.document.partial_runs import nodes_of
from vgd_kernel.model.runtime.append_log import store
from vgd_kernel.notebook.loop import engine_loop

if TYPE_CHECKING:
    from vgd_kernel.notebook.flow import Flow
    from vgd_kernel.notebook.live_run import LiveRun

_BY_CELL: dict[tuple[str, str], Continuation] = {}
"""The latest one that has run, by cell and flow name, since a fix in the code makes a new flow."""


class Continuation:
    """Remembers the last run of a whole flow, and since when its notebooks' runs are current."""

    def __init__(self, flow: Flow) -> None:
        self._flow = flow
        self._last: LiveRun | None = None
        self._began_s = 0.0
        self._key = flow._cell.id if flow._cell else "", flow.name

    def started(self, run: LiveRun) -> None:
        if run.part is not None or run is self._last:
            return
        memory = self._flow.inspection.steps
        self._last, self._began_s = run, memory.continued_s or time.time()
        if memory.nested_log and memory.continued_s:
            store(memory.nested_log, [None])
        elif any(_is_step(run.engine, entry["id"]) for entry in run.document):
            memory.nested_log = Path(mkdtemp(prefix="vgd-"), "appends.jsonl")
            atexit.register(shutil.rmtree, memory.nested_log.parent, ignore_errors=True)
        if self._key[0]:
            _BY_CELL[self._key] = self

    def run(self, *, is_full: bool) -> None:
        """Run the flow; unless the run is full, steps reuse their work of an unfinished run."""
        latest = _BY_CELL.get(self._key, self)
        if self._last or latest._flow._cell == self._flow._cell:  # it is another flow of the name
            latest = self
        memory, earlier = self._flow.inspection.steps, latest._flow.inspection.steps
        last = latest._last
        memory.writes, memory.nested_log = earlier.writes, earlier.nested_log
        is_unfinished = last is not None and engine_loop().call(_is_unfinished, last.engine)
        pressed = engine_loop().call(_pressed, last) if last and (is_unfinished or is_full) else []
        memory.continued_s = latest._began_s if is_unfinished and not is_full else None
        memory.oldest_s = time.time() if is_full else 0.0
        try:
            run = self._flow._start(self._flow, reuses=not is_full)
        finally:
            memory.continued_s, memory.oldest_s = None, 0.0
        run._start_first_steps()
        if len(pressed) == 1 and engine_loop().call(run.engine.plan_of, pressed[0]):
            run.send(pressed[0], {"_msgid": run.engine.id[:16]})  # of several, the user chooses


def _is_step(run: Run, id: str) -> bool:
    plan = run.plan_of(id)
    return plan is not None and plan.config is not None and plan.config.spec.step


def _is_unfinished(run: Run) -> bool:
    """Return whether a run has failed, or has a step that is still working or was stopped."""
    steps = [status for id, status in run.statuses().items() if _is_step(run, id)]
    has_failed = run.unhandled.has_occurred or bool(run.verdict().failures)
    return has_failed or any(status.fill == "blue" for status in steps)


def _pressed(live: LiveRun) -> list[str]:
    """Return the inject nodes that the user has clicked to start steps."""
    run, pressed = live.engine, []
    for id, counters in run.counters().items():
        plan = run.plan_of(id)
        if plan and plan.config and plan.builtin_type == "inject" and id in live.document:
            is_clicked = counters.received and plan.config.fires_on() == "input"
            if is_clicked and any(_is_step(run, n) for n in nodes_of(live.document, id, "from")):
                pressed.append(id)
    return pressed
