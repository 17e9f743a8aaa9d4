"""Checks the cells of a lazily scanned CSV file as the table reader would, block by block.

The checks find floats with too many digits, text columns that are mostly numbers or dates, and the
fractions that `merged_numbers` compares. Parsing cells costs more than matching rows. So the blocks
that have been parsed yield a pattern for the usual cells of each column, which need no check, and
later blocks that match are not parsed.
"""

from collections import Counter
from collections.abc import Callable, Iterator

import polars as pl
import pyarrow as pa

from vgd_kernel.features.tables.formats.cells import TEXT
from vgd_kernel.features.tables.formats.delimited import NOT_A_NUMBER
from vgd_kernel.features.tables.formats.kinds import KINDS, kind_counts, likely_kind
from vgd_kernel.features.tables.formats.merged_numbers import (
    are_decimal_places,
    fractions_of,
)
from vgd_kernel.features.tables.formats.numbers import count, matches, rounded_cell
from vgd_kernel.features.tables.formats.options import Options, Reading, quoted
from vgd_kernel.features.tables.plan.files import NotScannedError

_MAX_WORD_BYTES = 1000
"""With longer lists of a column's words, the matcher's states no longer fit in its cache."""

_ONE_PLACE = "|".join(("-?(?:0|[1-9][0-9]{0,12})(?:[.][0-9])?", *NOT_A_NUMBER))


def float_pattern(decimal: str, *, is_unchecked: bool = False) -> str:
    """Return the pattern of the floats that can be scanned.

    They have at most 17 digits, and 15 from 1e13 on, unless they are padded with zeros. With
    ``is_unchecked``, it matches only those that `rounded_cell` need not see: 15 digits from 1e5 on.
    """
    forms = ["0(?:[.]0*[0-9]{1,17})?"]
    for whole_digits in range(1, 14):
        digits = 15 if is_unchecked and whole_digits > 5 else 17
        whole = f"[1-9][0-9]{{{whole_digits - 1}}}"
        forms.append(f"{whole}(?:[.][0-9]{{1,{digits - whole_digits}}})?")
    forms += [
        "[1-9][0-9]{13,14}(?:[.]0)?",
        "[1-9](?:[.][0-9]{1,16})?[eE](?:-[0-9]{1,2}|[+]?0?[0-9]|[+]?1[0-2])",
        "[1-9](?:[.][0-9]{1,14})?[eE][+]?[0-9]{2}",
        "inf|Infinity",
    ]
    if not is_unchecked:
        forms.append("(?:0|[1-9][0-9]{0,12})[.][0-9]+000")
    numbers = f"-?(?:{'|'.join(forms)})".replace(".", decimal)
    return "|".join((numbers, *NOT_A_NUMBER))


class CellChecks:
    """Collects what the reader would find in the cells of regular rows.

    Attributes:
        usual: By column, the pattern of the cells that need no check.
        fractions: `Reading.fractions` for the blocks so far.
    """

    def __init__(
        self, reading: Reading, options: Options, blocks: Callable[[], Iterator[pl.LazyFrame]]
    ) -> None:
        """``reading`` covers the file's first and last rows; ``blocks`` rereads all blocks."""
        inferred = [name for name in reading.frame.columns if options.infers(name)]
        texts = [name for name in inferred if reading.rules[name].kind == "text"]
        self.usual: dict[str, str] = {}
        self.fractions = reading.fractions
        self._blocks = blocks
        self._decimal = reading.guesses.get("decimal", ".")
        self._floats = [name for name in inferred if reading.frame[name].dtype.kind == "f"]
        self._counts = {name: Counter[str]() for name in texts}
        self._words = {name: set[str]() for name in texts}

    def learn(self, block: pl.DataFrame) -> None:
        """Check the floats of a block of strings that has unusual cells, and update `usual`."""
        for name in self._floats:
            self._learn_floats(name, block[name])
        for name, words in list(self._words.items()):
            distinct = block[name].drop_nulls().unique()
            shapes = distinct.str.replace_all("[0-9]", "0").unique()
            words.update(shapes.head(_MAX_WORD_BYTES + 1))
            if len("".join(words)) <= _MAX_WORD_BYTES and _are_words(words):
                self.usual[name] = "|".join(map(pl.escape_regex, words)).replace("0", "[0-9]")
            else:
                self.usual.pop(name, None)
                del self._words[name]

    def _learn_floats(self, name: str, cells: pl.Series) -> None:
        long = cells.filter(cells.str.len_bytes() > 16)
        texts = _to_arrow(long.str.replace(self._decimal, ".", literal=True))
        if rounded_cell(texts, texts.cast(pa.float64())):
            raise NotScannedError(f"{quoted(name)} has more digits than a float can hold")
        has_one_place = self.usual.get(name, _ONE_PLACE) == _ONE_PLACE and name in self.fractions
        if has_one_place and cells.str.contains(f"^(?:{_ONE_PLACE})$").all():
            self.usual[name] = _ONE_PLACE
            self.fractions[name].update("0123456789")  # all that an unparsed block can have
        else:
            self.usual[name] = float_pattern(self._decimal, is_unchecked=True)

    def add(self, block: pl.LazyFrame, row_count: int, total: float) -> None:
        """Parse and check the columns of a block for which the usual pattern proves too little.

        Args:
            block: Its cells as strings.
            row_count: Its number of rows.
            total: An estimate of the number of all rows.
        """
        for name in self._counts.keys() & self.usual.keys():
            self._counts[name]["rows"] += row_count  # more words cannot make it another type
        texts = [name for name in self.doubtful(total) if name not in self.usual]
        floats = [
            name
            for name, fractions in self.fractions.items()
            if self.usual[name] != _ONE_PLACE and not are_decimal_places(fractions)
        ]
        if not (texts or floats):
            return
        frame = block.select(pl.selectors.by_name(*texts, *floats)).collect()
        for name in texts:
            self._counts[name].update(kind_counts(frame[name].to_arrow()), rows=row_count)
        for name in floats:
            self.fractions[name] |= fractions_of(_to_arrow(frame[name].unique()))

    def doubtful(self, rows: float) -> list[str]:
        """Return the text columns whose type could still change, given the total row count."""
        names = []
        for name, counts in self._counts.items():
            unseen = max(0, int(rows) - counts["rows"])
            worst_case = counts + Counter(dict.fromkeys(("filled", *KINDS), unseen))
            if likely_kind(worst_case) != "text":
                names.append(name)
        return names

    def spellings(self, name: str) -> pa.Array:
        """Read the distinct strings of a column again."""
        cells = (each.select(pl.selectors.by_name(name)).collect() for each in self._blocks())
        return _to_arrow(pl.concat(each[name].unique() for each in cells).unique())


def _to_arrow(column: pl.Series) -> pa.Array:
    return column.str.strip_chars(" ").to_arrow().cast(TEXT)


def _are_words(shapes: set[str]) -> bool:
    """Return whether cells need no quotes, and are not numbers or dates with any digits."""
    cells = _to_arrow(pl.Series(list(shapes), dtype=pl.String))
    counts = kind_counts(cells)
    is_text = counts["filled"] > 0 and not any(counts[kind] for kind in KINDS)
    return is_text and not count(matches(cells, r'[,;|"\\]'))
