"""Evaluates PromQL expressions against the recent samples that the rules need."""

from __future__ import annotations

import math
from collections import defaultdict

from vgd_kernel.features.monitoring.promql.functions import (
    AGGREGATIONS,
    OF_VALUE,
    OF_WINDOW,
    OPERATORS,
)
from vgd_kernel.features.monitoring.promql.history import History, Labels
from vgd_kernel.features.monitoring.promql.syntax import (
    COMPARISONS,
    SET_OPERATORS,
    Aggregation,
    Binary,
    Call,
    Expression,
    Grouping,
    Number,
    PromqlError,
    Selector,
    kind_of,
)
from vgd_kernel.services.telemetry.snapshot import quantile

Vector = dict[Labels, float]
"""A number is a vector with one value, without labels."""

_UNLABELLED: Labels = frozenset()


def evaluate(expression: Expression, history: History) -> Vector:
    """Return the series of an expression with their values.

    Raises:
        PromqlError: The two sides of an operator do not match one to one.
    """
    match expression:
        case Number(value):
            return {_UNLABELLED: value}
        case Selector():
            return history.instant(expression)
        case Aggregation(operator, grouping, operand):
            groups: defaultdict[Labels, list[float]] = defaultdict(list)
            for labels, value in evaluate(operand, history).items():
                groups[_group(labels, grouping)].append(value)
            return {labels: AGGREGATIONS[operator](values) for labels, values in groups.items()}
        case Call():
            return _call(expression, history)
    return _binary(
        expression, evaluate(expression.left, history), evaluate(expression.right, history)
    )


def _group(labels: Labels, grouping: Grouping) -> Labels:
    return frozenset(pair for pair in labels if (pair[0] in grouping.labels) != grouping.excludes)


def _call(call: Call, history: History) -> Vector:
    function = call.function
    numbers = [evaluate(a, history)[_UNLABELLED] for a in call.arguments if kind_of(a) == "scalar"]
    operand = next((a for a in call.arguments if kind_of(a) != "scalar"), None)
    if operand is None:
        return {_UNLABELLED: history.wall_s if function == "time" else numbers[0]}
    if isinstance(operand, Selector) and operand.range_s:
        windows = history.windows(operand)
        if function == "absent_over_time":
            return {} if next(windows, None) else {frozenset(operand.equal): 1.0}
        values = ((labels, OF_WINDOW[function](window, *numbers)) for labels, window in windows)
        return {labels: value for labels, value in values if value is not None}
    vector = evaluate(operand, history)
    match function:
        case "absent":
            equal = operand.equal if isinstance(operand, Selector) else ()
            return {} if vector else {frozenset(equal): 1.0}
        case "scalar":
            return {_UNLABELLED: next(iter(vector.values())) if len(vector) == 1 else math.nan}
        case "histogram_quantile":
            return _quantiles(numbers[0], vector)
    return {labels: OF_VALUE[function](value, *numbers) for labels, value in vector.items()}


def _quantiles(share: float, vector: Vector) -> Vector:
    histograms: defaultdict[Labels, dict[float, float]] = defaultdict(dict)
    for labels, count in vector.items():
        bound = dict(labels).get("le", "")
        try:
            histograms[labels - {("le", bound)}] |= {float(bound): count}
        except ValueError:
            continue  # Prometheus ignores series that are not buckets
    return {labels: _quantile(share, buckets) for labels, buckets in histograms.items() if buckets}


def _quantile(share: float, buckets: dict[float, float]) -> float:
    if not 0 <= share <= 1:
        return share * math.inf
    value = quantile(share, buckets) if math.inf in buckets else None
    return math.nan if value is None else value


def _binary(binary: Binary, left: Vector, right: Vector) -> Vector:
    operator, matching = binary.operator, binary.matching
    if operator == "or":
        taken = {_group(labels, matching) for labels in left}
        return left | {k: value for k, value in right.items() if _group(k, matching) not in taken}
    if operator in SET_OPERATORS:
        others, stays = {_group(labels, matching) for labels in right}, operator == "and"
        return {k: value for k, value in left.items() if (_group(k, matching) in others) == stays}
    if kind_of(binary.right) == "scalar":
        rows = [(labels, value, right[_UNLABELLED], value) for labels, value in left.items()]
    elif kind_of(binary.left) == "scalar":
        rows = [(labels, left[_UNLABELLED], value, value) for labels, value in right.items()]
    else:
        rows = _matched(binary, left, right)
    result: Vector = {}
    filters = operator in COMPARISONS and not binary.returns_bool
    for labels, a, b, own in rows:
        value = float(OPERATORS[operator](a, b))
        if filters and not value:
            continue
        if labels in result:
            raise _ambiguous(operator, labels)
        result[labels] = own if filters else value
    return result


def _matched(
    binary: Binary, left: Vector, right: Vector
) -> list[tuple[Labels, float, float, float]]:
    """Return labels, both operands, and the value that a comparison lets through."""
    many, one = (right, left) if binary.many == "right" else (left, right)
    partners: dict[Labels, Labels] = {}
    for labels in one if many else ():
        group = _group(labels, binary.matching)
        if partners.setdefault(group, labels) != labels:
            raise _ambiguous(binary.operator, group)
    rows = []
    for labels, value in many.items():
        group = _group(labels, binary.matching)
        partner = partners.get(group)
        if partner is None:
            continue
        if binary.many:
            copied = _group(partner, Grouping(binary.copied, excludes=False))
            group = _group(labels, Grouping(binary.copied)) | copied
        a, b = (one[partner], value) if binary.many == "right" else (value, one[partner])
        rows.append((group, a, b, a))
    return rows


def _ambiguous(operator: str, labels: Labels) -> PromqlError:
    return PromqlError(
        f"several series on one side of {operator} have the labels {dict(sorted(labels))}. "
        "Aggregate them, or use group_left."
    )
