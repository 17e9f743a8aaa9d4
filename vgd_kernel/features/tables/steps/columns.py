"""Inspects column types, generates pandas code that converts them, and parses form values.

One word turns a column of prices into text. A step that needs numbers converts the column, and
fails at cells that it cannot read; see `unreadable`.
"""

from __future__ import annotations

import datetime
import math
import re
from collections.abc import Iterable, Sequence
from decimal import Decimal
from itertools import pairwise
from typing import TYPE_CHECKING, Any
from zoneinfo import ZoneInfo

from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.refusal import RECORDED_ROWS, refused_rows
from vgd_kernel.features.tables.steps.code_tree import columns_in
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.table import (
    ColumnTypeError,
    Table,
    is_code_name,
    literal,
    quoted,
)
from vgd_kernel.features.tables.steps.unreadable import (
    checked_code,
    refusal,
    require_values,
    warn_of_unclear_separator,
)
from vgd_kernel.features.tables.steps.warned_cells import Accepted, cells
from vgd_kernel.toolkit.units.times import zone_name

if TYPE_CHECKING:
    import pandas as pd

_NUMBER = re.compile(r"[-+]?(\d+\.?\d*|\.\d+|\d+,(\d{1,2}|\d{4,})|0,\d+)([eE][-+]?\d+)?", re.ASCII)
"""Accepts a decimal comma only where it cannot be a thousands separator."""

TWO_DIGIT_YEARS = (
    "Column {} was read as dates with two-digit years, from 1969 to 2068. For other years, save "
    "the file with four digits. If they are codes, set the type to text."
)
DOUBTFUL_YEARS = (*range(1969, 1980), *range(2030, 2069))
"""The years that are ambiguous with two digits: 75 may be a due date in 2075, and 45 a birth in
1945."""

_OFFSET = r":\d\d(?:\.\d+)? ?[-+](?!00:?00|00$)\d\d(?::?\d\d)?$"
_BOOLEANS = {"true": True, "yes": True, "1": True, "false": False, "no": False, "0": False}


def numbers(table: Table, name: str, field: str, *, is_check: bool = False) -> str:
    """Return the code of a column as numbers.

    Args:
        is_check: The caller needs only the warnings, and compares the text itself, so no digits
            are lost.

    Raises:
        FieldError: It holds dates, or text that cannot be read.
    """
    code, kind = table.column(name), table.kind(name)
    if table.frame is None or table.frame[name].dtype.kind in "iufbm":
        return code + finer_unit(table, name)
    if is_arrow_decimal(table, name):
        return f"decimal_floats({code})"
    advice = 'Choose another column, or convert this one with "clean table".'
    if kind == "duration":
        return f"pd.to_timedelta({code})"
    if kind in ("date", "other"):
        raise _type_error(table, name, "numbers", advice, field)
    if is_category(table, name):
        code += '.astype("object")'
    if kind == "text":
        code = f"plain_numbers({checked_code(table, code, 'number')})"
        if is_check:
            warn_of_equal_numbers(table, name)
        else:
            warn_of_rounding(table, code, name)
    return converted(table, name, f"parse_numbers({code})", "number", advice, field)


def warn_of_rounding(table: Table, code: str, name: str | None = None) -> None:
    """Warn if `parse_numbers` drops digits of a column's plain numbers, or of calculated text."""
    import pyarrow as pa

    if (frame := table.frame) is None:
        return
    source = evaluate(code, {table.name: frame}) if name is None else frame[name]
    lengths = source.astype("string").str.len().fillna(0).to_numpy(int)
    is_long = lengths > 15  # a float holds any number of 15 digits
    if not is_long.any():
        return
    strings = source if name is None else evaluate(code, {table.name: frame})
    values = functions()["parse_numbers"](strings)
    if values.dtype.kind != "f":
        return
    is_long &= values.notna().to_numpy()
    strings = strings[is_long].astype("string")
    # Decimals are slow, so they compare only the strings that differ from their float's text.
    float_texts = pa.array(values[is_long]).cast("string").to_pandas().array
    exact = functions()["to_decimal"]
    suspects = map(exact, strings[strings.str.rstrip("0") != float_texts].unique())
    if any(number and number != exact(float(number)) for number in suspects):
        names = quoted(columns_in(code))
        table.warn(
            f"The text in {names or 'the formula'} has more digits than a number can hold, so it "
            "was rounded to about 16 digits, and different values may become equal. To keep them, "
            'set the column type to decimal in "read table".'
        )


