"""Confined code behind a tool, cut down to what may be executed to learn its parameters."""

from __future__ import annotations

import ast
import textwrap

from vgd_kernel.model import Node
from vgd_kernel.model.confinement import Policy

_TYPING = ("Any", "Dict", "List", "Literal", "Optional", "Union")
_TYPES = frozenset({"bool", "dict", "float", "int", "list", "str", *_TYPING})


def declared(node: Node | None, policy: Policy) -> Node | None:
    """Return a node whose functions can be defined in this process without running any code.

    Of confined code only the functions stay, without decorators; of their annotations only plain
    types, and of their defaults only literals.
    """
    if node is None or node.spec.type != "python":
        return node
    raw = node.to_raw()
    if not (policy.confined or raw["sandbox"]):
        return node
    try:
        body = ast.parse(textwrap.dedent(raw["code"])).body
    except SyntaxError:
        return None
    lines = [f"from typing import {', '.join(_TYPING)}"]
    for function in body:
        if isinstance(function, (ast.FunctionDef, ast.AsyncFunctionDef)):
            _strip(function)
            lines.append(ast.unparse(function))
    return node.model_copy(update={"code": "\n".join(lines)})


def _strip(function: ast.FunctionDef | ast.AsyncFunctionDef) -> None:
    function.decorator_list, function.returns = [], None
    vars(function)["type_params"] = []
    arguments = function.args
    arguments.defaults = [_literal(default) for default in arguments.defaults]
    arguments.kw_defaults = [default and _literal(default) for default in arguments.kw_defaults]
    for parameter in ast.iter_child_nodes(arguments):
        if isinstance(parameter, ast.arg) and not _is_type(parameter.annotation):
            parameter.annotation = None


def _literal(default: ast.expr) -> ast.expr:
    if any(isinstance(part, (ast.Call, ast.Name)) for part in ast.walk(default)):
        return ast.Constant(None)
    try:
        ast.literal_eval(default)
    except (ValueError, TypeError):
        return ast.Constant(None)
    return default


def _is_type(annotation: ast.expr | None) -> bool:
    """Tell whether it is made of plain types; a text would be evaluated, but in ``Literal``."""
    match annotation:
        case ast.Name(name):
            return name in _TYPES
        case ast.Constant(None):
            return True
        case ast.Subscript(ast.Name("Literal"), values):
            items = values.elts if isinstance(values, ast.Tuple) else [values]
            return all(isinstance(item, ast.Constant) for item in items)
        case ast.Subscript(left, right) | ast.BinOp(left, ast.BitOr(), right):
            return _is_type(left) and _is_type(right)
        case ast.Tuple(items):
            return all(map(_is_type, items))
    return False


__all__ = ("declared",)
