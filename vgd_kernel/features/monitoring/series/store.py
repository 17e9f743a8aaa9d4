"""Stores time series in a separate SQLite file, and downsamples them as they age.

Samples collect in memory, in an open block for each series, which is written once a minute, so a
crash loses that minute. After each hour, its blocks are *rolled up* into one-minute buckets; after
each day, those into 15-minute buckets. A reader uses the coarsest tier that its step allows, and
the finer ones for anything that is not rolled up yet.

The clock may jump. Blocks may overlap, so a jump back loses nothing. Age is counted in *recorded*
time, to which a gap adds five minutes at most, so a jump ahead (or a laptop that slept for a month)
deletes nothing.
"""

import json
import math
import threading
from array import array
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from operator import itemgetter
from pathlib import Path

from vgd_kernel.features.monitoring.series.blocks import Block, Statistic, downsample, pack, unpack
from vgd_kernel.system.sqlite import Database

Key = tuple[str, tuple[tuple[str, str], ...]]
"""A series: its name, and its labels as pairs."""

DAY_S = 86_400.0
STEPS_S = (0.0, 60.0, 900.0)
"""Width of a bucket in each tier; the first holds the samples themselves."""
SPANS_S = (300.0, 3600.0, DAY_S)
"""The time range of a block in each tier."""
FLUSH_S = 60.0

_MIGRATIONS = (
    """
    CREATE TABLE series (
        id INTEGER PRIMARY KEY,
        name TEXT NOT NULL,
        labels TEXT NOT NULL,
        UNIQUE (name, labels)
    ) STRICT;
    CREATE TABLE block (
        series INTEGER NOT NULL,
        tier INTEGER NOT NULL,
        start_s REAL NOT NULL,
        recorded_s REAL NOT NULL,
        is_rolled INTEGER NOT NULL DEFAULT 0,
        data BLOB NOT NULL,
        UNIQUE (series, tier, start_s, recorded_s)
    ) STRICT;
    CREATE INDEX block_by_age ON block (tier, recorded_s);
    CREATE INDEX block_to_roll ON block (tier, series, start_s) WHERE NOT is_rolled;
    """,
)
_WRITE = (
    "INSERT OR REPLACE INTO block (series, tier, start_s, recorded_s, data) VALUES (?, ?, ?, ?, ?)"
)


def series_key(name: str, /, **labels: str) -> Key:
    return name, tuple(sorted(labels.items()))


@dataclass(frozen=True, slots=True)
class Series:
    """The points of one series: times in seconds since 1970, oldest first, and their values."""

    name: str
    labels: dict[str, str]
    times: list[float]
    values: list[float]


@dataclass(frozen=True, slots=True)
class Retention:
    """Retention limits for the time series.

    Attributes:
        tiers_s: Recorded time for which samples, minutes and 15-minute buckets are retained.
        size_bytes: Above this file size, the oldest blocks of the largest tier are deleted.
    """

    tiers_s: tuple[float, float, float] = (DAY_S, 30 * DAY_S, 400 * DAY_S)
    size_bytes: int = 1 << 30


@dataclass(slots=True)
class _Open:
    times: array[float] = field(default_factory=lambda: array("d"))
    values: array[float] = field(default_factory=lambda: array("d"))


