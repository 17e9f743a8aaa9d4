"""Records an offer's calls and rejected requests in the log, metrics and node status."""

from __future__ import annotations

from collections import deque
from typing import Any

from vgd_kernel.model.context import Context
from vgd_kernel.model.runtime.platform_context import platform

MAX_RECENT = 200

QUIET_S = 1.0
"""Refusals are logged, and the status changes, at most this often; all are counted."""


class Audit:
    """The call log of one offer. It never records arguments, responses or tokens.

    Attributes:
        recent: The last calls and refusals, oldest first.
    """

    def __init__(self, ctx: Context, address: str) -> None:
        """Show the address beside the node."""
        self.recent: deque[dict[str, Any]] = deque(maxlen=MAX_RECENT)
        self._ctx = platform(ctx)
        self._address = address
        self._totals = {"calls": 0, "failed": 0, "refused": 0}
        self._shown = dict(self._totals)
        self._unlogged = 0
        self._may_log = True
        ctx.status("green", "dot", address)
        ctx.every(QUIET_S, self._show)

    def call(self, row: dict[str, Any], seconds: float, code: str) -> None:
        """Note a call that has ended, with the code of its error if it has one."""
        outcome = code or "ok"
        self._note({**row, "outcome": outcome, "seconds": round(seconds, 4)}, "calls")
        if code:
            self._count("failed")
        what = f"{row['caller']} called {row['name']} over {row['protocol']}"
        self._ctx.log(f"{what}: {outcome} in {seconds:.3f} s, trace {row['trace']}")

    def refusal(self, caller: str, reason: str) -> None:
        """Note a request that did not reach the flow."""
        self._note({"caller": caller, "outcome": "refused", "reason": reason}, "refused")
        if self._may_log:
            self._may_log = False
            self._ctx.log(f"rejected {caller}: {reason}", level="warn")
        else:
            self._unlogged += 1

    def _note(self, row: dict[str, Any], total: str) -> None:
        self.recent.append({"time_s": self._ctx.time(), **row})
        self._count(total)

    def _count(self, total: str) -> None:
        self._totals[total] += 1
        self._ctx.count({total: 1})

    def _show(self) -> None:
        if self._unlogged:
            self._ctx.log(f"rejected {self._unlogged:,} more requests", level="warn")
        self._may_log, self._unlogged = True, 0
        if self._totals != self._shown:
            self._shown = dict(self._totals)
            counts = ", ".join(f"{name}: {n:,}" for name, n in self._totals.items() if n)
            text = f"{self._address} · {counts}"
            self._ctx.status("yellow" if self._totals["failed"] else "green", "dot", text)
