"""Converts tables between Arrow and pandas, and Arrow-backed columns to and from Python objects.

A column stays Arrow-backed if NumPy has no exact type for it. A table of Python objects records the
former types in its ``attrs``, so that they can be restored.

The table also records whether its time zone was guessed from UTC offsets.
"""

import datetime
import json
import re
from decimal import Decimal
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.decimals import cast_checked

ARROW_TYPES = "arrow_types"
STRING_TYPES = "string_types"
"""The key in ``attrs`` for JSON with Arrow's types of strings, category codes and empty floats.

It also has the time zones that were guessed from UTC offsets, and the `column_notes`.
"""

STORED_NAN = np.array(0x7FFC << 48).view("float64").item()
"""A NaN that a file had as a value. As in R, only its bits differ from those of an empty cell."""


_INFINITE_DAYS = {"infinity": 2**31 - 1, "-infinity": 1 - 2**31}  # as in DuckDB
PLAIN_TYPES = {
    "string_view": "large_string",
    "binary_view": "large_binary",
    "extension<arrow.bool8>": "bool",
    "extension<arrow.json>": "string",
}


def is_held(kind: Any) -> bool:
    """Return whether a column of an Arrow type has that type in pandas too."""
    names = r"decimal|date|time\d|null|(\w+_)?(binary|list)|struct|map|extension<arrow.uuid"
    return bool(re.match(names, str(kind)))


def held_columns(frame: Any) -> dict[int, Any]:
    """Return the Arrow types that `is_held` accepts, by the position of their column."""
    kinds = (getattr(dtype, "pyarrow_dtype", "") for dtype in frame.dtypes)
    return {at: kind for at, kind in enumerate(kinds) if is_held(kind)}


def from_arrow(table: Any) -> Any:
    """Convert an Arrow table without changing a value, or a type that pandas can work with."""
    for at, field in enumerate(table.schema):
        if plain := PLAIN_TYPES.get(str(field.type)):
            table = table.set_column(at, field.name, table[at].cast(plain))
    held = {kind: pd.ArrowDtype(kind) for kind in table.schema.types if is_held(kind)}
    frame = table.to_pandas(use_threads=len(table) > 50_000, types_mapper=held.get)
    notes = {}
    for name, cells in zip(table.column_names, table.columns, strict=True):
        kind = str(cells.type)
        if cells.null_count and name in frame and re.fullmatch(r"u?int\d+|bool", kind):
            nullable = kind.replace("u", "U").replace("i", "I").replace("bool", "boolean")
            types = {cells.type: pd.api.types.pandas_dtype(nullable)}
            frame[name] = cells.to_pandas(types_mapper=types.get).array
        elif name in frame and frame[name].dtype.name in ("float32", "float64"):
            is_nan = frame[name].isna().to_numpy()
            if is_nan.sum() > cells.null_count:
                is_stored = is_nan & np.array(cells.is_valid())
                frame[name] = np.where(is_stored, STORED_NAN, frame[name].to_numpy())
        if cells.type in _string_types() or (kind == "double" and cells.null_count == len(cells)):
            notes[name] = kind
        elif kind.startswith("dictionary"):
            notes[name] = str(cells.type.index_type)
    if notes:
        frame.attrs[STRING_TYPES] = json.dumps(notes)
    return frame


def _string_types() -> Any:
    import pyarrow as pa

    return pa.string(), pa.large_string()


def with_string_types(frame: Any, sources: Any) -> Any:
    """Return a table after noting the string types of the tables that it was made from."""
    notes = [json.loads(text) for each in sources if (text := each.attrs.get(STRING_TYPES))]
    if notes:
        own = json.loads(frame.attrs.get(STRING_TYPES, "{}"))
        notes.append({key: note for key, note in own.items() if key.startswith("unscaled ")})
        frame.attrs[STRING_TYPES] = json.dumps({k: x[k] for x in reversed(notes) for k in x})
    return frame


