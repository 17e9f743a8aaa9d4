"""Warns of values that *Write to table* cannot store unchanged in a column's type.

The user's own statements are not checked: they mean what their engine says.
"""

import re
from collections.abc import Iterator, Mapping
from datetime import date, timedelta
from decimal import Decimal
from functools import lru_cache
from itertools import islice
from numbers import Number
from typing import Any

from vgd_kernel.features.sql.drivers.results import NANOSECONDS
from vgd_kernel.features.sql.statements.splitting import scalar
from vgd_kernel.features.sql.writing.incoming import NUMERIC, TEMPORAL

CHECKED_ROWS = 20_000

_SCALE = re.compile(r"\w*INT(?:EGER)?\b|(?:DECIMAL|NUMERIC)\(\d+, ?(\d+)\)")
_TEXT = re.compile(r"(?i)(TINY|MEDIUM|LONG)?TEXT|N?(VAR)?CHAR")
_OTHERS = re.compile(r"YEAR|MONEY|BOOLEAN")
_NUMBER = re.compile(r"\s*[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?\s*")
_SINGLE = ("REAL", "FLOAT")
_EXACT = {"double": "DOUBLE", "int64": "BIGINT$", "string": "TEXT|VARCHAR"}
_LOSSLESS = {
    "int64": ("BIGINT",),
    "float64": ("DOUBLE", "DOUBLE PRECISION"),
    "datetime64[us, utc]": ("TIMESTAMP WITH TIME ZONE",),
}
"""The stored types that hold every value of a pandas type, so that no cell needs a check."""
_DIGITS = {"TIMESTAMP_S": 0, "TIMESTAMP_MS": 3}
_REPLACED = (  # a type, the values that it replaces, and how
    ("AUTO_INCREMENT$", r"0(\.0)?$", "replaces 0 with the next number. Use other IDs"),
    (r"^TIME(\(|$)", r"-?[\d.]+$", "reads a number as the digits HHMMSS. Send a DataFrame or text"),
    ("^TIME(?!STAMP)", r"\d{4}-\d\d-\d\d", "drops the date. Store it as TIMESTAMP"),
    (r"^TIME(\(\d\)|_NS)?( WITHOUT.*)?$", r"\d+:[\d:.]+[-+Z]", "drops the UTC offset"),
    ("^YEAR", r"\d{4}-\d\d-\d\d", "keeps only the year. Store it as DATE"),
    ("^YEAR", r"[1-9]\d?(\.0)?$", "guesses the century. Send all four digits"),
    ("^BOOLEAN", r"-?(?![01](\.0)?$)[\d.]+$", "stores true for any number but 0"),
    ("NOT NULL$", r"(None|NaT|nan|<NA>)$", "may store the current time for an empty cell"),
)
_POSITIONS = "takes a number as a position in its list. Convert the numbers to text first"
_ADDS_ZERO = 'turns a float such as 4711 into "4711.0". Convert it to integers, then to text'
_AS_TEXT = "sorts numbers, dates and booleans as text. Change its type, or send text"
_MERGES = "turns text such as +49, 3.10 or 24E01 into numbers. Store codes as TEXT"
_DROPS_ZONE = (
    "does not keep the time zone, so a time may be returned on another day. Store the local day "
    'too, or convert the times to UTC with "dates and text"'
)
_NO_ZONE = (
    'drops the time zone, and may shift the time. Convert the times to UTC with "dates and text", '
    "and store them as TIMESTAMPTZ"
)
_NO_ZONE_OF_DAY = "drops the time zone, and may shift the day. Store only the local day"
_READ_WITHOUT_NS = "is read back without nanoseconds. To keep them, store the times as TEXT"
_CLOCK = re.compile(r":\d\d[.\d]*\s*(?i:[AP]M\b\s*)?([A-Za-z][-+:/\w]*|[-+]\d[\d:]*)?$")


def losses(table: Any, types: Mapping[str, str], dialect: str) -> Iterator[str]:
    """Yield the warnings for a written table; ``types`` are the stored ones, by lowercase names."""
    columns = _columns_of(table)
    for name, type in types.items():
        if name not in columns:
            continue
        for effect in dict.fromkeys(_column_effects(columns[name], type, dialect)):
            yield f'Column "{name}" is stored as {type}, which {effect}.'


