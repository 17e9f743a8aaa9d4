"""Expands subflow instances and replaces links with wires, because the engine has neither.

Every subflow instance becomes a pass-through node (type ``subflow:ID``) wired to copies of the
subflow's nodes, with the IDs ``INSTANCE-INNER``. Every ``link out`` gets a wire to each target.
Source: Node-RED, ``flows/Subflow.js`` and ``parseConfig`` in ``flows/util.js``.

It also reads the environment variables of tabs and subflow instances.
"""

import copy
import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import field
from functools import lru_cache
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.errors import REST_RUNS, Problem
from vgd_kernel.model.flow import SUBFLOW_PREFIX as SUBFLOW_PREFIX
from vgd_kernel.model.flow import Entry, check_expansion
from vgd_kernel.model.node import Node
from vgd_kernel.model.registry import has_role, installed

STATUS_TYPE = "subflow-status"
"""The type of the node that represents the status output of a subflow instance."""

MAX_PORTS = 1000
"""Wires from higher ports are ignored. Node-RED's form allows a function node at most 500."""

LISTENERS = frozenset({"complete", "catch", "status"})
"""The node types that receive events from the nodes in their scope, without a wire."""


REFERENCES = frozenset({"id", "z", "g", "wires", "links", "scope", "nodes", "tools"})

RANDOM_ID = re.compile(r"[0-9a-f]{16}|[0-9a-f]{6,8}\.[0-9a-f]{3,6}")
"""Such an ID is no ordinary word, so it is a reference wherever it is."""


@dataclass(frozen=True, slots=True)
class Container:
    """A tab or a subflow instance, which contains nodes.

    Attributes:
        id: The ID of the tab or instance.
        entry: Its entry in the document.
        parent: The ID of the container around an instance, or None for a tab.
        environment: Its environment variables (``name``, ``type``, ``value``).
        disabled: Nothing in it runs.
        outputs: For each output of an instance, the ID and port of the nodes that send to it.
    """

    id: str
    entry: Entry
    parent: str | None
    environment: tuple[Mapping[str, Any], ...]
    disabled: bool = False
    outputs: tuple[tuple[tuple[str, int], ...], ...] = ()


@dataclass(frozen=True, slots=True)
class Expanded:
    """A document without subflows and links.

    Attributes:
        nodes: The nodes and instances by ID, in start order.
        containers: The tabs and instances by ID.
        problems: Instances of subflows that are missing or recursive.
        graphs: The shape of each graph by its start node, set by `graphs.cut_graphs`.
    """

    nodes: dict[str, Entry]
    groups: dict[str, Entry]
    containers: dict[str, Container]
    problems: tuple[Problem, ...]
    graphs: Mapping[str, Any] = field(default_factory=dict)

    def is_disabled(self, container_id: str) -> bool:
        """Return whether a tab or instance is disabled, or is inside one that is."""
        container = self.containers.get(container_id)
        if container is None:
            return False
        return container.disabled or self.is_disabled(container.parent or "")

    def is_node_disabled(self, entry: Entry) -> bool:
        """Return whether a node is disabled, or is inside a tab or instance that is."""
        return bool(entry.get("d")) or self.is_disabled(str(entry.get("z") or ""))


def expand(entries: Iterable[Mapping[str, Any]]) -> Expanded:
    """Return the nodes of a document with subflow instances and links resolved.

    Unchanged entries are shared with the document, so do not modify them.

    Raises:
        FlowSyntaxError: See `check_expansion`; edits may have made the document too large.
    """
    all_entries = list(entries)
    check_expansion(all_entries)
    links = _link_wires(all_entries)
    prepared: list[dict[str, Any]] = []
    for entry in all_entries:
        if entry["id"] in links:
            prepared.append({**entry, "wires": [links[entry["id"]]]})
        elif entry.__class__ is dict and not entry["type"].startswith(SUBFLOW_PREFIX):
            prepared.append(entry)
        else:
            prepared.append(dict(entry))
    return _Expansion(prepared).run()


def _link_wires(entries: Iterable[Mapping[str, Any]]) -> dict[str, list[str]]:
    """Return the targets of each ``link out``; a link counts when either end declares it."""
    targets: dict[str, dict[str, None]] = {}
    outs = []
    for entry in entries:
        links = entry.get("links")
        if not isinstance(links, list):
            continue
        if entry["type"] == "link in":
            for source in links:
                targets.setdefault(str(source), {})[entry["id"]] = None
        elif entry["type"] == "link out" and entry.get("mode", "link") == "link":
            targets.setdefault(entry["id"], {}).update(dict.fromkeys(map(str, links)))
            outs.append(entry["id"])
    return {id: list(targets[id]) for id in outs}