def column_notes(frame: Any, topic: str, kinds: str) -> dict[str, str]:
    """Return the notes on a topic, of the columns that still have one of NumPy's kinds."""
    notes = json.loads(frame.attrs.get(STRING_TYPES, "{}"))
    own = {key.partition(" ")[2]: x for key, x in notes.items() if key.startswith(f"{topic} ")}
    names = {name for name, dtype in frame.dtypes.items() if dtype.kind in kinds} if own else ()
    return {name: note for name, note in own.items() if name in names}


def note_columns(frame: Any, topic: str, by_name: dict[str, str]) -> Any:
    """Return a table after adding to its `column_notes`."""
    if by_name:
        notes = json.loads(frame.attrs.get(STRING_TYPES, "{}"))
        notes |= {f"{topic} {name}": note for name, note in by_name.items()}
        frame.attrs[STRING_TYPES] = json.dumps(notes)
    return frame


def note_unscaled(frame: Any, name: str) -> Any:
    """Return a table after noting a column of calculated decimals that have no fixed scale."""
    return note_columns(frame, "unscaled", {name: "decimal"})


def is_unscaled(frame: Any, name: Any) -> bool:
    """Return whether a column of `note_unscaled` still has decimals, or no values."""
    is_noted = f"unscaled {name}" in json.loads(frame.attrs.get(STRING_TYPES, "{}"))
    if not (is_noted and frame[name].dtype == object):
        return False
    return not frame[name].count() or pd.api.types.infer_dtype(frame[name]) == "decimal"


def has_source_type(frame: Any, name: Any) -> bool:
    """Return whether a column without values has a declared type, and not just a default one."""
    is_noted = name in json.loads(frame.attrs.get(STRING_TYPES, "{}"))
    return is_noted or bool(re.search(r"float32|category|\[pyarrow]", frame[name].dtype.name))


def stored_nans(column: Any) -> Any:
    """Return a mask of the cells that are `STORED_NAN`, or None if there is none."""
    if column.dtype.name not in ("float32", "float64"):
        return None
    bits = f"u{column.dtype.itemsize}"
    mask = column.to_numpy().view(bits) == np.array(STORED_NAN, column.dtype).view(bits)
    return mask if mask.any() else None


def offsets_as_text(cells: Any) -> list[Any]:
    """Return Python objects with their times as text; [] unless Arrow would change one.

    It drops the UTC offsets of times of day, and takes a timestamp without a zone for UTC if others
    have one.
    """
    import pyarrow as pa

    try:
        kind = str(pa.infer_type(cells, from_pandas=True))
    except pa.ArrowException, TypeError, OverflowError:  # the conversion will report it
        return []
    if kind.startswith("timestamp"):
        moments = [cell if cell is not pd.NaT and hasattr(cell, "hour") else None for cell in cells]
        is_mixed = len({each.tzinfo is None for each in moments if each}) > 1
        return [each and str(each) for each in moments] if is_mixed else []
    if "time64" not in kind:
        return []
    zones = []

    def spelled(cell: Any) -> Any:
        if isinstance(cell, dict):
            return {key: spelled(item) for key, item in cell.items()}
        if isinstance(cell, list | tuple | np.ndarray):
            return [spelled(item) for item in cell]
        if isinstance(cell, datetime.time):
            zones.append(cell.tzinfo)
            is_named = cell.tzinfo and cell.utcoffset() is None  # without a date, it has no offset
            return f"{cell} {cell.tzinfo}" if is_named else cell.isoformat()
        return cell

    texts = [spelled(cell) for cell in cells]
    return texts if any(zones) else []


def zoned_times(frame: Any) -> dict[Any, Any]:
    """Return the columns that `offsets_as_text` changes, in their new form."""
    columns = {}
    for name, column in frame.items():
        is_objects = getattr(column.dtype, "categories", column).dtype == object
        if is_objects and (texts := offsets_as_text(column.to_numpy(object))):
            columns[name] = pd.Series(texts, frame.index)
    return columns


