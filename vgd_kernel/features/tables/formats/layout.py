"""Detects a table's header and footer among the rows of a text file or sheet."""

import itertools
import re
from collections import Counter
from collections.abc import Sequence
from typing import Any, Literal

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.formats.cells import text_of, unique_names, with_late_times
from vgd_kernel.features.tables.formats.column_readers import UNGUARD
from vgd_kernel.features.tables.formats.dates import looks_like_date
from vgd_kernel.features.tables.formats.numbers import looks_like_number
from vgd_kernel.features.tables.formats.options import Options, Reading, TableError, quoted
from vgd_kernel.features.tables.formats.script_reading import MEAN, TOTAL
from vgd_kernel.features.tables.pandas_helpers.notation import NULL_MARKERS

Row = Sequence[Any]
Merge = tuple[tuple[int, int], tuple[int, int]]
"""Row and column of the first and last cell of a merged range."""

END_ROWS = 100
"""Rows at each end of a file that are searched for the header and the footer."""

_UNIT = re.compile(
    r"\[.*]|\(.*\)|[kmcµnMGh]?(?:[gmlstVAWNJK]|Wh|Hz|Pa|bar|mol)[²³23]?(?:/\w+)?|°.?|[-%€$£]"
    r"|h|min|pcs|ppm|rpm|EUR|USD|GBP|CHF"
)
NO_VALUE = NULL_MARKERS | {"n/a", "#n/a", "?", "tba", "tbd", "unknown"}
SENTENCE_WORDS = 6


@dataclass(frozen=True, slots=True)
class Header:
    """A table's column names and the rows that hold them.

    Attributes:
        start: Index of its first row, or of the first data row if there is no header.
        height: Its number of rows, possibly 0.
        names: One per cell of its last row; empty for an unnamed column.
    """

    start: int
    height: int
    names: list[str]

    @property
    def end(self) -> int:
        """Index of the first row below it."""
        return self.start + self.height


def filled(row: Row) -> list[int]:
    return [at for at, cell in enumerate(row) if not isinstance(cell, str) or cell.strip()]


def is_value(cell: Any) -> bool:
    """Return whether a cell is a number or a date, and so unlikely to be a name."""
    if not isinstance(cell, str):
        return True
    cell = cell.strip()
    return looks_like_number(cell) or (any(map(str.isdigit, cell)) and looks_like_date(cell))


def find_header(
    rows: Sequence[Row], options: Options, reading: Reading, merges: Sequence[Merge] = ()
) -> Header:
    """Return the configured header, or detect it from the first rows.

    Raises:
        TableError: All cells are empty, or the configured row does not exist.
    """
    first = next((at for at, row in enumerate(rows) if filled(row)), None)
    if first is None:
        raise TableError("all cells are empty. Check the program that wrote the file.")
    rows = rows[: max(first, options.header_row or 0) + END_ROWS]
    if options.header_row is None:
        start, height = _guess(rows, merges)
    else:
        start, height = (options.header_row - 1, 1) if options.header_row else (first, 0)
    if height and options.header_rows:
        height = options.header_rows
    if start + height > len(rows):
        raise TableError(
            f"it has only {len(rows)} rows, but the header is set to end at row {start + height}.",
            field="headerRow",
        )
    reading.guesses |= {"headerRow": str(start + 1 if height else 0), "headerRows": str(height)}
    names, end = _names(rows, start, height, merges), start + height
    is_guessed = options.header_row is None
    if above := [row for row in rows[:start] if filled(row)]:
        text = f"Skipped above the table: {rows_summary(above)}."
        is_sparse_row = not height and len(above[-1]) >= len(names) and not is_comment(above[-1])
        if is_guessed and (is_sparse_row or _may_be_table(rows[:start], names, rows[end:])):
            reading.warnings.append(f'{text} Set "Header row" to confirm or change this.')
        else:
            reading.notes.append(text)
    if is_guessed and not merges:
        _report_guess(rows, start, end, reading)
    if height and not options.header_rows and _holds_units(rows[end:]):
        text = f"Skipped as a row of units: {rows_summary([rows[end]])}."
        if all(_UNIT.fullmatch(rows[end][at].strip()) for at in filled(rows[end])):
            reading.notes.append(text)
        else:
            reading.warnings.append(f'{text} If it is data, set "Number of header rows".')
        reading.units = dict(zip(names, map(_name, rows[end]), strict=False))
        height += 1
    return Header(start, height, names)


