"""Label templates, which name an unnamed node after its fields, as Node-RED's editor does.

A `Label` has placeholders in braces: a field ``{topic}``, a nested field ``{rules.0.p}``, a count
``{rules.length}``, the first character ``{units:1}``, or a negative number without its sign
``{-duration}``. The first label whose fields all have a value and whose conditions hold is used.
``{repeat:0}`` requires a value without showing it. The TypeScript counterpart is
``labextension/src/model/labels.ts``, and ``tests/web/fixtures/labels.json`` tests both.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import field
from functools import cache
from typing import TYPE_CHECKING, Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.document.node_names import is_generated_id
from vgd_kernel.toolkit.security.redaction import redact

if TYPE_CHECKING:
    from vgd_kernel.model.node import Node

LONGEST = 32
"""The characters shown per field. Node-RED shows up to 24 of a payload, and a full command."""

_PLACE = re.compile(r"\{(-?)([\w.]+)(?::(\d+))?\}")


@dataclass(frozen=True, slots=True)
class Label:
    """A label template with placeholders for fields.

    Attributes:
        text: The template; see the module docstring for the syntax.
        when: Maps field paths to the values for which the label applies.
        matches: Maps field paths to a regular expression that must match from their start, in
            both Python and JavaScript. A placeholder in it matches that field's text.
    """

    text: str
    when: Mapping[str, Sequence[Any]] = field(default_factory=dict)
    matches: Mapping[str, str] = field(default_factory=dict)

    def of(self, raw: Mapping[str, Any]) -> str | None:
        """Return the text for a config, None when it does not apply."""
        if any(_at(raw, path) not in values for path, values in self.when.items()):
            return None
        for path, template in self.matches.items():
            pattern = _PLACE.sub(lambda place: re.escape(_shown(_at(raw, place[2]), "")), template)
            if not re.match(pattern, _shown(_at(raw, path), ""), re.ASCII):
                return None
        texts = [_shown(_at(raw, path), sign) for sign, path, _ in _PLACE.findall(self.text)]
        if not all(texts):
            return None
        values = iter(texts)

        def put(place: re.Match[str]) -> str:
            return _cut(next(values), place[3])

        return _PLACE.sub(put, self.text)

    def to_json(self) -> dict[str, Any]:
        """Return the label as JSON data."""
        data = {"text": self.text, "when": {path: list(v) for path, v in self.when.items()}}
        return data | {"matches": dict(self.matches)} if self.matches else data


def first_of(labels: Iterable[Label], raw: Mapping[str, Any]) -> str:
    """Return the text of the first label that applies to a config, empty when none does."""
    return next((text for label in labels if (text := label.of(raw)) is not None), "")


def node_label(entry: Mapping[str, Any], cls: type[Node] | None) -> str:
    """Return the text on a node: its name, or else a label built from its fields."""
    texts = (entry.get("name"), entry.get("label"))
    own = next((text for text in texts if text and isinstance(text, str)), "")
    if cls is None:
        return str(own or entry["type"])
    raw, spec = {**_defaults(cls), **entry}, cls.spec
    label = own or first_of(spec.labels, raw) or spec.label or spec.type
    return f"{label}{first_of(spec.marks, raw)}"


def labels_of(entry: Mapping[str, Any], cls: type[Node] | None) -> set[str]:
    """Return the texts by which users know a node: on the canvas, without its mark, in errors."""
    label = node_label(entry, cls)
    mark = first_of(cls.spec.marks, {**_defaults(cls), **entry}) if cls else ""
    return {label, label.removesuffix(mark), reported_name(entry, cls)}


def reported_name(entry: Mapping[str, Any], cls: type[Node] | None) -> str:
    """Return a node's name in errors and logs: its label on the canvas.

    An unnamed node's ID follows if the author chose it, or if the label is only the type:
    ``msg.payload (out)``, ``python (python-2)``.
    """
    id, label = str(entry["id"]), redact(node_label(entry, cls))
    stem = re.sub(r"\W+", "-", str(entry["type"]))
    has_label = cls is not None and label != (cls.spec.label or cls.spec.type)
    is_numbered = re.fullmatch(rf"{stem}(-\d+)?", id)  # as Python code numbers its nodes
    is_clear = (has_label and is_numbered) or (cls and cls.spec.step)  # a step's label is its file
    is_plain = is_clear or id in (stem, label) or is_generated_id(id)
    return str(entry.get("name") or (label if is_plain else f"{label} ({id})"))


@cache
def _defaults(cls: type[Node]) -> Mapping[str, Any]:
    return cls().model_dump(mode="json", by_alias=True)


def _at(raw: Mapping[str, Any], path: str) -> Any:
    value: Any = raw
    for step in path.split("."):
        if isinstance(value, Mapping):
            value = value.get(step)
        elif isinstance(value, list) and step == "length":
            value = len(value)
        elif isinstance(value, list):
            at = int(step) if step.isdigit() else -1
            value = value[at] if 0 <= at < len(value) else None
        else:
            return None
    return value


def _shown(value: Any, sign: str) -> str:
    """Return a field's value as it is shown; empty for one that is not set."""
    text = str(value) if type(value) in (str, int, float) else ""
    if sign:
        return text[1:] if text.startswith("-") else ""
    return text


def _cut(text: str, length: str) -> str:
    if length:
        return text[: int(length)]
    return text if len(text) <= LONGEST else f"{text[: LONGEST - 1]}…"
