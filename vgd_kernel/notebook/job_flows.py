"""Finishes the flows of a scheduled notebook after its last cell.

``flow.run()`` returns at once and raises no node's error. Without this, the kernel would exit in
the middle of a flow, and the job would succeed whatever the nodes did.
"""

from __future__ import annotations

from vgd_kernel.engine import Run
from vgd_kernel.model import FlowDocument
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.telemetry.events import Event, LogRecord
from vgd_kernel.notebook.loop import engine_loop

FINISH_S = 600.0
"""How long a flow may keep running after the last cell."""

GRACE_S = 10.0
"""The same for a flow that repeats or is supervised. It may never be idle, which is no failure."""

_flows: list[JobFlow] = []


class JobFlow:
    """The outcome of one run."""

    def __init__(self) -> None:
        self._is_supervised = False
        self._run: Run | None = None
        self._name = self._error = ""
        self._repeats = False

    def supervise(self) -> None:
        """Leave errors to the notebook, because it sends the flow messages or reads its log."""
        self._is_supervised = True

    def observe(self, event: Event) -> None:
        """Record the first uncaught error."""
        if isinstance(event, LogRecord) and event.level == "error" and not self._error:
            self._error = f'node "{event.name or event.node}": {event.text}'

    def register(self, run: Run, document: FlowDocument) -> None:
        """Make `finish_flows` wait for a run and check it."""
        self._run, self._name = run, run.options.name or "flow"
        self._repeats = any(entry.get("repeat") or entry.get("crontab") for entry in document)
        run.on_halt.append(self._release)
        _flows.append(self)

    def _release(self) -> None:
        run, self._run = self._run, None
        if run is not None:
            self._error = self._error or next(map(str, run.start_failures()), "")

    async def finish(self) -> str:
        """Wait for the flow, and return why it fails the job, if it does."""
        if (run := self._run) is not None:
            must_finish = not (self._is_supervised or self._repeats)
            if not self._is_supervised:
                run.start_first_steps()
            if must_finish:
                await run.wait_started()
            if not await run.idle(FINISH_S if must_finish else GRACE_S) and must_finish:
                return (
                    f'The flow "{self._name}" was still busy {FINISH_S:g} s after the last cell. '
                    "Call run.wait(None) to wait for it, or run.stop()."
                )
            self._release()
        has_failed = self._error and not self._is_supervised
        return f'The flow "{self._name}" failed: {self._error}' if has_failed else ""


def finish_flows() -> None:
    """Wait for all flows that this process has started for a job.

    Raises:
        FlowError: One has failed or does not finish.
    """
    failures = []
    while _flows:
        failures.append(engine_loop().watch(_flows.pop(0).finish(), lambda: None))
    if failure := next(filter(None, failures), ""):
        raise FlowError(failure)
