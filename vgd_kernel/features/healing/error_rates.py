"""Distinguishes a node that has stopped working from one for which errors are normal. No I/O.

Only uncaught errors count. A node is suspected only against a healthy track record: its own, or
that of the previous revision for a new node. Rounds without messages are no evidence either way.
"""

from dataclasses import dataclass

from vgd_kernel.features.healing.readings import NodeReading

RECORD_MESSAGES, RECORD_ROUNDS = 30, 6
"""Minimum messages and rounds for a track record."""

REMEMBERED = 10_000
"""Messages after which the oldest of a record begin to count less."""

WORKS = 0.05
"""Maximum failure rate of a healthy node; above it, failures count as its normal behavior."""

FAILS = 0.2
"""Share of failures in a round that makes a working node suspect."""

PROOF_MESSAGES = 10
"""After a node has handled this many, its revision is not blamed for later failures."""

STREAK_FAILURES, STREAK_ROUNDS = 10, 3
"""A suspicion becomes a symptom after both."""


@dataclass(slots=True)
class Tally:
    """Messages and failures of some rounds."""

    messages: float = 0.0
    failures: float = 0.0
    rounds: int = 0

    def add(self, messages: float, failures: float, rounds: int = 1) -> None:
        """Add counts, discounting the old ones beyond `REMEMBERED` messages."""
        weight = min(1.0, REMEMBERED / max(self.messages, 1.0))
        self.messages = self.messages * weight + messages
        self.failures = self.failures * weight + failures
        self.rounds += rounds

    @property
    def share(self) -> float:
        return min(1.0, self.failures / self.messages) if self.messages else 0.0

    @property
    def is_record(self) -> bool:
        """Whether it is long enough to serve as a baseline."""
        return self.messages >= RECORD_MESSAGES and self.rounds >= RECORD_ROUNDS


@dataclass(frozen=True, slots=True)
class Failing:
    """A node that has stopped working.

    Attributes:
        share: Of its messages since then, those that failed.
        share_before: The same while it worked.
        is_total: It has failed on every message of the last rounds.
        is_since_revision: It has never worked in this revision, and did until the one before ended.
    """

    share: float
    share_before: float
    is_total: bool
    is_since_revision: bool


class ErrorRates:
    def __init__(self) -> None:
        self._records: dict[str, Tally] = {}
        self._earlier: dict[str, Tally] = {}
        self._streaks: dict[tuple[str, str], Tally] = {}
        self._total_rounds: dict[tuple[str, str], int] = {}
        self._failing_before: set[str] = set()

    def begin_revision(self) -> None:
        """Start a new revision, with the current records as its baseline."""
        records = {node: record for node, record in self._records.items() if record.is_record}
        self._earlier = {**self._earlier, **records}
        self._failing_before = {node for _, node in self._streaks}
        self._records, self._streaks, self._total_rounds = {}, {}, {}

    def add_round(self, copy: str, node: str, reading: NodeReading) -> Failing | None:
        """Add a round in which a node had messages; return `Failing` if it has stopped working."""
        record = self._records.setdefault(node, Tally())
        normal = record if record.is_record else self._before(node)
        share, place = reading.failures / reading.messages, (copy, node)
        if normal is None or normal.share > WORKS or share < FAILS:
            burst = self._streaks.pop(place, Tally())
            self._total_rounds.pop(place, None)
            if not _is_symptom(burst):  # short bursts belong to what is normal
                record.add(burst.messages, burst.failures, burst.rounds)
            record.add(reading.messages, reading.failures)
            return None
        streak = self._streaks.setdefault(place, Tally())
        streak.add(reading.messages, reading.failures)
        self._total_rounds[place] = self._total_rounds.get(place, 0) + 1 if share >= 0.9 else 0
        if not _is_symptom(streak):
            return None
        is_total = self._total_rounds[place] >= STREAK_ROUNDS - 1  # the first may be half good
        is_new = record.messages < PROOF_MESSAGES and node not in self._failing_before
        return Failing(streak.share, normal.share, is_total, is_new)

    def _before(self, node: str) -> Tally | None:
        """Return the record of a node in earlier revisions; for a new node the worst of any."""
        worst = max(self._earlier.values(), key=lambda record: record.share, default=None)
        return self._earlier.get(node, worst)


def _is_symptom(streak: Tally) -> bool:
    return streak.failures >= STREAK_FAILURES and streak.rounds >= STREAK_ROUNDS