def _may_be_table(above: Sequence[Row], names: list[str], body: Sequence[Row]) -> bool:
    """Return whether the rows above a header may be more than titles, comments and labels."""
    if any({*map(_name, row)} - {""} <= {*names} and filled(row)[1:] for row in above):
        return True  # the header of a narrower block
    for at, row in enumerate(above):
        places = filled(row)
        if len(places) < 2 or text_of(row[places[0]]).rstrip().endswith(":"):
            continue
        is_wide = len(places) >= sum(map(bool, names))
        if is_wide or (not is_comment(row) and (places[2:] or all(map(filled, above[at:])))):
            return True
    is_unproven = not (is_comment(above[-1]) or value_columns(body[:20]))  # words above words
    is_prose = any(len(name.split()) > 2 * SENTENCE_WORDS for name in names)
    return bool(filled(above[-1])) and (is_unproven or is_prose)


def _report_guess(rows: Sequence[Row], start: int, end: int, reading: Reading) -> None:
    """Warn if the header may be data, or the first data row may be a header."""
    if start == end:
        text = f"Row {start + 1} looks like data, so the columns are numbered."
        words = [cell for cell in rows[start] if not is_value(cell) and cell.strip()]
        below = {text_of(cell) for row in rows[start + 1 :] for cell in row}
        if (words and not below.issuperset(words)) or _may_be_numbering(rows[start:]):
            reading.warnings.append(f'{text} Set "Header row" to 0 to confirm, or to {start + 1}.')
        else:
            reading.notes.append(text)
        return
    row = rows[end - 1]
    cells = [text_of(row[at]).strip() for at in filled(row)]
    numbers = [cell for cell in cells if looks_like_number(cell) and not looks_like_date(cell)]
    is_full = end - start > 1 and len(set(cells)) == len(row) and 0 in filled(rows[start])
    body = [each for each in rows[end:] if each != row]
    values = value_columns(body[:20])
    is_repeated = not values and any(
        each[at] == row[at] for at in filled(row) for each in body if at < len(each)
    )
    is_doubtful = (
        is_full or is_repeated or (end - start == 1 and _resembles_data(row, body, values))
    )
    if is_doubtful or not all(re.fullmatch(r"(19|20)\d\d", cell) for cell in numbers):
        reading.warnings.append(
            f"Row {end} ({rows_summary([row])}) was read as column names, but it may be data. Set "
            '"Header row" to confirm or change this.'
        )
    elif body and not values.intersection(filled(row)):
        reading.notes.append(
            f'Row {end} was read as column names. If it is data, set "Header row" to 0.'
        )


def _resembles_data(row: Row, body: Sequence[Row], values: set[int]) -> bool:
    """Return whether a header names no column of values, or has a code like those below it."""

    def shape(cell: Any) -> str:
        return re.sub(r"^\S+@\S+$|\d+", "0", text_of(cell).strip())

    named = {at for at in filled(row) if text_of(row[at]).strip().lower() not in NO_VALUE}
    index = {0}.difference(filled(row))  # pandas writes it without a name
    if values - index and values.isdisjoint(named):
        return True
    codes = {at: shape(row[at]) for at in named - values if "0" in shape(row[at])}
    return any(shape(each[at]) == codes[at] for each in body[:20] for at in codes if at < len(each))


def _may_be_numbering(rows: Sequence[Row]) -> bool:
    """Return whether a first row of values may name the columns: ``,0,1`` or ``,0.5,0.9``."""
    cells = [text_of(rows[0][at]).strip() for at in filled(rows[0])]
    has_corner = 0 not in filled(rows[0]) and all(0 in filled(row) for row in rows[1:] if row)
    is_counted = cells == [str(at) for at in range(len(cells))]
    if cells[1:] and cells == [str(at + 1) for at in range(len(cells))]:
        is_counted = not all(text_of(c).strip().isdigit() for row in rows[1:2] for c in row)
    return len(rows) > 1 and (has_corner or is_counted)


