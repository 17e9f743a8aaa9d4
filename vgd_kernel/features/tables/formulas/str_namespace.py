"""The ``str`` namespace: functions of text with the names, arguments and results of polars."""

from collections.abc import Callable
from typing import Any

from vgd_kernel.features.tables.formulas.aggregates import aggregate_function
from vgd_kernel.features.tables.formulas.declaration import IN_BATCHES, Function
from vgd_kernel.features.tables.formulas.functions import refuse_slow_pattern
from vgd_kernel.features.tables.formulas.namespaces import (
    argument_code,
    nullable_value,
    with_constants,
)
from vgd_kernel.features.tables.formulas.polars_patterns import polars_pattern
from vgd_kernel.features.tables.formulas.strictness import require_filled
from vgd_kernel.features.tables.formulas.values import Scope, Value
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.steps.table import Kind, literal

_MAX_PADDING = 10_000

Write = Callable[..., Value]


def text_column(scope: Scope, value: Value) -> Value:
    """Return the subject of a function as strings; the reader may have made numbers or dates."""
    if value.kind == "date" and value.column:
        scope.table.warn(
            f'Column "{value.column}" has dates, so str functions see them as 2024-01-31. For '
            "another format, use dt.strftime. For the text of the file, set the column type to "
            'text in "read table".'
        )
    if value.kind in ("other", "unknown") and value.column is None:
        return Value(f"spell_cells({scope.series(value).code})", "text", span=value.span)
    return scope.series(scope.to("text", value))


def _helper(template: str, kind: Kind, *argument_kinds: Kind) -> Write:
    """Return the code generator for a template of the text and of arguments of some types."""

    def write(scope: Scope, text: Value, *arguments: Value | None) -> Value:
        pairs = zip(argument_kinds, arguments, strict=True)
        codes = (argument_code(scope, own_kind, argument) for own_kind, argument in pairs)
        return nullable_value(scope, template.format(text_column(scope, text).code, *codes), kind)

    return write


def _length(scope: Scope, text: Value) -> Value:
    scope.may_gain_na = True
    return Value(f"keep_integers({text_column(scope, text).within()}.str.len())", "number")


def _padding_length(scope: Scope, length: Value) -> str:
    if isinstance(length.constant, int | float) and not 0 <= length.constant <= _MAX_PADDING:
        advice = f"Use an integer from 0 to {_MAX_PADDING:,}."
        raise scope.wrong("Invalid length argument", advice, length.span)
    return argument_code(scope, "number", length)


def _pad(side: str) -> Write:
    def write(scope: Scope, text: Value, length: Value, fill_char: str) -> Value:
        if len(fill_char) != 1:
            raise scope.wrong("Invalid fill_char argument", "Use one character.", text.span)
        arguments = f'"{side}", {_padding_length(scope, length)}, {literal(fill_char)}'
        code = f"pad_text({text_column(scope, text).code}, {arguments})"
        return nullable_value(scope, code, "text")

    return write


def _zfill(scope: Scope, text: Value, length: Value) -> Value:
    code = f"pad_with_zeros({text_column(scope, text).code}, {_padding_length(scope, length)})"
    return nullable_value(scope, code, "text")


def _slice(scope: Scope, text: Value, offset: Value, length: Value | None) -> Value:
    if length and isinstance(length.constant, int | float) and length.constant < 0:
        advice = "To leave out characters at the end, use str.head with a negative number."
        raise scope.wrong("The length of a slice is negative", advice, length.span)
    return _helper("slice_text({}, {}, {})", "text", "number", "number")(
        scope, text, offset, length
    )


def _pattern_code(scope: Scope, pattern: Value, *, is_literal: bool = False) -> str:
    """Return the code of a pattern, after checking one that is the same for all rows."""
    if isinstance(pattern.constant, str) and not is_literal:
        refuse_slow_pattern(pattern.constant, scope.field, pattern.span)
        try:
            functions()["compile_pattern"](pattern.constant, False)
        except ValueError as error:
            advice = "Escape special characters with a backslash."
            raise scope.wrong(str(error), advice, pattern.span) from None
    return argument_code(scope, "text", pattern)


def _search(helper: str, kind: Kind) -> Write:
    def write(scope: Scope, text: Value, pattern: Value, *, literal: bool = False) -> Value:
        arguments = _pattern_code(scope, pattern, is_literal=literal)
        if literal:
            arguments += ", True"
        code = f"{helper}({text_column(scope, text).code}, {arguments})"
        return nullable_value(scope, code, kind)

    return write


def _contains_any(
    scope: Scope, text: Value, patterns: list[str], *, ascii_case_insensitive: bool
) -> Value:
    arguments = f"{literal(patterns)}, {ascii_case_insensitive}"
    code = f"has_any_part({text_column(scope, text).code}, {arguments})"
    return nullable_value(scope, code, "boolean")


