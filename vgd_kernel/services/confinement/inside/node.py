"""Runs a node's code in its worker, with a context that proxies calls to the platform."""

from __future__ import annotations

import asyncio
import inspect
import io
import marshal
import sys
import time
from collections.abc import Awaitable, Callable, Coroutine, Mapping
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any, Self, cast

from vgd_kernel.model import Context, Message, Receive
from vgd_kernel.model.python.results import is_message_list
from vgd_kernel.model.runtime.folders import FlowFolder
from vgd_kernel.nodes.function._python_code import load, names, receiver
from vgd_kernel.services.confinement.frames import SEND
from vgd_kernel.services.confinement.inside.link import Link
from vgd_kernel.services.confinement.inside.stores import Store, Stores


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
        self._stores = Stores(link)
        self._state_sent = b""
        self._numbers = count(1)
        self._timers: dict[int, tuple[Callable[[], Any], bool]] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self._closers: list[Callable[[], Any]] = []
        self._stdout = _Printed(lambda text: link.tell("print", text=text))
        self._stderr = _Printed(partial(self.log, level="warn"))

    def load(self) -> None:
        """Execute the module-level code and the start code."""
        sys.stdout, sys.stderr = self._stdout, self._stderr
        ctx, where = cast("Context", self), self.name and f"<node {self.name}>"
        namespace, (compiled, on_start, on_stop) = names(ctx), self._code
        code = marshal.loads(compiled)  # noqa: S302 - it comes from the platform
        self.receive = receiver(load(code, namespace, where=where), ctx)
        if on_start:
            load(on_start, dict(namespace), where=where and f"{where} start")({})
        if on_stop:
            end = load(on_stop, dict(namespace), where=where and f"{where} stop")
            self._closers.append(partial(end, {}))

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
                self._link.tell("state", state=self.state)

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
        self._link.tell("emit", msg=_as_lists(result))

    def error(self, error: str | BaseException, msg: Message | None = None) -> None:
        failure = (
            self._describe(error) if isinstance(error, BaseException) else {"error": str(error)}
        )
        self._link.tell("error", failure=failure, msg=msg)

    def log(self, text: str, *, level: str = "info", msg: Message | None = None) -> None:
        self._link.tell("log", text=str(text), level=level)

    def status(self, fill: str = "", shape: str = "", text: str = "") -> None:
        self._link.tell("status", fill=fill, shape=shape, text=text)

    def done(self, msg: Message) -> None:
        self._link.tell("done", msg=msg)

    def display(self, bundle: Mapping[str, Any]) -> None:
        """Show a MIME bundle."""
        self._link.tell("display", bundle=bundle)

    def service(self, protocol: type) -> Self:
        """Stand in for the `FlowFolder`, of which ``node.folder`` needs only `path`."""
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
        self._link.tell("timer", number=number, delay_s=float(delay_s), repeats=repeats)
        self._timers[number] = call, repeats

        def cancel() -> None:
            if self._timers.pop(number, None):
                self._link.tell("cancel", number=number)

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
                    self._link.tell("tasks", change=-1)

        task = asyncio.get_running_loop().create_task(guarded())
        if not source:
            self._link.tell("tasks", change=1)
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
