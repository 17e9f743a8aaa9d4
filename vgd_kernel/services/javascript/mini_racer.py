"""Creates V8 isolates with mini-racer: no files, no network, limited time and memory.

Callers with the same key share an isolate, which is freed when the last one closes it.
"""

import atexit
import json
import logging
import re
import threading
import weakref
from collections.abc import Callable
from functools import cache
from typing import Any

from vgd_kernel.model.errors import (
    ExpressionError,
    NodeMemoryError,
    NodeTimeoutError,
    PlatformError,
)
from vgd_kernel.model.services import JavaScript
from vgd_kernel.services.javascript.direct import DirectV8
from vgd_kernel.services.javascript.libraries import load_library, part
from vgd_kernel.services.javascript.native import Native, native
from vgd_kernel.services.javascript.v8 import V8, EndedError, address_space_problem, missing
from vgd_kernel.services.javascript.watchdog import Watchdog

MEMORY_LIMIT_BYTES = 256 * 2**20
"""Heap of one isolate; a script that needs more is ended. Node-RED shares 2 GB among all flows."""

_LOCATE_S = 10.0
"""How long finding the line of a syntax error may take; a busy machine must not lose it."""

_WHERE = re.compile(r"^<?[^:>]*>?:(\d+): ")
_guard = Watchdog()
_loading = threading.Lock()


class _Engine:
    """A reference-counted V8 isolate."""

    def __init__(self, memory_bytes: int) -> None:
        self.v8: V8 | None = _new_v8(memory_bytes)
        self.holders = 0
        self.is_given_up = False
        self.parts: set[str] = set()
        self.functions: dict[str, Callable[..., Any]] = {}
        _open.add(self)

    def close(self) -> None:
        """Free the isolate; safe to call more than once."""
        _open.discard(self)
        v8, self.v8 = self.v8, None
        if v8 is not None:
            v8.close()


def _new_v8(memory_bytes: int) -> V8:
    """Create a direct isolate if that is known to work here, or else a posted one.

    Raises:
        PlatformError: mini-racer is missing or unsupported, or V8 would crash this process.
    """
    from vgd_kernel.services.javascript.portable_isolate import PostedV8

    if why := address_space_problem():
        raise PlatformError(why)
    try:
        functions = native()
    except ImportError as error:
        raise missing() from error
    if functions is None or not verified(functions, _guard):
        return PostedV8(memory_bytes)
    return DirectV8(functions, _guard, memory_bytes)


_open: weakref.WeakSet[_Engine] = weakref.WeakSet()


@atexit.register
def _close_all() -> None:
    """Free all open isolates, because V8 hangs if the interpreter exits first."""
    for engine in list(_open):
        engine.close()


class MiniRacerIsolate:
    """A handle on an isolate; implements `vgd_kernel.model.services.JavaScript`."""

    def __init__(self, factory: MiniRacerFactory, key: str, engine: _Engine) -> None:
        self._factory = factory
        self._key = key
        self._engine: _Engine | None = engine

    def _v8(self) -> V8:
        if self._engine is not None and self._engine.is_given_up:
            raise PlatformError(
                "JavaScript exceeded its time limit in asynchronous code. On this system, that "
                "stops all JavaScript functions of the flow. Fix the loop and restart the flow."
            )
        if self._engine is None or self._engine.v8 is None:
            raise PlatformError("This isolate is closed. Create a new one.")
        return self._engine.v8

    def evaluate(self, source: str, *, timeout_s: float = 10.0) -> Any:
        """Evaluate a script and return its value (JSON types).

        Raises:
            ExpressionError: A syntax error or an exception, with line.
            NodeTimeoutError: It took longer than ``timeout_s``.
            NodeMemoryError: It needed too much memory.
        """
        source_bytes = source.encode("utf-8", "replace")
        try:
            text = self._v8().evaluate(source_bytes, timeout_s).decode()
        except EndedError as end:
            raise self._termination_error(end, timeout_s) from None
        if text[0] == "S":
            raise ExpressionError(_located(source) or text[1:])
        if text[0] == "X":
            raise ExpressionError(text[1:])
        return json.loads(text[1:])

    def enter(self, text: bytes, *, timeout_s: float = 10.0, settle: bool = False) -> bytes:
        """Call the isolate's entry point with a string; raises as `evaluate` does."""
        try:
            return self._v8().enter(text, timeout_s, settle=settle)
        except EndedError as end:
            raise self._termination_error(end, timeout_s) from None

    def answer(self, answer: Callable[[bytes], bytes]) -> None:
        """Answer what scripts ask by ``__host.ask``."""
        v8 = self._v8()
        assert self._engine is not None, "it has an isolate"
        functions = self._engine.functions

        def route(question: bytes) -> bytes:
            if not question.startswith(b"@"):  # which marks the questions of modules
                return answer(question)
            from vgd_kernel.services.javascript.modules.loading import call

            return call(functions, question[1:])

        v8.answer = route

    def provide(self, name: str) -> None:
        """Give scripts a part of Node.js's library, unless they have it."""
        if self._engine is None or name in self._engine.parts:
            return
        if name.startswith("node:"):
            self._provide_module(self._engine, name.removeprefix("node:"))
        else:
            self.evaluate(part(name))
        self._engine.parts.add(name)

    def _provide_module(self, engine: _Engine, module: str) -> None:
        from vgd_kernel.services.javascript.modules import loading  # few isolates need it

        for name in loading.parts_of(module):
            if not name.endswith("/"):
                self.provide(name)
            elif name not in engine.parts:
                engine.functions.update(loading.functions(name[:-1]))
                self.evaluate(loading.script(name[:-1]))
                engine.parts.add(name)

    def _termination_error(self, end: EndedError, timeout_s: float) -> Exception:
        if end.stuck:
            self._give_up()
            return _too_long(timeout_s)
        if retained_bytes := self._v8().recover_memory():
            limit_mib = self._factory.memory_bytes >> 20
            error = NodeMemoryError(
                f"JavaScript exceeded its memory limit of {limit_mib} MiB and was stopped. Split "
                "the message."
            )
            if retained_bytes > self._factory.memory_bytes / 2:
                error.retained_bytes = retained_bytes
            return error
        if end.late:
            return _too_long(timeout_s)
        return PlatformError(
            "JavaScript finished without a result. Its entry point must return a string."
        )

    def _give_up(self) -> None:
        """Discard a hung isolate; the next request for its key creates a new one."""
        self._factory.forget(self._key)
        if self._engine is not None:
            self._engine.is_given_up = True
            self._engine.close()

    def close(self) -> None:
        """Release the isolate; the last handle frees it. Safe to call more than once."""
        if self._engine is not None:
            engine, self._engine = self._engine, None
            self._factory.release(self._key, engine)


