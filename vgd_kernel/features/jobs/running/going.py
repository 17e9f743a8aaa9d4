"""A run while it goes on, for who measures it and may end it."""

from __future__ import annotations

import contextlib
import time
from dataclasses import dataclass, field

from vgd_kernel.system.process import end_tree


@dataclass(slots=True, eq=False)
class Going:
    """One try of a run.

    Attributes:
        run: Its id.
        began_s: By the monotonic clock.
        ended_s: Likewise; None while it goes on.
        pid: Of its process; 0 while it has none on this machine.
        cpu_s: Of that process and its children, when it gave its answer.
        reason: Why it was ended from outside; it fails with this text.
    """

    run: str
    began_s: float = field(default_factory=time.monotonic)
    ended_s: float | None = None
    pid: int = 0
    cpu_s: float = 0.0
    reason: str = ""

    def answered(self) -> None:
        """Take the last measure of the process: a short run ends before anybody has looked."""
        import psutil  # type: ignore[import-untyped]  # it has no types

        with contextlib.suppress(psutil.Error):
            self.cpu_s = sum(psutil.Process(self.pid).cpu_times()[:4])

    def end(self, reason: str) -> None:
        """Kill its process with all that it started, so that the run fails; it blocks."""
        if self.pid and self.ended_s is None:
            self.reason = reason
            end_tree(self.pid)
