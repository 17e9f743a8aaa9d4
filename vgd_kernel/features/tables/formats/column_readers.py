"""Converts the cells of one column to its configured or inferred type.

`type_column` asks each of `_READERS` in turn, and the first one that applies gives the result.
"""

from collections.abc import Sequence
from dataclasses import field, replace
from typing import Any

import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.compute as pc

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.formats.cells import TEXT, Column, all_texts, text_of
from vgd_kernel.features.tables.formats.dates import (
    MIXED_ZONES,
    MixedDatesError,
    read_dates,
    wall_clock,
)
from vgd_kernel.features.tables.formats.kinds import FALSE, TRUE, kind_counts, likely_kind
from vgd_kernel.features.tables.formats.numbers import (
    CodesError,
    NotNumbersError,
    as_decimals,
    count,
    matches,
    plain_integers,
    read_numbers,
)
from vgd_kernel.features.tables.formats.options import (
    Options,
    Rule,
    TableError,
    digits_of,
    quoted,
)
from vgd_kernel.features.tables.formats.script_reading import DURATION, SPELLED, read_durations
from vgd_kernel.features.tables.formats.string_bytes import (
    holds,
    may_be_padded,
    may_start_with,
)
from vgd_kernel.features.tables.pandas_helpers.notation import (
    FORMULA_ERRORS,
    NO_VALUE,
    NULL_MARKERS,
)
from vgd_kernel.features.tables.steps.columns import minutes_caveat
from vgd_kernel.features.tables.steps.table import is_code_name

TRIM = (r"^\s+|\s+$", "")
NARROW = ("NFKC", "")
"""The cleanup step that converts full-width East Asian digits to ASCII."""

UNGUARD = (r"^'('*[=+\-@\t\r])", r"\1")
"""The cleanup step that removes the apostrophe with which a CSV file escapes a formula."""

_YES = ("yes", "y", "ja", "oui", "sí", "si", "1", "x")
_NO = ("no", "n", "nein", "non", "nee", "0")
_KINDS = {"integer": "number", "float": "number", "day": "date"}
_NAMED_CELLS = 5
_EXCEL_DAY_0 = pd.Timestamp("1899-12-30")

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
        misfit_positions: The positions of all invalid cells.
        misfit_count: The number of invalid cells.
        expected: The type that those cells violate, if the column stays text to preserve them.
        remark: Why the column stays text although it resembles another type.
    """

    values: Any
    rule: Rule
    misfits: list[tuple[int, str]] = field(default_factory=list)
    misfit_positions: Any = ()
    misfit_count: int = 0
    expected: str = ""
    remark: str = ""

    def holds_numbers(self) -> bool:
        """Return whether it has numbers, even if it stays text for a few other cells."""
        kind = self.expected or self.rule.kind
        return (_kind_of(self.values) if kind == "native" else kind) == "number"


def type_column(column: Column, options: Options) -> TypedColumn:
    """Convert a column to its configured or inferred type.

    Raises:
        TableError: A number is too large for its decimal type.
    """
    column_type = options.types.get(column.name, "")
    kind = "number" if digits_of(column_type) else _KINDS.get(column_type, column_type)
    typed = _read(column, kind, options)
    is_converted = typed.rule.kind != "text" and not isinstance(typed.values, Sequence)
    if is_converted and kind != column_type:
        _narrow(typed, column.name, column_type)
    return typed


def _read(column: Column, kind: str, options: Options) -> TypedColumn:
    """Return the result of the first reader that applies; ``kind`` is empty unless it is set."""
    for reader in _READERS:
        if typed := reader(column, kind, options):
            return typed
    return _read_inferred(column, options)


def _read_nested(column: Column, kind: str, options: Options) -> TypedColumn | None:
    """Keep lists, objects and bytes as they are."""
    if column.texts is None and column.values is None:
        return TypedColumn(column.objects, Rule("native"))
    return None


def _read_kept_times(column: Column, kind: str, options: Options) -> TypedColumn | None:
    """Keep a workbook's times of day, under "Keep the source's types"."""
    if options.keeps_types and not kind and column.times is not None:
        return TypedColumn(column.times, Rule("native"))
    return None