def _column_effects(column: Any, type: str, dialect: str) -> Iterator[str]:
    cells, dtype = _cells(column, type), str(getattr(column, "dtype", "")).lower()
    if type in _LOSSLESS.get(dtype, ()):
        return
    if _TEXT.match(type):
        if dtype in ("str", "string"):
            return
        if dialect != "mysql" and any(map(_is_whole_float, cells)):
            yield _ADDS_ZERO
        elif any(map(_is_typed, _cells(column, type))):
            yield _AS_TEXT
    elif type in ("ENUM", "SET") and dialect == "mysql":
        if any(isinstance(_plain(cell), Number) for cell in cells):
            yield _POSITIONS
    elif re.match(r"(DATE|TIME|INTERVAL)[^[]*$", type):
        if dialect != "sqlite" or "[ns" in dtype:
            for cell in cells:
                yield from _time_effects(str(cell), type, dialect)
    elif type in _SINGLE and dtype == "float32":
        return
    elif NUMERIC.match(type) or (dialect != "sqlite" and _OTHERS.match(type)):
        acts_as = type
        if dialect == "sqlite":  # it has neither scales nor small floats
            acts_as = "DOUBLE" if re.search(r"(?i)REAL|FLOA|DOUB", type) else "NUMERIC"
            if dtype == "float64" or (dtype == "int64" and acts_as == "NUMERIC"):
                return
        effects = (
            _number_effect(cell, acts_as, dialect) for cell in dict.fromkeys(map(str, cells))
        )
        if effect := next(filter(None, effects), ""):
            yield effect
        elif NUMERIC.match(type) and any(map(_is_code, _cells(column, type))):
            yield _MERGES


def _cells(column: Any, type: str) -> Iterator[Any]:
    """Yield the cells to check: the first rows, then one sample of each text pattern."""
    yield from islice(column, CHECKED_ROWS)
    if len(column) <= CHECKED_ROWS:
        return
    import pyarrow as pa
    import pyarrow.compute as pc

    try:
        cells = pa.table([column], ["cell"])["cell"]
        if re.match(_EXACT.get(str(cells.type).removeprefix("large_"), "$^"), type):
            return
        texts = pc.utf8_rtrim(cells.cast(pa.string()), "0:.")
    except pa.ArrowException, OverflowError, TypeError:  # nested, or of several types
        yield from column
        return
    shapes = [
        pc.binary_length(texts),
        pc.find_substring(texts, "."),
        pc.utf8_slice_codeunits(texts, 0, 1),
    ]
    table = pa.table([*shapes, cells], ["length", "point", "start", "cell"])
    examples = table.group_by(table.column_names[:3]).aggregate([("cell", "one")])
    yield from examples["cell_one"].to_pylist()


def _plain(cell: Any) -> Any:
    return cell.as_py() if hasattr(cell, "as_py") else scalar(cell)


def _is_whole_float(cell: Any) -> bool:
    value = _plain(cell)
    return isinstance(value, float) and value.is_integer()


def _is_typed(cell: Any) -> bool:
    value = _plain(cell)
    is_typed = isinstance(value, Number | date | timedelta) and str(value) not in ("nan", "NaT")
    return is_typed and not _is_whole_float(value)  # those have their own warning


def _is_code(cell: Any) -> bool:
    """Return whether a string would lose its spelling as a number."""
    value = _plain(cell)
    return isinstance(value, str) and bool(re.fullmatch(r"\+\d+|\d+([eE]\d+|\.\d*0)", value))


def _columns_of(values: Any) -> dict[str, Any]:
    """Return the cells of a table or an object, by lowercase names."""
    if hasattr(values, "columns"):
        return {str(x).lower(): values[x] for x in getattr(values, "column_names", values.columns)}
    columns: dict[str, Any] = {}
    for row in values if isinstance(values, list) else [values]:
        if isinstance(row, Mapping):
            for name, cell in row.items():
                columns.setdefault(str(name).lower(), []).append(cell)
    return columns


