"""The types of a node's input and output properties. An undeclared property can have any type.

A port's shape maps message properties to their possible type names. The property ``=field`` is the
one that the node's ``field`` names. Type names are those of JSON Schema (``string``, ``number``,
``boolean``, ``null``, ``array``, ``object``), plus ``buffer`` and ``table`` (a DataFrame).
"""

from collections.abc import Mapping
from typing import Any

from vgd_kernel._dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class ByField:
    """Types that depend on a field of the node.

    Attributes:
        field: Name of the field, as in the flow file.
        cases: Maps field values to types. Any other value allows any type.
    """

    field: str
    cases: Mapping[str, tuple[str, ...]]


PortType = tuple[str, ...] | ByField
Shape = Mapping[str, PortType]
"""The types of each message property."""


def resolve(shape: Shape, raw: Mapping[str, Any]) -> dict[str, tuple[str, ...]]:
    """Return a shape's types for a node's config, whose keys are as in the flow file."""
    resolved = {}
    for key, types in shape.items():
        name = key
        if key.startswith("="):
            name = str(raw.get(key[1:], ""))
            if raw.get(f"{key[1:]}Type", "msg") != "msg" or not name.isidentifier():
                continue
        if isinstance(types, ByField):
            types = types.cases.get(str(raw.get(types.field)), ())
        if types:
            resolved[name] = types
    return resolved


def describe_shape(shape: Shape) -> dict[str, Any]:
    """Return a shape as JSON: ``{"type": [...]}`` or ``{"byField": ..., "cases": {...}}``."""
    return {
        key: {
            "byField": types.field,
            "cases": {value: {"type": list(names)} for value, names in types.cases.items()},
        }
        if isinstance(types, ByField)
        else {"type": list(types)}
        for key, types in shape.items()
    }
