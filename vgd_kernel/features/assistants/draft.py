"""A copy of a flow that a model reads and edits. It is checked, and never started.

An edit consists of nodes to add or change, and nodes to remove.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from vgd_kernel.features.assistants.privacy import PRIVATE_FIELDS, Privacy
from vgd_kernel.model.catalog.palette import describe, palette
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.document.layout import STEP_X, is_placed
from vgd_kernel.model.document.wiring import wires_of
from vgd_kernel.model.errors import FlowError, Problem
from vgd_kernel.model.field_modes import layout_of, with_implied_modes
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.migrations import VERSION
from vgd_kernel.model.node import DOCUMENT_FIELDS, Node
from vgd_kernel.model.registry import Registry, entry_name, has_type
from vgd_kernel.toolkit.builder.defaults import first_tab, free_position, new_tab, start_behind
from vgd_kernel.toolkit.builder.names import resolve_type
from vgd_kernel.toolkit.security.confinement import SANDBOX_TYPE
from vgd_kernel.toolkit.security.literal_secrets import literals_in, references_in
from vgd_kernel.toolkit.security.secret_stripping import with_secrets

_LAYOUT = frozenset({"x", "y", "w", "h", "l", "style", VERSION})

_CONTENT_FIELDS = frozenset({
    "name", "label", "info", "sandbox", "code", "func", "outputs", "query", "table", "if_exists",
    "keys", "method", "headers", "params", "body", "ret", "records", "types", "format", "sheet",
    "title", "subject", "message", "text", "model", "temperature", "max_tokens", "timeout_s",
})  # fmt: skip
"""What a model may change in a node that has secrets. Any other field might select a server."""


class Editor:
    def __init__(self, flow: FlowDocument, registry: Registry, privacy: Privacy, tab: str) -> None:
        """Copy the flow; new nodes go on ``tab`` unless they are wired to a node elsewhere."""
        self._flow = FlowDocument(flow.entries())
        self._registry, self._privacy, self._tab = registry, privacy, tab

    def apply(self, nodes: Sequence[Entry], remove: Sequence[str]) -> FlowDocument:
        """Return the edited flow.

        Raises:
            FlowError: The edit is malformed, or changes what only a person may change.
        """
        for id in dict.fromkeys(remove):
            self._remove(id)
        existing = {entry["id"] for entry in self._flow}
        for node in nodes:
            self._set(node)
        for node in nodes:
            if node.get("after"):
                self._insert_after(str(node["after"]), node["id"])
        self._place([e["id"] for e in self._flow if e["id"] not in existing and "wires" in e])
        return self._flow

    def _remove(self, id: str) -> None:
        _refuse_sandbox(self._flow.entry(id))
        if members := [entry["id"] for entry in self._flow if entry.get("z") == id]:
            raise FlowError(f'"{id}" still contains {", ".join(members)}. Remove them first.')
        self._flow.remove(id)

    def _set(self, node: Entry) -> None:
        id = node.get("id")
        if not isinstance(id, str) or not id:
            raise FlowError('Every node needs an "id", which is a string.')
        old = dict(self._flow.entry(id)) if id in self._flow else {}
        type = node.get("type") or old.get("type")
        if not isinstance(type, str):
            raise FlowError(f'There is no node "{id}". To add it, give it a "type".')
        if type not in (old.get("type"), "tab", "group") and not type.startswith("subflow"):
            type = resolve_type(self._registry, type)
        entry = self._with_fields(old, node | {"type": type})
        if entry != old:
            _refuse_sandbox(entry)
        if not old:
            self._flow.insert(entry)
        elif entry != old:
            _refuse_sandbox(old)
            self._flow.update(id, entry, remove=old.keys() - entry.keys())

    def _with_fields(self, old: Entry, node: Entry) -> Entry:
        id, cls = node["id"], self._registry.get(node["type"])
        fields = {key: value for key, value in node.items() if key != "after"}
        if private := sorted(fields.keys() & PRIVATE_FIELDS):
            raise FlowError(f'Node "{id}": only the user can set {", ".join(private)}.')
        fields.pop(VERSION, None)  # a model writes the fields of today's version
        if old.get("type") != node["type"]:
            placing = DOCUMENT_FIELDS - PRIVATE_FIELDS - {VERSION}
            old = {key: old[key] for key in old if key in placing}
        names = [field.alias or name for name, field in cls.model_fields.items()] if cls else []
        unknown = sorted(fields.keys() - {*names, *old, *DOCUMENT_FIELDS, "info"})
        if unknown and cls and builtin_type(cls):
            raise FlowError(
                f'Node "{id}": the type "{node["type"]}" has no field {", ".join(unknown)}. Its '
                f"fields are {', '.join(names)}."
            )
        shown = self._privacy.entry(old)
        for key in fields.keys() & shown.keys():
            is_same = fields[key] == shown[key]
            fields[key] = old[key] if is_same else with_secrets(fields[key], shown[key], old[key])
        if cls and not cls.follows_node_red():
            fields = with_implied_modes(layout_of(cls), fields)
        entry = defaults_of(cls) | old | fields if old.get("type") != node["type"] else old | fields
        if has_type(entry, "switch") and isinstance(fields.get("rules"), list):
            entry["outputs"] = len(fields["rules"])  # as its form does
        if "wires" in entry or (cls and not cls.spec.config) or node["type"].startswith("subflow:"):
            count = cls.spec.count_outputs(entry) if cls else None
            wires = _wires(id, entry.get("wires") or [], has_one_output=count == 1)
            count = len(wires) if count is None else count
            wires += [[] for _ in range(count - len(wires))]
            entry["wires"] = wires if any(wires[count:]) else wires[:count]
        return entry

    def _insert_after(self, source: str, id: str) -> None:
        if source == id:
            raise FlowError(f'Node "{id}" cannot come after itself. Give the new node a new id.')
        followers = [to for port, to in wires_of(self._flow.entry(source)) if port == 0]
        own = self._flow.entry(id).get("wires")
        if own and id not in followers:
            for follower in [to for to in followers if not any(own) or any(to in w for w in own)]:
                self._flow.unwire(source, follower)
                if not any(own):
                    self._flow.wire(id, follower)
        self._flow.wire(source, id)

    def _place(self, pending: list[str]) -> None:
        flow = self._flow
        senders = {id: [e["id"] for e in flow if id in _targets(e)] for id in pending}
        while pending:
            id = next((id for id in pending if not set(senders[id]) & set(pending)), pending[0])
            pending.remove(id)
            entry, sources = flow.entry(id), [flow.entry(sender) for sender in senders[id]]
            near = [entry, *sources, *(flow.entry(to) for to in _targets(entry) if to in flow)]
            tab = next((e["z"] for e in near if str(e.get("z")) in flow), "") or self._default_tab()
            flow.update(id, {"z": tab})
            if not is_placed(entry):
                start = start_behind(sources)
                self._make_room(id, start[0])
                neighbors = [each for each in flow if each.get("z") == tab]
                x, y = free_position(start, entry["type"], neighbors, self._registry)
                flow.update(id, {"x": x, "y": y})

    def _make_room(self, id: str, x: float) -> None:
        """Move the nodes that follow a new one to the right, unless they are in a group."""
        flow, reached = self._flow, [id]
        for each in reached:
            reached += [to for to in _targets(flow.entry(each)) if to in flow and to not in reached]
        placed = filter(is_placed, map(flow.entry, reached))
        followers = [entry for entry in placed if entry["x"] > x - STEP_X and not entry.get("g")]
        shift = max((x + STEP_X - entry["x"] for entry in followers), default=0)
        if shift > 0:
            for entry in followers:
                flow.update(entry["id"], {"x": entry["x"] + shift})

    def _default_tab(self) -> str:
        if first_tab(self._flow) is None:
            self._flow.insert(new_tab("Flow 1", self._flow.__contains__), index=0)
        return self._tab if self._tab in self._flow else str(first_tab(self._flow))


def defaults_of(cls: type[Node] | None) -> Entry:
    """Return the fields that a new node of a type has."""
    return dict(describe(cls)["defaults"]) if cls else {}


def _refuse_exposure(old: Entry, new: Entry, cls: type[Node] | None) -> None:
    """Reject an edit that changes a node's sandbox, or may send its secrets to another server."""
    if old.get("sandbox") and new.get("sandbox") != old["sandbox"]:
        raise FlowError(f'Only the user can take "{old["id"]}" out of its sandbox.')
    if new == old or (cls and cls.spec.reaches == "nothing" and not cls.spec.config):
        return
    has_credentials = any((new.get("credentials") or {}).values())
    if not (has_credentials or references_in(new) or literals_in(new, cls)):
        return
    defaults = defaults_of(cls)
    old, new = defaults | old, defaults | new
    guarded = {*old, *new} - _CONTENT_FIELDS - DOCUMENT_FIELDS - PRIVATE_FIELDS - _LAYOUT
    if changed := sorted(key for key in guarded if _server(old.get(key)) != _server(new.get(key))):
        raise FlowError(
            f'Node "{old["id"]}" has credentials, so only the user can change {", ".join(changed)}.'
        )