def warn_of_equal_numbers(table: Table, *names: str) -> None:
    """Warn if comparing text columns as numbers merges 1.1 and 1.10, or misorders 11.2024."""
    import pandas as pd

    if table.frame is None:
        return
    helpers = functions()
    if helpers["matching_share"](table.frame[names[0]], r"(?:0?[1-9]|1[0-2])\.(?:19|20)\d\d") == 1:
        table.warn(
            f'Column "{names[0]}" is taken as numbers, but may hold months. Set its type to date '
            'or number in "read table".'
        )
    distinct = (table.frame[name].astype("string").dropna().drop_duplicates() for name in names)
    cells = pd.concat(map(helpers["plain_numbers"], distinct)).str.strip()
    # A plus sign and leading zeros are removed, so that only trailing zeros make a difference.
    cells = cells.str.replace(r"^\+?(-?)0*(\d)", r"\1\2", regex=True).drop_duplicates()
    if helpers["trim_zeros"](cells).duplicated().any():
        table.warn(
            f'Column "{names[0]}" is taken as numbers, so text such as 1.1 and 1.10 is equal. To '
            'confirm this, convert it with "clean table".'
        )


def warn_of_merged_keys(table: Table, names: Iterable[str]) -> None:
    """Warn of key columns in which 1 and true become one key."""
    if table.frame is None:
        return
    for name in names:
        if name in table.frame and table.frame[name].dtype == object:
            types = set(map(type, table.frame[name].dropna()))
            if bool in types and types & {int, float}:
                table.warn(
                    f'Column "{name}" has numbers and booleans, so 1 equals true and 0 equals '
                    'false. Convert it to text with "clean table".'
                )


def finer_unit(table: Table, name: str) -> str:
    """Return code that casts coarse durations to microseconds, so that they can hold fractions."""
    dtype = "" if table.frame is None else table.frame[name].dtype.name
    return '.astype("timedelta64[us]")' if dtype in ("timedelta64[s]", "timedelta64[ms]") else ""


def declared_order(dtype: Any) -> tuple[Any, ...]:
    """Return the categories of a type from lowest to highest; empty if it declares no order."""
    return tuple(dtype.categories) if getattr(dtype, "ordered", False) else ()


def order_warnings(name: str, orders: Sequence[Sequence[Any]], result: Sequence[Any]) -> list[str]:
    """Return a warning if combining ordered categories loses their order, or has to guess it."""
    if not any(orders):
        return []
    advice = "Declare the same categories everywhere, or convert the column with text(…) first."
    if not result:
        return [
            f'Column "{name}" is used with values that do not share its declared order, so '
            f"that order is ignored. {advice}"
        ]
    declared = {pair for order in orders for pair in pairwise(order)}
    for low, high in pairwise(result):
        if (low, high) not in declared:
            return [
                f'The declared orders of column "{name}" do not say whether "{low}" is below '
                f'"{high}", so that was assumed. {advice}'
            ]
    return []


def type_warnings(name: str, parts: Sequence[pd.Series[Any]], dtype: Any) -> list[str]:
    """Return warnings about the zones and orders that are lost when columns are combined."""
    orders = [declared_order(part.dtype) for part in parts]
    if any(orders):
        return order_warnings(name, orders, declared_order(dtype))
    zones = {zone_name(part.dtype.tz) for part in parts if hasattr(part.dtype, "tz")}
    if dtype.kind != "M" or not zones:
        return []
    if not hasattr(dtype, "tz"):
        return [
            f'Column "{name}" is combined from times with and without a time zone, so it has '
            'local times without one. Choose a zone with "dates and text".'
        ]
    result_zone = zone_name(dtype.tz)
    if lost_zones := zones - {result_zone}:
        return [
            f'Column "{name}" was converted from {min(lost_zones)} to {result_zone}, so its '
            'times may fall on other days. Choose a zone with "dates and text".'
        ]
    return []


def zone_literal(name: str, field: str) -> str:
    """Return the code of a time zone's name."""
    try:
        ZoneInfo(name.strip())
    except KeyError, ValueError, OSError:
        seen = f'Unknown time zone "{name}".'
        raise FieldError(f"{seen} Use a name such as Europe/Paris.", field=field) from None
    return literal(name.strip())


