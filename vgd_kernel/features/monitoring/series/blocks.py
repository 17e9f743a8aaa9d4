"""Compresses and downsamples blocks, each of which holds a time range of one series. No I/O.

At 100,000 samples a second, SQLite uses 39 % of a core with one row per sample, but only 6 % with
one row per five minutes of a series.
"""

import sys
import zlib
from array import array
from bisect import bisect_left
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from operator import mul
from typing import Literal

Statistic = Literal["mean", "min", "max"]


@dataclass(frozen=True, slots=True)
class Block:
    """Samples or buckets in time order; all columns have the same length.

    Attributes:
        times: Seconds since 1970; for a bucket, its start.
        means: The value of a sample, or the mean of a bucket.
        lows: The minimum of each bucket.
        highs: The maximum of each bucket.
        counts: Samples in each bucket; None in a block of samples.
    """

    times: Sequence[float]
    means: Sequence[float]
    lows: Sequence[float]
    highs: Sequence[float]
    counts: Sequence[float] | None = None

    @classmethod
    def of_samples(cls, times: Sequence[float], values: Sequence[float]) -> Block:
        """Return a block of samples, each of which is its own minimum and maximum."""
        return cls(times, values, values, values)

    def column(self, statistic: Statistic) -> Sequence[float]:
        return {"mean": self.means, "min": self.lows, "max": self.highs}[statistic]

    def between(self, start_s: float, end_s: float) -> Block:
        part = slice(bisect_left(self.times, start_s), bisect_left(self.times, end_s))
        counts = None if self.counts is None else self.counts[part]
        return Block(self.times[part], self.means[part], self.lows[part], self.highs[part], counts)


def pack(block: Block, *, is_final: bool = True) -> bytes:
    """Return a block as it is stored: the number of columns, then little-endian doubles.

    One that is soon replaced is not worth compressing.
    """
    columns = [block.times, block.means]
    if block.counts is not None:
        columns += [block.lows, block.highs, block.counts]
    numbers = array("d")
    for column in columns:
        numbers.extend(column)
    if sys.byteorder == "big":
        numbers.byteswap()
    # zlib's usual tables take longer to clear than a block takes to compress
    packer = zlib.compressobj(1 if is_final else 0, wbits=10, memLevel=3)
    return bytes([len(columns)]) + packer.compress(numbers.tobytes()) + packer.flush()


def unpack(data: bytes) -> Block:
    numbers = array("d", zlib.decompress(data[1:]))
    if sys.byteorder == "big":
        numbers.byteswap()
    length = len(numbers) // data[0]
    columns = [numbers[at : at + length] for at in range(0, len(numbers), length)]
    return Block.of_samples(*columns) if len(columns) == 2 else Block(*columns)


def downsample(blocks: Iterable[Block], step_s: float) -> Block:
    """Return buckets at the multiples of a step; blocks may overlap and come in any order."""
    buckets: dict[float, list[float]] = {}
    for block in blocks:
        times, first = block.times, 0
        while first < len(times):
            start_s = times[first] // step_s * step_s
            part = slice(first, bisect_left(times, start_s + step_s, first + 1))
            if block.counts is None:
                total, count = sum(block.means[part]), float(part.stop - first)
            else:
                counts = block.counts[part]
                total, count = sum(map(mul, block.means[part], counts)), sum(counts)
            low, high = min(block.lows[part]), max(block.highs[part])
            if (bucket := buckets.get(start_s)) is not None:
                total, count = total + bucket[0], count + bucket[3]
                low, high = min(low, bucket[1]), max(high, bucket[2])
            buckets[start_s] = [total, low, high, count]
            first = part.stop
    starts = sorted(buckets)
    rows = [buckets[start_s] for start_s in starts]
    return Block(
        starts,
        [row[0] / row[3] for row in rows],
        [row[1] for row in rows],
        [row[2] for row in rows],
        [row[3] for row in rows],
    )