def _holds_units(rows: Sequence[Row]) -> bool:
    """Return whether the first row holds units: short words such as ``kg`` above numbers."""
    if len(rows) < 3:
        return False
    cells = {at: text_of(rows[0][at]).strip() for at in filled(rows[0])}
    if any(is_value(cell) or cell[12:] for cell in cells.values()):
        return False
    values = value_columns(rows[1:21])
    are_bracketed = all(re.fullmatch(r"\[.*]|\(.*\)", cell) for cell in cells.values())
    is_apart = cells.keys() <= values and len(filled(rows[1])) > len(cells) and 0 not in cells
    return bool(cells.keys() & values) and (are_bracketed or is_apart)


def _guess(rows: Sequence[Row], merges: Sequence[Merge]) -> tuple[int, int]:
    """Return the first row of the header and its height, which is 0 if there is no header."""
    places = [[] if is_comment(row) else filled(row) for row in rows]
    sizes = Counter(len(each) for each in places if each) or Counter([0])
    usual = max(sizes, key=lambda size: (sizes[size] * size, size))
    at = _first_full_row(rows, places, usual)
    if not _is_header(rows[at], rows[at + 1 : at + 21]):
        above = [up for up in range(at) if len(places[up]) > 1 or (places[up] and usual < 3)]
        names = [up for up in above if _is_header(rows[up], rows[up + 1 : up + 21])]
        if not names and at and len(filled(rows[at - 1])) == usual > 1:  # "# of items,price"
            return at - 1, int(_is_header(rows[at - 1], rows[at : at + 20]))
        if not names:
            return next(up for up in range(at + 1) if up in above or up == at), 0
        at = names[-1]
    if _is_split_title(rows, places, at):
        return at + 1, 1
    return _header_around(rows, at, merges)


def _first_full_row(rows: Sequence[Row], places: list[list[int]], usual: int) -> int:
    """Return the first row after the preamble that has about the `usual` number of cells."""
    least = usual if usual < 3 else usual - 1  # the corner of a header is often empty
    for at, each in enumerate(places):
        if len(each) >= least and not _is_preamble(rows, places, at, usual):
            return at
    return 0


def _is_split_title(rows: Sequence[Row], places: list[list[int]], at: int) -> bool:
    """Return whether a row is a title that contains separators, with the header below it."""
    below = rows[at + 2 : at + 22]
    return bool(
        below
        and {len(row) for row in below if row} == {len(rows[at + 1])}
        and len(rows[at]) > len(rows[at + 1]) == len(places[at + 1])
        and _heads_values(rows[at + 1], below)
    )


def _header_around(rows: Sequence[Row], at: int, merges: Sequence[Merge]) -> tuple[int, int]:
    """Extend a header row to at most three rows; return the first one and their number."""
    start, end = at, at + 1
    while start and end - start < 3 and _spans(rows, start - 1, start, merges):
        start -= 1
    while end < len(rows) - 1 and end - start < 3 and _continues(rows, end, merges):
        end += 1
    return start, end - start


def is_comment(row: Row) -> bool:
    return bool(row) and isinstance(row[0], str) and bool(re.match(r"#+ \S|//", row[0]))


def _is_preamble(rows: Sequence[Row], places: list[list[int]], at: int, usual: int) -> bool:
    """Return whether a nearly full-width row precedes the table: ``Date: | today``."""
    below = next((down for down in range(at + 1, len(rows)) if places[down]), None)
    if below is None or len(places[at]) > 2:
        return False
    label = text_of(rows[at][places[at][0]]).strip() if places[at] else ""
    if label.endswith(":") and not text_of(rows[at][places[at][-1]]).strip().endswith(":"):
        return True
    if len(places[at]) >= usual or places[at][:1] != [0]:
        return False
    return any(
        len(places[down]) >= usual and _heads_values(rows[down], rows[down + 1 : down + 21])
        for down in range(below, min(below + 10, len(rows)))
    )


def value_columns(rows: Sequence[Row]) -> set[int]:
    """Return the columns that mostly hold numbers or dates."""
    balance = Counter[int]()
    for row in rows:
        for at in filled(row)[:200]:
            balance[at] += 1 if is_value(row[at]) else -1
    return {at for at, lead in balance.items() if lead > 0}


def _heads_values(row: Row, below: Sequence[Row]) -> bool:
    """Return whether a row has only words, and some are above columns of numbers or dates."""
    places = filled(row)
    has_values = any(is_value(row[at]) for at in places)
    return not has_values and bool(value_columns(below) & set(places))


