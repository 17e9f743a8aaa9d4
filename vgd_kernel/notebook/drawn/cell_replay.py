"""Interprets the statements of a cell that build its flow, without running the cell.

The building calls (node methods, ``add``, ``>>``, …) are replayed on a scratch flow. A computed
argument takes its value from the flow that the cell really built. A cell is understood if the
replay reproduces that flow, and an edited cell is verified if its replay gives the requested flow.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from vgd_kernel.model.builder.signatures import PLACE
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Change, Entry
from vgd_kernel.model.revisions.difference import MISSING, same
from vgd_kernel.notebook.drawn.cell_analysis import Builders, stored_names
from vgd_kernel.notebook.drawn.cell_calls import MethodCall
from vgd_kernel.notebook.drawn.cell_text import CellText
from vgd_kernel.notebook.drawn.cell_values import ComputedError, Values
from vgd_kernel.notebook.node_methods import add_node, signature_in, type_of
from vgd_kernel.notebook.node_ref import Gathered, NodeRef

if TYPE_CHECKING:
    from vgd_kernel.notebook.flow import Flow

NewFlow = Callable[..., "Flow"]
"""Takes a name and optional entries, and returns a flow with the right node types."""

_UNKNOWN = object()
_PLACED = ("id", "type", "x", "y", "z", "wires")
_BUILDING = {"add", "connect", "place", "wire", "unwire", "remove"}
_SETTING = {"set", "move", "remove"}


class UnreadableError(Exception):
    """The cell does something to its flow that is not understood."""


@dataclass(slots=True)
class Computed:
    """The values of the expressions that are not evaluated.

    Attributes:
        code: The flow that the cell built.
        values: The values by expression source. For a node, its type and fields.
        learns: Whether unknown expressions are looked up in ``code``.
    """

    code: Sequence[Entry]
    values: dict[str, Any] = field(default_factory=dict)
    learns: bool = True

    def take(self, expression: ast.expr, value: Any) -> Any:
        """Return an expression's value. ``value`` is the one in the flow that the cell built."""
        text = ast.unparse(expression)
        if self.learns and not same(self.values.setdefault(text, value), value):
            raise UnreadableError(f"{text} has several values")
        if text not in self.values:
            raise UnreadableError(text)
        return self.values[text]


@dataclass(slots=True)
class CellReplay:
    """The result of interpreting a cell.

    Attributes:
        flow: The flow that it builds.
        made: By node ID, the ``add`` or ``place`` call or the `>>` operand that created it.
        calls: By node ID, the node method call that created it.
        wirings: The statements that only add one wire, by (source, port, target).
        last: The index of the last statement that changes the flow.
        variables: The variable of each node ID and output, after that statement.
        variable: The flow's variable, after that statement.
    """

    flow: Flow
    made: dict[str, ast.expr] = field(default_factory=dict)
    calls: dict[str, MethodCall] = field(default_factory=dict)
    wirings: dict[tuple[str, int, str], ast.stmt] = field(default_factory=dict)
    last: int = -1
    variables: Mapping[tuple[str, int], str] = field(default_factory=dict)
    variable: str = ""


def read_cell(text: CellText, name: str, computed: Computed, new_flow: NewFlow) -> CellReplay:
    """Replay the statements of a cell that build the flow with this name.

    Raises:
        UnreadableError: The cell creates no such flow, or uses unsupported code.
    """
    reader = _Reader(name, computed, new_flow)
    try:
        for number, statement in enumerate(text.tree.body):
            reader.interpret(number, statement)
    except (FlowError, TypeError, ValueError, AttributeError) as error:
        raise UnreadableError(str(error)) from error
    if reader.reading is None:
        raise UnreadableError(f"no flow {name}")
    return reader.reading


