"""Detects nodes that have started but fail on every message, and reports them as faults.

A successful message costs nothing here: counters are compared at each heartbeat, in windows of at
least `MIN_MESSAGES`. A window stays open until further messages arrive, since errors may be late.
"""

import operator
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass

from vgd_kernel.engine import Run
from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.telemetry.faults import Fault

MIN_MESSAGES = 5

FAILING_SHARE = 0.9
"""The other messages of a window may still be in progress."""

MAX_ERROR_LENGTH = 200

_Counts = tuple[int, int, int]
"""Messages received, messages sent, and uncaught errors."""


@dataclass(slots=True)
class _Window:
    start: _Counts = (0, 0, 0)
    end: _Counts = (0, 0, 0)
    is_failing: bool = False

    def extend(self, counts: _Counts) -> None:
        if counts[0] > self.end[0] >= self.start[0] + MIN_MESSAGES:
            self.start = self.end
        self.end = counts
        received, sent, errors = map(operator.sub, counts, self.start)
        if sent:
            self.start, self.is_failing = counts, False
        elif errors >= max(MIN_MESSAGES, FAILING_SHARE * received):
            self.is_failing = True
        elif received >= MIN_MESSAGES and errors < received / 2:
            self.is_failing = False


class FailingNodes:
    """Detects the failing nodes of one run. Errors that a catch node handles do not count."""

    def __init__(self, run: Run) -> None:
        self._run = run
        self._errors: Counter[str] = Counter()
        self._texts: dict[str, str] = {}
        self._windows: dict[str, _Window] = {}
        self._healthy_at: tuple[int, int] | None = None  # messages and errors at the last check
        run.observe_errors(self._count)

    def _count(
        self,
        node: str,
        author: str,
        error: str | BaseException,
        msg: Message | None,
        is_caught: bool,
    ) -> None:
        if is_caught or msg is None:
            return
        self._errors[author] += 1
        window = self._windows.get(author)
        if window is None or not window.is_failing:  # a changed fault would be announced again
            self._texts[author] = error_text(error)

    def _counts(self) -> Iterator[tuple[str, _Counts]]:
        for id, counters in self._run.counters().items():
            yield id, (counters.received, sum(counters.sent), self._errors[id])

    def reset(self) -> None:
        """Start over, because the flow has changed."""
        self._windows = {id: _Window(counts, counts) for id, counts in self._counts()}

    def faults(self) -> list[Fault]:
        progress = self._run.handled, self._errors.total()
        if progress == self._healthy_at:
            return []
        faults = list(self._check())
        self._healthy_at = None if faults else progress
        return faults

    def _check(self) -> Iterator[Fault]:
        for id, counts in self._counts():
            window = self._windows.setdefault(id, _Window())
            window.extend(counts)
            if window.is_failing and (plan := self._run.plan_of(id)):
                error = redact(self._texts[id]).partition("\n")[0][:MAX_ERROR_LENGTH]
                cause = f"it fails on every message ({error})"
                yield Fault(id, plan.type, plan.name, "interrupted", cause, plan.label)
