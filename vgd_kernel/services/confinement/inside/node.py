"""Runs a node's code in its worker, with a context that proxies calls to the platform."""

import asyncio
import inspect
import io
import marshal
import re
import sys
import time
from collections.abc import Awaitable, Callable, Coroutine, Generator, Mapping
from contextlib import suppress
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any, Self, cast

from vgd_kernel.model import Context, Message, Receive
from vgd_kernel.model.context import DEFAULT_STORE
from vgd_kernel.model.message import IMMUTABLE
from vgd_kernel.nodes.function._python_code import load, names, receiver
from vgd_kernel.services.confinement.frames import SEND
from vgd_kernel.services.confinement.inside.link import Link
from vgd_kernel.toolkit.python.results import is_message_list
from vgd_kernel.toolkit.python.table_functions import HANDLE, checked_table
from vgd_kernel.toolkit.runtime.folders import FlowFolder

# Context store proxies for sandboxed code; each access is a request to the platform.
#
# Trusted code gets the stored object itself and may mutate it. To match that, lists and dicts that
# were read or set are tracked until the handler returns, and written back if they changed.

_Place = tuple[str, str, str]
"""Scope, store and path."""


class Stores:
    """All scopes of one node.

    Attributes:
        is_used: There may be something to settle.
    """

    def __init__(self, link: Link) -> None:
        self._link = link
        self._lent: dict[_Place, tuple[Any, bytes]] = {}
        self._has_turn = self.is_used = False

    def ask(self, call: str, place: _Place, **more: Any) -> Any:
        """Send a request. Other sandboxed nodes wait until this code returns or awaits."""
        if not self._has_turn:
            self._has_turn = self.is_used = True
            with suppress(RuntimeError):
                asyncio.get_running_loop().call_soon(self._end_turn)
        return self._link.ask(call, scope=place[0], store=place[1], path=place[2], **more)

    def get(self, place: _Place) -> Any:
        """Return a value; within one turn always the same object."""
        if self._has_turn and place in self._lent:
            return self._lent[place][0]
        self._write_back(place)
        return self._lend(place, self.ask("get", place))

    def set(self, place: _Place, value: Any) -> None:
        self._write_back(place)
        self._lent = {at: lent for at, lent in self._lent.items() if not _overlap(at, place)}
        self.ask("set", place, value=value)
        self._lend(place, value)

    def settle(self) -> None:
        """Write back changed values and stop tracking them."""
        try:
            self._end_turn()
        finally:
            self._lent.clear()
            self.is_used = False

    def _end_turn(self) -> None:
        try:
            self._write_back(None)
        finally:
            if self._has_turn:
                self._has_turn = False
                self._link.notify("end_turn")

    def _lend(self, place: _Place, value: Any) -> Any:
        if type(value) not in IMMUTABLE:
            self._lent[place] = value, self._packed(value)
        return value

    def _write_back(self, near: _Place | None) -> None:
        for place, (value, before) in tuple(self._lent.items()):
            if (near is None or _overlap(place, near)) and (now := self._packed(value)) != before:
                self._lent[place] = value, now
                self.ask("set", place, value=value)

    def _packed(self, value: Any) -> bytes:
        return self._link.codec.write(0, 0, {"context": value})


def _overlap(first: _Place, second: _Place) -> bool:
    """Return whether one path contains the other."""
    short, long = sorted((first[2], second[2]), key=len)
    return first[:2] == second[:2] and bool(re.match(rf"{re.escape(short)}($|[.\[])", long))


class Store:
    """One scope; the part of `vgd_kernel.model.ContextStore` that code of nodes uses."""

    def __init__(self, stores: Stores, scope: str) -> None:
        self._stores = stores
        self._scope = scope

    def get(self, path: str, store: str = DEFAULT_STORE) -> Any:
        """Return a value, or UNDEFINED."""
        return self._stores.get((self._scope, store, path))

    def set(self, path: str, value: Any, store: str = DEFAULT_STORE) -> None:
        self._stores.set((self._scope, store, path), value)

    def keys(self, store: str = DEFAULT_STORE) -> Any:
        return self._stores.ask("keys", (self._scope, store, ""))

    def commit(self, path: str, store: str = DEFAULT_STORE) -> _Commit:
        """Return an awaitable that completes when the value is committed."""
        return _Commit(self._stores, (self._scope, store, path))


class _Commit:
    def __init__(self, stores: Stores, place: _Place) -> None:
        self._stores = stores
        self._place = place

    def __await__(self) -> Generator[None]:
        self._stores.ask("commit", self._place)
        yield


