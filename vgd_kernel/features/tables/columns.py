"""``col``: expressions over the columns of a table, written in Python.

They are stored in the formula language of *filter rows* and *add column*, with every name and
constant quoted. Most methods are derived from the declarations in `formulas`.

``make fix`` writes the examples in the docstrings, from ``tests/tools/method_examples.ini``.
"""

from __future__ import annotations

import copy
import datetime
import inspect
import operator
import re
from collections.abc import Callable, Iterable, Mapping
from decimal import Decimal
from functools import cache, partial, reduce
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, NoReturn, overload

from vgd_kernel.features.tables.formulas.catalog import catalog, find_function, functions_in
from vgd_kernel.features.tables.formulas.declaration import Function
from vgd_kernel.features.tables.formulas.other_names import USE_SPLIT_COLUMN, advice_for
from vgd_kernel.features.tables.formulas.parser import NAMESPACES, WORDS, Syntax, split_arguments
from vgd_kernel.features.tables.steps.columns import read_number
from vgd_kernel.features.tables.steps.type_names import EXPECTED_TYPES, column_type
from vgd_kernel.toolkit.builder.messages import MessageExpression, expr
from vgd_kernel.toolkit.builder.symbols import (
    Expression,
    NodeArgumentError,
    Symbol,
    as_list,
    as_number,
    literal,
    refuse_polars_expression,
)

if TYPE_CHECKING:
    from vgd_kernel.features.tables.column_stubs import ColMethods, ColumnMethods
else:
    ColMethods = ColumnMethods = Symbol  # `_add_declared_methods` adds them

_ATOM = 9
_OPERATORS: dict[str, tuple[str, int, Callable[..., Any]]] = {
    "|": ("or", 1, operator.or_), "&": ("and", 2, operator.and_), "~": ("not", 3, operator.invert),
    "==": ("==", 4, operator.eq), "!=": ("!=", 4, operator.ne), "<": ("<", 4, operator.lt),
    "<=": ("<=", 4, operator.le), ">": (">", 4, operator.gt), ">=": (">=", 4, operator.ge),
    "+": ("+", 5, operator.add), "-": ("-", 5, operator.sub), "*": ("*", 6, operator.mul),
    "/": ("/", 6, operator.truediv), "//": ("//", 6, operator.floordiv),
    "%": ("%", 6, operator.mod), "negative": ("negative", 7, operator.neg),
    "**": ("**", 8, operator.pow),
}  # fmt: skip
"""Maps a Python operator to the formula's operator, its precedence and the Python function."""

_OPERATOR_METHODS = {
    "eq": "==", "ne": "!=", "lt": "<", "le": "<=", "gt": ">", "ge": ">=", "add": "+", "sub": "-",
    "mul": "*", "truediv": "/", "floordiv": "//", "mod": "%", "and_": "&", "or_": "|",
}  # fmt: skip
_SHORTHANDS = (
    "sum", "mean", "median", "std", "var", "min", "max", "first", "last", "n_unique", "quantile",
    "corr",
)  # fmt: skip
"""The aggregates that ``col`` offers for a column's name, as in ``col.sum("units")``."""

_EXAMPLES_FILE = Path(__file__).parent / "formulas" / "examples.txt"
_UNITS = {
    "weeks": "7d", "days": "1d", "hours": "1h", "minutes": "1min", "seconds": "1s",
    "milliseconds": "1ms",
}  # fmt: skip
_NOT_GIVEN: Any = ...
STATE_DIRECTION = (
    "Add descending=True to give 1 to the largest value, or descending=False to give it to the "
    "smallest."
)


@cache
def _examples() -> dict[str, str]:
    """Return the examples of the methods that are not written out, by their names."""
    _, *entries = _EXAMPLES_FILE.read_text("utf-8").split("\n=== ")
    return dict(entry.split("\n", 1) for entry in entries)


def _documented(method: Callable[..., Column], name: str, summary: str) -> Callable[..., Column]:
    """Give a method its name, such as ``str.head``, and its help."""
    method.__name__, method.__qualname__ = name.rpartition(".")[2], name
    method.__doc__ = f"{summary}\n\n{_examples().get(name, '')}".rstrip()
    return method


def _operator_method(name: str, sign: str) -> Callable[..., Column]:
    def method(self: Column, other: Any) -> Column:
        result: Column = _OPERATORS[sign][2](self, other)
        return result

    return _documented(method, name, f"The same as the operator ``{sign}``.")