def _is_header(row: Row, below: Sequence[Row]) -> bool:
    places = filled(row)
    values = {at: text_of(row[at]).strip() for at in places if is_value(row[at])}
    if not values or len(value_columns(below) & set(places) - values.keys()) >= len(values):
        return True
    texts = list(values.values())
    if len(texts) > 1 and all(text.isascii() and text.isdigit() for text in texts):
        numbers = [int(text) for text in texts]
        is_counted = {abs(b - a) for a, b in itertools.pairwise(numbers)} == {1}
        are_years = all(1900 <= number <= 2100 for number in numbers)
        is_scale = 0 not in values and _is_scale(numbers, [*values], below)
        return (
            (are_years and len(set(numbers)) > 1) or (is_counted and len(numbers) > 3) or is_scale
        )
    under = [text_of(each[at]).strip() for each in below for at in values if at < len(each)]
    if all(re.fullmatch(r"(19|20)\d\d", text) for text in texts):
        return not any(re.fullmatch(r"(19|20)\d\d", text) for text in under) and bool(under)
    if not (under and all(map(_is_time, texts))):
        return False
    # Several dates above numbers are names even if a later block of the sheet repeats them.
    return not any(map(_is_time, under)) or (len(texts) > 1 and _are_mostly_numbers(under))


def _are_mostly_numbers(texts: Sequence[str]) -> bool:
    numbers = sum(looks_like_number(text) and not _is_time(text) for text in texts)
    return 2 * numbers > sum(map(bool, texts))


def _is_time(text: str) -> bool:
    return looks_like_date(text) or bool(re.fullmatch(r"\d\d:\d\d:\d\d", text))


def _is_scale(numbers: list[int], places: list[int], below: Sequence[Row]) -> bool:
    """Return whether numbers rise in equal steps, like sizes, and the rows below do not."""

    def is_even(row: list[int]) -> bool:
        return (
            len(row) > 2
            and len({b - a for a, b in itertools.pairwise(row)}) == 1
            and row[0] < row[1]
        )

    rows = ([text_of(row[at]).strip() for at in places if at < len(row)] for row in below)
    even = sum(is_even([int(c) for c in row if c.isdecimal() and len(c) < 20]) for row in rows)
    return is_even(numbers) and 2 * even < len(below)


def _spans(rows: Sequence[Row], upper: int, lower: int, merges: Sequence[Merge]) -> bool:
    """Return whether a row names groups of the columns in the row below it."""
    places, below = filled(rows[upper]), filled(rows[lower])
    if not places or not below or is_comment(rows[upper]) or places == below[:1]:
        return False  # a title stands alone, at the left
    if any(top == upper and left < right for (top, left), (_, right) in merges):
        return len(places) > 1 or places[0] > below[0]
    names = [text_of(rows[lower][at]) for at in below]
    is_above_gap = bool(set(places) - set(below)) and len(places) > 1
    return places != [0, 1] and (len(set(names)) < len(names) or is_above_gap)


def _continues(rows: Sequence[Row], at: int, merges: Sequence[Merge]) -> bool:
    """Return whether the row below a header is part of the header."""
    if any(top < at <= bottom for (top, _), (bottom, _) in merges):
        return True
    upper, lower = filled(rows[at - 1]), filled(rows[at])
    below = rows[at + 1 : at + 21]
    under_gaps = {place for place in set(lower) - set(upper) if upper and place > upper[0]}
    if under_gaps and upper[:1] == lower[:1]:  # like data, which may have a remark at its side
        under_gaps &= value_columns(below)
    return bool(under_gaps) and _heads_values(rows[at], below)


def _names(rows: Sequence[Row], start: int, height: int, merges: Sequence[Merge]) -> list[str]:
    if not height:
        return [""] * Counter(len(row) for row in rows[start:] if filled(row)).most_common(1)[0][0]
    lines = [[_name(cell) for cell in with_late_times(row)] for row in rows[start:][:height]]
    width = max(map(len, lines))
    lines = [line + [""] * (width - len(line)) for line in lines]
    for number, line in enumerate(lines):
        spans = [(left, right) for (top, left), (_, right) in merges if top == start + number]
        for at in range(1, width):
            is_merged = any(left < at <= right for left, right in spans)
            is_spanned = not spans and number < height - 1 and lines[-1][at] and lines[-1][at - 1]
            if not line[at] and (is_merged or is_spanned):
                line[at] = line[at - 1]
    return [" ".join(dict.fromkeys(filter(None, parts))) for parts in zip(*lines, strict=True)]


