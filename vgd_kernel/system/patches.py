"""Patches of the standard library and of dependencies, and the scopes that undo them.

A patch is a context manager that states its condition and reason. Add one only if there is no
ordinary alternative, and list it in ``notebooks/reference/process-changes.md``.
"""

from __future__ import annotations

import builtins
import importlib
import io
import os
import re
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager, suppress
from contextvars import ContextVar
from functools import cache, partial, update_wrapper, wraps
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any
from weakref import WeakKeyDictionary

if TYPE_CHECKING:
    import apsw


_ARROW_RESOLVERS = (
    ("pyarrow.fs", "_resolve_filesystem_and_path"),
    ("pyarrow.parquet.core", "_resolve_filesystem_and_path"),
    ("pyarrow.dataset", "_ensure_multiple_sources"),
)
_POLARS_RESOLVER = "normalize_filepath"
_IMPORT_FRAMES = "<vgd_kernel wrapper of importlib._bootstrap>"
"""`warnings` skips frames with such a file name, and so still blames the code that imports."""

_SLEEP_SLICE_S = 0.1
_IRI_GRAMMAR = "rfc3987_syntax"
_VFS_NAME = "vgd-shared-locks"


class Scope:
    """A reference-counted set of patches, which are undone when its last user releases it."""

    def __init__(self, users: int = 0) -> None:
        self.users = users
        self._lock = threading.RLock()
        self._applied: set[object] = set()
        self._undo = ExitStack()

    def acquire(self) -> None:
        with self._lock:
            self.users += 1

    def release(self) -> None:
        with self._lock:
            self.users -= 1
            if not self.users and self._applied:
                self._applied.clear()
                self._undo.close()

    def __enter__(self) -> None:
        self.acquire()

    def __exit__(self, *_: object) -> None:
        self.release()

    def __contains__(self, patch: object) -> bool:
        return patch in self._applied

    def apply(self, patch: Callable[..., AbstractContextManager[None]], *arguments: Any) -> None:
        """Apply a patch, unless it is already applied or the scope has no users."""
        with self._lock:
            if self.users and patch not in self._applied and patch not in process._applied:
                self._undo.enter_context(patch(*arguments))
                self._applied.add(patch)


runs = Scope()
"""Held by every run, and by every thread while it is in a flow's folder."""

process = Scope(users=1)
"""Never released; for servers, workers and jobs, whose processes belong to VisualGridDev."""

_connections = Scope()

_path_wrappers = ExitStack()


@contextmanager
def _replaced(owner: object, name: str, replacement: object) -> Iterator[None]:
    """Replace an attribute. If other code wraps the replacement meanwhile, both stay in place."""
    original = getattr(owner, name)
    setattr(owner, name, replacement)
    yield
    if getattr(owner, name) is replacement:
        setattr(owner, name, original)


@contextmanager
def _replaced_function(owner: object, name: str, replacement: object) -> Iterator[None]:
    """Like `_replaced`, and restore it in modules that have copied it, as `tarfile` does `open`."""
    original, earlier = getattr(owner, name), set(sys.modules)
    with _replaced(owner, name, replacement):
        yield
    for module in map(sys.modules.get, sys.modules.copy().keys() - (earlier - {"__main__"})):
        names = vars(module) if type(module) is ModuleType else {}
        names.update({key: original for key, value in names.copy().items() if value is replacement})


@contextmanager
def redirected_open(resolve: Callable[[str], str]) -> Iterator[None]:
    """Pass the relative paths of `open` and `io.open` through a function.

    Condition: a run's folder is not the process's, or threads cannot have their own working
    directory. Reason: pandas and pathlib call `open` themselves, and it has no hook.
    """

    def redirect(
        original: Callable[..., Any], /, file: Any, mode: str = "r", *arguments: Any, **named: Any
    ) -> Any:
        is_path = isinstance(file, str | os.PathLike) and not named.get("opener")
        if is_path and isinstance(name := os.fspath(file), str) and not os.path.isabs(name):  # noqa: PTH117
            path = resolve(name)
            file = file if path == name else path
        return original(file, mode, *arguments, **named)

    # like the built-in function, a partial does not become a method in a class
    wrappers = {f: update_wrapper(partial(redirect, f), f) for f in (builtins.open, io.open)}
    with (
        _replaced_function(builtins, "open", wrappers[builtins.open]),
        _replaced_function(io, "open", wrappers[io.open]),
    ):
        yield