class Column(Expression["Column"], ColumnMethods):
    """An expression over columns, such as ``col("units") * col("price") > 100``.

    Combine conditions with ``&``, ``|`` and ``~``, each comparison in parentheses.
    """

    _name: str | None = None
    """The column, if the expression is only that."""

    _alias: str | None = None
    """The name that `alias` has given to the result."""

    _leftmost: str | None = None
    """The result's name without an alias: that of its first operand which has one."""

    _is_text = False
    _priority = 1

    def __init__(self, code: str, formula: str, level: int = _ATOM) -> None:
        """Store the Python code, the formula and its precedence."""
        self._code, self._formula, self._level = code, formula, level

    if not TYPE_CHECKING:  # a type checker would accept every name

        def __getattr__(self, name: str) -> Any:
            """Name what works instead."""
            _refuse_name(name, "A column expression")

    def not_(self) -> Column:
        """The same as the operator ``~``.

        Example:
            >>> table = Flow().inject({"paid": [True, True, False, None]})
            >>> table.add_column(unpaid=col("paid").not_()).output()
                paid  unpaid
            0   True   False
            1   True   False
            2  False    True
            3   <NA>    <NA>
            >>> table = Flow().inject({"units": [3, None, 8, 4]})
            >>> table.add_column(few=col("units").gt(4).not_()).output()
               units    few
            0      3   True
            1   <NA>   True
            2      8  False
            3      4   True

            A comparison is false for an empty cell, so its opposite is true.
            In polars, few is [True, None, False, True].
        """
        return ~self

    def neg(self) -> Column:
        """The same as a minus before the expression.

        Example:
            >>> table = Flow().inject({"units": [3, None, 8, 4]})
            >>> table.add_column(reverse=col("units").neg()).output()
               units  reverse
            0      3       -3
            1   <NA>     <NA>
            2      8       -8
            3      4       -4
        """
        return -self

    def _apply(self, sign: str, *operands: Any) -> Column:
        parts = [_column(each) for each in operands]
        if sign in "&|" and not all(isinstance(each, Column | bool) for each in operands):
            raise NodeArgumentError(
                f"{sign} combines conditions. Put each comparison in parentheses, as in "
                '(col("a") > 1) & (col("b") < 5).'
            )
        if sign == "+" and any(each._is_text for each in parts):
            return _function("", "concat", *parts)
        word, level, _ = _OPERATORS[sign]
        if len(parts) == 1:
            formula = f"{'not ' if sign == '~' else '-'}{_inner(self, level)}"
        else:
            left = _inner(parts[0], level + (level in (4, 8)))
            formula = f"{left} {word} {_inner(parts[1], level + 1)}"
        return Column("", formula, level)._named_after(*parts)

    def _named_after(self, *operands: Any) -> Column:
        names = (each._alias or each._leftmost for each in operands if isinstance(each, Column))
        self._leftmost = next(filter(None, names), None)
        return self

    def _call(self, function: str, *arguments: Any) -> Column:
        return _function(self._call_code(function, *arguments), function, self, *arguments)

    def alias(self, name: str) -> Column:
        """Name the result, as a keyword argument of the step would.

        Example:
            >>> table = Flow().inject({"units": [3, None, 8, 4], "price": [4.25, 2.5, 3.5, None]})
            >>> table.add_column((col("units") * col("price")).alias("total")).output()
               units  price  total
            0      3   4.25  12.75
            1   <NA>   2.50   <NA>
            2      8   3.50   28.0
            3      4    NaN   <NA>
        """
        if not isinstance(name, str) or not name:
            raise NodeArgumentError(f"alias() takes the name of a column, not {literal(name)}.")
        result = copy.copy(self)
        result._code, result._binding = self._call_code("alias", name), _ATOM
        result._alias, result._name = name, None
        return result

    def is_in(self, values: Iterable[Any]) -> Column:
        """Test whether the value is one of several.

        Example:
            >>> table = Flow().inject({"item": ["Green tea", "Coffee", "Black tea", None]})
            >>> table.add_column(listed=col("item").is_in(["Coffee", "Cocoa"])).output()
                    item  listed
            0  Green tea   False
            1     Coffee    True
            2  Black tea   False
            3        NaN   False

            The test is false for an empty cell.
            In polars, listed is [False, True, False, None].
        """
        items = as_list(values)
        listed = ", ".join(map(formula_of, items))
        formula = f"{_inner(self, 5)} in ({listed})" if items else "false"
        return Column(self._call_code("is_in", items), formula, 4)._named_after(self)

    def is_between(
        self,
        low: Any = _NOT_GIVEN,
        high: Any = _NOT_GIVEN,
        closed: Literal["both", "left", "right", "none"] = "both",
        *,
        lower_bound: Any = _NOT_GIVEN,
        upper_bound: Any = _NOT_GIVEN,
    ) -> Column:
        """Test whether the value is between two bounds; ``closed`` says which are included.

        ``lower_bound`` and ``upper_bound`` are polars' names of the bounds.

        Example:
            >>> table = Flow().inject({"units": [3, None, 8, 4]})
            >>> table.add_column(usual=col("units").is_between(3, 5)).output()
               units  usual
            0      3   True
            1   <NA>  False
            2      8  False
            3      4   True

            The test is false for an empty cell.
            In polars, usual is [True, None, False, True].
        """
        low, high = _either(low, lower_bound, "low"), _either(high, upper_bound, "high")
        _check_choice("closed", closed, "both", "left", "right", "none")
        is_above = self >= low if closed in ("both", "left") else self > low
        is_below = self <= high if closed in ("both", "right") else self < high
        code = self._call_code("is_between", low, high, closed=closed != "both" and closed)
        return _spelled(code, is_above & is_below)

    def round(
        self,
        digits: int = 0,
        mode: Literal["half_away_from_zero", "half_to_even"] = "half_away_from_zero",
        *,
        decimals: int | None = None,
    ) -> Column:
        """Round to a number of decimals. By default, ties round away from zero, as in Excel.

        ``decimals`` is polars' name of ``digits``.

        Example:
            >>> table = Flow().inject({"price": [4.25, 2.5, 3.5, None]})
            >>> table.add_column(whole=col("price").round(), tenths=col("price").round(1)).output()
               price  whole  tenths
            0   4.25    4.0     4.3
            1   2.50    3.0     2.5
            2   3.50    4.0     3.5
            3    NaN    NaN     NaN

            Ties round away from zero, unless you pass mode="half_to_even".
            In polars, whole is [4.0, 2.0, 4.0, None], and tenths is [4.2, 2.5, 3.5, None].
        """
        _check_choice("mode", mode, "half_away_from_zero", "half_to_even")
        if decimals is not None:
            digits = _either(digits or _NOT_GIVEN, decimals, "digits")
        name = "round_even" if mode == "half_to_even" else "round"
        return self._call(name, *([digits] if digits else []))

    def replace(self, old: Any, new: Any = _NOT_GIVEN) -> Column:
        """Replace whole values: one by another, or several by a mapping or by two lists.

        For parts of text, use ``.str.replace_all(…, literal=True)``.

        Example:
            >>> table = Flow().inject({"item": ["Green tea", "Coffee", "Black tea", None]})
            >>> table.add_column(
            ...     drink=col("item").replace({"Green tea": "Tea", "Black tea": "Tea"}),
            ... ).output()
                    item   drink
            0  Green tea     Tea
            1     Coffee  Coffee
            2  Black tea     Tea
            3        NaN     NaN
            >>> table.add_column(drink=col("item").replace("Coffee", "Espresso")).output()
                    item      drink
            0  Green tea  Green tea
            1     Coffee   Espresso
            2  Black tea  Black tea
            3        NaN        NaN
        """
        arguments = [old] if new is _NOT_GIVEN else [old, new]
        if isinstance(old, Mapping) or _is_several(old):
            replaced = self.replace_strict(*arguments, default=self)
            return _spelled(self._call_code("replace", *arguments), replaced)
        if new is _NOT_GIVEN:
            raise NodeArgumentError("replace() takes an old and a new value, or a mapping.")
        result = _function(self._call_code("replace", old, new), "replace_value", self, old, new)
        result._is_text = self._is_text or _column(new)._is_text
        return result

    def rank(
        self,
        method: Literal["min", "max", "average", "dense", "ordinal"] = "min",
        *,
        descending: bool = _NOT_GIVEN,
    ) -> Column:
        """The rank. ``descending`` is required: True gives 1 to the largest value.

        Example:
            >>> table = Flow().inject({"score": [70, 90, 90, 60]})
            >>> table.add_column(place=col("score").rank(descending=True)).output()
               score  place
            0     70      3
            1     90      1
            2     90      1
            3     60      4
            >>> table.add_column(place=col("score").rank(descending=False)).output()
               score  place
            0     70      2
            1     90      3
            2     90      3
            3     60      1

            Ties share the lowest rank.
            In polars, place is [2.0, 3.5, 3.5, 1.0].
        """
        if descending is _NOT_GIVEN:
            raise NodeArgumentError(f"rank() has no direction. {STATE_DIRECTION}")
        function = functions_in("")["rank"]
        bound = function.bind([self, method], {"descending": descending})
        return _declared_call(function, self, bound)

    def over(
        self,
        *partition_by: Any,
        order_by: Any = None,
        descending: bool | list[bool] = False,
        nulls_last: bool = False,
    ) -> Column:
        """Calculate the aggregates and ordered functions within each row's group.

        Args:
            partition_by: The columns or expressions that form the groups.
            order_by: Those that order a group; ``col("day").desc()`` is descending.
            descending: The direction of all of them, or of each.
            nulls_last: Put the rows with an empty sort key last instead of first.

        Example:
            >>> table = Flow().inject({
            ...     "sold": [10, 14, 9, 18],
            ...     "shop": ["Bath", "Bath", "York", "York"],
            ... })
            >>> table.add_column(shop_total=col("sold").sum().over("shop")).output()
               sold  shop  shop_total
            0    10  Bath          24
            1    14  Bath          24
            2     9  York          27
            3    18  York          27
        """
        keys = [] if order_by is None else as_list(order_by)
        if any(isinstance(key, SortKey) for key in keys):
            if descending:
                raise NodeArgumentError("over() takes either .desc() or descending, not both.")
            descending = [isinstance(x, SortKey) and x._order == "descending" for x in keys]
            order_by = [key._column if isinstance(key, SortKey) else key for key in keys]
        function = functions_in("")["over"]
        named = {"order_by": order_by, "descending": descending, "nulls_last": nulls_last}
        return _declared_call(function, self, function.bind([self, *partition_by], named))

    def asc(self) -> SortKey:
        """Sort by this value in ascending order; for ``sort_rows``.

        Example:
            >>> table = Flow().inject({"price": [4.25, 2.5, 3.5, None]})
            >>> table.sort_rows(col("price").asc()).output()
               price
            1   2.50
            2   3.50
            0   4.25
            3    NaN
        """
        return SortKey(self._call_code("asc"), self, "ascending")

    def desc(self) -> SortKey:
        """Sort by this value in descending order; for ``sort_rows``.

        Example:
            >>> table = Flow().inject({
            ...     "shop": ["Bath", "Bath", "York", "York"],
            ...     "sold": [10, 14, 9, 18],
            ... })
            >>> table.sort_rows("shop", col("sold").desc()).output()
               shop  sold
            1  Bath    14
            0  Bath    10
            3  York    18
            2  York     9
        """
        return SortKey(self._call_code("desc"), self, "descending")

    def __round__(self, digits: int = 0) -> Column:
        """Round as `round` does."""
        return self.round(digits)

    def __abs__(self) -> Column:
        """Return the absolute value."""
        return self.abs()

    def __floor__(self) -> Column:
        """Round down."""
        return self.floor()

    def __ceil__(self) -> Column:
        """Round up."""
        return self.ceil()

    def min(self) -> Column:
        """Return the smallest value. For several values in a row, use ``col.min_horizontal``.

        Example:
            >>> table = Flow().inject({
            ...     "shop": ["Bath", "Bath", "York", "York"],
            ...     "sold": [10, 14, 9, 18],
            ... })
            >>> table.group_rows("shop", lowest=col("sold").min()).output()
               shop  lowest
            0  Bath      10
            1  York       9
            >>> table = Flow().inject({"size": ["8", "10", "12", "9"]})
            >>> table.group_rows(lowest=col("size").min()).output()
               lowest
            0       8

            Text that consists mostly of numbers is compared by value.
            In polars, lowest is ["10"].
        """
        return self._call("min")

    def max(self) -> Column:
        """Return the largest value. For several values in a row, use ``col.max_horizontal``.

        Example:
            >>> table = Flow().inject({
            ...     "shop": ["Bath", "Bath", "York", "York"],
            ...     "sold": [10, 14, 9, 18],
            ... })
            >>> table.group_rows("shop", highest=col("sold").max()).output()
               shop  highest
            0  Bath       14
            1  York       18
            >>> table = Flow().inject({"size": ["8", "10", "12", "9"]})
            >>> table.group_rows(highest=col("size").max()).output()
               highest
            0       12

            Text that consists mostly of numbers is compared by value.
            In polars, highest is ["9"].
        """
        return self._call("max")

    def null_count(self) -> Column:
        """Return the number of missing values.

        Example:
            >>> table = Flow().inject({
            ...     "shop": ["Bath", "Bath", "York", "York"],
            ...     "units": [3, None, 8, 4],
            ... })
            >>> table.group_rows("shop", missing=col("units").null_count()).output()
               shop  missing
            0  Bath        1
            1  York        0
        """
        return _spelled(self._call_code("null_count"), self.len() - self.count())

    def date(self) -> Column:
        """Convert a timestamp, or a string such as "2024-01-31", to its day.

        Example:
            >>> table = Flow().inject({
            ...     "start": ["2024-01-31 09:20", "2024-02-29 17:45", "2024-07-01 00:00", None],
            ... })
            >>> table = table.add_column(start=col("start").str.to_datetime())
            >>> table.add_column(day=col("start").date()).output()
                            start         day
            0 2024-01-31 09:20:00  2024-01-31
            1 2024-02-29 17:45:00  2024-02-29
            2 2024-07-01 00:00:00  2024-07-01
            3                 NaT        None
        """
        return self._call("date")


