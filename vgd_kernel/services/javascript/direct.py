"""Calls a V8 isolate directly on the caller's thread: 3 us for a string round trip.

mini-racer uses a thread per isolate, so its calls take 14 us if both cores are awake and 60 us
otherwise. Its library also exports V8's C++ interface, which lets any one thread enter an isolate:

* One handle scope is opened when the isolate is created, and V8's handle stack is reset after every
  call.
* V8 detects stack overflow by address, so the limit is updated when another thread enters.
* Scripts may call back mid-call, to make a request, read the clock or create a realm.
* Another thread stops running JavaScript, including microtasks, with ``TerminateExecution``.
"""

import ctypes
import threading
from collections.abc import Callable
from time import perf_counter
from typing import Any

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.javascript.native import HeapStatistics, MemoryWatch, Native, TextView
from vgd_kernel.services.javascript.v8 import BOOT, EndedError
from vgd_kernel.services.javascript.watchdog import Watchdog

_STACK_BYTES = 984 * 1024
"""The JavaScript stack size; V8's default, as in Node-RED."""

_TASKS_EVERY = 64
"""After how many calls V8's own tasks run (finalizers, steps of the garbage collector)."""

_END_S = 5.0
"""How long `close` waits for a canceled call in another thread."""

_AGAIN_S = 0.05
"""Interval for repeating the cancellation, which a call that is just starting can miss."""

_EVERY_GC = 0x3F
_ENTRIES = b"""
  const text = value => { if (typeof value !== 'string') throw 'no text'; return value; };
  const run = given => text(port.host.enter(given)), settle = () => text(port.host.settle());
  let asked = '', answered = '', made = null;
  const cell = new Float64Array(1), question = () => asked, answer = given => { answered = given; };
  const realm = given => { made = given; };
  const join = (knock, tick, make) => {
    port.host.realm = () => { make(); const found = made; made = null; return found; };
    port.host.clock = () => { tick(); return cell[0]; };
    port.host.ask = given => { asked = text(given); answered = ''; knock(); return answered; };
  };
  return { run, settle, evaluate: port.evaluate, question, answer, realm, join, cell: cell.buffer };
"""
"""The entry points. Each returns a string or throws, because only strings can be read."""

_CALLBACK = ctypes.CFUNCTYPE(None, ctypes.c_void_p)

_silent = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_void_p)(lambda message, data: None)
"""A message listener that stops V8 from printing uncaught exceptions."""


