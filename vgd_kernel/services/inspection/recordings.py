"""Handles ``record.*`` requests: start, stop and step through a recording, or make it a test."""

import json
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.engine.debugging.buffers import ValueCache
from vgd_kernel.engine.debugging.recorder import Recorder
from vgd_kernel.engine.debugging.recording import Recording
from vgd_kernel.model.errors import FlowError, FlowSyntaxError
from vgd_kernel.services.inspection.questions import Ask, ReadOnly
from vgd_kernel.toolkit.values.preview import preview

LIMIT = 10_000
"""Deliveries that a recording keeps, the newest."""


class Recordings:
    """A flow's current recording, captured or loaded. Use it only on the run's loop."""

    def __init__(self, run: Callable[[], Run | None], values: ValueCache) -> None:
        """``run`` returns the current run or None; ``values`` caches previewed messages."""
        self._run = run
        self._values = values
        self._recorder: Recorder | None = None
        self._armed = 0
        self._recording = Recording(())
        self.changes = 0

    @property
    def recording(self) -> Recording:
        """The recording in progress, or else the last one."""
        return self._recording if self._recorder is None else self._recorder.recording

    @property
    def running(self) -> bool:
        """Whether something is being recorded, or will be from the start of the next run."""
        return self._recorder is not None or self._armed > 0

    def prepare(self, run: Run) -> None:
        """Record a new run from its start, if that was requested."""
        if self._recorder is not None:
            self.stop()
        if self._armed:
            self._recorder, self._armed = run.record(limit=self._armed), 0

    def start(self, limit: int = LIMIT) -> dict[str, Any]:
        """Record every delivery from now on; without a run from the start of the next one."""
        run = self._run()
        if self._recorder is not None:
            self._recorder.stop()
        self._recorder = None if run is None else run.record(limit=limit)
        self._armed = limit if run is None else 0
        return self.state()

    def stop(self) -> dict[str, Any]:
        recorder, self._recorder, self._armed = self._recorder, None, 0
        if recorder is not None:
            self._recording = recorder.stop()
        return self.state()

    def show(self, recording: Recording) -> dict[str, Any]:
        self.stop()
        self._recording = recording
        return self.state()

    def state(self) -> dict[str, Any]:
        """Return whether something is recorded, and how much there is."""
        self.changes += 1
        recording = self.recording
        return {
            "running": self.running,
            "steps": len(recording),
            "lost": recording.lost,
            "started": recording.started_s,
            "seconds": recording[-1].time_s if len(recording) else 0.0,
        }

    def questions(self) -> Mapping[str, Ask]:
        return {
            "record.state": ReadOnly(self.state),
            "record.start": self.start,
            "record.stop": self.stop,
            "record.steps": ReadOnly(self.steps),
            "record.at": ReadOnly(self.at),
            "record.text": ReadOnly(self.text),
            "record.load": self.load,
            "record.case": self.case,
        }

    def steps(self, start: int = 0, count: int = 500) -> list[dict[str, Any]]:
        """Return deliveries, as lines of a list: steps count from 1."""
        return [
            {
                "step": step,
                "time": each.time_s,
                "node": each.node,
                "source": each.source,
                "port": each.port,
                "origin": each.origin,
                "value": preview(each.msg.get("payload"), most=12, text=60),
            }
            for step, each in enumerate(self.recording[start : start + count], start=start + 1)
        ]

    def at(self, step: int) -> dict[str, Any]:
        """Return the state after a number of deliveries: counts, last messages, contexts.

        Raises:
            FlowError: There are fewer.
        """
        recording = self.recording
        try:
            moment = recording.at(step)
        except IndexError as error:
            raise FlowError(f"{error}.") from None
        state: dict[str, Any] = {
            "step": step,
            "time": moment.time_s,
            "received": dict(moment.received),
            "last": {id: preview(msg.get("payload"), most=12) for id, msg in moment.last.items()},
            "context": [
                {"store": store, "scope": scope, "key": key, "value": preview(value, most=50)}
                for (store, scope, key), value in moment.context.items()
            ],
            "delivery": None,
        }
        if step:
            each = recording[step - 1]
            state["delivery"] = {
                "node": each.node,
                "source": each.source,
                "port": each.port,
                "origin": each.origin,
                "msg": preview(each.msg),
                "ref": self._values.keep({"msg": each.msg}),
            }
        return state

    def text(self) -> str:
        return json.dumps(self.recording.to_json(), ensure_ascii=False)

    def load(self, text: str) -> dict[str, Any]:
        """Load a recording from a file's content.

        Raises:
            FlowSyntaxError: The content is not a recording.
        """
        try:
            raw = json.loads(text)
        except ValueError as error:
            raise FlowSyntaxError(
                f"The file is not valid JSON: {error}. Choose a recording file."
            ) from None
        if not isinstance(raw, dict):
            raise FlowSyntaxError("The file is not a recording. Choose another file.")
        return self.show(Recording.from_json(raw))

    def case(self, name: str, outputs: Sequence[str] = ()) -> dict[str, Any]:
        """Return a test case of the recording: its inputs, and what arrived at the outputs.

        Args:
            name: A sentence that says what the flow does.
            outputs: Ids of nodes whose messages are expected; when empty, those that got messages
                and sent none.
        """
        recording = self.recording
        if not len(recording):
            raise FlowError("Nothing has been recorded. Record a run first.")
        senders = {each.source for each in recording}
        reached = dict.fromkeys(each.node for each in recording)
        expected = outputs or [node for node in reached if node not in senders]
        return recording.to_test_case(expected, name=name)
