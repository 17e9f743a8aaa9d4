"""Imports that a node cannot do without, and what to say when one fails."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from functools import lru_cache

from vgd_kernel.model.python_syntax import parse_python

_NOT_FOUND = re.compile(r"ModuleNotFoundError: No module named '(\w+)'")
_MAY_PROVIDE = re.compile(r"\b(sys|site|pip|importlib)\b")


def missing_module(error: str) -> str:
    """Return the top-level module that an error is about; empty for other errors."""
    return match[1] if (match := _NOT_FOUND.search(error)) else ""


def with_import_advice(cause: str) -> str:
    """Return the cause of a fault, with the remedy if a module is missing."""
    if not missing_module(cause):
        return cause
    return (
        f"{cause.rstrip('.')}. Declare its package, or your own file, in a python environment "
        'node: flow.python_environment(packages=["NAME"]).'
    )


@lru_cache(1024)
def certain_imports(source: str) -> tuple[str, ...]:
    """Return the top-level modules that a node's code imports for every message.

    An import in a ``try``, ``if`` or ``with`` block, or after a possible ``return``, is optional.
    """
    try:
        body = parse_python(source).body
    except (SyntaxError, ValueError):
        return ()
    return tuple(name.partition(".")[0] for name in _leading_imports(body))


def may_provide_modules(source: str) -> bool:
    """Return whether code may change what can be imported."""
    return _MAY_PROVIDE.search(source) is not None


def _leading_imports(body: list[ast.stmt]) -> Iterator[str]:
    for statement in body:
        match statement:
            case ast.Import(names=aliases):
                yield from (alias.name for alias in aliases)
            case ast.ImportFrom(module=str(module), level=0):
                yield module
            case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
                if statement.name == "handle":
                    yield from _leading_imports(statement.body)
            case _ if any(isinstance(node, ast.Return) for node in ast.walk(statement)):
                return
