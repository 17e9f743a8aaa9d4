"""Compiles a node's Python code into a message handler, and defines the objects it can use.

The code is the body of a function that gets ``msg`` and may ``return``, or a module with
``def handle(msg)``. Besides Python it sees ``node``, ``context``, ``flow``, ``global_``, ``env``,
``state`` and ``display``.
"""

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
from vgd_kernel.model.message import COPY_ID, identity_of
from vgd_kernel.nodes.function._python_display import display_of
from vgd_kernel.toolkit.llm.tool_functions import answering_calls
from vgd_kernel.toolkit.python.code_analysis import python_paths
from vgd_kernel.toolkit.python.results import emit_result, is_message_list
from vgd_kernel.toolkit.python.table_functions import HANDLE, handle_of, raise_if_table_was_expected
from vgd_kernel.toolkit.runtime.context_stores import REPLICATED, AllCommitted, is_large_in_engine
from vgd_kernel.toolkit.runtime.folders import folder_of
from vgd_kernel.toolkit.security.confinement import NodeCode, Policy, Sandboxes
from vgd_kernel.toolkit.values.paths import child_path

Function = Callable[[Message], Any]


BODY = "<body>"
"""Name of the function that wraps body-style code. User code cannot refer to it."""

_READS_ANNOTATIONS = re.compile(r"@(dataclasses\.)?dataclass\b|from langchain\S* import .*[tT]ool")
"""Code whose annotations are not postponed: it would look for their names in `sys.modules`."""

MAX_SOURCES = 4096
"""Size of the compile cache, which saves recompiling on each deployment."""


@lru_cache(MAX_SOURCES)
def compile_code(source: str, *, marks_lookups: bool = False) -> CodeType:
    """Return code whose module defines ``handle(msg)``, or `BODY` when the source is a body.

    Raises:
        ExpressionError: A syntax error; names the line.
    """
    try:
        tree = ast.parse(source, _FILE)
        if handle_of(tree) is None:
            tree.body = [_function(tree.body)]
            ast.fix_missing_locations(tree)
        if marks_lookups:
            mark_lookups(tree)
        return compile(tree, _FILE, "exec", dont_inherit=bool(_READS_ANNOTATIONS.search(source)))
    except SyntaxError as error:
        text = (error.text or "").strip()
        raise ExpressionError(
            f"Syntax error in line {error.lineno}: {error.msg}"
            + (f" in {text!r}" if text else "")
            + ". Fix the Python code on that line."
        ) from None
    except ValueError as error:
        raise ExpressionError(f"{error}. Fix the Python code.") from None


_FILE = "<node>"


def _placed(code: CodeType, where: str) -> CodeType:
    """Return the code with another file name for tracebacks."""
    inner = tuple(_placed(c, where) if isinstance(c, CodeType) else c for c in code.co_consts)
    return code.replace(co_filename=where, co_consts=inner)


def is_body(source: str) -> bool:
    """Return whether the source is definitely a function body, so loading it runs nothing."""
    return "def handle" not in source


class _AwaitFinder(ast.NodeVisitor):
    """Detects ``await`` in code, ignoring nested functions."""

    def __init__(self) -> None:
        self.has_await = False

    def visit_FunctionDef(self, node: ast.FunctionDef) -> None:
        """Skip nested functions."""

    def visit_AsyncFunctionDef(self, node: ast.AsyncFunctionDef) -> None:
        """Skip nested functions."""

    def visit_Lambda(self, node: ast.Lambda) -> None:
        """Skip lambdas."""

    def _wait(self, node: ast.AST) -> None:
        self.has_await = True

    visit_Await = visit_AsyncFor = visit_AsyncWith = _wait  # noqa: N815 - likewise


def _function(body: list[ast.stmt]) -> ast.stmt:
    waits = _AwaitFinder()
    for statement in body:
        waits.visit(statement)
    arguments = ast.arguments(
        posonlyargs=[], args=[ast.arg("msg")], kwonlyargs=[], kw_defaults=[], defaults=[]
    )
    kind: Any = ast.AsyncFunctionDef if waits.has_await else ast.FunctionDef
    function: ast.stmt = kind(
        name=BODY, args=arguments, body=body or [ast.Pass()], decorator_list=[], type_params=[]
    )
    return function