def _name(cell: Any) -> str:
    return re.sub(*UNGUARD, " ".join(text_of(cell).replace("\ufeff", "").split()))


def column_names(header: Header, reading: Reading) -> list[str]:
    """Return unique column names, noting any that were renamed."""
    names = unique_names(header.names)
    for old, new in zip(header.names, names, strict=True):
        if old and old != new:
            # The new name differs only at its end, so it is not shortened.
            reading.notes.append(f'Duplicate column {quoted(old)} was renamed to "{new}".')
    return names


def rows_summary(rows: Sequence[Row]) -> str:
    texts = [quoted(" ".join(text_of(row[at]) for at in filled(row)[:9])) for row in rows[:3]]
    return ", ".join(texts) + (f" and {len(rows) - 3} more rows" if rows[3:] else "")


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
    size_without_total, doubts = None, list[str]()
    while end and verdict != "maybe total":
        if filled(row := last[end - 1]):
            if options.footer_rows is None:
                verdict = _classify(last[:end], body)
            else:
                verdict = "note" if len(footer) < options.footer_rows else "data"
            if verdict == "maybe data" and size_without_total is None:
                doubts.append(
                    f"The last row ({rows_summary([row])}) may be a note but was read as data. "
                    + footer_advice(skip=len(footer) + 1, keep=len(footer))
                )
            if verdict.endswith("data"):
                if options.footer_rows is not None or not _follows_total(last[:end], body):
                    reading.warnings += doubts
                    break
                verdict = "maybe note"  # if that total adds up
                if size_without_total is None:
                    size_without_total = len(footer)
            footer.insert(0, (row, verdict))
        end -= 1
    if options.format == "csv" and not footer:  # a row of separators may be a record
        end = max((at + 1 for at in range(end, len(last)) if last[at][1:]), default=end)
    reading.guesses["footerRows"] = str(len(footer))
    if certain := [row for row, each in footer if each == "note"]:
        reading.notes.append(f"Skipped below the table: {rows_summary(certain)}.")
    reading.warnings += _footer_warnings(footer)
    if verdict == "maybe total":
        size = len(footer) - 1 if size_without_total is None else size_without_total
        reading.footer_without_total = size
        reading.footer_warnings = [*doubts, *_footer_warnings(footer[len(footer) - size :])]
    return len(last) - end, verdict == "maybe total"


def footer_advice(*, skip: int, keep: int) -> str:
    """Return the sentence that gives the number of footer rows for each reading of a row."""
    return f'Set "Footer rows" to {skip} to skip it, or to {keep} to keep it.'


def _footer_warnings(footer: Sequence[tuple[Row, str]]) -> list[str]:
    """Warn of the skipped rows that may be data."""
    if not (likely := [row for row, verdict in footer if verdict == "maybe note"]):
        return []
    return [
        f'Skipped below the table: {rows_summary(likely)}. Set "Footer rows" to {len(footer)} to '
        "confirm this, or lower to keep rows."
    ]


def _follows_total(rows: Sequence[Row], body: Sequence[Row]) -> bool:
    """Return whether the last rows are phrases below what may be a total without a label."""
    for at in range(len(rows) - 1, -1, -1):
        places = filled(row := rows[at])
        is_phrase = places == [0] and not is_value(row[0]) and " " in row[0].strip()
        if places and not is_phrase:
            is_unlabelled = places[0] > 0 and not _is_summary(row)
            return is_unlabelled and _classify(rows[: at + 1], body) == "maybe total"
    return False


def is_record(row: Row) -> bool:
    """Return whether a last row is data, whatever the rows above it are."""
    places = filled(row)
    return len(places) > 1 and places[0] == 0 and not (_is_summary(row) or is_comment(row))