class Namespace(Symbol):
    """The methods of an expression for one type, such as ``col("code").str``."""

    def __init__(self, name: str, subject: Column) -> None:
        self._code = subject._call_code(name).removesuffix("()")
        self._name, self._subject = name, subject

    def __getattr__(self, name: str) -> Any:
        """Name what works instead."""
        if name.startswith("_"):
            raise AttributeError(name)
        _refuse_name(f"{self._name}.{name}", "A column expression")


class When(Symbol):
    """A condition that waits for its value: ``col.when(condition).then(value)``."""

    def __init__(self, code: str, branches: tuple[Any, ...]) -> None:
        self._code, self._branches = code, branches

    def then(self, value: Any) -> Then:
        """Give the value for the rows where the condition holds. A string is a constant.

        Example:
            >>> table = Flow().inject({"sold": [10, 14, 9, 18]})
            >>> table.add_column(level=col.when(col("sold") > 12).then("high")).output()
               sold level
            0    10   NaN
            1    14  high
            2     9   NaN
            3    18  high

            A string is a constant, not the name of a column.
            polars raises ColumnNotFoundError.
        """
        return Then(self._call_code("then", value), (*self._branches, _branch_value(value)))


class Then(Column):
    """A choice between values, which is missing where no condition holds."""

    def __init__(self, code: str, branches: tuple[Any, ...]) -> None:
        super().__init__(code, _function(code, "when", *branches)._formula)
        self._branches = branches
        self._named_after(*branches[1::2])

    def when(self, condition: Any) -> When:
        """Add a condition, which counts where none of the earlier ones holds.

        Example:
            >>> table = Flow().inject({"sold": [10, 14, 9, 18]})
            >>> table.add_column(
            ...     level=col.when(col("sold") > 14).then(2).when(col("sold") > 9).then(1),
            ... ).output()
               sold  level
            0    10      1
            1    14      1
            2     9   <NA>
            3    18      2
        """
        return When(self._call_code("when", condition), (*self._branches, _key(condition)))

    def otherwise(self, value: Any) -> Column:
        """Give the value for the rows where no condition holds. A string is a constant.

        Example:
            >>> table = Flow().inject({
            ...     "sold": [10, 14, 9, 18],
            ...     "shop": ["Bath", "Bath", "York", "York"],
            ... })
            >>> table.add_column(
            ...     level=col.when(col("sold") > 12).then(col("shop")).otherwise("other"),
            ... ).output()
               sold  shop  level
            0    10  Bath  other
            1    14  Bath   Bath
            2     9  York  other
            3    18  York   York

            A string is a constant, not the name of a column.
            polars raises ColumnNotFoundError.
        """
        code = self._call_code("otherwise", value)
        result = _function(code, "when", *self._branches, otherwise=_branch_value(value))
        return result._named_after(self, value)


