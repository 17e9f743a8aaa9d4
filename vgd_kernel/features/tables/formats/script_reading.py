"""Plain pandas functions that read table files, copied into exported scripts.

A script does not guess. It expects the layout and the types of the day of its export, and raises
for a file that *read table* would read in another way.
"""

import math
import re
from pathlib import Path
from typing import Any

import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.notation import (
    FORMULA_ERRORS,
    NO_VALUE,
    UNIT,
    bare_numbers,
    number_pattern,
    ungrouped,
)
from vgd_kernel.features.tables.pandas_helpers.times import plain_clocks, read_times

TEXT_MARKERS = ("NA", "NULL")
"""These also mark missing text, if the file uses them among numbers or dates."""

TOTAL_WORD = (
    r"(?:(?:grand|sub)[ -]?)?(?:totals?|sum|summe|gesamt(?:summe|ergebnis)?|insgesamt|"
    r"zwischensumme|ergebnis|total g[eé]n[eé]ral|totale|totaal|somme|suma|summa|razem|celkem|"
    r"итого|всего|合计|合計|总计)"
)
TOTAL_LABEL = rf"(?i)^[\s*=-]*{TOTAL_WORD}(?:[ :(*].*)?$|[ -]{TOTAL_WORD}[\s:*]*$"
"""Matches "Total", "Total for North" and "North Total"."""

TOTAL = rf"(?i)^\W*{TOTAL_WORD}(?:[ :(].{{0,24}})?$"
"""Matches the label of a total row."""

MEAN = r"(?i)^(?:average|mean|mittelwert|durchschnitt|moyenne):?$"
DURATION = (
    r"^(?:(?:-\d+|2[5-9]|[3-9]\d|\d{3,}):[0-5]\d:[0-5]\d|-?\d+ days?,? \+?\d+:\d\d|-?P-?\d+DT\d)"
)
"""Matches the start of a duration that cannot be a time of day."""

MONTH = r"^(?:0?[1-9]|1[0-2])\.(?:19|20)\d\d$|^(?:19|20)\d\d\.(?:0[1-9]|1[0-2])$"
SPELLED = r"^\+|\d\s\d|\.\d+0$"
"""Matches codes that would change as numbers: version 1.10 is not 1.1."""


def require(condition: object, problem: str) -> None:
    """Stop if the file differs from the one that this script was written for."""
    if not condition:
        raise ValueError(f'{problem}. Fix the file, or adjust "read table" and export again.')


def require_cells(cells: pd.Series, is_valid: pd.Series, expected: str) -> None:
    """Stop at the first cell that is neither empty nor valid."""
    wrong = cells[cells.notna() & ~is_valid].head(1).tolist()
    require(not wrong, f"Column {cells.name!r} contains {wrong}; expected {expected}")


def require_not_utf8(path: str) -> None:
    """Stop at a UTF-8 file, which a legacy encoding would garble."""
    data = Path(path).expanduser().read_bytes()
    require(data.isascii() or data.decode(errors="ignore").encode() != data, "The file is UTF-8")


def row_text(row: Any) -> str:
    """Join the cells of a row into one string."""
    cells = ("" if pd.isna(cell) else str(cell).strip() for cell in row)
    return "|".join(cell.removesuffix(" 00:00:00") for cell in cells).rstrip("|")


def row_shape(row: Any) -> str:
    """Return a row with 0 for each number."""
    return re.sub(r"-?\d[\d.,]*", "0", row_text(row))


def may_be_footer(row: Any) -> bool:
    """Return whether a last row looks like a total or a note."""
    cells = row_shape(row).split("|")
    first, *others = [cell for cell in cells if cell] or [""]
    is_total = re.match(TOTAL, first) or re.match(MEAN, first) or (not cells[0] and "0" in first)
    is_note = first.startswith(("# ", "//")) or (
        not others and not re.fullmatch(r"(0[0T:+Z/ ]*)?", first)
    )
    return len(row) > 1 and bool(is_total or is_note)


