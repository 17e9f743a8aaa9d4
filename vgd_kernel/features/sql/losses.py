"""Warns when a database column's type would alter the values that an sql node writes to it."""

from __future__ import annotations

import re
from collections import ChainMap
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from datetime import date, datetime, timedelta
from decimal import Decimal
from itertools import islice
from numbers import Number
from typing import Any

from vgd_kernel.features.sql.incoming import (
    NUMERIC,
    SETS_ZONE,
    TEMPORAL,
    TIME_OF_DAY,
    is_table,
    quoted,
)
from vgd_kernel.features.sql.model import WITH_LOCAL_DATES, Arguments, Database
from vgd_kernel.features.sql.results import NANOSECONDS
from vgd_kernel.features.sql.statements import inserted_names, scalar, tokens_of, words_of
from vgd_kernel.features.tables.stored_times import (
    DATES_AS_TEXT,
    ISO_TIME,
    LOCAL_DATE,
    has_local_dates,
    time_conflict,
)

CHECKED_ROWS = 20_000

_SCALE = re.compile(r"\w*INT(?:EGER)?\b|(?:DECIMAL|NUMERIC)\(\d+, ?(\d+)\)")
TEXT = re.compile(r"(?i)(TINY|MEDIUM|LONG)?TEXT|N?(VAR)?CHAR")
_OTHERS = re.compile(r"YEAR|MONEY|BOOLEAN")
_NO_TEXT = re.compile(rf"{NUMERIC.pattern}|BOOL")
_NUMBER = re.compile(r"\s*[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?\s*")
_SINGLE = ("REAL", "FLOAT")
_EXACT = {"double": "DOUBLE", "int64": "BIGINT$", "string": "TEXT|VARCHAR"}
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
_MIXES_FORMATS = 'now mixes them with ISO dates. Match the formats with "dates and text"'
_MERGES = "turns text such as +49, 3.10 or 24E01 into numbers. Store codes as TEXT"
_KEEPS_TEXT = "in SQLite keeps text that is no number, and counts it as 0 or false. Convert it"
_KEEPS_TIME = "in SQLite keeps a time of day, so it equals no day. Store date() of it instead"
_GETS_SECONDS = "in SQLite gets durations as seconds. Store time(x, 'unixepoch') instead"
_DROPS_ZONE = (
    "does not keep the time zone, so a time may be returned on another day. Store the local day "
    'too, or convert the times to UTC with "dates and text"'
)
_NO_ZONE = (
    'drops the time zone, and may shift the time. Convert the times to UTC with "dates and text", '
    "and store them as TIMESTAMPTZ"
)
_NO_ZONE_OF_DAY = "drops the time zone, and may shift the day. Store only the local day"
_OTHER_ZONE = "may not keep the times in their own time zone. Convert them to text first"
_CONVERTED_ELSEWHERE = (
    'Column "{}" is converted in the session\'s time zone, not in its own, so a time may fall on '
    'another day. Convert it first with "dates and text", or set the time zone in the setup SQL.'
)
_CONVERSION = (
    r"\b(date\w*|year|month|day\w*|week|hour|strftime|to_char|concat) \( ('[^']*' , )?{0} [,)]"
    r"| {0} (as |[: ]*)(date|time|timestamp|text|varchar) (?!with )| from {0} \)| {0} \||\| {0} "
)
_READ_WITHOUT_NS = "is read back without nanoseconds. To keep them, store the times as TEXT"
_CLOCK = re.compile(r":\d\d[.\d]*\s*(?i:[AP]M\b\s*)?([A-Za-z][-+:/\w]*|[-+]\d[\d:]*)?$")
_OWN_DAY = r"(as|::) date\b|\b(date|date_trunc|to_date|make_date) \("
_OWN_TIME = rf"{_OWN_DAY}|(as|::) time(stamp)?\b|\btime ?zone\b"
_CONSTANT = re.compile(r"(current_\w+|now \( \)|null|default|(\w+ )?'[^']*')$")
_NESTED_TIME = re.compile(r"\b(DATE|TIMESTAMP\w*(?:\(\d\))?(?: WITH(?:OUT)? TIME ZONE)?)(?=[\[,)])")
_INDIRECT = re.compile(r"\( (select|from|values|with) | union |;.")
_RENAMES = re.compile(r" (from|join) \w+ (as )?(?!where|on|using|join|union)\w+ \( | \( table ")
_TIME_LOSSES = ("drops the time", "drops the UTC", "drops fractions", "assumes the session")
_UNCHECKED = (
    'Column "{}" may be stored as {}, which {}. If the SQL is meant to do this, CAST the stored '
    "value to that type."
)


