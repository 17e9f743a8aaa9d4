"""``rule``: the rules of *clean table* and *check table*, written in Python."""

import datetime
from collections.abc import Mapping, Sequence
from typing import Any, Literal

from vgd_kernel.features.tables.columns import Column, column_name
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError, Symbol, as_list, literal

Name = str | Column
Names = Name | Sequence[Name]
Cell = str | float | bool | datetime.date


class Rule(Symbol):
    """One rule of ``clean_table`` or ``check_table``, such as ``rule.trim("name")``."""

    def __init__(self, code: str, row: dict[str, Any]) -> None:
        """Store the Python code, and the fields of the rule's row in the form."""
        self._code, self._row = code, row


class Rules(Symbol):
    """Makes the rules of ``clean_table`` and ``check_table``: ``rule.fill("units", 0)``.

    A cleaning rule without columns applies to all columns that suit it.
    """

    _code = "rule"

    # clean_table

    def fill(
        self, columns: Names = (), value: Cell | None = None, *, keep_words: bool = False
    ) -> Rule:
        """Fill empty cells with a value. Markers such as n/a count as empty, unless kept."""
        if value is None:
            raise NodeArgumentError(
                'rule.fill() needs a value, as in rule.fill("units", 0) or rule.fill(value=0).'
            )
        code = self._code_with("fill", columns, "value", value, keep_words=keep_words)
        row = {"value": _cell(value), "keepWords": keep_words}
        return Rule(code, {"action": "fill", "columns": _names(columns), **row})

    def fill_down(self, *columns: Names, by: Names = (), keep_words: bool = False) -> Rule:
        """Fill empty cells with the previous value, within the groups in ``by``."""
        return self._fill_from_rows("fill_down", "down", columns, by, keep_words=keep_words)

    def fill_up(self, *columns: Names, by: Names = (), keep_words: bool = False) -> Rule:
        """Fill empty cells with the next value, within the groups in ``by``."""
        return self._fill_from_rows("fill_up", "up", columns, by, keep_words=keep_words)

    def fill_mean(self, *columns: Names, by: Names = ()) -> Rule:
        """Fill empty cells with the average of the column, or of each group in ``by``."""
        return self._fill_from_rows("fill_mean", "mean", columns, by)

    def fill_median(self, *columns: Names, by: Names = ()) -> Rule:
        """Fill empty cells with the median of the column, or of each group in ``by``."""
        return self._fill_from_rows("fill_median", "median", columns, by)

    def interpolate(self, *columns: Names, by: Names = ()) -> Rule:
        """Fill empty cells linearly by row position, within the groups in ``by``."""
        return self._fill_from_rows("interpolate", "interpolate", columns, by)

    def drop_incomplete_rows(self, *columns: Names, keep_words: bool = False) -> Rule:
        """Remove the rows with an empty cell in any of the columns, like ``dropna``."""
        code = self._call_code("drop_incomplete_rows", *columns, keep_words=keep_words)
        row = {"action": "incomplete", "columns": _names(*columns), "keepWords": keep_words}
        return Rule(code, row)

    def drop_empty_rows(self, *columns: Names) -> Rule:
        """Remove the rows in which all of the columns are empty."""
        return self._for_columns("drop_empty_rows", columns, action="blank rows")

    def drop_empty_columns(self) -> Rule:
        """Remove the columns in which all cells are empty."""
        return self._for_columns("drop_empty_columns", (), action="blank columns")

    def trim(self, *columns: Names) -> Rule:
        """Remove spaces at both ends of each cell."""
        return self._for_columns("trim", columns, action="trim")

    def replace(self, columns: Names = (), values: Mapping[Any, Cell | None] | None = None) -> Rule:
        """Replace entire cells: ``rule.replace("channel", {1: "web", 2: "shop", -1: None})``.

        None clears a cell. If numbers are replaced with text, the column becomes text.
        """
        if not isinstance(values, Mapping):
            raise NodeArgumentError(
                "rule.replace() needs a dict from old to new values, as in "
                'rule.replace("room", {"N": "north"}) or rule.replace(values={"n/a": None}).'
            )
        if None in values:
            raise NodeArgumentError("To replace empty cells, use rule.fill().")
        pairs = [{"value": _cell(old), "to": _cell(new)} for old, new in values.items()]
        first, *more = pairs or [{}]
        code = self._code_with("replace", columns, "values", dict(values))
        return Rule(code, {"action": "replace", "columns": _names(columns), **first, "more": more})

    def to_number(
        self,
        *columns: Names,
        decimal: Literal["auto", ".", ","] = "auto",
        mixed_units: bool = False,
    ) -> Rule:
        """Convert text such as "$1,234.50" to numbers, and other text to empty cells.

        ``decimal`` is the decimal separator, which by default the cells must show.
        ``mixed_units`` accepts several currencies.
        """
        options = {"decimal": decimal != "auto" and decimal, "mixed_units": mixed_units}
        row = {"columns": _names(*columns), "decimal": decimal, "mixedUnits": mixed_units}
        return Rule(self._call_code("to_number", *columns, **options), {"action": "number", **row})

    def to_text(self, *columns: Names) -> Rule:
        """Convert to strings."""
        return self._for_columns("to_text", columns, action="text")

    def to_duration(self, *columns: Names) -> Rule:
        """Convert text such as "7:30" or "90min" to durations."""
        return self._for_columns("to_duration", columns, action="duration")

    # check_table

    def not_empty(self, *columns: Names) -> Rule:
        """Check that the columns, or all columns, have no empty cell."""
        return self._for_columns("not_empty", columns, test="not empty")

    def unique(self, *columns: Names) -> Rule:
        """Check that no two rows are equal in the columns, or in all columns."""
        return self._for_columns("unique", columns, test="unique")

    def in_range(self, columns: Names, min: Cell | None = None, max: Cell | None = None) -> Rule:
        """Check that the values are within limits, which are included. Empty cells pass."""
        code = _with_limits("in_range", [literal(columns)], min=min, max=max)
        row = {"test": "in range", "columns": _names(columns), "min": _cell(min), "max": _cell(max)}
        return Rule(code, row)

    def in_list(self, columns: Names, values: Sequence[Cell]) -> Rule:
        """Check that each value is one of several. Empty cells pass."""
        allowed = as_list(values)
        row = {"test": "in list", "columns": _names(columns), "values": list(map(_cell, allowed))}
        return Rule(self._call_code("in_list", columns, allowed), row)

    def row_count(self, min: int | None = None, max: int | None = None) -> Rule:
        """Check that the number of rows is within limits, which are included."""
        code = _with_limits("row_count", [], min=min, max=max)
        return Rule(code, {"test": "row count", "min": min, "max": max})

    def has_columns(self, *columns: Names) -> Rule:
        """Check that the table has these columns."""
        return self._for_columns("has_columns", columns, test="has columns")

    def exact_columns(self, *columns: Names) -> Rule:
        """Check that the table has these columns and no others."""
        return self._for_columns("exact_columns", columns, test="exact columns")

    def _for_columns(self, method: str, columns: Sequence[Names], **row: str) -> Rule:
        return Rule(self._call_code(method, *columns), {**row, "columns": _names(*columns)})

    def _fill_from_rows(
        self,
        method: str,
        action: str,
        columns: Sequence[Names],
        by: Names,
        *,
        keep_words: bool = False,
    ) -> Rule:
        keys = _names(by)
        code = self._call_code(method, *columns, by=one_or_all(keys), keep_words=keep_words)
        row = {"action": action, "columns": _names(*columns), "by": keys, "keepWords": keep_words}
        return Rule(code, row)

    def _code_with(self, method: str, columns: Names, name: str, value: Any, **flags: bool) -> str:
        """Return the code of a rule with a value, which needs its name if there are no columns."""
        if _names(columns):
            return self._call_code(method, columns, value, **flags)
        arguments = [f"{name}={literal(value)}", *(f"{key}=True" for key in flags if flags[key])]
        return f"rule.{method}({', '.join(arguments)})"


rule = Rules()


def one_or_all(names: Sequence[str]) -> str | list[str]:
    """Return column names as code writes them: a single one needs no list."""
    return names[0] if len(names) == 1 else list(names)


def _names(*groups: Names) -> list[str]:
    return [column_name(column) for group in groups for column in as_list(group)]


def _cell(value: Any) -> Any:
    return value.isoformat() if isinstance(value, datetime.date) else value


def _with_limits(method: str, arguments: Sequence[str], **limits: Any) -> str:
    named = (f"{name}={literal(limit)}" for name, limit in limits.items() if limit is not None)
    return f"rule.{method}({', '.join([*arguments, *named])})"