def _server(value: Any) -> str:
    """Return a URL without its path and query, and any other value as text."""
    return re.sub(r"(?s)^([\w+.:-]*//[^/?#]+).*", r"\1", str(value or ""))


def _targets(entry: Mapping[str, Any]) -> list[str]:
    return list(dict.fromkeys(target for _, target in wires_of(entry)))


def _wires(id: str, wires: Any, *, has_one_output: bool) -> list[list[str]]:
    def are_ids(value: Any) -> bool:
        return isinstance(value, list) and all(isinstance(each, str) for each in value)

    if has_one_output and are_ids(wires):  # small models omit the outer list
        return [list(wires)]
    if not isinstance(wires, list) or not all(map(are_ids, wires)):
        raise FlowError(f'Node "{id}": "wires" has a list of ids for each output, as in [["a"]].')
    return [list(targets) for targets in wires]


def _refuse_sandbox(entry: Mapping[str, Any]) -> None:
    if has_type(entry, SANDBOX_TYPE):
        raise FlowError(f'Only the user can change the sandbox "{entry_name(entry)}".')


@dataclass
class Draft:
    """A flow with the edits so far.

    Attributes:
        check: Does what ``flow.check()`` does.
        selection: The ids of the nodes that the person has selected.
        tab: The id of the tab that the person sees.
        observations: Sentences about the flow's data and errors, which have passed `privacy`.
    """

    base: FlowDocument
    registry: Registry
    privacy: Privacy
    check: Callable[[FlowDocument], Sequence[Problem]]
    selection: Sequence[str] = ()
    tab: str = ""
    observations: Sequence[str] = ()
    document: FlowDocument = field(init=False)

    def __post_init__(self) -> None:
        self.document = self.base

    @cached_property
    def _types(self) -> dict[str, dict[str, Any]]:
        return {kind["type"]: kind for kind in palette(self.registry)}

    @cached_property
    def _earlier_problems(self) -> Sequence[Problem]:
        return self.check(self.base)

    def palette(self) -> list[dict[str, Any]]:
        return list(self._types.values())

    def open_flow(self, canvas: str = "") -> dict[str, Any]:
        """Return the flow as a model reads it; a draft is of one canvas, so its id is not used."""
        entries = self.document.entries()
        tabs = [entry for entry in entries if entry["type"] in ("tab", "subflow")]
        if len(tabs) == 1 and not tabs[0].get("env"):
            entries = [entry | {"z": None} for entry in entries if entry is not tabs[0]]
        return {
            "nodes": [self._compact(entry) for entry in entries],
            "selection": list(self.selection),
            "data": list(self.observations),
            "problems": self.describe(self.check(self.document)),
        }

    def edit_open_flow(
        self, nodes: Sequence[Entry] = (), remove: Sequence[str] = (), canvas: str = ""
    ) -> dict[str, Any]:
        """Apply an edit atomically, and return the `problems`.

        Raises:
            FlowError: The edit is malformed, or changes what only a person may change.
        """
        editor = Editor(self.document, self.registry, self.privacy, self.tab)
        edited = editor.apply(nodes, remove)
        for old in self.base.entries():  # an earlier edit may have removed the node
            if old["id"] in edited:
                new = dict(edited.entry(old["id"]))
                _refuse_exposure(old, new, self.registry.get(new["type"]))
        self.document = edited
        return {"problems": self.describe(self.problems())}

    def problems(self) -> list[Problem]:
        """Return the problems that are new, and the errors that remain in edited nodes."""
        old = {entry["id"]: _settings(entry) for entry in self.base}
        edited = {
            entry["id"] for entry in self.document if _settings(entry) != old.get(entry["id"])
        }
        return [
            problem
            for problem in self.check(self.document)
            if problem not in self._earlier_problems
            or (problem.node in edited and problem.severity == "error")
        ]

    def describe(self, problems: Sequence[Problem]) -> list[str]:
        """Return problems as a model reads them. Those of pins and test cases may quote data."""
        lines = []
        for problem in problems:
            is_data = problem.field.partition(".")[0] in PRIVATE_FIELDS
            text = (self.privacy.error if is_data else self.privacy.text)(problem.finding)
            place = ".".join(filter(None, (problem.node or "flow", problem.field)))
            lines.append(f"{problem.severity} in {place}: {text}")
        return lines

    def _compact(self, entry: Entry) -> Entry:
        defaults = self._types.get(entry["type"], {}).get("defaults", {})
        fields = {"id": entry["id"], "type": entry["type"]} | self.privacy.entry(entry)
        return {k: v for k, v in fields.items() if k not in _LAYOUT and v != defaults.get(k)}


def _settings(entry: Mapping[str, Any]) -> Entry:
    return {key: value for key, value in entry.items() if key not in _LAYOUT and key != "wires"}
