"""Finds the paths and imports in code, and explains missing modules."""

import ast
import re
from collections.abc import Iterator
from functools import lru_cache

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.toolkit.runtime.folders import Access, Input

_PATH = re.compile(r"(?!.*://)[^\0\n]{0,200}(?:\w/[^\0\n]{0,200}|\w\.[A-Za-z]\w{0,9})")
_STRING = re.compile(r"""(["'`])([^"'`\n]+)\1""")
_USES_OPEN = re.compile(r"open|(read|to)_(csv|excel|json|pickle|feather|fwf)")
_READS = re.compile(r"read_\w+|load|loadtxt|genfromtxt")
_CREATES = re.compile(r"\bcreate\s+(or\s+replace\s+)?(virtual\s+)?table\b", re.IGNORECASE)
_LOOKS = re.compile(r"connect|exists|isfile|isdir|listdir|scandir|walk|i?glob|Path")


@dataclass(frozen=True, slots=True)
class PythonPaths:
    """The paths and modules that Python code mentions.

    Attributes:
        paths: Strings that may be paths, except those that go straight to `open`.
        inputs: Files that it reads and modules that it imports, outside of ``try`` blocks.
        modules: The top-level names of all modules that it imports.
    """

    paths: tuple[str, ...] = ()
    inputs: tuple[Input, ...] = ()
    modules: tuple[str, ...] = ()


@lru_cache(1024)
def python_paths(source: str) -> PythonPaths:
    """Return what a source mentions; nothing if it does not parse."""
    try:
        nodes = list(ast.walk(ast.parse(source)))
    except SyntaxError, ValueError:
        return PythonPaths()
    guarded = {inner for node in nodes if isinstance(node, ast.Try) for inner in ast.walk(node)}
    paths: list[str] = []
    inputs: list[Input] = []
    modules: list[str] = []
    opened: set[ast.AST] = set()
    for node in nodes:  # a call comes before its arguments
        needs: list[Input] = []
        match node:
            case ast.Import(names=aliases):
                needs = [Input(alias.name.partition(".")[0], is_module=True) for alias in aliases]
            case ast.ImportFrom(module=str(module), level=0):
                needs = [Input(module.partition(".")[0], is_module=True)]
            case ast.Call(args=[ast.Constant(value=str(name)) as first, *_]) if "://" not in name:
                called = str(getattr(node.func, "attr", None) or getattr(node.func, "id", ""))
                if _USES_OPEN.fullmatch(called):
                    opened.add(first)
                elif _READS.fullmatch(called) or _LOOKS.fullmatch(called):
                    paths.append(name)
                is_read = _opens_to_read(node) if called == "open" else _READS.fullmatch(called)
                needs = [Input(name)] if is_read and _PATH.fullmatch(name) else []
                if called == "connect" and name.endswith((".db", ".sqlite", ".sqlite3", ".duckdb")):
                    needs = [Input(name, access=database_access(source))]
            case ast.Constant(value=str(name)) if node not in opened and _PATH.fullmatch(name):
                paths.append(name)
        modules += [need.name for need in needs if need.is_module]
        inputs += [] if node in guarded else needs
    return PythonPaths(tuple(paths), tuple(inputs), tuple(modules))


def database_access(sql: str) -> Access:
    """Return how SQL uses its database: it is the flow's own if the SQL creates a table."""
    return "append" if _CREATES.search(sql) else "read"


def _opens_to_read(call: ast.Call) -> bool:
    modes = [*call.args[1:2], *(word.value for word in call.keywords if word.arg == "mode")]
    return all(isinstance(mode, ast.Constant) and "r" in str(mode.value) for mode in modes)


def quoted_paths(code: str) -> Iterator[str]:
    """Return the string literals of SQL that may be paths."""
    return (text for _, text in _STRING.findall(code) if _PATH.fullmatch(text))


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
        body = ast.parse(source).body
    except SyntaxError, ValueError:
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
