"""Writes a table's dates in a chosen format. It is plain pandas, copied into exported scripts."""

import datetime

import pandas as pd

from vgd_kernel.features.tables.formats.script_writing import cells_of, plain
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import as_objects
from vgd_kernel.features.tables.pandas_helpers.date_formats import format_dates


def with_date_format(frame: pd.DataFrame, format: str) -> pd.DataFrame:
    """Return a table whose dates are text in a format such as ``%d.%m.%Y``."""
    frame = plain(frame)
    for name, column in as_objects(frame).items():
        if column.dtype.kind == "M":
            frame[name] = format_dates(column, format)
        elif column.dtype == object or column.dtype == "category":
            cells, by_zone = cells_of(column), dict[object, list[int]]()
            for at, cell in enumerate(cells):
                if isinstance(cell, datetime.date):
                    by_zone.setdefault(getattr(cell, "tzinfo", None), []).append(at)
            for zone, rows in by_zone.items():
                dates = pd.Series([cells[at] for at in rows], dtype=None if zone else "M8[us]")
                for at, text in zip(rows, format_dates(dates, format), strict=True):
                    cells[at] = text
            if by_zone:
                frame[name] = pd.Series(cells, frame.index, dtype=object)
    return frame