def losses(
    message: Arguments, sql: str, database: Database, tables: Mapping[str, Any]
) -> Iterator[str]:
    """Yield the warnings for a message; ``tables`` has the column types, by lowercase names."""
    payload, words = message.payload, words_of(sql, database.dialect)
    named = payload if isinstance(payload, Mapping) and not database.table else {"payload": payload}
    read = [x for name, x in named.items() if database.table or str(name).lower() in words]
    values = message.values
    if isinstance(values, list | tuple) and "?" in words and not is_table(values):
        values = {f"?{number}": value for number, value in enumerate(values, 1)}
    inputs = read if database.table else [*filter(is_table, read), values]
    sources = list(map(columns_of, inputs))
    columns = ChainMap(*sources)
    marked = _with_names(sql, database.dialect, list(sources[-1])) if "?" in words else sql
    inserted = list(inserted_names(marked, database.dialect, tables, list(sources[0])))
    yield from _unchecked_times(inserted, columns, marked, database.dialect)
    has_zones = database.dialect in ("duckdb", "postgresql")
    bound = {x for x in sources[-1] if "?" in words or re.search(rf'(?i):"?{re.escape(x)}\b', sql)}
    for name in sorted(bound) if has_zones and not SETS_ZONE.search(database.setup) else ():
        is_converted = re.search(_CONVERSION.format(re.escape(name)), f"{' '.join(words)} ")
        if is_converted and _has_offset(sources[-1][name]):
            yield _CONVERTED_ELSEWHERE.format(name)
    adds_zero = database.engine != "server" or (database.table and database.dialect != "mysql")
    for name, type in tables.get(database.table.lower(), {}).items() or inserted:
        cells, effect = _cells(columns.get(name, ()), type), ""
        if type in _SINGLE and str(getattr(columns.get(name), "dtype", "")).lower() == "float32":
            continue
        if database.dialect == "sqlite" and TEMPORAL.match(type) and not database.table:
            yield from _time_conflicts(name, columns.get(name, ()), type)
        if TEXT.match(type) and _has_local_dates(columns.get(name, ())):
            yield DATES_AS_TEXT.format(quoted(name))
        if type.endswith(WITH_LOCAL_DATES) and any(map(_is_iso, columns.get(name, ()))):
            effect = _MIXES_FORMATS
        elif (
            TEXT.match(type) and database.dialect != "sqlite" and _has_offset(columns.get(name, ()))
        ):
            zones = {str(time.tzinfo) for each in columns.values() for time in _zoned(each)}
            effect = _OTHER_ZONE if name in bound or len(zones) > 1 else ""
        elif TEXT.match(type) and adds_zero:
            effect = _ADDS_ZERO if any(map(_is_whole_float, cells)) else ""
        elif type in ("ENUM", "SET") and database.dialect == "mysql":
            effect = _POSITIONS if any(re.fullmatch(r"[\d.]+", repr(x)) for x in cells) else ""
        elif type.upper() == "DATE" and database.dialect == "sqlite":
            effect = (
                _KEEPS_TIME if any(re.search(r"[T ][0:.]*[1-9]", str(x)) for x in cells) else ""
            )
        elif TIME_OF_DAY.match(type) and database.dialect == "sqlite" and not database.table:
            effect = _GETS_SECONDS if any(map(_is_duration, cells)) else ""
        elif re.match(r"(DATE|TIME|INTERVAL)[^[]*$", type):
            is_fine = "[ns" in str(getattr(columns.get(name), "dtype", ""))
            texts = map(str, cells if is_fine or database.dialect != "sqlite" else ())
            effects = (x for text in texts for x in _time_effects(text, type, database.dialect))
            yield from (
                f'Column "{name}" is stored as {type}, which {x}.' for x in dict.fromkeys(effects)
            )
        elif NUMERIC.match(type) or (database.dialect != "sqlite" and _OTHERS.match(type)):
            acts_as = type
            if database.dialect == "sqlite":  # it has neither scales nor small floats
                acts_as = "DOUBLE" if re.search(r"(?i)REAL|FLOA|DOUB", type) else "NUMERIC"
            effect = next(filter(None, (_effect(str(x), acts_as, database) for x in cells)), "")
        if not effect and database.table and TEXT.match(type):
            effect = _AS_TEXT if any(map(_is_typed, _cells(columns.get(name, ()), type))) else ""
        elif not effect and database.dialect != "sqlite" and TEXT.match(type):
            effect = _AS_TEXT if any(map(_is_date, _cells(columns.get(name, ()), type))) else ""
        elif not effect and database.dialect == "sqlite" and _NO_TEXT.match(type):
            effect = _KEEPS_TEXT if any(map(_is_word, _cells(columns.get(name, ()), type))) else ""
        if not effect and database.table and NUMERIC.match(type):
            effect = _MERGES if any(map(_is_code, _cells(columns.get(name, ()), type))) else ""
        if effect:
            yield f'Column "{name}" is stored as {type}, which {effect}.'


