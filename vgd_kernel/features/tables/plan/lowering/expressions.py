"""Translates the pandas code of a column into a polars expression.

Steps define themselves by that code, so their rules for types, names and empty cells are not
repeated here. Every part is also run on a probe, which gives its dtype. Unknown code is refused.
"""

import ast
import copy
import inspect
import re
from collections.abc import Mapping
from dataclasses import replace
from functools import partial, reduce
from itertools import permutations
from typing import Any, Literal, TypeGuard

import numpy as np
import pandas as pd
import polars as pl

from vgd_kernel.features.tables.pandas_helpers.decimals import decimal_digits, is_arrow_decimal
from vgd_kernel.features.tables.pandas_helpers.noise import float_formula
from vgd_kernel.features.tables.pandas_helpers.strings import is_strings
from vgd_kernel.features.tables.plan.lowering.decimals import decimal_math
from vgd_kernel.features.tables.plan.lowering.dtypes import (
    is_text_list,
    polars_type,
    to_pandas,
    unsupported,
)
from vgd_kernel.features.tables.plan.lowering.methods import COLUMN_WISE, IN_BATCHES, ROW_WISE
from vgd_kernel.features.tables.plan.lowering.ordering import (
    holds_distinct_times,
    holds_one_unit,
    holds_words,
)
from vgd_kernel.features.tables.plan.lowering.query import (
    HIDDEN,
    Check,
    Evidence,
    NotLowered,
    Query,
    Transform,
    refuse_if,
)
from vgd_kernel.features.tables.plan.lowering.reference import TABLE
from vgd_kernel.features.tables.plan.lowering.terms import (
    OPERATORS,
    Term,
    calculate,
    compare,
    operator_of,
)
from vgd_kernel.features.tables.plan.lowering.window_calls import window_call
from vgd_kernel.features.tables.steps.code_tree import callee, columns_in
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.reads import CLOCK_WORD
from vgd_kernel.features.tables.steps.table import kind_of

OVERFLOW = "Its integers may not fit in 64 bits."
LARGEST = 9.2e18
_MAX_REPEATS = 2
_NEEDS_ALL = "It uses a conversion or function that depends on all values of a column."