def make_library_paths_absolute() -> None:
    """Let pyarrow and polars, if loaded, resolve a relative path in the thread that passes it.

    Condition: a thread gets its own working directory. Reason: they open files in their own
    threads, which keep the directory that they started in.
    """
    following = _following_threads()
    if threading.current_thread() is threading.main_thread():
        following.clear()  # it no longer shares its directory with any of them
    runs.apply(_path_wrapper_removal)
    normalize = getattr(sys.modules.get("polars._utils.various"), _POLARS_RESOLVER, None)
    is_loaded = hasattr(sys.modules.get("polars"), "SQLContext")
    if is_loaded and normalize is not None and not isinstance(normalize, partial):
        anchoring = partial(_absolute_in_polars, normalize)
        for name, module in sys.modules.copy().items():
            if name.startswith("polars.") and vars(module).get(_POLARS_RESOLVER) is normalize:
                _path_wrappers.enter_context(_replaced(module, _POLARS_RESOLVER, anchoring))
        _anchor_argument("SQLContext", "execute", "query", _anchored_sql)
        _anchor_argument("PartitionBy", "__init__", "base_path", lambda path: _anchored(str(path)))
    for name, function in _ARROW_RESOLVERS:
        resolve = getattr(arrow := sys.modules.get(name), function, None)
        if resolve is not None and not isinstance(resolve, partial):
            anchoring = partial(_absolute_in_arrow, resolve)
            _path_wrappers.enter_context(_replaced(arrow, function, anchoring))


@contextmanager
def _path_wrapper_removal() -> Iterator[None]:
    """Remove the wrappers, unless a library has a thread that may have a directory of its own.

    Such a thread cannot be ended, and would not follow the user's `os.chdir`.
    """
    yield
    if _library_threads() <= _following_threads():
        _path_wrappers.close()


def _library_threads() -> set[Path]:
    """Return the ``/proc`` folders of the threads that Python did not start."""
    python_threads = {str(thread.native_id) for thread in threading.enumerate()}
    return {each for each in Path("/proc/self/task").glob("*") if each.name not in python_threads}


_following_threads = cache(_library_threads)
"""The library threads that share the main thread's working directory, as all do at first."""


def _anchor_argument(owner: str, method: str, name: str, anchor: Callable[[Any], str]) -> None:
    """Convert the first argument of a method of polars that does not use its path function."""
    if (kind := getattr(sys.modules["polars"], owner, None)) is None:
        return
    original = getattr(kind, method)

    @wraps(original)
    def call(self: Any, *arguments: Any, **named: Any) -> Any:
        first, *rest = arguments or (named.pop(name),)
        return original(self, anchor(first), *rest, **named)

    _path_wrappers.enter_context(_replaced(kind, method, call))


def _anchored_sql(query: str) -> str:
    def anchor(match: re.Match[str]) -> str:
        path = _anchored(match[2].replace("''", "'"))
        return match[1] + path.replace("'", "''")

    return re.sub(r"(?i)(\bread_(?:csv|ipc|json|parquet)\s*\(\s*')((?:[^']|'')+)", anchor, query)


def _directories_may_differ() -> bool:
    """Return whether a run is active, or a library's thread is in another working directory."""
    if runs.users:
        return True
    for thread in _library_threads():
        with suppress(OSError):  # it has ended
            if not (thread / "cwd").samefile(os.curdir):
                return True
    return False


def _absolute_in_polars(normalize: Callable[..., str], /, *arguments: Any, **named: Any) -> str:
    return _anchored(normalize(*arguments, **named))


def _absolute_in_arrow(resolve: Callable[..., Any], /, *arguments: Any, **named: Any) -> Any:
    system, path = resolve(*arguments, **named)
    paths = path if isinstance(path, list) else [path]
    if getattr(system, "type_name", "") != "local" or not all(isinstance(p, str) for p in paths):
        return system, path
    is_relative = [not each.startswith("/") for each in paths]
    if not any(is_relative) or not _directories_may_differ():
        return system, path
    if not all(is_relative):
        return system, list(map(_anchored, paths))
    # the paths stay as typed, since file names and partitions are read from them
    return sys.modules["pyarrow.fs"].SubTreeFileSystem(str(Path.cwd()), system), path