def range_slices(reference: str) -> tuple[slice, slice]:
    """Return the rows and the columns of a range such as B3:F20, B3:F, B:F or 3:20."""
    corner = r"(?=\w)([A-Z]{0,3})([1-9]\d{0,6})?"
    match = re.fullmatch(f"{corner}:{corner}", reference)
    left, top, right, bottom = match.groups("") if match else ("",) * 4
    first, last = (
        sum((ord(letter) - ord("@")) * 26**at for at, letter in enumerate(reversed(letters)))
        for letters in (left, right)
    )
    rows = slice(int(top or 1) - 1, int(bottom) if bottom else None)
    is_ordered = first <= last and (not bottom or rows.start < rows.stop)
    require(match and bool(left) == bool(right) and is_ordered, f"{reference} is not a range")
    return rows, slice(max(first - 1, 0), last or None)


def cells_in(sheet: pd.DataFrame, reference: str) -> pd.DataFrame:
    """Return the cells of a range, with its rows and columns counted from 0."""
    cells = sheet.iloc[range_slices(reference)].reset_index(drop=True)
    return cells.set_axis(range(cells.shape[1]), axis=1)


def named_range(path: str, sheet: str, name: str) -> str:
    """Return the present range of a defined name, or of an Excel table without its totals."""
    with pd.ExcelFile(path, "openpyxl", engine_kwargs={"read_only": False}) as file:
        book: Any = file.book
    if table := book[sheet].tables.get(name):
        total_rows = table.totalsRowCount or 0
        return re.sub(r"\d+$", lambda last: str(int(last[0]) - total_rows), table.ref)
    definitions = (book[sheet].defined_names.get(name), book.defined_names.get(name))
    places = [place for each in definitions if each for place in each.destinations]
    require(places and places[0][0].replace("''", "'") == sheet, f"{sheet} has no table {name}")
    return str(places[0][1]).replace("$", "")


def table_body(
    rows: pd.DataFrame, header: list[str], names: list[str], footer: Any = (), last: str = ""
) -> pd.DataFrame:
    """Return the named columns between the expected header and footer, without empty rows."""
    actual = [row_text(row) for row in rows.head(len(header)).to_numpy()]
    require(actual == header, f"The header is {actual}; expected {header}")
    require(isinstance(rows.index, pd.RangeIndex), "The rows have more cells than expected")
    rows = rows.iloc[len(header) :].reindex(columns=range(max(len(names), rows.shape[1])))
    is_filled = rows.notna() & rows.astype("str").apply(lambda cells: cells.str.strip()).ne("")
    rows = rows[is_filled.any(axis=1)]
    actual = [row_shape(row) for row in rows.tail(len(footer)).to_numpy()]
    require(actual == list(footer), f"The footer is {actual}; expected {footer}")
    rows = rows.head(len(rows) - len(footer))
    used = [at for at, name in enumerate(names) if name]
    require(
        not is_filled.loc[rows.index].drop(columns=used).any(axis=None), "A row has extra cells"
    )
    suspects = rows[rows[used[-1]].isin("|".join(header).split("|"))].to_numpy()
    require(not used[1:] or not {*header} & {*map(row_text, suspects)}, "The header is repeated")
    for row in rows[used].tail(1).to_numpy():
        is_expected = row_shape(row) == last or not may_be_footer(row)
        require(last == "any" or is_expected, f"The last row may be a footer: {row_text(row)}")
    body: pd.DataFrame = rows[used].set_axis([names[at] for at in used], axis=1)
    return body.reset_index(drop=True)


def require_total(figure: float, total: pd.Series) -> None:
    """Stop if the row that was skipped as a total does not add up."""
    is_close = math.isclose(figure, total.iloc[0], rel_tol=1e-3, abs_tol=0.05)
    require(is_close, f"The total is {total.iloc[0]}, but the rows give {figure}")


def present(cells: pd.Series) -> pd.Series:
    """Return trimmed strings, without the markers for a missing value."""
    texts: pd.Series = cells.astype("str").str.strip()
    return texts.mask(texts.str.lower().isin(NO_VALUE))


def without_misfits(cells: pd.Series, *, are_words_empty: bool = False) -> pd.Series:
    """Return cells without formula errors, and optionally without words."""
    texts = cells.astype("str").str.strip().str.lower()
    is_word = ~texts.str.contains(r"\d|inf") & are_words_empty
    return cells.mask(is_word | texts.isin(FORMULA_ERRORS))