def is_time_format(format: str) -> bool:
    """Return whether a date format has codes only for the time of day."""
    return not re.search(r"%(?!-?[HIMSfpRTX])", format)


def zone_warning(names: Iterable[str]) -> str:
    """Return the warning about comparing times that have a zone with times that have none."""
    return (
        f"Times with and without a time zone ({quoted(dict.fromkeys(names))}) are compared by "
        'their clock times. If those without one are UTC, set that zone with "dates and text".'
    )


def warn_of_repeated_times(table: Table, constants: Iterable[str], column: str) -> None:
    """Warn if a local time occurs twice in the zone of a column. Both are passed as code."""
    if table.frame is None:
        return
    frames = {table.name: table.frame}
    for code in constants:
        time, zone = evaluate(code, frames), evaluate(column, frames).dt.tz
        if not 1900 < time.year < 2200:  # a bound such as 9999-12-31 may overflow in a zone
            continue
        # An ambiguous time becomes NaT, which has no zone.
        if time.tz_localize(zone, ambiguous="NaT", nonexistent="shift_forward").tz is None:
            last = time.tz_localize(zone, ambiguous=False)
            table.warn(
                f"{time} occurs twice in {zone_name(zone)}, so both hours are compared by their "
                f"clock times. Add a UTC offset, as in {last.isoformat()}."
            )


def without_zone(table: Table, code: str, subject: str, effect: str, *, warns: bool) -> str:
    """Return the code of local times, optionally with a warning if that loses their zone."""
    is_checked = warns and table.frame is not None
    if is_checked and str(evaluate(code, {table.name: table.frame}).dt.tz or "UTC") != "UTC":
        table.warn(
            f"{subject} are local times without a zone{effect}. Set "
            '"Time zone of the period" (periodZone) to keep or drop.'
        )
    return f"{code}.dt.tz_localize(None)"


def is_arrow_decimal(table: Table, name: str) -> bool:
    """Return whether a column has Arrow's decimal type of up to 38 digits."""
    return table.frame is not None and table.frame[name].dtype.name.startswith("decimal128")


def is_decimal(table: Table, name: str) -> bool:
    """Return whether a column holds Decimals, or integers too large for 64 bits."""
    import pandas as pd

    if table.frame is None or (column := table.frame[name]).dtype.kind != "O":
        return False
    kind = pd.api.types.infer_dtype(column, skipna=True)
    return (
        column.dtype.name.startswith("decimal")
        or kind == "decimal"
        or (kind == "integer" and column.dropna().abs().max() >= 2**63)
    )


def warn_of_floats(table: Table, name: str | None) -> None:
    """Warn that decimals become floats when combined with floats; None means a calculated value."""
    subject = f'Column "{name}"' if name else "A calculated value"
    table.warn(
        f"{subject} has decimals, which become floats of about 15 digits beside other floats. To "
        "confirm this, convert them first with number(…) in a formula. To stay exact, convert the "
        "floats with decimal(…, 2)."
    )


def exact_numbers(table: Table, name: str, field: str) -> str:
    """Return the code of a column as `numbers` does, except that Decimals stay Decimals."""
    if is_decimal(table, name):
        return f"as_decimals({table.column(name)})"
    return numbers(table, name, field)


def dates(table: Table, name: str, field: str) -> str:
    """Return the code of a column as dates; text must show which part is the day.

    Raises:
        FieldError: It holds something else.
    """
    code, kind = table.column(name), table.kind(name)
    if table.frame is None:
        return code
    if (dtype := table.frame[name].dtype).kind == "M":
        if (arrow := getattr(dtype, "pyarrow_dtype", None)) is None:
            return code
        if not hasattr(arrow, "tz"):  # Arrow's dates have no periods, and equal no text
            return f"as_timestamps({code})"
        unit = f"us, {arrow.tz}" if arrow.tz else "us"
        return f"{code}.astype({literal(f'datetime64[{unit}]')})"
    advice = 'Choose another column, or parse this one as dates with "dates and text".'
    if kind in ("number", "boolean", "duration", "other"):
        raise _type_error(table, name, "dates", advice, field)
    if kind == "text":
        code = f"iso_dates({checked_code(table, texts(table, name), 'date')})"
    return parsed_dates(table, name, f"parse_times({code})", advice, field)


