"""Builds the flow that a notebook's text describes, without running the user's code.

Chain statements are interpreted, with recorded values for what cannot be evaluated. Opaque
statements repeat their recorded calls. Both use the real building methods on a scratch flow, so
IDs, positions and shared config nodes come out as in a new kernel.
"""

from __future__ import annotations

import ast
import copy
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache, cached_property
from typing import TYPE_CHECKING, Any, NamedTuple

from vgd_kernel.model import Registry
from vgd_kernel.model.document.wiring import wires_of
from vgd_kernel.model.errors import UnknownNodeError
from vgd_kernel.model.flow import Change, Entry, FlowDocument
from vgd_kernel.notebook.cells.argument_values import (
    EVALUATION_ERRORS,
    ComputedError,
    Values,
    key_of,
)
from vgd_kernel.notebook.cells.call_locations import GATHERING, receiver_of
from vgd_kernel.notebook.cells.comparison import (
    Renaming,
    Wire,
    changed_keys,
    is_config,
    settings,
    written_fields,
)
from vgd_kernel.notebook.cells.recorder import UNKNOWN, Call, Data, fields_of
from vgd_kernel.notebook.cells.text import CellText
from vgd_kernel.notebook.node_methods import add_node, signature_in, with_waiting
from vgd_kernel.notebook.node_ref import Gathered, NodeLike, NodeRef
from vgd_kernel.toolkit.builder.signatures import OPTIONS

if TYPE_CHECKING:
    from vgd_kernel.notebook.flow import Flow
else:
    Flow = FlowDocument  # `Flow` imports this module, so a draft brings the real class

Output = tuple[str, int]
"""A node's live ID and a port."""

_TAKE_IDS = ("wire", "unwire", "update", "remove", "group")


class ReplayError(Exception):
    """The code would fail in a new kernel, or its effect is unknown."""

    def __init__(self, message: str, cell_id: str = "", calls: Sequence[Call] = ()) -> None:
        super().__init__(message)
        self.cell_id, self.calls = cell_id, calls


@dataclass(frozen=True, slots=True)
class Draft:
    """A version of a notebook's code. Together with the recorded calls, it determines a flow.

    Attributes:
        flow_class: `Flow`.
        variable: Its variable; empty if it has none.
        texts: The code cells by ID, in order.
        tab: The live ID of the tab that the first node makes.
        rebound: For a deleted node, the output that its variable holds instead.
        edited: Recorded calls as they would be now, after a variable, function or file changed.
    """

    flow_class: type[Flow]
    name: str
    registry: Registry
    variable: str
    texts: Mapping[str, CellText]
    tab: str = ""
    rebound: Mapping[str, Output] = field(default_factory=dict)
    edited: Mapping[Call, Call] = field(default_factory=dict)


class Statement(NamedTuple):
    """A top-level statement, with the nodes that variables hold before it."""

    number: int
    cell: str
    text: CellText
    code: ast.stmt
    scope: Mapping[str, Any]


@dataclass(slots=True, eq=False)
class Step:
    """A replayed call.

    Attributes:
        call: Its mark.
        code: The call in the text; None in an opaque statement.
        node: The live ID of the entry that it returned or changed.
        before: That entry before the call, with fresh IDs.
        after: That entry after the call.
        changes: What it did, with fresh IDs.
    """

    call: Call
    statement: Statement
    code: ast.Call | ast.BinOp | None
    node: str = ""
    before: Mapping[str, Any] | None = None
    after: Mapping[str, Any] | None = None
    changes: list[Change] = field(default_factory=list)


def with_cached_types(registry: Registry) -> Registry:
    """Return a registry that looks for each type only once, instead of checking its folders."""
    cached = copy.copy(registry)
    vars(cached)["get"] = cache(registry.get)
    return cached


class _RecordedVariables:
    def bind(self, value: Any) -> str:
        if not isinstance(value, Data):
            raise ComputedError
        return value.variable


class _Scratch(Flow):
    """A mixin for a flow that belongs to no cell, and takes recorded functions and data."""

    _is_recorded = False
    _variables: Any = _RecordedVariables()

    def take_edits(self) -> None:
        """Do nothing, because it has no canvas."""

    def adopt_entry(self, entry: Entry) -> None:
        """Add an entry that another scratch flow has checked, without copying it."""
        change = Change("add", entry["id"], {}, entry)
        self._vacancies.note(change)
        self._entries[entry["id"]] = entry
        for observer in self._observers:
            observer(change)

    def _raw(self, node: NodeLike | object, config: Mapping[str, Any]) -> dict[str, Any]:
        if (fields := fields_of(node)) is not None:
            return super()._raw(self.registry.builtin_name("python"), {**fields, **config})
        return super()._raw(node, config)


