"""Formats metric samples in Prometheus's text format, version 0.0.4."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable

from vgd_kernel.services.telemetry.metrics import METRICS, metric_of
from vgd_kernel.services.telemetry.snapshot import Sample

CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"

_ESCAPES = str.maketrans({"\\": r"\\", '"': r"\"", "\n": r"\n"})


def expose(samples: Iterable[Sample]) -> bytes:
    """Return the text that Prometheus scrapes; help and types come from the table of metrics."""
    families: defaultdict[str, list[str]] = defaultdict(list)
    for name, labels, value in samples:
        metric = metric_of(name)
        pairs = ",".join(f'{key}="{text.translate(_ESCAPES)}"' for key, text in labels.items())
        series = f"{name}{{{pairs}}}" if pairs else name
        families[metric.name if metric else name].append(f"{series} {_number(value)}\n")
    lines = []
    for name, family in families.items():
        if metric := METRICS.get(name):
            lines.append(f"# HELP {name} {metric.sentence}\n# TYPE {name} {metric.kind}\n")
        lines += family
    return "".join(lines).encode("utf-8", "replace")


def _number(value: float) -> str:
    if math.isfinite(value):
        return repr(value + 0)  # True counts as 1
    return "NaN" if math.isnan(value) else ("+Inf" if value > 0 else "-Inf")
