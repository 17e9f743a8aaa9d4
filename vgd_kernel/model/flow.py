"""The flow document: lossless Node-RED flow JSON with observable, reversible changes.

A document is an ordered list of entries (``dict``), each with an ``id`` and a ``type``: tabs,
groups, config nodes, nodes and subflows. Unknown types and fields are preserved. Every change is a
`Change` that has an inverse. Observers get each one, so the canvas, undo and the Python objects
share one log.

This module also parses and validates flow files, and recognizes the exports of other tools.
"""

from __future__ import annotations

import copy
import hashlib
import json
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ContextDecorator
from operator import itemgetter
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, ClassVar, Literal

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.document.canonical import canonical_entry
from vgd_kernel.model.errors import FlowSyntaxError, UnknownNodeError
from vgd_kernel.model.migrations import migrated
from vgd_kernel.toolkit.builder.symbols import NodeId

if TYPE_CHECKING:
    from vgd_kernel.model.registry import Registry

Entry = dict[str, Any]
"""One object of the flow file."""

SUBFLOW_PREFIX = "subflow:"

MAX_DEPTH = 100
"""Levels of arrays and objects in an entry, and of subflows. Code may recurse through both."""

MAX_NODES = 100_000
"""The entries of a flow, where each instance of a subflow adds all that the subflow contains."""


@dataclass(frozen=True, slots=True)
class Change:
    """A single change to a document.

    Attributes:
        kind: What happened to the entry.
        id: The entry's ID.
        before: The entry before (for ``update``: only the fields that changed); empty for ``add``.
        after: The entry after, likewise (a removed field is absent); empty for ``remove``.
        index: Position in the document, for ``add`` and ``remove``.
    """

    kind: Literal["add", "remove", "update"]
    id: str
    before: Mapping[str, Any]
    after: Mapping[str, Any]
    index: int = -1

    def inverse(self) -> Change:
        """Return the change that undoes this one."""
        kind = self.kind
        if kind == "add":
            kind = "remove"
        elif kind == "remove":
            kind = "add"
        return Change(kind, self.id, self.after, self.before, self.index)


Observer = Callable[[Change], None]


def parse_entries(text: str) -> list[Entry]:
    """Return the entries of a flow file.

    Accepts the array of ``flows.json`` and the object ``{"flows": [...], "rev": ...}`` of
    Node-RED's admin API. An empty string is an empty flow.

    Raises:
        FlowSyntaxError: The JSON or one of the entries is invalid.
    """
    # Some Windows editors write a byte order mark, which `json.loads` rejects.
    text = text.removeprefix("\ufeff")
    if not text.strip():
        return []
    try:
        data = json.loads(text)
    except json.JSONDecodeError as error:
        raise FlowSyntaxError(
            f"Invalid JSON: {error.msg} at line {error.lineno}, column {error.colno}. Fix the "
            "file, or export the flow again from the editor."
        ) from None
    except RecursionError:
        raise FlowSyntaxError(
            "The JSON is nested too deeply. Export the flow again from the editor."
        ) from None
    if isinstance(data, dict) and isinstance(data.get("flows"), list):
        data = data["flows"]
    return check_entries(data)


def check_entries(data: Any) -> list[Entry]:
    """Return ``data`` as entries.

    Raises:
        FlowSyntaxError: It is not a list of objects with unique string IDs and string types, or
            it exceeds `MAX_DEPTH` or `MAX_NODES`.
    """
    entries = _well_formed(data)
    for entry in entries:
        _check_depth(entry["id"], entry)
    check_expansion(entries)
    return entries


def _check_depth(id: str, fields: dict[str, Any]) -> None:
    if _is_deeper(fields.values(), MAX_DEPTH):
        raise FlowSyntaxError(
            f'Node "{id:.80}" has a value that is nested more than {MAX_DEPTH} levels deep. '
            "Flatten it, or store it as text."
        )


def _is_deeper(values: Iterable[Any], levels: int) -> bool:
    for value in values:
        if type(value) not in _ATOMS and isinstance(value, dict | list):
            items = value.values() if isinstance(value, dict) else value
            if not levels or _is_deeper(items, levels - 1):
                return True
    return False


