"""`Inspection`: the live updates and request handlers that show a flow's runs on a canvas."""

from collections.abc import Callable
from functools import cache
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.engine.debugging.buffers import ValueCache
from vgd_kernel.engine.measurement.live_frames import LiveFrames
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.services import StepMemory
from vgd_kernel.services.inspection.breakpoints import Breakpoints
from vgd_kernel.services.inspection.node_data import DataQuestions
from vgd_kernel.services.inspection.pin_requests import peek_questions
from vgd_kernel.services.inspection.questions import Questions, ReadOnly
from vgd_kernel.services.inspection.recordings import Recordings
from vgd_kernel.services.inspection.retention import Retention
from vgd_kernel.services.inspection.run_requests import (
    context_questions,
    listening_questions,
    offer_questions,
    people_questions,
    run_questions,
    trace_questions,
)
from vgd_kernel.services.inspection.shown_data import ShownData
from vgd_kernel.services.inspection.value_requests import value_questions


class Inspection:
    """The inspection state of one flow across its runs. Use it only on their loop.

    A feature adds questions with ``attach(inspection)`` in its ``questions.py``.

    Attributes:
        values: The values that were previewed, including those of earlier runs.
        recordings: The current or last recording.
        retention: The last inputs and outputs of the nodes.
        shown: The retained data, or else that of the flow that this one has replaced.
        data: Answers questions about the shown data.
        steps: The last inputs of workflow steps, for a run that starts in the middle.
        revision: Returns the number of the running revision; 0 outside a deployment.
    """

    def __init__(self, ref_offset: int = 0) -> None:
        """Previewed values are numbered after ``ref_offset``."""
        self.run: Run | None = None
        self.steps = StepMemory()
        self.revision: Callable[[], int] = int
        self.values = ValueCache(ref_offset=ref_offset)
        self.breakpoints = Breakpoints(lambda: self.run, self.values)
        self.recordings = Recordings(lambda: self.run, self.values)
        self.retention = Retention()
        self.shown = ShownData(self.retention)
        self.data = DataQuestions(self.shown)
        self._preparers: list[Callable[[Run], None]] = [
            self.breakpoints.prepare,
            self.recordings.prepare,
            self.retention.prepare,
            self.shown.prepare,
        ]
        self.questions = Questions(
            run_questions(self.running),
            offer_questions(self.running),
            listening_questions(self.running),
            people_questions(self.running),
            trace_questions(self.running),
            value_questions(self.values),
            context_questions(self.running, self.values),
            self.breakpoints.questions(),
            self.recordings.questions(),
            peek_questions(self.retention, self.shown.computed),
            self.data.questions(),
            {"data.node": ReadOnly(self._summary)},
        )
        self.questions.add_features("questions", self)

    def _summary(self, node: str) -> dict[str, Any] | None:
        self.retention.lease()
        return self.data.summary(node)

    def on_prepare(self, prepare: Callable[[Run], None]) -> None:
        """Have a function called with each future run, before its nodes start."""
        self._preparers.append(prepare)

    def prepare(self, run: Run) -> None:
        """Attach to a run before its nodes start (`RunOptions.prepare`)."""
        self.run = run
        if run.custody.is_available:  # it is a replica of a deployment
            self.questions.load_features(lambda feature: feature.watches_replicas)
        for prepare in self._preparers:
            prepare(run)

    def end(self, run: Run) -> None:
        """Detach from a run that is about to stop; recorded data remains."""
        if self.run is run:
            self.recordings.stop()
            self.retention.end()
            self.run = None

    def running(self) -> Run:
        """Return the run.

        Raises:
            FlowError: There is none.
        """
        if self.run is None:
            raise FlowError("The flow is not running. Run it first.")
        return self.run

    def frames(self) -> LiveFrames:
        """Return a producer of live frames, which the caller must close."""
        last_version: Any = None

        def more(whole: bool) -> dict[str, Any]:
            nonlocal last_version
            version = self.breakpoints.version
            if version == last_version and not whole:
                return {}
            last_version = version
            return {"debugger": self.breakpoints.state()}

        return LiveFrames(self.running(), self.values, more)


@cache
def read_only_questions() -> frozenset[str]:
    """Return the names of the questions about a run that change nothing."""
    return Inspection().questions.read_only()
