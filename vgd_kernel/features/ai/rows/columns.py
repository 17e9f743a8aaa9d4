"""Reads the rows of a table, and adds answers to it as typed columns."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.ai.rows.model import Answer, RowSettings
from vgd_kernel.model.errors import FlowError

if TYPE_CHECKING:
    import pandas as pd

type Table = pd.DataFrame | list[Mapping[str, Any]]

MAX_LISTED_COLUMNS = 20

_DTYPES = {"integer": "Int64", "number": "float64", "boolean": "boolean", "date": "datetime64[us]"}


def is_frame(value: Any) -> bool:
    """Return whether a value is a table of pandas, polars or Arrow, without importing them."""
    return hasattr(type(value), "columns")


def is_table(value: Any) -> bool:
    if isinstance(value, list):
        return all(isinstance(row, Mapping) for row in value)
    return is_frame(value)


def table_of(msg: Mapping[str, Any]) -> Table:
    """Return the payload as a table. An object is one row.

    Raises:
        FlowError: It is no table.
    """
    from vgd_kernel.features.tables.steps.frames import table_payload, to_frame

    payload = table_payload(msg)
    if isinstance(payload, Mapping):
        return [payload]
    if not is_table(payload):
        raise FlowError(
            f"This node works row by row, but msg.payload is {payload!r:.40}. Send a table, a list "
            "of objects or one object."
        )
    return payload if isinstance(payload, list) else to_frame(payload)


def column_names(table: Table) -> list[str]:
    if isinstance(table, list):
        return list(dict.fromkeys(name for row in table for name in row))
    return [str(name) for name in table.columns]


def column_error(text: str, table: Table) -> FlowError:
    """Return an error that ends with the table's columns."""
    names = column_names(table)
    ending = ", …" if len(names) > MAX_LISTED_COLUMNS else "."
    return FlowError(f"{text} The columns are {', '.join(names[:MAX_LISTED_COLUMNS])}{ending}")


def check_input_column(table: Table, name: str) -> None:
    """Raise `FlowError` if the table lacks a column. An empty list has no columns to check."""
    names = column_names(table)
    if name not in names and (names or len(table)):
        raise column_error(f'The table has no column "{name}".', table)


def records_of(table: Table, names: Sequence[str]) -> Iterator[dict[str, Any]]:
    """Yield some cells of each row, with None for every kind of missing value."""
    import pandas as pd

    if isinstance(table, list):
        columns = [[row.get(name) for row in table] for name in names]
    else:
        positions = map(column_names(table).index, names)
        columns = [table.iloc[:, position].tolist() for position in positions]
    for cells in zip(*columns, strict=True):
        values = (None if pd.isna(cell) is True else cell for cell in cells)
        yield dict(zip(names, values, strict=True))


def check_new_columns(node: RowSettings, table: Table) -> None:
    """Raise `FlowError` if the node would overwrite a column."""
    field = "prefix" if hasattr(node, "prefix") else "answer_column"
    check_unused(table, node.answer_columns(), node.error_column_name(), f"Set another {field}.")


def check_unused(table: Table, answers: Collection[str], error_column: str, advice: str) -> None:
    """Raise `FlowError` if a new column's name is taken; ``advice`` is for those of the answers."""
    existing = column_names(table)
    for name in answers:
        if name in existing:
            raise FlowError(f'The table already has a column "{name}". {advice}')
    if error_column and error_column in (*existing, *answers):
        raise FlowError(f'There is already a column "{error_column}". Set another error_column.')


def with_answers(node: RowSettings, table: Table, answers: Sequence[Answer]) -> Table:
    """Return a copy of the table with the answer columns and the error column."""
    schemas, error_column = node.answer_columns(), node.error_column_name()
    columns = {
        name: [answer.cells[position] if answer.cells else None for answer in answers]
        for position, name in enumerate(schemas)
    }
    columns[error_column] = [answer.error or None for answer in answers]
    return with_columns(table, columns, {**schemas, error_column: {"type": "string"}})


def with_columns(
    table: Table, columns: Mapping[str, list[Any]], schemas: Mapping[str, Mapping[str, Any]]
) -> Table:
    """Return a table with more columns, typed by their JSON Schemas if they have any."""
    if isinstance(table, list):
        return [
            {**row, **{name: values[number] for name, values in columns.items()}}
            for number, row in enumerate(table)
        ]
    result = table.copy(deep=False)
    for name, values in columns.items():
        result[name] = _typed(values, schemas[name]).array if name in schemas else _inferred(values)
    return result


def _inferred(values: list[Any]) -> Any:
    """Return cells for a new column; pandas would turn integers with gaps into floats."""
    import pandas as pd

    has_gaps = set(map(type, values)) in ({int, type(None)}, {bool, type(None)})
    return pd.array(values) if has_gaps else values


def _typed(values: list[Any], schema: Mapping[str, Any]) -> pd.Series[Any]:
    """Return a column whose type depends on the schema, and not on which rows have failed."""
    import pandas as pd

    kind = "date" if schema.get("format") == "date" else str(schema.get("type"))
    dtype: Any = "str" if kind == "string" else _DTYPES.get(kind, object)
    cells = pd.Series(values, dtype=object)
    try:
        return cells.astype(dtype)
    except OverflowError, TypeError, ValueError:  # such as an integer of more than 64 bits
        return cells
