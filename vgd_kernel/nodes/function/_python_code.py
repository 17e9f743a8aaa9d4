"""Python code of a flow's author, compiled once into a function of a message.

The code is the body of a function that gets ``msg`` and may ``return``, or a module with
``def handle(msg)``. Besides Python it sees ``node``, ``context``, ``flow``, ``global_``, ``env``,
``state`` and ``display``.
"""

from __future__ import annotations

import ast
import inspect
import re
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import lru_cache, partial
from pathlib import Path
from types import CodeType
from typing import Any, Literal

from vgd_kernel.model import UNDEFINED, Context, Message, Receive, Send
from vgd_kernel.model.context import DEFAULT_STORE, Emitted, Scope
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.llm.tool_functions import answering_calls
from vgd_kernel.model.python.code_analysis import python_paths
from vgd_kernel.model.python.results import emit_result, is_message_list
from vgd_kernel.model.python.syntax import parse_python
from vgd_kernel.model.runtime.context_stores import REPLICATED, AllCommitted, is_large_in_engine
from vgd_kernel.model.runtime.folders import NO_FOLDER, folder_of
from vgd_kernel.model.security.confinement import NodeCode, Policy, Sandboxes
from vgd_kernel.nodes.function._python_display import display_of
from vgd_kernel.nodes.function._python_lookups import Entries, mark_lookups

Function = Callable[[Message], Any]


HANDLE = "handle"
"""Name of the function that a module of an author defines."""

BODY = "<body>"
"""Name of the function that is made of a body; code cannot use it."""

MOST_SOURCES = 4096
"""Sources whose code is kept: a deployment compiles none of them again."""


@lru_cache(MOST_SOURCES)
def compile_code(source: str, *, marks_lookups: bool = False) -> CodeType:
    """Return code whose module defines ``handle(msg)``, or `BODY` when the source is a body.

    Raises:
        ExpressionError: A syntax error; names the line.
    """
    try:
        tree = parse_python(source, _FILE)
        if not _defines_handle(tree):
            tree.body = [_function(tree.body)]
            ast.fix_missing_locations(tree)
        if marks_lookups:
            mark_lookups(tree)
        return compile(tree, _FILE, "exec")
    except SyntaxError as error:
        text = (error.text or "").strip()
        raise ExpressionError(
            f"line {error.lineno}: {error.msg}"
            + (f" in {text!r}" if text else "")
            + ". Fix the Python code on that line."
        ) from None
    except ValueError as error:
        raise ExpressionError(f"{error}. Fix the Python code.") from None


def _defines_handle(tree: ast.Module) -> bool:
    functions = (ast.FunctionDef, ast.AsyncFunctionDef)
    return any(isinstance(item, functions) and item.name == HANDLE for item in tree.body)


_FILE = "<node>"


def _placed(code: CodeType, where: str) -> CodeType:
    """Return code that names another place in tracebacks."""
    inner = tuple(_placed(c, where) if isinstance(c, CodeType) else c for c in code.co_consts)
    return code.replace(co_filename=where, co_consts=inner)


def is_body(source: str) -> bool:
    """Tell whether a source is a body for certain, so that it is not carried out when it loads."""
    return "def handle" not in source


class _Waits(ast.NodeVisitor):
    """Finds out whether code waits, looking not into functions that it defines."""

    def __init__(self) -> None:
        self.found = False

    def visit_FunctionDef(self, node: ast.FunctionDef) -> None:
        """Leave it out."""

    def visit_AsyncFunctionDef(self, node: ast.AsyncFunctionDef) -> None:
        """Leave it out."""

    def visit_Lambda(self, node: ast.Lambda) -> None:
        """Leave it out."""

    def _wait(self, node: ast.AST) -> None:
        self.found = True

    visit_Await = visit_AsyncFor = visit_AsyncWith = _wait  # noqa: N815 - likewise


def _function(body: list[ast.stmt]) -> ast.stmt:
    waits = _Waits()
    for statement in body:
        waits.visit(statement)
    arguments = ast.arguments(
        posonlyargs=[], args=[ast.arg("msg")], kwonlyargs=[], kw_defaults=[], defaults=[]
    )
    kind: Any = ast.AsyncFunctionDef if waits.found else ast.FunctionDef
    made: ast.stmt = kind(
        name=BODY, args=arguments, body=body or [ast.Pass()], decorator_list=[], type_params=[]
    )
    return made