def _has_local_dates(column: Any) -> bool:
    if not isinstance(column, list | tuple):
        import pyarrow as pa
        import pyarrow.compute as pc

        with suppress(pa.ArrowException, OverflowError, TypeError):  # nested, or of several types
            texts = pa.table([column], ["cell"])["cell"].cast(pa.large_string())
            return bool(pc.any(pc.match_substring_regex(texts, LOCAL_DATE.pattern)).as_py())
    return has_local_dates(column)


def _time_conflicts(name: str, column: Any, type: str) -> list[str]:
    """Return the warnings about text in an SQLite time column, which may have had no rows."""
    cells = (x.as_py() if hasattr(x, "as_py") else x for x in _cells(column, type))
    texts = [cell for cell in cells if isinstance(cell, str) and cell]
    return sorted({time_conflict(x, texts[0], quoted(name), type.upper()) for x in texts} - {""})


def _with_names(sql: str, dialect: str, names: list[str]) -> str:
    """Return the SQL with each ``?`` replaced by the name of its value, if their numbers agree."""
    tokens, marks = tokens_of(sql, dialect), (':"{}"'.format(x.replace('"', '""')) for x in names)
    if tokens.count("?") != len(names):
        return sql
    return "".join(f" {next(marks)} " if word == "?" else word for word in tokens)


def _unchecked_times(
    inserted: list[tuple[str, str]], columns: Mapping[str, Any], sql: str, dialect: str
) -> Iterator[str]:
    """Warn of times and zones that may reach a narrower column through an expression or query."""
    nested = [(x, own) for x, type in inserted for own in _NESTED_TIME.findall(type)]
    for source, type in [*inserted, *dict.fromkeys(nested)]:
        is_time = re.match("(?i)DATE|TIME", type) and "[" not in type
        is_checked = source in columns and (source, type) not in nested
        if is_checked or not is_time or _CONSTANT.match(source):
            continue
        if re.search(_OWN_DAY if type == "DATE" else _OWN_TIME, source):
            continue
        words, names = words_of(sql, dialect), columns.keys() & {source, *words_of(source, dialect)}
        has_all = "*" in source.split()[-1:] or _RENAMES.search(text := " ".join(words))
        if has_all or (not names and (source in ("", "?") or _INDIRECT.search(text))):
            names = {
                x for x in columns if has_all or not {x, "*", "?", "columns"}.isdisjoint(words)
            }
            names -= {name for name, target in inserted if target}
        for name in sorted(names):
            texts = filter(_CLOCK.search, map(str, _leaves(_cells(columns[name], type))))
            effects = {
                x.split(".")[0] for text in texts for x in _time_effects(text, type, dialect)
            }
            for effect in sorted(x for x in effects if x.startswith(_TIME_LOSSES)):
                yield _UNCHECKED.format(name, type, effect)


def _leaves(cells: Iterable[Any]) -> Iterator[Any]:
    """Yield cells, with the items of lists and objects in their place."""
    for cell in cells:
        if isinstance(cell, Iterable) and not isinstance(cell, str | bytes):
            items = cell.as_py() or () if hasattr(cell, "as_py") else cell
            yield from _leaves(items.values() if isinstance(items, Mapping) else items)
        else:
            yield cell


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
    except (pa.ArrowException, OverflowError, TypeError):  # nested, or of several types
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


def _zoned(column: Any) -> Iterator[datetime]:
    """Yield the times with a zone, if the column starts with one."""
    if str(getattr(column, "type", "timestamp")).startswith("timestamp"):
        cells = (_plain(x) for x in column)
        for cell in islice((cell for cell in cells if cell is not None), CHECKED_ROWS):
            if not (isinstance(cell, datetime) and cell.tzinfo):
                return
            yield cell


def _has_offset(column: Any) -> bool:
    return any(time.utcoffset() for time in _zoned(column))


def _plain(cell: Any) -> Any:
    return cell.as_py() if hasattr(cell, "as_py") else scalar(cell)