def _classify(rows: Sequence[Row], body: Sequence[Row]) -> _Verdict:
    row, places, width = rows[-1], filled(rows[-1]), max(map(len, body))
    if width < 2 or not any(map(filled, rows[:-1])):
        return "data"
    if is_record(row):
        return "data"
    values, first = value_columns(body), text_of(row[places[0]]).strip()
    if _is_summary(row) and places[1:]:
        before = next(each for each in reversed(rows[:-1]) if filled(each))
        label = text_of(before[filled(before)[0]]).strip()
        # After a subtotal comes the grand total, which has to add up too.
        is_grand = re.match(TOTAL, first) and re.match(TOTAL, label)
        is_second = _is_summary(before) and is_plain_label(first) and not is_grand
        return "maybe note" if is_second or (_divider(rows) and not values) else "maybe total"
    if len(places) == 1 and not (is_value(row[places[0]]) or first.lower() in ("true", "false")):
        return _classify_lone_text(rows, body, values)
    if is_comment(row) and len(row) != width:
        return "note" if _divider(rows) else "maybe note"
    usual = [at for at, n in Counter(at for each in body for at in filled(each)).items() if n > 1]
    amounts = set(filled(_without_markers(row)))
    are_values = amounts and amounts <= value_columns(list(map(_without_markers, body)))
    return "maybe total" if are_values and places[0] > min(usual, default=places[0]) else "data"


def _without_markers(row: Row) -> Row:
    """Return a row with empty cells in place of markers such as a dash."""
    return ["" if text_of(cell).strip().lower() in NO_VALUE else cell for cell in row]


def _classify_lone_text(rows: Sequence[Row], body: Sequence[Row], values: set[int]) -> _Verdict:
    """Classify a last row whose only cell is text; `values` are the body's `value_columns`."""
    row = rows[-1]
    place = filled(row)[0]
    text = text_of(row[place]).strip()
    is_marked, divider = _MARKUP.match(text) or _NOTE.match(text), _divider(rows)
    if divider == "gap" and not is_marked:
        return _after_gap(text, place, body)
    if divider or (len(row) == 1 and is_marked):
        return "note"
    if _NOTE.match(text) or is_plain_label(text) or (place in values and " " in text):
        return "maybe note"
    return "maybe data" if len(text.split()) >= SENTENCE_WORDS else "data"


def _after_gap(text: str, at: int, body: Sequence[Row]) -> _Verdict:
    """Classify a lone cell below a blank row by how much it resembles its column."""
    cells = [text_of(row[at]).strip() for row in body if at in filled(row) and filled(row)[1:]]
    own, *shapes = (re.sub(r"\d+", "0", re.sub("[A-Z]", "A", cell)) for cell in (text, *cells))
    if own in shapes:  # a known value, or a code such as N12 below S7
        return "data"
    words = len(text.split())
    longest = max([SENTENCE_WORDS - 1, *(len(cell.split()) for cell in cells)])
    starts = {(cell[0].islower(), cell[0].isalpha()) for cell in cells}
    is_alike = words <= longest and (text[0].islower(), text[0].isalpha()) in starts
    return "maybe note" if words == 1 or (is_alike and ": " not in text) else "note"


def is_plain_label(label: str) -> bool:
    """Return whether a cell is only "Total" or "Average", unlike "Total Tools"."""
    words = re.findall(r"\w+", re.sub(r"(?i)grand|sub|g[eé]n[eé]ral|\(.*\)", "", label))
    return len(words) == 1 and bool(re.match(TOTAL, label) or re.match(MEAN, label))


def _is_summary(row: Row) -> bool:
    first, *others = (row[at] for at in filled(row))
    label = text_of(first).strip()
    return bool(re.match(TOTAL, label) or re.match(MEAN, label)) and all(map(is_value, others))


def _divider(rows: Sequence[Row]) -> Literal["total", "gap", ""]:
    """Return what separates the last row from the data: a total, or the only blank row."""
    for at in range(len(rows) - 2, -1, -1):
        if places := filled(rows[at]):
            if is_plain_label(text_of(rows[at][places[0]]).strip()):
                return "total"
            if places[1:] and not is_comment(rows[at]):
                return ""
        else:
            sizes = "".join(str(min(len(filled(row)), 2)) for row in rows[:at])
            if re.search("20+2+0+2|^20+2$", sizes):  # gaps are usual in this table
                return ""
            above = [row for row in rows[:at] if filled(row)][-1:]
            return "total" if any(map(_is_summary, above)) else "gap"
    return ""