class PythonStore:
    """One context scope as author's code sees it: by name, or by property path."""

    __slots__ = ("_store",)

    def __init__(self, ctx: Context, scope: Scope) -> None:
        """Bind the store of a scope."""
        self._store = ctx.context(scope)

    def get(
        self, path: str | Sequence[str], default: Any = None, store: str = DEFAULT_STORE
    ) -> Any:
        """Return a value, the default when it is not there; of a list of paths a list."""
        if not isinstance(path, str):
            return [self.get(one, default, store) for one in path]
        found = self._store.get(path, store)
        return default if found is UNDEFINED else found

    def entries(self, key: str, default: Any = None, store: str = DEFAULT_STORE) -> Any:
        """Do what `get` does, for code that only looks up entries of the result."""
        if is_large_in_engine(self._store, key, store):
            return Entries(partial(self._store.get, store=store), key)
        return self.get(key, default, store)

    def set(
        self, path: str | Sequence[str], value: Any, store: str = DEFAULT_STORE
    ) -> Awaitable[None] | None:
        """Set a value; None is a value. A list of paths takes a list of as many values.

        With the store ``replicated``, await the result to go on when the value is committed.
        """
        if isinstance(path, str):
            self._store.set(path, value, store)
            return self._store.commit(path, store) if store == REPLICATED else None
        commits = [self.set(one, item, store) for one, item in zip(path, value, strict=True)]
        return AllCommitted(commits) if store == REPLICATED else None

    def delete(self, path: str, store: str = DEFAULT_STORE) -> Awaitable[None] | None:
        """Delete a value; the result is that of `set`."""
        return self.set(path, UNDEFINED, store)

    def keys(self, store: str = DEFAULT_STORE) -> list[str]:
        """Return the names of the values."""
        return self._store.keys(store)

    def __getitem__(self, path: str) -> Any:
        """Return a value; KeyError when it is not there."""
        found = self._store.get(path)
        if found is UNDEFINED:
            raise KeyError(path)
        return found

    def __setitem__(self, path: str, value: Any) -> None:
        """Set a value."""
        self.set(path, value)

    def __contains__(self, path: str) -> bool:
        """Tell whether a value is there."""
        return self._store.get(path) is not UNDEFINED


class PythonNode:
    """The object ``node`` of author's code: what Node-RED's function node offers."""

    def __init__(self, ctx: Context) -> None:
        """Bind the node's context."""
        self._ctx = ctx
        self._send = ctx.outputs[0] if ctx.outputs else None
        self.id = ctx.id
        self.name = ctx.name
        self.log = ctx.log
        self.now = ctx.now
        self.after = ctx.after
        self.every = ctx.every
        self.spawn = ctx.spawn
        self.display = ctx.display

    @property
    def folder(self) -> Path:
        """The flow's folder, where relative paths start."""
        return folder_of(self._ctx.service).path.absolute()

    def send(self, result: Emitted, clone: bool = True) -> None:
        """Send a message, or messages per output, at once; what is sent is copied.

        With ``clone=False`` the first wire gets the object itself, as in Node-RED: the code must
        not change it afterwards.
        """
        if not clone and type(result) is dict and self._send is not None and "_msgid" not in result:
            self._send(result)
        elif type(result) is dict:
            self._ctx.emit(result, clone_first=clone)
        else:
            emit_result(self._ctx, result, clone_first=clone)

    def error(self, error: str | BaseException, msg: Message | None = None) -> None:
        """Report an error; with a message it can be caught."""
        self._ctx.error(error, msg)

    def warn(self, text: str) -> None:
        """Write a warning to the log."""
        self._ctx.log(str(text), level="warn")

    def status(self, status: Mapping[str, Any] | str | None = None) -> None:
        """Set the status: ``{"fill", "shape", "text"}``, a text, or nothing to clear it."""
        found: dict[str, Any] = {"text": status} if isinstance(status, str) else dict(status or {})
        text = found.get("text", "")
        self._ctx.status(found.get("fill", ""), found.get("shape", ""), str(text))

    def done(self, msg: Message) -> None:
        """Tell that a message is handled (complete nodes hear it)."""
        self._ctx.done(msg)

    def on(self, event: Literal["close"], call: Callable[[], Awaitable[None] | None]) -> None:
        """Call something when the node stops."""
        if event != "close":
            raise ExpressionError(
                f'node.on("{event}") is not supported. The only available event is "close".'
            )
        self._ctx.on_close(call)


class PythonEnvironment:
    """The environment as author's code sees it: both ``env("X")`` and ``env.get("X")``."""

    __slots__ = ("_ctx",)

    def __init__(self, ctx: Context) -> None:
        """Bind the node's context."""
        self._ctx = ctx

    def get(self, name: str, default: Any = None) -> Any:
        """Return a value, the default when no level has it."""
        found = self._ctx.env(name)
        return default if found is UNDEFINED else found

    __call__ = get