def check_expansion(entries: Sequence[Mapping[str, Any]]) -> None:
    """Refuse a flow that would be too large or too deep with its subflows expanded.

    Counting copies nothing and stops at the limit, so it is quick for any flow.

    Raises:
        FlowSyntaxError: The flow exceeds `MAX_NODES` or `MAX_DEPTH`.
    """
    contents: dict[str, list[Mapping[str, Any]]] = {
        SUBFLOW_PREFIX + entry["id"]: [] for entry in entries if entry["type"] == "subflow"
    }
    top = [] if contents else list(entries)
    for entry in entries if contents else ():
        contents.get(f"{SUBFLOW_PREFIX}{entry.get('z')}", top).append(entry)
    count = 0
    pending: list[tuple[list[Mapping[str, Any]], tuple[str, ...]]] = [(top, ())]
    while pending:
        nodes, enclosing = pending.pop()
        count += len(nodes)
        if count > MAX_NODES:
            raise FlowSyntaxError(
                f"The flow has more than {MAX_NODES:,} nodes, counting those in each instance of "
                "a subflow. Split it, or call shared nodes with link call instead."
            )
        if len(enclosing) > MAX_DEPTH:
            raise FlowSyntaxError(
                f"The subflows are nested more than {MAX_DEPTH} levels deep. Merge some of them."
            )
        for node in nodes if contents else ():
            kind = node["type"]
            if kind in contents and kind not in enclosing and not node.get("d"):
                pending.append((contents[kind], (*enclosing, kind)))


def _well_formed(data: Any) -> list[Entry]:
    if not isinstance(data, list):
        seen_type = f"a JSON {_json_name(data)}"
        action = "Flow files use Node-RED's export format: [{...}, {...}]."
        if other_format := foreign_format(data):
            seen_type, action = other_format
        raise FlowSyntaxError(f"Got {seen_type}; expected an array of node objects. {action}")
    if _are_plain(data):
        return data
    # Only this slower loop can say which entry is wrong.
    seen: set[str] = set()
    for index, entry in enumerate(data):
        if not isinstance(entry, dict):
            raise FlowSyntaxError(
                f"Entry {index} is a JSON {_json_name(entry)}; expected an object with id and "
                "type. Remove it from the array."
            )
        for key in ("id", "type"):
            if not isinstance(entry.get(key), str) or not entry[key]:
                raise FlowSyntaxError(
                    f"Entry {index} has {key} = {entry.get(key)!r}; expected a string. Set the "
                    f'entry\'s "{key}".'
                )
        if entry["id"] in seen:
            raise FlowSyntaxError(
                f'Entry {index} has the duplicate ID "{entry["id"]}". Give each entry a unique ID.'
            )
        seen.add(entry["id"])
    return data


def _are_plain(data: list[Any]) -> bool:
    """Return whether all entries are valid. This is the fast path for large documents."""
    if not set(map(type, data)) <= {dict}:
        return False
    try:
        ids, types = set(map(itemgetter("id"), data)), set(map(itemgetter("type"), data))
    except KeyError, TypeError:
        return False
    if len(ids) != len(data):  # an ID is repeated
        return False
    names = ids | types
    return set(map(type, names)) <= {str} and "" not in names


def _json_name(value: Any) -> str:
    names = {dict: "object", list: "array", str: "string", bool: "boolean", type(None): "null"}
    return names.get(type(value), "number")


class DocumentLock(ContextDecorator):
    """A reentrant lock for changes to flow documents. Use it with ``with`` or as a decorator.

    JupyterLab handles canvas edits in a separate thread (a kernel subshell, see Jupyter Enhancement
    Proposal 91), while a cell may be building the same flow.
    """

    def __init__(self) -> None:
        self._lock = threading.RLock()

    def __enter__(self) -> None:
        self._lock.acquire()

    def __exit__(self, *error: object) -> None:
        self._lock.release()