def _branch_value(value: Any) -> Column:
    """Return a value of a choice. Single quotes mark a string that `col.lit` says is no column."""
    if isinstance(value, Column) and value._is_text and value._formula.startswith('"'):
        return Column("", _quoted(value._formula[1:-1].replace('""', '"'), "'"))
    return _column(value)


def _of_column(method: str) -> Callable[..., Column]:
    def shorthand(self: Columns, name: str, *arguments: Any, **named: Any) -> Column:
        result: Column = getattr(_key(name), method)(*arguments, **named)
        return result

    return _documented(shorthand, f"col.{method}", f"The same as ``col(name).{method}(…)``.")


class SortKey(Symbol):
    """An expression with a direction, such as ``col("revenue").desc()``."""

    def __init__(self, code: str, column: Column, order: str) -> None:
        self._code, self._column, self._order = code, column, order


class Columns(ColMethods):
    """Refers to a column of a table: ``col("units") > 40``, ``col("revenue").sum()``."""

    _code = "col"

    Int8 = Int16 = Int32 = Int64 = UInt8 = UInt16 = UInt32 = UInt64 = "integer"
    Float32 = Float64 = "float"
    String = Utf8 = "text"
    Boolean, Date, Datetime, Duration = "boolean", "day", "date", "duration"

    if not TYPE_CHECKING:

        def __getattr__(self, name: str) -> Any:
            """Name what works instead."""
            _refuse_name(name, "col")

    def __call__(self, name: str, *others: NoReturn) -> Column:
        """Return the column with a name, which may contain any characters."""
        if others:
            raise NodeArgumentError("col() takes one name. Write an expression for each column.")
        if not isinstance(name, str) or not name:
            raise NodeArgumentError(f"col() takes the name of a column, not {literal(name)}.")
        is_bare = re.fullmatch(r"[^\W\d]\w*", name) and name.lower() not in WORDS
        column = Column(f"col({literal(name)})", name if is_bare else _quoted(name, "`"))
        column._name = column._leftmost = name
        return column

    def lit(self, value: Any, dtype: Any = None) -> Column:
        """Return a constant as an expression, which is cast to a type if one is given.

        Example:
            >>> table = Flow().inject({"price": [4.25, 2.5, 3.5, None]})
            >>> table.add_column(
            ...     currency=col.lit("EUR"),
            ...     gross=col("price") * col.lit(1.2),
            ... ).output()
               price currency  gross
            0   4.25      EUR    5.1
            1   2.50      EUR    3.0
            2   3.50      EUR    4.2
            3    NaN      EUR    NaN
        """
        if dtype is not None:
            return self.lit(value).cast(dtype)
        column = _column(value)
        result = Column(self._call_code("lit", value), column._formula, column._level)
        result._is_text = column._is_text
        return result

    def formula(self, text: str) -> Column:
        """Return a formula in the text language as an expression: ``"age between 18 and 65"``.

        Example:
            >>> table = Flow().inject({"units": [3, None, 8, 4], "price": [4.25, 2.5, 3.5, None]})
            >>> table.add_column(total=col.formula("units * price")).output()
               units  price  total
            0      3   4.25  12.75
            1   <NA>   2.50   <NA>
            2      8   3.50   28.0
            3      4    NaN   <NA>
        """
        return Column(self._call_code("formula", text), text, 0)

    @overload
    def when(self, condition: Column | str) -> When: ...

    @overload
    def when(self, condition: Column, then: Any, otherwise: Any = None) -> Column: ...

    def when(self, condition: Any, then: Any = _NOT_GIVEN, otherwise: Any = None) -> When | Column:
        """Choose a value: ``col.when(condition).then(value).otherwise(other)``.

        ``col.when(condition, value, other)`` is a shorter form.

        Example:
            >>> table = Flow().inject({"sold": [10, 14, 9, 18]})
            >>> table.add_column(
            ...     level=col.when(col("sold") > 12).then("high").otherwise("low"),
            ... ).output()
               sold level
            0    10   low
            1    14  high
            2     9   low
            3    18  high

            A string in then or otherwise is a constant, not the name of a column.
            polars raises ColumnNotFoundError.
        """
        if then is _NOT_GIVEN:
            if otherwise is not None:
                raise NodeArgumentError("when() got otherwise, but no value for then.")
            return When(self._call_code("when", condition), (_key(condition),))
        code = self._call_code("when", condition, then, otherwise)
        return _function(code, "if", condition, then, otherwise)._named_after(then, otherwise)

    def coalesce(self, *values: Any) -> Column:
        """Return the first value that is not missing. A string names a column.

        Example:
            >>> table = Flow().inject({
            ...     "brand": ["Acme", None, None, "Nord"],
            ...     "maker": ["Acme Ltd", "Roma", None, "Nord AB"],
            ... })
            >>> table.add_column(seller=col.coalesce("brand", "maker")).output()
              brand     maker seller
            0  Acme  Acme Ltd   Acme
            1   NaN      Roma   Roma
            2   NaN       NaN    NaN
            3  Nord   Nord AB   Nord
        """
        keys = [_key(item) for value in values for item in as_list(value)]
        if not keys:
            raise NodeArgumentError("coalesce() takes at least one value.")
        return _function(self._call_code("coalesce", *values), "coalesce", *keys)

    def duration(
        self,
        *,
        weeks: Any = None,
        days: Any = None,
        hours: Any = None,
        minutes: Any = None,
        seconds: Any = None,
        milliseconds: Any = None,
    ) -> Column:
        """Return a duration from its parts. A string names a column.

        Example:
            >>> table = Flow().inject({
            ...     "start": ["2024-01-31 09:20", "2024-02-29 17:45", "2024-07-01 00:00", None],
            ... })
            >>> table = table.add_column(start=col("start").str.to_datetime())
            >>> table.add_column(reminder=col("start") + col.duration(days=1, hours=2)).output()
                            start            reminder
            0 2024-01-31 09:20:00 2024-02-01 11:20:00
            1 2024-02-29 17:45:00 2024-03-01 19:45:00
            2 2024-07-01 00:00:00 2024-07-02 02:00:00
            3                 NaT                 NaT
        """
        parts = {"weeks": weeks, "days": days, "hours": hours, "minutes": minutes}
        parts |= {"seconds": seconds, "milliseconds": milliseconds}
        counts = {name: count for name, count in parts.items() if count is not None}
        terms = [_key(count) * self.lit(_UNITS[name]).duration() for name, count in counts.items()]
        total = reduce(operator.add, terms) if terms else self.lit("0s").duration()
        arguments = (f"{name}={literal(count)}" for name, count in counts.items())
        return _spelled(f"col.duration({', '.join(arguments)})", total)

    def least(self, first: Any, second: Any, *others: Any) -> Column:
        """Return the smallest of several values in each row.

        Example:
            >>> table = Flow().inject({"price": [4.25, 2.5, 3.5, None], "cost": [3, 2.5, 4, 1]})
            >>> table.add_column(lower=col.least(col("price"), col("cost"))).output()
               price  cost  lower
            0   4.25   3.0    3.0
            1   2.50   2.5    2.5
            2   3.50   4.0    3.5
            3    NaN   1.0    1.0
        """
        values = (first, second, *others)
        return _function(self._call_code("least", *values), "min", *values)

    def greatest(self, first: Any, second: Any, *others: Any) -> Column:
        """Return the largest of several values in each row.

        Example:
            >>> table = Flow().inject({"price": [4.25, 2.5, 3.5, None], "cost": [3, 2.5, 4, 1]})
            >>> table.add_column(higher=col.greatest(col("price"), col("cost"))).output()
               price  cost  higher
            0   4.25   3.0    4.25
            1   2.50   2.5    2.50
            2   3.50   4.0    4.00
            3    NaN   1.0    1.00
        """
        values = (first, second, *others)
        return _function(self._call_code("greatest", *values), "max", *values)

    def date(self, year: Any, month: Any, day: Any) -> Column:
        """Return a date from its parts. A string that is no number names a column.

        Example:
            >>> table = Flow().inject({"year": [2024, 2024, 2025, 2025], "month": [1, 2, 6, 12]})
            >>> table.add_column(first=col.date("year", "month", 1)).output()
               year  month       first
            0  2024      1  2024-01-01
            1  2024      2  2024-02-01
            2  2025      6  2025-06-01
            3  2025     12  2025-12-01
            >>> table.add_column(payday=col.date("year", "month", 30)).output()
               year  month      payday
            0  2024      1  2024-01-30
            1  2024      2        None
            2  2025      6  2025-06-30
            3  2025     12  2025-12-30

            A day that does not exist gives an empty cell and a warning.
            polars raises ComputeError.
        """
        parts = [
            x if isinstance(x, str) and read_number(x) is not None else _key(x)
            for x in (year, month, day)
        ]
        return _function(self._call_code("date", year, month, day), "date", *parts)

    def datetime(
        self,
        year: Any,
        month: Any,
        day: Any,
        hour: Any = None,
        minute: Any = None,
        second: Any = None,
    ) -> Column:
        """Return a timestamp from its parts. A string names a column.

        Example:
            >>> table = Flow().inject({"year": [2024, 2024, 2025, 2025], "month": [1, 2, 6, 12]})
            >>> table.add_column(opening=col.datetime("year", "month", 1, 8, 30)).output()
               year  month             opening
            0  2024      1 2024-01-01 08:30:00
            1  2024      2 2024-02-01 08:30:00
            2  2025      6 2025-06-01 08:30:00
            3  2025     12 2025-12-01 08:30:00
            >>> table.add_column(closing=col.datetime("year", "month", 30, 18)).output()
               year  month             closing
            0  2024      1 2024-01-30 18:00:00
            1  2024      2                 NaT
            2  2025      6 2025-06-30 18:00:00
            3  2025     12 2025-12-30 18:00:00

            A day that does not exist gives an empty cell and a warning.
            polars raises ComputeError.
        """
        return self.date(year, month, day) + self.duration(
            hours=hour, minutes=minute, seconds=second
        )

    def count(self, name: str | None = None) -> Column:
        """Return the number of rows; given a column, that of its values which are not missing.

        Example:
            >>> table = Flow().inject({
            ...     "shop": ["Bath", "Bath", "York", "York"],
            ...     "units": [3, None, 8, 4],
            ... })
            >>> table.group_rows("shop", rows=col.count(), known=col.count("units")).output()
               shop  rows  known
            0  Bath     2      1
            1  York     2      2

            Without a name, it counts the rows.
            polars raises TypeError.
        """
        if name is not None:
            return self(name).count()
        result = Column("col.count()", "count()")
        result._leftmost = "count"
        return result

    def len(self) -> Column:
        """Return the number of rows of the table, or of each group.

        Example:
            >>> table = Flow().inject({"shop": ["Bath", "Bath", "York", "York"]})
            >>> table.group_rows("shop", rows=col.len()).output()
               shop  rows
            0  Bath     2
            1  York     2
        """
        result = Column("col.len()", "len()")
        result._leftmost = "len"
        return result