def _read_kept_text(column: Column, kind: str, options: Options) -> TypedColumn | None:
    """Keep the cells that the file declares as text, under "Keep the source's types"."""
    if not options.keeps_types or kind not in ("", "text"):
        return None
    if column.texts is None or not column.is_text:
        return None
    has_strings = column.texts.null_count < len(column.texts)
    if has_strings and not kind and has_several_types(column):
        cells = [None if cell == "" else cell for cell in column.objects or ()]
        return TypedColumn(cells, Rule("native", is_mixed=True))
    if column.values is None:
        if column.objects:
            return as_text(column)
        rule = Rule()
        texts = _unguard(column.texts, rule) if options.format == "csv" else column.texts
        return TypedColumn(texts, rule)
    if kind or not has_strings:
        return None
    pairs = zip(column.texts.to_pylist(), column.values.to_pylist(), strict=True)
    return TypedColumn([text or value for text, value in pairs], Rule("native", is_mixed=True))


def _read_serial_dates(column: Column, kind: str, options: Options) -> TypedColumn | None:
    """Read a column that is set to date as Excel's serial numbers, from 1927 to 2118."""
    if kind != "date":
        return None
    serials = type_column(column, Options())
    if serials.rule.kind == "text" or _kind_of(serials.values) != "number":
        return None
    ends = pc.min_max(serials.values).as_py()
    if not (ends["min"] and 10_000 <= ends["min"] <= ends["max"] < 80_000):
        return None
    days = pd.to_timedelta(serials.values.cast(pa.float64()).to_numpy(), unit="D").round("s")
    values = pa.array((_EXCEL_DAY_0 + days).as_unit("us"))
    return replace(serials, values=values, rule=Rule("date", is_mixed=True))


def _read_overridden(column: Column, kind: str, options: Options) -> TypedColumn | None:
    """Convert the file's typed values to another type that is set, by way of their text."""
    if not kind or _kind_of(column.values) in ("", kind):
        return None
    typed = _read(Column(column.name, all_texts(column)), kind, options)
    typed.rule.has_own_values = True
    typed.rule.is_mixed = kind != "text"
    return typed


def _read_native(column: Column, kind: str, options: Options) -> TypedColumn | None:
    """Keep a column that has only typed values."""
    has_strings = column.texts is not None and column.texts.null_count < len(column.texts)
    if column.values is not None and not has_strings:
        return TypedColumn(column.values, Rule("native"))
    return None


def _read_known_kind(column: Column, kind: str, options: Options) -> TypedColumn | None:
    """Parse strings as the type that is set, or that the typed values beside them have."""
    kind = kind or _kind_of(column.values)
    return _as_kind(column, kind, options) if kind else None


_READERS = (
    _read_nested,
    _read_kept_times,
    _read_kept_text,
    _read_serial_dates,
    _read_overridden,
    _read_native,
    _read_known_kind,
)


def _read_inferred(column: Column, options: Options) -> TypedColumn:
    """Parse strings as the type that most of them look like."""
    sample = _sample(column.texts)
    kind = likely_kind(kind_counts(sample))
    typed = _as_kind(column, kind, options)
    # A conversion succeeds only if all cells agree, but durations also accept times such as 7:30.
    is_confirmed = typed.rule.kind not in ("text", "duration")
    is_whole_column = len(sample) == len(column.texts) - column.texts.null_count
    if is_confirmed or is_whole_column or (kind == "text" and _are_words(column.texts, sample)):
        return typed
    overall = likely_kind(kind_counts(column.texts))
    return typed if overall == kind else _as_kind(column, overall, options)


