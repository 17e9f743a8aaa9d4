"""Calls a V8 isolate through mini-racer's portable C interface.

The isolate has its own thread. A call posts two tasks to it: one runs the code, and one returns the
result. Microtasks run between them. Meanwhile the caller waits on a queue, answers the scripts'
requests (on its own thread, as in `direct`), and enforces the limits.

The interface lacks three things that `direct` uses:

* It cannot create realms. ``realms.js`` emulates them.
* It cancels tasks, but not microtasks. A heap limit of one byte stops those at the next garbage
  collection. If they allocate nothing, the isolate must be discarded.
* It cannot measure buffers, so the growth of the process during a call is used instead.
"""

import ctypes
import threading
import weakref
from collections.abc import Callable
from functools import cache
from importlib.resources import files
from queue import Empty, SimpleQueue
from time import perf_counter
from typing import Any

import msgspec
import psutil  # type: ignore[import-untyped]

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.javascript.v8 import BOOT, FLAGS, EndedError, missing
from vgd_kernel.system.host import thread_stack_bytes

_SCRIPTS = ("realms.js", "portable_isolate.js")

_STRING, _FIRST_ERROR = 5, 200
"""mini-racer's types of values."""

_IGNORED, _RESULT, _SIGNAL = _EVENTS = range(3)
"""Why V8 calls back. The ID of a callback consists of this and the ID of the context."""

_POLL_S = 0.05

_GRACE_POLLS = 60
"""How long cancelled code may keep running. Polls are counted, so a stalled process loses none."""

_isolates: weakref.WeakValueDictionary[int, PostedV8] = weakref.WeakValueDictionary()