col = Columns()


def _quoted(text: str, quote: str) -> str:
    return quote + text.replace(quote, quote * 2) + quote


def _column(value: Any) -> Column:
    """Return an expression or a constant as an expression."""
    if isinstance(value, Column):
        return value
    if isinstance(value, MessageExpression) and value._typed and value._typed[1] == "env":
        return _function("", "env", value._typed[0])
    if isinstance(value, datetime.timedelta):
        value = value / datetime.timedelta(days=1)  # formulas count in days
    if value is None or isinstance(value, bool):
        return Column("", {None: "null", True: "true", False: "false"}[value])
    if isinstance(value, Decimal) and value.is_finite() and Decimal(str(float(value))) != value:
        return Column("", str(value), 7 if value < 0 else _ATOM)
    if (number := as_number(value)) is not None:
        return Column("", repr(number), 7 if number < 0 else _ATOM)
    if isinstance(value, datetime.date):
        name = "datetime" if isinstance(value, datetime.datetime) else "date"
        return _function("", name, value.isoformat())
    if not isinstance(value, str):
        refuse_unfinished(value)
        raise NodeArgumentError(
            f"{literal(value):.60} cannot be used in a column expression. Use col(), a string, "
            "number, boolean, date, timedelta, None or expr.env()."
        )
    text = Column("", _quoted(value, '"'))
    text._is_text = True
    return text