def parsed_dates(table: Table, name: str, code: str, advice: str, field: str) -> str:
    """Return code as `converted` does, with a warning if the dates lose their local times."""
    if table.frame is not None:
        zone = evaluate(code, {table.name: table.frame}).dt.tz
        if (
            str(zone) == "UTC"
            and table.frame[name].astype("string[python]").str.contains(_OFFSET).any()
        ):
            table.warn(
                f'Column "{name}" has UTC offsets of several time zones, so its times were '
                'converted to UTC and may fall on other days. Choose a zone with "dates and text".'
            )
    return converted(table, name, code, "date", advice, field)


def texts(table: Table, name: str) -> str:
    """Return the code of a column as strings; integers have no ``.0``."""
    import pandas as pd

    code = table.column(name)
    if table.frame is None or isinstance(table.frame[name].dtype, pd.StringDtype):
        return code
    column = table.frame[name]
    is_exact = column.dtype.kind in "iub" or is_category(table, name)
    if is_exact:
        return f'{code}.astype("string")'
    return f"spell_cells({code})"


def has_lists(table: Table, name: str) -> bool:
    """Return whether any cell of a column is a list."""
    if table.frame is None:
        return False
    column = table.frame[name]
    if column.dtype != object:
        return bool(re.match(r"\w*list<|map<", column.dtype.name))  # Arrow's types
    return any(type(cell).__name__ in ("list", "tuple", "ndarray") for cell in column)


def is_free_text(table: Table, name: str) -> bool:
    """Return whether a column holds strings, other than categories with their own order."""
    if table.frame is None or table.kind(name) != "text":
        return False
    return not getattr(table.frame[name].dtype, "ordered", False)


def comparable(table: Table, name: str, field: str) -> str:
    """Return the code of a column in a type with the right minimum and maximum: 9 before 10.

    Raises:
        RefusalError: It holds numbers or dates, some of which cannot be read.
    """
    if not is_free_text(table, name):
        return table.column(name)
    assert table.frame is not None, "it holds text"
    column, helpers = table.frame[name], functions()
    kind = helpers["intended_kind"](column) if helpers["may_have_digits"](column) else "text"
    require_values(table, name, field, kind)
    warn_of_text_order(table, name, kind)
    return f"comparable_text({checked_code(table, table.column(name))})"


def warn_of_text_order(table: Table, name: str, kind: str) -> None:
    """Warn if the order of a text column of some kind has two valid readings."""
    assert table.frame is not None, "it holds text"
    column = table.frame[name]
    if kind == "number":
        warn_of_unclear_separator(table, name)
        if not functions()["has_codes"](column):
            warn_of_rounding(table, f"plain_numbers({table.column(name)})", name)
        warn_of_equal_numbers(table, name)
    elif kind == "duration" and (caveat := minutes_caveat(column)):
        table.warn(f'Column "{name}" {caveat}.')


def looks_like_numbers(table: Table, name: str) -> bool:
    """Return whether at least half of a column's strings are numbers."""
    return table.frame is not None and functions()["is_numeric_text"](table.frame[name])


def stray_word_columns(frame: pd.DataFrame | None) -> list[str]:
    """Return the numeric columns that are text only because of a few words."""
    columns = () if frame is None else frame.items()
    has_words = functions()["has_stray_words"]
    return [str(name) for name, column in columns if not is_code_name(name) and has_words(column)]


def is_category(table: Table, name: str) -> bool:
    """Return whether a column is categorical, and so rejects new values."""
    return table.frame is not None and table.frame[name].dtype.name == "category"