class DirectV8:
    """Implements `vgd_kernel.services.javascript.v8.V8` through V8's C++ interface.

    Attributes:
        answer: Answers what scripts ask in the middle of a call; must not raise.
    """

    def __init__(self, native: Native, guard: Watchdog, memory_limit_bytes: int) -> None:
        self.answer: Callable[[bytes], bytes] = lambda asked: b""
        self._native = native
        self._guard = guard
        self._limit = memory_limit_bytes
        self._busy = threading.Lock()
        self._cancelling = threading.Lock()
        self._running = False
        self._cancelled = False
        self._thread = 0
        self._calls = self._retained_buffer_bytes = 0
        self._holder = (ctypes.c_void_p * 2)()  # a MiniRacer::IsolateHolder: allocator, isolate
        native.holder_make(self._holder)
        self._isolate: int = self._holder[1] or 0
        self._watch = MemoryWatch(hard_limit=memory_limit_bytes)
        native.add_gc_epilogue(
            self._isolate, native.after_gc, ctypes.addressof(self._watch), _EVERY_GC
        )
        self._view = TextView()
        self._arguments = (ctypes.c_void_p * 1)()
        self._platform = native.platform()
        self._call: Callable[..., int | None] = native.call
        self._boot()

    def _boot(self) -> None:
        native, isolate = self._native, self._isolate
        self._enter_isolate()
        words = ctypes.c_size_t
        self._next = words.from_address(native.next_address(isolate))
        self._stack_limit = words.from_address(native.limit_address(isolate))
        ctypes.c_int.from_address(native.level_address(isolate)).value += 1
        native.add_message_listener(isolate, ctypes.cast(_silent, ctypes.c_void_p), None)
        self._context: int = native.context_make(isolate, *[None] * 7)
        self._global: int = native.context_global(self._context)
        source = b"(() => { const port = " + BOOT + b";" + _ENTRIES
        source += b"})()"
        native.context_enter(self._context)
        script = native.script_compile(self._context, self._text(source), None)
        port = native.script_run(script, self._context)
        names = (b"run", b"settle", b"evaluate", b"question", b"answer", b"realm")
        entries = (native.object_get(port, self._context, self._text(name)) for name in names)
        self._run, self._settle, self._evaluate, self._question, self._answer, self._realm = entries
        join, cell = (
            native.object_get(port, self._context, self._text(name)) for name in (b"join", b"cell")
        )
        self._clock = ctypes.c_double.from_address(native.buffer_data(cell))
        self._callbacks = tuple(map(_CALLBACK, (self._on_ask, self._on_clock, self._make_realm)))
        functions = (ctypes.c_void_p * len(self._callbacks))()
        for index, callback in enumerate(self._callbacks):
            address = ctypes.cast(callback, ctypes.c_void_p)
            functions[index] = native.function_make(self._context, address, None, 0, 0, 0)
        native.call(join, isolate, self._context, self._global, len(functions), functions)
        native.context_exit(self._context)
        self._base = self._next.value
        self._base_limit = self._stack_limit.value
        native.isolate_exit(isolate)

    def _enter_isolate(self) -> None:
        native = self._native
        native.isolate_enter(self._isolate)
        thread = threading.get_ident()
        if thread != self._thread:
            self._thread = thread
            native.set_stack_limit(self._isolate, native.stack_position() - _STACK_BYTES)

    def _text(self, text: bytes) -> int:
        make = self._native.text_of_ascii if text.isascii() else self._native.text_of_utf8
        handle: int | None = make(self._isolate, text, 0, len(text))
        if handle is None:
            raise PlatformError(
                f"A string of {len(text):,} bytes exceeds the JavaScript limit of 512 MiB. Split "
                "the message."
            )
        return handle

    def _bytes(self, text: int) -> bytes:
        view = self._view
        at = ctypes.addressof(view)
        self._native.view_make(at, self._isolate, text)
        if view.is_one_byte:
            data = ctypes.string_at(view.data, view.length)
            if not data.isascii():
                data = data.decode("latin-1").encode()
        else:
            wide = ctypes.string_at(view.data, 2 * view.length)
            data = wide.decode("utf-16-le", "replace").encode()
        self._native.view_free(at)
        return data

    def evaluate(self, source: bytes, timeout_s: float) -> bytes:
        return self._guarded(self._evaluate, source, timeout_s, settle=False)

    def enter(self, text: bytes, timeout_s: float, *, settle: bool) -> bytes:
        return self._guarded(self._run, text, timeout_s, settle=settle)

    def _guarded(self, function: int, text: bytes, timeout_s: float, *, settle: bool) -> bytes:
        """Call a function on this thread, for a limited time."""
        native, isolate, guard = self._native, self._isolate, self._guard
        with self._busy:
            if not isolate:
                raise PlatformError("This isolate is closed. Create a new one.")
            self._enter_isolate()
            self._running = True
            deadline_s = guard.begin(self, timeout_s)
            try:
                self._arguments[0] = self._text(text)
                result = self._call(
                    function, isolate, self._context, self._global, 1, self._arguments
                )
                native.run_microtasks(isolate)
                if settle and result and not self._cancelled:
                    result = self._call(self._settle, isolate, self._context, self._global, 0, None)
                self._calls += 1
                if self._calls % _TASKS_EVERY == 0:
                    self._run_tasks()
                    self.enforce_memory_limit()
                if not result or self._cancelled or self._watch.hard_reached:
                    raise EndedError(late=self._cancelled or perf_counter() > deadline_s)
                return self._bytes(result)
            finally:
                guard.end(self)
                with self._cancelling:
                    self._running = False
                if self._cancelled or self._watch.hard_reached:
                    self._cancelled = False
                    native.cancel_terminate(isolate)
                self._next.value = self._base
                if self._stack_limit.value != self._base_limit:
                    self._stack_limit.value = self._base_limit
                    native.delete_extensions(isolate)
                if self._watch.hard_limit > self._limit and not self._watch.hard_reached:
                    native.collect_garbage(isolate)
                    self._watch.hard_limit, self._retained_buffer_bytes = self._limit, 0
                native.isolate_exit(isolate)

    def _run_tasks(self) -> None:
        while self._native.run_task(self._platform, self._isolate, 0):
            pass

    def _on_clock(self, _call: int) -> None:
        """Handle ``__host.clock()``."""
        self._clock.value = perf_counter() * 1000

    def _on_ask(self, _call: int) -> None:
        """Handle ``__host.ask(text)``."""
        native, isolate = self._native, self._isolate
        question = self._call(self._question, isolate, self._context, self._global, 0, None)
        if not question:
            return
        arguments = (ctypes.c_void_p * 1)(self._text(self.answer(self._bytes(question))))
        native.call(self._answer, isolate, self._context, self._global, 1, arguments)

    def _make_realm(self, _call: int) -> None:
        """Handle ``__host.realm()``: create a new context and return its ``eval``."""
        native, isolate = self._native, self._isolate
        context = native.context_make(isolate, *[None] * 7)
        native.set_token(context, native.token(self._context))
        scope = native.context_global(context)
        arguments = (ctypes.c_void_p * 1)(native.object_get(scope, context, self._text(b"eval")))
        native.call(self._realm, isolate, self._context, self._global, 1, arguments)

    def cancel(self) -> None:
        """End the call in progress; may be called in another thread."""
        with self._cancelling:
            if self._running:
                self._cancelled = True
                self._native.terminate(self._isolate)

    def enforce_memory_limit(self) -> None:
        """Terminate the current call if its off-heap buffers exceed the limit."""
        with self._cancelling:
            limit = self._retained_buffer_bytes + 2 * self._limit
            if self._running and self._native.external_bytes(self._isolate, 0) > limit:
                self._watch.hard_reached = True
                self._native.terminate(self._isolate)

    def recover_memory(self) -> int:
        """If the limit was reached, collect garbage and return the bytes still held; else 0.

        V8 notices the limit only at a collection, so that can be several times the limit. The next
        call, in which scripts release it, is therefore charged only for what it adds.
        """
        watch = self._watch
        if not watch.hard_reached:
            return 0
        statistics = HeapStatistics()
        with self._busy:
            watch.hard_limit = 0
            self._enter_isolate()
            self._native.collect_garbage(self._isolate)
            self._native.heap_statistics(self._isolate, ctypes.addressof(statistics))
            self._retained_buffer_bytes = self._native.external_bytes(self._isolate, 0)
            self._native.isolate_exit(self._isolate)
            watch.hard_reached = False
            watch.hard_limit = statistics.used_bytes + self._limit
        return int(statistics.used_bytes + self._retained_buffer_bytes)

    def close(self) -> None:
        """Terminate any call and free the isolate; safe to call more than once."""
        until_s = perf_counter() + _END_S
        self.cancel()
        while not self._busy.acquire(timeout=_AGAIN_S):
            if perf_counter() > until_s:
                return  # its thread is frozen because the interpreter is exiting
            self.cancel()
        try:
            isolate, self._isolate = self._isolate, 0
            if isolate:
                self._native.holder_free(self._holder)
        finally:
            self._busy.release()

    def __repr__(self) -> Any:
        return f"<DirectV8 {self._isolate:#x}>"