def narrowed(values: pd.Series) -> pd.Series:
    """Return a nullable column in the plain type if no cell is empty."""
    plain: Any = {"Int64": "int64", "boolean": "bool"}.get(str(values.dtype))
    return values.astype(plain) if plain and not values.hasnans else values


def has_only_values(cells: pd.Series) -> bool:
    """Return whether strings all look like numbers, dates or booleans, and none like a code."""
    cells = present(cells).dropna()
    values = cells.str.fullmatch(r"(?i)[-+(€$£ ]*\d[-+\d.,/:'etz €%)]*|true|false")
    return bool(len(cells) and values.all() and not cells.str.fullmatch(r"0\d+").any())


def as_texts(
    cells: pd.Series, *, is_set: bool = False, is_exact: bool = False, missing: Any = ()
) -> pd.Series:
    """Return trimmed strings, without the apostrophe that escapes a formula."""
    require(is_set or not has_only_values(cells), f"Column {cells.name!r} is no longer text")
    texts: pd.Series = cells.astype("str")
    has_cells = texts.dropna().str.strip().ne("").any()
    if not is_exact:
        texts = texts.str.strip().str.replace(r"^'('*[=+\-@\t\r])", r"\1", regex=True)
        texts = texts.mask(texts.isin(["", *missing]))
        require_cells(texts, ~texts.isin(TEXT_MARKERS) | is_set, "no new missing value marker")
    is_untyped = len(texts) and not (is_set or is_exact or has_cells)
    return texts.astype(object).where(texts.notna(), None) if is_untyped else texts


def as_numbers(
    cells: pd.Series, decimal: str = ".", *, sure: str = "", unit: str = "", is_set: bool = False
) -> pd.Series:
    """Parse numbers. Separators in `sure` are unambiguous before three digits, as in 1.234."""
    cells = present(cells)
    if unit == "%":
        require_cells(cells, cells.str.endswith("%") | cells.eq("0"), "a percentage")
    has_other = cells.str.replace(unit or " ", "").str.contains(UNIT) & cells.str.contains(r"\d")
    require_cells(cells, ~has_other, f"a number {unit}".strip())
    cells = bare_numbers(cells)
    if not is_set:
        is_code = cells.str.match(r"-?0\d|\+[\d ]{8,}$|\d+[eE]\d+$")
        require_cells(cells, ~is_code, "a number, not a code")
        are_months = cells.str.match(MONTH).sum() == cells.count() > 1
        require(not are_months, f"Column {cells.name!r} may contain months")
    require_cells(cells, cells.str.match(number_pattern(decimal)), "a number")
    marked = cells[cells.str.contains("[.,]")]
    if marked.str.fullmatch(r"[-+]?[1-9]\d{0,2}[.,]\d{3}").all():
        require_cells(marked, marked.str[-4].isin([*sure]), "a clear decimal separator")
    cells = ungrouped(cells, decimal)
    if unit == "%" or cells.str.contains("[.eEf]").any():
        require_cells(cells, ~cells.str.match(r"-?\d{14}") | is_set, "fewer digits")
        exponent = "e-2" if unit == "%" else ""
        floats: pd.Series = (cells + exponent).astype("float64")
        return floats
    numbers = [None if pd.isna(cell) else int(cell) for cell in cells]
    return narrowed(pd.Series(numbers, cells.index, dtype="Int64"))


def plain_codes(cells: pd.Series) -> pd.Series:
    """Return codes that lose nothing as numbers."""
    require_cells(cells, ~present(cells).str.contains(SPELLED), "a plain number")
    return cells


def local_times(cells: pd.Series, moments: pd.Series) -> pd.Series:
    """Convert UTC timestamps to local times, using the offsets at the end of their strings."""
    ends = cells.astype("str").str.replace(r"^.*?([-+]\d\d)?:?(\d\d)?$", r"\1\2", regex=True)
    minutes = {
        end: int(end[:3]) * 60 + int(end[0] + (end[3:] or "0"))
        for end in ends.dropna().unique()
        if end.startswith(("+", "-"))
    }
    offsets = pd.to_timedelta(ends.map(minutes).astype(float).fillna(0), unit="min").dt.as_unit("s")
    local: pd.Series = moments.dt.tz_localize(None) + offsets
    return local


