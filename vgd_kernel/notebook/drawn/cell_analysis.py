"""Static analysis that finds the expressions of a cell that may modify its flow."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator

from vgd_kernel.model import Registry
from vgd_kernel.notebook.node_methods import type_of

_BUILDING = frozenset(
    {"add", "place", "insert", "connect", "wire", "unwire", "remove", "set", "move", "update"}
    | {"replace", "apply", "restore"}
)
_READ_ONLY = frozenset({"display", "print", "len", "repr", "str", "list"})


class Builders:
    """Tracks the variables of a flow and its nodes through the statements of a cell."""

    def __init__(
        self, registry: Registry, flows: Iterable[str] = (), others: Iterable[str] = ()
    ) -> None:
        """``flows`` are variables that hold the flow, and ``others`` may hold its nodes."""
        self._registry = registry
        self.flows = set(flows)
        self.names = {*self.flows, *others}

    def follow(self, statement: ast.stmt) -> list[ast.expr]:
        """Return the expressions of the next statement that may change the flow or its nodes."""
        expressions = list(self._building(statement))
        match statement:
            case ast.Assign(value=ast.Name() | ast.Subscript() as value) if self._names(value):
                self.names |= stored_names(statement)
                if isinstance(value, ast.Name) and value.id in self.flows:
                    self.flows |= stored_names(statement)
            case _ if expressions:
                self.names |= stored_names(statement)
        return expressions

    def _building(self, statement: ast.stmt) -> Iterator[ast.expr]:
        for node in ast.walk(statement):
            match node:
                case ast.BinOp(op=ast.RShift()) if self._names(node):
                    yield node
                case ast.Call(func=ast.Attribute(value=of, attr=method)) if (
                    method in _BUILDING and self._names(of)
                ):
                    yield node
                case ast.Call() if self._adds_node(node):
                    yield node
                case ast.Call(func=called, args=args, keywords=keywords):
                    by = called.id if isinstance(called, ast.Name) else ""
                    handed = [*args, *(each.value for each in keywords)]
                    if by not in _READ_ONLY and any(map(self._is_name, handed)):
                        yield node

    def _adds_node(self, call: ast.Call) -> bool:
        """Return whether a call is a node method, of the flow or at the end of a chain."""
        if not isinstance(call.func, ast.Attribute):
            return False
        owner = call.func.value
        is_flow = isinstance(owner, ast.Name) and owner.id in self.flows
        while isinstance(owner, ast.Subscript):
            owner = owner.value
        if isinstance(owner, ast.Call):
            is_ours = self._names(owner) and (
                getattr(owner.func, "attr", "") in (*_BUILDING, "gather") or self._adds_node(owner)
            )
        else:
            is_ours = self._is_name(owner) or (isinstance(owner, ast.BinOp) and self._names(owner))
        return is_ours and bool(type_of(self._registry, call.func.attr, chained=not is_flow))

    def _names(self, node: ast.AST) -> bool:
        return any(map(self._is_name, ast.walk(node)))

    def _is_name(self, node: ast.AST) -> bool:
        return isinstance(node, ast.Name) and node.id in self.names


def names_of(tree: ast.AST) -> set[str]:
    """Return the variables that some code reads or sets."""
    return {each.id for each in ast.walk(tree) if isinstance(each, ast.Name)}


def stored_names(statement: ast.stmt) -> set[str]:
    """Return the variables that a statement sets."""
    names = (each for each in ast.walk(statement) if isinstance(each, ast.Name))
    return {each.id for each in names if isinstance(each.ctx, ast.Store)}