class _Expansion:
    def __init__(self, entries: list[Entry]) -> None:
        self.definitions = {e["id"]: e for e in entries if e["type"] == "subflow"}
        self.children: dict[str, list[Entry]] = {id: [] for id in self.definitions}
        self.top: list[Entry] = []
        self.containers: dict[str, Container] = {}
        for entry in entries:
            if entry["type"] == "tab":
                self.containers[entry["id"]] = _tab(entry)
            elif entry["type"] != "subflow":
                self.children.get(str(entry.get("z", "")), self.top).append(entry)
        self.nodes: dict[str, Entry] = {}
        self.groups: dict[str, Entry] = {}
        self.problems: list[Problem] = []

    def run(self) -> Expanded:
        for entry in self.top:
            self.add(entry, ())
        return Expanded(self.nodes, self.groups, self.containers, tuple(self.problems))

    def add(self, entry: Entry, inside: tuple[str, ...]) -> None:
        """Add an entry, or an instance with its contents. ``inside`` lists enclosing subflows."""
        if entry["type"] == "group":
            self.groups[entry["id"]] = entry
            return
        self.nodes[entry["id"]] = entry
        id = entry["type"].removeprefix(SUBFLOW_PREFIX)
        if id == entry["type"] or entry.get("d"):
            return
        definition = self.definitions.get(id)
        if definition is None or id in inside:
            tab = self.containers.get(str(entry.get("z", "")))
            if tab is None or not tab.disabled:
                self.problems.append(bad_instance(entry, id, known=definition is not None))
            del self.nodes[entry["id"]]
            return
        for child in self.instantiate(entry, definition):
            self.add(child, (*inside, id))

    def instantiate(self, instance: Entry, definition: Entry) -> Iterator[Entry]:
        """Wire an instance and yield the copies of the nodes in its subflow."""
        prefix = instance["id"]
        originals = self.children[definition["id"]]
        ids = {child["id"]: f"{prefix}-{child['id']}" for child in originals}
        copies = {child["id"]: _copy(child, prefix, ids) for child in originals}
        outer = _wires(instance)
        senders = {**ids, definition["id"]: prefix}
        self.containers[prefix] = Container(
            prefix,
            dict(instance),
            str(instance.get("z", "")),
            _environment(definition, instance),
            outputs=tuple(
                tuple((senders[inner], number) for inner, number in _ends(port) if inner in senders)
                for port in _ports(definition, "out")
            ),
        )
        instance["wires"] = [
            [ids[inner] for inner, _ in _ends(port) if inner in ids]
            for port in _ports(definition, "in") or [{}]
        ]
        ports = [
            (port, outer[index] if index < len(outer) else [])
            for index, port in enumerate(_ports(definition, "out"))
        ]
        if isinstance(definition.get("status"), dict) and definition["status"]:
            status = {"id": f"{prefix}:status", "type": STATUS_TYPE, "z": prefix}
            self.nodes[status["id"]] = status
            ports.append((definition["status"], [status["id"]]))
        for port, targets in ports:
            for inner, number in _ends(port):
                source = instance if inner == definition["id"] else copies.get(inner)
                if source is not None:
                    wires = source.setdefault("wires", [])
                    wires.extend([] for _ in range(number + 1 - len(wires)))
                    wires[number].extend(targets)
        yield from copies.values()


def _tab(entry: Entry) -> Container:
    return Container(
        entry["id"],
        entry,
        None,
        tuple(environment_pairs(entry)),
        disabled=bool(entry.get("disabled")),
    )


def environment_pairs(entry: Entry) -> list[Mapping[str, Any]]:
    """Return the environment variables of an entry, with secrets from its credentials."""
    env = entry.get("env")
    pairs = [pair for pair in env if isinstance(pair, dict)] if isinstance(env, list) else []
    if not any(pair.get("type") == "cred" for pair in pairs):
        return list(pairs)
    secrets = entry.get("credentials") or {}
    secrets = secrets.get("map", secrets) if isinstance(secrets, dict) else {}
    return [
        {**pair, "value": secrets[pair.get("name")]}
        if pair.get("type") == "cred" and pair.get("name") in secrets
        else pair
        for pair in pairs
    ]