def _flags() -> list[str]:
    """Return V8's flags. It assumes 984 KiB of stack, and would crash on a thread with less."""
    stack_kib = min(984, thread_stack_bytes() // 1024 * 3 // 4)
    return [*FLAGS, f"--stack-size={stack_kib}"]


@cache
def _library() -> tuple[Any, Any]:
    """Return mini-racer's library, and the callback of all isolates."""
    try:
        from py_mini_racer._dll import MR_CALLBACK, init_mini_racer
    except ImportError as error:
        raise missing() from error
    dll = init_mini_racer(flags=_flags(), ignore_duplicate_init=True)

    def dispatch(callback_id: int, value: Any) -> None:
        context, event = divmod(callback_id, len(_EVENTS))
        if (isolate := _isolates.get(context)) is not None:
            isolate.notify(event, value)

    _callbacks.append(MR_CALLBACK(dispatch))
    return dll, _callbacks[0]


_callbacks: list[Any] = []
"""Keeps the callbacks alive, even if two threads load the library concurrently."""


def _process_bytes() -> int:
    """Return the size of this process; on Linux and Windows, including its untouched pages."""
    try:
        sizes = psutil.Process().memory_info()
        return int(getattr(sizes, "data", 0) or getattr(sizes, "private", 0) or sizes.rss)
    except psutil.Error, OSError:  # in a sandbox, which limits the whole process
        return 0


class PostedV8:
    """Implements `vgd_kernel.services.javascript.v8.V8` by posting tasks to its thread.

    Attributes:
        answer: Answers what scripts ask in the middle of a call; must not raise.
    """

    def __init__(self, memory_limit_bytes: int) -> None:
        """Make an isolate.

        Raises:
            PlatformError: mini-racer is not installed, or another version than is known here.
        """
        self.answer: Callable[[bytes], bytes] = lambda asked: b""
        self._dll, callback = _library()
        self._limit = self._heap_limit = memory_limit_bytes
        self._busy = threading.Lock()
        self._events: SimpleQueue[Any] = SimpleQueue()  # questions (bytes), and results
        self._answers: SimpleQueue[bytes] = SimpleQueue()
        self._garbage: list[Any] = []
        self._tasks: tuple[int, ...] = ()
        self._is_cancelled = self._is_closing = self._is_heavy = False
        self._initial_bytes = 0  # of the process, early in a call that takes long
        self._context: int = self._dll.mr_init_context(callback)
        self._ids = self._context * len(_EVENTS)
        _isolates[self._context] = self
        self._boot()
        self._limit_heap(memory_limit_bytes)

    def _boot(self) -> None:
        dll, context, result = self._dll, self._context, self._ids + _RESULT
        script = b"".join((files(__package__) / name).read_bytes() for name in _SCRIPTS)
        source = b"(function () { %s return connect(%s, this, %d); })" % (script, BOOT, CHUNK_UNITS)
        for code in (source, b"[]"):
            dll.mr_eval(context, self._text(code), result)
        connect, self._no_arguments = self._booted(), self._booted()
        signal = dll.mr_make_js_callback(context, self._ids + _SIGNAL)
        dll.mr_call_function(context, connect, signal, self._no_arguments, result)
        port = self._booted()
        self._run, self._evaluate, self._settle, self._take, memory = (
            dll.mr_get_object_item(context, port, self._text(name))
            for name in (b"run", b"evaluate", b"settle", b"take", b"memory")
        )
        self._mailbox = Mailbox(memory.contents.value.value_ptr)

    def _booted(self) -> Any:
        """Return the next result. Using an error as an object would crash the process."""
        handle = self._events.get()
        if (value := handle.contents).type >= _FIRST_ERROR:
            reason = ctypes.string_at(value.value.value_ptr, value.len).decode()
            self._free()
            raise PlatformError(f"JavaScript failed to start: {reason}. Reinstall mini-racer.")
        return handle

    def _text(self, text: bytes) -> Any:
        return self._dll.mr_alloc_string_val(self._context, text, len(text), _STRING)

    def _bytes(self, handle: Any) -> bytes | None:
        """Free a value, and return it if it is a string."""
        value = handle.contents
        text = ctypes.string_at(value.value.value_ptr, value.len) if value.type == _STRING else None
        self._dll.mr_free_value(self._context, handle)
        return text

    def _limit_heap(self, limit_bytes: int) -> None:
        self._dll.mr_set_hard_memory_limit(self._context, limit_bytes)

    def notify(self, event: int, value: Any) -> None:
        """Handle a callback on the isolate's thread."""
        if event == _RESULT:
            self._events.put(value)
            return
        # Freeing it here could free the context too, which would wait for this very thread.
        self._garbage.append(value)
        if event == _SIGNAL:
            self._mailbox.serve(self._relay)

    def _relay(self, question: bytes) -> bytes:
        """Have the caller's thread answer a question."""
        self._events.put(question)
        return self._answers.get()

    def evaluate(self, source: bytes, timeout_s: float) -> bytes:
        return self._guarded(self._evaluate, self._take, source, timeout_s)

    def enter(self, text: bytes, timeout_s: float, *, settle: bool) -> bytes:
        return self._guarded(self._run, self._settle if settle else self._take, text, timeout_s)

    def _guarded(self, function: Any, finish: Any, text: bytes, timeout_s: float) -> bytes:
        with self._busy:
            if self._is_closing:
                raise PlatformError("This isolate is closed. Create a new one.")
            result = self._call(function, finish, text, timeout_s)
            if result is None or self._exceeds_memory():
                raise EndedError(late=False)
            if self._heap_limit > self._limit:
                self._dll.mr_low_memory_notification(self._context)
                self._heap_limit = self._limit
                self._limit_heap(self._limit)
            return result

    def _call(self, function: Any, finish: Any, text: bytes, timeout_s: float) -> bytes | None:
        post, context, none = self._dll.mr_call_function, self._context, self._no_arguments
        self._is_cancelled = False
        self._garbage.append(argument := self._text(text))
        try:
            self._tasks = (
                post(context, function, argument, none, self._ids + _IGNORED),
                post(context, finish, none, none, self._ids + _RESULT),
            )
            result = self._wait(perf_counter() + timeout_s)
        except BaseException:  # including KeyboardInterrupt
            self._stop()
            raise
        return self._bytes(result)

    def _next_event(self, answer: Callable[[bytes], bytes]) -> Any:
        """Return the result; None if there was a question instead, or nothing for a while."""
        try:
            event = self._events.get(timeout=_POLL_S)
        except Empty:
            event = None
        if type(event) is bytes:
            reply = b""
            try:
                reply, event = answer(event), None
            finally:
                self._answers.put(reply)
        for _ in range(len(self._garbage)):
            self._dll.mr_free_value(self._context, self._garbage.pop())
        return event

    def _wait(self, deadline_s: float) -> Any:
        weigh_at_s, self._initial_bytes = perf_counter() + _POLL_S / 2, 0
        while (result := self._next_event(self.answer)) is None:
            if (now_s := perf_counter()) > weigh_at_s:
                weigh_at_s, size = now_s + _POLL_S / 2, _process_bytes()
                self._initial_bytes = self._initial_bytes or size
                # The heap, its garbage, and buffers of twice its size
                self._is_heavy = size - self._initial_bytes > 4 * self._limit
            if now_s > deadline_s or self._is_cancelled or self._is_closing or self._is_heavy:
                raise EndedError(late=True)
        return result

    def _stop(self) -> None:
        """End the call in progress.

        Raises:
            EndedError: That is impossible, so the isolate has been freed.
        """
        self._mailbox.header.is_cancelled = True
        for task in self._tasks:
            self._dll.mr_cancel_task(self._context, task)
        self._is_heavy = self._exceeds_memory()
        self._limit_heap(1)
        has_ended = self._drain()
        self._limit_heap(self._heap_limit)
        if has_ended:  # a termination that came too late must not hit the next call
            none = self._no_arguments
            self._dll.mr_call_function(self._context, self._take, none, none, self._ids + _RESULT)
        if not (has_ended and self._drain()):
            self._free()
            raise EndedError(late=True, stuck=True)
        self._mailbox.header.is_cancelled = False

    def _drain(self) -> bool:
        """Discard the next result; return whether it came in time."""
        for _ in range(_GRACE_POLLS):
            until_s = perf_counter() + _POLL_S / 2
            while perf_counter() < until_s:
                if (result := self._next_event(lambda question: b"")) is not None:
                    self._bytes(result)
                    return True
        return False

    def cancel(self) -> None:
        """End the call in progress; may be called in another thread."""
        self._is_cancelled = True

    def _exceeds_memory(self) -> bool:
        return self._is_heavy or bool(self._dll.mr_hard_memory_limit_reached(self._context))

    def recover_memory(self) -> int:
        """If the limit was reached, collect garbage and return the bytes still held; else 0.

        The next call, in which scripts release them, is charged only for what it adds.
        """
        with self._busy:
            if self._is_closing or not self._exceeds_memory():
                return 0
            self._is_heavy, initial_bytes = False, self._initial_bytes
            self._limit_heap(0)
            self._call(self._take, self._take, b"", 60)  # absorbs a pending termination
            self._dll.mr_low_memory_notification(self._context)
            statistics = self._bytes(self._dll.mr_heap_stats(self._context)) or b""
            heap_bytes = int(msgspec.json.decode(statistics)["used_heap_size"])
            self._heap_limit = heap_bytes + self._limit
            self._limit_heap(self._heap_limit)
            growth = _process_bytes() - initial_bytes if initial_bytes else 0
            return max(heap_bytes, growth if growth > 2 * self._limit else 0)

    def _free(self) -> None:
        self._is_closing = True
        if _isolates.pop(self._context, None) is not None:
            self._answers.put(b"")  # in case that a script waits for one
            self._dll.mr_free_context(self._context)

    def close(self) -> None:
        """Terminate any call and free the isolate; safe to call more than once."""
        self._is_closing = True
        # The calling thread may never return if the interpreter is ending.
        if self._busy.acquire(timeout=2 * _GRACE_POLLS * _POLL_S):
            try:
                self._free()
            finally:
                self._busy.release()


CHUNK_UNITS = 8192
"""UTF-16 code units in a chunk. They become the arguments of one call, on V8's stack."""

_HEADER_BYTES = 64
_QUESTION, _ANSWER, _CLOCK = range(3)


class _Header(ctypes.Structure):
    _fields_ = tuple(
        (name, ctypes.c_double)
        for name in ("request", "start", "length", "time_ms", "is_cancelled")
    )


class Mailbox:
    """The shared memory through which scripts call Python in chunks; see ``portable_isolate.js``.

    Attributes:
        header: The request, the start of the chunk and the length of the whole text.
    """

    def __init__(self, address: int) -> None:
        """Use the memory of a ``SharedArrayBuffer``."""
        self.header = _Header.from_address(address)
        chunk = (ctypes.c_char * (2 * CHUNK_UNITS)).from_address(address + _HEADER_BYTES)
        self._chunk = memoryview(chunk).cast("B")  # checks the bounds
        self._text = bytearray()

    def serve(self, answer: Callable[[bytes], bytes]) -> None:
        """Handle the request that a script has written, while it waits."""
        header, start = self.header, 2 * int(self.header.start)
        if header.request == _CLOCK:
            header.time_ms = perf_counter() * 1000
            return
        if header.request == _QUESTION:
            self._text[start:] = self._chunk[: 2 * int(header.length) - start]
            if len(self._text) < 2 * header.length:
                return
            reply = answer(self._text.decode("utf-16-le", "replace").encode())
            self._text = bytearray(reply.decode(errors="replace"), "utf-16-le")
            header.length, start = len(self._text) // 2, 0
        part = self._text[start : start + len(self._chunk)]
        self._chunk[: len(part)] = part
        if start + len(part) == len(self._text):
            self._text.clear()
