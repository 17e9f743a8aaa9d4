"""Finds the nodes whose displayed results are stale after an edit.

The canvas, ``output()`` and a job's retry share its definition of an edit, `settings_of`. Whether a
step that runs again reuses its result is decided by `toolkit.runtime.reuse`.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from vgd_kernel.model.document.expand import SUBFLOW_PREFIX
from vgd_kernel.model.document.wiring import STRUCTURAL_TYPES, Wiring, links_of, returns, wires_of
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.migrations import VERSION
from vgd_kernel.toolkit.python.environment import declarations, python_sources

_APPEARANCE = frozenset({
    "x", "y", "w", "h", "z", "g", "l", "name", "info", "icon", "inputLabels", "outputLabels",
    "wires", VERSION,
})  # fmt: skip
"""Keys that do not change what an entry itself computes; wires count for the node at their end."""

_CONTAINER_APPEARANCE = frozenset({"label", "color", "category", "style", "locked", "nodes"})

_NOT_RUN = ("tab", "group", "subflow", "comment", "junction")

Definitions = Mapping[str, tuple[Mapping[str, Any], frozenset[tuple[str, int]]]]
"""By id: the settings of an entry, and the ids and ports of all that it depends on directly."""


def definitions_of(document: FlowDocument) -> Definitions:
    """Return what each entry's result depends on."""
    sources: dict[str, set[tuple[str, int]]] = {entry["id"]: set() for entry in document}
    for source, port, target in _dependencies(document):
        if source in sources and target in sources:
            sources[target].add((source, port))
    return {
        entry["id"]: (settings_of(entry), frozenset(sources[entry["id"]])) for entry in document
    }


def outdated(before: Definitions, now: Definitions) -> set[str]:
    """Return the ids of the entries that are new or differ, and of all that depends on them."""
    wiring = Wiring((source, id) for id, (_, sources) in now.items() for source, _ in sources)
    return set(wiring.downstream(id for id in now if before.get(id) != now[id]))


def has_results(entry: Mapping[str, Any]) -> bool:
    return "wires" in entry and entry["type"] not in _NOT_RUN and not entry.get("d")


def settings_of(entry: Mapping[str, Any]) -> dict[str, Any]:
    """Return the part of an entry that affects its results. It counts as edited if they differ."""
    ignored = _APPEARANCE | (_CONTAINER_APPEARANCE if entry["type"] in STRUCTURAL_TYPES else set())
    settings = {key: value for key, value in entry.items() if key not in ignored}
    if entry["type"] in ("link in", "link out"):
        settings.pop("links", None)
    for key in ("d", "disabled", "vgd"):
        if not settings.get(key):
            settings.pop(key, None)
    if entry["type"] == "subflow":
        for key in ("in", "out", "status"):  # its ports have positions, too
            ports = settings.get(key)
            ports = ports if isinstance(ports, list) else [ports]
            settings[key] = [port.get("wires") for port in ports if isinstance(port, dict)]
    return settings


def _dependencies(document: FlowDocument) -> Iterator[tuple[str, int, str]]:
    """Yield source, port and target of wires, links, config nodes, environments and subflows."""
    entries = document.by_id()
    configs = {id for id, each in entries.items() if not {"x", "wires"} & each.keys()}
    configs -= {id for id in configs if entries[id]["type"] in _NOT_RUN}
    answering = [id for id, entry in entries.items() if returns(entry)]
    for declared in declarations(document):
        yield from ((declared["id"], 0, id) for id in entries if python_sources(entries[id]))
    for source, targets in links_of(document).items():
        yield from ((source, 0, target) for target in targets)
    for id, entry in entries.items():
        yield from ((id, port, target) for port, target in wires_of(entry))
        named = (value for key, value in entry.items() if key not in _APPEARANCE | {"id", "type"})
        yield from ((each, 0, id) for each in named if isinstance(each, str) and each in configs)
        yield from ((each, 0, id) for each in _environments(entry, entries))
        if entries.get(str(entry.get("z")), {}).get("type") == "subflow" and has_results(entry):
            yield id, 0, entry["z"]
        if entry["type"].startswith(SUBFLOW_PREFIX):
            yield entry["type"].removeprefix(SUBFLOW_PREFIX), 0, id
        if entry["type"] == "link call":
            links = entry.get("links")
            yield from ((source, 0, id) for source in answering)
            if isinstance(links, list):
                for link in links:
                    yield str(link), 0, id


def _environments(entry: Mapping[str, Any], entries: Mapping[str, Any]) -> Iterator[str]:
    """Yield the tab and the groups around an entry that define variables or disable it."""
    groups: list[str] = []
    around = str(entry.get("g"))
    while around in entries and around not in groups:
        groups.append(around)
        around = str(entries[around].get("g"))
    for id in (*groups, str(entry.get("z"))):
        home = entries.get(id, {})
        if home.get("type") != "subflow" and (home.get("env") or home.get("disabled")):
            yield id
