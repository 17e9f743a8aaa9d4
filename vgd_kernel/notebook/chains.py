"""Tab and Shift+Tab in a chain of node methods, which IPython cannot follow without running it."""

from __future__ import annotations

import ast
import inspect
import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from vgd_kernel.model import Registry, installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.python.syntax import parse_python
from vgd_kernel.notebook.base_flow import BaseFlow
from vgd_kernel.notebook.node_methods import type_of
from vgd_kernel.notebook.node_ref import Gathered, NodeRef

_TOKEN = re.compile(
    r"""#[^\n]*|\"\"\".*?\"\"\"|'''.*?'''|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|\w+|\S""", re.S
)
_GIVE_NODES = ("add", "configure", "gather", "move", "place", "set")


@dataclass(frozen=True, slots=True)
class Receiver:
    """What a method is called on: a flow, or (``is_node``) an output of one of its nodes."""

    registry: Registry
    is_node: bool


def receiver_before(source: str, names: Mapping[str, Any]) -> Receiver | None:
    """Return the flow or node that the source's last expression evaluates to, if any.

    Args:
        source: The cell up to the dot before a method.
        names: The notebook's variables; those that the cell assigns go first.
    """
    start = _expression_start(source)
    try:
        expression = parse_python(f"({source[start:]}\n)", mode="eval").body
    except SyntaxError:
        return None
    return _receiver(expression, source[:start], names)


def expression_method(source: str) -> Any:
    """Return the method of an expression that a source ends in, such as ``col("a").is_in``."""
    from vgd_kernel.notebook.drawn.cell_values import ComputedError, Values

    try:
        code = parse_python(f"({source[_expression_start(source) :]}\n)", mode="eval").body
        method = Values((), lambda _: None).of(code) if isinstance(code, ast.Attribute) else None
    except (AttributeError, ComputedError, FlowError, SyntaxError, TypeError, ValueError):
        return None
    return method if inspect.ismethod(method) else None


def _expression_start(source: str) -> int:
    """Return where the names, dots and brackets at the end of a source begin."""
    tokens = [token for token in _TOKEN.finditer(source) if token[0][0] != "#"]
    start, depth, following = len(source), 0, "."
    for token in reversed(tokens):
        text = token[0]
        if not depth:
            is_adjacent = following == "." or (following in ("(", "[") and token.end() == start)
            is_part = text in (")", "]") or text.isidentifier()
            if not (is_adjacent and is_part) and not (text == "." and following.isidentifier()):
                break
        depth += (text in (")", "]", "}")) - (text in ("(", "[", "{"))
        start, following = token.start(), text
    return start


def _receiver(code: ast.expr, above: str, names: Mapping[str, Any]) -> Receiver | None:
    match code:
        case ast.Name(id=name):
            return _assigned(name, above, names) or _of_value(names.get(name))
        case ast.Call(func=ast.Name(id="Flow") | ast.Attribute(attr="Flow")):
            return Receiver(installed(), is_node=False)
        case ast.Subscript(value=owner) | ast.BinOp(left=owner, op=ast.RShift()):
            before = _receiver(owner, above, names)
            return before and Receiver(before.registry, is_node=True)
        case ast.Call(func=ast.Attribute(value=owner, attr=method)):
            before = _receiver(owner, above, names)
            if before and (method in _GIVE_NODES or node_type(before, method)):
                return Receiver(before.registry, is_node=True)
    return None


def _of_value(value: Any) -> Receiver | None:
    if isinstance(value, NodeRef | Gathered):
        return Receiver(value.flow.registry, is_node=True)
    return Receiver(value.registry, is_node=False) if isinstance(value, BaseFlow) else None


def _assigned(name: str, above: str, names: Mapping[str, Any]) -> Receiver | None:
    """Return what the last assignment to a variable in the cell gives."""
    pattern = rf"^[ \t]*(?:\w+, *)*{re.escape(name)}(?:, *\w+)* *=(?!=)"
    for match in reversed(list(re.finditer(pattern, above, re.M))):
        lines = above[match.end() :].split("\n")
        for count in range(1, len(lines) + 1):
            try:
                code = parse_python("\n".join(lines[:count]).strip(), mode="eval").body
            except SyntaxError:
                continue
            found, live = _receiver(code, above[: match.start()], names), _of_value(names.get(name))
            return live if found and live and live.is_node == found.is_node else found
    return None


def node_type(receiver: Receiver, method: str) -> str | None:
    """Return the type that a method of a flow or node adds; None for any other attribute."""
    return type_of(receiver.registry, method, chained=receiver.is_node)
