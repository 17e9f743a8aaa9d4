"""PromQL operators and functions, as in Prometheus's ``functions.go``; IEEE 754, no exceptions."""

import math
import operator
from collections.abc import Callable, Mapping, Sequence
from itertools import pairwise
from typing import NamedTuple

from vgd_kernel.features.monitoring.promql.syntax import Kind


class Window(NamedTuple):
    """The points of one series in a range, at least one; times in seconds, oldest first."""

    times: Sequence[float]
    values: Sequence[float]
    start_s: float
    end_s: float


def _divide(a: float, b: float) -> float:
    return a / b if b else a * math.copysign(math.inf, b)


def _modulo(a: float, b: float) -> float:
    return math.fmod(a, b) if b and not math.isinf(a) else math.nan


def _power(a: float, b: float) -> float:
    try:
        return math.pow(a, b)
    except OverflowError:
        return -math.inf if a < 0 and b % 2 == 1 else math.inf
    except ValueError:
        return math.inf if a == 0 else math.nan


def _floor(value: float) -> float:
    return float(math.floor(value)) if math.isfinite(value) else value


def _round(value: float, step: float) -> float:
    inverse = _divide(1, step)
    return _divide(_floor(value * inverse + 0.5), inverse)


def _extreme(pick: Callable[..., float]) -> Callable[[Sequence[float]], float]:
    return lambda values: pick((v for v in values if not math.isnan(v)), default=math.nan)


def _growth(window: Window, *, is_counter: bool) -> float | None:
    """Return the difference, extrapolated to the ends of the range as ``extrapolatedRate`` does."""
    times, values = window.times, window.values
    if len(values) < 2:
        return None
    growth = values[-1] - values[0]
    if is_counter and any(map(operator.lt, values[1:], values)):
        growth += sum(before for before, after in pairwise(values) if after < before)
    sampled_s = times[-1] - times[0]
    mean_step_s = sampled_s / (len(times) - 1)
    to_start_s, to_end_s = (
        gap_s if gap_s < 1.1 * mean_step_s else mean_step_s / 2
        for gap_s in (times[0] - window.start_s, window.end_s - times[-1])
    )
    if is_counter and growth > 0 and values[0] >= 0:  # it was never below 0
        to_start_s = min(to_start_s, sampled_s * values[0] / growth)
    return growth * _divide(sampled_s + to_start_s + to_end_s, sampled_s)


def _rate(window: Window) -> float | None:
    growth = _growth(window, is_counter=True)
    return None if growth is None else _divide(growth, window.end_s - window.start_s)


def _last_rate(window: Window) -> float | None:
    if len(window.values) < 2:
        return None
    before, last = window.values[-2:]
    return _divide(last if last < before else last - before, window.times[-1] - window.times[-2])


def _line(window: Window) -> tuple[float, float]:
    """Return the slope of the least-squares line, and its value at the end of the range."""
    times, values = [time_s - window.end_s for time_s in window.times], window.values
    mean_time, mean_value = sum(times) / len(times), sum(values) / len(values)
    spread = sum((time_s - mean_time) ** 2 for time_s in times)
    together = sum((t - mean_time) * (v - mean_value) for t, v in zip(times, values, strict=True))
    slope = _divide(together, spread)
    return slope, mean_value - slope * mean_time


def _predict(window: Window, ahead_s: float) -> float | None:
    if len(window.values) < 2:
        return None
    slope, now = _line(window)
    return now + slope * ahead_s


def _changes(window: Window) -> float:
    pairs = pairwise(window.values)
    return sum(a != b and not (math.isnan(a) and math.isnan(b)) for a, b in pairs)


OPERATORS: Mapping[str, Callable[[float, float], float]] = {
    "+": operator.add, "-": operator.sub, "*": operator.mul, "/": _divide, "%": _modulo,
    "^": _power, "==": operator.eq, "!=": operator.ne, ">": operator.gt, "<": operator.lt,
    ">=": operator.ge, "<=": operator.le,
}  # fmt: skip

AGGREGATIONS: Mapping[str, Callable[[Sequence[float]], float]] = {
    "sum": sum,
    "min": _extreme(min),
    "max": _extreme(max),
    "avg": lambda values: sum(values) / len(values),
    "count": len,
}


def _over_time(aggregate: Callable[[Sequence[float]], float]) -> Callable[[Window], float]:
    return lambda window: aggregate(window.values)


OF_WINDOW: Mapping[str, Callable[..., float | None]] = {
    "rate": _rate,
    "irate": _last_rate,
    "increase": lambda window: _growth(window, is_counter=True),
    "delta": lambda window: _growth(window, is_counter=False),
    "deriv": lambda window: _line(window)[0] if len(window.values) > 1 else None,
    "predict_linear": _predict,
    "changes": _changes,
    "resets": lambda window: sum(map(operator.lt, window.values[1:], window.values)),
    "last_over_time": lambda window: window.values[-1],
    **{f"{name}_over_time": _over_time(aggregate) for name, aggregate in AGGREGATIONS.items()},
}
"""Functions of a range; None leaves the series out."""

ZERO_IF_CONSTANT = frozenset({"rate", "irate", "increase", "delta", "changes", "resets"})
"""Those that return 0 for two or more points with the same finite value."""

OF_VALUE: Mapping[str, Callable[..., float]] = {
    "abs": abs,
    "floor": _floor,
    "ceil": lambda value: -_floor(-value),
    "round": _round,
    "clamp_min": max,
    "clamp_max": min,
}

SIGNATURES: Mapping[str, tuple[tuple[Kind, ...], Kind]] = {
    **dict.fromkeys([*OF_WINDOW, "absent_over_time"], (("range",), "vector")),
    **dict.fromkeys(["abs", "absent", "ceil", "floor"], (("vector",), "vector")),
    **dict.fromkeys(["clamp_max", "clamp_min", "round"], (("vector", "scalar"), "vector")),
    "predict_linear": (("range", "scalar"), "vector"),
    "histogram_quantile": (("scalar", "vector"), "vector"),
    "scalar": (("vector",), "scalar"),
    "vector": (("scalar",), "vector"),
    "time": ((), "scalar"),
}
"""The argument kinds and the result kind of each function."""
