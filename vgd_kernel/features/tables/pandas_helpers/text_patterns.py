r"""The functions of the ``str`` namespace that take a regular expression in polars' syntax.

Python's ``re`` runs them. For Arrow, which pandas would choose, ``\w`` has no letter such as ö.
"""

import functools
import itertools
import re
import sys
import unicodedata
from typing import Any

from vgd_kernel.features.tables.pandas_helpers.cells import map_cells, text_list_type

_POSIX_CLASSES = {
    "alnum": "0-9A-Za-z", "alpha": "A-Za-z", "ascii": r"\x00-\x7f", "blank": r"\t ",
    "cntrl": r"\x00-\x1f\x7f", "digit": "0-9", "graph": "!-~", "lower": "a-z", "print": " -~",
    "punct": r"!-/:-@\[-`{-~", "space": r"\t-\r ", "upper": "A-Z", "word": "0-9A-Za-z_",
    "xdigit": "0-9A-Fa-f",
}  # fmt: skip
_PATTERN_PART = r"(?s)\\[pP](?:\{\w+\}|\w)|\\.|\[:\w+:\]|\[\^?\]?|\(\?<(?![=!])|."


def _category_ranges(part: str) -> str:
    r"""Return the characters of a Unicode category such as ``\p{Lu}``, for use in brackets."""
    name, is_wanted = part[2:].strip("{}"), part[1] == "p"
    if not re.fullmatch(r"L[ultmo]?|M[nce]?|N[dlo]?|P[cdseifo]?|S[mcko]?|Z[slp]?|C[cfon]?", name):
        raise re.error(f"{part} is not a general category of Unicode")
    ranges = []
    for is_member, run in itertools.groupby(
        range(sys.maxunicode + 1), lambda code: unicodedata.category(chr(code)).startswith(name)
    ):
        if is_member == is_wanted:
            codes = list(run)
            ranges.append(rf"\U{codes[0]:08x}-\U{codes[-1]:08x}")
    return "".join(ranges)


def _python_pattern(pattern: str) -> str:
    """Rewrite a regular expression of polars for Python."""
    is_multiline = re.search(r"\(\?[a-z]*m", pattern)
    spellings = {r"\z": r"\Z", "(?<": "(?P<", "$": "$" if is_multiline else r"\Z"}
    spelled, is_in_brackets = [], False
    for part in re.findall(_PATTERN_PART, pattern):
        if part.startswith((r"\p", r"\P")):
            ranges = _category_ranges(part)
            spelled.append(ranges if is_in_brackets else f"[{ranges}]")
        elif not is_in_brackets:
            spelled.append(spellings.get(part, part))
            is_in_brackets = part.startswith("[") and not part.endswith(":]")
        elif part.startswith("["):
            if part[2:-2] not in _POSIX_CLASSES:
                raise re.error("a [ inside brackets needs a backslash")
            spelled.append(_POSIX_CLASSES[part[2:-2]])
        else:
            spelled.append(part)
            is_in_brackets = part != "]"
    return "".join(spelled)


def _compile_pattern(pattern: str, literal: bool) -> re.Pattern[str]:
    try:
        return re.compile(re.escape(pattern) if literal else _python_pattern(pattern))
    except (re.error, OverflowError, RecursionError) as error:
        raise ValueError(f"Invalid regular expression ({error})") from None


compile_pattern = functools.lru_cache(256)(_compile_pattern)


def _pattern_matches(text: str, pattern: str, literal: bool) -> Any:
    """Yield the matches. Unlike Python, polars finds no empty one where another has ended."""
    end = -1
    for match in compile_pattern(pattern, literal).finditer(text):
        if match.end() > end:
            yield match
        end = match.end()


def contains_match(texts: Any, pattern: Any, literal: bool = False) -> Any:
    """Test whether a pattern occurs in strings."""

    def test(text: str, pattern: str) -> bool:
        return compile_pattern(pattern, literal).search(text) is not None

    return map_cells(test, "boolean", texts, pattern)


def count_matches(texts: Any, pattern: Any, literal: bool = False) -> Any:
    """Return how often a pattern occurs in strings."""

    def count(text: str, pattern: str) -> int:
        return len(list(_pattern_matches(text, pattern, literal)))

    return map_cells(count, "Int64", texts, pattern)


def find_match(texts: Any, pattern: Any, literal: bool = False) -> Any:
    """Return the position of the first match."""

    def find(text: str, pattern: str) -> int | None:
        match = compile_pattern(pattern, literal).search(text)
        return match.start() if match else None

    return map_cells(find, "Int64", texts, pattern)


def extract_group(texts: Any, pattern: Any, group: int) -> Any:
    """Return a group of the first match; 0 is the whole match."""

    def extract(text: str, pattern: str) -> str | None:
        match = compile_pattern(pattern, False).search(text)
        return match[group] if match and group <= match.re.groups else None

    return map_cells(extract, "str", texts, pattern)


def extract_matches(texts: Any, pattern: Any) -> Any:
    """Return the list of all matches."""

    def extract(text: str, pattern: str) -> list[str]:
        return [match[0] for match in _pattern_matches(text, pattern, False)]

    return map_cells(extract, text_list_type(), texts, pattern)


def _with_groups(template: str, match: re.Match[str]) -> str:
    """Fill in ``$1``, ``${name}`` and ``$$``. A group that does not exist is an empty string."""

    def group(reference: re.Match[str]) -> str:
        if reference[0] == "$$":
            return "$"
        name = reference[0].strip("${}")
        number = int(name) if name.isdecimal() else match.re.groupindex.get(name, sys.maxsize)
        return match[number] or "" if number <= match.re.groups else ""

    return re.sub(r"\$(?:\$|\{[^}]*\}|[0-9A-Za-z_]+)", group, template)


def replace_matches(texts: Any, pattern: Any, value: Any, count: int, literal: bool = False) -> Any:
    """Replace the first matches, or all of them if the count is negative."""

    def replace(text: str, pattern: str, value: str) -> str:
        if literal:
            return text.replace(pattern, value, count)
        matches = _pattern_matches(text, pattern, False)
        parts, end = [], 0
        for match in matches if count < 0 else itertools.islice(matches, count):
            parts.append(text[end : match.start()])
            parts.append(_with_groups(value, match) if "$" in value else value)
            end = match.end()
        return "".join(parts) + text[end:]

    return map_cells(replace, "str", texts, pattern, value)


__all__ = (
    "compile_pattern",
    "contains_match",
    "count_matches",
    "extract_group",
    "extract_matches",
    "find_match",
    "replace_matches",
)