def mixes_booleans(cells: Any) -> bool:
    """Return whether Python objects have booleans among numbers, which Arrow takes for 1 and 0."""
    kinds = set(map(type, cells))
    if kinds & {bool, np.bool_} and any(
        isinstance(cell, float | np.floating) and not np.isnan(cell) for cell in cells
    ):
        return True
    if not any(issubclass(kind, dict | list | tuple | np.ndarray) for kind in kinds):
        return False
    fields: dict[Any, list[Any]] = {}
    for cell in cells:
        if isinstance(cell, dict):
            for name, item in cell.items():
                fields.setdefault(name, []).append(item)
        elif isinstance(cell, np.ndarray) and cell.dtype != object:
            fields.setdefault(None, []).extend(cell.flat[:1])
        elif isinstance(cell, list | tuple | np.ndarray):
            fields.setdefault(None, []).extend(cell)
    return any(map(mixes_booleans, fields.values()))


def _widened(kind: Any) -> Any:
    """Return an inferred type with the largest precision for all of its decimals."""
    import pyarrow as pa

    if pa.types.is_struct(kind):
        return pa.struct([field.with_type(_widened(field.type)) for field in kind])
    if pa.types.is_list(kind):
        return pa.list_(_widened(kind.value_type))
    return pa.decimal128(38, kind.scale) if pa.types.is_decimal128(kind) else kind


def _with_usual_scale(decimals: Any) -> Any:
    """Return decimals with 18 places, as Spark infers them, unless that would change a value."""
    import pyarrow as pa

    try:
        return cast_checked(decimals, pa.decimal128(38, 18))
    except pa.ArrowInvalid:
        return decimals.cast(_widened(decimals.type))


def _type_with_maps(cells: list[Any]) -> Any:
    """Infer an Arrow type; lists of pairs are maps where they fit no type of list."""
    import pyarrow as pa

    try:
        return _widened(pa.array(cells, from_pandas=True).type)
    except pa.ArrowInvalid, pa.ArrowTypeError:
        cells = [cell for cell in cells if pd.isna(cell) is not True]
        if all(isinstance(cell, dict) for cell in cells):
            names = dict.fromkeys(name for cell in cells for name in cell)
            return pa.struct({x: _type_with_maps([c.get(x) for c in cells]) for x in names})
        if not all(isinstance(cell, list | np.ndarray) for cell in cells):
            raise
    items = [item for cell in cells for item in cell]
    if all(isinstance(item, tuple) and len(item) == 2 for item in items):
        return pa.map_(*(_type_with_maps(list(side)) for side in zip(*items, strict=True)))
    return pa.list_(_type_with_maps(items))


def with_pairs(cell: Any) -> Any:
    """Return a map as Arrow takes it, if JSON has made lists of its pairs."""
    if type(cell) is list and all(type(x) is list and len(x) == 2 for x in cell):
        keys = {key for key, _ in cell if isinstance(key, str | int)}
        return list(map(tuple, cell)) if len(keys) == len(cell) else cell
    return cell


def as_maps(column: Any) -> Any:
    """Return Python objects as an Arrow array if they have maps, or else None.

    Operations such as ``merge`` drop the ``attrs`` in which `as_objects` notes the type.
    """
    import pyarrow as pa

    try:
        kind = _type_with_maps(cells := list(map(with_pairs, column)))
        return pa.array(cells, kind, from_pandas=True) if "map<" in str(kind) else None
    except pa.ArrowException, TypeError, OverflowError:
        return None