def _anchored(path: str) -> str:
    """Return a path that means in every thread what it means in this one, also through links."""
    if re.match(r"(\w+:)?/", path) or not _directories_may_differ():  # absolute, or a URL
        return path
    folder = os.getcwd()  # noqa: PTH109
    if re.search(r"[=*?[]", folder):  # it would be read as a partition or a pattern
        status = os.stat(folder)  # noqa: PTH116
        folder = f"/proc/{os.getpid()}/fd/{_descriptor(folder, status.st_dev, status.st_ino)}"
    return f"{folder}/{path}"


@cache
def _descriptor(folder: str, *identity: int) -> int:
    return os.open(folder, os.O_RDONLY)


@cache
def _audit_hooks() -> list[Callable[[str, tuple[Any, ...]], None]]:
    hooks: list[Callable[[str, tuple[Any, ...]], None]] = []

    def dispatch(event: str, arguments: tuple[Any, ...]) -> None:
        for hook in hooks:
            hook(event, arguments)

    sys.addaudithook(dispatch)
    return hooks


@contextmanager
def audit_hook(hook: Callable[[str, tuple[Any, ...]], None]) -> Iterator[None]:
    """Send audit events to a function. Python cannot remove a hook, so an idle one remains.

    Condition: threads cannot have their own working directory, and the process's is not the flow's
    folder. Reason: ``os.remove("t.csv")`` in a node would delete another folder's file.
    """
    _audit_hooks().append(hook)
    yield
    _audit_hooks().remove(hook)


@contextmanager
def import_finder(finder: Any) -> Iterator[None]:
    """Put a finder first on `sys.meta_path`.

    Condition: a run with Python code has its own modules. Reason: `importlib.import_module` and
    `pickle` bypass the run's ``__import__``.
    """
    # in another list, or a thread that is iterating over it would skip a finder at the removal
    original = sys.meta_path
    earlier, sys.meta_path = original.copy(), [finder, *original]
    yield
    added = [other for other in original if other not in (*earlier, *sys.meta_path)]
    original[:] = [*added, *(other for other in sys.meta_path if other is not finder)]
    sys.meta_path = original


def _wrapped(owner: object, name: str, call: Callable[..., Any]) -> AbstractContextManager[None]:
    """Replace an import function by one that gets the original as its first argument."""
    original = getattr(owner, name)

    @wraps(original)  # unlike a partial, it is pickled by its name
    def wrapper(*arguments: Any, **named: Any) -> Any:
        return call(original, *arguments, **named)

    for function in (wrapper, call):
        function.__code__ = function.__code__.replace(co_filename=_IMPORT_FRAMES)
    return _replaced_function(owner, name, wrapper)


@contextmanager
def importlib_functions(
    import_module: Callable[..., ModuleType],
    reload: Callable[..., ModuleType],
    find: Callable[..., object],
) -> Iterator[None]:
    """Wrap `importlib.import_module`, `importlib.reload` and `importlib.util.find_spec`.

    Condition: as for `import_finder`. Reason: they take modules from `sys.modules`, which has only
    an alias for a module of a run.
    """
    with (
        _wrapped(importlib, "import_module", import_module),
        _wrapped(importlib, "reload", reload),
        _wrapped(importlib.util, "find_spec", find),
    ):
        yield


def import_statement(import_name: Callable[..., ModuleType]) -> AbstractContextManager[None]:
    """Wrap `builtins.__import__`.

    Condition: a run has imported a module of its own. Reason: other code that imports the same
    name while a node works would keep the alias in `sys.modules` instead of its own module.
    """
    return _wrapped(builtins, "__import__", import_name)


