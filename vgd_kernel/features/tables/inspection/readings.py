"""Decides how a column of text is read as numbers or dates, for the grid's commands and forms.

The evidence is in the cells that only one notation can read, and in the file's other columns.
"""

from collections.abc import Iterator, Sequence
from typing import Any, Literal, NamedTuple

import pandas as pd

from vgd_kernel.features.tables.nodes.clean_table import CleanTable
from vgd_kernel.features.tables.nodes.dates_and_texts import DatesAndTexts
from vgd_kernel.features.tables.nodes.read_table import ReadTable
from vgd_kernel.features.tables.pandas_helpers.notation import (
    bare_numbers,
    number_pattern,
    ungrouped,
)
from vgd_kernel.features.tables.preview import Preview
from vgd_kernel.features.tables.refusal import Remedy

Kind = Literal["number", "date"]

_EXAMPLES = 2
_LABELS = {".": "Decimal point", ",": "Decimal comma", "day": "Day first", "month": "Month first"}
_NUMERIC_DATE = r"^(\d\d?)[-./](\d\d?)[-./](\d{4}|\d\d)\b"


class Readings(NamedTuple):
    """The two readings of a column.

    Attributes:
        required: The notations that are the only one to fit some cell.
        doubtful: The cells to which both give different values, with a column for each notation.
    """

    required: set[str]
    doubtful: pd.DataFrame


def readings_of(column: pd.Series[Any], kind: Kind) -> Readings:
    """Read the distinct strings of a column in both notations."""
    strings = list(dict.fromkeys(cell.strip() for cell in column.tolist() if isinstance(cell, str)))
    texts = pd.Series(strings, dtype="string")
    values = pd.DataFrame(_numbers(texts) if kind == "number" else _dates(texts)).set_axis(strings)
    fits = values.notna()
    required = {name for name in values if (fits[name] & ~fits.all(axis=1)).any()}
    both = values.dropna()
    return Readings({str(name) for name in required}, both[both.iloc[:, 0] != both.iloc[:, 1]])


def _numbers(texts: pd.Series[Any]) -> dict[str, pd.Series[Any]]:
    bare = bare_numbers(texts.str.replace(r"\s", "", regex=True))
    return {
        mark: ungrouped(bare, mark).where(bare.str.match(number_pattern(mark))) for mark in ".,"
    }


def _dates(texts: pd.Series[Any]) -> dict[str, pd.Series[Any]]:
    first, second, year = (part for _, part in texts.str.extract(_NUMERIC_DATE).items())
    year = year.where(year.str.len().fillna(0) == 4, "20" + year)

    def read(day: pd.Series[Any], month: pd.Series[Any]) -> pd.Series[Any]:
        dates = pd.to_datetime(year + "-" + month + "-" + day, format="%Y-%m-%d", errors="coerce")
        return dates.dt.strftime("%d %b").str.lstrip("0")

    return {"day": read(first, second), "month": read(second, first)}


def decide(
    table: pd.DataFrame, name: str, kind: Kind, readers: Sequence[tuple[ReadTable, Preview]]
) -> str | None:
    """Return a column's notation: empty if it makes no difference, and None if it is in doubt."""
    required, doubtful = readings_of(table[name], kind)
    evidence = required if doubtful.empty else required | file_notations(name, kind, readers)
    if kind == "date" and not doubtful.empty:
        # A column's own dates overrule the file's; with points, the day is first.
        has_points = all("." in text[:3] for text in doubtful.index)
        evidence = required or evidence or ({"day"} if has_points else set())
    if len(evidence) == 1:
        return evidence.pop()
    return "" if doubtful.empty and not evidence else None


def file_notations(name: str, kind: Kind, readers: Sequence[tuple[ReadTable, Preview]]) -> set[str]:
    """Return the notations of the files that have a column, or of all if none has it."""
    sources = [each for each in readers if name in getattr(each[1].table, "columns", ())]
    return {_notation_of(*each, kind) for each in sources or readers} - {""}


def _notation_of(reader: ReadTable, preview: Preview, kind: Kind) -> str:
    if kind == "number":
        return reader.decimal or preview.guesses.get("decimal", "")
    order = reader.date_order or preview.guesses.get("dateOrder", "")
    return {"dmy": "day", "mdy": "month"}.get(order, "")


def offered_readings(step: object, table: pd.DataFrame) -> Iterator[Remedy]:
    """Yield both readings of each column that a step converts, if they differ."""
    conversions: list[tuple[str, Kind, str]] = []
    if isinstance(step, CleanTable):
        conversions = [
            (name, "number", f"rules.{at}.decimal")
            for at, rule in enumerate(step.rules)
            if rule.action == "number"
            for name in rule.columns
        ]
    elif isinstance(step, DatesAndTexts) and step.action == "read":
        conversions = [(step.column, "date", "order")]
    for name, kind, path in conversions:
        if list(table.columns).count(name) != 1:
            continue
        doubtful = readings_of(table[name], kind).doubtful
        for notation, values in doubtful.items() if len(doubtful) else ():
            examples = [f"{text} is {_plain(it)}" for text, it in values.head(_EXAMPLES).items()]
            code = f'{path.rpartition(".")[2]}="{notation}"'
            label = f"{_LABELS[str(notation)]}: {', '.join(examples)}"
            yield Remedy(label, code, {path: notation})


def _plain(value: str) -> str:
    """Drop a number's trailing zeros, which would look like thousands."""
    return value.rstrip("0").rstrip(".") if "." in value else value