def refuse_unfinished(value: Any) -> None:
    """Raise for what looks like an expression and is none: polars' own, or half of a choice."""
    if isinstance(value, When):
        raise NodeArgumentError(f"{value!r} has no value yet. Add .then(value).")
    refuse_polars_expression(value)


def _refuse_name(name: str, owner: str) -> NoReturn:
    """Raise the error for a method that does not exist, which names what works instead."""
    if name.startswith("_"):
        raise AttributeError(name)
    on_col = {each: f"col.{each}()" for each in dir(Columns) if each[0].islower()}
    subject = 'col("a")' if owner == "col" else ""
    methods = [each for each in vars(Column) if each[0] != "_" and each not in NAMESPACES]
    methods += (each for each in catalog() if "." in each)
    on_expression = {each: f"{subject}.{each}()" for each in methods}
    spellings = on_expression | on_col if owner == "col" else on_col | on_expression
    advice = advice_for(name, spellings, "Press Tab to list its methods.")
    raise AttributeError(f'{owner} has no method "{name}". {advice}')


def _either(value: Any, alternative: Any, name: str) -> Any:
    """Return the argument that was passed under one of its two names."""
    if (value is _NOT_GIVEN) == (alternative is _NOT_GIVEN):
        raise NodeArgumentError(f"Pass the argument {name} exactly once.")
    return alternative if value is _NOT_GIVEN else value


