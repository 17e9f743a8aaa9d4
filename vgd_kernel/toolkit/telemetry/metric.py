"""`Metric`, the data type that declares a Prometheus metric."""

from dataclasses import dataclass
from typing import Literal


@dataclass(frozen=True, slots=True)
class Metric:
    """A Prometheus metric. A feature lists its own in ``metrics.METRICS``.

    Attributes:
        name: Its Prometheus name. The samples of a histogram add a suffix.
        kind: Its Prometheus type. A counter only increases, until it resets to 0.
        unit: The unit, or empty for a plain number.
        labels: The label names. Buckets also have ``le``.
        sentence: The help text.
    """

    name: str
    kind: Literal["counter", "gauge", "histogram"]
    unit: str
    labels: tuple[str, ...]
    sentence: str