def has_full_year(cells: pd.Series, dates: pd.Series) -> pd.Series:
    """Return which dates have a year of four digits; before 1000, only those without a zone."""
    is_full: pd.Series = dates.dt.year >= 1000
    if dates.dt.tz is None and (is_early := dates.dt.year.between(1, 999)).any():
        is_full |= is_early & cells.str.match(r"0\d{3}\D|\d+\D\d+\D0\d{3}", na=False)
    return is_full


def as_dates(
    cells: pd.Series, formats: list[str], *, zone: str = "", rival: str = "", is_set: bool = False
) -> pd.Series:
    """Return dates. They must not fit the `rival` format too, and `zone` must keep their times."""
    cells = present(cells)
    dates, *others = (read_times(cells, each, utc=bool(zone)) for each in formats)
    dates = dates if dates.dt.nanosecond.any() else dates.dt.as_unit("us")
    for other in others:
        dates = dates.fillna(other)
    has_year = has_full_year(cells, dates) if is_set else dates.dt.year >= 1000
    require_cells(cells, has_year & cells.str.contains(r"\d"), formats[0])
    if rival:
        other = read_times(cells, rival, utc=bool(zone))
        if other.count() == dates.count():
            require_cells(cells, other == dates, "a clear date order")
    if zone:
        local, dates = local_times(cells, dates), dates.dt.tz_convert(zone)
        require_cells(cells, dates.dt.tz_localize(None) == local, f"a time in {zone}")
    return dates


def read_durations(cells: pd.Series) -> pd.Series:
    """Parse durations such as 7:30, 30:00:00 and 1 day, 6:00:00."""
    cells = plain_clocks(cells)
    shape = r"-?(?:\d{1,5} days?,? \+?)?\d{1,6}:[0-5]\d:[0-5]\d(?:\.\d{1,6})?|P-?\d+DT[\d.HMS]+"
    cells = cells.where(cells.str.fullmatch(shape, na=False))
    durations: pd.Series = pd.to_timedelta(cells, errors="coerce").dt.as_unit("us")
    return durations


def as_durations(cells: pd.Series, *, is_set: bool = False) -> pd.Series:
    """Return durations."""
    durations = read_durations(cells := present(cells))
    require_cells(cells, durations.notna(), "a duration")
    require(is_set or cells.str.match(DURATION).any(), f"Column {cells.name!r} may be times of day")
    return durations


def as_booleans(cells: pd.Series, words: dict[str, bool]) -> pd.Series:
    """Map words to booleans."""
    cells = present(cells).str.lower()
    require_cells(cells, cells.isin(words), " or ".join(words))
    return narrowed(cells.map(words).astype("boolean"))


def as_values(cells: pd.Series, *kinds: str) -> pd.Series:
    """Return cells that have a type in their file, which must be one of `kinds`."""
    cells = cells.astype(object).where(present(cells).notna(), None)
    kind = pd.api.types.infer_dtype(cells).replace("mixed-integer-float", "floating")
    require(kind in kinds, f"Column {cells.name!r} has the type {kind}; expected {kinds[0]}")
    types: Any = {"integer": "Int64", "floating": "float64", "timedelta": "m8[us]"}
    return narrowed(cells.astype("M8[us]" if "date" in kind else types.get(kind, kind)))


def flat_row(row: dict[str, Any], prefix: str = "") -> dict[str, Any]:
    """Return the cells of a JSON object, its objects last; a second "a.b" becomes "a.b 2"."""
    cells: dict[str, Any] = {}
    items = row.items() if prefix else sorted(row.items(), key=lambda x: isinstance(x[1], dict))
    for key, item in items:
        is_object = isinstance(item, dict)
        own = flat_row(item, f"{prefix}{key}.") if is_object else {prefix + key: item}
        for name, cell in own.items():
            free, number = name, 1
            while free in cells:
                free = f"{name} {(number := number + 1)}"
            cells[free] = cell
    return cells


def in_order(paths: list[str]) -> list[str]:
    """Sort paths in natural order: 2.csv before 10.csv."""
    return sorted(paths, key=lambda path: re.sub(r"\d+", lambda n: n[0].zfill(20), path))
