"""Splits pandas tables into serializable columns, and rebuilds them.

Neither pandas nor Dask depends on pyarrow, so tables are sent as column arrays unless both sides
have it. If they do, most columns are sent as an Arrow IPC stream (`arrow`).
"""

from collections.abc import Callable
from typing import Any

from vgd_kernel.toolkit.units.times import zone_name


def column_apart(series: Any) -> list[Any]:
    """Return the name of a column's type and its values, as an array where NumPy has the type."""
    import numpy
    import pandas

    kind = series.dtype
    if isinstance(kind, pandas.DatetimeTZDtype):
        name = f"datetime64[{kind.unit}, {zone_name(kind.tz)}]"
        return [name, series.dt.tz_convert("UTC").dt.tz_localize(None).to_numpy()]
    if isinstance(kind, pandas.CategoricalDtype):
        codes, categories = series.cat.codes.to_numpy(), column_apart(kind.categories.to_series())
        return ["category", codes, categories, kind.ordered]
    if isinstance(kind, numpy.dtype) and not kind.hasobject:
        return [str(kind), series.to_numpy()]
    return [str(kind), series.astype(object).where(series.notna(), None).tolist()]


def column_together(column: list[Any]) -> Any:
    """Return the pandas Series that `column_apart` took apart."""
    import pandas

    kind, values, *more = column
    if more:
        categories = pandas.Index(column_together(more[0]))
        return pandas.Series(pandas.Categorical.from_codes(values, categories, more[1]))
    if kind.startswith("datetime64") and "," in kind:
        zone = kind.partition(",")[2].strip(" ]")
        return pandas.Series(values).dt.tz_localize("UTC").dt.tz_convert(zone)
    try:
        return pandas.Series(values, dtype=kind)
    except TypeError, ImportError, NotImplementedError:  # an Arrow type that cannot be rebuilt
        return pandas.Series(values)


def take_apart(value: Any, write: Callable[[Any], Any] = column_apart) -> list[Any]:
    """Split a DataFrame or Series into lists; ``write`` encodes each column and index level.

    Raises:
        TypeError: The value is neither.
    """
    import pandas

    if isinstance(value, pandas.Series):
        frame = take_apart(value.to_frame(), write)
        return ["series", [value.name], *frame[2:]]
    if not isinstance(value, pandas.DataFrame):
        raise TypeError(f"a pandas {type(value).__name__} has no portable representation")
    index = None
    if not value.index.equals(pandas.RangeIndex(len(value))):
        levels = range(value.index.nlevels)
        index = [write(value.index.get_level_values(level).to_series()) for level in levels]
    columns = [write(value.iloc[:, position]) for position in range(value.shape[1])]
    # These have the declared column types.
    notes = {key: text for key, text in value.attrs.items() if type(key) is type(text) is str}
    return [
        notes or "frame", list(value.columns), list(value.columns.names), columns,
        index, list(value.index.names), len(value),
    ]  # fmt: skip


def put_together(parts: list[Any], read: Callable[[Any], Any] = column_together) -> Any:
    """Rebuild the result of `take_apart`; ``read`` decodes a column into its own memory."""
    import pandas

    kind, names, names_of_columns, columns, index, names_of_index, length = parts
    row_index: Any = pandas.RangeIndex(length, name=names_of_index[0])
    if index is not None:
        levels = [read(column) for column in index]
        row_index = (
            pandas.MultiIndex.from_arrays(levels) if len(levels) > 1 else pandas.Index(levels[0])
        )
        row_index.names = names_of_index
    data = {position: read(column).set_axis(row_index) for position, column in enumerate(columns)}
    frame = pandas.DataFrame(data, index=row_index, copy=False)
    if kind == "series":
        return frame[0].rename(names[0])
    frame.columns = pandas.Index(names) if names else pandas.RangeIndex(0)
    frame.columns.names = names_of_columns
    frame.attrs = {} if kind == "frame" else kind
    return frame
