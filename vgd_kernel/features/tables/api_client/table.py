"""Converts an API's records to a DataFrame.

Unlike *read table*, it does not infer numbers from strings. A daily load sees few records at a
time, so postal codes would be numbers on one day and text on the next.
"""

import contextlib
from collections.abc import Mapping

import pyarrow as pa

from vgd_kernel.features.tables.api_client.responses import Record
from vgd_kernel.features.tables.empty_lists import blank_table
from vgd_kernel.features.tables.formats.cells import Column
from vgd_kernel.features.tables.formats.columns import type_columns
from vgd_kernel.features.tables.formats.files import typed_frame
from vgd_kernel.features.tables.formats.options import Options, Reading
from vgd_kernel.features.tables.formats.records import cells_of_objects
from vgd_kernel.features.tables.steps.table import no_column

_ISO_TYPES = (pa.date32(), pa.timestamp("us"), pa.timestamp("us", "UTC"))
"""Arrow casts only ISO 8601 to these, and only without a loss. UTC holds in summer and winter."""


def table_of(records: list[Record], types: Mapping[str, str]) -> Reading:
    """Return the table and its warnings; nested objects become columns such as ``user.name``."""
    reading = Reading(guesses={"format": "json"})
    if not records:
        reading.frame = blank_table()
        return reading
    cells = cells_of_objects(records, range(1, len(records) + 1), Options(), Reading())
    names = [column.name for column in cells.columns]
    for name in types:
        if name not in names:  # no error, since an optional field is absent on some days
            reading.warnings.append(str(no_column(name, names, field="types")))
    cells.columns = [each if each.name in types else _with_times(each) for each in cells.columns]
    options = Options(format="json", decimal=".", keeps_types=True, types=types)
    reading.frame = typed_frame(cells, type_columns(cells, options, reading), options, reading)
    return reading


def _with_times(column: Column) -> Column:
    """Convert a column that has only ISO dates or times."""
    if column.texts is None or column.values is not None:
        return column
    first = column.texts.drop_null()[:1]
    if not len(first):
        return column
    for type in _ISO_TYPES:
        with contextlib.suppress(pa.ArrowInvalid):
            first.cast(type)  # a failing cast is slow, because it describes every bad cell
            return Column(column.name, values=column.texts.cast(type))
    return column
