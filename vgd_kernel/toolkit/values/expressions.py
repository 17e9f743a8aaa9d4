"""Compiles the Python or JSONata expressions about a message that users type into forms."""

import ast
import builtins
from collections.abc import Callable, Mapping
from typing import Any, Literal

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.message import Message

Language = Literal["python", "jsonata"]

_EXPECTED = "expected a Python expression that uses msg, such as msg.payload > 3."


def compile_expression(
    text: str, language: Language, *, role: str = "expression"
) -> Callable[[Message], Any]:
    """Return a function that evaluates an expression, and raises whatever the expression does.

    In Python, ``msg.payload`` means ``msg["payload"]``, as in function nodes.

    Args:
        role: The term for it in error messages.

    Raises:
        ExpressionError: It has a syntax error or uses an undefined name.
    """
    from vgd_kernel.toolkit.js.jsonata import compile_jsonata

    if language == "jsonata":
        return compile_jsonata(text)
    try:
        tree = ast.parse(text, f"<{role}>", mode="eval")
    except SyntaxError as error:
        raise ExpressionError(f"Invalid {role} {text!r}: {error.msg}; {_EXPECTED}") from None
    unknown = _free_names(tree) - {"msg"} - set(dir(builtins))
    if unknown:
        raise ExpressionError(
            f"The {role} {text!r} uses undefined names: {', '.join(sorted(unknown))}; {_EXPECTED}"
        )
    code = compile(ast.fix_missing_locations(_Properties().visit(tree)), f"<{role}>", "eval")
    return lambda msg: eval(code, {"msg": msg, _PROPERTY: _property})  # noqa: S307 - the author's


def _free_names(tree: ast.AST) -> set[str]:
    nodes = tuple(ast.walk(tree))
    names = [node for node in nodes if isinstance(node, ast.Name)]
    bound = {node.id for node in names if isinstance(node.ctx, ast.Store)}
    bound.update(node.arg for node in nodes if isinstance(node, ast.arg))
    return {node.id for node in names} - bound


_PROPERTY = " property"
"""A name that no author can write."""


class _Properties(ast.NodeTransformer):
    """Replaces every ``value.name`` with a call of `_property`."""

    def visit_Attribute(self, node: ast.Attribute) -> ast.expr:
        self.generic_visit(node)
        reader = ast.Name(_PROPERTY, ast.Load())
        return ast.copy_location(ast.Call(reader, [node.value, ast.Constant(node.attr)], []), node)


def _property(value: Any, name: str) -> Any:
    """Return the value of a key, or else the attribute of that name, such as a method."""
    if isinstance(value, Mapping) and name in value:
        return value[name]
    return getattr(value, name)