def spawn_search_path(
    search_path: Callable[[], list[str] | None], module: str = "multiprocessing.spawn"
) -> AbstractContextManager[None]:
    """Give the processes that `multiprocessing` spawns a function's `sys.path`, unless it is None.

    Condition: as for `import_finder`. Reason: they would import another folder's ``helpers.py``.
    """
    spawn = importlib.import_module(module)
    original = spawn.get_preparation_data

    def get_preparation_data(*arguments: Any, **named: Any) -> dict[str, Any]:
        data: dict[str, Any] = original(*arguments, **named)
        return data | {"sys_path": search_path() or data["sys_path"]}

    return _replaced(spawn, "get_preparation_data", get_preparation_data)


@contextmanager
def joblib_workers(
    owner: Callable[[], object | None], search_path: Callable[[], list[str] | None]
) -> Iterator[None]:
    """Give each owner its own pool of joblib workers; None stands for the rest of the process.

    Condition: as for `import_finder`, and joblib is imported. Reason: it has one pool for each
    process, whose workers keep the directory and the modules of whoever used it first.
    """
    backends = sys.modules["joblib._parallel_backends"]
    original = getattr(backends, "get_memmapping_executor", None)
    if original is None:  # JOBLIB_MULTIPROCESSING=0
        yield
        return
    loky = vars(sys.modules["joblib.externals.loky.reusable_executor"])
    slots = (
        (loky, "_executor"),
        (loky, "_executor_kwargs"),
        (vars(sys.modules["joblib.executor"]), "_executor_args"),
    )
    pools: WeakKeyDictionary[object, list[Any]] = WeakKeyDictionary()

    def swap(values: list[Any]) -> None:
        for index, (names, name) in enumerate(slots):
            names[name], values[index] = values[index], names[name]

    def get_executor(*arguments: Any, **named: Any) -> Any:
        with loky["_executor_lock"], ExitStack() as undo:
            if (key := owner()) is not None:
                swap(own := pools.setdefault(key, [None] * len(slots)))
                undo.callback(swap, own)
            return original(*arguments, **named)

    with (
        _replaced(backends, "get_memmapping_executor", get_executor),
        spawn_search_path(search_path, "joblib.externals.loky.backend.spawn"),
    ):
        yield
    for executor, *_ in tuple(pools.values()):
        if executor is not None:
            executor.shutdown(wait=False)


def retire_joblib_workers() -> None:
    """Have joblib start new workers for its next call.

    Condition: a module that a run shares with the process has been edited. Reason: the workers
    keep the old code. Their pool is not shut down, because the user's code may be using it.
    """
    loky: Any = sys.modules.get("joblib.externals.loky.reusable_executor")
    if getattr(loky, "_executor", None) is not None:
        with loky._executor_lock:
            loky._executor = None


@contextmanager
def tls_error_isolation() -> Iterator[None]:
    """Make TLS sockets clear OpenSSL's error queue when they fail.

    Condition: OpenSSL 3.2 or newer, in a server or a process that uses Dask. Reason: a broken pipe
    or a reset stays in the thread's error queue, and Python raises it on every connection that
    waits for data (python/cpython#148594), so a scheduler would lose all its workers when one
    disconnects. A socket subclass would miss the sockets that libraries create.
    """
    import ssl

    def clearing(method: Callable[..., Any]) -> Callable[..., Any]:
        @wraps(method)
        def call(*arguments: Any, **options: Any) -> Any:
            try:
                return method(*arguments, **options)
            except OSError as error:
                if not isinstance(error, ssl.SSLError):
                    # Python has no function for this, but rejecting a cipher list clears the queue.
                    with suppress(ssl.SSLError):
                        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).set_ciphers("no-such-cipher")
                raise

        return call

    with ExitStack() as undo:
        if ssl.OPENSSL_VERSION_INFO >= (3, 2):
            for name in ("do_handshake", "read", "send", "write", "unwrap"):
                method = clearing(getattr(ssl.SSLSocket, name))
                undo.enter_context(_replaced(ssl.SSLSocket, name, method))
        yield


def isolate_tls_errors() -> None:
    """Apply `tls_error_isolation` until the process exits."""
    process.apply(tls_error_isolation)


class _LazyIriGrammar(ModuleType):
    """Stands in for the module until its first use, and imports it only when it has to."""

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):  # the import system looks these up
            raise AttributeError(name)
        self.close()
        load = partial(importlib.import_module, _IRI_GRAMMAR)
        if name == "is_valid_syntax":
            return lambda term, value: load().is_valid_syntax(term, value)
        return getattr(load(), name)

    def close(self) -> None:
        if sys.modules.get(_IRI_GRAMMAR) is self:
            sys.modules.pop(_IRI_GRAMMAR, None)


