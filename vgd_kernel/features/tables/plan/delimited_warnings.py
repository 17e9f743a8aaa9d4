"""Reproduces the table reader's warnings for a lazily scanned CSV file, block by block.

They concern subtotal rows, distinct strings that become one number, and columns of mixed types.
Parsing cells costs more than matching rows. So the blocks that have been parsed yield a pattern for
the usual cells of each column, which need no check, and later blocks that match are not parsed.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

import polars as pl
import pyarrow as pa

from vgd_kernel.features.tables.nodes._formats.cells import TEXT, Cells, Column
from vgd_kernel.features.tables.nodes._formats.columns import (
    is_version_name,
    type_columns,
    zero_note,
)
from vgd_kernel.features.tables.nodes._formats.delimited import NOT_A_NUMBER
from vgd_kernel.features.tables.nodes._formats.files import MAY_BE_TOTAL, subtotal_warning
from vgd_kernel.features.tables.nodes._formats.kinds import KINDS, kind_counts, likely_kind
from vgd_kernel.features.tables.nodes._formats.numbers import (
    count,
    float_endings,
    has_merged_floats,
    matches,
    rounded_cell,
    spelling_styles,
)
from vgd_kernel.features.tables.nodes._formats.options import Options, Reading, quoted
from vgd_kernel.features.tables.plan.files import NotScannedError

_MAX_WORD_BYTES = 1000
"""With longer lists of a column's words, the matcher's states no longer fit in its cache."""


def float_pattern(
    decimal: str, style: int | str = "", *, has_zeros: bool = True, short_from: int = 13
) -> str:
    """Return the pattern of floats, or of those in one of the `spelling_styles`.

    They have at most 17 digits, and 15 from 1e13 on: the reader checks whether longer ones fit.
    From ``10 ** short_from`` on they have at most 15 too, and with 0 all do.
    Cells that are padded with zeros may be longer.
    """

    def fraction(most: int, exact: int, zeros: str = "") -> str:
        if isinstance(style, int):
            if has_zeros and style - 1 > most:
                return f"[.][0-9]{{{exact}}}" + "0" * (style - 1 - exact)
            digits = f"[0-9]{{{style - 1}}}" if has_zeros else f"[0-9]{{{max(style - 2, 0)}}}[1-9]"
            return f"[.]{digits}" if style - 1 <= most else r"[^\s\S]"
        digits = f"{zeros}[0-9]{{0,{most - 1}}}[{'1' if style else '0'}-9]"
        return f"[.](?:{'0|' * has_zeros}{digits})" if style == "pointed" else f"(?:[.]{digits})?"

    places = [(14 if more >= short_from else 16) - more for more in range(13)]
    forms = [
        f"0{fraction(17 if short_from else 15, 15, '0*')}",
        *(f"[1-9][0-9]{{{more}}}{fraction(most, 14 - more)}" for more, most in enumerate(places)),
        *(() if style else ["[1-9][0-9]{13,14}(?:[.]0)?"]),
        f"[1-9](?:[.][0-9]{{1,{places[0]}}})?[eE](?:-[0-9]{{1,2}}|[+]?0?[0-9]|[+]?1[0-2])",
        "[1-9](?:[.][0-9]{1,14})?[eE][+]?[0-9]{2}",
        *["(?:0|[1-9][0-9]{0,12})[.][0-9]+000"] * (short_from == 13),  # `learn` checks these
        "inf|Infinity",
    ]
    return "|".join((f"-?(?:{'|'.join(forms)})".replace(".", decimal), *NOT_A_NUMBER))


class CellChecks:
    """Collects what the reader would find in the cells of regular rows, block by block.

    Attributes:
        usual: By column, the pattern of the cells that need no check.
        has_exact_digits: Such a pattern tells a trailing zero from other digits.
        inexact: The columns with a cell that is not the shortest spelling of its float.
        zeros: The `zero_notes`, complete after `warnings`.
    """

    def __init__(
        self, reading: Reading, options: Options, blocks: Callable[[], Iterator[pl.LazyFrame]]
    ) -> None:
        """``reading`` covers the file's first and last rows; ``blocks`` rereads all blocks."""
        self._blocks = blocks
        self.usual: dict[str, str] = {}
        self.has_exact_digits = False
        self.zeros: dict[str, str] = {}
        self._decimal, names = reading.guesses.get("decimal", "."), list(reading.frame.columns)
        texts = [name for name in names if reading.rules[name].kind == "text"]
        guessed = [name for name in names if not options.types.get(name)]
        self._labels = texts[:2] if options.footer_rows is None and texts != names else []
        self._floats = [name for name in guessed if reading.frame[name].dtype.kind == "f"]
        self._counts = {name: Counter[str]() for name in texts if name in guessed}
        self._words = {name: set[str]() for name in texts if name in guessed + self._labels}
        self._styles: dict[str, int | str] = {}
        self._long, self.inexact = set[str](), set[str]()
        self._subtotals, self._mixed = dict[str, str](), set[str]()

    def learn(self, block: pl.DataFrame) -> None:
        """Check the floats of a block of strings that has unusual cells, and update `usual`."""
        for name in self._floats:
            long = block[name].filter(block[name].str.len_bytes() > 16)
            texts = _cells(self._pointed(long))
            if rounded_cell(texts, texts.cast(pa.float64())):
                raise NotScannedError(f"{quoted(name)} has more digits than a float can hold")
            if len(long):
                self._long.add(name)
        for name in (name for name in self._floats if name not in self._mixed):
            if name not in self._styles:
                styles = spelling_styles(_cells(block[name]), self._decimal) or set()
                known = sorted((each for each in styles if each), key=str)
                self._styles[name] = known[0] if known else "short"
            style = self._styles[name]
            if name not in self.zeros and block[name].str.contains(r"[.,][0-9]*0$").any():
                self.zeros[name] = zero_note(style)
            self.has_exact_digits |= isinstance(style, str) or name not in self.zeros
            usual = partial(float_pattern, self._decimal, short_from=5 * (name in self._long))
            self.usual[name] = usual(style, has_zeros=name in self.zeros)
            if block[name].str.contains(f"^(?:{_other_style(style, self._decimal)})$").any():
                self._mixed.add(name)
                self.usual[name] = usual(short_from=5)
        for name, words in list(self._words.items()):
            shapes = block[name].drop_nulls().unique().str.replace_all("[0-9]", "0").unique()
            words.update(shapes.head(_MAX_WORD_BYTES + 1))
            if len("".join(words)) <= _MAX_WORD_BYTES and _are_words(words):
                self.usual[name] = "|".join(map(pl.escape_regex, words)).replace("0", "[0-9]")
            else:
                self.usual.pop(name, None)
                del self._words[name]

    def add(self, block: pl.LazyFrame, lines: range, total: float) -> None:
        """Check a block's long floats, and its text columns that are not usual.

        Args:
            block: Its cells as strings.
            lines: The numbers of its rows in the file.
            total: An estimate of the number of all rows.
        """
        if long := self._long - self.inexact:
            floats = block.select(pl.selectors.by_name(*long)).collect()
            self.inexact.update(x.name for x in floats if _is_inexact(self._pointed(x)))
        for name in self._counts.keys() & self.usual.keys():
            self._counts[name]["rows"] += len(lines)  # more words cannot make it another type
        labels = [name for name in self._labels if name not in (*self.usual, *self._subtotals)]
        doubtful = [name for name in self.doubtful(total) if name not in self.usual]
        if not (labels or doubtful):
            return
        frame = block.select(pl.selectors.by_name(*{*labels, *doubtful})).collect()
        for name in labels:
            if count(matches(_cells(frame[name].unique()), MAY_BE_TOTAL)):
                at = matches(column := _cells(frame[name]), MAY_BE_TOTAL).index(True).as_py()
                self._subtotals[name] = subtotal_warning(lines[at], column[at].as_py())
        for name in doubtful:
            self._counts[name].update(kind_counts(frame[name].to_arrow()), rows=len(lines))

    def doubtful(self, rows: float) -> list[str]:
        """Return the text columns whose type could still change, given the total row count."""
        return [
            name
            for name, own in self._counts.items()
            for rest in [Counter(dict.fromkeys(("filled", *KINDS), int(rows) - own["rows"]))]
            if likely_kind(own + +rest) != "text"
        ]

    def styles(self) -> dict[str, set[int | str]]:
        """Return `Reading.styles`."""
        return {x: set() if x in self._mixed else {style} for x, style in self._styles.items()}

    def spellings(self, name: str) -> pa.ChunkedArray:
        """Read the distinct strings of a column again."""
        cells = (each.select(pl.selectors.by_name(name)).collect() for each in self._blocks())
        distinct = pl.concat(each[name].unique(maintain_order=True) for each in cells)
        return _cells(distinct.unique(maintain_order=True))

    def endings(self, name: str) -> Iterator[tuple[Any, Any]]:
        """Read the `float_endings` of a column."""
        for block in self._blocks():
            texts = _cells(self._pointed(block.select(pl.selectors.by_name(name)).collect()[name]))
            yield float_endings(texts, texts.cast(pa.float64()))

    def _pointed(self, cells: pl.Series) -> pl.Series:
        return cells.str.replace(",", ".", literal=True) if self._decimal == "," else cells

    def merges(self, name: str) -> bool:
        """Return whether trimming makes distinct cells equal; this may hash all blocks."""
        cells, pairs = pl.selectors.by_name(name).as_expr().drop_nulls(), []
        for number, block in enumerate(self._blocks(), 1):
            hashes = block.select(raw=cells.hash(), key=cells.str.strip_chars(" ").hash())
            pairs.append(hashes.collect().unique())
            if number.bit_count() == 1 and _has_equal_keys(pairs):
                return True
        return _has_equal_keys(pairs)

    def warnings(self) -> list[str]:
        """Return the reader's warnings."""
        doubtful = self._mixed.union(filter(is_version_name, self.zeros))
        columns = [Column(x, self.spellings(x)) for x in self._floats if x in doubtful]
        own, decimal = Reading(guesses={"format": "csv"}), self._decimal
        type_columns(Cells(columns, (), decimal), Options(decimal=decimal), own)
        self.zeros = {x: note for x, note in self.zeros.items() if x not in self._mixed} | own.zeros
        return own.warnings + [self._subtotals[x] for x in self._labels if x in self._subtotals][:1]


