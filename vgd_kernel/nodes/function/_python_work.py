"""Runs a Python node's code off the event loop: in a thread, in a process or on Dask."""

import asyncio
import dis
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import Future, wait
from dataclasses import dataclass
from functools import lru_cache
from types import CodeType
from typing import Any

from vgd_kernel.model import Context, Message, Receive, RunIn
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import clone_value
from vgd_kernel.nodes.function._python_code import (
    PythonEnvironment,
    compile_code,
    load,
    load_table_function,
)
from vgd_kernel.nodes.function._python_display import Display
from vgd_kernel.toolkit.python.table_functions import checked_table, raise_if_table_was_expected
from vgd_kernel.toolkit.runtime.folders import current

LOOP_NAMES = frozenset({"node", "context", "flow", "global_", "env", "state"})
"""Names that are available only on the event loop, because they are not thread-safe.

A thread has its own ``env``; see `ThreadEnvironment`.
"""

_CO_COROUTINE = 0x80

_loading = threading.Lock()


class ThreadEnvironment:
    """The ``env`` object of code in a thread. It asks the event loop, which evaluates variables."""

    def __init__(self, ctx: Context) -> None:
        self._environment = PythonEnvironment(ctx)
        self._loop = asyncio.get_running_loop()
        self._loop_thread = threading.get_ident()

    def get(self, name: str, default: Any = None) -> Any:
        """Return a variable's value, or the default if it is not defined."""
        if threading.get_ident() == self._loop_thread:  # the loop iterates a returned generator
            return self._environment.get(name, default)
        answer: Future[Any] = Future()

        def look_up() -> None:
            try:
                answer.set_result(self._environment.get(name, default))
            except Exception as error:  # noqa: BLE001 - raised again in the thread
                answer.set_exception(error)

        self._loop.call_soon_threadsafe(look_up)
        while not wait([answer], timeout=1).done:
            if not self._loop.is_running():  # or this thread would keep the process alive
                raise FlowError(f'env("{name}") is not available because the flow has stopped.')
        return answer.result()

    __call__ = get


@dataclass(frozen=True, slots=True)
class PythonWork:
    """A node's code as a picklable callable.

    Attributes:
        where: The file name for tracebacks. It may be empty.
        start: Identifies this start of the node, so that the module code runs again on a restart.
        display: Shows values below the node. None in other processes.
    """

    source: str
    where: str
    start: str
    display: Display | None = None

    def own_names(self) -> dict[str, Any]:
        """Return the globals that the code gets from its node."""
        return {"display": self.display} if self.display else {}

    def __call__(self, msg: Message) -> Any:
        """Return what the code returns for a message; it is loaded once per process."""
        function = _function(self, load)
        try:
            return function(msg)
        except (AttributeError, KeyError) as error:
            raise_if_table_was_expected(error, msg)
            raise

    def load(self, msg: Message) -> None:
        """Run only the module code, in the thread or process that gets this call."""
        _function(self, load)


@dataclass(frozen=True, slots=True, kw_only=True)
class ThreadWork(PythonWork):
    """Work that stays in this process, so it also has ``env``.

    `PythonWork` cannot gain a field, because it is pickled between different releases.
    """

    env: ThreadEnvironment

    def own_names(self) -> dict[str, Any]:
        return {"display": self.display, "env": self.env}


@dataclass(frozen=True, slots=True)
class TableWork:
    """Like `PythonWork`, for code whose ``handle`` takes and returns a table."""

    code: PythonWork

    def __call__(self, request: Message) -> Any:
        """Return the result for the tables and the keyword ``arguments`` of a request."""
        function = _function(self.code, load_table_function)
        arguments = clone_value(request["arguments"])
        return checked_table(function(*request["tables"], **request["named_tables"], **arguments))

    def load(self, request: Message) -> None:
        """Run only the module code, in the thread or process that gets this call."""
        _function(self.code, load_table_function)


_Loader = Callable[..., Callable[..., Any]]


def _function(work: PythonWork, loader: _Loader) -> Callable[..., Any]:
    with _loading:  # two first messages must not load a model twice
        return _loaded(work, loader)


@lru_cache(64)
def _loaded(work: PythonWork, loader: _Loader) -> Callable[..., Any]:
    names = {"__name__": f"node_{work.start}"} | current.folder.python_names()
    return loader(work.source, names | work.own_names(), where=work.where)


def loading_first(
    ctx: Context, load: Callable[[Message], Any], receive: Callable[[Message], Any]
) -> Receive:
    """Run the module code now, and return a handler that waits for it.

    If the code raises, the node has a fault until a message succeeds; each one loads it again.

    Args:
        load: An asynchronous handler whose work is `PythonWork.load`.
        receive: The asynchronous handler for messages.
    """
    is_loaded, in_order, has_fault = asyncio.Event(), asyncio.Lock(), False

    async def start() -> None:
        nonlocal has_fault
        try:
            await load({})
        except (Exception, SystemExit) as error:  # noqa: BLE001 - the author's code
            has_fault = True
            ctx.report_fault(f"its module code failed: {type(error).__name__}: {error}")
        else:
            ctx.report_ready()
        finally:
            is_loaded.set()

    async def handle(msg: Message) -> None:
        nonlocal has_fault
        async with in_order:  # or a newcomer could pass the messages that are waking
            await is_loaded.wait()
        await receive(msg)
        if has_fault:
            has_fault = False
            ctx.report_ready()

    ctx.report_starting("running its module code")
    ctx.spawn(start())
    return handle


def bound_to_loop(source: str, run_in: RunIn = "process") -> str:
    """Return ``await`` or the name that keeps code from running in a place, or an empty string.

    Raises:
        ExpressionError: A syntax error.
    """
    codes = list(_codes(compile_code(source)))
    if any(code.co_flags & _CO_COROUTINE for code in codes):
        return "await"
    steps = [step for code in codes for step in dis.get_instructions(code)]
    own = {step.argval for step in steps if step.opname in ("STORE_NAME", "STORE_GLOBAL")}
    read = (step.argval for step in steps if step.opname in ("LOAD_NAME", "LOAD_GLOBAL"))
    unavailable = LOOP_NAMES - {"env"} if run_in == "thread" else LOOP_NAMES
    return next((str(name) for name in read if name in unavailable - own), "")


def _codes(code: CodeType) -> Iterator[CodeType]:
    yield code
    for inner in code.co_consts:
        if isinstance(inner, CodeType):
            yield from _codes(inner)