def _environment(definition: Entry, instance: Entry) -> tuple[Mapping[str, Any], ...]:
    """Return the environment of an instance: the subflow's, overridden by the instance's."""
    merged = {str(pair.get("name")): pair for pair in environment_pairs(definition)}
    for pair in environment_pairs(instance):
        name = str(pair.get("name"))
        unset = pair.get("type") == "cred" and not pair.get("value")
        if not (unset and name in merged):  # an unset secret falls back to the subflow's
            merged[name] = pair
    return tuple(merged.values())


def _wires(entry: Entry) -> list[list[str]]:
    wires = entry.get("wires")
    ports = wires if isinstance(wires, list) else []
    return [list(port) if isinstance(port, list) else [] for port in ports]


def _ports(definition: Entry, key: str) -> list[Mapping[str, Any]]:
    """Return the ports of a subflow, with an empty dict for each malformed one."""
    ports = definition.get(key)
    if not isinstance(ports, list):
        return []
    return [port if isinstance(port, dict) else {} for port in ports]


def _ends(port: Mapping[str, Any]) -> Iterator[tuple[str, int]]:
    """Yield (node id, port number) of each inner end of a subflow's port."""
    wires = port.get("wires")
    if not isinstance(wires, list):
        return
    for end in wires:
        number = str(end.get("port") or 0) if isinstance(end, dict) else ""
        if number.isdecimal() and int(number) < MAX_PORTS:
            yield str(end.get("id", "")), int(number)


def _copy(child: Entry, instance: str, ids: Mapping[str, str]) -> Entry:
    """Copy an inner node with a new ID, and point its references to siblings at their copies."""
    node = copy.deepcopy(child)
    for key, value in node.items():
        if key == "wires" and isinstance(value, list):
            node[key] = [[ids[t] for t in port if t in ids] for port in _wires(node)]
        elif key == "scope" and child["type"] in LISTENERS and isinstance(value, list):
            node[key] = [ids.get(target, "") for target in value]
        elif isinstance(value, list) and (
            key == "links"
            or (key == "order" and all(isinstance(each, str) for each in value))
            or (key == "tools" and has_role(child, "calls tools"))
        ):
            node[key] = [ids.get(target, target) for target in map(str, value)]
        elif isinstance(value, str) and value in ids and _is_reference(child, key, value):
            node[key] = ids[value]
        elif isinstance(value, list) and _are_senders(child, key, value, ids):
            node[key] = [ids.get(sender, sender) for sender in value]
        elif isinstance(value, dict) and _are_senders(child, key, value.values(), ids):
            node[key] = {name: ids.get(sender, sender) for name, sender in value.items()}
    node["z"] = instance
    return node


def _are_senders(entry: Entry, key: str, items: Collection[Any], ids: Mapping[str, str]) -> bool:
    """Return whether a field lists siblings that are wired to a node, as a pipe's tables are."""
    if not all(isinstance(item, str) for item in items) or ids.keys().isdisjoint(items):
        return False
    from vgd_kernel.toolkit.builder.signatures import signature_of

    cls = installed().get(entry["type"])
    parameters = signature_of(cls).parameters.values() if cls else ()
    return any(each.refers_to == "senders" and each.keys[0] == key for each in parameters)


def _is_reference(entry: Entry, key: str, id: str) -> bool:
    """Return whether a field means the node whose ID it holds, not a column of that name."""
    if key in REFERENCES or RANDOM_ID.fullmatch(id):
        return True
    cls = installed().get(entry["type"])
    return cls is None or key in reference_keys_of(cls)


def bad_instance(entry: Mapping[str, Any], id: str, *, known: bool) -> Problem:
    """Return the problem for an instance of a missing or recursive subflow."""
    return Problem(
        severity="error",
        node=entry["id"],
        type=entry["type"],
        field="type",
        seen=f'The subflow "{id}" contains itself'
        if known
        else f'The subflow "{id}" is not in the flow',
        expected="",
        action="Remove the instance from its own subflow."
        if known
        else f"{REST_RUNS}; add the subflow or remove the node.",
        code="config" if known else "unknown-type",
    )


@lru_cache(maxsize=1024)
def reference_keys_of(cls: type[Node] | None) -> frozenset[str]:
    """Return the fields in which a node type names other entries."""
    from vgd_kernel.toolkit.builder.signatures import signature_of

    parameters = signature_of(cls).parameters.values() if cls else ()
    kinds = ("config:", "sender", "nodes")
    return REFERENCES | {each.keys[0] for each in parameters if each.refers_to.startswith(kinds)}
