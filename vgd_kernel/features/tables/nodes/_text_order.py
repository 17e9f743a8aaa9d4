"""Texts in the order of a dictionary: case and accents count only where all else is equal.

It is the same on every machine, and so follows no one language: Ä stands with A, as in German or
French, not behind Z, as in Swedish.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.tables.nodes._columns import comparable, looks_like_numbers, texts
from vgd_kernel.features.tables.nodes._table import Table, literal, one_or_list
from vgd_kernel.features.tables.preview import FieldError

if TYPE_CHECKING:
    import pandas as pd

_ACCENTS = r"[\u0300-\u036f]"
_SPELLED = {"ß": "ss", "æ": "ae", "œ": "oe", "ø": "o", "ł": "l", "đ": "d", "ð": "d", "ı": "i"}
"""Letters that Unicode does not take apart."""

_MOST_COMPARED = 10_000
"""With more different texts, sorting costs less than finding out whether it is needed."""


def sorted_rows(
    table: Table, keys: Sequence[tuple[str, bool, str]], *, ignores_case: bool = False
) -> str:
    """Return the code of the sorted table; what is sorted in another form is a column meanwhile.

    Args:
        table: What is sorted.
        keys: For each column its name, whether it ascends, and its field.
        ignores_case: Texts that differ only in case are equal.

    Raises:
        FieldError: A column is not there.
    """
    ascending: dict[str, bool] = {}
    stand_ins: dict[str, str] = {}
    for name, ascends, field in keys:
        table.need([name], field)
        codes = {"sort key": comparable(table, name, field)}
        if _has_words(table, name):
            assert table.frame is not None, "only a known column has words"
            code = texts(table, name)
            codes = {
                "sort key": _letters(code, table.frame[name]),
                "spelling": code + ".str.lower()" * ignores_case,
            }
        for role, code in codes.items():
            label = name if code == table.column(name) else f"{name} ({role})"
            stand_ins |= {label: code} if label != name else {}
            ascending.setdefault(label, ascends)
    code = table.assign(stand_ins)
    if ascending:
        arguments = one_or_list(list(ascending))
        if not all(ascending.values()):
            arguments += f", ascending={one_or_list(list(ascending.values()))}"
        if len(ascending) == 1:  # by several columns pandas always sorts so
            arguments += ', kind="stable"'
        code += f".sort_values({arguments})"
    return code + (f".drop(columns={one_or_list(list(stand_ins))})" if stand_ins else "")


def groups_in_order(table: Table, keys: Sequence[str], field: str) -> str:
    """Return the code of groups, sorted anew where pandas's order is not a dictionary's."""
    frame = table.frame
    if frame is None or not any(_is_out_of_order(frame[key]) for key in keys):
        return table.name
    aside = Table(table.name, frame)  # a key that is no number is still a group: no warning
    try:
        return sorted_rows(aside, [(key, True, field) for key in keys]) + ".reset_index(drop=True)"
    except FieldError:  # only the first keys are numbers
        return table.name


def columns_in_order(table: Table) -> str:
    """Return the code of a pivoted table, with its columns likewise."""
    if table.frame is None or not _is_out_of_order(names := table.frame.columns.to_series()):
        return table.name
    letters = _letters(f"pd.Series({table}.columns)", names)
    return f'{table}.take({letters}.sort_values(kind="stable").index, axis=1)'


def _has_words(table: Table, name: str) -> bool:
    if table.frame is None or table.kind(name) != "text":
        return False
    has_own_order = getattr(table.frame[name].dtype, "ordered", False)
    return not has_own_order and not looks_like_numbers(table, name)


def _letters(code: str, column: pd.Series[Any]) -> str:
    """Return the code of texts in small letters without accents."""
    code += f'.str.normalize("NFKD").str.lower().str.replace("{_ACCENTS}", "", regex=True)'
    used = _folded("".join(column.astype("string").dropna().unique().tolist()))
    for letter in (letter for letter in _SPELLED if letter in used):
        code += f".str.replace({literal(letter)}, {literal(_SPELLED[letter])})"
    return code


def _folded(text: str) -> str:
    if text.isascii():
        return text.lower()
    return re.sub(_ACCENTS, "", unicodedata.normalize("NFKD", text).lower())


def _is_out_of_order(column: pd.Series[Any]) -> bool:
    if column.dtype.kind not in "OU" or getattr(column.dtype, "ordered", False):
        return False
    words = [word for word in column.unique().tolist() if isinstance(word, str)]
    if len(words) > _MOST_COMPARED:
        return True
    spelling = str.maketrans(_SPELLED)
    letters = [_folded(word).translate(spelling) for word in sorted(words)]
    return letters != sorted(letters)


__all__ = ("columns_in_order", "groups_in_order", "sorted_rows")
