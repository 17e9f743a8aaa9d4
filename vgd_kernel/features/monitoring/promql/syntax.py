"""The syntax tree of a PromQL expression."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from vgd_kernel.model.errors import FlowError

Kind = Literal["scalar", "vector", "range"]

COMPARISONS = frozenset({"==", "!=", ">", "<", ">=", "<="})
SET_OPERATORS = frozenset({"and", "or", "unless"})


class PromqlError(FlowError):
    """An expression that is wrong, or that only Prometheus itself can evaluate."""


@dataclass(frozen=True, slots=True)
class Number:
    """A literal."""

    value: float


class Matcher(NamedTuple):
    """A condition on a label; one that is missing counts as empty."""

    label: str
    pattern: re.Pattern[str]
    is_negated: bool


@dataclass(frozen=True, slots=True)
class Selector:
    """``name{label="value"}[5m]``; ``range_s`` is 0 without a range."""

    name: str
    matchers: tuple[Matcher, ...] = ()
    equal: tuple[tuple[str, str], ...] = ()
    range_s: float = 0.0

    def matches(self, labels: Mapping[str, str]) -> bool:
        return all(
            (m.pattern.fullmatch(labels.get(m.label, "")) is None) == m.is_negated
            for m in self.matchers
        )


@dataclass(frozen=True, slots=True)
class Call:
    function: str
    arguments: tuple[Expression, ...]
    kind: Kind


class Grouping(NamedTuple):
    """The labels that count (``by``, ``on``), or those that do not (``without``, ``ignoring``)."""

    labels: frozenset[str] = frozenset()
    excludes: bool = True


@dataclass(frozen=True, slots=True)
class Aggregation:
    """``sum by (flow) (…)``."""

    operator: str
    grouping: Grouping
    operand: Expression


@dataclass(frozen=True, slots=True)
class Binary:
    """An operator; ``many`` is the side that ``group_left`` or ``group_right`` names."""

    operator: str
    left: Expression
    right: Expression
    kind: Kind
    returns_bool: bool = False
    matching: Grouping = field(default_factory=Grouping)
    many: Literal["", "left", "right"] = ""
    copied: frozenset[str] = frozenset()


Expression = Number | Selector | Call | Aggregation | Binary


def kind_of(expression: Expression) -> Kind:
    """Return the result type of an expression."""
    match expression:
        case Number():
            return "scalar"
        case Selector():
            return "range" if expression.range_s else "vector"
        case Aggregation():
            return "vector"
    return expression.kind


def selectors(expression: Expression) -> Iterator[Selector]:
    match expression:
        case Selector():
            yield expression
        case Call():
            for argument in expression.arguments:
                yield from selectors(argument)
        case Aggregation():
            yield from selectors(expression.operand)
        case Binary():
            yield from selectors(expression.left)
            yield from selectors(expression.right)