class SeriesStore:
    """The series of one server. All calls block, and any thread may make them."""

    def __init__(self, path: Path, retention: Retention | None = None) -> None:
        """Open or create the file.

        Raises:
            PlatformError: It cannot be read.
        """
        self._database = Database(path, _MIGRATIONS)
        self._database.read("PRAGMA synchronous=NORMAL")  # a power cut may cost the last minute
        self._retention = retention or Retention()
        self._lock = threading.RLock()
        self._labels: dict[str, dict[int, dict[str, str]]] = defaultdict(dict)
        self._ids: dict[Key, int] = {}
        self._load_series()
        self._open: dict[int, _Open] = defaultdict(_Open)
        newest = "SELECT coalesce(max(recorded_s), 0) FROM block WHERE tier = 0"
        self._recorded_s: float = self._database.read(newest)[0][0] + 1
        self._opened_s = self._flushed_s = self._recorded_s
        self._last_s: float | None = None

    def _load_series(self) -> None:
        self._labels.clear()
        self._ids.clear()
        for number, name, text in self._database.read("SELECT id, name, labels FROM series"):
            labels = self._labels[name][number] = json.loads(text)
            self._ids[series_key(name, **labels)] = number

    def append(self, time_s: float, samples: Iterable[tuple[Key, float]]) -> None:
        """Add the samples of one moment; values that are not finite are left out.

        Raises:
            UnwritableError: The disk is full. What could not be written is lost; later calls work.
        """
        with self._lock:
            last_s, self._last_s = self._last_s, time_s
            if last_s is not None:
                self._recorded_s += min(abs(time_s - last_s), SPANS_S[0])
                if time_s < last_s or time_s // SPANS_S[0] != last_s // SPANS_S[0]:
                    self._close_blocks()
            finite = [sample for sample in samples if math.isfinite(sample[1])]
            self._register([key for key, _ in finite if key not in self._ids])
            for key, value in finite:
                block = self._open[self._ids[key]]
                block.times.append(time_s)
                block.values.append(value)
            if self._recorded_s - self._flushed_s >= FLUSH_S:
                self._flush(is_final=False)
        if last_s is None or time_s // SPANS_S[1] != last_s // SPANS_S[1]:
            self._roll_up(0, time_s)
            self._roll_up(1, time_s)
            self._expire()

    def _register(self, keys: list[Key]) -> None:
        if not keys:
            return
        upsert = (
            "INSERT INTO series (name, labels) VALUES (?, ?) ON CONFLICT (name, labels) DO NOTHING"
        )
        lookup = "SELECT id FROM series WHERE name = ? AND labels = ?"
        numbers = []
        with self._database.transaction() as connection:
            for name, labels in keys:
                row = (name, json.dumps(dict(labels), sort_keys=True))
                connection.execute(upsert, row)
                numbers.append(connection.execute(lookup, row).fetchone()[0])
        for key, number in zip(keys, numbers, strict=True):
            self._ids[key] = number
            self._labels[key[0]][number] = dict(key[1])

    def _flush(self, *, is_final: bool) -> None:
        self._flushed_s = self._recorded_s
        blocks = {
            number: Block.of_samples(it.times, it.values) for number, it in self._open.items()
        }
        rows = [
            (number, 0, block.times[0], self._opened_s, pack(block, is_final=is_final))
            for number, block in blocks.items()
        ]
        with self._database.transaction() as connection:
            connection.executemany(_WRITE, rows)

    def _close_blocks(self) -> None:
        try:
            self._flush(is_final=True)
        finally:
            self._open.clear()
            self._opened_s = self._recorded_s

    def _roll_up(self, tier: int, now_s: float) -> None:
        """Downsample the blocks that are outside the current span of the next tier."""
        span_s = SPANS_S[tier + 1]
        begin_s = now_s // span_s * span_s
        due = "tier = ? AND NOT is_rolled AND (start_s < ? OR start_s >= ?)"
        bounds = (tier, begin_s, begin_s + span_s)
        numbers = self._database.read(f"SELECT DISTINCT series FROM block WHERE {due}", bounds)  # noqa: S608  # constant text
        for first in range(0, len(numbers), 100):  # readers get their turn in between
            with self._lock, self._database.transaction() as connection:
                for (number,) in numbers[first : first + 100]:
                    spans: dict[float, list[Block]] = defaultdict(list)
                    of_series = f"series = ? AND {due}", (number, *bounds)
                    select = f"SELECT start_s, data FROM block WHERE {of_series[0]}"  # noqa: S608  # as above
                    for start_s, data in connection.execute(select, of_series[1]).fetchall():
                        spans[start_s // span_s].append(unpack(data))
                    for blocks in spans.values():
                        coarse = downsample(blocks, STEPS_S[tier + 1])
                        row = (number, tier + 1, coarse.times[0], self._recorded_s, pack(coarse))
                        connection.execute(_WRITE, row)
                    mark = f"UPDATE block SET is_rolled = 1 WHERE {of_series[0]}"  # noqa: S608  # as above
                    connection.execute(mark, of_series[1])

    def _expire(self) -> None:
        with self._lock:
            with self._database.transaction() as connection:
                for tier, keep_s in enumerate(self._retention.tiers_s):
                    connection.execute(
                        "DELETE FROM block WHERE tier = ? AND recorded_s < ? AND (is_rolled OR ?)",
                        (tier, self._recorded_s - keep_s, tier == len(STEPS_S) - 1),
                    )
            while self.size_bytes() > self._retention.size_bytes and self._delete_oldest():
                pass
            unused = self._database.read(
                "SELECT id FROM series WHERE NOT EXISTS (SELECT 1 FROM block WHERE series = id)"
            )
            if unused := [row for row in unused if row[0] not in self._open]:
                with self._database.transaction() as connection:
                    connection.executemany("DELETE FROM series WHERE id = ?", unused)
                self._load_series()

    def _delete_oldest(self) -> bool:
        """Delete the oldest tenth of the largest tier; return False if there is none."""
        tiers = self._database.read(
            "SELECT sum(length(data)), tier, count(*) FROM block GROUP BY tier"
        )
        if not tiers:
            return False
        _, tier, count = max(tiers)
        with self._database.transaction() as connection:
            connection.execute(
                "DELETE FROM block WHERE rowid IN "
                "(SELECT rowid FROM block WHERE tier = ? ORDER BY recorded_s LIMIT ?)",
                (tier, count // 10 + 1),
            )
        return True

    def size_bytes(self) -> int:
        pages, free, size = (
            self._database.read(f"PRAGMA {name}")[0][0]
            for name in ("page_count", "freelist_count", "page_size")
        )
        return int((pages - free) * size)

    def names(self) -> list[str]:
        """Return the names of all series, sorted."""
        with self._lock:
            return sorted(self._labels)

    def read(
        self,
        name: str,
        labels: Mapping[str, str] | None = None,
        *,
        start_s: float,
        end_s: float,
        step_s: float = 0.0,
        statistic: Statistic = "mean",
    ) -> list[Series]:
        """Return the series of a name that have values in a stretch of time.

        Args:
            labels: Labels that they must have; they may have others.
            start_s: The first moment, in seconds since 1970.
            end_s: The last moment.
            step_s: Width of the buckets, which begin at its multiples; 0 for every sample. Where
                only coarser buckets are left, these are returned.
            statistic: What stands for the samples of a bucket.
        """
        required = (labels or {}).items()
        with self._lock:
            matches = [it for it in self._labels.get(name, {}).items() if required <= it[1].items()]
        tier = max(tier for tier, width_s in enumerate(STEPS_S) if width_s <= max(step_s, 0))
        if step_s > 0:
            start_s = start_s // step_s * step_s
        answer = []
        for number, own_labels in matches:
            blocks = self._blocks(number, tier, start_s, math.nextafter(end_s, math.inf))
            if step_s > 0:
                blocks = [downsample(blocks, step_s)]
            points = [it for b in blocks for it in zip(b.times, b.column(statistic), strict=True)]
            if points:
                times, values = zip(*sorted(points, key=itemgetter(0)), strict=True)
                answer.append(Series(name, dict(own_labels), list(times), list(values)))
        return answer

    def _blocks(self, number: int, tier: int, start_s: float, end_s: float) -> list[Block]:
        """Return a tier's blocks, plus finer ones not yet rolled up and older, coarser ones."""
        select = (
            "SELECT recorded_s, data FROM block "
            "WHERE series = ? AND tier = ? AND start_s > ? AND start_s < ? AND is_rolled <= ?"
        )
        blocks: list[Block] = []
        with self._lock:
            if (newest := self._open.get(number)) is not None:
                blocks.append(Block.of_samples(newest.times, newest.values).between(start_s, end_s))
            for level, span_s in enumerate(SPANS_S):
                if level > tier:
                    # a gap among the finer blocks stays a gap
                    finer = "SELECT min(start_s) FROM block WHERE series = ? AND tier < ?"
                    starts = [it.times[0] for it in blocks if it.times]
                    starts += filter(None, self._database.read(finer, (number, level))[0])
                    if (first_s := min(starts, default=None)) is not None:
                        end_s = min(end_s, first_s // STEPS_S[level] * STEPS_S[level])
                    if end_s <= start_s:
                        break
                rows = self._database.read(
                    select, (number, level, start_s - span_s, end_s, level >= tier)
                )
                blocks += [
                    unpack(data).between(start_s, end_s)
                    for recorded_s, data in rows
                    if level > 0 or recorded_s != self._opened_s  # else it is open, and taken above
                ]
        return blocks

    def close(self) -> None:
        """Flush the open blocks, and close the file."""
        with self._lock:
            try:
                if self._open:
                    self._close_blocks()
            finally:
                self._database.close()
