"""Helpers that compare the flow built by the cells with the canvas's, and translate node IDs.

A node has a *live* ID in the kernel and on the canvas, which never changes, and a *fresh* ID, which
a new execution of the code gives it.
"""

from collections.abc import Container, Mapping
from typing import Any, Literal, NamedTuple

from vgd_kernel.model import Registry
from vgd_kernel.model.document.expand import RANDOM_ID, REFERENCES, reference_keys_of
from vgd_kernel.model.document.pins import pins_of, without_pin
from vgd_kernel.model.document.wiring import wires_of
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.migrations import VERSION
from vgd_kernel.model.revisions.difference import MISSING, same

PLACES = ("x", "y", "w", "h")

Wire = tuple[str, int, str]
"""The source, its port and the target."""

_PORTS = frozenset({"in", "out", "status"})


class Difference(NamedTuple):
    """One difference between the flow that the code builds and the target flow, with live IDs.

    Attributes:
        kind: The operation. A ``reference`` is a field that names other entries. An ``early``
            wire gets messages before one of the same output that should precede it.
        id: The entry, or the source of a wire.
        key: The field, or the target of a wire.
        port: The output of a wire.
    """

    kind: Literal["add", "remove", "field", "reference", "wire", "unwire", "early"]
    id: str
    key: str = ""
    port: int = 0


def reference_keys(type: str, registry: Registry) -> frozenset[str]:
    """Return the fields of a node type that refer to other entries."""
    return REFERENCES | _PORTS if type == "subflow" else reference_keys_of(registry.get(type))


class Renaming:
    def __init__(self, ids: Mapping[str, str], configs: Container[str], registry: Registry) -> None:
        """``configs`` are the old IDs of config nodes. Any field of an unknown type may be one."""
        self._ids = {old: new for old, new in ids.items() if old != new}
        self._configs = {old: new for old, new in self._ids.items() if old in configs}
        self._random = {old: new for old, new in self._ids.items() if RANDOM_ID.fullmatch(old)}
        self._registry = registry

    def __call__(self, fields: Mapping[str, Any], type: str = "") -> Entry:
        """Return an entry, or some fields of an entry of a type, with the new IDs."""
        if not self._ids:
            return dict(fields)
        type = type or fields["type"]
        keys, is_known = reference_keys(type, self._registry), self._registry.get(type) is not None
        renamed = {}
        for key, value in fields.items():
            if key == "vgd" and isinstance(value, dict) and "tests" in value:
                value = value | {"tests": _in_cases(value["tests"], self._ids)}
            if key in keys:
                value = _replaced(value, self._ids)
            elif key == "type" and value.startswith("subflow:"):
                value = f"subflow:{_replaced(value.removeprefix('subflow:'), self._ids)}"
            elif not is_known and isinstance(value, str) and key not in ("type", "name", "label"):
                value = self._configs.get(value, value)
            elif self._random and key != "vgd":
                value = _replaced(value, self._random)
            elif self._random and isinstance(value, dict):  # secrets stay where they are stored
                value = _replaced(value, self._random) | {
                    name: value[name] for name in value.keys() & {"secretsOf"}
                }
            renamed[key] = value
        return renamed


def _replaced(value: Any, ids: Mapping[str, str]) -> Any:
    if isinstance(value, str):
        return ids.get(value, value)
    if isinstance(value, list):
        return [_replaced(item, ids) for item in value]
    if isinstance(value, dict):
        return {key: _replaced(item, ids) for key, item in value.items()}
    return value


def _in_cases(value: Any, ids: Mapping[str, str]) -> Any:
    """Return test cases with other IDs for the nodes that they name. Their messages stay."""
    if isinstance(value, list):
        return [_in_cases(item, ids) for item in value]
    if not isinstance(value, dict):
        return value
    own = {key: _in_cases(value[key], ids) for key in value.keys() & {"given", "expect"}}
    own |= {key: _replaced(value[key], ids) for key in value.keys() & {"node"}}
    if isinstance(stub := value.get("stub"), dict):
        own["stub"] = {ids.get(id, id): outputs for id, outputs in stub.items()}
    return value | own


def is_config(entry: Mapping[str, Any]) -> bool:
    return not entry.keys() & {"wires", "x"} and entry["type"] not in ("tab", "subflow", "group")


def written_fields(entry: Mapping[str, Any]) -> Entry:
    """Return the fields of an entry without its ID, wires and appearance."""
    plain = without_pin(entry) if "vgd" in entry else entry
    ignored = ("id", "wires", VERSION, *PLACES, *(() if plain.get("vgd") else ("vgd",)))
    return {key: value for key, value in plain.items() if key not in ignored}


def settings(entry: Mapping[str, Any]) -> Entry:
    """Return an entry's `written_fields`, normalized for comparison."""
    own = written_fields(entry)
    if own.get("type") == "subflow":
        own |= {key: _unplaced(own[key]) for key in own.keys() & _PORTS}
    if own.get("type") == "group" and isinstance(own.get("nodes"), list):
        own["nodes"] = sorted(map(str, own["nodes"]))
    return own


def _unplaced(ports: Any) -> Any:
    if isinstance(ports, list):
        return [_unplaced(port) for port in ports]
    return {k: v for k, v in ports.items() if k not in PLACES} if isinstance(ports, dict) else ports


def changed_keys(one: Mapping[str, Any], other: Mapping[str, Any]) -> list[str]:
    if one == other and repr(one) == repr(other):
        return []
    return [
        key
        for key in {**one, **other}
        if (first := one.get(key, MISSING)) is not (second := other.get(key, MISSING))
        and not (type(first) is type(second) is str and first == second)
        and not same(first, second)
    ]


def wires_in(entries: Mapping[str, Mapping[str, Any]]) -> list[Wire]:
    return [
        (id, port, target)
        for id, entry in entries.items()
        for port, target in wires_of(entry)
        if target in entries
    ]


def with_appearance(entry: Mapping[str, Any], other: Mapping[str, Any]) -> Entry:
    """Return an entry with the position, size and pin of another."""
    places = {key: other[key] for key in PLACES if key in other}
    pin = {"vgd": {**entry.get("vgd", {}), "pin": other["vgd"]["pin"]}} if pins_of(other) else {}
    return {**entry, **places, **pin}