def merges_floats(files: list[CellChecks], name: str) -> bool:
    """Return `has_merged_floats`; shortest spellings cannot merge, so they are not read again."""
    is_inexact = any(name in file.inexact for file in files)
    return is_inexact and has_merged_floats([x for file in files for x in file.endings(name)])


def _is_inexact(cells: pl.Series) -> bool:
    cells = cells.filter(cells.str.len_bytes() > 16)
    shortest = cells.cast(pl.Float64).cast(pl.String)
    differs = cells != shortest
    own, other = (
        each.filter(differs).str.replace_all("[-.]|[eE].*", "").str.strip_chars("0")
        for each in (cells, shortest)
    )
    return not own.equals(other)


def _has_equal_keys(pairs: list[pl.DataFrame]) -> bool:
    hashes = pl.concat(pairs)
    return hashes["key"].n_unique() < hashes["raw"].n_unique()


def _cells(column: pl.Series) -> pa.ChunkedArray:
    return pa.chunked_array([column.str.strip_chars(" ").to_arrow().cast(TEXT)])


def _are_words(shapes: set[str]) -> bool:
    """Return whether cells need no quotes, and are neither values nor totals with any digits."""
    counts = kind_counts(cells := _cells(pl.Series(list(shapes), dtype=pl.String)))
    is_text = counts["filled"] > 0 and not any(counts[kind] for kind in KINDS)
    return is_text and not count(matches(cells, rf'{MAY_BE_TOTAL}|[,;|"\\]'))


def _other_style(style: int | str, decimal: str) -> str:
    """Return the pattern of the numbers that lack a style."""
    start = rf"-?[0-9]+[{decimal}]"
    if isinstance(style, int):
        return f"-?[0-9]+|{start}(?:[0-9]{{0,{style - 2}}}|[0-9]{{{style},}})"
    return f"{start}[0-9]*0" if style == "short" else f"-?[0-9]+|{start}[0-9]+0"