def converted(table: Table, name: str, code: str, noun: str, advice: str, field: str) -> str:
    """Return the code of a conversion, after checking the cells that it leaves missing.

    Raises:
        FieldError: Some cannot be read; or, if `Table.strays` accepts that, most of them.
    """
    if table.frame is None:
        return code
    column, parsed = table.frame[name], evaluate(code, {table.name: table.frame})
    is_lost = functions()["lost_cells"](column, parsed)
    if table.kind(name) == "text" and table.strays != "convert":
        require_values(table, name, field, noun, parsed)
    elif table.strays == "refuse" and is_lost.any():
        raise refusal(table, name, field, noun, is_lost)
    lost = 0 if table.strays == "refuse" else int(is_lost.sum())
    if lost and table.strays == "ignore" and functions()["may_have_digits"](column):
        lost = 0  # 14a is not 14, but a column of names was chosen by mistake
    places = cells(column, is_lost, is_second=table.is_second) if lost else ""
    if lost > parsed.count():
        error = ColumnTypeError(
            f'Column "{name}" contains {places} instead of {noun}s. {advice}',
            field=field,
        )
        error.bad_rows = refused_rows(table.frame, name, is_lost, RECORDED_ROWS)
        raise error
    if lost:
        one, many = f"is not a {noun}; it counts", f"are not {noun}s; they count"
        text = f'Column "{name}": {places} {one if lost == 1 else many} as empty.'
        table.warn(Accepted(text) if table.strays == "convert" else text)
    if noun == "duration" and (caveat := minutes_caveat(column)):
        table.warn(f'Column "{name}" {caveat}.')
    return code


def minutes_caveat(texts: pd.Series[Any]) -> str:
    """Return a caveat if a column mixes 59:30 and 1:02:10, so that 59:30 may be in minutes."""
    share = functions()["matching_share"]
    if not share(texts, r"-?\d+:\d\d"):
        return ""
    if not share(texts, r"-?\d+:\d\d:[0.]*[1-9][\d.]*"):
        return ""
    return (
        "has values such as 4:30, which count as hours and minutes. For minutes and seconds, read "
        'it as text, and use duration(concat("0:", …)) on them'
    )


def _type_error(table: Table, name: str, expected: str, advice: str, field: str) -> FieldError:
    assert table.frame is not None, "only a known table has a wrong type"
    column = table.frame[name]
    seen = (
        cells(column, column.notna().to_numpy(), is_second=table.is_second)
        or f"{table.kind(name)} values"
    )
    error = ColumnTypeError(
        f'Column "{name}" contains {seen} instead of {expected}. {advice}', field=field
    )
    error.bad_rows = refused_rows(table.frame, name, column.notna().to_numpy(), RECORDED_ROWS)
    return error


class LongNumber(float):
    """A number that no float or int64 holds: a float in arithmetic, exact in comparisons."""

    digits: str

    def __repr__(self) -> str:
        return self.digits


def read_duration(text: str) -> pd.Timedelta | None:
    """Parse a duration such as 7:30 or 90min; return None if invalid."""
    import pandas as pd

    duration = functions()["parse_durations"](pd.Series([text])).iloc[0]
    return None if pd.isna(duration) else duration


def read_number(text: str) -> int | float | None:
    """Parse a number from a form; return None if invalid."""
    text = text.strip()
    if not _NUMBER.fullmatch(text):
        return None
    number = float(text.replace(",", "."))
    if not math.isfinite(number):
        return None
    if re.fullmatch(r"[-+]?\d{1,400}", text):
        if abs(int(text)) < 2**63:
            return int(text)
    else:
        text = text.replace(",", ".")
        if not number or Decimal(text) == Decimal(repr(number)):
            return number
    # Neither an int64 nor a float holds all its digits.
    long = LongNumber(number)
    long.digits = text
    return long


def read_date(text: str) -> datetime.datetime | None:
    """Parse a date such as 2024-01-31, with an optional time; return None if invalid."""
    text = text.strip()
    if text[4:5] != "-":  # `fromisoformat` would also accept a number such as 20240131
        return None
    try:
        return datetime.datetime.fromisoformat(text)
    except ValueError:
        return None


def read_boolean(text: str) -> bool | None:
    """Parse ``true``, ``no``, ``1`` and the like; return None for other strings."""
    return _BOOLEANS.get(text.strip().lower())


def time_values(table: Table, name: str, kind: str, field: str) -> str:
    """Return the code of a text column as dates or durations; see `converted`."""
    code = f'time_values({checked_code(table, table.column(name), kind)}, "{kind}")'
    return converted(table, name, code, kind, "Correct these cells, or filter them out.", field)


def looks_like_durations(table: Table, name: str) -> bool:
    """Return whether a column holds times of day, or mostly text such as 7:30."""
    if table.frame is None or table.kind(name) not in ("text", "other"):
        return False
    test = "is_clock_text" if table.kind(name) == "text" else "is_time_of_day"
    return bool(functions()[test](table.frame[name]))