class PythonStore:
    """A context scope for user code, accessed by key or property path."""

    __slots__ = ("_store",)

    def __init__(self, ctx: Context, scope: Scope) -> None:
        self._store = ctx.context(scope)

    def get(
        self, path: str | Sequence[str], default: Any = None, store: str = DEFAULT_STORE
    ) -> Any:
        """Return a value, or the default if it is missing. A list of paths returns a list."""
        if not isinstance(path, str):
            return [self.get(one, default, store) for one in path]
        value = self._store.get(path, store)
        return default if value is UNDEFINED else value

    def entries(self, key: str, default: Any = None, store: str = DEFAULT_STORE) -> Any:
        """Like `get`, for code that only looks up entries of the result."""
        if is_large_in_engine(self._store, key, store):
            return Entries(partial(self._store.get, store=store), key)
        return self.get(key, default, store)

    def set(
        self, path: str | Sequence[str], value: Any, store: str = DEFAULT_STORE
    ) -> Awaitable[None] | None:
        """Set a value, which may be None. A list of paths takes a list of as many values.

        With the ``replicated`` store, await the result to wait until the value is committed.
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
        value = self._store.get(path)
        if value is UNDEFINED:
            raise KeyError(path)
        return value

    def __setitem__(self, path: str, value: Any) -> None:
        self.set(path, value)

    def __contains__(self, path: str) -> bool:
        return self._store.get(path) is not UNDEFINED


class PythonNode:
    """The ``node`` object of user code, modeled on Node-RED's function node."""

    def __init__(self, ctx: Context) -> None:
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
        """Send a copy of a message, or of one message per output, immediately.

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
        """Set the status from a ``{"fill", "shape", "text"}`` dict or a string, or clear it."""
        fields: dict[str, Any] = {"text": status} if isinstance(status, str) else dict(status or {})
        text = fields.get("text", "")
        self._ctx.status(fields.get("fill", ""), fields.get("shape", ""), str(text))

    def done(self, msg: Message) -> None:
        """Mark a message as handled, which triggers complete nodes."""
        self._ctx.done(msg)

    def on(self, event: Literal["close"], call: Callable[[], Awaitable[None] | None]) -> None:
        """Register a callback for when the node stops."""
        if event != "close":
            raise ExpressionError(
                f'node.on("{event}") is not supported. The only available event is "close".'
            )
        self._ctx.on_close(call)


class PythonEnvironment:
    """The ``env`` object of user code. Both ``env("X")`` and ``env.get("X")`` work."""

    __slots__ = ("_ctx",)

    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx

    def get(self, name: str, default: Any = None) -> Any:
        """Return a variable's value, or the default if it is not defined."""
        value = self._ctx.env(name)
        return default if value is UNDEFINED else value

    __call__ = get


def names(ctx: Context) -> dict[str, Any]:
    """Return the globals that user code gets in addition to Python's built-ins."""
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
    """Run the module-level code and return the message function.

    Args:
        source: The user's code, or the result of `compile_code`.
        namespace: The code's globals, which receive its definitions.
        where: The file name for tracebacks. An empty string is fastest.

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
    # Remove the body from its globals: that cycle would keep the node's objects alive.
    function: Function = namespace.pop(BODY, None) or answering_calls(namespace[HANDLE])
    return function


def load_table_function(
    source: str | CodeType, namespace: dict[str, Any], *, where: str
) -> Callable[..., Any]:
    """Like `load`, but return ``handle`` itself, which takes a table and keyword arguments."""
    load(source, namespace, where=where)
    function: Callable[..., Any] = namespace[HANDLE]
    return function


def load_in_folder(
    source: str,
    namespace: dict[str, Any],
    ctx: Context,
    *,
    where: str,
    loader: Callable[..., Callable[..., Any]] = load,
) -> Callable[..., Any]:
    """Call ``loader`` so that imports start at the flow's folder.

    Raises:
        ExpressionError: See `load`.
    """
    namespace |= folder_of(ctx.service).python_names()
    return loader(source, namespace, where=where)


def mentions_files(source: str) -> bool:
    """Return whether a source may use relative paths other than through `open`."""
    mentioned = python_paths(source)
    return bool(mentioned.paths) or not {"os", "subprocess", "glob"}.isdisjoint(mentioned.modules)


def router(ctx: Context) -> Callable[[Message, Any], None]:
    """Return a function that sends a result, given the incoming message.

    A new message gets its ID, as in Node-RED.
    """
    send = ctx.send

    def route(msg: Message, result: Any) -> None:
        if type(result) is dict:
            result["_msgid"] = msg.get("_msgid")
            if COPY_ID in msg:
                result[COPY_ID] = msg[COPY_ID]
            send(result)
        elif result is not None:
            emit_result(ctx, _with_id(result, identity_of(msg)))

    return route


def receiver(function: Function, ctx: Context) -> Receive:
    """Return the handler that calls a function and sends what it returns."""
    send, route = ctx.send, router(ctx)

    if inspect.iscoroutinefunction(function):

        async def receive_later(msg: Message) -> None:
            identity = identity_of(msg)
            try:
                result = await function(msg)
            except (AttributeError, KeyError) as error:
                raise_if_table_was_expected(error, msg)
                raise
            route(identity, result)

        return receive_later

    def receive(  # defaults, not closure cells: see `switch.single`
        msg: Message,
        function: Function = function,
        send: Send = send,
        route: Callable[[Any, Any], None] = route,
    ) -> None:
        try:
            result = function(msg)
        except (AttributeError, KeyError) as error:
            raise_if_table_was_expected(error, msg)
            raise
        if result is msg:
            send(msg)
        elif result is not None:
            route(msg, result)

    return receive


def _with_id(result: Any, identity: Message) -> Any:
    """Give every message of a result in Node-RED's shape the id."""
    if isinstance(result, dict):
        result.update(identity)
        return result
    if is_message_list(result):
        return [_with_id(item, identity) for item in result]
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


