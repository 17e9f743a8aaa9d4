"""Counts the uncaught errors of a run, and holds their messages as dead letters."""

import json
import secrets
import textwrap
import time
from collections import Counter, deque
from collections.abc import Callable, Collection, Mapping
from itertools import accumulate, islice
from typing import Any

from vgd_kernel.engine.measurement.counters import NodeCounters
from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.features.healing.causes import Cause, cause_of
from vgd_kernel.model.message import Message
from vgd_kernel.services.dead_letters import dead_letter
from vgd_kernel.toolkit.distribution.wires import PoisonError
from vgd_kernel.toolkit.security.redaction import redact

Json = dict[str, Any]

FULL, FULL_BYTES = 10_000, 32_000_000
"""With this many dead letters on a worker, a node that fails holds back its sources.

The server fetches them every 5 s, unless it is unreachable or its queue is full."""

MAX_HELD, MAX_HELD_BYTES = 100_000, 128_000_000
"""Beyond these limits, the failed messages of sources that cannot wait are lost."""

_FULL_CAUSE = (
    "has failed messages for which the dead-letter queue has no room yet. Fix the cause, then "
    "resend or drop them."
)

BATCH_SIZE, BATCH_BYTES = 500, 4_000_000

RARE = 0.1
"""A node that fails on a larger share of its messages is at fault itself, or does so on purpose."""

FIRST_FAILURES = 20
"""Up to this many failures count as rare, whatever their share."""


class Failures:
    """The errors and dead letters of one run.

    Attributes:
        may_drop: A rule has disabled the dead-letter queue, so no source waits for it.
    """

    def __init__(
        self,
        letters: deque[Json] | None = None,
        on_lost: Callable[[], None] = lambda: None,
        will_retry: Callable[[Message], bool] = lambda msg: False,
        hold_back: Callable[[str, str], Callable[[], None] | None] = lambda node, cause: None,
        revision: Callable[[], int] = int,
    ) -> None:
        """Append dead letters to ``letters``; call ``on_lost`` for each that does not fit."""
        self._letters: deque[Json] = deque() if letters is None else letters
        self._bytes = sum(letter["bytes"] for letter in self._letters)
        self._on_lost, self._will_retry, self._revision = on_lost, will_retry, revision
        self._hold_back, self.may_drop = hold_back, False
        self._releases: dict[str, Callable[[], None]] = {}  # by node
        self._all: Counter[str] = Counter()
        self._uncaught: Counter[str] = Counter()
        self._reported: dict[str, tuple[int, int]] = {}
        self._last: dict[str, str] = {}
        self._causes: dict[str, Cause] = {}
        self._last_s: dict[str, float] = {}
        self._poison: list[str] | None = None  # node and error of a failure that is rare
        self._failed: set[str] = set()  # since the last report

    def record(
        self,
        node: str,
        author: str,
        error: str | BaseException,
        msg: Message | None,
        is_caught: bool,
    ) -> None:
        """Record an error; see `vgd_kernel.engine.reporting.event_dispatch.OnError`."""
        if msg is None:
            return
        self._all[author] += 1
        if isinstance(error, PoisonError):
            self._poison = [author, _line(redact(error_text(error)))]
            self._hold(node, author, error, msg, ends_workers=True)
            return
        if is_caught or self._will_retry(msg):
            return
        self._uncaught[author] += 1
        self._last_s[author] = time.monotonic()
        if author not in self._failed:
            self._causes[author] = cause_of(error)
            self._last[author] = _line(redact(error_text(error)))
        self._failed.add(author)
        self._hold(node, author, error, msg)

    def _hold(
        self, node: str, author: str, error: str | BaseException, msg: Message, **more: bool
    ) -> None:
        is_at_limit = len(self._letters) >= MAX_HELD or self._bytes >= MAX_HELD_BYTES
        if is_at_limit or (self.may_drop and self._is_full):
            self._on_lost()
        else:
            self._append(
                dead_letter(node, author, error, msg) | more | {"revision": self._revision()}
            )
        if self._is_full and not self.may_drop and (release := self._hold_back(node, _FULL_CAUSE)):
            self._releases[node] = release

    @property
    def _is_full(self) -> bool:
        return len(self._letters) >= FULL or self._bytes >= FULL_BYTES

    def _append(self, letter: Json) -> None:
        letter |= {"key": secrets.token_hex(8), "bytes": len(json.dumps(letter))}
        self._letters.append(letter)
        self._bytes += letter["bytes"]

    def report(self, counters: Mapping[str, NodeCounters]) -> Json:
        """Return the total error counts, and the node and error of a new dead letter."""
        failed, self._failed = self._failed, set()
        for node, uncaught in self._uncaught.items():
            received = counters[node].received if node in counters else 0
            uncaught_before, received_before = self._reported.get(node, (0, 0))
            self._reported[node] = uncaught, received
            was_rare = uncaught <= max(FIRST_FAILURES, RARE * received)
            is_rare = uncaught - uncaught_before <= RARE * (received - received_before)
            if node in failed and (was_rare or is_rare):
                self._poison = self._poison or [node, self._last[node]]
        errors: dict[str, Json] = {
            node: {"all": count, "uncaught": self._uncaught[node], "text": self._last.get(node, "")}
            for node, count in self._all.items()
        }
        for node, last_s in self._last_s.items():
            errors[node] |= {"cause": self._causes[node], "age_s": time.monotonic() - last_s}
        poison, self._poison = self._poison, None
        return {"errors": errors, "poison": poison}

    def letters(self, stored: Collection[str] = (), most: int = BATCH_SIZE) -> list[Json]:
        """Drop the dead letters with the keys ``stored``, and return the next ones."""
        keys = set(stored)
        while self._letters and self._letters[0]["key"] in keys:
            self._bytes -= self._letters.popleft()["bytes"]
        while self._releases and (self.may_drop or not self._is_full):
            self._releases.popitem()[1]()
        oldest = list(islice(self._letters, min(most, BATCH_SIZE)))
        sizes = accumulate(letter["bytes"] for letter in oldest)
        return oldest[: max(1, sum(size <= BATCH_BYTES for size in sizes))]


def _line(text: str) -> str:
    """Return the beginning of an error's text, for a sentence."""
    return textwrap.shorten(text.partition("\n")[0][:500], 130, placeholder=" …")
