"""The names that pandas, polars, SQL and Python have for the column types."""

from typing import Any, get_args

from vgd_kernel.features.tables.formats.options import ColumnType, digits_of

_OTHER_NAMES: dict[ColumnType, tuple[str, ...]] = {
    "text": ("str", "string", "utf8", "varchar"),
    "number": ("numeric",),
    "integer": (
        "int", "int8", "int16", "int32", "int64", "uint8", "uint16", "uint32", "uint64",
        "smallint", "bigint",
    ),
    "float": ("float32", "float64", "double", "real"),
    "date": (
        "datetime", "timestamp", "datetime64", "datetime64[s]", "datetime64[ms]",
        "datetime64[us]", "datetime64[ns]",
    ),
    "day": ("date32",),
    "boolean": ("bool",),
    "duration": (
        "timedelta", "interval", "timedelta64", "timedelta64[s]", "timedelta64[ms]",
        "timedelta64[us]", "timedelta64[ns]",
    ),
}  # fmt: skip
"""A size or a unit in a name only selects the type: every integer column has 64 bits."""

_TYPES = {name: type for type, names in _OTHER_NAMES.items() for name in (type, *names)}

EXPECTED_TYPES = (
    ", ".join(f'"{name}"' for name in get_args(ColumnType) if name)
    + ' or a decimal of up to 38 digits, such as "decimal(12,2)"'
)
"""The types, as a phrase for error messages."""


def column_type(value: Any) -> str | None:
    """Return the `ColumnType` or decimal type that a value names, or None if it names none.

    Args:
        value: A name in any case, or a type of Python, NumPy, pandas or polars.

    >>> column_type("Int64"), column_type(str), column_type("decimal(12,2)"), column_type("blob")
    ('integer', 'text', 'decimal(12,2)', None)
    """
    name = value if isinstance(value, str) else _name_of(value)
    return name if digits_of(name) else _TYPES.get(name.lower())


def _name_of(dtype: Any) -> str:
    cls = dtype if isinstance(dtype, type) else type(dtype)
    if not cls.__module__.startswith("polars."):
        return dtype.__name__ if dtype is cls else str(dtype)
    if cls.__name__ == "Decimal" and dtype is not cls:
        return f"decimal({dtype.precision or 38},{dtype.scale})"
    return "day" if cls.__name__ == "Date" else cls.__name__  # our "date" has a time