# Optimization: Python code that only looks up entries of a context value fetches just those.
#
# Otherwise a large value that JavaScript keeps changing would be copied for each message.

_SCOPES = ("flow", "global_")
_DEFERRING = (
    ast.AsyncFunctionDef, ast.ClassDef, ast.GeneratorExp, ast.Global, ast.Lambda, ast.Yield,
    ast.YieldFrom,
)  # fmt: skip
_REFLECTING = frozenset({"eval", "exec", "globals", "locals", "vars"})


class Entries:
    """A proxy for a dictionary or list in code that `mark_lookups` has checked."""

    def __init__(self, get: Callable[[str], Any], path: str) -> None:
        self._get, self._path = get, path
        self._length = get(f"{path}.length")

    def _around(self, key: Any) -> Any:
        """Return a container that has the same entry for a key as the whole value."""
        if self._length is not UNDEFINED or (path := child_path(self._path, key)) is None:
            return self._get(self._path)
        return {} if (entry := self._get(path)) is UNDEFINED else {key: entry}

    def __getitem__(self, key: Any) -> Any:
        length = self._length
        is_index = type(key) is type(length) is int and -length <= key < length
        item = self._get(f"{self._path}[{key % length}]") if is_index else UNDEFINED
        return self._around(key)[key] if item is UNDEFINED else item

    def __contains__(self, key: Any) -> bool:
        return key in self._around(key)

    def get(self, key: Any, default: Any = None, /) -> Any:
        return self._around(key).get(key, default)


def mark_lookups(module: ast.Module) -> None:
    """Turn ``flow.get("key")`` into ``flow.entries("key")`` where the two are equivalent."""
    functions = [node for node in ast.walk(module) if isinstance(node, ast.FunctionDef)]
    if len(functions) != 1:
        return
    parents = {child: node for node in ast.walk(module) for child in ast.iter_child_nodes(node)}
    if any(isinstance(node, _DEFERRING) or getattr(node, "attr", "") == "send" for node in parents):
        return  # other nodes could replace the value while the code has it
    names = [node for node in parents if isinstance(node, ast.Name)]
    reads, written = [], []
    for name in (name for name in names if name.id in _SCOPES or name.id in _REFLECTING):
        match parents.get(parents[name]):
            case ast.Call(ast.Attribute(scope, verb) as method, [ast.Constant(str(key)), *_]) if (
                scope is name
            ):
                if verb == "get":
                    reads.append((method, key))
                else:
                    written.append(key)
            case _:
                return
    inside = set(ast.walk(functions[0]))
    for method, key in reads:
        value = parents[method]
        match parents[value]:
            case ast.BoolOp(ast.Or(), [_, ast.Dict([]) | ast.List([])]) as fallback:
                value = fallback
        uses = [value]
        match parents[value]:
            case ast.Assign([ast.Name() as variable]):
                uses = [name for name in names if name.id == variable.id and name is not variable]
        is_stable = key.isidentifier() and not any(key in each for each in written)
        if is_stable and method in inside and all(_is_lookup(use, parents) for use in uses):
            method.attr = "entries"


def _is_lookup(use: ast.AST, parents: dict[ast.AST, ast.AST]) -> bool:
    match parent := parents[use]:
        case ast.Subscript(value, _, ast.Load()) | ast.Compare(
            _, [ast.In() | ast.NotIn()], [value]
        ):
            return value is use
        case ast.Attribute(_, "get"):
            return getattr(parents[parent], "func", None) is parent
    return False