document_lock = DocumentLock()
"""Held while a document changes and its observers run, so they must not wait for a thread. All
documents share it, because changes are short and a document with a lock cannot be pickled."""


class FlowDocument:
    """An ordered, observable, thread-safe set of flow entries, keyed by ID.

    Entries are immutable: `apply` replaces an entry with a new object. Runs can therefore share the
    entries of the document that they were started from.
    """

    _aliases: Mapping[str, str] = MappingProxyType({})
    """Further keys for `find`: the IDs that a notebook's code gives the nodes that were drawn."""
    _label_types: Registry | None = None  # the registry for labels; None means the installed one
    _with_label: ClassVar[Callable[[list[Entry], str, Registry | None], list[Entry]]]
    """Selects nodes by label. The module `registry` assigns it, which avoids an import cycle."""

    def __init__(self, entries: Iterable[Mapping[str, Any]] = ()) -> None:
        """Create a document from deep copies of the entries, and migrate its older nodes.

        Raises:
            FlowSyntaxError: See `check_entries`.
        """
        if isinstance(entries, (str, bytes)):
            raise FlowSyntaxError(
                "Got a string; expected a list of node objects. Parse it with json.loads() first."
            )
        checked = migrated(map(_copied, check_entries([dict(entry) for entry in entries])))
        self._entries: dict[str, Entry] = {entry["id"]: entry for entry in checked}
        self._observers: list[Observer] = []

    @classmethod
    def from_json(cls, text: str) -> FlowDocument:
        """Parse the contents of a flow file; see `parse_entries` for errors."""
        return cls(parse_entries(text))

    @classmethod
    def adopt(cls, entries: Mapping[str, Entry]) -> FlowDocument:
        """Create a document from entries without copying, validating or migrating them.

        Args:
            entries: Entries by ID that passed `check_entries`. Do not modify them afterward.
        """
        document = cls()
        document._entries = dict(entries)
        return document

    def by_id(self) -> dict[str, Entry]:
        """Return the entries by ID. Later changes replace entries rather than mutate them."""
        return dict(self._entries)

    def to_json(self) -> str:
        """Return canonical JSON: four-space indent, canonical key order and a final newline."""
        return json.dumps(self.canonical(), indent=4, ensure_ascii=False) + "\n"

    def canonical(self) -> list[Entry]:
        """Return the entries in canonical form, as new objects."""
        return [canonical_entry(entry) for entry in self._entries.values()]

    def entries(self) -> list[Entry]:
        """Return deep copies of the entries, in order."""
        return [_copied(entry) for entry in list(self._entries.values())]

    def revision(self) -> str:
        """Return a digest of the canonical text, 16 hex digits."""
        return hashlib.sha256(self.to_json().encode()).hexdigest()[:16]

    def __iter__(self) -> Iterator[Mapping[str, Any]]:
        """Iterate over the entries (read-only views by convention)."""
        return iter(self._entries.values())

    def __len__(self) -> int:
        """Return the number of entries."""
        return len(self._entries)

    def __contains__(self, id: object) -> bool:
        """Return whether an entry has this id."""
        return id in self._entries

    def entry(self, id: str) -> Mapping[str, Any]:
        """Return the entry with this ID. Treat it as read-only.

        Raises:
            UnknownNodeError: The entry does not exist.
        """
        try:
            return self._entries[id]
        except KeyError:
            raise UnknownNodeError(
                f'Node "{id}" was not found in this flow. Available IDs: {self._some_ids()}.'
            ) from None

    def find(self, id_or_name: str | NodeId) -> Mapping[str, Any]:
        """Return the entry with this ID, or else the only one with this name or canvas label.

        Raises:
            UnknownNodeError: No entry matches, or several nodes have this name.
        """
        if isinstance(id_or_name, NodeId):
            return self.entry(id_or_name.id)
        if id_or_name in self._entries:
            return self._entries[id_or_name]
        if self._aliases.get(id_or_name) in self._entries:
            return self._entries[self._aliases[id_or_name]]
        named = [
            entry
            for entry in self._entries.values()
            if id_or_name in (entry.get("name"), entry.get("label"))
        ]
        if not named:
            named = self._labeled(id_or_name)
        if len(named) == 1:
            return named[0]
        if named:
            ids = ", ".join(f'"{entry["id"]}"' for entry in named)
            raise UnknownNodeError(
                f'The name "{id_or_name}" matches {len(named)} nodes ({ids}). Use the node\'s ID '
                "instead."
            )
        return self.entry(id_or_name)

    def _labeled(self, label: str) -> list[Entry]:
        """Return the nodes that the canvas shows with this label."""
        types = getattr(self, "registry", None) or self._label_types
        nodes = [entry for entry in self._entries.values() if "wires" in entry]
        return FlowDocument._with_label(nodes, label, types)

    def _some_ids(self) -> str:
        ids = [f'"{id}"' for id in self._entries]
        if len(ids) > 8:
            ids = [*ids[:8], "…"]
        return ", ".join(ids) or "none (the flow is empty)"

    @document_lock
    def apply(self, change: Change) -> None:
        """Apply a change and notify the observers.

        Raises:
            UnknownNodeError: The entry to update or remove does not exist.
            FlowSyntaxError: The entry to add has a duplicate ID, or is missing its ID or type.
        """
        if change.kind == "add":
            self._insert(change)
        elif change.kind == "remove":
            self.entry(change.id)  # raises if it does not exist
            del self._entries[change.id]
        else:
            # The entry is replaced, not modified, because a run may share the old one.
            _check_depth(change.id, dict(change.after))
            gone = change.before.keys() - change.after.keys()
            remaining = {key: v for key, v in self.entry(change.id).items() if key not in gone}
            self._entries[change.id] = remaining | _copied(dict(change.after))
        # An observer may unsubscribe while it is called.
        for observer in tuple(self._observers):
            observer(change)

    def _insert(self, change: Change) -> None:
        entry = _copied(check_entries([dict(change.after)])[0])
        if change.id in self._entries:
            raise FlowSyntaxError(
                f'The ID "{change.id}" is already in use. Give the node a different ID.'
            )
        if 0 <= change.index < len(self._entries):
            # A dict can only append, so it is rebuilt.
            items = list(self._entries.items())
            items.insert(change.index, (change.id, entry))
            self._entries = dict(items)
        else:
            self._entries[change.id] = entry

    def insert(self, entry: Mapping[str, Any], *, index: int = -1) -> None:
        """Add an entry, at the end by default."""
        self.apply(Change("add", str(entry.get("id", "")), {}, entry, index))

    @document_lock
    def remove(self, id: str | NodeId) -> None:
        """Remove an entry and all references to it in wires, links, groups and catch scopes."""
        if isinstance(id, NodeId):
            if getattr(id, "flow", self) is not self:
                raise UnknownNodeError(f'Node "{id.id}" belongs to a different flow.')
            id = id.id
        index = list(self._entries).index(self.entry(id)["id"])
        # The references go first, so that no observer sees a wire to a missing node.
        for other in list(self._entries.values()):
            fields = _without(other, id)
            if fields:
                self.update(other["id"], fields)
        self.apply(Change("remove", id, _copied(dict(self.entry(id))), {}, index))

    @document_lock
    def update(self, id: str, fields: Mapping[str, Any], *, remove: Iterable[str] = ()) -> None:
        """Set or remove fields of an entry. Does nothing if the entry would not change."""
        entry = self.entry(id)
        # The ellipsis tells a missing field from one that is None.
        after = {key: value for key, value in fields.items() if entry.get(key, ...) != value}
        gone = [key for key in remove if key in entry]
        if not after and not gone:
            return
        before = {key: _copied(entry[key]) for key in (*after, *gone) if key in entry}
        self.apply(Change("update", id, before, after))

    @document_lock
    def replace(self, entries: Iterable[Mapping[str, Any]]) -> None:
        """Replace the entries using the fewest possible changes, preserving their order."""
        checked = check_entries([dict(entry) for entry in entries])
        target = {entry["id"]: dict(entry) for entry in checked}
        removed = [id for id in self._entries if id not in target]
        for id in removed:
            self.apply(Change("remove", id, dict(self._entries[id]), {}, self._index(id)))
        for index, (id, entry) in enumerate(target.items()):
            if id not in self._entries:
                self.insert(entry, index=index)
            else:
                gone = [key for key in self._entries[id] if key not in entry]
                self.update(id, entry, remove=gone)

    def _index(self, id: str) -> int:
        return list(self._entries).index(id)

    @document_lock
    def wire(self, source: str, target: str, *, port: int = 0) -> None:
        """Connect an output port to a node's input. Does nothing if the wire exists.

        Raises:
            UnknownNodeError: The source or target does not exist.
        """
        self.entry(target)  # raises if it does not exist
        wires = [list(targets) for targets in self.entry(source).get("wires") or []]
        while len(wires) <= port:
            wires.append([])
        if target not in wires[port]:
            wires[port].append(target)
        self.update(source, {"wires": wires})

    @document_lock
    def unwire(self, source: str, target: str, *, port: int = 0) -> None:
        """Remove a wire. Does nothing if the wire does not exist."""
        wires = [list(targets) for targets in self.entry(source).get("wires") or []]
        if port < len(wires) and target in wires[port]:
            wires[port].remove(target)
            self.update(source, {"wires": wires})

    def observe(self, observer: Observer) -> Callable[[], None]:
        """Call ``observer`` after every change. Returns a function that unsubscribes it."""
        self._observers.append(observer)
        return lambda: self._observers.remove(observer)


