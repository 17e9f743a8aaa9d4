"""Detects text columns, converts cells to text or JSON, and splits cells into rows or columns."""

import datetime
import json
import math
import uuid
from contextlib import suppress
from decimal import Decimal
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.arrow_columns import (
    as_objects,
    from_arrow,
    with_pairs,
)
from vgd_kernel.features.tables.pandas_helpers.gaps import make_table


def is_strings(values: Any) -> bool:
    """Return whether a column has a string dtype."""
    return isinstance(values.dtype, pd.StringDtype)


def may_have_digits(values: Any) -> bool:
    """Return False if Arrow's bytes show that no string has a digit, which spares all patterns."""
    if not isinstance(values.dtype, pd.StringDtype) or values.dtype.storage == "python":
        return True
    for chunk in filter(len, values.array.__arrow_array__().cast("large_string").chunks):
        _, offsets, data = chunk.buffers()
        start, end = np.frombuffer(offsets, "int64", len(chunk) + 1, 8 * chunk.offset)[[0, -1]]
        for at in range(start, end, 2**18):
            block = np.frombuffer(data, "uint8", min(2**18, end - at), at)
            # In UTF-8, the digits of other scripts begin with a byte from D9 on.
            if ((block - ord("0") < 10) | (block >= 0xD9)).any():
                return True
    return False


def for_json(cell: Any) -> Any:
    """Return a cell as a JSON value with all its digits; a time keeps its UTC offset."""
    if isinstance(cell, float) and not math.isfinite(cell):
        return None if math.isnan(cell) else json.dumps(cell)
    if cell is None or isinstance(cell, str | int | float):
        return cell
    if isinstance(cell, dict):
        return {str(key): for_json(item) for key, item in cell.items()}
    if isinstance(cell, list | tuple | set):
        return [for_json(item) for item in cell]
    if type(cell) in (datetime.date, datetime.time):
        return cell.isoformat()
    if isinstance(cell, datetime.date) and not pd.isna(cell):
        unit: Any = "nanoseconds" if getattr(cell, "nanosecond", 0) else "microseconds"
        return pd.Timestamp(cell).isoformat(timespec=unit).replace("+00:00", "Z")
    if isinstance(cell, Decimal | uuid.UUID | pd.Period | pd.Interval | pd.DateOffset):
        return str(spell_cell(cell))
    if isinstance(cell, bytes):
        return cell.decode(errors="backslashreplace")
    if isinstance(cell, np.ndarray) and cell.dtype.kind == "M":
        return for_json(list(pd.Series(cell)))
    if hasattr(cell, "tolist") and cell.dtype.kind not in "mM":
        return for_json(cell.tolist())
    return json.loads(pd.Series([cell]).to_json(orient="records", date_format="iso"))[0]


def spell_cell(cell: Any) -> Any:
    """Return nested cells as JSON, a decimal without an exponent, and other cells as they are."""
    if isinstance(cell, Decimal) and abs(cell.adjusted()) < 100:
        return f"{cell:f}"
    if isinstance(cell, list | dict | np.ndarray):
        return json.dumps(for_json(cell), ensure_ascii=False)
    return cell


def spell_cells(values: Any) -> Any:
    """Return a column as strings, each of which depends on its own value alone.

    pandas would write 1 or 1.0, and a day or its midnight, depending on the other rows.
    """
    if values.dtype.kind == "O" and values.dtype != "category" and not is_strings(values):
        cells = as_objects(values.to_frame()).iloc[:, 0].to_numpy(object, na_value=None)
        values = pd.Series(list(map(spell_cell, cells)), values.index, object, values.name)
    texts = values.astype("string")
    if values.dtype.kind == "f":
        is_whole = ((values == values.round()) & (values.abs() < 2**53)).fillna(False).astype(bool)
        return texts.mask(is_whole, values.where(is_whole).astype("Int64").astype("string"))
    if values.dtype.kind in "Mm":
        zeros = r"(?:\.0+|(\.(?:\d{3})+?)(?:000)+)([-+]|$)"
        texts = texts.str.replace(zeros, r"\1\2", regex=True)
        return texts.str.replace(r" \+?00:00:00$", "", regex=True)
    return texts


def text_by_row(name: str, *columns: Any) -> Any:
    """Apply a text function of formulas to columns; pandas' methods take only constants."""

    def whole(number: float) -> int:
        return int(min(max(number, 0), 2**31))

    tests = {"contains": str.__contains__, "starts_with": str.startswith, "ends_with": str.endswith}
    changes = {
        "left": lambda text, count: text[: whole(count)],
        "right": lambda text, count: text[max(0, len(text) - whole(count)) :],
        "substring": lambda text, start, count: text[whole(start - 1) : whole(start - 1 + count)],
        "replace": lambda text, old, new: text.replace(old, new) if old else text,
    }
    function: Any = tests.get(name) or changes[name]
    if name in tests:
        columns = tuple(each.astype("str").str.lower() for each in columns)
    rows = zip(*(each.to_numpy(object, na_value=None) for each in columns), strict=True)
    cells = pd.Series([None if None in x else function(*x) for x in rows], columns[0].index, object)
    return cells.astype(bool) if name in tests else cells.astype("str")