def lazy_iri_grammar() -> AbstractContextManager[Any]:
    """Put a stub of ``rfc3987_syntax`` in `sys.modules` until jsonschema has imported from it.

    Condition: neither is imported yet, and jsonschema would use it. Reason: that module takes 2 s
    to compile a grammar for a format check that is rarely used, and no option skips the import.
    """
    stub = _LazyIriGrammar(_IRI_GRAMMAR)
    is_imported = "jsonschema" in sys.modules or _IRI_GRAMMAR in sys.modules
    spec = None if is_imported else find_spec(_IRI_GRAMMAR)
    if spec and not find_spec("rfc3987"):  # it is preferred
        stub.__spec__ = spec  # which `find_spec` returns from now on
        sys.modules.setdefault(_IRI_GRAMMAR, stub)
    return closing(stub)


def defer_iri_grammar() -> None:
    """Apply `lazy_iri_grammar` in a process of ours, in which a library will import jsonschema."""
    process.apply(lazy_iri_grammar)


def iri_grammar_source() -> str:
    """Return code that applies `lazy_iri_grammar` in a kernel that may lack this package."""
    from inspect import getsource

    return f"""from __future__ import annotations
import importlib, sys
from contextlib import closing
from functools import partial
from importlib.util import find_spec
from types import ModuleType
_IRI_GRAMMAR = {_IRI_GRAMMAR!r}
{getsource(_LazyIriGrammar)}
{getsource(lazy_iri_grammar)}
lazy_iri_grammar()
"""


@contextmanager
def without_httpx_command() -> Iterator[None]:
    """Keep httpx from importing its own command line, until ``httpx.main`` is called.

    Condition: we import httpx first. Reason: that loads click, pygments and rich, which takes
    longer than the rest of httpx, and draws from the user's `random`. It expects this import
    to fail.
    """
    modules: dict[str, Any] = sys.modules
    is_first = "httpx" not in modules and "httpx._main" not in modules
    if is_first:
        modules["httpx._main"] = None
    try:
        yield
    finally:
        if is_first:
            modules.pop("httpx._main", None)
        if is_first and "httpx" in modules:
            modules["httpx"].main = lambda *a, **k: importlib.import_module("httpx._main").main(
                *a, **k
            )


def skip_httpx_command() -> None:
    """Apply `without_httpx_command` in the ``vgd`` program."""
    process.apply(without_httpx_command)


def interruptible_sleep(thread_prefix: str) -> AbstractContextManager[None]:
    """Make `time.sleep` sleep in slices in the threads whose names have a prefix.

    Condition: the process of a job. Reason: Python wakes only the main thread for an exception, so
    a sleeping node in another thread could not be canceled.
    """
    sleep = time.sleep

    @wraps(sleep)
    def sleep_in_slices(seconds: float) -> None:
        if threading.current_thread().name.startswith(thread_prefix):
            end = time.monotonic() + seconds
            while seconds > _SLEEP_SLICE_S:
                sleep(_SLEEP_SLICE_S)
                seconds = max(0.0, end - time.monotonic())
        sleep(seconds)

    return _replaced(time, "sleep", sleep_in_slices)


@contextmanager
def openai_stream_usage(is_metered: Callable[[], bool]) -> Iterator[None]:
    """Make LangChain's ``ChatOpenAI`` request token counts, unless its ``stream_usage`` is set.

    Condition: a written graph calls a model, and that library is imported. Reason: with a
    ``base_url``, it omits the counts from streams, and the graph's code creates the model.
    """
    model: Any = sys.modules["langchain_openai.chat_models.base"].BaseChatOpenAI
    original = model._should_stream_usage

    def should_stream_usage(self: Any, *arguments: Any, **named: Any) -> bool:
        return original(self, *arguments, **named) or (self.stream_usage is None and is_metered())

    with _replaced(model, "_should_stream_usage", should_stream_usage):
        yield