_ATOMS = frozenset({str, int, float, bool, type(None)})


def _copied(value: Any) -> Any:
    """Return a deep copy. For JSON values, this is several times faster than `copy.deepcopy`."""
    if type(value) is dict:
        return {key: x if type(x) in _ATOMS else _copied(x) for key, x in value.items()}
    if type(value) is list:
        return [x if type(x) in _ATOMS else _copied(x) for x in value]
    return copy.deepcopy(value)


def _without(entry: Mapping[str, Any], id: str) -> dict[str, Any]:
    """Return the fields of an entry that refer to an ID, with that ID removed."""
    fields: dict[str, Any] = {}
    wires = entry.get("wires")
    if isinstance(wires, list) and any(isinstance(port, list) and id in port for port in wires):
        fields["wires"] = []
        for port in wires:
            if isinstance(port, list):  # a malformed port stays as it is
                port = [target for target in port if target != id]
            fields["wires"].append(port)
    for key in ("links", "scope", "nodes", "tools"):
        ids = entry.get(key)
        if isinstance(ids, list) and id in ids:
            fields[key] = [other for other in ids if other != id]
    return fields


def strings_in(value: Any) -> Iterator[str]:
    """Yield the strings in an entry or a field at any depth, such as the ids of config nodes."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, (dict, list, tuple)):
        for item in value.values() if isinstance(value, dict) else value:
            yield from strings_in(item)


_REBUILD = "Its nodes cannot run here. Rebuild it with nodes from the palette."

_FORMATS = (
    ("an n8n workflow", {"nodes", "connections"}, _REBUILD),
    ("a Flowise flow", {"nodes", "edges"}, _REBUILD),
    ("an Elyra pipeline", {"doc_type", "pipelines"}, _REBUILD),
    (
        "a Jupyter notebook",
        {"cells", "nbformat"},
        "`vgd import NOTEBOOK` turns its cells into a flow.",
    ),
)


def foreign_format(data: Any) -> tuple[str, str] | None:
    """Recognize another tool's export by its keys. Return its name and advice, or None.

    The TypeScript counterpart, ``labextension/src/model/foreignFormats.ts``, shares its tests.
    """
    if not isinstance(data, dict):
        return None
    inner = data.get("data")
    if isinstance(inner, dict) and {"nodes", "edges"} <= inner.keys():
        return "a Langflow flow", _REBUILD
    for name, keys, advice in _FORMATS:
        if keys <= data.keys():
            return name, advice
    return None
