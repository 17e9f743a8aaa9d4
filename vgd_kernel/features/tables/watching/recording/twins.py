"""Compiles the watched twin of a function, and finds the function that a call will start.

A function keeps its own code. Only for a call from watched code does the recorder lend it the twin,
which gives the original back as it starts. So libraries, pickles and later cells get the original.
"""

import __future__

import ast
import copy
import functools
import inspect
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from types import CodeType, FunctionType, MethodType
from typing import Any

from vgd_kernel.features.tables.watching.recording import taps
from vgd_kernel.features.tables.watching.recording.rewrite import TAPS, Rewriter, Site
from vgd_kernel.features.tables.watching.recording.sources import Source, Sources, is_library
from vgd_kernel.features.tables.watching.recording.values import codes_in, is_a
from vgd_kernel.features.tables.watching.relations.silence import silenced

_DEFINITIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
_CACHE = type(functools.cache(len))
_MAX_WRAPPERS = 5


@dataclass(frozen=True, slots=True)
class Twin:
    """The rewritten code of a function, and the site of its body."""

    original: CodeType
    code: CodeType
    site: Site


class Twins:
    """The twins of one cell, whose sites last as long as it runs."""

    def __init__(self, sources: Sources, register: Callable[[Site], int]) -> None:
        self._sources, self._register = sources, register
        self._trees: dict[str, ast.Module] = {}
        # Equal code may be in two files, so it is known by its ID, which its entry keeps in use.
        self._twins: dict[int, tuple[CodeType, Twin | None]] = {}

    def clear(self) -> None:
        self._trees.clear()
        self._twins.clear()

    def of(self, code: CodeType) -> Twin | None:
        """Return None for a library's code, and if the source is not that of the loaded code."""
        if id(code) not in self._twins:
            self._twins[id(code)] = code, self._find(code)
        return self._twins[id(code)][1]

    def _find(self, code: CodeType) -> Twin | None:
        if is_library(code.co_filename) or code.co_name == "<lambda>":
            return None
        for source in self._sources.of(code.co_filename):
            # The compiler has warned when it compiled the original.
            with silenced(), suppress(SyntaxError, RecursionError):
                if twin := self._compile(code, source):
                    return twin
        return None

    def _compile(self, code: CodeType, source: Source) -> Twin | None:
        if source.text not in self._trees:
            self._trees[source.text] = ast.parse(source.text)
        tree = self._trees[source.text]
        statement, definition = _definition_of(code, tree)
        if statement is None or definition is None:
            return None
        # A call on an imported name is compiled differently, unless the import was compiled
        # separately, as IPython does with each statement.
        bodies = ([*_imports(tree), statement], [statement])
        body = next((each for each in bodies if _compiled(each, code) == code), None)
        if body is None:
            return None
        unchanged = definition.body
        try:
            definition.body = copy.deepcopy(unchanged)
            site = Rewriter(source, self._register, code.co_qualname).rewrite_function(definition)
            twin = _compiled(body, code)
        finally:
            definition.body = unchanged
        if twin is None or twin.co_freevars != code.co_freevars:
            return None
        constants = (
            taps if type(each) is str and each == TAPS else each for each in twin.co_consts
        )
        return Twin(code, twin.replace(co_consts=tuple(constants)), site)


def _definition_of(
    code: CodeType, tree: ast.Module
) -> tuple[ast.stmt | None, ast.FunctionDef | ast.AsyncFunctionDef | None]:
    """Return the module's statement that defines a function, and the definition in it."""
    for statement in tree.body:
        if _first_line(statement) <= code.co_firstlineno <= (statement.end_lineno or 0):
            for node in ast.walk(statement):
                if isinstance(node, _DEFINITIONS) and _first_line(node) == code.co_firstlineno:
                    return statement, node
    return None, None


def _first_line(node: ast.stmt) -> int:
    first: ast.stmt | ast.expr = next(iter(getattr(node, "decorator_list", ())), node)
    return first.lineno


def _imports(node: ast.AST) -> Iterator[ast.stmt]:
    """Yield the imports of a module's own scope, except those that only set compiler flags."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.Import | ast.ImportFrom):
            if getattr(child, "module", None) != "__future__":
                yield child
        elif not isinstance(child, (*_DEFINITIONS, ast.ClassDef, ast.expr)):
            yield from _imports(child)


def _compiled(body: list[ast.stmt], like: CodeType) -> CodeType | None:
    """Compile some statements, and return the code that has the name and line of another."""
    flags = like.co_flags & __future__.annotations.compiler_flag | ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
    module = compile(ast.Module(body), like.co_filename, "exec", flags, dont_inherit=True)
    key = like.co_qualname, like.co_firstlineno
    return next((x for x in codes_in(module) if (x.co_qualname, x.co_firstlineno) == key), None)


def method_of(owner: Any, name: str, caller: str) -> Any:
    """Look an attribute up without running code. ``caller`` is the function that names it."""
    scope = caller.rpartition(".")[0].rpartition(".")[2]
    if scope and name.startswith("__") and not name.endswith("__"):
        name = f"_{scope.lstrip('_')}{name}"  # a private name of its class
    if type(owner) is not super:
        return inspect.getattr_static(owner, name, None)
    proxy: Any = owner
    classes = iter(getattr(proxy.__self_class__, "__mro__", ()))
    for each in classes:
        if each is proxy.__thisclass__:
            break
    return next((vars(each)[name] for each in classes if name in vars(each)), None)


def function_of(callee: Any) -> FunctionType | None:
    """Return the Python function that a call of an object starts, judging by its type.

    Any other ``__wrapped__`` is not followed: numba, for one, would compile the twin.
    """
    command = getattr(sys.modules.get("click.core"), "Command", ())
    for _ in range(_MAX_WRAPPERS):
        kind = type(callee)
        if kind is FunctionType:
            function: FunctionType = callee
            return function
        if kind is MethodType or kind is staticmethod or kind is classmethod:
            callee = callee.__func__
        elif kind is functools.partial:
            callee = callee.func
        elif kind is _CACHE:
            callee = vars(callee).get("__wrapped__")
        elif is_a(callee, command):
            callee = inspect.getattr_static(callee, "callback", None)
        elif is_a(callee, type):
            callee = inspect.getattr_static(callee, "__init__", None)
        elif type(call := inspect.getattr_static(kind, "__call__", None)) is FunctionType:
            callee = call
        else:
            break
    return None
