"""Finds a time zone in which timestamps show the local times that their file has."""

from __future__ import annotations

from typing import Any

import pandas as pd

from vgd_kernel.features.tables.nodes._helpers.times import zone_of

MIXED_ZONES = (
    "has UTC offsets of several time zones, so its times were converted to UTC and may fall on "
    'other days. Choose a zone with "dates and text", or set the column type to text'
)
"""A warning, to follow the column's name."""


def align_zones(frames: list[pd.DataFrame]) -> list[str]:
    """Give files with different UTC offsets one zone; return columns that fell back to UTC."""
    zoned: dict[str, dict[int, pd.Series[Any]]] = {}
    for at, frame in enumerate(frames):
        for name, dtype in frame.dtypes.items():
            if isinstance(dtype, pd.DatetimeTZDtype):
                zoned.setdefault(str(name), {})[at] = frame[name]
    without_zone = []
    for name, columns in zoned.items():
        if len({str(column.dt.tz) for column in columns.values()}) > 1:
            moments = pd.concat(
                [c.dt.tz_convert("UTC") for c in columns.values()], ignore_index=True
            )
            local = pd.concat([c.dt.tz_localize(None) for c in columns.values()], ignore_index=True)
            zone = zone_of(moments, local)
            without_zone += [] if zone else [name]
            for at, column in columns.items():
                frames[at] = frames[at].copy(deep=False)
                frames[at][name] = column.dt.tz_convert(zone or "UTC")
    return without_zone