def _extract(scope: Scope, text: Value, pattern: Value, group_index: int) -> Value:
    arguments = f"{_pattern_code(scope, pattern)}, {group_index}"
    if group_index < 0:
        raise scope.wrong("Invalid group_index argument", "Use 0 or more.", pattern.span)
    if isinstance(pattern.constant, str):
        groups = functions()["compile_pattern"](pattern.constant, False).groups
        if group_index > groups:
            problem = f'The pattern "{pattern.constant}" has no group {group_index}'
            advice = "Put parentheses around the part to extract, or use group 0 for the match."
            raise scope.wrong(problem, advice, pattern.span)
    code = f"extract_group({text_column(scope, text).code}, {arguments})"
    return nullable_value(scope, code, "text")


def _replace(
    scope: Scope, text: Value, pattern: Value, value: Value, *, literal: bool, n: int = -1
) -> Value:
    old = _pattern_code(scope, pattern, is_literal=literal)
    arguments = f"{old}, {argument_code(scope, 'text', value)}, {n}"
    if literal:
        arguments += ", True"
    code = f"replace_matches({text_column(scope, text).code}, {arguments})"
    return nullable_value(scope, code, "text")


def _to_integer(scope: Scope, text: Value, *, base: int, strict: bool) -> Value:
    if not 2 <= base <= 36:
        raise scope.wrong("Invalid base argument", "Use an integer from 2 to 36.", text.span)
    texts = text_column(scope, text)
    integers = nullable_value(scope, f"parse_integers({texts.code}, {base})", "number")
    if not strict:
        return integers
    advice = "Remove other characters first, or set strict to false to get empty cells."
    return require_filled(scope, integers, texts, "str.to_integer cannot convert {cells}", advice)


# The polars forms take the helpers' arguments. Where one returns None, pandas runs each batch.


def _polars_method(name: str) -> Callable[..., Any]:
    def form(text: Any, *arguments: Any) -> Any:
        return None if None in arguments else getattr(text.str, name)(*arguments)

    return with_constants(form)


def _polars_search(name: str) -> Callable[..., Any]:
    def form(text: Any, pattern: str | None, is_literal: bool = False) -> Any:
        pattern = pattern if is_literal else polars_pattern(pattern)
        return getattr(text.str, name)(pattern, literal=is_literal) if pattern else None

    return with_constants(form)


@with_constants
def _polars_case(text: Any, case: str) -> Any:
    # For title case, polars and Python disagree on whether a letter without case ends a word.
    return None if case == "title" else getattr(text.str, f"to_{case}case")()


@with_constants
def _polars_strip(text: Any, side: str, characters: str | None) -> Any:
    return getattr(text.str, "strip_chars" if side == "both" else f"strip_chars_{side}")(characters)


@with_constants
def _polars_slice(text: Any, offset: int | None, length: int | None) -> Any:
    return None if offset is None else text.str.slice(offset, length)


@with_constants
def _polars_pad(text: Any, side: str, length: int | None, character: str) -> Any:
    return None if length is None else getattr(text.str, f"pad_{side}")(length, character)


@with_constants
def _polars_contains_any(text: Any, parts: list[str], ignores_case: bool) -> Any:
    return text.str.contains_any(parts, ascii_case_insensitive=ignores_case) if parts else None


@with_constants
def _polars_extract(text: Any, pattern: str | None, group: int) -> Any:
    pattern = polars_pattern(pattern)
    return text.str.extract(pattern, group) if pattern else None


@with_constants
def _polars_replace(
    text: Any, pattern: str | None, value: str | None, count: int, is_literal: bool = False
) -> Any:
    pattern = pattern if is_literal else polars_pattern(pattern)
    if not pattern or value is None or count not in (1, -1):
        return None
    replace = text.str.replace if count == 1 else text.str.replace_all
    return replace(pattern, value, literal=is_literal)


@with_constants
def _polars_integers(text: Any, base: int) -> Any:
    return text.str.to_integer(base=base, strict=False)