@cache
def _scratch_class(flow_class: Any) -> Any:
    return type("Scratch", (_Scratch, flow_class), {})


def scratch_flow(draft: Draft) -> _Scratch:
    """Return an empty flow for trying out a draft's code."""
    flow: _Scratch = _scratch_class(draft.flow_class)(draft.name, registry=draft.registry)
    return flow


class Replay(Values):
    """The flow that a draft builds, and which code made what.

    Attributes:
        flow: The flow, with fresh IDs.
        fresh: The fresh ID of each live ID, also of nodes that the code removes again.
        live: The reverse.
        statements: All statements of all cells.
        steps: The calls in the order of their execution.
        makers: The step that adds each entry.
        outputs: What the expressions in chain statements give: a node, gathered nodes or the flow.
        keys: The node that each ``flow["key"]`` means.
        wrong_keys: The keys that no longer name the node that was meant, each with one that does.

    Raises:
        ReplayError: The code fails.
    """

    def __init__(
        self, draft: Draft, earlier: Replay | None = None, meant: Mapping[str, str] | None = None
    ) -> None:
        """Replay a draft.

        Args:
            earlier: The replay before an edit. Calls that have the same arguments take their
                fields from it, which is much faster, but leaves the positions wrong; see `placed`.
            meant: The `keys` before an edit, which may have changed names and IDs.
        """
        super().__init__({})
        self.draft, self._meant = draft, meant or {}
        self._reusable = earlier._made if earlier else {}
        self._made: dict[Call, tuple[str, Mapping[str, Any]]] = {}
        self.flow = scratch_flow(draft)
        self.fresh: dict[str, str] = {}
        self.live: dict[str, str] = {}
        self.statements: list[Statement] = []
        self.steps: list[Step] = []
        self.makers: dict[str, Step] = {}
        self.outputs: dict[ast.AST, Any] = {}
        self.keys: dict[str, str] = {}
        self.wrong_keys: list[tuple[Statement, ast.expr, str]] = []
        self.scope: dict[str, Any] = {}
        self._changes: list[Change] = []
        self._failure: ReplayError | None = None
        self.flow.observe(self._changes.append)
        for cell, text in draft.texts.items():
            for code, stored in zip(text.body, text.stores, strict=True):
                statement = Statement(len(self.statements), cell, text, code, self.scope)
                self.statements.append(statement)
                self._run(statement, stored)

    # Statements

    def _run(self, statement: Statement, stored: set[str]) -> None:
        text, code, count = statement.text, statement.code, len(self.steps)
        value, marks = UNKNOWN, text.marks_in(code)
        self._share_nodes([each for each in marks if isinstance(each, Call)])
        try:
            for call in text.calls_of(code):
                self._repeat(call)
            expression = getattr(code, "value", None)
            if expression and not text.calls_of(code) and (marks or self._is_alias(code)):
                self.known = {}
                value = self.of(expression)
            if stored:
                self.scope = {k: v for k, v in self.scope.items() if k not in stored}
                self.scope |= _assigned(code, value)
        except (*EVALUATION_ERRORS, RecursionError) as error:
            calls = text.calls_of(code) or [each for each in marks if isinstance(each, Call)]
            failure = ReplayError(str(error) or "A value is unknown.", statement.cell, calls)
            if any(each.method != "[]" for each in calls):
                raise failure from error
            self._failure = failure  # it only looks at a node, which matters if more is built
        if self._failure and any(step.changes for step in self.steps[count:]):
            raise self._failure

    def _share_nodes(self, calls: Sequence[Call]) -> None:
        """Share node variables set by an ``if`` or loop among a chain's calls; any may be first."""
        values = (item for call in calls for item in call.known.items())
        if nodes := {k: v for k, v in values if isinstance(v, NodeRef) and k not in self.scope}:
            for call in calls:
                call.known = {**call.known, **nodes}

    def _is_alias(self, statement: ast.stmt) -> bool:
        value = statement.value if isinstance(statement, ast.Assign | ast.Expr) else None
        while isinstance(value, ast.Subscript) and isinstance(value.slice, ast.Constant):
            value = value.value
        if isinstance(value, ast.Call) and getattr(value.func, "attr", "") in GATHERING:
            names = [getattr(each, "id", "") for each in value.args]
            return bool(names) and all(name in self.scope for name in names)
        is_lookup = value is not getattr(statement, "value", None) and bool(self.steps)
        return isinstance(value, ast.Name) and (
            value.id in self.scope or (value.id == self.draft.variable and is_lookup)
        )

    def of(self, code: ast.expr) -> Any:
        """Return the value of an expression, and carry out its building calls."""
        if type(code) is ast.Constant:
            return code.value
        value = self._building(code)
        if value is UNKNOWN:
            value = super().of(code)
            if isinstance(code, ast.Name | ast.Subscript | ast.Attribute | ast.Call | ast.IfExp):
                value = self._ours(value)
        if isinstance(value, NodeRef | Gathered | Flow):
            self.outputs[code] = value
        return value

    def _building(self, code: ast.expr) -> Any:
        match code:
            case ast.Name(id=name) if name in self.scope:
                return self.scope[name]
            case ast.Name(id=name) if name == self.draft.variable:
                return self.flow
            case ast.Call() | ast.BinOp() if call := self.statements[-1].text.call_at(code):
                return self._interpret(code, call)
            case ast.Call(func=ast.Attribute(value=owner, attr=name), args=args) if (
                name in GATHERING
            ):
                if self._try(owner) is self.flow and key_of(code) not in self.known:
                    return getattr(self.flow, name)(*self.items(args))
            case ast.Subscript(value=owner, slice=key):
                if isinstance(value := self._try(owner), NodeRef):
                    return value[self.of(key)]
                if value is self.flow:
                    return self._look_up(key)
        return UNKNOWN

    def _try(self, code: ast.expr) -> Any:
        if self.statements[-1].text.marks_in(code):
            return self.of(code)
        try:
            return self.of(code)
        except ComputedError:
            return UNKNOWN

    def _look_up(self, code: ast.expr) -> NodeRef:
        key = self.of(code)
        try:
            node = self._invoke(Call("[]"), None, self.flow, [key], {})
        except UnknownNodeError:
            if self._meant.get(key) not in self.fresh:
                raise
            node = None
        meant = self.fresh.get(self._meant.get(key, ""))  # the lookup may have created the tab
        if self._meant.get(key) and (node is None or node.id != meant):
            if meant is None or not isinstance(code, ast.Constant):
                raise UnknownNodeError(f'"{key}" would name another node')
            self.wrong_keys.append((self.statements[-1], code, self.key(self.live[meant])))
            node = NodeRef(self.flow, meant)
        id = self.live[node.id]
        self.keys[key] = id if self.keys.get(key, id) == id else ""
        return node  # type: ignore[no-any-return]  # it is a NodeRef

    def key(self, id: str) -> str:
        """Return the key by which ``flow[key]`` finds an entry: its name if that is unique."""
        entry = self.flow.entry(self.fresh[id])
        name = entry.get("name")
        bearers = [e for e in self.flow if name in (e["id"], e.get("name"), e.get("label"))]
        return str(name if name and isinstance(name, str) and bearers == [entry] else entry["id"])

    # Calls

    def _interpret(self, code: ast.Call | ast.BinOp, call: Call) -> Any:
        outer, self.known = self.known, self.draft.edited.get(call, call).known
        receiver = self.of(receiver_of(code))
        if isinstance(code, ast.BinOp):
            args, kwargs = [self.of(code.right)], {}
        else:
            args, kwargs = self.items(code.args), self.keywords(code.keywords)
        self.known = outer
        return self._invoke(call, code, receiver, args, kwargs)

    def _repeat(self, mark: Call) -> None:
        call = self.draft.edited.get(mark, mark)
        args, kwargs = self._ours(call.args), self._ours(call.kwargs)
        if call.method in _TAKE_IDS and isinstance(call.receiver, FlowDocument):
            args = [self.fresh.get(each, each) if isinstance(each, str) else each for each in args]
        if call.method == "[]" and call.args[0] == call.node and call.node in self.fresh:
            args = [self.fresh[call.node]]  # it may be computed, as node.id
        result = self._invoke(mark, None, self._ours(call.receiver), args, kwargs)
        if call.method == "[]" and self.live[result.id] != call.node:
            raise UnknownNodeError(f'"{call.args[0]}" would name another node')

    def _ours(self, value: Any) -> Any:
        """Return a recorded value with the nodes of the scratch flow instead of the live ones."""
        if isinstance(value, NodeRef) and value.flow is not self.flow:
            id, port = value.id, value.port
            while id not in self.fresh and id in self.draft.rebound:
                id, port = self.draft.rebound[id]
            return NodeRef(self.flow, self.fresh[id], port)
        if isinstance(value, Gathered):
            return Gathered(self.flow, self._ours(value._outputs()), value._waits)
        if type(value) in (list, tuple):
            return type(value)(map(self._ours, value))
        if type(value) is dict:
            return {key: self._ours(item) for key, item in value.items()}
        return self.flow if isinstance(value, Flow) else value

    def _invoke(
        self,
        mark: Call,
        code: ast.Call | ast.BinOp | None,
        receiver: Any,
        args: Sequence[Any],
        kwargs: Mapping[str, Any],
    ) -> Any:
        call, step = self.draft.edited.get(mark, mark), Step(mark, self.statements[-1], code)
        subject = receiver.id if isinstance(receiver, NodeRef) and not call.type else ""
        if call.method in ("update", "remove") and not subject:
            subject = getattr(args[0], "id", args[0])
        before = self.flow.entry(subject) if subject else None
        result = None
        if call.is_literal:
            self._apply(call.changes)
        elif call.type:
            result = self._add(call, receiver, args, kwargs)
        elif call.method != "Flow":
            name = {">>": "__rshift__", "[]": "__getitem__"}.get(call.method, call.method)
            result = getattr(receiver, name)(*args, **kwargs)
        step.changes, self._changes[:] = list(self._changes), []
        id = result if isinstance(result, str) else getattr(result, "id", subject)
        self._identify(step, call, id)
        step.node, step.before = self.live.get(id, ""), before if id == subject else None
        step.after = self.flow.entry(id) if id in self.flow else None
        if step.changes or call.method != "[]":
            self.steps.append(step)
        return result

    def _add(
        self, call: Call, receiver: Any, args: Sequence[Any], kwargs: Mapping[str, Any]
    ) -> NodeRef:
        """Carry out a node method."""
        flow, signature = self.flow, signature_in(self.flow.registry, call.type, call.method)
        sources: Sequence[NodeRef] = () if receiver is flow else receiver._outputs()
        waits = receiver is not flow and receiver._waits
        key, (earlier, entry) = repr((args, kwargs, waits)), self._reusable.get(call, ("", {}))
        if key == earlier and len(sources) == 1 and sources[0].entry.get("z") == entry["z"]:
            id = flow._free_id(str(entry.get("name") or signature.cls.spec.type))
            flow.adopt_entry({**entry, "id": id})
            flow.connect(sources[0], node := NodeRef(flow, id))
            self._made[call] = key, entry
            return node
        arguments = signature.bind(args, kwargs)
        if waits:
            arguments = with_waiting(signature, arguments)
        node = add_node(flow, call.type, arguments, sources, call.method)
        kinds = {signature.parameters[n].refers_to for n in arguments if n in signature.parameters}
        if (
            "z" in node.entry
            and len(sources) < 2  # it may list them
            and kinds <= {"", "function"}
            and not arguments.keys() & OPTIONS.keys()
        ):
            self._made[call] = key, node.entry
        return node

    def _identify(self, step: Step, call: Call, result: str) -> None:
        """Give the entries that a step has added their live IDs."""
        if call.method == "replace":
            self.fresh = {entry["id"]: entry["id"] for entry in self.flow}
            self.live, self.makers = dict(self.fresh), dict.fromkeys(self.fresh, step)
            return
        for change in step.changes:
            if change.kind != "add":
                continue
            if call.is_literal:
                id = change.id
            elif change.id == result:
                id = call.node
            else:
                id = ""
            id = id or self._implied(call, change.after)
            self.fresh[id], self.live[change.id], self.makers[id] = change.id, id, step

    def _implied(self, call: Call, entry: Mapping[str, Any]) -> str:
        """Return the live ID of an entry that an argument describes, such as a config node."""
        if entry["type"] == "tab" and self.draft.tab:
            return self.draft.tab
        ids = [
            change.id
            for change in call.changes
            if change.kind == "add" and change.after["type"] == entry["type"]
        ]
        id = next((id for id in ids if id not in self.fresh and id != call.node), entry["id"])
        while id in self.fresh:
            id += "-"
        return str(id)

    def _apply(self, changes: Sequence[Change]) -> None:
        """Repeat recorded changes. Wires that they did not touch stay."""
        for change in changes:
            id = self.fresh.get(change.id, change.id)
            if change.kind == "remove":
                self.flow.remove(id)
                continue
            renaming = Renaming(self.fresh, (), self.flow.registry)
            if change.kind == "add":
                self.flow.insert(renaming(change.after) | {"id": change.id})
                continue
            old, new = (
                renaming(side, self.flow.entry(id)["type"])
                for side in (change.before, change.after)
            )
            for port, target in set(wires_of(old)) - set(wires_of(new)):
                self.flow.unwire(id, target, port=port)
            for port, target in (wire for wire in wires_of(new) if wire not in set(wires_of(old))):
                self.flow.wire(id, target, port=port)
            new.pop("wires", None)
            self.flow.update(id, new, remove=old.keys() - new.keys() - {"wires"})

    # Results

    @cached_property
    def entries(self) -> dict[str, Entry]:
        """The entries by live ID. They have fresh IDs in them."""
        return {self.live[id]: entry for id, entry in self.flow.by_id().items()}

    @cached_property
    def placed(self) -> dict[str, Entry]:
        """The `entries` at the positions that the code gives them."""
        return Replay(self.draft).entries if self._reusable else self.entries

    @cached_property
    def to_live(self) -> Renaming:
        """Replaces fresh IDs with live ones."""
        configs = {entry["id"] for entry in self.flow if is_config(entry)}
        return Renaming(self.live, configs, self.flow.registry)

    @cached_property
    def to_fresh(self) -> Renaming:
        """Replaces live IDs with fresh ones."""
        configs = {id for id, entry in self.entries.items() if is_config(entry)}
        return Renaming(self.fresh, configs, self.flow.registry)

    def differing_keys(self, entry: Mapping[str, Any]) -> list[str]:
        """Return the fields in which an entry with live IDs differs from what the code builds."""
        built = settings(self.entries.get(entry["id"], {}))
        return changed_keys(built, settings(self.to_fresh(written_fields(entry))))

    def output(self, code: ast.AST) -> Output | None:
        """Return the node output that an expression evaluates to, or None."""
        value = self.outputs.get(code)
        return (self.live[value.id], value.port) if isinstance(value, NodeRef) else None

    def wires_by(self, step: Step, *, removed: bool = False) -> Iterator[Wire]:
        """Yield the wires that a step adds, or removes."""
        for source, port, target in wires_changed(step.changes, removed=removed):
            yield self.live[source], port, self.live.get(target, target)

    def is_faithful(self, step: Step) -> bool:
        """Return whether a replayed step had the same effect as its recorded call."""
        if step.call.is_literal or step.call.method == "replace":
            return True

        def effect(changes: Sequence[Change]) -> list[Any]:
            fields = [(c.id, settings(c.after)) for c in changes if c.after.get("type") != "tab"]
            return [[each for each in fields if each[1]], sorted(wires_changed(changes))]

        return effect(self.live_changes(step)) == effect(step.call.changes)

    def live_changes(self, step: Step) -> list[Change]:
        changes = []
        for each in step.changes:
            id = self.live.get(each.id, each.id)
            entry = self.entries.get(id) or each.after or each.before
            sides = (
                self.to_live(side, entry.get("type", "?")) for side in (each.before, each.after)
            )
            changes.append(Change(each.kind, id, *sides, each.index))  # type: ignore[call-arg, arg-type]  # two sides
        return changes


def wires_changed(changes: Sequence[Change], *, removed: bool = False) -> Iterator[Wire]:
    """Yield the wires that some changes add, or remove."""
    for change in changes:
        old, new = (change.after, change.before) if removed else (change.before, change.after)
        if "wires" in new:
            before = set(wires_of(old))
            yield from ((change.id, *wire) for wire in wires_of(new) if wire not in before)


def _assigned(statement: ast.stmt, value: Any) -> dict[str, Any]:
    """Return the variables to which a statement assigns nodes."""
    if not isinstance(value, NodeRef | Gathered):
        return {}
    names: dict[str, Any] = {}
    targets = getattr(statement, "targets", None) or [getattr(statement, "target", None)]
    for target in targets:
        if isinstance(target, ast.Name):
            names[target.id] = value
        elif isinstance(target, ast.Tuple | ast.List) and not any(
            isinstance(each, ast.Starred) for each in target.elts
        ):
            outputs: Any = value  # unpacking succeeds or fails as it does in the cell
            pairs = zip(target.elts, outputs, strict=True)
            names |= {each.id: output for each, output in pairs if isinstance(each, ast.Name)}
    return names