def _check_choice(name: str, value: Any, *choices: str) -> None:
    if value not in choices:
        expected = ", ".join(map(literal, choices))
        raise NodeArgumentError(f"{name} is one of {expected}, not {literal(value)}.")


def _spelled(code: str, column: Column) -> Column:
    """Return an expression with the code that it was written as."""
    result = Column(code, column._formula, column._level)
    return result._named_after(column)


def _is_several(value: Any) -> bool:
    return isinstance(value, Iterable) and not isinstance(value, str | bytes | Symbol)


def _type_name(dtype: Any) -> str:
    if str(dtype).lower() == "time":  # only str.strptime gives times of day
        return "time"
    name = "day" if dtype is datetime.date else column_type(dtype)
    if name is None:
        raise NodeArgumentError(f"{literal(dtype)} is not a type of columns. Use {EXPECTED_TYPES}.")
    if getattr(dtype, "time_zone", None):
        raise NodeArgumentError("A cast sets no time zone. Use .dt.replace_time_zone().")
    return dtype if isinstance(dtype, str) else name


def _inner(column: Column, level: int) -> str:
    return formula_of(column) if column._level >= level else f"({formula_of(column)})"


def _key(value: Any) -> Column:
    """Return a value as an expression, where a string names a column."""
    return col(value) if isinstance(value, str) else _column(value)


def _function(code: str, name: str, /, *arguments: Any, **named: Any) -> Column:
    texts = [*map(_argument_text, arguments)]
    texts += (f"{keyword}: {_argument_text(value)}" for keyword, value in named.items())
    result = Column(code, f"{name}({', '.join(texts)})")
    function = find_function(name)
    result._is_text = function is not None and function.kind == "text"
    return result._named_after(*arguments)


def _argument_text(value: Any) -> str:
    if isinstance(value, list):
        return f"[{', '.join(map(formula_of, value))}]"
    if isinstance(value, dict):
        pairs = (f"{formula_of(key)}: {formula_of(item)}" for key, item in value.items())
        return f"{{{', '.join(pairs)}}}"
    return formula_of(value)


def _normalized(parameter: inspect.Parameter, value: Any) -> Any:
    """Return an argument as an expression, a constant, or a list or dict of those."""
    annotation = "" if parameter.annotation is parameter.empty else parameter.annotation
    is_several = _is_several(value)
    if "DataType" in annotation:
        return _type_name(value)
    if annotation == "Keys" and is_several:
        return [col(item) if isinstance(item, str) else item for item in value]
    if annotation in ("Key", "Keys"):
        return col(value) if isinstance(value, str) else value
    if isinstance(value, Mapping) and "dict" in annotation:
        # A date would be a call in the text, and no key of a dict when that is read again.
        is_date = {key: isinstance(key, datetime.date) for key in value}
        return {key.isoformat() if is_date[key] else key: item for key, item in value.items()}
    if is_several and "list" in annotation:
        return list(value)
    _column(value)  # which refuses other collections
    return value


def _shown(parameter: inspect.Parameter, value: Any) -> Any:
    """Return a normalized argument as people write it: a key that is a column by its name."""
    if parameter.annotation not in ("Key", "Keys"):
        return value
    if isinstance(value, list):
        return [_shown(parameter, item) for item in value]
    return (value._name or value) if isinstance(value, Column) else value


def _is_default(parameter: inspect.Parameter, value: Any) -> bool:
    return type(value) is type(parameter.default) and bool(value == parameter.default)


def _declared_call(function: Function, owner: Symbol, bound: inspect.BoundArguments) -> Column:
    """Return a call in one spelling: without defaults, and with names only where it needs them."""
    positional: list[tuple[inspect.Parameter, Any]] = []
    named: list[tuple[inspect.Parameter, Any]] = []
    has_gap = False
    for name, parameter in function.parameters.items():
        if parameter.kind is parameter.VAR_POSITIONAL:
            values = bound.arguments.get(name, ())
            if parameter.annotation == "Key":  # as in polars, they may come as one list
                values = [item for value in values for item in as_list(value)]
            positional += ((parameter, _normalized(parameter, value)) for value in values)
        elif name not in bound.arguments or _is_default(parameter, bound.arguments[name]):
            has_gap = True
        else:
            needs_name = has_gap or parameter.kind is parameter.KEYWORD_ONLY
            argument = parameter, _normalized(parameter, bound.arguments[name])
            (named if needs_name else positional).append(argument)
    own = positional if owner is col else positional[1:]
    codes = [literal(_shown(*argument)) for argument in own]
    codes += (f"{each.name}={literal(_shown(each, value))}" for each, value in named)
    if function.name == "rank" and bound.arguments["descending"] is True:
        codes.append("descending=True")  # only the formula has a default
    start = owner._call_code(function.name.rpartition(".")[2]).removesuffix(")")
    return _function(
        f"{start}{', '.join(codes)})",
        function.name,
        *(value for _, value in positional),
        **{parameter.name: value for parameter, value in named},
    )