class Translator:
    """Translates expressions over one table, and notes what they need.

    Attributes:
        reads: The columns that they use.
        checks: Conditions on the table under which they are right.
        is_row_wise: None of them needs other rows.
    """

    def __init__(self, probe: pd.DataFrame, *, has_stages: bool = False) -> None:
        """With ``has_stages``, the terms are valid only in the operation and checks of `query`."""
        self._probe, self._has_stages = probe, has_stages
        self._stages: list[pl.Expr] = []
        self.reads: set[str] = set()
        self.checks: list[Check] = []
        self.is_row_wise = True
        self._terms: dict[str, Term] = {}
        self._values: dict[str, Any] = {}

    def value(self, node: ast.expr) -> Any:
        """Evaluate code on the probe with pandas."""
        if (code := ast.unparse(node)) not in self._values:
            self._values[code] = self._value_from_parts(node)
        return self._values[code]

    def _value_from_parts(self, node: ast.expr) -> Any:
        """Evaluate only the outermost operation; the values of its operands are needed anyway."""
        variables: dict[str, Any] = {TABLE: self._probe}

        def named(operand: ast.expr) -> ast.expr:
            if not isinstance(operand, ast.Call | ast.BinOp | ast.Compare):
                return operand
            name = f"operand{len(variables)}"
            variables[name] = self.value(operand)
            return ast.Name(name)

        match node:
            case ast.Call(function, arguments, keywords):
                node = ast.Call(function, [named(each) for each in arguments], keywords)
            case ast.BinOp(left, sign, right):
                node = ast.BinOp(named(left), sign, named(right))
        return evaluate(ast.unparse(node), variables)

    def query(self, operation: Transform, source: Query) -> Query:
        reach: Literal["row", "all"] = "row" if self.is_row_wise else "all"
        reads, stages = frozenset(self.reads), self._stages
        if not stages:
            return Query(operation, [source], reach, reads=reads, checks=self.checks)
        staged = Query(
            partial(reduce, pl.LazyFrame.with_columns, stages), [source], reach, reads=reads
        )
        query = Query(operation, [staged], reach, reads=reads, checks=self.checks)
        return Query(lambda table: table.drop(each.meta.output_name() for each in stages), [query])

    def parse(self, code: str) -> Term:
        """Return the translation of code; see `term`."""
        return self.term(ast.parse(code, mode="eval").body)

    def term(self, node: ast.expr) -> Term:
        """Return the translation of code.

        Raises:
            NotLowered: There is none.
        """
        term = self._operand(node)
        if term.formula and not self._may_skip_partitions(term):
            term = self._terms[ast.unparse(node)] = self._staged(term)
        return term

    def _operand(self, node: ast.expr) -> Term:
        """Like `term`, but a float formula stays open, so that it can be part of a longer one."""
        code = ast.unparse(node)
        if code not in self._terms:
            value = self.value(node)
            term = self._native(node, value) if _uses_table(node) else Term(value)
            if term is None or _is_compound_float(term):
                term = term or self._in_batches(node, value)
                term = term if self._may_skip_partitions(term) else self._staged(term)
            self._terms[code] = term
        return self._terms[code]

    def _may_skip_partitions(self, term: Term) -> bool:
        """Return whether a term is a short one of one date column; staging would hide that."""
        names = term.raw.meta.root_names()
        is_short = len(names) <= _MAX_REPEATS and len(set(names)) == 1
        return is_short and names[0] in self._probe and self._probe[names[0]].dtype.kind == "M"

    def _staged(self, term: Term) -> Term:
        """Calculate a term once, in a hidden column.

        Rounding and tests for NaN repeat their operand, so nested ones would take exponential time.
        """
        is_needless = not np.ndim(term.value) or term.raw.meta.is_column()
        if not self._has_stages or is_needless or is_strings(pd.Series(term.value)):
            return term
        return replace(term, source=self._stage(term.raw))

    def stored(self, term: Term) -> Term:
        """Return a term as a column of the table, which is null where pandas' is empty."""
        if term.exact.meta.is_column():
            return term
        if not self._has_stages:
            raise NotLowered(_NEEDS_ALL)
        return Term(term.value, self._stage(term.exact))

    def _stage(self, expression: pl.Expr) -> pl.Expr:
        name = f"{HIDDEN}stage {len(self._stages)}"
        self._stages.append(expression.alias(name))
        return pl.col(name)

    def _native(self, node: ast.expr, value: Any) -> Term | None:
        match node:
            case ast.Call(ast.Name(), parts) if any(map(self._is_loose, parts)):
                return None
            case ast.Subscript(ast.Name(), ast.Constant(str(name))):
                is_known = polars_type(value.dtype) == pl.Time or is_text_list(value.dtype)
                if kind_of(value) in ("unknown", "other") and not is_known:
                    raise unsupported(name, value.dtype)
                self.reads.add(name)
                return Term(value, pl.col(name))
            case ast.Call(ast.Name("integer_math"), [*earlier, ast.Constant(str(symbol)), right]):
                left = ast.Call(node.func, earlier, []) if len(earlier) > 1 else earlier[0]
                return self._calculate(
                    operator_of(symbol), self.term(left), self.term(right), value
                )
            case ast.Call(ast.Name("float_math"), [*earlier, ast.Constant(str(symbol)), right]):
                left = ast.Call(node.func, earlier, []) if len(earlier) > 1 else earlier[0]
                return self._float_math(symbol, self._operand(left), self._operand(right), value)
            case ast.Call(ast.Name("float_divmod"), [left, ast.Constant(str(symbol)), right]):
                return self._calculate(
                    operator_of(symbol), self.term(left), self.term(right), value
                )
            case ast.Call(ast.Name("decimal_math"), [left, ast.Constant(str(symbol)), right]) if (
                value.dtype != object
            ):
                kind = Term(value).type
                return Term(value, decimal_math(self.term(left), symbol, self.term(right), kind))
            case ast.Call(
                ast.Name("compare_exactly" | "compare_text" | "compare_clock" | "is_among")
            ):
                return self._comparison_call(node, value)
            case ast.Call(ast.Name("over_rows" | "summary_by_row")):
                return window_call(self, node, value)
            case ast.Call(ast.Name()):
                return self._helper_call(node, value)
            case ast.Compare(left, [sign], [right]):
                sides = self.term(left), self._bound(right)
                return compare(sign, *sides, value)
            case ast.BinOp(left, sign, right):
                return self._calculate(sign, self.term(left), self.term(right), value)
            case ast.UnaryOp(ast.Invert(), operand):
                return Term(value, ~self.term(operand).exact)
            case ast.UnaryOp(ast.USub(), operand):
                return self._calculate(ast.Mult(), self.term(operand), Term(-1), value)
            case ast.Call(ast.Attribute(ast.Name("pd"), "Series"), [content]):
                return self._series(self.term(content), value)
            case ast.Call(
                ast.Attribute(
                    ast.Call(ast.Attribute(_, "concat"), [ast.List(items)]), "min" | "max" as name
                )
            ):
                pick = pl.min_horizontal if name == "min" else pl.max_horizontal
                return Term(value, pick(self.term(x).exact.cast(Term(value).type) for x in items))
            case ast.Call(ast.Attribute(claim, "fillna"), [ast.Constant(False)]):
                return Term(value, self.term(claim).raw, null_is_false=True)
        return self._method(node, value)

    def _comparison_call(self, node: ast.Call, value: Any) -> Term | None:
        """Translate a call of one of the helpers that compare values."""
        match node:
            case ast.Call(
                ast.Name("compare_exactly"), [left, ast.Constant(str(symbol)), right]
            ) if _are_comparable(self.value(left), self.value(right)):
                return compare(operator_of(symbol), self.term(left), self.term(right), value)
            case ast.Call(
                ast.Name("compare_exactly"), [left, ast.Constant(str(symbol)), right]
            ) if any(
                _is_numeral(a) and self.value(b).dtype.kind == "i"
                for a, b in permutations((left, right))
            ):
                sides = self._integers(left), self._integers(right)
                return compare(operator_of(symbol), *sides, value)
            case ast.Call(ast.Name("is_among"), [column, numbers]) if _is_numeral(column):
                listed = [int(x) for x in self.value(numbers) if abs(x) < LARGEST and x == int(x)]
                return Term(value, self._integers(column).raw.is_in(listed), null_is_false=True)
            case ast.Call(ast.Name("compare_text"), [left, ast.Constant(str(symbol)), right]):
                if isinstance(right, ast.Constant) and ":" in str(right.value):
                    raise NotLowered("It compares text with a time.")
                for side in (left, right) if hasattr(self.value(right), "name") else (left,):
                    name = self.value(side).name
                    self.checks.append(holds_words(name, is_compared=True, needs_values=True))
                self.is_row_wise = False
                return compare(operator_of(symbol), self.term(left), self.term(right), value)
            case ast.Call(ast.Name("compare_clock"), [text, ast.Constant("==" | "!="), *_]):
                self.checks.append(holds_distinct_times(self.term(text).raw))
                return self._in_batches(node, value)
        return self._method(node, value)

    def _helper_call(self, node: ast.Call, value: Any) -> Term | None:
        """Translate a call of a helper that builds, converts or checks a column."""
        match node:
            case ast.Call(ast.Name("repeat_decimal"), [content, *_]):
                return self._repeated(self.term(content), value)
            case ast.Call(ast.Name("decimal_extreme"), [ast.Constant(str(name)), *items]) if (
                value.dtype != object
            ):
                columns = [self.term(each).raw.cast(Term(value).type) for each in items]
                if len(columns) > 1:
                    return Term(value, getattr(pl, f"{name}_horizontal")(columns))
                self.is_row_wise = False
                return Term(value, getattr(columns[0], name)())
            case ast.Call(ast.Name("as_timestamps"), [column]) if (
                value.dtype.kind == "M" and (days := self.term(column)).type == pl.Date
            ):
                return Term(value, days.raw.cast(Term(value).type), days=days.raw)
            case ast.Call(ast.Name("make_dates"), parts):
                dates = self._in_batches(node, value)
                has_parts = pl.all_horizontal(self.term(x).exact.is_not_null() for x in parts)
                is_wrong = has_parts & dates.exact.is_null()
                self.checks.append(refuse_if(is_wrong.sum(), "Some dates are invalid."))
                return dates
            case ast.Call(ast.Name("expect_filled"), [column, is_required]):
                is_lost = self.term(column).exact.is_null() & self.term(is_required).exact
                self.checks.append(refuse_if(is_lost.sum(), "A strict function fails on a row."))
                return self.term(column)
            case ast.Call(ast.Name("iso_dates"), [column]):  # `_parsed` refuses other notations
                return self.term(column)
            case ast.Call(ast.Name("integer_divisor"), [column]) if Term(value).dtype.kind == "i":
                return self.term(column)
            case ast.Call(ast.Name("expect_text" | "as_listed_dates" as name), [column, *_]):
                self.checks.append(holds_words(value.name, is_compared=name != "expect_text"))
                self.is_row_wise = False
                return self.term(column)
            case ast.Call(ast.Name("expect_decimal"), [column, _]):
                # `_parsed` refuses the cells that need the other separator.
                texts = self.term(column)
                is_unclear = texts.raw.str.contains(r"^\D*[1-9]\d{0,2}[.,]\d{3}\D*$")
                is_clear = texts.raw.str.contains(r"\d[.,]\d") & ~is_unclear
                self.checks.append(refuse_if(is_unclear.any() & ~is_clear.any(), _NEEDS_ALL))
                return texts
            case ast.Call(ast.Name("expect_one_unit"), [column]):
                units = self.parse(f"number_units({ast.unparse(column)})")
                self.checks.append(holds_one_unit(units.exact))
                return self.term(column)
            case ast.Call(ast.Name("expect_values"), [column, *kind]):
                # The translations of the other conversions and comparisons check the cells.
                if kind and self.value(kind[0]) == "duration":
                    raise NotLowered(_NEEDS_ALL)
                return self.term(column)
            case ast.Call(
                ast.Name("expect_format" | "expect_negatable" | "filled_if_needed"), [column, *_]
            ):
                return self.term(column)
            case ast.Call(ast.Name("parse_numbers" | "parse_times" as name), [column, *rest]) if (
                is_strings(self.value(column)) and value.count()
            ):
                code = f"{name}({TABLE}['0'], {', '.join(map(ast.unparse, rest))})"
                return self._parsed(code, self.term(column), value)
        return self._method(node, value)

    def _bound(self, node: ast.expr) -> Term:
        """Like `term`, but a calculated date that is the same in all rows becomes a constant."""
        value, code = self.value(node), ast.unparse(node)
        is_date = isinstance(value, pd.Series) and value.dtype.kind == "M" and not value.hasnans
        if is_date and not columns_in(code):
            translator = Translator(self._probe)
            translator.term(node)
            if translator.is_row_wise:
                return Term(value.iloc[0])
        return self.term(node)

    def _is_loose(self, node: ast.expr) -> bool:
        """Return whether decimals have as many places as some floats, which no column can hold."""
        match node:
            case ast.Call(ast.Name("padded_decimals")):
                return True
            case ast.Call(ast.Name("decimal_math"), [left, _, right]):
                return any(
                    self.value(x).dtype.kind == "f" or self._is_loose(x) for x in (left, right)
                )
            case ast.Call(
                ast.Name("as_decimals" | "decimal_abs" | "round_down" | "round_up"), [part]
            ) | ast.Call(ast.Name("round_decimal"), [part, _]):
                return self._is_loose(part)
        return False

    def _integers(self, column: ast.expr) -> Term:
        """Parse text that has only digits, such as the partition key in ``month=02``."""
        match column:
            case ast.Call(ast.Attribute(ast.Name("pd"), "Series"), [ast.Constant(number)]):
                return Term(number)  # `_series` would read another column
        if not _is_numeral(column):
            return self.term(column)
        texts = self.term(column.args[0]).raw
        is_other = ~texts.str.contains("^[0-9]{1,15}$")
        self.checks.append(refuse_if(is_other.sum(), "It compares text with a number."))
        return Term(pd.Series(1, self._probe.index, "Int64"), texts.cast(pl.Int64, strict=False))

    def _parsed(self, code: str, texts: Term, value: Any) -> Term:
        """Parse text as floats or dates; pandas reports bad cells, and finds other dtypes."""
        result = _batched(code, {"0": texts}, value)
        original = pl.col(texts.raw.meta.root_names()[0]).cast(pl.String)
        lost = result.exact.is_null() & (original.str.strip_chars(" ") != "")
        typical = result.exact % 1 != 0 if result.type.is_float() else result.exact.is_not_null()
        if result.type.is_float():  # pandas warns of rounded cells
            is_long = original.str.contains(r"[1-9](?:\D?[0-9]){14,}\D?[1-9]")
            long = pl.when(is_long).then(original).str.replace(",", ".", literal=True)
            lost |= long.ne_missing(long.cast(pl.Float64, strict=False).cast(pl.String))
        else:  # the result of a query is reused, so it must not depend on the clock
            lost |= texts.raw.str.contains(CLOCK_WORD)

        def judge(evidence: Evidence) -> list[str]:
            if evidence.counts["lost"]:
                raise NotLowered("Some values cannot be converted in the same way as the others.")
            if not evidence.counts["typical"]:
                raise NotLowered(_NEEDS_ALL)
            return []

        self.checks.append(
            Check(lambda _, table: table.select(lost=lost.sum(), typical=typical.sum()), judge)
        )
        return result

    def _repeated(self, number: Term, value: Any) -> Term:
        kind = Term(value).type
        if number.source is None:
            return Term(value, pl.lit(value.iloc[0], kind))
        return Term(value, number.raw.cast(kind))

    def _series(self, content: Term, value: Any) -> Term:
        source = content.exact.cast(Term(value).type)
        if np.ndim(content.value) == 0:  # unlike `repeat`, this is row-wise
            name = min(self.reads, default=self._probe.columns[0])
            self.reads.add(name)
            source = pl.when(pl.col(name).is_null()).then(source).otherwise(source)
        return Term(value, source)

    def _calculate(self, sign: ast.operator, left: Term, right: Term, value: Any) -> Term | None:
        if Term(value).type.is_integer():
            if isinstance(sign, ast.FloorDiv | ast.Mod):
                if right.source is not None:
                    reason = "It divides integers by zero or by an empty cell."
                    self.checks.append(refuse_if((right.raw.fill_null(0) == 0).sum(), reason))
            else:
                rough = (each.raw.cast(pl.Float64) for each in (left, right))
                self.limit(OPERATORS[type(sign)](*rough))
        return calculate(sign, left, right, value)

    def _float_math(self, symbol: str, left: Term, right: Term, value: Any) -> Term | None:
        result = self._calculate(operator_of(symbol), left, right, value)
        if result is None or result.type != pl.Float64:
            return result
        columns: list[pl.Expr] = []

        def nested(term: Term) -> Any:
            """Return the whole formula, which one call calculates faster than several would."""
            if term.formula and not (term.source is not None and term.source.meta.is_column()):
                return nested(term.formula[0]), term.formula[1], nested(term.formula[2])
            if term.source is None and pd.notna(term.value):
                return float(term.value)
            columns.append(term.raw.cast(pl.Float64))
            return len(columns) - 1

        formula = nested(term := Term(value, formula=(left, symbol, right)))

        def call(batch: Any) -> pl.Series:
            numbers = float_formula(formula, batch)
            return pl.Series(numbers, nan_to_null=bool(np.isnan(numbers).any()))  # which is slow

        return replace(term, source=pl.map_batches(columns, call, pl.Float64, is_elementwise=True))

    def limit(self, rough: pl.Expr) -> None:
        """Leave the step to pandas if floats show that an integer result may overflow."""
        self.checks.append(refuse_if((rough.abs() > LARGEST).sum(), OVERFLOW))

    def _method(self, node: ast.expr, value: Any) -> Term | None:
        path, arguments, keywords = self._chain(node)
        if path in ("str.contains", "str.count") and "regex" not in (x.arg for x in keywords):
            self._check_dialect(*map(self.term, arguments))
        method = ROW_WISE.get(path) or COLUMN_WISE.get(path)
        if method is None:
            return None
        terms = [self.term(each) for each in arguments]
        if path == "round_decimal" and terms[0].dtype.kind == "f":
            terms[0] = self._staged(terms[0])
        named = {str(each.arg): self.term(each.value) for each in keywords}
        try:
            inspect.signature(method).bind(*terms, **named)
        except TypeError:
            return None
        kind = Term(value).type
        if (source := method(*terms, **named)) is None:
            return None
        self.is_row_wise &= path in ROW_WISE
        self._check_range(path, terms, kind)
        is_local = path.startswith("dt.") and path != "dt.tz_convert"
        if is_local and getattr(terms[0].type, "time_zone", None) not in (None, "UTC"):
            is_late = terms[0].raw.dt.year() > 2099  # where the time zone tables of polars end
            self.checks.append(refuse_if(is_late.sum(), "It needs local times after 2099."))
        if path in ("min", "max") and kind.is_temporal():  # pandas' NaT has no unit and no zone
            is_empty = terms[0].exact.count() == 0
            self.checks.append(refuse_if(is_empty, "A column of dates or durations is empty."))
        return Term(value, source.cast(kind))

    def _check_dialect(self, text: Term, pattern: Term) -> None:
        r"""Refuse what Arrow and Python match differently; for ``$`` and ``\d``, cells pick one."""
        reason = "The meaning of its regular expression depends on all rows."
        if re.search(r"\$|\\[dD]", pattern.value):
            if re.search(r"\[:|\{,|[İı]", pattern.value):
                raise NotLowered(reason)
            if re.search(r"\(\?[a-z]*i", pattern.value):
                self.checks.append(refuse_if(text.raw.str.contains("[İı]").sum(), reason))

    def _check_range(self, path: str, terms: list[Term], result: pl.DataType) -> None:
        """Leave numbers to pandas that are too large for the translation of a method."""
        sizes, kind = terms[0].exact.cast(pl.Float64).abs(), terms[0].dtype.kind
        reason = "Its numbers have more digits than a float can hold."
        if path == "abs" and kind == "i":
            self.limit(sizes)
        elif path in ("column_sum", "cumsum") and kind == "i":
            self.limit(sizes.sum())
        elif path == "column_sum" and kind == "f":
            self.checks.append(refuse_infinite(sizes))
        elif path == "round_decimal" and kind == "f":
            is_long = (sizes * 10.0 ** terms[1].value >= 1e14) & sizes.is_finite()
            self.checks.append(refuse_if(is_long.sum(), reason))
        elif path == "as_type" and result.is_float() and kind in "iO":
            limit = 10.0 ** (15 - getattr(terms[0].type, "scale", 0))
            self.checks.append(refuse_if((sizes >= limit).sum(), reason))
        elif path == "compare_exactly" and kind != terms[2].dtype.kind:
            is_tied = (sizes >= 2.0**53) & sizes.is_close(terms[2].exact.cast(pl.Float64).abs())
            self.checks.append(refuse_if(is_tied.sum(), reason))

    def _chain(self, node: ast.expr) -> tuple[str, list[ast.expr], list[ast.keyword]]:
        """Split ``x.str.slice(1)`` into ``str.slice`` and its arguments, the first being ``x``."""
        match node:
            case ast.Call(function, arguments, keywords):
                path, earlier, named = self._chain(function)
                return path, [*earlier, *arguments], [*named, *keywords]
            case ast.Attribute(owner, name) if self._is_operand(owner):
                return name, [owner], []
            case ast.Attribute(owner, name):
                path, earlier, named = self._chain(owner)
                return f"{path}.{name}", earlier, named
        return ast.unparse(node), [], []

    def _is_operand(self, node: ast.expr) -> bool:
        """Return whether code gives a column or a scalar, rather than an accessor."""
        if isinstance(node, ast.Subscript) and isinstance(node.value, ast.Name):
            return True
        value = self.value(node)
        if isinstance(value, pd.Series):
            return polars_type(value.dtype) is not None or kind_of(value) == "number"
        return pd.api.types.is_scalar(value)

    def _in_batches(self, node: ast.expr, value: Any) -> Term:
        operands: dict[str, Term] = {}
        code = ast.unparse(self._over_operands(copy.deepcopy(node), operands))
        kind = Term(value).type
        if isinstance(kind, pl.Decimal) and kind.scale > 36:
            raise NotLowered("Its decimals may have over 38 digits.")
        has_floats = any(x.dtype.kind == "f" and x.value.nunique() > 1 for x in operands.values())
        if kind.is_decimal() and has_floats and not _rounds(node):
            raise NotLowered(
                "It mixes decimals with a column of floats. Put round(…) around the calculation, "
                "or number(…) around the decimals."
            )
        return _batched(code, operands, value)

    def _over_operands(self, node: ast.expr, operands: dict[str, Term]) -> ast.expr:
        """Replace the operands in row-wise code by the columns of a batch."""

        def inner(part: ast.expr) -> ast.expr:
            if not _uses_table(part):
                return part
            if self._is_loose(part) or not self._is_operand(part):
                return self._over_operands(part, operands)
            name = str(len(operands))
            operands[name] = self.term(part)
            return ast.Subscript(ast.Name(TABLE), ast.Constant(name))

        match node:
            case ast.BinOp():
                node.left, node.right = inner(node.left), inner(node.right)
            case ast.Name(name):
                if name not in IN_BATCHES:
                    raise NotLowered(_NEEDS_ALL)
            case ast.Call():
                node.func = self._over_operands(node.func, operands)
                node.args = [inner(each) for each in node.args]
                for keyword in node.keywords:
                    keyword.value = inner(keyword.value)
            case ast.Attribute(owner, name):
                if name not in IN_BATCHES and (name != "astype" or self._is_operand(owner)):
                    raise NotLowered(_NEEDS_ALL)
                node.value = inner(owner)
            case ast.Subscript(owner, ast.Constant()):
                node.value = inner(owner)
            case _:
                raise NotLowered("Only pandas can calculate this expression.")
        return node


