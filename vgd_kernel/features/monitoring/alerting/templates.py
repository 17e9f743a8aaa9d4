"""The templates of labels and annotations: ``{{ $labels.flow }}``, ``{{ $value | humanize }}``."""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Mapping
from decimal import Decimal

from vgd_kernel.features.monitoring.promql.syntax import PromqlError

_ACTION = re.compile(r"\{\{(.{0,200}?)\}\}", re.DOTALL)
_LABEL = re.compile(r"(?:\$labels|\.Labels)\.(\w+)")
_PRINTF = r'printf\s+"(?P<format>%\d?(?:\.\d)?[fe])"'
_VALUES = tuple(
    re.compile(form.replace("VALUE", r"(?:\$value|\.Value)").replace("HOW", how))
    for how in (rf"(?:(?P<name>humanize\w*)|{_PRINTF})",)
    for form in (r"VALUE(?:\s*\|\s*HOW)?", r"HOW\s+VALUE")
)


def _plain(value: float) -> str:
    """Return a number as Go's ``%v`` prints it."""
    if not math.isfinite(value):
        return "NaN" if math.isnan(value) else ("+Inf" if value > 0 else "-Inf")
    number = Decimal(repr(float(value))).normalize()
    if -4 <= number.adjusted() < 21:
        return f"{number:f}"
    return f"{value:.{len(number.as_tuple().digits) - 1}e}"


def _humanize(value: float, base: int = 1000) -> str:
    prefix = ""
    for larger in "kMGTPEZY":
        if abs(value) < base:
            break
        value, prefix = value / base, larger if base == 1000 else f"{larger}i"
    for smaller in "munpfazy" if base == 1000 else "":
        if not 0 < abs(value) < 1:
            break
        value, prefix = value * 1000, smaller
    return f"{value:.4g}{prefix}"


def _duration(seconds: float) -> str:
    """Format like Prometheus's ``humanizeDuration``, which differs from `model.times`."""
    if abs(seconds) < 60:
        return f"{_humanize(seconds)}s"
    minutes, second = divmod(int(abs(seconds)), 60)
    parts = [(minutes // 1440, "d"), (minutes // 60 % 24, "h"), (minutes % 60, "m"), (second, "s")]
    while not parts[0][0]:
        del parts[0]
    return "-" * (seconds < 0) + " ".join(f"{count}{unit}" for count, unit in parts)


_FORMATS: Mapping[str, Callable[[float], str]] = {
    "": _plain,
    "humanize": _humanize,
    "humanize1024": lambda value: _humanize(value, 1024),
    "humanizeDuration": _duration,
    "humanizePercentage": lambda value: f"{value * 100:.4g}%",
}


def render(template: str, labels: Mapping[str, str], value: float) -> str:
    """Return a template with the labels and the value of a series filled in.

    Raises:
        PromqlError: It has an action that is not supported, whatever the series.
    """

    def fill(action: re.Match[str]) -> str:
        text = action[1].strip()
        if label := _LABEL.fullmatch(text):
            return labels.get(label[1], "")
        match = _VALUES[0].fullmatch(text) or _VALUES[1].fullmatch(text)
        if match is None or (match["name"] or "") not in _FORMATS:
            raise PromqlError(
                f"the template {action[0]} is not supported by the built-in evaluator. Use {{{{ "
                "$labels.NAME }} or {{ $value }}, optionally piped into printf or one of "
                f"{', '.join(filter(None, _FORMATS))}."
            )
        if not math.isfinite(value):
            return _plain(value)
        return match["format"] % value if match["format"] else _FORMATS[match["name"] or ""](value)

    return _ACTION.sub(fill, template)
