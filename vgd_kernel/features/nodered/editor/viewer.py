"""Answers the editor's requests about a running flow: live updates, data and test messages.

With ``--processes``, each process has its own `Viewer`.
"""

from collections.abc import Callable
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.engine.measurement.live_frames import LiveFrames
from vgd_kernel.features.tables.inspection.upstream import LastMessages
from vgd_kernel.model.message import Message
from vgd_kernel.services.inspection import Inspection
from vgd_kernel.toolkit.telemetry.faults import failures

REFS_PER_PROCESS = 10**12
"""Each process has this range of ``ref`` values, so a ``ref`` identifies its process."""


class Viewer(Inspection):
    """Adds the questions ``live.*`` and ``node.send``. It costs a run nothing until `live.next`.

    Attributes:
        last_messages: The input of table previews.
    """

    def __init__(self, process: int = 0) -> None:
        super().__init__(ref_offset=process * REFS_PER_PROCESS)
        self._frames: LiveFrames | None = None
        self.last_messages = LastMessages()
        self._taps: list[Callable[[], None]] = []
        self.questions.add(
            {
                "live.next": self._next,
                "live.end": self._end,
                "live.faults": self._faults,
                "node.send": self._send,
            }
        )

    def follow(self, run: Run | None) -> None:
        if run is self.run:
            return
        if self.run is not None:
            self._end()
            self.end(self.run)
            self._taps = []
        if run is not None:
            self.prepare(run)

    def _next(self, whole: bool) -> dict[str, Any] | None:
        if self._frames is None:
            self._frames, whole = self.frames(), True
            self.retention.attach()
        if whole:  # a deployment may have replaced nodes
            self._tap(is_on=True)
        return self._frames.next_frame(whole=whole)

    def _end(self) -> None:
        if self._frames is not None:
            self._frames.close()
            self._frames = None
            self.retention.detach()
            self._tap(is_on=False)

    def _tap(self, *, is_on: bool) -> None:
        if not (run := self.running()).is_changing:
            for end in self._taps:
                end()
            self._taps = self.last_messages.tap(run) if is_on else []

    def _faults(self) -> list[dict[str, Any]]:
        return [fault.to_json() for fault in failures(self.running().faults())]

    def _send(self, node: str, msg: Message) -> None:
        self.retention.renew()
        self.running().inject(node, msg)