def _is_whole_float(cell: Any) -> bool:
    value = cell.as_py() if hasattr(cell, "as_py") else cell
    return isinstance(value, float) and value.is_integer()


def _is_typed(cell: Any) -> bool:
    value = _plain(cell)
    is_typed = isinstance(value, Number | date | timedelta) and str(value) not in ("nan", "NaT")
    return is_typed and not _is_whole_float(value)  # those have their own warning


def _is_date(cell: Any) -> bool:
    return isinstance(_plain(cell), date)


def _is_duration(cell: Any) -> bool:
    return isinstance(_plain(cell), timedelta)


def _is_iso(cell: Any) -> bool:
    return ISO_TIME.match(str(cell)) is not None


def _is_word(cell: Any) -> bool:
    value = cell.as_py() if hasattr(cell, "as_py") else cell
    return isinstance(value, str) and not _NUMBER.fullmatch(value)


def _is_code(cell: Any) -> bool:
    """Return whether a string would lose its spelling as a number."""
    value = cell.as_py() if hasattr(cell, "as_py") else cell
    return isinstance(value, str) and bool(re.fullmatch(r"\+\d+|\d+([eE]\d+|\.\d*0)", value))


def columns_of(values: Any) -> dict[str, Any]:
    """Return the cells of a table or an object, by lowercase names."""
    if hasattr(values, "columns"):
        return {str(x).lower(): values[x] for x in getattr(values, "column_names", values.columns)}
    columns: dict[str, Any] = {}
    for row in values if isinstance(values, list) else [values]:
        for name, cell in row.items() if isinstance(row, Mapping) else ():
            columns.setdefault(str(name).lower(), []).append(cell)
    return columns


def _replacement(cell: str, type: str) -> str:
    rules = (x for types, cells, x in _REPLACED if re.search(types, type) and re.match(cells, cell))
    return next(rules, "")


def _time_effects(cell: str, type: str, dialect: str) -> Iterator[str]:
    """Yield every change that a column of dates, times or durations makes to a cell."""
    if dialect == "sqlite":
        yield from [_READ_WITHOUT_NS] if NANOSECONDS.search(cell) else ()
        return
    if replaced := _replacement(cell, type):
        yield replaced
    if dialect == "postgresql" and type != "INTERVAL" and re.match(r"-?[1-9]\d* day", cell):
        yield "wraps durations at 24 hours. Store them as INTERVAL"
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
    if clock and has_zone and not re.fullmatch("(?i)(Z|UTC|GMT)?[-+0:]*", clock[1] or ""):
        yield _DROPS_ZONE
    elif clock and clock[1] and not has_zone:
        yield _NO_ZONE if type != "DATE" else _NO_ZONE_OF_DAY
    elif clock and not clock[1] and has_zone:
        yield "assumes the session's time zone. Give the times their own zone first"


def _effect(cell: str, type: str, database: Database) -> str:
    if type.endswith("[]"):
        items = re.findall(r"-?\d[\d.e+-]*", cell) if NUMERIC.match(type) else ()
        return next(filter(None, (_effect(x, type[:-2], database) for x in items)), "")
    if replaced := _replacement(cell, type):
        return replaced
    if database.dialect == "mysql" and re.match(r"(-?\d+ days?,? \+?)?\d+:\d\d:\d\d", cell):
        return "stores 1:30:00 as 13000. Use TIME_TO_SEC() for seconds"
    if re.match(r"0\d", cell):
        return "drops the leading zeros of codes such as 007. Store them as TEXT"
    if not _NUMBER.fullmatch(cell):
        return ""
    number, exact = float(cell), Decimal(cell)
    is_long = exact not in (number, Decimal(repr(number)))  # so it was no float
    if type.startswith("DOUBLE") and cell.lstrip("-").isdigit() and number != exact:
        return "rounds integers of this size. Store them as BIGINT or TEXT"
    is_integer = exact == exact.to_integral() and -(2**63) <= exact < 2**63
    if is_long and (type.startswith("DOUBLE") or (database.dialect == "sqlite" and not is_integer)):
        return "rounds numbers to about 15 digits. Store them as TEXT"
    if (scale := _SCALE.match(type.replace("MONEY", "DECIMAL(19, 2)"))) or type in _SINGLE:
        stored = round(number, int(scale[1] or 0)) if scale else float(f"{number:.7g}")
        has_more = (
            is_long and scale and len(cell.partition(".")[2].rstrip("0")) > int(scale[1] or 0)
        )
        if has_more or abs(stored - number) > min(1e-15 * abs(number), 1e-3):
            return "may round its values. Round them first, or change the column's type"
    return ""
