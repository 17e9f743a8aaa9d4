"""Parses Python code safely from any thread.

Before Python 3.11.8, all calls of `ast.parse` share one depth counter. If a garbage collection lets
another thread parse meanwhile, the first call raises SystemError (python/cpython#106905).
"""

import ast
from contextlib import suppress
from typing import Literal, overload

_RETRIES = 20


@overload
def parse_python(source: str | bytes, filename: str = ...) -> ast.Module: ...
@overload
def parse_python(source: str, filename: str = ..., *, mode: Literal["eval"]) -> ast.Expression: ...
def parse_python(source: str | bytes, filename: str = "<unknown>", mode: str = "exec") -> ast.AST:
    """Like `ast.parse`, but retry if another thread interferes."""
    for _ in range(_RETRIES):
        with suppress(SystemError):
            return ast.parse(source, filename, mode)  # noqa: TID251 - this is the wrapper
    return ast.parse(source, filename, mode)  # noqa: TID251 - likewise