def _replacement(cell: str, type: str) -> str:
    return next((effect for cells, effect in _replacements_in(type) if re.match(cells, cell)), "")


@lru_cache(maxsize=64)
def _replacements_in(type: str) -> list[tuple[str, str]]:
    return [(cells, effect) for types, cells, effect in _REPLACED if re.search(types, type)]


def _time_effects(cell: str, type: str, dialect: str) -> Iterator[str]:
    """Yield every change that a column of dates, times or durations makes to a cell."""
    if dialect == "sqlite":
        yield from [_READ_WITHOUT_NS] if NANOSECONDS.search(cell) else ()
        return
    if replaced := _replacement(cell, type):
        yield replaced
    if TEMPORAL.match(type) and re.match(r"\s*\d\d?[-./]\d\d?[-./]\d", cell):
        yield 'may misread dates such as 03/04/26. Convert them first with "dates and text"'
    default = 0 if dialect == "mysql" else _DIGITS.get(type, 6)
    digits = int(match[1]) if (match := re.search(r"\((\d)\)", type)) else default
    if type == "DATE":
        if re.search(r"\d[T ][0:.]*[1-9]", cell):
            yield "drops the time of day. Store it as TIMESTAMP"
    elif digits < 6 and re.search(rf":\d\d\.\d{{{digits}}}0*[1-9]", cell):
        yield f"drops fractions of a second. Store it as {re.split('[ (_]', type)[0]}(6)"
    elif NANOSECONDS.search(cell) and not type.endswith("_NS"):
        yield "drops nanoseconds. Round the times first, or store them as text"
    clock = dialect in ("duckdb", "postgresql") and TEMPORAL.match(type) and _CLOCK.search(cell)
    has_zone = "WITH TIME ZONE" in type or "TZ" in type
    has_offset = clock and not re.fullmatch("(?i)(Z|UTC|GMT)?[-+0:]*", clock[1] or "")
    if has_offset and has_zone:
        yield _DROPS_ZONE
    elif has_offset:
        yield _NO_ZONE if type != "DATE" else _NO_ZONE_OF_DAY
    elif clock and not clock[1] and has_zone:
        yield "assumes the session's time zone. Give the times their own zone first"


def _number_effect(cell: str, type: str, dialect: str) -> str:
    if type.endswith("[]"):
        items = re.findall(r"-?\d[\d.e+-]*", cell) if NUMERIC.match(type) else ()
        return next(filter(None, (_number_effect(x, type[:-2], dialect) for x in items)), "")
    if replaced := _replacement(cell, type):
        return replaced
    if dialect == "mysql" and re.match(r"(-?\d+ days?,? \+?)?\d+:\d\d:\d\d", cell):
        return "stores 1:30:00 as 13000. Store durations as TIME"
    if re.match(r"0\d", cell):
        return "drops the leading zeros of codes such as 007. Store them as TEXT"
    if not _NUMBER.fullmatch(cell):
        return ""
    number, exact = float(cell), Decimal(cell)
    is_long = exact not in (number, Decimal(repr(number)))  # so it was no float
    if type.startswith("DOUBLE") and cell.lstrip("-").isdigit() and number != exact:
        return "rounds integers of this size. Store them as BIGINT or TEXT"
    is_integer = exact == exact.to_integral() and -(2**63) <= exact < 2**63
    if is_long and (type.startswith("DOUBLE") or (dialect == "sqlite" and not is_integer)):
        return "rounds numbers to about 15 digits. Store them as TEXT"
    if (scale := _SCALE.match(type.replace("MONEY", "DECIMAL(19, 2)"))) or type in _SINGLE:
        stored = round(number, int(scale[1] or 0)) if scale else float(f"{number:.7g}")
        has_more = (
            is_long and scale and len(cell.partition(".")[2].rstrip("0")) > int(scale[1] or 0)
        )
        if has_more or abs(stored - number) > min(1e-15 * abs(number), 1e-3):
            return "may round its values. Round them first, or change the column's type"
    return ""