def to_arrow(frame: Any, schema: Any = None) -> Any:
    """Return the Arrow table to be written; no type depends on the size of the values."""
    import pyarrow as pa

    original, frame = frame, frame.copy(deep=False)
    for name, texts in zoned_times(frame).items():
        frame[name] = texts
    frame.attrs.pop(ARROW_TYPES, None)
    notes = json.loads(frame.attrs.pop(STRING_TYPES, "{}"))
    strings = {name: kind for name, kind in notes.items() if "string" in kind}
    table = _from_pandas(frame, schema)
    for at, field in enumerate(table.schema):
        column = frame.iloc[:, at]
        is_inferred_date = schema is None and column.dtype == object and field.type == pa.date32()
        if f"unscaled {field.name}" in notes and is_unscaled(original, field.name):
            cells = _with_usual_scale(table[at])
        elif "decimal128" in str(field.type) and column.dtype == object:
            cells = table[at].cast(_widened(field.type))
        elif is_inferred_date and any(hasattr(cell, "hour") for cell in column.dropna()):
            cells = pa.array(pd.to_datetime(column, utc=True).dt.tz_localize(None))
        elif pa.types.is_dictionary(field.type) and schema is None:
            cells = _with_stable_codes(table[at], column, notes.get(field.name, ""))
        elif "not null" in str(field.type) and table[at].null_count:  # whose fields are null too
            cells = pa.array(table[at].to_pylist(), field.type)
        elif (is_stored := stored_nans(column)) is not None:
            cells = pa.array(column.to_numpy(), mask=column.isna().to_numpy() & ~is_stored)
        elif field.name in strings and field.type == pa.null() and column.dtype == object:
            cells = pa.nulls(len(table), strings[field.name])
        elif field.name in strings and field.type in _string_types() and table[at].nbytes < 2**31:
            cells = table[at].cast(strings[field.name])
        else:
            continue
        table = table.set_column(at, field.with_type(cells.type), cells)
    notes = table.schema.pandas_metadata
    for at in held_columns(frame):  # pandas cannot parse the names of these dtypes
        notes["columns"][at]["numpy_type"] = "object"
    return table.replace_schema_metadata({**table.schema.metadata, b"pandas": json.dumps(notes)})


def _from_pandas(frame: Any, schema: Any) -> Any:
    """Convert a table to Arrow; if that fails, turn its object columns into maps in place."""
    import pyarrow as pa

    try:
        return pa.Table.from_pandas(frame, schema, preserve_index=False)
    except pa.ArrowInvalid, pa.ArrowTypeError:
        for at in (at for at, dtype in enumerate(frame.dtypes) if dtype == "object"):
            if (maps := as_maps(frame.iloc[:, at])) is not None:
                frame.isetitem(at, pd.arrays.ArrowExtensionArray(maps))
        return pa.Table.from_pandas(frame, schema, preserve_index=False)


def _with_stable_codes(cells: Any, column: Any, noted: str) -> Any:
    """Return categories with codes of the noted type or int32; pandas chooses the narrowest."""
    import pyarrow as pa

    codes = pa.type_for_alias(noted if "int" in noted else "int32")
    codes = max(codes, cells.type.index_type, key=lambda kind: kind.bit_width)
    labels = cells.type.value_type
    if labels == pa.null():
        return pa.nulls(len(cells), pa.dictionary(codes, pa.string(), column.cat.ordered))
    if noted and labels == pa.large_string():
        labels = pa.string()
    return cells.cast(pa.dictionary(codes, labels, cells.type.ordered))


def has_far_dates(array: Any) -> bool:
    """Return whether an Arrow array has dates outside Python's years 1 to 9999."""
    if str(array.type) != "date32[day]":
        return False
    days = array.cast("int32").fill_null(0).to_numpy()
    return bool(days.min(initial=0) < -719_162 or days.max(initial=0) > 2_932_896)


def _with_list_nans(array: Any, *, marks: bool) -> Any:
    """Mark the NaNs in lists as `STORED_NAN`, or turn those without a mark into nulls.

    NumPy has NaN for the nulls in a list too.
    """
    import pyarrow as pa

    kind = array.type
    if not re.search(r"list<.*: (float|double)", str(kind)) or not len(array):
        return array
    array = pa.concat_arrays(getattr(array, "chunks", [array]))
    if pa.types.is_struct(kind):
        fields = [_with_list_nans(array.field(at), marks=marks) for at in range(kind.num_fields)]
        return pa.StructArray.from_arrays(fields, fields=list(kind), mask=array.is_null())
    if not (pa.types.is_list(kind) or pa.types.is_large_list(kind)):
        return array
    items = _with_list_nans(array.values, marks=marks)
    if str(items.type) in ("float", "double"):
        numbers = items.to_numpy(zero_copy_only=False)
        if marks:
            numbers, is_null = np.where(np.isnan(numbers), STORED_NAN, numbers), items.is_null()
        else:
            is_null, is_stored = np.isnan(numbers), stored_nans(pd.Series(numbers))
            is_null = is_null if is_stored is None else is_null & ~is_stored
        items = pa.array(numbers, items.type, mask=np.array(is_null))
    return type(array).from_arrays(array.offsets, items, kind, mask=array.is_null())


