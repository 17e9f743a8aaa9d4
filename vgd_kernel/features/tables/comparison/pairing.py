"""Finds the partner of each row in another table.

The rows of both tables are numbered in one sequence, those of the earlier table first. Equal rows
are paired first, then rows that are equal within the tolerance, and then rows with the same key in
their order. So a key that occurs several times gives no more changes than necessary. If a tolerance
leaves rows without a partner, a second attempt begins with the rows at the same positions.
"""

from collections.abc import Iterable, Sequence

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.comparison.cells import Cells, Floats, Integers, Mask, are_close


class Pairing:
    """The pairs that have been found so far.

    Attributes:
        partners: The partner of each row, or -1.
    """

    def __init__(self, before_count: int, after_count: int) -> None:
        self._before_count = before_count
        self.partners: Integers = np.full(before_count + after_count, -1)

    @property
    def unpaired_count(self) -> int:
        """The number of rows without a partner, in both tables."""
        return len(self._remaining())

    def pair_by_position(self, columns: Sequence[Cells], tolerance: float) -> None:
        """Pair each row with the one at its position, if they agree. No row may have a partner."""
        after_count = len(self.partners) - self._before_count
        rows = np.arange(min(self._before_count, after_count))
        for column in columns:
            rows = rows[~column.differ(rows, rows + self._before_count, tolerance)]
        self._add(rows, rows + self._before_count)

    def pair_equal(self, columns: Sequence[Cells]) -> None:
        """Pair the remaining rows that are equal in some columns: the first with the first."""
        rows = self._remaining()
        groups = _groups((column.codes[rows] for column in columns), len(rows))
        is_after = rows >= self._before_count
        if _has_repeats(groups, is_after):
            occurrences = pd.Series(rows).groupby(groups * 2 + is_after, sort=False).cumcount()
            groups = _groups([groups, np.asarray(occurrences, dtype=np.intp)], len(rows))
        earlier_rows = np.full(len(rows), -1)
        earlier_rows[groups[~is_after]] = rows[~is_after]
        matches = earlier_rows[groups[is_after]]
        has_match = matches >= 0
        self._add(matches[has_match], rows[is_after][has_match])

    def has_repeats(self, columns: Sequence[Cells]) -> bool:
        """Return whether remaining rows of the same table are equal in some columns."""
        rows = self._remaining()
        groups = _groups((column.codes[rows] for column in columns), len(rows))
        return _has_repeats(groups, rows >= self._before_count)

    def pair_close(self, columns: Sequence[Cells], tolerance: float) -> None:
        """Pair the remaining rows whose numbers are close, and whose other cells are equal."""
        rows = self._remaining()
        numbers = [column.numbers[rows] for column in columns if column.numbers is not None]
        if not numbers:
            return
        codes = [column.codes[rows] for column in columns if column.numbers is None]
        codes += [_clusters(values, tolerance) for values in numbers]
        groups = _groups(codes, len(rows))
        # empty and infinite numbers are in clusters of their own, so any number can stand for them
        points = np.nan_to_num(np.column_stack(numbers), nan=0, posinf=0, neginf=0)
        order = np.lexsort([*points.T[::-1], groups])
        is_after = rows[order] >= self._before_count
        before, after = order[~is_after], order[is_after]
        limits = tolerance + np.spacing(np.abs(points))
        first, second = _merge(
            np.column_stack([groups, points])[before].tolist(),
            np.column_stack([groups, points])[after].tolist(),
            np.column_stack([np.zeros(len(rows)), limits])[before].tolist(),
        )
        self._add(rows[before[first]], rows[after[second]])

    def _remaining(self) -> Integers:
        return np.flatnonzero(self.partners < 0)

    def _add(self, before: Integers, after: Integers) -> None:
        self.partners[before] = after
        self.partners[after] = before


def _groups(columns: Iterable[Integers], count: int) -> Integers:
    """Return a number below `count` for each row, the same for rows that have the same codes."""
    groups = np.zeros(count, dtype=np.intp)
    for codes in columns:
        width = int(codes.max(initial=0)) + 2  # codes start at -1
        groups = groups * width + codes + 1
        if groups.max(initial=0) >= count:
            groups = pd.factorize(groups)[0]
    return groups


def _has_repeats(groups: Integers, is_after: Mask) -> bool:
    return bool(np.bincount(groups * 2 + is_after).max(initial=0) > 1)


def _clusters(numbers: Floats, tolerance: float) -> Integers:
    """Return a code for each number, such that close numbers have the same one."""
    distinct, places = np.unique(numbers, return_inverse=True)
    starts_cluster = ~are_close(distinct[:-1], distinct[1:], tolerance)
    codes: Integers = np.concatenate([[0], starts_cluster.cumsum()])[places]
    return codes


def _merge(
    before: list[list[float]], after: list[list[float]], limits: list[list[float]]
) -> tuple[list[int], list[int]]:
    """Return the positions of close points in two sorted lists; `limits` belongs to the first."""
    first_positions, second_positions = [], []
    first = second = 0
    while first < len(before) and second < len(after):
        coordinates = zip(before[first], after[second], limits[first], strict=True)
        if all(abs(old - new) <= limit for old, new, limit in coordinates):
            first_positions.append(first)
            second_positions.append(second)
            first += 1
            second += 1
        elif before[first] < after[second]:
            first += 1
        else:
            second += 1
    return first_positions, second_positions