def plain_keys(data: Any) -> Any:
    """Return a column or table with lists, structs and Arrow's UUIDs as text, for grouping."""
    if isinstance(data, pd.DataFrame):
        return pd.DataFrame({name: plain_keys(each) for name, each in data.items()}, copy=False)
    if data.dtype == "float16":  # which pandas cannot index
        return data.astype("float32")
    return spell_cells(data) if has_parts(data) or "arrow.uuid" in data.dtype.name else data


def has_parts(values: Any) -> bool:
    """Return whether a column has lists or objects, of Arrow or of Python."""
    may_have = values.dtype == object and pd.api.types.infer_dtype(values).startswith("mixed")
    cells = values if may_have else ()
    return is_nested(values) or any(isinstance(x, list | dict | np.ndarray) for x in cells)


def is_nested(values: Any) -> bool:
    """Return whether a column has Arrow's lists, structs or maps."""
    return bool(getattr(getattr(values.dtype, "pyarrow_dtype", None), "num_fields", 0))


def split_rows(table: Any, name: str, cells: Any, separator: str = "") -> Any:
    """Repeat each row for each part of its text, or of its list. An empty cell keeps its row."""
    cells = cells.reset_index(drop=True)
    if is_nested(cells):
        import pyarrow as pa

        lists = pa.chunked_array(pa.array(cells)).combine_chunks()
        if pa.types.is_map(lists.type):
            lists = lists.cast(pa.list_(lists.type.field(0)))
        sizes = lists.value_lengths().fill_null(0).to_numpy()
        sources = np.repeat(np.arange(len(sizes)), np.maximum(sizes, 1))
        rows = table.take(sources).reset_index(drop=True)
        has_item = sizes[sources] > 0
        items = lists.flatten().take(pa.array(has_item.cumsum() - 1, mask=~has_item))
        if items.type.num_fields:  # Arrow 18 cannot convert an empty struct with a required field
            return rows.assign(**{name: pd.arrays.ArrowExtensionArray(items)})
        return rows.assign(**{name: from_arrow(pa.table({"": items}))[""]})

    def items_of(cell: Any) -> Any:  # JSON may have text in one row and a list in the next
        if isinstance(cell, str):
            return [part.strip() for part in cell.split(separator or None)]
        return [cell] if isinstance(cell, dict) else cell

    is_text = cells.dtype != object
    lists = cells.str.split(separator or None, regex=False) if is_text else cells.map(items_of)
    parts = lists.explode()
    rows = table.take(parts.index).reset_index(drop=True)
    if is_text:
        rows[name] = parts.astype("str").str.strip().array
    else:
        rows[name] = make_table({name: list(parts.to_numpy(object, na_value=None))})[name]
    return rows


def _fields_of(column: Any, keys: Any) -> Any:
    """Return a table of some fields of objects, or of all that occur."""
    import pyarrow as pa
    from pyarrow import compute

    repeated = f'a cell of column "{column.name}" repeats a key, so split it into rows instead'
    if column.dtype.name.startswith("struct"):
        fields = from_arrow(pa.table({"": pa.array(column)}).flatten())
        fields = fields.rename(columns=lambda name: name[1:])
        if missing := [key for key in keys if key not in fields]:
            raise ValueError(f'column "{column.name}" has no field "{missing[0]}"')
        return fields[keys] if keys else fields
    if column.dtype.name.startswith("map"):
        maps = pa.chunked_array(pa.array(column)).combine_chunks()
        own = maps.cast(pa.list_(maps.type.field(0))).flatten().field(0)
        rows = np.repeat(np.arange(len(maps)), np.diff(maps.offsets) * np.array(maps.is_valid()))
        if pd.DataFrame({"row": rows, "key": own.to_pandas()}).duplicated().any():
            raise ValueError(repeated)
        chosen = pa.array(keys).cast(own.type) if keys else own.unique()
        return from_arrow(pa.table({str(x): compute.map_lookup(maps, x, "last") for x in chosen}))
    cells = column.to_numpy(object, na_value=None)
    if is_strings(column):
        with suppress(ValueError):
            cells = [json.loads(cell or "null") for cell in cells]
    objects = []
    for cell in cells:
        if cell is None:
            pairs = []
        elif isinstance(cell, dict):
            pairs = [*cell.items()]
        else:
            pairs = with_pairs(cell)
        if type(pairs) is not list or any(type(x) is not tuple or len(x) != 2 for x in pairs):
            raise ValueError(f'column "{column.name}" has other values than objects')
        objects.append({str(key): value for key, value in pairs})
        if len(objects[-1]) < len(pairs):
            raise ValueError(repeated)
    names = keys or dict.fromkeys(key for each in objects for key in each)
    return make_table({name: [each.get(name) for each in objects] for name in names})


def split_fields(table: Any, name: str, prefix: str, keys: Any = ()) -> Any:
    """Add a column for each field of objects; their own is removed if it has the prefix's name."""
    fields = _fields_of(table[name], list(dict.fromkeys(keys))).add_prefix(f"{prefix}.")
    if taken := [*table.columns.intersection(fields.columns)]:
        raise ValueError(f'there already is a column "{taken[0]}"')
    table = table.drop(columns=name) if name == prefix else table
    return table.assign(**{key: each.set_axis(table.index) for key, each in fields.items()})


__all__ = (
    "has_parts",
    "is_nested",
    "is_strings",
    "may_have_digits",
    "plain_keys",
    "spell_cells",
    "split_fields",
    "split_rows",
    "text_by_row",
)