def _narrow(typed: TypedColumn, name: str, column_type: str) -> None:
    """Turn numbers or dates into the decimals, integers, floats or days that are set."""
    if digits := digits_of(column_type):
        try:
            typed.values, rounded = as_decimals(typed.values, *digits)
        except pa.ArrowInvalid:
            text = f"column {quoted(name)} has a number that does not fit {column_type}."
            raise TableError(f"{text} Allow more digits.", field="types") from None
        if rounded and not typed.rule.caveat:
            typed.rule.caveat = (
                f"has numbers such as {rounded}, which were rounded to {column_type}"
            )
            typed.rule.is_caveat_accepted = True
    elif column_type == "integer":
        if pa.types.is_floating(typed.values.type) and typed.values.null_count < len(typed.values):
            typed.rule.caveat = typed.rule.caveat or (
                "is set to integer, but was read as floats, to keep numbers such as 1.5. Set its "
                "type to number, and round it in a formula if needed"
            )
    elif column_type == "day":
        local = wall_clock(typed.values)
        typed.values = local.cast(pa.date32())
        has_times = count(pc.not_equal(pc.floor_temporal(local, unit="day"), local))
        if has_times and typed.rule.caveat in ("", MIXED_ZONES):  # the days are local
            typed.rule.caveat = "has times of day, which were dropped. Use date instead of day"
            typed.rule.is_caveat_accepted = True
    else:
        typed.values = _as_floats(typed.values, may_round=True)


def _as_kind(column: Column, kind: str, options: Options) -> TypedColumn:
    """Return a column's strings parsed as a type, or as text if they do not fit it."""
    is_inferred = not options.types.get(column.name) and column.values is None
    if kind == "duration" and is_inferred and not count(matches(column.texts, DURATION)):
        kind = "text"  # times of day
    if kind == "text":
        return as_text(column)
    if kind == "number" and column.values is None:
        integers = plain_integers(column.texts)
        if integers is not None:
            return TypedColumn(integers, Rule("number"))
    try:
        return _convert(column, kind, options)
    except (NotNumbersError, MixedDatesError) as reason:
        return replace(as_text(column), remark=str(reason))


def _convert(column: Column, kind: str, options: Options) -> TypedColumn:
    column_type = options.types.get(column.name, "")
    texts, steps = _clean(column.texts)
    values, rule = _PARSERS[kind](texts, column.name, options)
    if values is None:
        return _as_ambiguous_text(column, texts, rule)
    rule.steps[:0] = steps

    is_unparsed = pc.and_(values.is_null(), texts.is_valid())
    positions = pc.indices_nonzero(is_unparsed.combine_chunks())  # Arrow 18 needs a chunk
    unparsed = texts.filter(is_unparsed)
    rule.blanks = pc.unique(unparsed).to_pylist()
    is_misfit = pc.invert(_is_among(unparsed, NULL_MARKERS | {""}))
    markers = NO_VALUE if options.is_strict else NO_VALUE | FORMULA_ERRORS
    is_invalid = pc.and_not(is_misfit, _is_among(unparsed, markers))
    if column.values is not None:
        values = _with_native_values(values, column.values, rule, column_type)

    typed = TypedColumn(values, rule)
    if not column_type:  # only a type that is set may empty a cell with content
        invalid = unparsed.filter(is_invalid)
        if text := _as_text_of_other_values(column, typed, invalid):
            return text
        if len(invalid):
            typed = _as_text_with_strays(column, rule)
            is_misfit = is_invalid
    elif options.is_strict and count(is_invalid):
        is_misfit = is_invalid  # the refusal names no marker
    typed.misfit_positions = positions.filter(is_misfit)
    first_positions = typed.misfit_positions[:_NAMED_CELLS].to_pylist()
    first_texts = unparsed.filter(is_misfit)[:_NAMED_CELLS].to_pylist()
    typed.misfits = list(zip(first_positions, first_texts, strict=True))
    typed.misfit_count = count(is_misfit)
    return typed


