"""Parses the pandas expressions that steps generate, and finds their columns and calls."""

import ast
from collections.abc import Sequence
from functools import lru_cache


@lru_cache(maxsize=512)
def tree_of(code: str) -> ast.expr:
    """Return the syntax tree of an expression. It is shared, so callers must not change it."""
    return ast.parse(code, mode="eval").body


def columns_in(code: str) -> list[str]:
    """Return the columns that an expression takes from a table variable."""
    names = []
    for node in ast.walk(tree_of(code)):
        match node:
            case ast.Subscript(ast.Name(), ast.Constant(str(name))):
                names.append(name)
    return list(dict.fromkeys(names))


def named_arguments(keywords: Sequence[ast.keyword]) -> list[tuple[str, ast.expr]]:
    """Return the keyword arguments of a call, including those in ``**{…}``."""
    pairs: list[tuple[str, ast.expr]] = []
    for keyword in keywords:
        if keyword.arg is None and isinstance(keyword.value, ast.Dict):
            names = (ast.literal_eval(key) for key in keyword.value.keys if key)
            pairs += zip(names, keyword.value.values, strict=True)
        else:
            pairs.append((str(keyword.arg), keyword.value))
    return pairs


def callee(node: ast.AST) -> str:
    """Return the name of the function or method that a node calls; empty if it is no call."""
    match node:
        case ast.Call(ast.Name(name) | ast.Attribute(_, name)):
            return name
    return ""


def calls_in(code: str, *names: str) -> list[ast.Call]:
    """Return the calls of some functions or methods in an expression."""
    calls = (node for node in ast.walk(tree_of(code)) if isinstance(node, ast.Call))
    return [call for call in calls if callee(call) in names]