def refuse_infinite(floats: pl.Expr) -> Check:
    """Return the check for running sums and averages, where pandas treats infinity its own way."""
    return refuse_if(floats.is_infinite().sum(), "It adds up infinite values.")


def _are_comparable(*columns: Any) -> bool:
    """Return whether polars compares decimals exactly; a float keeps up to 15 of their digits."""
    digits = [decimal_digits(each) for each in columns]
    if any(each.dtype in ("float64", "Float64") for each in columns):
        return any(each and each[0] <= 15 for each in digits)
    return all(digits) and any(map(is_arrow_decimal, columns))


def _is_compound_float(term: Term) -> bool:
    """Return whether a term is worth a hidden column, by which no filter can skip partitions."""
    if term.source is None or term.dtype.kind != "f" or term.formula:
        return False
    return len(term.source.meta.root_names()) > 1


def _rounds(node: ast.expr) -> bool:
    """Return whether code rounds to decimals, which makes them exact even beside floats."""
    match node:
        case ast.Call(ast.Name("as_decimals"), [number, *_]):
            return callee(number) in ("round_decimal", "round_down", "round_up", "round_quotient")
    return callee(node) == "round_quotient"


def _is_numeral(node: ast.expr) -> TypeGuard[ast.Call]:
    return isinstance(node, ast.Call) and callee(node) == "plain_numbers"


