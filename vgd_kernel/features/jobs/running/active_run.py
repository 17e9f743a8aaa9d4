"""The state of a running job, for measuring and killing its process."""

from __future__ import annotations

import contextlib
import time
from dataclasses import dataclass, field

from vgd_kernel.system.process import kill_tree


@dataclass(slots=True, eq=False)
class ActiveRun:
    """One attempt of a run.

    Attributes:
        began_s: Start time on the monotonic clock.
        ended_s: End time; None while it runs.
        pid: Its process; 0 while it has none on this machine.
        cpu_s: CPU time of that process and its children when it reported its outcome.
        reason: Why it was killed; the run fails with this message.
    """

    run: str
    began_s: float = field(default_factory=time.monotonic)
    ended_s: float | None = None
    pid: int = 0
    cpu_s: float = 0.0
    reason: str = ""

    def answered(self) -> None:
        """Record the final CPU time, since a short run ends before it is ever sampled."""
        import psutil  # type: ignore[import-untyped]  # it has no types

        with contextlib.suppress(psutil.Error):
            self.cpu_s = sum(psutil.Process(self.pid).cpu_times()[:4])

    def end(self, reason: str) -> None:
        """Kill its process tree, so that the run fails. Blocks."""
        if self.pid and self.ended_s is None:
            self.reason = reason
            kill_tree(self.pid)
