"""Parses Prometheus rule files, and renders the templates of labels and annotations."""

import math
import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from decimal import Decimal
from typing import Any

from vgd_kernel.features.monitoring.promql.parser import parse, strict_duration
from vgd_kernel.features.monitoring.promql.syntax import Expression, PromqlError, kind_of
from vgd_kernel.model.errors import FlowError

MAX_BYTES = 1_000_000
MAX_RULES = 1000
MAX_LABELS = 50

_RULE_KEYS = ("alert", "record", "expr", "for", "keep_firing_for", "labels", "annotations")
_GROUP_KEYS = ("name", "rules", "interval", "labels")
_NAME = re.compile(r"[a-zA-Z_:][a-zA-Z0-9_:]*")


@dataclass(frozen=True, slots=True)
class Rule:
    """An alerting rule, or a recording rule, whose ``name`` is that of the series it makes."""

    name: str
    is_recording: bool
    text: str
    expression: Expression
    for_s: float
    keep_firing_s: float
    labels: Mapping[str, str]
    annotations: Mapping[str, str]
    file: str

    def to_json(self) -> dict[str, Any]:
        return {
            "name": self.name,
            "expr": self.text.strip(),
            "for_s": self.for_s,
            "severity": self.labels.get("severity", ""),
            "runbook": runbook_of(self.annotations),
            "file": self.file,
        }


def runbook_of(annotations: Mapping[str, str]) -> str:
    """Return the runbook of an alert, as text or a URL."""
    return (annotations.get("runbook") or annotations.get("runbook_url", "")).strip()


def read_rules(data: bytes, file: str) -> tuple[list[Rule], list[str]]:
    """Return the valid rules of a file, and the reason for each one that was skipped.

    A group's ``interval`` is not used: every rule is evaluated on every snapshot.

    Raises:
        FlowError: The file as a whole is no rule file, or too large.
    """
    rules, problems = [], []
    for number, (group, entry) in enumerate(_entries(data, file), start=1):
        if number > MAX_RULES:
            raise FlowError(f"{file} exceeds the limit of {MAX_RULES} rules.")
        name = entry.get("alert") or entry.get("record") if isinstance(entry, dict) else None
        try:
            rules.append(_rule(entry, group, file))
        except FlowError as error:
            problems.append(f"{file}, rule {name if isinstance(name, str) else number}: {error}")
    return rules, problems


def _entries(data: bytes, file: str) -> Iterator[tuple[Mapping[str, Any], Any]]:
    import yaml

    if len(data) > MAX_BYTES:
        raise FlowError(f"{file} exceeds the limit of {MAX_BYTES:,} bytes. Split it.")
    try:  # every scalar is a string, as in Prometheus: `severity: no` is not False
        document = yaml.load(data, Loader=yaml.BaseLoader)  # noqa: S506 - it builds no objects
    except (yaml.YAMLError, RecursionError) as error:
        reason = " ".join(str(error).replace('in "<byte string>", ', "in ").split())
        raise FlowError(
            f"{file} is not valid YAML: {reason}. Use a Prometheus rule file."
        ) from None
    groups = document.get("groups") if isinstance(document, dict) else None
    if not isinstance(groups, list):
        raise FlowError(f"{file} has no `groups` list. Use a Prometheus rule file.")
    for group in groups:
        if not isinstance(group, dict) or not isinstance(group.get("rules"), list):
            raise FlowError(f"{file} has a group without a `rules` list.")
        yield from ((group, entry) for entry in group["rules"])


def _rule(entry: Any, group: Mapping[str, Any], file: str) -> Rule:
    if not isinstance(entry, dict) or ("alert" in entry) == ("record" in entry):
        raise FlowError("a rule must be a mapping with either `alert` or `record`.")
    for mapping, keys in ((entry, _RULE_KEYS), (group, _GROUP_KEYS)):
        if unknown := [key for key in mapping if key not in keys]:
            raise FlowError(
                f"the key `{unknown[0]}` is not supported. Supported keys: {', '.join(keys)}."
            )
    name = _text(entry, "alert" if "alert" in entry else "record")
    if not (name if "alert" in entry else _NAME.fullmatch(name)):
        raise FlowError(f"invalid name {name!r}. Use only letters, digits and underscores.")
    expression = parse(_text(entry, "expr"))
    if kind_of(expression) == "range":
        raise PromqlError("the expression is a range vector. Apply a function such as rate to it.")
    return Rule(
        name=name,
        is_recording="record" in entry,
        text=entry["expr"],
        expression=expression,
        for_s=strict_duration(_text(entry, "for") or "0"),
        keep_firing_s=strict_duration(_text(entry, "keep_firing_for") or "0"),
        labels=_templates(group, "labels") | _templates(entry, "labels"),
        annotations=_templates(entry, "annotations"),
        file=file,
    )


def _text(entry: Mapping[str, Any], key: str) -> str:
    text = entry.get(key, "")
    if not isinstance(text, str):
        raise FlowError(f"`{key}` must be a string, not a list or a mapping. Put it in quotes.")
    return text


def _templates(entry: Mapping[str, Any], key: str) -> dict[str, str]:
    mapping = entry.get(key) or {}
    if not isinstance(mapping, dict) or len(mapping) > MAX_LABELS:
        raise FlowError(f"`{key}` must be a mapping of at most {MAX_LABELS} strings.")
    for name in mapping:
        render(_text(mapping, name), {}, 0.0)
    return dict(mapping)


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
    if math.isnan(value):
        return "NaN"
    if math.isinf(value):
        return "+Inf" if value > 0 else "-Inf"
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
    if base == 1000:
        for smaller in "munpfazy":
            if not 0 < abs(value) < 1:
                break
            value, prefix = value * 1000, smaller
    return f"{value:.4g}{prefix}"


def _duration(seconds: float) -> str:
    """Format like Prometheus's ``humanizeDuration``, which differs from `toolkit.units.times`."""
    if abs(seconds) < 60:
        return f"{_humanize(seconds)}s"
    minutes, second = divmod(int(abs(seconds)), 60)
    parts = [(minutes // 1440, "d"), (minutes // 60 % 24, "h"), (minutes % 60, "m"), (second, "s")]
    while not parts[0][0]:
        del parts[0]
    sign = "-" if seconds < 0 else ""
    return sign + " ".join(f"{count}{unit}" for count, unit in parts)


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