def openai_stream_refusal() -> AbstractContextManager[None]:
    """Make LangChain's ``ChatOpenAI`` keep a streamed refusal, as it does without streaming.

    Condition: as for `openai_stream_usage`. Reason: it drops the text before any callback sees it.
    """
    module: Any = sys.modules["langchain_openai.chat_models.base"]
    original = module._convert_delta_to_message_chunk

    def convert(delta: Any, default_class: Any) -> Any:
        chunk = original(delta, default_class)
        if refusal := delta.get("refusal"):
            chunk.additional_kwargs["refusal"] = refusal
        return chunk

    return _replaced(module, "_convert_delta_to_message_chunk", convert)


@contextmanager
def langchain_tool_text(
    convert: Callable[[Any], str | None], is_data: Callable[[Any], bool]
) -> Iterator[None]:
    """Convert the results of LangChain's tools to text with a function, unless it returns None.

    Condition: a written graph runs. Reason: LangChain uses `str`, which omits most of a table,
    before any callback or middleware sees the result. It also takes some lists for content
    blocks, which ``is_data`` overrules.
    """
    module: Any = importlib.import_module("langchain_core.tools.base")
    original, format_output = module._stringify, module._format_output

    def formatted(value: Any, artifact: Any, call: str | None, *rest: Any) -> Any:
        is_text = call is not None and is_data(value)
        return format_output(convert(value) if is_text else value, artifact, call, *rest)

    with (
        _replaced(module, "_stringify", lambda value: convert(value) or original(value)),
        _replaced(module, "_format_output", formatted),
    ):
        yield


@contextmanager
def langgraph_tool_calls(invoke: Callable[..., Any], ainvoke: Callable[..., Any]) -> Iterator[None]:
    """Run LangGraph's ``ToolNode`` through functions that get the original method first.

    Condition: a written graph runs. Reason: the parallel calls of one node get the answers to
    their interrupts in the order in which they ask, so one may get another's approval.
    """
    node: Any = importlib.import_module("langgraph.prebuilt").ToolNode

    def around(wrapper: Callable[..., Any], original: Callable[..., Any]) -> Any:
        return wraps(original)(lambda self, *args, **named: wrapper(original, self, *args, **named))

    with (
        _replaced(node, "invoke", around(invoke, node.invoke)),
        _replaced(node, "ainvoke", around(ainvoke, node.ainvoke)),
    ):
        yield


@contextmanager
def langgraph_answers(wrap: Callable[[list[Any], Callable[[], int]], Any]) -> Iterator[None]:
    """Wrap the answers that a LangGraph task has received, and the counter that hands them out.

    Condition: a written graph runs. Reason: ``interrupt()`` takes the next answer, whichever
    question it was for.
    """
    pad: Any = importlib.import_module("langgraph._internal._scratchpad").PregelScratchpad
    original = pad.__init__

    def initialize(self: Any, *, resume: Any, interrupt_counter: Any, **named: Any) -> None:
        if resume:
            resume = wrap(resume, interrupt_counter)
            interrupt_counter = resume.index_for_caller
        original(self, resume=resume, interrupt_counter=interrupt_counter, **named)

    with _replaced(pad, "__init__", initialize):
        yield


@contextmanager
def inherited_by_threads(variable: ContextVar[Any], read: Callable[[], Any]) -> Iterator[None]:
    """Set a variable, in new threads and in a pool's calls, to what their creator's ``read`` gives.

    Condition: a written graph runs. Reason: LangChain finds its callbacks in context variables,
    which threads do not inherit, so their model calls would escape usage and budgets.
    """
    start = threading.Thread.start
    submit: Callable[..., Any] = ThreadPoolExecutor.submit
    is_submitting = ContextVar("is_submitting", default=False)

    def call_with(
        name: ContextVar[Any], value: Any, call: Callable[..., Any], /, *args: Any, **named: Any
    ) -> Any:
        token = name.set(value)
        try:
            return call(*args, **named)
        finally:
            name.reset(token)

    @wraps(start)
    def start_with_value(self: Any) -> None:
        # a pool reuses its threads for other callers
        if not is_submitting.get() and (value := read()) is not None:
            self.run = partial(call_with, variable, value, self.run)
        start(self)

    @wraps(submit)
    def submit_with_value(self: Any, call: Any, /, *args: Any, **named: Any) -> Any:
        if (value := read()) is not None:
            call = partial(call_with, variable, value, call)
        return call_with(is_submitting, True, submit, self, call, *args, **named)

    with (
        _replaced(threading.Thread, "start", start_with_value),
        _replaced(ThreadPoolExecutor, "submit", submit_with_value),
    ):
        yield


