"""Updates the source of a function or class with what has changed since its statement ran."""

from __future__ import annotations

import ast
import contextlib
import inspect
import math
from collections.abc import Iterator
from types import FunctionType
from typing import Any

from vgd_kernel.model.python.syntax import parse_python

_PLAIN = (type(None), bool, int, str)


def with_live_defaults(source: str, function: FunctionType) -> str:
    """Return source in which a default is its value if its variable has changed since.

    Raises:
        ValueError: That value has no literal form. The message is the parameter's name.
    """
    arguments = getattr(parse_python(source).body[0], "args", None)
    if arguments is None:
        return source
    positional = [*arguments.posonlyargs, *arguments.args][::-1]
    codes = [
        *zip(arguments.kwonlyargs[::-1], arguments.kw_defaults[::-1], strict=True),
        *zip(positional, arguments.defaults[::-1], strict=False),
    ]
    parameters, lines = inspect.signature(function).parameters, source.encode().splitlines(True)
    for argument, code in codes:  # from the end, so that the other positions stay valid
        value = getattr(parameters.get(argument.arg), "default", inspect.Parameter.empty)
        if code is None or value is inspect.Parameter.empty or not _differs(code, value, function):
            continue
        if not _is_literal(value):
            raise ValueError(argument.arg)
        first, last = code.lineno - 1, code.end_lineno - 1
        text = lines[first][: code.col_offset] + repr(value).encode()
        lines[first : last + 1] = [text + lines[last][code.end_col_offset :]]
    return b"".join(lines).decode()


def _differs(code: ast.expr, value: Any, function: FunctionType) -> bool:
    """Return whether an expression without calls now has another value, or none."""
    kinds = {type(each) for each in ast.walk(code)}
    if ast.Name not in kinds or kinds & {ast.Call, ast.Lambda, ast.NamedExpr}:
        return False
    names = function.__globals__ | dict(inspect.getclosurevars(function).nonlocals)
    try:
        now = eval(ast.unparse(code), names)  # noqa: S307 - the user's own code
    except Exception:  # noqa: BLE001 - such as the variable of an enclosing function
        return True
    if _is_literal(value) and _is_literal(now):
        return repr(now) != repr(value)
    return isinstance(code, ast.Name) and now is not value


def later_assignments(source: str, value: Any) -> Iterator[tuple[str, Any]]:
    """Yield the plain attributes that the source does not give, with their values."""
    definition = parse_python(source).body[0]
    if type(value) not in (type, FunctionType):
        return
    written: dict[str, ast.expr | None] = {}
    for statement in definition.body if isinstance(definition, ast.ClassDef) else ():
        if isinstance(statement, ast.Assign | ast.AnnAssign):
            targets = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
            written |= dict.fromkeys(map(ast.unparse, targets), statement.value)
    for name, now in vars(value).items():
        if name.startswith("_") or not name.isidentifier() or not _is_literal(now):
            continue
        with contextlib.suppress(ValueError):  # it is computed, as from the environment
            if repr(ast.literal_eval(written.get(name) or "...")) != repr(now):
                yield name, now


def _is_literal(value: Any) -> bool:
    if type(value) is dict:
        return all(map(_is_literal, value.items()))
    if type(value) in (list, tuple):
        return all(map(_is_literal, value))
    return math.isfinite(value) if type(value) is float else type(value) in _PLAIN