def _uses_table(node: ast.expr) -> bool:
    return any(isinstance(each, ast.Name) and each.id == TABLE for each in ast.walk(node))


def _batched(code: str, operands: Mapping[str, Term], value: Any) -> Term:
    """Return a term that runs row-wise pandas code on each batch, with the operands as columns."""
    kind, dtypes = Term(value).type, {name: term.dtype for name, term in operands.items()}
    batch = pl.struct(term.exact.alias(name) for name, term in operands.items())
    return Term(
        value, batch.map_batches(partial(_run_batch, code, dtypes, kind), kind, is_elementwise=True)
    )


def _run_batch(
    code: str, dtypes: Mapping[str, Any], kind: pl.DataType, batch: pl.Series
) -> pl.Series:
    if batch.is_empty():
        return pl.Series(dtype=kind)
    try:
        result = pl.Series(
            pl.from_pandas(evaluate(code, {TABLE: to_pandas(batch.struct.unnest(), dtypes)}))
        )
    except (ValueError, ArithmeticError) as error:
        raise NotLowered(f"It fails on some rows ({error}).") from None
    cast = result.cast(kind)
    zones = {getattr(each, "time_zone", None) for each in (kind, result.dtype)}
    if result.count() and (len(zones) > 1 or not cast.cast(result.dtype).equals(result)):
        raise NotLowered("The precision or time zone of its result depends on the rows.")
    return cast