@contextmanager
def _shared_sqlite_locks() -> Iterator[None]:
    """Register a VFS (SQLite's file layer) in apsw that opens files through that of ``sqlite3``.

    Condition: on Linux, apsw has its own copy of SQLite, and one of our connections is open.
    Reason: POSIX locks belong to a process, so each copy takes itself for a file's only user. Both
    write at once, and the first to close deletes the write-ahead log that the other still commits
    to (https://sqlite.org/howtocorrupt.html). One library for each file is not an option: nodes
    need apsw, and the user's code may open the same file with ``sqlite3``.
    """
    import ctypes

    import apsw

    stdlib, own = _stdlib_vfs(), _apsw_vfs("unix")
    if ctypes.addressof(stdlib) == ctypes.addressof(own):
        yield
        return
    # apsw only registers a VFS of its own class, so we replace the methods of one. It is never
    # freed, because threads may still use it while Python exits.
    vfs = apsw.VFS(_VFS_NAME, "unix", maxpathname=stdlib.mxPathname)
    ctypes.pythonapi.Py_IncRef(ctypes.py_object(vfs))
    shared = _apsw_vfs(_VFS_NAME)
    shared.other_methods = own.other_methods  # those of sqlite3 may be unable to load extensions
    shared.szOsFile, shared.pAppData, shared.xOpen = stdlib.szOsFile, stdlib.pAppData, stdlib.xOpen
    yield
    vfs.unregister()


@cache
def _stdlib_vfs() -> Any:
    """Return the ``unix`` VFS of ``sqlite3``; None unless this is Linux and Python exposes it."""
    import _sqlite3
    import ctypes

    class Vfs(ctypes.Structure):
        """Version 3 of https://sqlite.org/c3ref/vfs.html; later versions only append fields."""

        _fields_ = (
            ("iVersion", ctypes.c_int),
            ("szOsFile", ctypes.c_int),
            ("mxPathname", ctypes.c_int),
            ("pNext", ctypes.c_void_p),
            ("zName", ctypes.c_void_p),
            ("pAppData", ctypes.c_void_p),
            ("xOpen", ctypes.c_void_p),
            ("other_methods", ctypes.c_void_p * 15),
        )

    if sys.platform == "linux":
        with suppress(OSError, AttributeError):
            find = ctypes.CDLL(getattr(_sqlite3, "__file__", None)).sqlite3_vfs_find
            find.restype = ctypes.POINTER(Vfs)
            return find(b"unix").contents
    return None


def _apsw_vfs(name: str) -> Any:
    import ctypes

    import apsw

    pointer = ctypes.POINTER(type(_stdlib_vfs()))()
    with closing(apsw.Connection(":memory:", vfs=name)) as empty:
        empty.file_control("main", apsw.SQLITE_FCNTL_VFS_POINTER, ctypes.addressof(pointer))
    return pointer.contents


def locks_are_shared() -> bool:
    """Return whether apsw and ``sqlite3`` can share a file; on Windows, locks belong to handles."""
    return _stdlib_vfs() is not None or sys.platform == "win32"


def connect_apsw(path: str, flags: int) -> apsw.Connection:
    """Open a connection that sees the locks of ``sqlite3``, if `locks_are_shared`."""
    import apsw

    if _stdlib_vfs() is None:
        return apsw.Connection(path, flags)

    class Connection(apsw.Connection):
        def close(self, force: bool = False) -> None:
            super().close(force)
            held.close()  # not earlier, because ATTACH and VACUUM look the VFS up by name

    with ExitStack() as undo:
        undo.enter_context(_connections)
        _connections.apply(_shared_sqlite_locks)
        connection = Connection(path, flags, _VFS_NAME if _VFS_NAME in apsw.vfs_names() else None)
        held = undo.pop_all()
    return connection
