"""The declaration of a Prometheus metric."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal


@dataclass(frozen=True, slots=True)
class Metric:
    """A row of the table of metrics; a feature lists its own in ``metrics.METRICS``.

    Attributes:
        name: As Prometheus knows it; the samples of a histogram add a suffix.
        kind: A counter only grows until it starts again at 0.
        unit: Empty for a plain number.
        labels: Names of its labels; buckets also have ``le``.
        sentence: What it is.
    """

    name: str
    kind: Literal["counter", "gauge", "histogram"]
    unit: str
    labels: tuple[str, ...]
    sentence: str