def _too_long(timeout_s: float) -> NodeTimeoutError:
    return NodeTimeoutError(
        f"JavaScript ran longer than {timeout_s:g} s and was stopped. Use a timer or a promise to "
        "wait."
    )


def _located(source: str) -> str:
    """Return a syntax error with its line number, which requires compiling the script again."""
    from concurrent.futures import ThreadPoolExecutor

    from py_mini_racer import JSEvalException, JSTimeoutException, MiniRacer

    def compile_again() -> str:
        with MiniRacer() as racer:
            try:
                racer.eval(source, timeout_sec=_LOCATE_S)
            except JSTimeoutException:
                return ""
            except JSEvalException as error:
                return str(error)
        return ""

    # In a thread: a MiniRacer made where a loop runs uses that loop.
    with ThreadPoolExecutor(1) as pool:
        return _message(pool.submit(compile_again).result())


def _message(text: str) -> str:
    """Return ``line N: TypeError: …`` of V8's message."""
    first = text.strip().split("\n", 1)[0]
    match = _WHERE.match(first)
    return f"line {match[1]}: {first[match.end() :]}" if match else first


class MiniRacerFactory:
    """Makes isolates; implements `vgd_kernel.model.services.JavaScriptFactory`."""

    def __init__(self, memory_bytes: int | None = None) -> None:
        """``memory_bytes`` is the heap limit per isolate."""
        self.memory_bytes = memory_bytes or MEMORY_LIMIT_BYTES
        self._engines: dict[str, _Engine] = {}
        self._lock = threading.Lock()

    def isolate(self, key: str) -> JavaScript:
        """Return a handle on the isolate for a key (the flow's ID), creating it if needed."""
        with self._lock:
            engine = self._engines.get(key)
            if engine is None:
                engine = self._engines[key] = _Engine(self.memory_bytes)
            engine.holders += 1
        return MiniRacerIsolate(self, key, engine)

    def library(self, name: str) -> Callable[[bytes], bytes]:
        """Return a function that calls a bundled library, with JSON arguments and result."""
        with _loading:
            return load_library(_libraries(), name)

    def release(self, key: str, engine: _Engine) -> None:
        with self._lock:
            engine.holders -= 1
            if engine.holders > 0:
                return
            if self._engines.get(key) is engine:
                del self._engines[key]
        engine.close()

    def forget(self, key: str) -> None:
        """Drop an unusable isolate, so that the next request creates a new one."""
        with self._lock:
            self._engines.pop(key, None)


@cache
def _libraries() -> JavaScript:
    """Return the isolate of the libraries, which lasts as long as the process."""
    return MiniRacerFactory().isolate("libraries")


LIMIT_S = 60.0

logger = logging.getLogger(__name__)


@cache
def verified(functions: Native, guard: Watchdog) -> bool:
    """Test that V8 can be called directly; if not, log the reason and return False."""
    try:
        _check(functions, guard)
    except Exception as error:  # noqa: BLE001 - any failure selects the fallback
        logger.warning("JavaScript uses V8's slower interface, because a test failed: %s", error)
        return False
    return True


def _check(functions: Native, guard: Watchdog) -> None:
    """Pass one-byte and two-byte strings into JavaScript, back to Python, and out again."""
    isolate = DirectV8(functions, guard, 64 * 2**20)
    try:
        isolate.answer = lambda question: question + b"?"
        isolate.evaluate(b"__host.enter = text => __host.ask(text) + '!'; 0", LIMIT_S)
        for text in map(str.encode, ("a", "é", "日😀")):
            if (result := isolate.enter(text, LIMIT_S, settle=False)) != text + b"?!":
                raise ValueError(f"the result for {text!r} was {result!r}")
    finally:
        isolate.close()
