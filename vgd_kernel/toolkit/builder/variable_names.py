"""Names the variables of generated code after the data of their nodes."""

from collections.abc import Mapping
from contextlib import suppress

from vgd_kernel.model.document.wiring import wires_of
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.registry import Registry
from vgd_kernel.toolkit.builder.parameters import Fields, items_of
from vgd_kernel.toolkit.builder.signatures import signature_of


def data_name(id: str, entries: Mapping[str, Fields], registry: Registry) -> str:
    """Return words for a node's output, such as "sorted by price"; empty if nothing is known."""
    entry = entries.get(id)
    if entry is None:
        return ""
    if entry.get("name"):
        return str(entry["name"])
    origins = origins_of(id, entries, registry)
    source = _source_name(origins, registry)
    if name := _declared_name(entry, source, registry):
        return name
    has_named_data = any(_declared_name(each, "", registry) for each in origins)
    return f"{source or 'table'} result" if has_named_data else ""


def _source_name(origins: list[Fields], registry: Registry) -> str:
    """Return the name of the nearest named node, or else that of the first node's data."""
    for entry in origins:
        if entry.get("name"):
            return str(entry["name"])
    for entry in reversed(origins):
        if name := _declared_name(entry, "", registry):
            return name
    return ""


def _declared_name(entry: Fields, source: str, registry: Registry) -> str:
    cls = registry.get(entry["type"])
    describe = signature_of(cls).data_name if cls else None
    if cls is not None and describe is not None:
        with suppress(FlowError):  # an invalid node says nothing about its data
            return describe(cls.load(entry), source)
    return ""


def origins_of(id: str, entries: Mapping[str, Fields], registry: Registry) -> list[Fields]:
    """Return the nodes on the way to a node's main input, the nearest first."""
    senders: dict[str, list[str]] = {}
    for sender, entry in entries.items():
        for _, target in wires_of(entry):
            senders.setdefault(target, []).append(sender)
    path = [id]
    while True:
        excluded = [*path, *_side_inputs(entries[path[-1]], registry)]
        candidates = [each for each in senders.get(path[-1], ()) if each not in excluded]
        if not candidates:
            return [entries[each] for each in path[1:]]
        path.append(candidates[0])


def _side_inputs(entry: Fields, registry: Registry) -> list[object]:
    """Return the senders that a node's fields name, such as the second table of a join."""
    cls = registry.get(entry["type"])
    parameters = signature_of(cls).parameters.values() if cls else ()
    keys = (each.keys[0] for each in parameters if each.refers_to in ("sender", "senders"))
    return [id for key in keys for id in items_of(entry.get(key))]