def object_cells(array: Any) -> Any:
    """Return an Arrow array as Python objects; nested integers stay exact beside nulls."""
    array = _with_list_nans(array, marks=True)
    if has_far_dates(array):
        words = {None: None} | {day: word for word, day in _INFINITE_DAYS.items()}
        days = array.cast("int32").to_pylist()
        return np.array([words.get(x, str(np.datetime64(x, "D"))) for x in days], object)
    if (
        str(array.type) == "time64[ns]"
        and (array.cast("int64").fill_null(0).to_numpy() % 1000).any()
    ):
        return np.array(array.cast("string"), object)  # Python's times have no nanoseconds
    if not re.search(r"arrow.uuid|<.*(tz=|extension<)|(struct|map)<.*\[ns", str(array.type)):
        return array.to_pandas(integer_object_nulls=True).to_numpy(dtype=object, copy=True)

    def with_arrays(cell: Any) -> Any:
        if isinstance(cell, dict):
            return {key: with_arrays(item) for key, item in cell.items()}
        if isinstance(cell, list):
            return np.fromiter(map(with_arrays, cell), object, len(cell))
        return pd.Timestamp(cell) if getattr(cell, "tzinfo", None) else cell

    return with_arrays(array.to_pylist())  # to_pandas() drops zones, and has nanoseconds as numbers


def as_objects(frame: Any) -> Any:
    """Return a table with Decimals, dates, arrays, dicts and None instead of Arrow's types."""
    result, held = frame.copy(deep=False), held_columns(frame)
    if not held:
        return frame
    import pyarrow as pa

    for at in held:
        cells = object_cells(pa.array(frame.iloc[:, at]))
        result.isetitem(at, pd.Series(cells, frame.index, dtype=object))
    return noting_types(result, {str(frame.columns[at]): kind for at, kind in held.items()})


def noting_types(frame: Any, kinds: dict[str, Any]) -> Any:
    """Return a table after noting the Arrow types that `as_declared` and `to_arrow` restore."""
    import pyarrow as pa

    if held := {name: kind for name, kind in kinds.items() if is_held(kind)}:
        frame.attrs[ARROW_TYPES] = pa.schema(held).serialize().to_pybytes().hex()
    return frame


def _with_uuid_bytes(cell: Any) -> Any:
    if isinstance(cell, dict):
        return {key: _with_uuid_bytes(item) for key, item in cell.items()}
    if isinstance(cell, list | np.ndarray):
        return [_with_uuid_bytes(item) for item in cell]
    return getattr(cell, "bytes", cell)


def _storage_type(kind: Any) -> Any:
    import pyarrow as pa

    if pa.types.is_struct(kind):
        return pa.struct([field.with_type(_storage_type(field.type)) for field in kind])
    if "list" in str(kind).partition("<")[0]:
        return pa.list_(_storage_type(kind.value_type))
    return getattr(kind, "storage_type", kind)


def uuid_array(cells: Any, kind: Any) -> Any:
    """Return Python objects in an Arrow type with UUIDs, for which Arrow takes only bytes."""
    import pyarrow as pa

    return pa.array(map(_with_uuid_bytes, cells), _storage_type(kind)).cast(kind)


