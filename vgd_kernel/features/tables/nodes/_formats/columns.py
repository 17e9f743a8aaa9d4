"""Infers each column's type, converts its cells, and warns about those that do not fit."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import starmap
from typing import Any

import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.compute as pc

from vgd_kernel.features.tables.nodes._columns import (
    DOUBTFUL_YEARS,
    TWO_DIGIT_YEARS,
    minutes_caveat,
)
from vgd_kernel.features.tables.nodes._formats.cells import TEXT, Cells, Column, text_of
from vgd_kernel.features.tables.nodes._formats.dates import (
    GUESSED_ZONE,
    MIXED_ZONES,
    MixedDatesError,
    read_dates,
    wall_clock,
)
from vgd_kernel.features.tables.nodes._formats.kinds import FALSE, TRUE, kind_counts, likely_kind
from vgd_kernel.features.tables.nodes._formats.numbers import (
    SIGNED,
    NotNumbersError,
    as_decimals,
    count,
    float_endings,
    matches,
    plain_integers,
    read_numbers,
    spelling_styles,
)
from vgd_kernel.features.tables.nodes._formats.options import (
    KEEP_TYPES,
    Options,
    Reading,
    Rule,
    TableError,
    digits_of,
    file_rows,
    listed,
    quoted,
    row_numbers,
)
from vgd_kernel.features.tables.nodes._formats.script_reading import (
    DURATION,
    ERROR_MARKERS,
    NULL_MARKERS,
    SPELLED,
    read_durations,
)
from vgd_kernel.features.tables.nodes._helpers.arrow_columns import is_held
from vgd_kernel.features.tables.nodes._table import is_code_name
from vgd_kernel.model.errors import BadRows
from vgd_kernel.model.units.times import zone_name

_YES, _NO = ("yes", "y", "ja", "oui", "sí", "si", "1", "x"), ("no", "n", "nein", "non", "nee", "0")

TRIM = (r"^\s+|\s+$", "")
NARROW = ("NFKC", "")
"""The cleanup step that converts full-width East Asian digits to ASCII."""

UNGUARD = (r"^'('*[=+\-@\t\r])", r"\1")
"""The cleanup step that removes the apostrophe with which a CSV file escapes a formula."""

SAME_NUMBER = "which became the same number"

MAY_BE_VERSIONS = (
    "may hold versions, but was read as numbers, so 3.10 is 3.1. Set the column type to text or "
    "number"
)

SAME_TEXT = f"had cells that differed only in outer spaces. To keep them, turn on {KEEP_TYPES}"
_SAME_UNGUARDED = (
    "had cells such as '-a and -a, which became equal, because an apostrophe before =, +, - or @ "
    "only escapes a formula. To keep one, double it in the file"
)
_LOST_PLUS = (
    "has text such as {}, which lost its plus sign as a number. Set the column type to text or "
    "number"
)
_NOT_INTEGERS = (
    "is set to integer, but was read as floats, to keep numbers such as 1.5. Set its type to "
    "number, and round it in a formula if needed"
)
_THREE_PLACES = (
    "has amounts that were read with three decimal places, but may have a thousands separator. "
    'Set "Decimal separator"'
)
_SHORTENED = (
    "has codes such as 4.00638E+12, whose last digits a spreadsheet may have dropped. Export them "
    "as text, or set the column type to confirm this"
)
_DATED_CODES = "may hold codes, but was read as dates. Set the column type to text or date"
_DATED_VERSIONS = "may hold versions, but was read as dates. Set the column type to text or date"
_KINDS = {"integer": "number", "float": "number", "day": "date"}
_COMMA = (
    'was read with a decimal comma, so that a cell such as "10,20" is 10.2. Set "Decimal '
    'separator" to confirm this, or the column type to text'
)
_NAMED_CELLS = 5
_NAMED_COLUMNS = 5
_LOGGED_COLUMNS = 50
_EXCEL_DAY_0 = pd.Timestamp("1899-12-30")
_DATE_NAME = re.compile(r"(?i)(^|[\W_])(date|day|fecha)$|datum$")
_VERSION_NAME = re.compile(
    r"(?:^|[\W_])(?:fw|firmware|software|release|revision|ver|build|os|api|sdk|python|kernel"
    r"|clause|paragraph|wbs)\W*$|version"
)
_IP_ADDRESS = r"^\s*[12]?\d?\d(\.[0-2]\d\d){3}\s*$"
_AMOUNT_NAME = re.compile(r"(?i)price|preis|prix|cost|amount|betrag|total|sum|fee|rate|net|[€$£]")
_ADVICE = {
    "decimal": (
        "{} could contain a decimal separator or a thousands separator. Choose the decimal "
        "separator"
    ),
    "dateOrder": "{} could start with the year, the day or the month. Choose the date order",
}


@dataclass(slots=True)
class TypedColumn:
    """A column after type inference.

    Attributes:
        values: An Arrow array, or a list of Python objects.
        rule: How they were parsed.
        misfits: Position and text of the first invalid cells.
        misfit_count: The number of invalid cells.
        expected: The type that those cells violate, if the column stays text to preserve them.
        remark: Why the column stays text although it resembles another type.
        is_declared_text: Its source declares it as text, so the remark is no warning.
    """

    values: Any
    rule: Rule
    misfits: list[tuple[int, str]] = field(default_factory=list)
    misfit_count: int = 0
    expected: str = ""
    remark: str = ""
    is_declared_text: bool = False


def type_columns(cells: Cells, options: Options, reading: Reading) -> dict[str, TypedColumn]:
    """Infer all column types; if the other columns agree, they resolve an ambiguous one.

    Raises:
        TableError: A cell is invalid in strict mode.
    """
    typed = {column.name: type_column(column, options) for column in cells.columns}
    for name, rule in reading.rules.items():  # of columns that the reader has converted itself
        typed[name].rule = rule
    reading.rules.clear()  # `_report` adds all in the file's order, which appends and scripts need
    marks = {each.rule.decimal for each in typed.values()} - {""}
    orders = {each.rule.order for each in typed.values()} - {""}
    settled = replace(
        options,
        decimal=options.decimal or (next(iter(marks)) if len(marks) == 1 else ""),
        date_order=options.date_order or (next(iter(orders)) if len(orders) == 1 else ""),
    )
    examples = [each.rule for each in typed.values()]
    is_declared, changed = reading.guesses.get("format") != "csv", dict[str, list[str]]()
    for column in cells.columns:
        if typed[column.name].rule.doubt:
            is_usual = cells.decimal and not marks and not count(matches(column.texts, ","))
            usual = replace(settled, decimal=cells.decimal) if is_usual else settled
            typed[column.name] = type_column(column, usual)
            (rule := typed[column.name].rule).is_settled = True
            rule.caveat = rule.caveat or borrowed_order(rule, examples)
            if rule.decimal and rule.unit and not (rule.is_percent or rule.thousands):
                rule.caveat = rule.caveat or _THREE_PLACES
        if options.is_strict and not typed[column.name].rule.doubt:  # other files may resolve it
            _require_type(column.name, typed[column.name], options)
        is_guessed = not (options.types.get(column.name) or options.keeps_types)
        if is_guessed and column.texts is not None and column.is_text:
            if not is_declared and (own := typed[column.name]).values.type == pa.float64():
                texts, mark = pc.utf8_trim_whitespace(column.texts), own.rule.decimal or "."
                reading.styles[column.name] = (
                    not own.rule.steps and spelling_styles(texts, mark)
                ) or set()
                reading.endings[column.name] = [float_endings(texts, own.values)]
            if not reading.styles.get(column.name):
                typed[column.name] = _check_collisions(
                    column, typed[column.name], is_declared=is_declared
                )
            if (own := typed[column.name]).rule.kind == "number" and not own.rule.caveat:
                own.rule.caveat = _plus_caveat(column.texts, own.values, is_declared=is_declared)
                if not (is_declared or own.rule.caveat) and holds(column.texts, b"+"):
                    reading.may_merge.add(column.name)
            if is_declared and (kind := typed[column.name].rule.kind) not in ("text", "native"):
                changed.setdefault(f"read as {kind}s", []).append(column.name)
                if column.values is None:
                    reading.spellings[column.name] = pc.unique(column.texts)
        if is_guessed and getattr(typed[column.name].values, "type", None) == pa.float64():
            _note_zeros(column, rule := typed[column.name].rule, reading, is_declared=is_declared)
            if not rule.caveat and _may_be_versions(column, rule, reading.zeros.get(column.name)):
                rule.caveat = MAY_BE_VERSIONS
            elif reading.zeros.get(column.name) == "any" and _may_be_thousands(column, options):
                rule.caveat = rule.caveat or _THREE_PLACES
        if (rule := typed[column.name].rule).kind == "text" and TRIM in rule.steps:
            changed.setdefault("trimmed", []).append(column.name)
        if is_guessed and rule.kind == "text" and column.objects and _has_several_types(column):
            changed.setdefault("mixed with other values, which became text", []).append(column.name)
            rule.caveat = rule.caveat or _same_text_caveat(column.objects)
        if column.has_times and rule.kind != "native" and not options.types.get(column.name):
            advice = f" To keep them, turn on {KEEP_TYPES}." * (column.times is not None)
            reading.notes.append(
                f"The times of day in column {quoted(column.name)} were read as "
                f"{rule.kind}{'s' * (rule.kind != 'text')}.{advice}"
            )
        if column.has_long_integers and rule.kind == "text" and not options.types.get(column.name):
            reading.notes.append(
                f"Column {quoted(column.name)} has very large integers, so it was read as text. "
                "For numbers, set its type to decimal(38,0)."
            )
        is_open = is_guessed and column.name not in options.types and _DATE_NAME.search(column.name)
        if is_open and typed[column.name].rule.kind != "date" and _serial_days(column):
            reading.warnings.append(
                f"Column {quoted(column.name)} was read as numbers, but these may be Excel serial "
                "dates. Set its type to date or number."
            )
        may_be_list = rule.decimal == reading.guesses.get("separator") and rule.kind == "number"
        if may_be_list and is_guessed and not (options.decimal or rule.thousands or rule.unit):
            rule.caveat = rule.caveat or _COMMA
        if is_guessed and column.texts is not None:
            if rule.caveat in ("", MIXED_ZONES):
                rule.caveat = _ambiguity_caveat(column.texts, rule, options) or rule.caveat
            if _may_be_dotted_codes(column, rule) and not options.date_order:
                rule.caveat = rule.caveat or _DATED_CODES
            if rule.formats == ["%Y.%m.%d"] and is_version_name(column.name):
                rule.caveat = rule.caveat or _DATED_VERSIONS
        _report(column.name, typed[column.name], reading)
    reading.notes += starmap(change_note, changed.items())
    _report_misfits(typed, cells, options, reading)
    for key, values in (
        ("decimal", {each.rule.decimal for each in typed.values()}),
        ("dateOrder", {each.rule.order for each in typed.values()}),
    ):
        if len(values := values - {""}) == 1:
            reading.guesses.setdefault(key, values.pop())
    return typed


def _require_type(name: str, typed: TypedColumn, options: Options) -> None:
    """Raise `TableError` if a column did not get the type that is set for it."""
    forced, reason = options.types.get(name), typed.remark
    if forced == "integer" and typed.rule.caveat and pa.types.is_floating(typed.values.type):
        reason = "it has fractions or very large numbers"
    if forced and reason:
        text = f"column {quoted(name)} cannot be read as {forced}: {reason}."
        raise TableError(f"{text} Fix the file, or change the column type.", field="types")


def _plus_caveat(texts: Any, values: Any, *, is_declared: bool) -> str:
    """Return a caveat if declared text lost a plus, or positive integers, which may be codes."""
    if not holds(texts, b"+") or not len(signed := texts.filter(matches(texts, SIGNED))):
        return ""
    may_be_codes = is_declared or (values.type == pa.int64() and pc.min(values).as_py() > 0)
    return _LOST_PLUS.format(quoted(pc.min(signed))) if may_be_codes else ""


def zero_note(style: int | str) -> str:
    """Return the entry in `zero_notes` for one of the `spelling_styles`, if it has zeros."""
    return str(style - 1) if isinstance(style, int) and style > 2 else "pointed"


def _note_zeros(column: Column, rule: Rule, reading: Reading, *, is_declared: bool) -> None:
    """Note dropped trailing zeros, which matter only if a later step takes the numbers as text."""
    if styles := reading.styles.get(column.name):
        if "short" not in styles:
            reading.zeros[column.name] = zero_note(min(styles, key=str))
        return
    if column.texts is None or not column.is_text:
        return
    texts = pc.utf8_trim_whitespace(column.texts)
    mark = rule.decimal or "."
    if not len(padded := texts.filter(matches(texts, rf"^[-+]?\d*[{mark}]\d*0$"))):
        return
    longer = padded.filter(matches(padded, r"\d0$"))
    places = [each for each in spelling_styles(texts, mark) or () if isinstance(each, int)]
    if places and places[0] and (len(longer) or is_declared):
        reading.zeros[column.name] = str(places[0] - 1)
        return
    reading.zeros[column.name] = "any" if len(longer) or is_declared else "pointed"
    if is_declared and len(longer) and not rule.thousands:  # prices have a fixed number of places
        rule.caveat = rule.caveat or (
            f"has text such as {quoted(longer[0])}, which lost its trailing zeros as a number. Set "
            "the column type to text or number"
        )


def is_version_name(name: str) -> bool:
    """Return whether a column name suggests versions or an outline: ``fw``, ``appRelease``."""
    words = re.sub(r"([a-z])([A-Z])", r"\1 \2", name).lower().replace("conversion", "")
    return bool(_VERSION_NAME.search(words))


def _may_be_thousands(column: Column, options: Options) -> bool:
    """Return whether all numbers are like 950 or 1.200."""
    fits = matches(column.texts, r"^\s*-?(?:\d{1,3}|[1-9]\d{0,2}\.\d{3})\s*$")
    return not options.decimal and count(fits) == count(matches(column.texts, r"\d"))


def _may_be_versions(column: Column, rule: Rule, note: str | None) -> bool:
    """Return whether a column with this entry in `zero_notes` lost zeros that may be significant.

    Its name suggests that, or it counts on from 3.9 to 3.10; prices have 3.90 and 3.05.
    """
    if note in (None, "pointed") or rule.decimal == "," or rule.unit:
        return False
    if is_version_name(column.name):
        return True
    if note != "any" or _AMOUNT_NAME.search(column.name):
        return False
    texts = pc.utf8_trim_whitespace(column.texts)
    is_counted = matches(texts, r"^\d+\.(?:0|[1-9]\d?)$")
    return count(is_counted) == count(matches(texts, r"\d"))


def _has_several_types(column: Column) -> bool:
    return len({*map(type, column.objects or ())} - {type(None)}) > 1


def _same_text_caveat(cells: Sequence[Any]) -> str:
    """Return a caveat if a string equals the text of another value, such as "1" and 1."""
    strings = {cell for cell in cells if isinstance(cell, str)}
    others = {text_of(cell) for cell in cells if not isinstance(cell, str | None)}
    if not (same := strings & others):
        return ""
    return (
        f"has the value {min(same)} and the text {quoted(min(same))}, which became the same text. "
        f"Set the column type to text, or turn on {KEEP_TYPES}"
    )


def _may_be_dotted_codes(column: Column, rule: Rule) -> bool:
    """Return whether dates such as 01.02.03 have neither a telling name nor recent years."""
    is_short = any(re.fullmatch(r"%[dmy]\.%[dm]\.%[dy]", each) for each in rule.formats)
    if not is_short or _DATE_NAME.search(column.name):
        return False
    return bool(count(matches(column.texts, r"\.[01]\d\s*$")))


def _ambiguity_caveat(texts: Any, rule: Rule, options: Options) -> str:
    """Return a caveat if numbers may be lists of codes, or times with offsets may be ranges."""
    if rule.kind == "date" and any("%S" in x for x in rule.formats) and holds(texts, b":60"):
        return "has leap seconds, which became the next second. Set the column type to text or date"
    if rule.kind == "number" and rule.thousands == "." and not options.decimal:
        if count(matches(texts, _IP_ADDRESS)) == count(matches(texts, r"\d")):
            return "was read as numbers, but may hold IP addresses. Set its type to text or number"
    elif rule.kind == "number" and rule.thousands == "," and not options.decimal:
        if count(matches(texts, r"^\s*(\d+|\d{3}(,\d{3})+)\s*$")) == count(matches(texts, r"\d")):
            return (
                'was read as numbers, so "101,102" would be 101102, but it may hold lists. Set the '
                "column type to text or number"
            )
    elif any(re.search(r" %H:%M ?%z", format) for format in rule.formats):
        ranges = texts.filter(matches(texts, r" \d\d?:\d\d ?-\d\d:\d\d"))
        if len(ranges):
            return (
                f"was read as times with UTC offsets, but {quoted(ranges[0])} may be a range of "
                "times. Set the column type to text or date"
            )
    return ""


def change_note(change: str, names: list[str]) -> str:
    """Return the log line about what was done to the strings of some columns."""
    advice = f"To keep it as it is, turn on {KEEP_TYPES}."
    return f"The text in {listed(names, _LOGGED_COLUMNS)} was {change}. {advice}"


def merge_remark(name: str, spellings: list[Any], options: Options, *, is_declared: bool) -> str:
    """Return the warning if distinct strings from several files become equal values."""
    column = Column(name, pa.chunked_array(spellings))
    typed = replace(type_column(column, options), remark="")
    typed.rule.caveat = ""
    typed = _check_collisions(column, typed, is_declared=is_declared)
    return typed.remark or typed.rule.caveat


def borrowed_order(rule: Rule, examples: Iterable[Rule]) -> str:
    """Return a caveat if the day and month order was inferred from dates in another notation."""

    def notation(each: Rule) -> set[str]:
        return {re.sub(r"%[dm]", "", re.split("[ T]", text)[0]) for text in each.formats}

    shown = {text for each in examples if each.order for text in notation(each)}
    if not (rule.order and shown) or notation(rule) & shown:
        return ""
    return (
        'took the order of day and month from dates in another notation. Set "Date order", or the '
        "column type to text if it holds codes"
    )


def _check_collisions(column: Column, typed: TypedColumn, *, is_declared: bool) -> TypedColumn:
    """Warn if distinct strings became equal values, or undo that if the file declares them text."""
    is_strict = is_declared and column.values is None
    if typed.rule.kind in ("text", "native"):
        return typed
    has_plus = typed.values.type == pa.int64() and holds(column.texts, b"+")
    if not (is_strict or has_plus or typed.values.type == pa.float64()):
        return typed
    texts = pc.utf8_trim_whitespace(_all_texts(column))
    cells = pa.table({"value": typed.values, "text": texts}).drop_null()
    cells = cells.group_by(["value", "text"], use_threads=False).aggregate([])
    # in a CSV file, 1,000 and 1000 are the same number in two notations, but +49 may be a code
    digits = partial(pc.replace_substring_regex, pattern=r"^(\+[1-9]\d*)$|\D", replacement=r"\1")
    keys = cells["text"] if is_strict else digits(cells["text"])
    ends = [(name, end) for name in ("key", "text") for end in ("min", "max")]
    groups = cells.append_column("key", keys).group_by("value").aggregate(ends)
    merged = groups.filter(pc.not_equal(groups["key_min"], groups["key_max"])).sort_by("value")
    if not len(merged):
        if is_strict:
            typed.rule.caveat = typed.rule.caveat or _spacing_or_marker_caveat(column, typed)
        return typed
    pair = f"{quoted(merged['text_min'][0])} and {quoted(merged['text_max'][0])}"
    advice = f"Set the column type to text or {typed.rule.kind}"
    if is_strict:
        remark = f"{pair} would be the same {typed.rule.kind}"
        return replace(_as_text(column), remark=remark, is_declared_text=True)
    typed.rule.caveat = typed.rule.caveat or f"has {pair}, {SAME_NUMBER}. {advice}"
    return typed


def _spacing_or_marker_caveat(column: Column, typed: TypedColumn) -> str:
    """Return a caveat if strings merge that differ in outer spaces, or that all mean "missing"."""
    cells = pa.table({"value": typed.values, "text": column.texts})
    cells = cells.filter(matches(column.texts, r"\S"))
    groups = cells.group_by("value").aggregate([("text", "min"), ("text", "max")])
    merged = groups.filter(pc.not_equal(groups["text_min"], groups["text_max"])).sort_by("value")
    if typed.misfit_count:  # those cells have their own warning
        merged = merged.drop_null()
    if not len(merged):
        return ""
    pair = f'"{merged["text_min"][0]}" and "{merged["text_max"][0]}"'
    outcome = f"the same {typed.rule.kind}" if merged["value"][0].is_valid else "empty cells"
    return f"has {pair}, which became {outcome}. Set the column type to text or {typed.rule.kind}"


def _misfit_rows(name: str, typed: TypedColumn, cells: Cells) -> BadRows:
    def cell(column: Column, at: int) -> Any:
        arrays = (array for array in (column.texts, column.values) if array is not None)
        present = (value for array in arrays if (value := array[at].as_py()) is not None)
        return next(present, column.objects[at] if column.objects else None)

    rows = {cells.rows[at]: [cell(each, at) for each in cells.columns] for at, _ in typed.misfits}
    names = [each.name for each in cells.columns]
    return file_rows(rows, names, count=typed.misfit_count, column=name)


def _report_misfits(
    typed: dict[str, TypedColumn], cells: Cells, options: Options, reading: Reading
) -> None:
    """Warn in one line of all cells that do not fit the type of their column."""
    rows = cells.rows
    columns = [(name, each) for name, each in typed.items() if each.misfit_count]
    for name, each in columns:
        if each.expected:
            more = each.misfit_count - 1
            outcome = (
                f"the column was read as text to keep it{f' and {more:,} more' * bool(more)}. Set "
                f"the column type to {each.expected} to leave such cells empty, or to text"
            )
            _report_first(name, each, outcome, cells, options, reading)
    columns = [(name, each) for name, each in columns if not each.expected]
    total = sum(each.misfit_count for _, each in columns)
    if total == 1 or (total and options.is_strict):
        _report_first(*columns[0], "the cell was left empty", cells, options, reading)
    elif total:
        parts = [_misfits_text(name, each, rows) for name, each in columns[:_NAMED_COLUMNS]]
        if others := [name for name, _ in columns[_NAMED_COLUMNS:]]:
            parts.append(f"others in {listed(others)}")
        reading.warnings.append(f"{total:,} cells were left empty: {'; '.join(parts)}.")


def _report_first(
    name: str, typed: TypedColumn, outcome: str, cells: Cells, options: Options, reading: Reading
) -> None:
    (at, text), kind = typed.misfits[0], typed.expected or typed.rule.kind
    seen = f"Row {cells.rows[at]}, column {quoted(name)}: {quoted(text)} is not {_expected(kind)}"
    reading.misfit(options, seen, outcome, partial(_misfit_rows, name, typed, cells))


def _expected(kind: str) -> str:
    return "true or false" if kind == "boolean" else f"a {kind}"


def _misfits_text(name: str, typed: TypedColumn, rows: Sequence[int]) -> str:
    """Return ``"n/a" in column "price" is not a number (rows 3, 8 and 12 more of the file)``."""
    texts = listed(list(dict.fromkeys(text for _, text in typed.misfits)))
    places = row_numbers([rows[at] for at, _ in typed.misfits], typed.misfit_count)
    expected = _expected(typed.rule.kind)
    return f"{texts} in column {quoted(name)} is not {expected} ({places} of the file)"


def _report(name: str, typed: TypedColumn, reading: Reading) -> None:
    reading.rules[name] = typed.rule
    if typed.remark:
        remarks = reading.notes if typed.is_declared_text else reading.warnings
        remarks.append(f"Column {quoted(name)} was read as text: {typed.remark}.")
    if typed.rule.caveat:
        reading.warnings.append(f"Column {quoted(name)} {typed.rule.caveat}.")
    if typed.rule.formats and "/" in (zone := getattr(typed.values.type, "tz", None) or ""):
        reading.notes.append(GUESSED_ZONE.format(quoted(name), zone))
    if UNGUARD in typed.rule.steps:
        reading.notes.append(
            f"Column {quoted(name)} lost the apostrophe that escapes a leading =, +, - or @."
        )
    if typed.rule.is_percent:
        reading.notes.append(f"Column {quoted(name)} contains percentages: 50% is read as 0.5.")
    elif typed.rule.unit and typed.rule.kind == "number":
        reading.notes.append(f"Column {quoted(name)} was read without its unit, {typed.rule.unit}.")
    if any("%y" in format for format in typed.rule.formats):
        years = set(pc.unique(pc.year(typed.values)).to_pylist())
        remarks = reading.notes if years.isdisjoint(DOUBTFUL_YEARS) else reading.warnings
        remarks.append(TWO_DIGIT_YEARS.format(quoted(name)))


def type_column(column: Column, options: Options) -> TypedColumn:
    """Convert a column to its configured or inferred type.

    Raises:
        TableError: A number is too large for its decimal type.
    """
    forced = options.types.get(column.name, "")
    digits = digits_of(forced)
    kind = "number" if digits else _KINDS.get(forced, forced)
    typed = _of_kind(column, kind, options)
    if kind == forced or typed.rule.kind == "text" or isinstance(typed.values, Sequence):
        return typed
    if digits:
        try:
            typed.values, rounded = as_decimals(typed.values, *digits)
        except pa.ArrowInvalid:
            text = f"column {quoted(column.name)} has a number that does not fit {forced}."
            raise TableError(f"{text} Allow more digits.", field="types") from None
        if rounded:
            typed.rule.caveat = f"has numbers such as {rounded}, which were rounded to {forced}"
    elif forced == "integer":
        if pa.types.is_floating(typed.values.type) and typed.values.null_count < len(typed.values):
            typed.rule.caveat = typed.rule.caveat or _NOT_INTEGERS
    elif forced == "day":
        local = wall_clock(typed.values)
        typed.values = local.cast(pa.date32())
        if count(pc.not_equal(pc.floor_temporal(local, unit="day"), local)):
            typed.rule.caveat = "has times of day, which were dropped. Use date instead of day"
    else:
        typed.values = _as_floats(typed.values, may_round=True)
    return typed


def _of_kind(column: Column, forced: str, options: Options) -> TypedColumn:
    own_kind = _kind_of(column.values)
    if column.texts is None and column.values is None:
        return TypedColumn(column.objects, Rule("native"))
    if options.keeps_types and not forced and column.times is not None:
        return TypedColumn(column.times, Rule("native"))
    if options.keeps_types and forced in ("", "text") and (exact := _verbatim(column, options)):
        return exact
    if forced == "date" and (serials := _serial_days(column)) is not None:
        days = pd.to_timedelta(serials.values.cast(pa.float64()).to_numpy(), unit="D").round("s")
        values = pa.array((_EXCEL_DAY_0 + days).as_unit("us"))
        return replace(serials, values=values, rule=Rule("date", is_mixed=True))
    if forced and own_kind not in ("", forced):
        typed = _of_kind(Column(column.name, _all_texts(column)), forced, options)
        typed.rule.has_own_values, typed.rule.is_mixed = True, forced != "text"
        return typed
    if column.texts is None or (own_kind and column.texts.null_count == len(column.texts)):
        return TypedColumn(column.values, Rule("native"))
    if kind := forced or own_kind:
        return _as_kind(column, kind, options)
    kind = likely_kind(kind_counts(sample := _sample(column.texts)))
    typed = _as_kind(column, kind, options)  # a conversion succeeds only if all cells agree
    is_sampled = len(sample) < len(column.texts) - column.texts.null_count
    if (
        typed.rule.kind in ("text", "duration")  # the latter takes 7:30 too
        and is_sampled
        and not (kind == "text" and _are_words(column.texts, sample))
    ):
        overall = likely_kind(kind_counts(column.texts))
        return typed if overall == kind else _as_kind(column, overall, options)
    return typed


def _are_words(texts: Any, sample: Any) -> bool:
    """Return whether a column has a word and no digit, by its bytes, which is fast."""
    letters = (np.frombuffer(chunk.buffers()[2] or b"", np.uint8) for chunk in texts.chunks)
    has_digits = any(((each - ord("0") < 10) | (each > 127)).any() for each in letters)
    return not has_digits and kind_counts(sample)["filled"] > 0


def _as_kind(column: Column, kind: str, options: Options) -> TypedColumn:
    forced, own_kind = options.types.get(column.name), _kind_of(column.values)
    if kind == "duration" and not (forced or own_kind or count(matches(column.texts, DURATION))):
        kind = "text"  # times of day
    if kind == "text":
        return _as_text(column)
    if kind == "number" and not own_kind and (whole := plain_integers(column.texts)) is not None:
        return TypedColumn(whole, Rule("number"))
    try:
        return _converted(column, kind, options)
    except (NotNumbersError, MixedDatesError) as reason:
        return replace(_as_text(column), remark=str(reason))


def _verbatim(column: Column, options: Options) -> TypedColumn | None:
    """Return a column unconverted if the file declares it as text; otherwise None."""
    if column.texts is None or not column.is_text:
        return None
    kinds = {*map(type, column.objects or ())} - {type(None)}
    if (
        len(kinds) > 1
        and column.texts.null_count < len(column.texts)
        and not options.types.get(column.name)
    ):
        cells = [None if cell == "" else cell for cell in column.objects or ()]
        return TypedColumn(cells, Rule("native", is_mixed=True))
    if column.values is None:
        if column.objects:
            return _as_text(column)
        texts, caveat = _unguarded(column.texts) if options.format == "csv" else (column.texts, "")
        return TypedColumn(texts, Rule(caveat=caveat, steps=[UNGUARD] * (texts != column.texts)))
    if options.types.get(column.name) or column.texts.null_count == len(column.texts):
        return None
    pairs = zip(column.texts.to_pylist(), column.values.to_pylist(), strict=True)
    return TypedColumn([text or value for text, value in pairs], Rule("native", is_mixed=True))


def _as_floats(numbers: Any, *, may_round: bool) -> Any:
    try:
        return numbers.cast(pa.float64(), safe=not may_round)
    except pa.ArrowInvalid:
        raise NotNumbersError("it has fractions, and integers with too many digits") from None


def _serial_days(column: Column) -> TypedColumn | None:
    """Return a column as numbers if they can be Excel serial dates from 1927 to 2118."""
    typed = type_column(column, Options())
    if typed.rule.kind == "text" or _kind_of(typed.values) != "number":
        return None
    ends = pc.min_max(typed.values).as_py()
    return typed if ends["min"] and 10_000 <= ends["min"] <= ends["max"] < 80_000 else None


def _converted(column: Column, kind: str, options: Options) -> TypedColumn:
    is_forced = bool(forced := options.types.get(column.name, ""))
    is_exact = bool(digits_of(forced))
    texts = pc.utf8_trim_whitespace(column.texts)
    is_trimmed = not texts.equals(column.texts)
    is_wide = holds(texts, b"\xef\xbc") and bool(count(matches(texts, "[０-９]")))
    texts = pc.utf8_normalize(texts, "NFKC") if is_wide else texts
    if kind == "number":
        values, rule = read_numbers(texts, options.decimal, is_forced=is_forced, is_exact=is_exact)
        is_code = not is_forced and is_code_name(column.name)
        if is_code and count(matches(texts, SPELLED)):
            raise NotNumbersError(
                "its name suggests codes, which would change as numbers. Set the column type to "
                "text or number"
            )
        if is_code and count(matches(texts, r"\dE\+\d\d$")):
            rule.caveat = rule.caveat or _SHORTENED
    elif kind == "duration":
        values = pa.chunked_array([pa.array(read_durations(cells := texts.to_pandas()))])
        rule = Rule("duration", caveat=minutes_caveat(column.name, cells))
    elif kind == "date":
        values, rule = read_dates(
            texts, options.date_order, is_forced=is_forced, is_local=forced == "day"
        )
    else:
        values, rule = _booleans(texts, is_forced=is_forced)
    if values is None:
        example = texts.filter(matches(texts, r"\d[-/.,]\d"))[:1] or texts.drop_null()
        text = _as_text(column)
        text.rule.doubt, text.remark = rule.doubt, _ADVICE[rule.doubt].format(quoted(example[0]))
        return text
    rule.steps[:0] = [TRIM] * is_trimmed + [NARROW] * is_wide
    is_left_out = pc.and_(values.is_null(), texts.is_valid())
    places = pc.indices_nonzero(is_left_out.combine_chunks())  # Arrow 18 crashes without a chunk
    left_out = texts.filter(is_left_out)
    rule.blanks = pc.unique(left_out).to_pylist()
    is_misfit = pc.invert(_is_among(left_out, NULL_MARKERS | {""}))
    is_invalid = pc.and_not(is_misfit, _is_among(left_out, ERROR_MARKERS))
    invalid = left_out.filter(is_invalid)
    fitting = len(values) - values.null_count
    rule.has_own_values = column.values is not None
    rule.is_mixed = rule.has_own_values and fitting > 0
    if column.values is not None:
        if fitting and values.type != column.values.type and kind == "date":
            raise MixedDatesError("only some of its timestamps have a time zone")
        own = column.values.cast(TEXT) if is_exact else column.values
        if fitting and values.type != own.type:  # integers mixed with fractions
            own, values = (_as_floats(each, may_round=is_forced) for each in (own, values))
        values = pc.coalesce(own, values) if fitting else own
        fitting = len(values) - values.null_count
    with_digits = count(matches(invalid, r"\d"))
    are_codes = kind == "number" and with_digits > max(1, fitting / 20)  # 12, 14, 14a, 16b
    if not is_forced and (len(invalid) >= max(fitting, 1) or are_codes or not fitting):
        text = _as_text(column)
        if fitting >= len(invalid) > 0:
            text.remark = (
                f"it contains values such as {quoted(invalid[0])}. Set the column type to "
                "override this"
            )
        return text
    typed = TypedColumn(values, rule)
    if len(invalid) and not is_forced:
        typed, is_misfit = replace(_as_text(column), expected=kind), is_invalid
        typed.rule.decimal = rule.decimal  # appended rows must use it too
        if kind == "number" and "." in rule.thousands:
            typed.rule.caveat = (
                "has points between thousands, which later steps take for decimal points unless "
                "the remaining rows have a decimal comma. Set the column type to number"
            )
    first = zip(
        places.filter(is_misfit)[:_NAMED_CELLS].to_pylist(),
        left_out.filter(is_misfit)[:_NAMED_CELLS].to_pylist(),
        strict=True,
    )
    return replace(typed, misfits=list(first), misfit_count=count(is_misfit))


def _kind_of(values: Any) -> str:
    if values is None or isinstance(values, Sequence):
        return ""
    if pa.types.is_boolean(values.type):
        return "boolean"
    if pa.types.is_duration(values.type):
        return "duration"
    return "date" if pa.types.is_temporal(values.type) else "number"


def _sample(texts: Any) -> Any:
    """Return some cells from all parts of a column, to choose the conversion to try first."""
    if len(texts := texts.drop_null()) <= 400:
        return texts
    starts = range(0, len(texts), len(texts) // 8)
    return pa.chunked_array([x for at in starts for x in texts[at : at + 8].chunks], texts.type)


def _booleans(texts: Any, *, is_forced: bool) -> tuple[Any, Rule]:
    meanings = dict.fromkeys(TRUE + _YES * is_forced, True)
    meanings |= dict.fromkeys(FALSE + _NO * is_forced, False)
    lower = pc.utf8_lower(texts)
    places = pc.index_in(lower, value_set=pa.array(list(meanings), TEXT))
    used = set(pc.unique(lower).to_pylist())
    words = {word: meaning for word, meaning in meanings.items() if word in used}
    return pa.array(list(meanings.values())).take(places), Rule("boolean", words=words)


def _is_among(texts: Any, words: Any) -> Any:
    return pc.is_in(pc.utf8_lower(texts), value_set=pa.array(list(words), TEXT))


def _all_texts(column: Column) -> Any:
    if column.values is None:
        return column.texts
    own = pa.array([text_of(value) or None for value in column.values.to_pylist()], TEXT)
    return pa.chunked_array([own]) if column.texts is None else pc.coalesce(column.texts, own)


def _as_text(column: Column) -> TypedColumn:
    rule = Rule(has_own_values=column.values is not None)
    if column.objects is not None and column.values is None:
        exact = [None if cell is None else text_of(cell) for cell in column.objects]
        return TypedColumn(pa.array(exact, TEXT), rule)
    texts = _all_texts(column)
    if any(not pc.utf8_trim_whitespace(chunk).equals(chunk) for chunk in texts.chunks):
        padded, texts = texts, pc.utf8_trim_whitespace(texts)
        texts = pc.if_else(pc.equal(texts, ""), None, texts)
        if _merges(padded, texts):
            rule.caveat = SAME_TEXT
        rule.steps.append(TRIM)
    if holds(texts, b"'") and count(matches(texts, UNGUARD[0])):
        texts, caveat = _unguarded(texts)
        rule.caveat = ". It also ".join(filter(None, (rule.caveat, caveat)))
        rule.steps.append(UNGUARD)
    return TypedColumn(texts, rule)


def _unguarded(escaped: Any) -> tuple[Any, str]:
    """Return strings without the apostrophes that escape formulas, and a caveat if some merge."""
    texts = pc.replace_substring_regex(escaped, *UNGUARD)
    return texts, _SAME_UNGUARDED * _merges(escaped, texts)


def _merges(before: Any, after: Any) -> bool:
    """Return whether a cleanup step has made different strings equal."""
    changed = pc.unique(after.filter(pc.not_equal(after, before)))
    return len(pc.unique(before.filter(pc.is_in(after, changed)))) > len(changed)


def holds(texts: Any, sought: bytes) -> bool:
    """Return whether a byte sequence may occur in a column; scans gigabytes per second."""
    buffers = (chunk.buffers()[2] for chunk in texts.chunks)
    return any(buffer is not None and sought in bytes(buffer) for buffer in buffers)


def to_series(values: Any) -> pd.Series[Any]:
    """Convert typed values to a Series, with nullable integers and booleans if needed."""
    if isinstance(values, Sequence):
        return pd.Series(values, dtype=object)
    if is_held(values.type) and values.type != pa.null():
        return pd.Series(pd.arrays.ArrowExtensionArray(values))
    with_gaps = {pa.int64(): pd.Int64Dtype(), pa.bool_(): pd.BooleanDtype()}
    series: pd.Series[Any] = values.to_pandas(
        types_mapper=with_gaps.get if values.null_count else None
    )
    if (zone := getattr(series.dtype, "tz", None)) and zone_name(zone) != str(zone):
        series = series.dt.tz_convert(zone_name(zone))
    return series.copy() if series.dtype.kind in "iufmM" else series  # Arrow's memory is read-only
