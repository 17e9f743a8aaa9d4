"""Recognizes and calls the user's functions that take a table instead of a message."""

from __future__ import annotations

import ast
from collections.abc import Awaitable, Callable, Mapping
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Protocol

from vgd_kernel.model.errors import ExpressionError

if TYPE_CHECKING:
    from vgd_kernel.model.context import Context
    from vgd_kernel.model.node import Receive

HANDLE = "handle"
"""Name of the function that module-style code defines."""

TableCall = Callable[..., Awaitable[Any]]
"""Calls the user's function, wherever it runs, with DataFrames by position or by keyword.

It returns the function's table.
"""

_DATAFRAME_NAMES = ("DataFrame", "pd.DataFrame", "pandas.DataFrame", "pandas.core.frame.DataFrame")


class TableFunctions(Protocol):
    """Runs a function as a table step. The tables feature provides this service."""

    def handler(self, ctx: Context, call: TableCall) -> Receive:
        """Return a handler that replaces the table in a message with the function's result."""


def handle_of(tree: ast.Module) -> ast.FunctionDef | ast.AsyncFunctionDef | None:
    """Return the definition of ``handle`` in a module, or None if the code is a function body."""
    for statement in reversed(tree.body):
        if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef):  # noqa: SIM102 - narrows
            if statement.name == HANDLE:
                return statement
    return None


@lru_cache(1024)
def first_parameter(source: str) -> str | None:
    """Return the name of the parameter of ``handle`` that gets the first positional argument.

    It is empty if there is none, and None if the code does not tell, as with ``*args``.
    """
    try:
        handle = handle_of(ast.parse(source))
    except SyntaxError, ValueError:
        return None
    if handle is None or handle.args.posonlyargs:
        return None
    if handle.args.args:
        return handle.args.args[0].arg
    return None if handle.args.vararg else ""


@lru_cache(1024)
def takes_table(source: str) -> bool:
    """Return whether ``handle`` declares its first parameter as a pandas DataFrame.

    Code that names ``"payload"`` unwraps the message itself, whatever its annotation says, so it
    still gets the message.
    """
    if "DataFrame" not in source:
        return False
    try:
        tree = ast.parse(source)
    except SyntaxError, ValueError:
        return False
    handle = handle_of(tree)
    parameters = [*handle.args.posonlyargs, *handle.args.args] if handle else []
    if not parameters or (annotation := parameters[0].annotation) is None:
        return False
    if any(isinstance(each, ast.Constant) and each.value == "payload" for each in ast.walk(tree)):
        return False
    text = annotation.value if isinstance(annotation, ast.Constant) else ast.unparse(annotation)
    root, dot, rest = str(text).strip().partition(".")
    return _imported_names(tree).get(root, root) + dot + rest in _DATAFRAME_NAMES


def _imported_names(tree: ast.Module) -> dict[str, str]:
    """Return the full name of everything that a module imports, by its local name."""
    names = {}
    for statement in ast.walk(tree):
        if isinstance(statement, ast.Import | ast.ImportFrom):
            prefix = f"{statement.module}." if isinstance(statement, ast.ImportFrom) else ""
            for alias in statement.names:
                names[alias.asname or alias.name] = prefix + alias.name
    return names


def checked_table(result: Any) -> Any:
    """Return the result of a table function; a Series becomes a table with one column.

    Raises:
        ExpressionError: The result is not a table.
    """
    kind = type(result)
    if hasattr(kind, "to_frame"):
        result = result.to_frame()
    if hasattr(type(result), "columns"):  # pandas, polars and Arrow
        return result
    if result is None:
        raise ExpressionError(
            "The function returned None instead of a table. End it with a return statement, such "
            "as `return df`, and do not return the result of a call with inplace=True."
        )
    raise ExpressionError(
        f"The function returned a value of type {kind.__name__} instead of a table. Return a "
        "DataFrame. To send other values, use a python node with a function of the message."
    )


def raise_if_table_was_expected(error: AttributeError | KeyError, msg: Mapping[str, Any]) -> None:
    """Explain the error of a function that used its message as if it were the table in it.

    Raises:
        ExpressionError: That is the cause. The original error is its ``__cause__``.
    """
    if not _expected_table(error, msg):
        return
    raise ExpressionError(
        f"{type(error).__name__}: {error}. The function received a message, and the table is in "
        'msg["payload"]. To receive the table itself, use pipe(function) instead of '
        "python(function), or a pipe node on the canvas."
    ) from error


def _expected_table(error: AttributeError | KeyError, msg: Mapping[str, Any]) -> bool:
    payload = msg.get("payload")
    columns = _columns_of(payload)
    if columns is None:
        return False
    if isinstance(error, AttributeError):
        is_message = isinstance(error.obj, dict) and error.obj.get("payload") is payload
        name = error.name or ""
        return is_message and name not in msg and (name in columns or _is_dataframe_member(name))
    key = error.args[0] if error.args else None
    if not isinstance(key, str) or key in msg or key not in columns:
        return False
    # A KeyError does not name its mapping, so exclude those that pandas and other libraries raise.
    innermost = error.__traceback__
    while innermost is not None and innermost.tb_next is not None:
        innermost = innermost.tb_next
    variables = innermost.tb_frame.f_locals.values() if innermost else ()
    return any(isinstance(each, dict) and each.get("payload") is payload for each in variables)


def _columns_of(payload: Any) -> list[Any] | None:
    """Return the column names of a DataFrame or a list of rows, and None for other values."""
    if hasattr(type(payload), "itertuples"):
        return list(payload.columns)
    if isinstance(payload, list) and payload and all(isinstance(row, dict) for row in payload):
        return list(payload[0])
    return None


def _is_dataframe_member(name: str) -> bool:
    try:
        import pandas as pd
    except ImportError:  # a small installation
        return False
    return hasattr(pd.DataFrame, name)
