"""The histograms and sums of the grid's columns.

A histogram has round edges, because a bar can become a filter in the user's code. A bar holds the
values from its edge up to, but not including, the next one.
"""

from __future__ import annotations

import math
import numbers
from collections.abc import Iterable
from decimal import Context, Decimal, localcontext
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    import pandas as pd

MAX_BARS = 24

_FLOAT_DIGITS = 15
_DECIMAL_DIGITS = 100

_PERIODS_IN_A_DAY = (("s", 1), ("s", 10), ("m", 1), ("m", 10), ("h", 1), ("h", 6))
_PERIODS_OF_DAYS = (
    ("D", 1), ("D", 2), ("D", 7), ("M", 1), ("M", 3), ("Y", 1), ("Y", 5), ("Y", 20), ("Y", 500),
)  # fmt: skip
"""The possible widths of a bar, as a NumPy unit and a multiple of it."""


class Histogram(NamedTuple):
    """The number of values in each bar, and the edges around them. It may have no bars."""

    counts: list[int]
    edges: list[str]


def number_histogram(present: pd.Series[Any]) -> Histogram:
    """Return the histogram of a column's finite numbers."""
    import numpy as np

    is_integer = present.dtype.kind in "iu"
    try:
        values = present.to_numpy() if present.dtype.kind in "iuf" else present.to_numpy(float)
    except OverflowError:
        return Histogram([], [])
    values = values[np.isfinite(values)]
    if not len(values):
        return Histogram([], [])
    low, high = Decimal(str(values.min())), Decimal(str(values.max()))
    width = _round_width((high - low or abs(low) or Decimal(1)) / (MAX_BARS - 2))
    if (values == np.floor(values)).all():
        width = max(width, Decimal(1))
    steps = range(math.floor(low / width), math.floor(high / width) + 2)
    edges = [step * width for step in steps]
    with np.errstate(all="ignore"):
        below = [(values < (int(edge) if is_integer else float(edge))).sum() for edge in edges]
    if below[-1] - below[0] != len(values):  # floats cannot tell such close edges apart
        return Histogram([], [])
    return Histogram(np.diff(below).tolist(), [_number_text(edge) for edge in edges])


def _round_width(least: Decimal) -> Decimal:
    widths = (Decimal(factor).scaleb(least.adjusted()) for factor in (1, 2, 5, 10))
    return next(width for width in widths if width >= least).normalize()


def date_histogram(present: pd.Series[Any]) -> Histogram:
    """Return the histogram of a column's dates, in their local time."""
    import numpy as np
    import pandas as pd

    try:
        moments = pd.DatetimeIndex(present).tz_localize(None).to_numpy()
    except TypeError, ValueError:  # several time zones, or a year that pandas cannot hold
        return Histogram([], [])
    has_times = (moments != moments.astype("datetime64[D]")).any()
    ends = np.array([moments.min(), moments.max()])
    for unit, width in (*(_PERIODS_IN_A_DAY if has_times else ()), *_PERIODS_OF_DAYS):
        period = f"datetime64[{unit}]"
        first, last = ends.astype(period).astype("int64") // width
        if last - first < MAX_BARS:
            counts = np.bincount(moments.astype(period).astype("int64") // width - first)
            edges = (np.arange(first, last + 2) * width).astype(period)
            texts = edges.astype("datetime64[D]" if unit in "DMY" else "datetime64[s]").astype(str)
            return Histogram(counts.tolist(), [text.replace("T", " ") for text in texts])
    return Histogram([], [])


class Sum(NamedTuple):
    """The number of cells that hold a number, and their sum."""

    numbers: int
    text: str


def sum_of(columns: Iterable[pd.Series[Any]]) -> Sum:
    """Add up the numbers in columns without missing values; text and booleans do not count.

    Integers and decimals are exact. Floats are rounded to the digits that they can hold.

    >>> import pandas as pd
    >>> sum_of([pd.Series([100.1, -100]), pd.Series([2**63, "7", True])])
    Sum(numbers=3, text='9223372036854775808.1')
    """
    count, total = 0, Decimal(0)
    with localcontext(Context(prec=_DECIMAL_DIGITS, traps=[])):
        for column in columns:
            exact, floats = _numbers_in(column)
            count += len(exact) + len(floats)
            total += sum(exact) + _float_sum(floats)
        return Sum(count, _number_text(total))


def _numbers_in(column: pd.Series[Any]) -> tuple[list[int | Decimal], list[float]]:
    """Return a column's exact numbers, and its floats."""
    if column.dtype.kind in "iu":
        return column.tolist(), []
    if column.dtype.kind == "f":
        values = column.to_numpy()
        is_narrow = values.dtype.itemsize < 8  # a float32 0.1 is 0.1, as its cell shows
        return [], (values.astype(str).astype(float) if is_narrow else values).tolist()
    exact: list[int | Decimal] = []
    floats = []
    for value in column.tolist():
        if isinstance(value, Decimal):
            exact.append(value)
        elif isinstance(value, numbers.Integral):
            exact += [] if isinstance(value, bool) else [int(value)]
        elif isinstance(value, numbers.Real):
            floats.append(float(value))
    return exact, floats


def _float_sum(floats: list[float]) -> Decimal:
    magnitude = sum(map(abs, floats))
    if not math.isfinite(magnitude):
        return Decimal(sum(floats))
    decimals = _FLOAT_DIGITS - 1 - Decimal(magnitude).adjusted()
    return round(Decimal(math.fsum(floats)), decimals)


def _number_text(number: Decimal) -> str:
    if not number.is_finite():
        return str(float(number))
    if not number:
        return "0"
    return format(number.normalize(), "f" if -20 < number.adjusted() < 40 else "e")
