"""Converts payloads, including tables, to the points that InfluxDB stores."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from vgd_kernel.features.monitoring.influx import series_key
from vgd_kernel.model.errors import MessageError


@dataclass(slots=True)
class Point:
    """One point. ``row`` is its position in a table, from 1, or 0 if it is not from a table."""

    measurement: str
    fields: dict[str, Any]
    tags: dict[str, Any]
    time: Any
    row: int = 0


def points_of(
    payload: Any, measurement: str, time_column: str, tag_columns: Sequence[str]
) -> list[Point]:
    """Return the points of a payload of *influxdb out*.

    Raises:
        MessageError: The payload has another shape, or lacks a column or a time.
    """
    if hasattr(payload, "to_dict") and hasattr(payload, "columns"):  # a DataFrame
        payload, time_column = _rows_of(payload, time_column, tag_columns)
    is_table = _is_rows(payload, time_column or "time")
    pairs = ((row, dict[str, Any]()) for row in payload) if is_table else _pairs_of(payload)
    points = []
    for number, (values, tags) in enumerate(pairs, 1):
        for name in filter(None, (time_column, *tag_columns)):
            if name not in values:
                raise MessageError(
                    f'Row {number} has no column "{name}". Choose one of these: '
                    f"{', '.join(map(str, values))}."
                )
        time = values.get(time_column or "time")
        if time_column and time is None:
            raise MessageError(f'Row {number} has no time in "{time_column}". Fill or remove it.')
        not_fields = (time_column or "time", *tag_columns)
        fields = {name: value for name, value in values.items() if name not in not_fields}
        if "time" in fields:
            raise MessageError('InfluxDB cannot store a field named "time". Rename that column.')
        all_tags = {**tags, **{name: values[name] for name in tag_columns}}
        points.append(Point(measurement, fields, all_tags, time, number if is_table else 0))
    return points


def _rows_of(table: Any, time_column: str, tag_columns: Sequence[str]) -> tuple[list[Any], str]:
    """Return the rows of a DataFrame, with None in empty cells, and the name of its time column."""
    if not time_column and "time" in table.columns:
        time_column = "time"
    table = table.copy(deep=False)
    for level, name in enumerate(table.index.names):
        values = table.index.get_level_values(level)
        if hasattr(values, "to_timestamp"):  # periods
            values = values.to_timestamp()
        if not time_column and values.inferred_type in ("datetime64", "datetime", "date"):
            name = time_column = name or "time"
        if name in (time_column, *tag_columns) and name not in table.columns:
            table[name] = values
    times = [name for name, dtype in table.dtypes.items() if dtype.kind == "M"]
    if not time_column and len(times) == 1:
        time_column = times[0]
    return table.astype(object).where(table.notna(), None).to_dict("records"), time_column


def _is_rows(payload: Any, time_column: str) -> bool:
    """Return whether a payload is a list of row objects, and not ``[fields, tags]``."""
    if not isinstance(payload, list) or not all(isinstance(row, Mapping) for row in payload):
        return False
    return len(payload) != 2 or payload[0].keys() == payload[1].keys() or time_column in payload[1]


def _pairs_of(payload: Any) -> Iterator[tuple[Mapping[str, Any], Mapping[str, Any]]]:
    """Yield the fields and the tags of each point in one of Node-RED's shapes."""
    if not isinstance(payload, list):
        yield payload if isinstance(payload, Mapping) else {"value": payload}, {}
        return
    for point in payload if isinstance(payload[0], list) else [payload]:
        is_pair = isinstance(point, list) and len(point) in (1, 2)
        if not is_pair or not all(isinstance(part, Mapping) for part in point):
            raise MessageError(
                f"Invalid point {point!r:.80}. Send [fields, tags] as two objects, or a list "
                "of such pairs for several points."
            )
        yield point[0], point[1] if len(point) == 2 else {}


def refuse_overwrites(points: Iterable[Point]) -> None:
    """Raise `MessageError` if two rows of a table set the same field of the same point."""
    rows_at: dict[tuple[str, int], list[Point]] = {}
    for point in points:
        if not point.row:
            continue
        earlier = rows_at.setdefault((series_key(point.measurement, point.tags), point.time), [])
        for other in earlier:
            if _filled_fields(other) & _filled_fields(point):
                raise MessageError(
                    f"Rows {other.row} and {point.row} would overwrite each other, because they "
                    "have the same time and tags. Nothing was written. Choose the Time column "
                    "(time_column), or the Tag columns (tag_columns) that tell the rows apart."
                )
        earlier.append(point)


def _filled_fields(point: Point) -> set[str]:
    return {name for name, value in point.fields.items() if value is not None}
