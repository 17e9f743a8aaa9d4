"""Finds the columns that the steps after *read table* compare with the text NA or NULL.

The flow treats that text as a value there, so the reader does not empty it (`missing_values`).
Steps are matched by name, so that a flow imports only the node types that it uses.
A node type of another feature takes part by overriding `Traits.comparisons`.
"""

import ast
import json
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import accumulate
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.formats.options import Comparison
from vgd_kernel.features.tables.formulas.parser import Syntax, parse
from vgd_kernel.model import Node
from vgd_kernel.model.catalog.traits import declares
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import FlowError

_MARKERS = ("NA", "NULL")
"""The reader's ``TEXT_MARKERS``, whose module needs pandas."""

_FORMULA_TESTS = frozenset(
    {
        "==",
        "!=",
        "in",
        "like",
        "ilike",
        "contains",
        "starts_with",
        "ends_with",
        "matches",
        "replace",
        "replace_strict",
        "replace_value",
        "str.contains",
        "str.contains_any",
        "str.starts_with",
        "str.ends_with",
        "str.replace",
        "str.replace_all",
    }
)
_PANDAS_TESTS = frozenset({"eq", "ne", "isin", "contains", "startswith", "replace", "map"})


@dataclass(frozen=True, slots=True)
class _AfterNameRules(Comparison):
    """A comparison after steps that rename all columns, which cannot be traced backward.

    Attributes:
        name_rules: The rules of each such step, in order.
    """

    name_rules: tuple[tuple[tuple[str, ...], ...], ...]

    def includes(self, column: str) -> bool:
        from vgd_kernel.features.tables.pandas_helpers.renaming import name_by_rules  # seldom used

        names = accumulate(self.name_rules, name_by_rules, initial=column)
        return any(Comparison.includes(self, name) for name in names)


def marker_comparisons(steps: Sequence[Node]) -> tuple[Comparison, ...]:
    """Return the comparisons with a missing value marker in steps, which are in flow order."""
    comparisons: list[Comparison] = []
    for position, step in enumerate(steps):
        for marker in _MARKERS:
            with suppress(FlowError, SyntaxError, ValueError):  # the step reports its mistakes
                comparisons.extend(
                    _comparison(marker, columns, steps[:position])
                    for columns in _compared_columns(step, marker)
                )
    return tuple(comparisons)


def _comparison(
    marker: str, columns: Iterable[str] | None, earlier_steps: Sequence[Any]
) -> Comparison:
    names = None if columns is None else _with_origins(columns, earlier_steps)
    selections = (step for step in earlier_steps if builtin_type(step) == "select columns")
    rules = tuple(tuple(step.name_rules) for step in selections if step.name_rules)
    return _AfterNameRules(marker, names, rules) if rules else Comparison(marker, names)


def _with_origins(columns: Iterable[str], earlier_steps: Sequence[Any]) -> tuple[str, ...]:
    """Return column names, and those of the columns that they were renamed or calculated from."""
    names = set(map(str.lower, columns))
    for step in reversed(earlier_steps):
        match builtin_type(step):
            case "select columns":
                names |= {each.column.lower() for each in step.renames if each.to.lower() in names}
            case "dates and texts" if names & set(map(str.lower, step.part_names or [step.to])):
                names.add(step.column.lower())
            case "add column":
                for single in reversed(step.single_steps()):
                    if single.column.lower() in names:
                        names.update(map(str.lower, single.reads().columns or ()))
    return tuple(sorted(names))


