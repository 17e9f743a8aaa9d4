"""The prompt lists all node types by name, and describes those that are likely to be needed."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

NodeType = Mapping[str, Any]
"""An item of `vgd_kernel.model.palette.palette`."""

COMMON = ("filter rows", "add column", "group rows", "sort rows", "select columns")
"""Described in the part of the prompt that never changes, which model servers cache."""

_BY_EXAMPLE = ("python", "inject", "debug", "read table")
_MAX_RELEVANT = 3


def overview(palette: Sequence[NodeType]) -> str:
    """Return the names of all types, and the fields of the common ones."""
    names = ", ".join(kind["type"] for kind in palette)
    return "\n".join([f"Node types: {names}.", *signatures(palette, COMMON)])


def signatures(palette: Sequence[NodeType], types: Iterable[str]) -> list[str]:
    """Return a line for each of some types, with its purpose and its fields."""
    by_type = {kind["type"]: kind for kind in palette}
    return [_signature(by_type[type]) for type in dict.fromkeys(types) if type in by_type]


def relevant(palette: Sequence[NodeType], request: str) -> list[str]:
    """Return the types that a request names, except for those that every prompt describes."""
    words = _words(request)

    def score(kind: NodeType) -> int:
        names = map(_words, (kind["type"], kind["label"], *kind["bestFor"]))
        return max((len(name) for name in names if name <= words), default=0)

    others = [kind for kind in palette if kind["type"] not in COMMON + _BY_EXAMPLE and score(kind)]
    return [kind["type"] for kind in sorted(others, key=score, reverse=True)[:_MAX_RELEVANT]]


def _words(text: str) -> set[str]:
    return {word.removesuffix("s") for word in re.findall(r"\w+(?:\.\w+)?", text.lower())}


def _signature(kind: NodeType) -> str:
    schema, purpose = kind["schema"], kind["help"].partition("\n")[0]
    fields = {name: each for name, each in schema.get("properties", {}).items() if name != "name"}
    return f"{kind['type']}: {purpose} {_shape({'properties': fields}, schema.get('$defs', {}))}"


def _shape(schema: Mapping[str, Any], definitions: Mapping[str, Any]) -> str:
    if name := schema.get("$ref", "").rpartition("/")[2]:
        others = {key: each for key, each in definitions.items() if key != name}  # may be recursive
        return _shape(definitions.get(name, {}), others)
    if "enum" in schema:
        return "|".join(
            each if isinstance(each, str) else json.dumps(each) for each in schema["enum"]
        )
    if "properties" in schema:
        shapes = {name: _shape(each, definitions) for name, each in schema["properties"].items()}
        return "{" + ", ".join(f"{n}: {shape}" if shape else n for n, shape in shapes.items()) + "}"
    if schema.get("type") == "array":
        return f"[{_shape(schema.get('items', {}), definitions)}]"
    return "" if schema.get("type") == "string" else str(schema.get("type", ""))
