"""Selects the records that a job has not loaded yet, and computes its next watermark."""

import contextlib
import hashlib
import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from decimal import Decimal, InvalidOperation
from functools import cache
from typing import Any

from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.toolkit.runtime.watermarks import Watermark

Rank = Any
"""A `Decimal`, or a `datetime` with a zone. All ranks of one window have the same type."""

_DATE_LENGTH = len("2026-03-01")

_CLOCK_TOLERANCE = timedelta(days=2)
"""A time that is further ahead is a mistake, and not due to a clock, a time zone or a date."""

_UNIX_TIMES_AHEAD_S = 365 * 86_400
"""A number that is up to this far ahead, as Unix time in seconds or milliseconds, may be one.

If it is an ID instead, its record is only remembered by its hash for a while.
"""


@dataclass(frozen=True, slots=True)
class Window:
    """The records of one run.

    Records with the very value of a watermark are told apart by their hashes, because several may
    share a second or a day, and some of them may appear after a run. A look-back extends that to a
    period, so its records are read again, but delivered only if they are new or have changed.

    A time in the future would move the watermark past later records, however little it is ahead.
    Such a record is delivered, and remembered by its hash until its time has come.

    Attributes:
        start: The records up to this watermark were loaded before.
        end: Where an earlier attempt of this run ended. Later records wait for the next run, so
            that steps which skip repeated writes get the same rows again.
        lookback: Seconds for times, and the column's own unit for numbers.
        first_value: Where the first load began. A look-back does not go beyond it.
        now: The time of the read. Without it, no record is in the future. A time without a zone is
            in the future if it is after either this clock time or that of UTC.
    """

    column: str
    start: Watermark | None = None
    end: Watermark | None = None
    lookback: float = 0
    first_value: str = ""
    now: datetime | None = None

    @property
    def is_bounded(self) -> bool:
        """Whether the source may leave out the records before `lower_bound`."""
        return self.start is not None and bool(self.start.value)

    def lower_bound(self) -> Rank | None:
        """Return the lowest value that the source has to read, or None if it has to read all."""
        return self._period_of(self.start)[0] if self.start and self.is_bounded else None

    def lower_bound_text(self) -> str:
        """Return the lower bound as the source spells its values, or an empty string."""
        if self.start is None or not self.is_bounded:
            return ""
        lowest, highest = self._period_of(self.start)
        if lowest == highest:
            return self.start.value
        if isinstance(lowest, Decimal):
            return f"{lowest:f}"
        return _spelled_like(lowest, self.start.value)

    def earliest_text(self) -> str:
        """Return a value before all records, spelled like the first value, for a full read."""
        if not self.first_value:
            return ""
        first = self._rank(self.first_value)
        if isinstance(first, Decimal):
            return "0" if first > 0 else self.first_value
        # A day after the Unix epoch, which is the earliest time that some servers take.
        earliest = datetime(1970, 1, 2, tzinfo=UTC)
        return _spelled_like(earliest, self.first_value) if first > earliest else self.first_value

    def select_rows(
        self,
        values: Sequence[Any],
        fingerprint: Callable[[int], str],
        step: str,
        start_fingerprint: Callable[[int], str] | None = None,
    ) -> tuple[list[int], Watermark | None]:
        """Return the positions of the rows in the window, and the watermark after them, if any.

        Args:
            values: The column, as numbers, dates, times or their text.
            fingerprint: Returns a hash of the row at a position. Only rows near a watermark need
                one.
            step: The name of the source's node.
            start_fingerprint: Leaves out the columns that are newer than the start, if any.

        Raises:
            FieldError: The values have no order.
        """
        fingerprint = cache(fingerprint)
        ranks = [self._rank(value) for value in values]
        bounds = [self._rank(each.value) for each in (self.start, self.end) if each and each.value]
        if len(set(map(type, [*ranks, *bounds]))) > 1:
            raise FieldError(
                f'"{self.column}" and its start value mix numbers and times. Write the start value '
                "as the source does, or reset the job's watermark.",
                field="sinceStart",
            )
        positions = list(range(len(ranks)))
        if self.start:
            is_loaded = self._coverage(self.start, ranks, start_fingerprint or fingerprint)
            positions = [position for position in positions if not is_loaded(position)]
        if self.end:
            positions = list(filter(self._coverage(self.end, ranks, fingerprint), positions))
        if not (positions or start_fingerprint):
            return [], self._without_vanished(ranks, fingerprint)

        value = self.start.value if self.start else ""
        # those of earlier runs count too, or a source that is always ahead would never move it
        if timely := self._timely(values, ranks):
            newest = max(timely, key=ranks.__getitem__)
            if not value or ranks[newest] >= bounds[0]:  # else only late records have arrived
                value = str(values[newest])
        future = self._hashes_after(value, ranks, fingerprint)
        watermark = Watermark(step, self.column, value, [], future=future)
        if not value:
            return positions, watermark
        lowest, highest = self._period_of(watermark)
        seen = {fingerprint(at) for at, rank in enumerate(ranks) if lowest <= rank <= highest}
        if self.start and self.is_bounded and lowest == bounds[0] == highest:
            seen.update(self.start.seen)  # the source may have left those out
        watermark.seen.extend(sorted(seen))
        return positions, watermark

    def future_rows(self, values: Sequence[Any], watermark: Watermark) -> list[int]:
        """Return the positions of the delivered times that are too far ahead to be true."""
        if not watermark.future:
            return []
        ranks = enumerate(map(self._rank, values))
        return [at for at, rank in ranks if self._is_ahead(rank, _CLOCK_TOLERANCE)]

    def earlier_rows(self, values: Sequence[Any]) -> list[int]:
        """Return the positions of the values that are known to be lower than `lower_bound`."""
        lowest, positions = self.lower_bound(), []
        for position, value in enumerate(values):
            with contextlib.suppress(FieldError, TypeError):
                if self._rank(value) < lowest:
                    positions.append(position)
        return positions

    def starts_ahead_by(self, period: timedelta) -> bool:
        """Return whether the start is a time that is more than a period in the future."""
        if self.start is None or not self.is_bounded:
            return False
        return self._is_ahead(self._rank(self.start.value), period)

    def _is_ahead(self, rank: Rank, period: timedelta) -> bool:
        return self.now is not None and isinstance(rank, datetime) and rank - self.now > period

    def _timely(self, values: Sequence[Any], ranks: Sequence[Rank]) -> list[int]:
        """Return the positions of the values that no later change can come before."""
        if self.now is None or not ranks:
            return list(range(len(ranks)))
        if isinstance(ranks[0], Decimal):
            low = Decimal(self.now.timestamp())
            high = low + _UNIX_TIMES_AHEAD_S
            low_ms, high_ms = low * 1000, high * 1000
            return [
                at for at, x in enumerate(ranks) if not (low < x < high or low_ms < x < high_ms)
            ]
        now, clock_time = self.now, min(self.now, self.now.replace(tzinfo=UTC))
        return [
            at
            for at, rank in enumerate(ranks)
            if rank <= clock_time
            or (rank <= now and datetime.fromisoformat(str(values[at])).tzinfo)
        ]

    def _positions_after(self, value: str, ranks: Sequence[Rank]) -> list[int]:
        highest = self._rank(value) if value else None
        return [at for at, rank in enumerate(ranks) if highest is None or rank > highest]

    def _hashes_after(
        self, value: str, ranks: Sequence[Rank], fingerprint: Callable[[int], str]
    ) -> list[str]:
        return sorted(set(map(fingerprint, self._positions_after(value, ranks))))

    def _without_vanished(
        self, ranks: Sequence[Rank], fingerprint: Callable[[int], str]
    ) -> Watermark | None:
        """Return the start without the future records that are gone, since they may come back."""
        if self.start is None or not self.start.future:
            return None
        present = self._hashes_after(self.start.value, ranks, fingerprint)
        future = sorted(set(self.start.future).intersection(present))
        return None if future == self.start.future else replace(self.start, future=future)

    def is_ascending(self, values: Sequence[Any]) -> bool:
        """Return whether values that `select_rows` has accepted rise, and never fall."""
        ranks = [self._rank(value) for value in values]
        return bool(ranks) and ranks[0] < ranks[-1] and ranks == sorted(ranks)

    def _coverage(
        self, watermark: Watermark, ranks: Sequence[Rank], fingerprint: Callable[[int], str]
    ) -> Callable[[int], bool]:
        """Return a test of whether a watermark covers the row at a position."""
        seen, future = set(watermark.seen), set(watermark.future)
        if not watermark.value:
            return lambda position: fingerprint(position) in future
        lowest, highest = self._period_of(watermark)

        def covers(position: int) -> bool:
            if ranks[position] < lowest:
                return True
            hashes = seen if ranks[position] <= highest else future
            return bool(hashes) and fingerprint(position) in hashes

        return covers

    def _period_of(self, watermark: Watermark) -> tuple[Rank, Rank]:
        """Return the lowest and the highest value of the records that a watermark lists by hash."""
        highest = self._rank(watermark.value)
        if not self.lookback:
            return highest, highest
        if isinstance(highest, Decimal):
            lowest: Rank = highest - Decimal(str(self.lookback).removesuffix(".0"))
        else:
            try:
                lowest = highest - timedelta(seconds=self.lookback)
            except OverflowError:
                text = "The look-back reaches before the year 1. Enter a shorter one."
                raise FieldError(text, field="lookback") from None
        if self.first_value and type(first := self._rank(self.first_value)) is type(highest):
            lowest = max(lowest, min(first, highest))
        return lowest, highest

    def _rank(self, value: Any) -> Rank:
        """Return a number or an instant. As text, 9 would follow 10, and offsets would mislead."""
        text = str(value)
        with contextlib.suppress(ValueError, InvalidOperation):
            if text[4:5] == "-":
                moment = datetime.fromisoformat(text)
                return moment if moment.tzinfo else moment.replace(tzinfo=UTC)
            if (number := Decimal(text)).is_finite():
                return number
        raise FieldError(
            f"Cannot tell what is new from the value {json.dumps(value, default=str):.60} for "
            f'"{self.column}". Choose a column in which every record has a number or an ISO 8601 '
            "time.",
            field="since",
        )


def _spelled_like(moment: datetime, example: str) -> str:
    """Return a time in the form of another, since an API may accept only its own.

    >>> _spelled_like(datetime(2026, 3, 1, 7, tzinfo=UTC), "2026-03-01T08:00:00.250Z")
    '2026-03-01T07:00:00.000Z'
    """
    if len(example) <= _DATE_LENGTH:
        return moment.date().isoformat()
    if zone := datetime.fromisoformat(example).tzinfo:
        moment = moment.astimezone(zone)
    else:
        moment = moment.astimezone(UTC).replace(tzinfo=None)
    text = moment.isoformat(example[_DATE_LENGTH], "milliseconds" if "." in example else "seconds")
    return text.replace("+00:00", "Z") if example.endswith("Z") else text


def digest(value: Any) -> str:
    text = json.dumps(value, sort_keys=True, default=str)
    return hashlib.blake2b(text.encode(), digest_size=8).hexdigest()
