"""Formats the numbers of a report by their column's format, or else by its role."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from decimal import ROUND_HALF_UP, Decimal, localcontext
from typing import Any

import numpy as np

from vgd_kernel.features.tables.reports.column_formats import ColumnFormat
from vgd_kernel.features.tables.reports.column_roles import ColumnRoles, role_in_text
from vgd_kernel.toolkit.values.separators import has_separators

_NO_BREAK_SPACE = "\u00a0"


@dataclass(frozen=True, slots=True)
class NumberStyle:
    """The settings that decide how the numbers of one section are written.

    Attributes:
        decimal: The decimal mark.
        formats: The author's formats, by column.
    """

    decimal: str
    formats: Mapping[str, ColumnFormat] = field(default_factory=dict)
    roles: ColumnRoles = field(default_factory=ColumnRoles)

    def texts(
        self, name: str, cells: Sequence[Any], *, scale: int = 0, is_single: bool = False
    ) -> list[str]:
        """Return a column's numbers, all with the same number of decimals. None is empty.

        Args:
            scale: The declared places of a DECIMAL column.
            is_single: It is a message's only number, and ``name`` is its title.
        """
        numbers = [cell for cell in cells if cell is not None]
        pattern = self.pattern(name, numbers, scale=scale, is_single=is_single)
        chosen = self.formats.get(name)
        return ["" if cell is None else self._text(cell, pattern, chosen) for cell in cells]

    def texts_like(self, column: Any, numbers: Sequence[Any]) -> list[str]:
        """Return some numbers, such as a total, in the format of a whole column."""
        name = str(column.name)
        pattern = self.pattern(name, column.dropna(), scale=scale_of(column))
        return [self._text(number, pattern, self.formats.get(name)) for number in numbers]

    def pattern(self, name: str, numbers: Any, *, scale: int = 0, is_single: bool = False) -> str:
        """Return Python's format for a column's numbers, such as ``,.2f``; see `texts`."""
        sizes = np.abs(np.array(numbers, dtype=float))
        sizes = sizes[np.isfinite(sizes)]
        precision = _declared_precision(numbers, scale) if scale else _precision(sizes)
        chosen = self.formats.get(name)
        if chosen is None:
            is_whole = precision == ".0f"
            is_grouped = self._is_grouped(name, sizes, is_whole=is_whole, is_single=is_single)
        else:
            is_grouped = chosen.style != "plain"
            precision = _chosen_precision(chosen, sizes) or precision
        return f",{precision}" if is_grouped else precision

    def marked(self, text: str) -> str:
        """Return a number that Python has formatted, with the report's marks."""
        if self.decimal == ",":
            return text.translate({ord(","): ".", ord("."): ","})
        return text

    def _is_grouped(
        self, name: str, sizes: np.ndarray[Any, Any], *, is_whole: bool, is_single: bool
    ) -> bool:
        """Return whether a column without a format gets thousands separators."""
        role = self.roles.of(name)
        return has_separators(
            name, sizes, role_in_text(name, role, is_single=is_single), is_whole=is_whole
        )

    def _text(self, number: Any, pattern: str, chosen: ColumnFormat | None) -> str:
        if chosen is None or pattern.endswith("g") or not math.isfinite(number):
            if type(number) is int:  # a float would lose digits of a long integer
                pattern = pattern.replace(".0f", "d")
            return self.marked(format(number, pattern.replace("%", "f")))
        # as in formulas, ties round away from zero; "z" drops the sign of a rounded zero
        with localcontext(rounding=ROUND_HALF_UP):
            text = self.marked(format(_exact(number), f"z{pattern}"))
        return self._with_symbol(text, chosen.symbol) if chosen.style == "currency" else text

    def _with_symbol(self, text: str, symbol: str) -> str:
        """Return ``-$1,234.50`` or ``CHF 1,234.50``, and with a decimal comma ``1.234,50 €``."""
        symbol = symbol.strip()
        if self.decimal == ",":
            return f"{text}{_NO_BREAK_SPACE}{symbol}"
        if symbol[-1].isalpha():
            symbol += _NO_BREAK_SPACE
        if text.startswith("-"):
            return f"-{symbol}{text[1:]}"
        return symbol + text


def scale_of(column: Any) -> int:
    """Return the declared places of a DECIMAL column, and 0 for any other."""
    return getattr(getattr(column.dtype, "pyarrow_dtype", None), "scale", 0)


def _exact(number: Any) -> Decimal:
    """Return the digits that a number prints as, so that 2.675 is a tie."""
    if isinstance(number, int | np.integer):
        return Decimal(int(number))
    if isinstance(number, Decimal):
        return number
    return Decimal(repr(float(number)))


def _chosen_precision(chosen: ColumnFormat, sizes: np.ndarray[Any, Any]) -> str:
    """Return the precision that a format asks for, or "" if it leaves that to the values."""
    places = chosen.decimals
    if chosen.style == "percent":
        if places is None:
            places = 0 if (sizes.round(2) == sizes).all() else 1
        return f".{places}%"
    if places is None:
        return ".2f" if chosen.style == "currency" else ""
    return f".{places}f"


def _declared_precision(numbers: Sequence[Decimal], scale: int) -> str:
    """Return a precision with all digits of declared decimals, and their cents."""
    places = (len(f"{number:f}".partition(".")[2].rstrip("0")) for number in numbers)
    return f".{max([0, min(scale, 2), *places])}f"


def _precision(sizes: np.ndarray[Any, Any]) -> str:
    if (sizes % 1 == 0).all():
        return ".0f"
    needed = next((places for places in range(1, 7) if (sizes.round(places) == sizes).all()), None)
    small = float(np.median(sizes[sizes > 0]))
    if small < 1e-6:
        return ".3g"
    return f".{needed or max(2, 2 - math.floor(math.log10(small)))}f"