def _compared_columns(step: Any, text: str) -> Iterator[Collection[str] | None]:
    """Yield the columns of each comparison with a text; None stands for all columns."""
    match builtin_type(step):
        case "add column":
            singles = step.single_steps()
            for at, single in enumerate(singles):
                if single.mode == "expression" and single.expression.strip():
                    comparisons = _in_formula(single.expression, text)
                    yield from (_with_origins(columns, singles[:at]) for columns in comparisons)
        case "filter rows" if step.mode == "expression":
            yield from _in_formula(step.expression, text)
        case "filter rows":
            for rule in step.rules:
                values = rule.values if rule.test in ("in", "not in") else [rule.value]
                if text in values and rule.test not in ("empty", "not empty"):
                    yield [rule.column]
        case "group rows" | "resample" | "pivot table" | "sort rows" | "window":
            for formula in filter(str.strip, step.formulas()):
                yield from _in_formula(formula, text)
        case "clean table":
            replacements = (rule for rule in step.rules if rule.action == "replace")
            yield from (rule.columns or None for rule in replacements if text in rule.pairs())
        case "check table":
            yield from (rule.columns or None for rule in step.rules if text in rule.values)
        case "dates and texts" if step.action == "replace" and step.find == text:
            yield [step.column]
        case "pipe" if text in step.arguments:
            arguments = dict(json.loads(step.arguments)).items()
            assignments = [f"{name} = {value!r}" for name, value in arguments]
            yield from _in_python("\n".join([*assignments, step.code]), text)
        case _ if "python code" in step.spec.roles:
            yield from _in_python(step.code, text)
        case "function" if text in step.func:
            operands = re.findall(rf"""([\w"'\]]+) *[!=]=+ *["']{text}["']""", step.func)
            yield from (re.findall(r"\w+", operand) for operand in operands)
        case "switch":
            entry = step.to_raw()
            if any(rule.get("v") == text for rule in entry["rules"]):
                yield re.findall(r"\w+", entry["property"])
        case _ if declares(type(step), "comparisons"):
            yield from step.comparisons(text)


def _in_formula(formula: str, text: str) -> Iterator[set[str]]:
    syntax = parse(formula)
    for test in (*syntax.find("operator"), *syntax.find("call")):
        has_text = any(_names_text(part, text) for part in test.parts)
        columns = {column.value for column in test.find("column")}
        if test.value in _FORMULA_TESTS and has_text and columns:
            yield columns


def _names_text(argument: Syntax, text: str) -> bool:
    """Return whether an argument is a text, a list with it, or a mapping with it as a key."""
    candidates = {"list": argument.parts, "mapping": argument.parts[::2]}
    return any(
        each.form == "constant" and each.value == text
        for each in candidates.get(argument.form, [argument])
    )


def _in_python(code: str, text: str) -> Iterator[set[str]]:
    """Yield all words of each comparison, because a column can be a key, attribute or name."""
    if text not in code:
        return
    nodes = list(ast.walk(ast.parse(code)))
    variables = {
        ast.unparse(node.targets[0])
        for node in nodes
        if isinstance(node, ast.Assign) and _holds(node.value, text, ())
    }
    for node in nodes:
        match node:
            case ast.Compare():
                operands = [node.left, *node.comparators]
            case ast.Call(func=ast.Attribute(attr=method)) if method in _PANDAS_TESTS:
                operands = node.args[:1]
            case ast.Call(func=ast.Attribute(attr="query"), args=[ast.Constant(str(condition))]):
                yield from _in_python(condition, text)
                continue
            case _:
                continue
        if any(_holds(operand, text, variables) for operand in operands):
            yield set(_words(node)) - {text}


def _holds(node: ast.AST | None, text: str, variables: Collection[str]) -> bool:
    """Return whether an expression is a text, a collection with it, or a variable for either."""
    match node:
        case ast.List(elts=items) | ast.Tuple(elts=items) | ast.Set(elts=items):
            return any(_holds(item, text, variables) for item in items)
        case ast.Dict():
            return any(_holds(key, text, variables) for key in node.keys)
        case ast.Name():
            return node.id in variables
    return isinstance(node, ast.Constant) and node.value == text


def _words(expression: ast.AST) -> Iterator[str]:
    for node in ast.walk(expression):
        match node:
            case ast.Constant(str(word)) | ast.Attribute(attr=word) | ast.Name(id=word):
                yield word
