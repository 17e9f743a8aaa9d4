"""The rows that a part of the benchmark yields."""

from __future__ import annotations

import statistics
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Protocol


class Measure(Protocol):
    """A part: a module-level function whose docstring is its text on the results page.

    The first line is the heading, and the paragraphs after it are the method. A last paragraph
    that starts with ``Profile:`` explains a cost, and is shown below the table.
    """

    def __call__(self, repetitions: int, /, *, quick: bool) -> Iterable[Row]:
        """Return the rows, or none if data or programs that the user must provide are missing."""


@dataclass(frozen=True, slots=True)
class Row:
    """One figure of VGD, optionally with the same figure of a peer.

    Attributes:
        name: What was measured.
        unit: The unit of both values. In a comparison, it decides which value is better.
        value: VGD's figure.
        samples: The number of measurements behind each value, without warm-up.
        peer: The program that VGD is compared with, if any.
        peer_value: The peer's figure.
        failure: Why this figure fails the run. It is printed, but not stored.
    """

    name: str
    unit: str
    value: float
    samples: int = 1
    peer: str = ""
    peer_value: float = 0
    failure: str = ""

    def limited_to(self, limit: float) -> Row:
        """Return this row, marked as a failure unless its value is below a limit."""
        if self.value < limit:
            return self
        return replace(self, failure=f"{self.value:g} is not below the limit of {limit:g}")


def middle_of(name: str, unit: str, values: Sequence[float]) -> Row:
    """Return the row of the median."""
    return Row(name, unit, statistics.median(values), len(values))


def worst_of(name: str, unit: str, values: Sequence[float]) -> Row:
    """Return the row of the 95th percentile."""
    position = min(len(values) - 1, round(len(values) * 0.95))
    return Row(name, unit, sorted(values)[position], len(values))


def beside(name: str, unit: str, ours: Sequence[float], peer: str, theirs: Sequence[float]) -> Row:
    """Return the row of VGD's median and a peer's."""
    return Row(name, unit, statistics.median(ours), len(ours), peer, statistics.median(theirs))


def fault_count(name: str, unit: str, count: int, samples: int = 1) -> Row:
    """Return the row of a count that fails the run unless it is zero, such as lost messages."""
    return Row(name, unit, count, samples).limited_to(1)