def _clean(cells: Any) -> tuple[Any, list[tuple[str, str]]]:
    """Return strings that are trimmed and have ASCII digits, and the steps that this took."""
    steps = []
    texts = _trim(cells)
    if texts is not cells:
        steps.append(TRIM)
    if holds(texts, b"\xef") and count(matches(texts, "[０-９]")):
        texts = pc.utf8_normalize(texts, "NFKC")
        steps.append(NARROW)
    return texts, steps


def _parse_numbers(texts: Any, name: str, options: Options) -> tuple[Any, Rule]:
    column_type = options.types.get(name, "")
    is_exact = bool(digits_of(column_type))
    parsed = read_numbers(texts, options.decimal, is_forced=bool(column_type), is_exact=is_exact)
    if not column_type and is_code_name(name) and count(matches(texts, SPELLED)):
        raise CodesError("its name suggests codes, which would change as numbers")
    return parsed


def _parse_dates(texts: Any, name: str, options: Options) -> tuple[Any, Rule]:
    column_type = options.types.get(name, "")
    is_day = column_type == "day"
    return read_dates(texts, options.date_order, is_forced=bool(column_type), is_local=is_day)


def _parse_durations(texts: Any, name: str, options: Options) -> tuple[Any, Rule]:
    cells = texts.to_pandas()
    values = pa.chunked_array([pa.array(read_durations(cells))])
    return values, Rule("duration", caveat=minutes_caveat(cells))


def _parse_booleans(texts: Any, name: str, options: Options) -> tuple[Any, Rule]:
    meanings = dict.fromkeys(TRUE, True) | dict.fromkeys(FALSE, False)
    if options.types.get(name):
        meanings |= dict.fromkeys(_YES, True) | dict.fromkeys(_NO, False)
    lower = pc.utf8_lower(texts)
    places = pc.index_in(lower, value_set=pa.array(list(meanings), TEXT))
    used = set(pc.unique(lower).to_pylist())
    words = {word: meaning for word, meaning in meanings.items() if word in used}
    return pa.array(list(meanings.values())).take(places), Rule("boolean", words=words)


_PARSERS = {
    "number": _parse_numbers,
    "date": _parse_dates,
    "duration": _parse_durations,
    "boolean": _parse_booleans,
}
"""Each returns the values, with null for an invalid cell, or None if the notation is ambiguous."""


def _with_native_values(parsed: Any, native: Any, rule: Rule, column_type: str) -> Any:
    """Return the values parsed from strings together with those that the file has typed."""
    rule.has_own_values = True
    rule.is_mixed = parsed.null_count < len(parsed)
    if digits_of(column_type):
        native = native.cast(TEXT)
    if not rule.is_mixed:
        return native
    if parsed.type != native.type:
        if rule.kind == "date":
            raise MixedDatesError("only some of its timestamps have a time zone")
        # integers mixed with fractions
        native = _as_floats(native, may_round=bool(column_type))
        parsed = _as_floats(parsed, may_round=bool(column_type))
    return pc.coalesce(native, parsed)


def _as_ambiguous_text(column: Column, texts: Any, rule: Rule) -> TypedColumn:
    examples = texts.filter(matches(texts, r"\d[-/.,]\d"))[:1] or texts.drop_null()
    text = as_text(column)
    text.rule.doubt = rule.doubt
    text.remark = _ADVICE[rule.doubt].format(quoted(examples[0]))
    return text


def _as_text_of_other_values(
    column: Column, typed: TypedColumn, invalid: Any
) -> TypedColumn | None:
    """Return a column as text if it has too many invalid cells for them to be mistakes."""
    valid_count = len(typed.values) - typed.values.null_count
    is_numeric = typed.rule.kind == "number"
    with_digits = count(matches(invalid, r"\d"))
    are_codes = is_numeric and with_digits > max(1, valid_count / 20)  # 12, 14, 14a, 16b
    if len(invalid) < valid_count and not are_codes:
        return None
    text = as_text(column)
    if valid_count >= len(invalid) > 0:
        example = invalid[0].as_py()
        text.remark = (
            f"it contains values such as {quoted(example)}. Set the column type to override this"
        )
    return text