class _Reader:
    def __init__(self, name: str, computed: Computed, new_flow: NewFlow) -> None:
        self.name = name
        self.computed = computed
        self.new_flow = new_flow
        self.reading: CellReplay | None = None
        self.scope: dict[str, Any] = {}
        self.changes: list[Change] = []
        self.builders = Builders(new_flow(name).registry)
        self.values = Values(self.scope, self.value)
        self.computed_calls = 0
        self.interpreted: list[ast.expr] = []

    def interpret(self, number: int, statement: ast.stmt) -> None:
        self.changes.clear()
        before = self.reading
        targets = stored_names(statement)
        value: Any = _UNKNOWN
        if isinstance(statement, ast.Assign | ast.AnnAssign | ast.Expr) and statement.value:
            value = self.value(statement.value)
        plain = isinstance(statement, ast.Assign) and all(
            isinstance(target, ast.Name) for target in statement.targets
        )
        for target in targets:
            self.scope[target] = value if plain else _UNKNOWN
        match statement:
            case ast.Assign(targets=[ast.Tuple(elts=names)]) if isinstance(value, NodeRef):
                for name, output in zip(names, value, strict=True):
                    if isinstance(name, ast.Name):
                        self.scope[name.id] = output
        if self.reading is not before:
            self.builders.names |= targets
            self.builders.flows |= targets
        if any(each not in self.interpreted for each in self.builders.follow(statement)):
            raise UnreadableError(f"line {statement.lineno} may build something")
        if self.reading is None or (self.reading is before and not self.changes):
            return
        self.reading.last = number
        self._note_names(self.reading)
        if isinstance(statement, ast.Expr) and _is_wiring(statement.value):
            self._note_wiring(self.reading, statement)

    def _note_names(self, reading: CellReplay) -> None:
        nodes = {name: it for name, it in self.scope.items() if isinstance(it, NodeRef)}
        reading.variables = {(it.id, it.port): name for name, it in nodes.items()}
        flows = [name for name, it in self.scope.items() if it is reading.flow]
        reading.variable = flows[-1] if flows else ""

    def _note_wiring(self, reading: CellReplay, statement: ast.stmt) -> None:
        wires = [change for change in self.changes if "wires" in change.after]
        if len(wires) != 1:
            return
        before, after = wires[0].before.get("wires") or [], wires[0].after["wires"]
        for port, targets in enumerate(after):
            for target in targets:
                if port >= len(before) or target not in before[port]:
                    reading.wirings[wires[0].id, port, target] = statement

    def value(self, node: ast.expr) -> Any:
        """Return the flow or node that an expression evaluates to, or `_UNKNOWN`."""
        match node:
            case ast.Name():
                return self.scope.get(node.id, _UNKNOWN)
            case ast.Tuple() | ast.List():
                for item in node.elts:
                    self.value(item)
            case ast.BinOp(left=left, op=ast.RShift(), right=right):
                return self._wire(self.value(left), self.value(right), node)
            case ast.Subscript(value=value, slice=ast.Constant(value=key)):
                of = self.value(value)
                return of[key] if self._is_flow(of) or isinstance(of, NodeRef) else _UNKNOWN
            case ast.Call():
                return self._call(node)
        return _UNKNOWN

    def _is_flow(self, value: Any) -> bool:
        return self.reading is not None and value is self.reading.flow

    def _wire(self, source: Any, target: Any, whole: ast.BinOp) -> Any:
        if not isinstance(source, NodeRef):
            return _UNKNOWN
        self.interpreted.append(whole)
        if not isinstance(target, NodeRef):
            target = self._add(whole.right, [], whole.right)
        return source >> target

    def _call(self, node: ast.Call) -> Any:
        match node.func:
            case ast.Name(id="Flow") | ast.Attribute(attr="Flow"):
                return self._make(node)
            case ast.Attribute(value=value, attr=method):
                of = self.value(value)
                if self._is_flow(of) and method == "add" and len(node.args) == 1:
                    self.interpreted.append(node)
                    return self._add(node.args[0], node.keywords, node)
                if self._is_flow(of) and method == "gather":
                    return of.gather(*self._arguments(node))
                is_node = isinstance(of, NodeRef | Gathered)
                if (is_node or self._is_flow(of)) and self.reading is not None:
                    type = type_of(self.reading.flow.registry, method, chained=is_node)
                    if type is not None:
                        self.interpreted.append(node)
                        return self._add_by_method(type, node, of._outputs() if is_node else ())
                if (self._is_flow(of) and method in _BUILDING) or (
                    isinstance(of, NodeRef) and method in _SETTING
                ):
                    self.interpreted.append(node)
                    result = getattr(of, method)(*self._arguments(node), **_fields(node))
                    if method == "place" and self.reading is not None:
                        self.reading.made[result.id] = node
                    return result
        return _UNKNOWN

    def _arguments(self, node: ast.Call) -> list[Any]:
        values = [self.value(each) for each in node.args]
        pairs = zip(values, node.args, strict=True)
        return [ast.literal_eval(of) if it is _UNKNOWN else it for it, of in pairs]

    def _make(self, node: ast.Call) -> Any:
        names = [*node.args, *(each.value for each in node.keywords if each.arg == "name")]
        if (ast.literal_eval(names[0]) if names else "flow") != self.name:
            return _UNKNOWN
        if len(node.args) > 1 or any(each.arg == "entries" for each in node.keywords):
            raise UnreadableError("the flow begins with entries")
        flow = self.new_flow(self.name)
        flow.observe(self.changes.append)
        self.reading = CellReplay(flow)
        return flow

    def _add(self, like: ast.expr, keywords: Sequence[ast.keyword], written: ast.expr) -> NodeRef:
        assert self.reading is not None
        flow = self.reading.flow
        inner = like.keywords if isinstance(like, ast.Call) and not like.args else []
        fields: dict[str, Any] = {}
        computed: list[ast.keyword] = []
        for each in (*inner, *keywords):
            if each.arg is None:
                raise UnreadableError("fields by **")
            if each in inner and each.arg in _PLACED:
                raise UnreadableError("a place in a config")
            try:
                fields[each.arg] = ast.literal_eval(each.value)
            except ValueError:
                computed.append(each)
        type = str(like.value) if isinstance(like, ast.Constant) else None
        entry = self._made(type)
        if type is None:
            names = {each.arg for each in keywords}
            facts = {"type": entry.get("type")}
            if not inner:
                facts |= {k: v for k, v in entry.items() if k not in (*_PLACED, *names)}
            facts = dict(
                self.computed.take(like.func if isinstance(like, ast.Call) else like, facts)
            )
            type = facts.pop("type")
            fields = facts | fields
        for each in computed:
            assert each.arg is not None
            fields[each.arg] = self.computed.take(each.value, entry.get(each.arg))
        node = flow.add(str(type), **fields)
        self.reading.made[node.id] = written
        return node

    def _add_by_method(self, type: str, code: ast.Call, sources: Sequence[NodeRef]) -> NodeRef:
        assert self.reading is not None
        flow = self.reading.flow
        call = MethodCall(code, signature_in(flow.registry, type))
        args = [self._argument(each) for each in code.args]
        kwargs: dict[str, Any] = {}
        for index, (each, value) in enumerate(zip(code.args, args, strict=True)):
            self._note_argument(call, each, [""] * index + [value], {})
        for keyword in code.keywords:
            value = self._argument(keyword.value)
            if keyword.arg is None and not isinstance(value, dict):
                raise UnreadableError("arguments by **")
            named = {keyword.arg: value} if keyword.arg else value
            self._note_argument(call, keyword, (), named)
            kwargs |= named
        bound = call.signature.bind(args, kwargs)
        arguments = {name: value for name, value in bound.items() if name not in call.computed}
        if call.computed:
            arguments |= self._computed_arguments(call, type, arguments)
        node = add_node(flow, type, arguments, sources)
        self.reading.calls[node.id] = call
        return node

    def _argument(self, code: ast.expr) -> Any:
        if isinstance(code, ast.Starred):
            raise UnreadableError("arguments by *")
        try:
            return self.values.of(code)
        except ComputedError:
            return _UNKNOWN

    @staticmethod
    def _note_argument(
        call: MethodCall, code: ast.expr | ast.keyword, args: Sequence[Any], kwargs: Any
    ) -> None:
        """Note the parameter of an argument: the last of ``args``, or the only one in kwargs."""
        values = [*args[-1:], *kwargs.values()]
        stand_ins = {name: "" if value is None else value for name, value in kwargs.items()}
        *_, name = call.signature.bind([""] * len(args), stand_ins)
        call.arguments.setdefault(name, []).append(code)
        if any(value is _UNKNOWN for value in values):
            call.computed.add(name)

    def _computed_arguments(
        self, call: MethodCall, type: str, known: Mapping[str, Any]
    ) -> dict[str, Any]:
        """Return replacements for computed arguments, taken from the flow that the cell built."""
        assert self.reading is not None
        flow, facts = self.reading.flow, None
        if entry := self._made(type):
            keys = {key for name in call.computed for key in call.keys(name)}
            keys |= entry.keys() - PLACE - {key for name in known for key in call.keys(name)}
            earlier = self.computed.code[: self.computed.code.index(dict(entry))]
            facts = {
                "id": entry["id"],
                "raw": {key: entry[key] for key in keys if key in entry},
                "configs": [e for e in earlier if e["id"] not in flow and e["type"] != "tab"],
            }
        self.computed_calls += 1
        facts = self.computed.take(ast.Constant(self.computed_calls), facts)
        if facts is None:
            raise UnreadableError("a computed node is not in the flow")
        for config in facts["configs"]:
            flow.insert(config)
        written = {key for name in known for key in call.keys(name)}
        written -= {key for name in call.computed for key in call.keys(name)}
        raw = {key: value for key, value in facts["raw"].items() if key not in written}
        defaults = call.signature.defaults
        raw = {k: v for k, v in raw.items() if not same(v, defaults.get(k, MISSING))}
        return {"id": facts["id"], "raw": raw | known.get("raw", {})}

    def _made(self, type: str | None) -> Mapping[str, Any]:
        """Return the entry that the cell created at this point: the next one in order."""
        assert self.reading is not None
        flow = self.reading.flow
        for entry in self.computed.code if self.computed.learns else ():
            if entry["id"] not in flow and entry["type"] != "tab" and type in (None, entry["type"]):
                return entry
        return {}


def _fields(node: ast.Call) -> dict[str, Any]:
    if any(each.arg is None for each in node.keywords):
        raise UnreadableError("fields by **")
    return {str(each.arg): ast.literal_eval(each.value) for each in node.keywords}


def _is_wiring(node: ast.expr) -> bool:
    """Return whether an expression is `one >> other`, both of them nodes that are there."""
    return isinstance(node, ast.BinOp) and not any(
        isinstance(each, ast.Call | ast.BinOp) for each in (node.left, node.right)
    )