def _outline(cell: Any, takes_lists: bool) -> Any:
    """Return a nested cell in a form whose ``repr`` shows what a conversion to Arrow changes."""
    if cell is None or type(cell) in (str, int, float):
        return cell
    if type(cell) is dict:
        return {key: _outline(item, takes_lists) for key, item in cell.items()}
    if type(cell) in (list, tuple):
        items = [_outline(item, takes_lists) for item in cell]
        return items if takes_lists else type(cell)(items)
    if isinstance(cell, np.ndarray | np.generic):
        items = _outline(cell.tolist(), takes_lists) if cell.dtype == object else cell.tolist()
        return items if takes_lists else (cell.dtype.str, items)
    return ... if type(cell) is Decimal else cell  # Arrow refuses to round it


def _in_type(column: Any, kind: Any, *, takes_lists: bool = False) -> Any:
    """Return a column of Python objects in an Arrow type, or None if that changes a value."""
    import pyarrow as pa

    cells = column.to_numpy(na_value=None)
    try:
        if str(kind) == "time64[ns]" and pd.api.types.infer_dtype(cells) == "string":
            array = pa.array(pd.to_timedelta(cells).as_unit("ns")).view(kind)
        elif kind == pa.date32() and pd.api.types.infer_dtype(cells) == "string":
            days = np.array([_INFINITE_DAYS.get(cell, cell) for cell in cells], "M8[D]")
            array = pa.array(days.astype("int32"), mask=np.isnat(days)).view(kind)
        elif "extension<arrow.uuid>" in str(kind):
            array = uuid_array(cells, kind)
        else:
            array = _with_list_nans(pa.array(cells, kind), marks=False)
    except pa.ArrowException, TypeError, ValueError, OverflowError:
        return None
    before, after = cells.tolist(), object_cells(array).tolist()
    if kind.num_fields:
        before, after = ([repr(_outline(x, takes_lists)) for x in own] for own in (before, after))
    return pd.arrays.ArrowExtensionArray(array) if before == after else None


def _noted_schema(text: str) -> Any:
    import pyarrow as pa

    return pa.ipc.read_schema(pa.py_buffer(bytes.fromhex(text)))


def _with_one_number_type(frame: Any) -> Any:
    """Convert the other numbers among Decimals, such as the 0 of ``sum([])``, to Decimals."""
    for at in (at for at, dtype in enumerate(frame.dtypes) if dtype.name == "object"):
        if not pd.api.types.infer_dtype(column := frame.iloc[:, at]).startswith("mixed"):
            continue
        kinds = set(map(type, cells := column.to_numpy(na_value=None)))
        if Decimal in kinds and kinds <= {Decimal, int, float, np.int64, np.float64, type(None)}:
            frame = frame.copy(deep=False)
            frame.isetitem(at, np.array([x if x is None else Decimal(str(x)) for x in cells]))
    return frame


def as_declared(frame: Any, *sources: Any) -> Any:
    """Undo `as_objects`, of a table or its sources, where the values still fit exactly.

    Python's lists stay until `as_stored`, because later Python nodes would get arrays for them.
    """
    frame = _with_one_number_type(frame)
    notes = [text for each in sources or [frame] if (text := each.attrs.get(ARROW_TYPES))]
    if not notes or not frame.columns.is_unique:
        return frame
    result = frame.copy(deep=False)
    result.attrs.pop(ARROW_TYPES, None)
    for note, field in ((text, each) for text in notes for each in _noted_schema(text)):
        if field.name not in result.columns or result[field.name].dtype != object:
            continue
        if (cells := _in_type(frame[field.name], field.type)) is not None:
            result[field.name] = cells
        elif field.type.num_fields:
            note_columns(result, "nested", {field.name: note})
    return result


def as_stored(frame: Any) -> Any:
    """Like `as_declared`, for a file or a database: lists that Python has rebuilt fit too."""
    frame = as_declared(frame)
    for name, note in column_notes(frame, "nested", "O").items():
        if frame.columns.is_unique and frame[name].dtype == object:
            cells = _in_type(frame[name], _noted_schema(note).field(name).type, takes_lists=True)
            frame = frame if cells is None else frame.assign(**{name: cells})
    return frame


__all__ = (
    "as_declared",
    "as_objects",
    "has_source_type",
    "held_columns",
    "note_unscaled",
    "with_string_types",
)