def _as_text_with_strays(column: Column, rule: Rule) -> TypedColumn:
    """Return numbers or dates as text, to keep the few cells that are none."""
    text = replace(as_text(column), expected=rule.kind)
    text.rule.decimal = rule.decimal  # appended rows must use it too
    return text


def as_text(column: Column) -> TypedColumn:
    """Return a column as strings: verbatim from a format with types, and otherwise cleaned up."""
    rule = Rule(has_own_values=column.values is not None)
    if column.objects is not None and column.values is None:
        exact = [None if cell is None else text_of(cell) for cell in column.objects]
        return TypedColumn(pa.array(exact, TEXT), rule)
    cells = all_texts(column)
    texts = _trim(cells)
    if texts is not cells:
        rule.steps.append(TRIM)
        if count(is_blank := pc.equal(pc.binary_length(texts), 0)):
            texts = pc.if_else(is_blank, None, texts)
    return TypedColumn(_unguard(texts, rule), rule)


def _trim(texts: Any) -> Any:
    """Return strings without outer spaces; the same object if none has any."""
    if not may_be_padded(texts):
        return texts
    trimmed = pc.utf8_trim_whitespace(texts)
    return texts if trimmed.equals(texts) else trimmed


def _unguard(escaped: Any, rule: Rule) -> Any:
    """Return strings without the apostrophes that escape formulas, and record that in the rule."""
    if not (may_start_with(escaped, b"'") and count(matches(escaped, UNGUARD[0]))):
        return escaped
    texts = pc.replace_substring_regex(escaped, *UNGUARD)
    rule.steps.append(UNGUARD)
    # A lone sign means the same with and without an apostrophe, so a file may have both.
    is_longer = pc.greater(pc.binary_length(texts), 1)
    if len(pc.unique(texts.filter(is_longer))) < len(pc.unique(escaped.filter(is_longer))):
        rule.caveat = (
            "had cells such as '-a and -a, which became equal, because an apostrophe before =, +, "
            "- or @ only escapes a formula. To keep one, double it in the file"
        )
    return texts


def has_several_types(column: Column) -> bool:
    """Return whether a column's original cells are of more than one Python type."""
    return len({*map(type, column.objects or ())} - {type(None)}) > 1


def _are_words(texts: Any, sample: Any) -> bool:
    """Return whether a column has a word and no digit, by its bytes, which is fast."""
    for chunk in texts.chunks:
        letters = np.frombuffer(chunk.buffers()[2] or b"", np.uint8)
        # The subtraction wraps around below "0". Other scripts have digits of their own.
        if len(letters) and ((letters - ord("0")).min() < 10 or letters.max() > 127):
            return False
    return kind_counts(sample)["filled"] > 0


def _sample(texts: Any) -> Any:
    """Return some cells from all parts of a column, to choose the conversion to try first."""
    if len(texts := texts.drop_null()) <= 400:
        return texts
    starts = range(0, len(texts), len(texts) // 8)
    return pa.chunked_array([x for at in starts for x in texts[at : at + 8].chunks], texts.type)


def _kind_of(values: Any) -> str:
    if values is None or isinstance(values, Sequence):
        return ""
    if pa.types.is_boolean(values.type):
        return "boolean"
    if pa.types.is_duration(values.type):
        return "duration"
    return "date" if pa.types.is_temporal(values.type) else "number"


def _as_floats(numbers: Any, *, may_round: bool) -> Any:
    try:
        return numbers.cast(pa.float64(), safe=not may_round)
    except pa.ArrowInvalid:
        raise NotNumbersError("it has fractions, and integers with too many digits") from None


def _is_among(texts: Any, words: Any) -> Any:
    return pc.is_in(pc.utf8_lower(texts), value_set=pa.array(list(words), TEXT))
