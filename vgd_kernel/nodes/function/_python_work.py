"""Runs a Python node's code off the event loop: in a thread, in a process or on Dask."""

from __future__ import annotations

import asyncio
import dis
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import lru_cache
from types import CodeType
from typing import Any

from vgd_kernel.model import Context, Message, Receive
from vgd_kernel.model.runtime.folders import current
from vgd_kernel.nodes.function._python_code import Function, compile_code, load
from vgd_kernel.nodes.function._python_display import Display

LOOP_NAMES = frozenset({"node", "context", "flow", "global_", "env", "state"})
"""Names that are available only on the event loop, because they are not thread-safe."""

_CO_COROUTINE = 0x80

_loading = threading.Lock()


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

    def __call__(self, msg: Message) -> Any:
        """Return what the code returns for a message; it is loaded once per process."""
        return self._function()(msg)

    def load(self, msg: Message) -> None:
        """Run only the module code, in the thread or process that gets this call."""
        self._function()

    def _function(self) -> Function:
        with _loading:  # two first messages must not load a model twice
            return _loaded(self)


@lru_cache(64)
def _loaded(work: PythonWork) -> Function:
    names = {"__name__": f"node_{work.start}"} | current.folder.python_names()
    own = {"display": work.display} if work.display else {}
    return load(work.source, names | own, where=work.where)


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


def bound_to_loop(source: str) -> str:
    """Return ``await`` or the name that ties code to the event loop, or an empty string.

    Raises:
        ExpressionError: A syntax error.
    """
    codes = list(_codes(compile_code(source)))
    if any(code.co_flags & _CO_COROUTINE for code in codes):
        return "await"
    steps = [step for code in codes for step in dis.get_instructions(code)]
    own = {step.argval for step in steps if step.opname in ("STORE_NAME", "STORE_GLOBAL")}
    read = (step.argval for step in steps if step.opname in ("LOAD_NAME", "LOAD_GLOBAL"))
    return next((str(name) for name in read if name in LOOP_NAMES - own), "")


def _codes(code: CodeType) -> Iterator[CodeType]:
    yield code
    for inner in code.co_consts:
        if isinstance(inner, CodeType):
            yield from _codes(inner)