def names(ctx: Context) -> dict[str, Any]:
    """Return the names that author's code finds besides Python's own."""
    return {
        "__name__": f"node_{re.sub('[^A-Za-z0-9_]', '_', ctx.id)}",
        "node": PythonNode(ctx),
        "context": PythonStore(ctx, "node"),
        "flow": PythonStore(ctx, "flow"),
        "global_": PythonStore(ctx, "global"),
        "env": PythonEnvironment(ctx),
        "state": ctx.state,
        "display": display_of(ctx),
    }


def load(source: str | CodeType, namespace: dict[str, Any], *, where: str) -> Function:
    """Return the function of a source, its module code carried out.

    Args:
        source: The author's code, or what `compile_code` has made of it.
        namespace: What it sees; gets what it defines.
        where: How tracebacks name it; empty for no place of its own, which costs least.

    Raises:
        ExpressionError: A syntax error, or the module code raised; names the line.
    """
    code = compile_code(source) if isinstance(source, str) else source
    has_stores = type(namespace.get("flow")) is type(namespace.get("global_")) is PythonStore
    if has_stores and isinstance(source, str) and re.search(r"(flow|global_)\.get\(", source):
        code = compile_code(source, marks_lookups=True)
    if where:
        code = _placed(code, where)
    try:
        exec(code, namespace)  # noqa: S102 - the author's code is what this node is for
    except Exception as error:
        raise ExpressionError(
            f"{type(error).__name__}: {error}. Fix the code so that it loads."
        ) from error
    # a body does not stay among its own names: nothing would go with its node then
    function: Function = namespace.pop(BODY, None) or answering_calls(namespace[HANDLE])
    return function


def load_in_folder(source: str, namespace: dict[str, Any], ctx: Context, *, where: str) -> Function:
    """Do what `load` does, for code whose files and imports start at the flow's folder.

    Raises:
        ExpressionError: See `load`.
    """
    folder = folder_of(ctx.service)
    own = folder if folder is NO_FOLDER else folder.for_code(python_paths(source).paths)
    namespace |= folder.python_names()
    if own is folder:  # the run is in it already
        return load(source, namespace, where=where)
    with own.entered():
        return own.wrap(load(source, namespace, where=where))


def mentions_files(source: str) -> bool:
    """Tell whether a source may use relative paths other than through `open`."""
    mentioned = python_paths(source)
    return bool(mentioned.paths) or not {"os", "subprocess", "glob"}.isdisjoint(mentioned.modules)


def router(ctx: Context) -> Callable[[Any, Any], None]:
    """Return what sends a result, given the id of the incoming message and the result.

    A new message gets that id, as in Node-RED.
    """
    send = ctx.send

    def route(msgid: Any, result: Any) -> None:
        if type(result) is dict:
            result["_msgid"] = msgid
            send(result)
        elif result is not None:
            emit_result(ctx, _with_id(result, msgid))

    return route


def receiver(function: Function, ctx: Context) -> Receive:
    """Return the handler that calls a function and sends what it returns."""
    send, route = ctx.send, router(ctx)

    if inspect.iscoroutinefunction(function):

        async def receive_later(msg: Message) -> None:
            msgid = msg.get("_msgid")
            result = await function(msg)
            route(msgid, result)

        return receive_later

    def receive(  # defaults, not cells: see `_switch_matching.single`
        msg: Message,
        function: Function = function,
        send: Send = send,
        route: Callable[[Any, Any], None] = route,
    ) -> None:
        result = function(msg)
        if result is msg:
            send(msg)
        elif result is not None:
            route(msg.get("_msgid"), result)

    return receive


def _with_id(result: Any, msgid: Any) -> Any:
    """Give every message of a result in Node-RED's shape the id."""
    if isinstance(result, dict):
        result["_msgid"] = msgid
        return result
    if is_message_list(result):
        return [_with_id(item, msgid) for item in result]
    return result


def start_confined(
    ctx: Context, policy: Policy, source: str, on_start: str = "", on_stop: str = ""
) -> Receive:
    """Return the handler of code that runs in a worker; none of it runs in this process.

    Raises:
        ExpressionError: A syntax error; names the line.
        SandboxError: This machine has no sandbox.
    """
    compile_code(source)
    sandboxes = ctx.service(Sandboxes)  # type: ignore[type-abstract]  # asked for by protocol
    return sandboxes.handler(ctx, policy, NodeCode(source, on_start, on_stop))