def _method(function: Function) -> Callable[..., Column]:
    """Return the method for a function, with the signature and the help that editors show."""
    name, is_on_col = function.name.rpartition(".")[2], function.offered_on == "col"
    parameters = list(function.parameters.values())[0 if is_on_col else 1 :]
    signature = inspect.Signature(parameters, return_annotation="Column")

    def method(self: Any, /, *arguments: Any, **named: Any) -> Column:
        subject = [] if is_on_col else [self._subject if isinstance(self, Namespace) else self]
        try:
            bound = function.bind([*subject, *arguments], named)
        except TypeError as error:
            plain = [each.replace(annotation=each.empty) for each in parameters]
            usage = f"{name}{inspect.Signature(plain)}".replace("Ellipsis", "...")
            advice = USE_SPLIT_COLUMN if "expand" in named else f"Use {usage}."  # as in pandas
            raise NodeArgumentError(f"{name}(): {error}. {advice}") from None
        return _declared_call(function, self, bound)

    own = inspect.Parameter("self", inspect.Parameter.POSITIONAL_ONLY)
    vars(method)["__signature__"] = signature.replace(parameters=[own, *parameters])
    return _documented(method, f"col.{name}" if is_on_col else function.name, function.help)


@cache
def _namespace_class(namespace: str) -> type:
    """Return the class of a namespace's methods, which imports their declarations."""
    functions = functions_in(namespace).items()
    methods = {name.rpartition(".")[2]: _method(function) for name, function in functions}
    return type(f"{namespace.title()}Namespace", (Namespace,), methods)


def _namespace(name: str, subject: Column) -> Any:
    return _namespace_class(name)(name, subject)


def _add_declared_methods() -> None:
    """Give each function its method, unless one is written out above."""
    for name in NAMESPACES:
        setattr(
            Column, name, property(partial(_namespace, name), doc=f"The methods of ``{name}``.")
        )
    for name, sign in _OPERATOR_METHODS.items():
        setattr(Column, name, _operator_method(name, sign))
    for name in _SHORTHANDS:
        setattr(Columns, name, _of_column(name))
    for name, function in functions_in("").items():
        owner = Columns if function.offered_on == "col" else Column
        if function.offered_on and name not in vars(owner):
            setattr(owner, name, _method(function))


_add_declared_methods()


def formula_of(value: Any) -> str:
    """Return an expression or a constant in the formula language.

    Raises:
        NodeArgumentError: The language cannot express it.
    """
    return _column(value)._formula


def output_name(column: Column) -> str:
    """Return the name of an expression's result: its alias, or else its leftmost column's."""
    return column._alias or column._leftmost or "literal"


def column_name(value: Any) -> str:
    """Return the name of a column that is given as a string or by `col`.

    Raises:
        NodeArgumentError: It is anything else.
    """
    name = value._name if isinstance(value, Column) else value
    if not isinstance(name, str):
        refuse_unfinished(value)
        raise NodeArgumentError(
            f"{literal(value)} is not a column. Compute it with add_column() first."
        )
    return name


def expression_of(syntax: Syntax) -> Any:
    """Return a parsed formula as Python would build it: a `Column`, or a constant."""
    name = syntax.value
    if syntax.form == "call":
        return _call_of(syntax)
    if syntax.form != "operator":
        return col(name) if syntax.form == "column" else name
    parts = [expression_of(part) for part in syntax.parts]
    if name == "negative" and as_number(parts[0]) is not None:
        return -parts[0]
    if name == "in":
        return _lifted(parts[0]).is_in(parts[1:])
    if not any(isinstance(part, Column) for part in parts):
        parts[0] = col.lit(parts[0])
    return {word: apply for word, _, apply in _OPERATORS.values()}[name](*parts)


def _lifted(value: Any) -> Column:
    return value if isinstance(value, Column) else col.lit(value)


def _call_of(syntax: Syntax) -> Any:
    name, function = syntax.value, find_function(str(syntax.value))
    arguments, named = split_arguments(syntax, expression_of)
    if name == "env":
        return expr.env(*arguments)
    if name == "if":
        return col.when(*arguments)
    if name == "when":
        return _choice_of(syntax)
    if name == "replace":  # the method of that name takes whole values, so it stays text
        return col.formula(formula_of(_function("", name, *arguments, **named)))
    if name == "replace_value":
        name = "replace"
    if name == "rank":
        named.setdefault("descending", True)
    if name == "date" and len(arguments) > 1:
        return col.date(*_as_keys(arguments))
    if name in ("min", "max") and len(arguments) > 1:
        return (col.least if name == "min" else col.greatest)(*arguments)
    if function:
        bound = function.bind(arguments, named)
        for key, value in bound.arguments.items():
            if function.parameters[key].annotation in ("Key", "Keys"):
                bound.arguments[key] = _as_keys(value)
        arguments, named = list(bound.args), bound.kwargs
    if not arguments or (function and function.offered_on == "col"):
        return getattr(col, name)(*arguments, **named)
    return operator.attrgetter(name)(_lifted(arguments[0]))(*arguments[1:], **named)


def _choice_of(syntax: Syntax) -> Any:
    def part(each: Syntax) -> Any:
        value = expression_of(each)
        return col.lit(value) if isinstance(value, str) and not each.has_double_quotes else value

    branches, named = split_arguments(syntax, part)
    choice: Any = col
    for condition, value in zip(branches[::2], branches[1::2], strict=True):
        choice = choice.when(_as_keys(condition)).then(value)
    return choice.otherwise(named["otherwise"]) if named else choice


def _as_keys(value: Any) -> Any:
    """Mark strings as constants, where they would name columns."""
    if isinstance(value, list | tuple):
        return [_as_keys(item) for item in value]
    return col.lit(value) if isinstance(value, str) else value
