"""Detects totals and notes below a table.

A row is skipped without a warning only if it adds up or is separated from the data.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from typing import Literal

from vgd_kernel.features.tables.nodes._formats.cells import text_of
from vgd_kernel.features.tables.nodes._formats.layout import (
    SENTENCE_WORDS,
    Row,
    filled,
    is_comment,
    is_value,
    shown,
    value_columns,
)
from vgd_kernel.features.tables.nodes._formats.script_reading import MEAN, TOTAL
from vgd_kernel.features.tables.nodes._formats.terms import Options, Reading

_Verdict = Literal["data", "maybe data", "maybe note", "note", "maybe total"]

_MARKUP = re.compile(r"#+ |//|```|[-_=]{3}|\(\d+ \w+[^)]*\)$")
_NOTE = re.compile(r"(?i)\*+ ?\w+ |©|(?:source|quelle|note|stand)s? ?:|end(?: of .*)?$")


def find_footer(
    last: Sequence[Row], body: Sequence[Row], options: Options, reading: Reading
) -> tuple[int, bool]:
    """Return the number of footer rows, and whether the first must be verified as a total.

    Args:
        last: The last rows below the header.
        body: The first rows, as examples of data.
        options: May set the number.
        reading: Receives notes and warnings about skipped rows.
    """
    end, verdict, footer = len(last), "", list[tuple[Row, str]]()
    body = body[: max(1, min(20, len(body) - 1))]
    while end and verdict != "maybe total":
        if filled(row := last[end - 1]):
            if options.footer_rows is None:
                verdict = _classify(last[:end], body)
            else:
                verdict = "note" if len(footer) < options.footer_rows else "data"
            if verdict == "maybe data":
                reading.warnings.append(
                    f"The last row ({shown([row])}) may be a note but was read as data. Set "
                    '"Footer rows" to confirm or change this.'
                )
            if verdict.endswith("data"):
                break
            footer.insert(0, (row, verdict))
        end -= 1
    reading.guesses["footerRows"] = str(len(footer))
    if certain := [row for row, each in footer if each == "note"]:
        reading.notes.append(f"Skipped below the table: {shown(certain)}.")
    if likely := [row for row, each in footer if each == "maybe note"]:
        reading.warnings.append(
            f'Skipped below the table: {shown(likely)}. Set "Footer rows" to confirm or change '
            "this."
        )
    return len(last) - end, verdict == "maybe total"


def _classify(rows: Sequence[Row], body: Sequence[Row]) -> _Verdict:
    """Classify the last row."""
    row, places, width = rows[-1], filled(rows[-1]), max(map(len, body))
    if width < 2 or not any(map(filled, rows[:-1])):
        return "data"
    if places[0] == 0 and places[1:] and not (_is_summary(row) or is_comment(row)):
        return "data"
    values, first = value_columns(body), text_of(row[places[0]]).strip()
    if _is_summary(row) and places[1:]:
        before = next(each for each in reversed(rows[:-1]) if filled(each))
        is_second = _is_summary(before) and is_plain_label(first)
        return "maybe note" if is_second or (_is_apart(rows) and not values) else "maybe total"
    if len(places) == 1 and not is_value(row[places[0]]):
        if _is_apart(rows) or (len(row) == 1 and (_MARKUP.match(first) or _NOTE.match(first))):
            return "note"
        if _NOTE.match(first) or is_plain_label(first) or (places[0] in values and " " in first):
            return "maybe note"
        return "maybe data" if len(first.split()) >= SENTENCE_WORDS else "data"
    if is_comment(row) and len(row) != width:
        return "note" if _is_apart(rows) else "maybe note"
    usual = [at for at, n in Counter(at for each in body for at in filled(each)).items() if n > 1]
    is_unlabelled = places[0] > min(usual, default=places[0]) and set(places) <= values
    return "maybe total" if is_unlabelled else "data"


def is_plain_label(label: str) -> bool:
    """Return whether a cell is only "Total" or "Average", unlike "Total Tools"."""
    words = re.findall(r"\w+", re.sub(r"(?i)grand|sub|g[eé]n[eé]ral|\(.*\)", "", label))
    return len(words) == 1 and bool(re.match(TOTAL, label) or re.match(MEAN, label))


def _is_summary(row: Row) -> bool:
    first, *others = (row[at] for at in filled(row))
    label = text_of(first).strip()
    return bool(re.match(TOTAL, label) or re.match(MEAN, label)) and all(map(is_value, others))


def _is_apart(rows: Sequence[Row]) -> bool:
    """Return whether a total, or the only blank row, separates the last row from the data."""
    for at in range(len(rows) - 2, -1, -1):
        if places := filled(rows[at]):
            if is_plain_label(text_of(rows[at][places[0]]).strip()):
                return True
            if places[1:] and not is_comment(rows[at]):
                return False
        else:
            sizes = "".join(str(min(len(filled(row)), 2)) for row in rows[:at])
            return not re.search("20+2+0+2|^20+2$", sizes)  # else gaps are usual in this table
    return False