FUNCTIONS = (
    Function(
        "str.contains(text, pattern, *, literal: bool = False)",
        "True if the regular expression occurs in the text. Case matters.",
        "boolean",
        _search("contains_match", "boolean"),
        polars={"contains_match": _polars_search("contains")},
    ),
    Function(
        "str.contains_any(text, patterns: list[str], *, ascii_case_insensitive: bool = False)",
        "True if any of several strings occurs in the text.",
        "boolean",
        _contains_any,
        polars={"has_any_part": _polars_contains_any},
    ),
    Function(
        "str.starts_with(text, prefix)",
        "True if the text starts with the prefix. Case matters.",
        "boolean",
        _helper("has_prefix({}, {})", "boolean", "text"),
        polars={"has_prefix": _polars_method("starts_with")},
    ),
    Function(
        "str.ends_with(text, suffix)",
        "True if the text ends with the suffix. Case matters.",
        "boolean",
        _helper("has_suffix({}, {})", "boolean", "text"),
        polars={"has_suffix": _polars_method("ends_with")},
    ),
    Function(
        "str.count_matches(text, pattern, *, literal: bool = False)",
        "The number of times that the regular expression occurs.",
        "number",
        _search("count_matches", "number"),
        polars={"count_matches": _polars_search("count_matches")},
    ),
    Function(
        "str.find(text, pattern, *, literal: bool = False)",
        "The position of the first match, from 0; empty if there is none.",
        "number",
        _search("find_match", "number"),
        polars={"find_match": _polars_search("find")},
    ),
    Function(
        "str.extract(text, pattern, group_index: int = 1)",
        "A group in parentheses of the first match; group 0 is the whole match.",
        "text",
        _extract,
        polars={"extract_group": _polars_extract},
    ),
    Function(
        "str.extract_all(text, pattern)",
        "The list of all matches of the regular expression.",
        "other",
        _search("extract_matches", "other"),
        polars={"extract_matches": IN_BATCHES},
    ),
    Function(
        "str.replace(text, pattern, value, *, literal: bool = False, n: int = 1)",
        "Replaces the first match of the regular expression; $1 or ${1} is its first group.",
        "text",
        _replace,
        polars={"replace_matches": _polars_replace},
    ),
    Function(
        "str.replace_all(text, pattern, value, *, literal: bool = False)",
        "Replaces every match of the regular expression; $1 or ${1} is its first group.",
        "text",
        _replace,
    ),
    Function("str.len_chars(text)", "The number of characters.", "number", _length),
    Function(
        "str.len_bytes(text)",
        "The number of bytes in UTF-8.",
        "number",
        _helper("count_bytes({})", "number"),
        polars={"count_bytes": _polars_method("len_bytes")},
    ),
    Function(
        "str.to_lowercase(text)",
        "Converts to lowercase.",
        "text",
        _helper('change_case({}, "lower")', "text"),
        polars={"change_case": _polars_case},
    ),
    Function(
        "str.to_uppercase(text)",
        "Converts to uppercase.",
        "text",
        _helper('change_case({}, "upper")', "text"),
    ),
    Function(
        "str.to_titlecase(text)",
        "Starts each word with a capital letter, and converts the rest to lowercase.",
        "text",
        _helper('change_case({}, "title")', "text"),
    ),
    Function(
        "str.strip_chars(text, characters=None)",
        "Removes white space, or any of the characters, at both ends.",
        "text",
        _helper('strip_characters({}, "both", {})', "text", "text"),
        polars={"strip_characters": _polars_strip},
    ),
    Function(
        "str.strip_chars_start(text, characters=None)",
        "Removes white space, or any of the characters, at the start.",
        "text",
        _helper('strip_characters({}, "start", {})', "text", "text"),
    ),
    Function(
        "str.strip_chars_end(text, characters=None)",
        "Removes white space, or any of the characters, at the end.",
        "text",
        _helper('strip_characters({}, "end", {})', "text", "text"),
    ),
    Function(
        "str.strip_prefix(text, prefix)",
        "Removes the prefix, if the text starts with it.",
        "text",
        _helper("strip_prefix({}, {})", "text", "text"),
        polars={"strip_prefix": _polars_method("strip_prefix")},
    ),
    Function(
        "str.strip_suffix(text, suffix)",
        "Removes the suffix, if the text ends with it.",
        "text",
        _helper("strip_suffix({}, {})", "text", "text"),
        polars={"strip_suffix": _polars_method("strip_suffix")},
    ),
    Function(
        "str.slice(text, offset, length=None)",
        "A substring. The offset starts at 0, and a negative one counts from the end.",
        "text",
        _slice,
        polars={"slice_text": _polars_slice},
    ),
    Function(
        "str.head(text, n)",
        "The first characters; a negative number leaves out so many at the end.",
        "text",
        _helper("text_head({}, {})", "text", "number"),
        polars={"text_head": _polars_method("head")},
    ),
    Function(
        "str.tail(text, n)",
        "The last characters; a negative number leaves out so many at the start.",
        "text",
        _helper("text_tail({}, {})", "text", "number"),
        polars={"text_tail": _polars_method("tail")},
    ),
    Function(
        'str.pad_start(text, length, fill_char: str = " ")',
        "Fills the text up to a length at its start.",
        "text",
        _pad("start"),
        polars={"pad_text": _polars_pad},
    ),
    Function(
        'str.pad_end(text, length, fill_char: str = " ")',
        "Fills the text up to a length at its end.",
        "text",
        _pad("end"),
    ),
    Function(
        "str.zfill(text, length)",
        "Fills the text up to a length with leading zeros, which follow a sign.",
        "text",
        _zfill,
        polars={"pad_with_zeros": _polars_method("zfill")},
    ),
    Function(
        "str.reverse(text)",
        "Reverses the characters.",
        "text",
        _helper("reverse_text({})", "text"),
        polars={"reverse_text": IN_BATCHES},
    ),
    Function(
        "str.split(text, by)",
        "Splits the text at a separator into a list; list.get takes one of its parts.",
        "other",
        _helper("split_text({}, {})", "other", "text"),
        polars={"split_text": _polars_method("split")},
    ),
    aggregate_function(
        'str.join(text, delimiter: str = "")',
        "The values of the column or group as one string; an empty cell if there are none.",
        "text",
    ),
    Function(
        "str.to_integer(text, *, base: int = 10, strict: bool = True)",
        "Converts digits to an integer. Other text is an error, or empty if strict is false.",
        "number",
        _to_integer,
        polars={"parse_integers": _polars_integers},
    ),
)