class InnerNode:
    """The subset of `vgd_kernel.model.Context` that a Python node's globals need.

    Attributes:
        path: The flow's folder.
        receive: Handles a message, once the code is loaded.
    """

    def __init__(
        self,
        link: Link,
        describe: Callable[[BaseException], dict[str, Any]],
        *,
        id: str,
        name: str,
        code: tuple[bytes, str, str],
        state: dict[str, Any] | None,
        folder: str = "",
        outputs: int = 1,
    ) -> None:
        """``code`` is the compiled message code, the start code and the stop code.

        ``state`` is None if the code uses no state.
        """
        self.id, self.name, self.state = id, name, state
        self.path = Path(folder)
        self.outputs = (self.emit,) * outputs  # only the first is called
        self.send = partial(link.add, SEND)
        self.now = time.monotonic
        self.receive: Receive
        self._link, self._describe, self._code = link, describe, code
        self._namespace: dict[str, Any] = {}
        self._stores = Stores(link)
        self._state_sent = b""
        self._numbers = count(1)
        self._timers: dict[int, tuple[Callable[[], Any], bool]] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self._closers: list[Callable[[], Any]] = []
        self._stdout = _Printed(lambda text: link.notify("print", text=text))
        self._stderr = _Printed(partial(self.log, level="warn"))

    def load(self) -> None:
        """Execute the module-level code and the start code."""
        sys.stdout, sys.stderr = self._stdout, self._stderr
        ctx, where = cast("Context", self), self.name and f"<node {self.name}>"
        namespace, (compiled, on_start, on_stop) = names(ctx), self._code
        code = marshal.loads(compiled)  # noqa: S302 - it comes from the platform
        self.receive = receiver(load(code, namespace, where=where), ctx)
        self._namespace = namespace
        if on_start:
            load(on_start, dict(namespace), where=where and f"{where} start")({})
        if on_stop:
            end = load(on_stop, dict(namespace), where=where and f"{where} stop")
            self._closers.append(partial(end, {}))

    def call_with_table(self, tables: list[Any], arguments: dict[str, Any]) -> Any:
        """Return the table that ``handle`` returns, or an awaitable of it."""
        result = self._namespace[HANDLE](*tables, **arguments)

        async def later() -> Any:
            return checked_table(await result)

        return later() if inspect.isawaitable(result) else checked_table(result)

    def settle(self) -> None:
        """Flush output, and send in-place changes of state and contexts to the platform."""
        if self._stdout.line or self._stderr.line:
            self._stdout.end_line()
            self._stderr.end_line()
        if self._stores.is_used:
            self._stores.settle()
        if self.state is not None:
            packed = self._link.codec.write(0, 0, {"state": self.state}, prefix="")
            if packed != self._state_sent:
                self._state_sent = packed
                self._link.notify("state", state=self.state)

    def fire(self, number: int) -> Any:
        """Run a timer's callback, unless the timer was canceled."""
        call, repeats = self._timers.get(number, (None, True))
        if not repeats:
            del self._timers[number]
        result = None if call is None else call()
        return result if inspect.isawaitable(result) else None

    def stop(self) -> Awaitable[None]:
        """Cancel the code's tasks and run its close callbacks."""

        async def close() -> None:
            for task in self._tasks:
                task.cancel()
            for call in reversed(self._closers):
                if inspect.isawaitable(result := call()):
                    await result

        return close()

    def emit(self, result: Any, *, clone_first: bool = False) -> None:
        """Send in Node-RED's return shape; what crosses is a copy anyway."""
        self._link.notify("emit", msg=_as_lists(result))

    def error(self, error: str | BaseException, msg: Message | None = None) -> None:
        failure = (
            self._describe(error) if isinstance(error, BaseException) else {"error": str(error)}
        )
        self._link.notify("error", failure=failure, msg=msg)

    def log(self, text: str, *, level: str = "info", msg: Message | None = None) -> None:
        self._link.notify("log", text=str(text), level=level)

    def status(self, fill: str = "", shape: str = "", text: str = "") -> None:
        self._link.notify("status", fill=fill, shape=shape, text=text)

    def done(self, msg: Message) -> None:
        self._link.notify("done", msg=msg)

    def display(self, bundle: Mapping[str, Any]) -> None:
        """Show a MIME bundle."""
        self._link.notify("display", bundle=bundle)

    def service(self, protocol: type) -> Self:
        """Substitute for the `FlowFolder`, of which ``node.folder`` needs only `path`."""
        if protocol is not FlowFolder:
            raise KeyError(protocol)
        return self

    def env(self, name: str) -> Any:
        """Return an environment value, or UNDEFINED."""
        return self._link.ask("env", name=name)

    def context(self, scope: str) -> Store:
        """Return the store of a scope."""
        return Store(self._stores, scope)

    def on_close(self, call: Callable[[], Any]) -> None:
        self._closers.append(call)

    def after(self, delay_s: float, call: Callable[..., None], *args: Any) -> _Timer:
        return self._timer(delay_s, partial(call, *args), repeats=False)

    def every(self, interval_s: float, call: Callable[..., None], *args: Any) -> _Timer:
        return self._timer(interval_s, partial(call, *args), repeats=True)

    def _timer(self, delay_s: float, call: Callable[[], Any], *, repeats: bool) -> _Timer:
        """Schedule a timer in the platform, so that each call is a job with limits."""
        number = next(self._numbers)
        self._link.notify("timer", number=number, delay_s=float(delay_s), repeats=repeats)
        self._timers[number] = call, repeats

        def cancel() -> None:
            if self._timers.pop(number, None):
                self._link.notify("cancel", number=number)

        return _Timer(cancel)

    def spawn(self, work: Coroutine[Any, Any, None], *, source: bool = False) -> None:
        """Run a coroutine as a background task."""

        async def guarded() -> None:
            try:
                await work
                self.settle()
            except Exception as error:  # noqa: BLE001 - the boundary of the code
                self.error(error)
            finally:
                if not source:
                    self._link.notify("tasks", change=-1)

        task = asyncio.get_running_loop().create_task(guarded())
        if not source:
            self._link.notify("tasks", change=1)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)


class _Timer:
    def __init__(self, cancel: Callable[[], None]) -> None:
        self.cancel = cancel


class _Printed(io.TextIOBase):
    """A text stream that sends each line to the node's log."""

    def __init__(self, log: Callable[[str], None]) -> None:
        self._log = log
        self.line = ""

    def write(self, text: str) -> int:
        """Log what ends with a line break, or has become long."""
        self.line += text
        if text.endswith("\n") or len(self.line) > io.DEFAULT_BUFFER_SIZE:
            self.end_line()
        return len(text)

    def end_line(self) -> None:
        """Log what has been written since the last line."""
        line, self.line = self.line, ""
        if line:
            self._log(line.removesuffix("\n"))


def _as_lists(result: Any) -> Any:
    if is_message_list(result):
        return [_as_lists(item) for item in result]
    return result
