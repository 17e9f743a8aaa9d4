"""Portable sending and handling of signals, including stop requests and CPU time ticks.

On Windows, `os.kill` ends a process without running its handlers, so a worker could not save its
state. There, a process that handles a signal waits for a named event, which `send_signal` sets.
"""

import _thread
import atexit
import os
import signal
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from types import FrameType
from typing import Any

KILL = 9
"""SIGKILL. On Windows it becomes the exit code."""

if sys.platform == "win32":
    import ctypes
    from ctypes import wintypes
    from pathlib import Path

    INTERRUPT = signal.SIGBREAK

    _EVENT_MODIFY_STATE, _INFINITE = 2, 0xFFFFFFFF
    _GONE = (5, 87)  # ERROR_ACCESS_DENIED while it is being removed, then ERROR_INVALID_PARAMETER
    _kernel = ctypes.WinDLL("kernel32", use_last_error=True)
    _kernel.CreateEventW.restype = _kernel.OpenEventW.restype = wintypes.HANDLE
    _kernel.SetEvent.argtypes = _kernel.CloseHandle.argtypes = (wintypes.HANDLE,)
    _kernel.WaitForSingleObject.argtypes = (wintypes.HANDLE, wintypes.DWORD)

    def _event_name(pid: int, number: int) -> str:
        return f"vgd-signal-{pid:d}-{number:d}"

    @cache
    def _listen(number: int) -> None:
        event = _kernel.CreateEventW(None, False, False, _event_name(os.getpid(), number))
        if not event:
            raise ctypes.WinError(ctypes.get_last_error())

        def relay() -> None:
            while _kernel.WaitForSingleObject(event, _INFINITE) == 0:
                signal_main_thread(number)

        threading.Thread(target=relay, name="vgd-signal", daemon=True).start()

    def _behind_launcher(pid: int) -> int:
        """The programs of a virtual environment only start the interpreter, as their child."""
        import psutil  # type: ignore[import-untyped]  # it has no types

        with suppress(psutil.Error, OSError, IndexError):
            process = psutil.Process(pid)
            if (Path(process.cmdline()[0]).parent.parent / "pyvenv.cfg").exists():
                for child in process.children():
                    if Path(child.cmdline()[0]).name.lower().startswith("python"):
                        return _behind_launcher(child.pid)
        return pid

    def _send(pid: int, number: int) -> None:
        pid = _behind_launcher(pid)
        if event := _kernel.OpenEventW(_EVENT_MODIFY_STATE, False, _event_name(pid, number)):
            _kernel.SetEvent(event)
            _kernel.CloseHandle(event)
            return
        try:
            os.kill(pid, number)
        except OSError as error:
            if error.winerror not in _GONE:
                raise

else:
    INTERRUPT = getattr(signal, "SIGUSR1", signal.SIGINT)
    """Raises `KeyboardInterrupt` in node code. SIGINT would also come from Ctrl+C in a terminal."""

    def _send(pid: int, number: int) -> None:
        with suppress(ProcessLookupError):
            os.kill(pid, number)


def send_signal(pid: int, number: int) -> None:
    """Send a signal to a process unless it is gone. A process without a handler for it ends."""
    _send(pid, number)


def handle_signal(number: int, handler: Callable[[int, FrameType | None], Any]) -> None:
    """Like `signal.signal`, for a signal that another process may send with `send_signal`."""
    signal.signal(number, handler)
    if sys.platform == "win32":
        _listen(number)


def signal_main_thread(number: int) -> None:
    """Run a signal's handler in the main thread; on Windows, after its current system call."""
    if hasattr(signal, "pthread_kill"):
        signal.pthread_kill(threading.main_thread().ident or 0, number)
    else:
        _thread.interrupt_main(signal.Signals(number))


def treat_termination_as_interrupt() -> None:
    """Raise `KeyboardInterrupt` at SIGTERM and when the terminal closes, unless that is ignored."""
    for number in {signal.SIGTERM, getattr(signal, "SIGHUP", signal.SIGTERM)}:
        if signal.getsignal(number) != signal.SIG_IGN:
            handle_signal(number, signal.default_int_handler)


def start_cpu_ticks(interval_s: float) -> int | None:
    """Signal the main thread, which must be the caller, after each interval of CPU time.

    Return the signal, or None if other code uses it or the system has none (Windows).
    """
    if sys.platform == "win32":
        return None
    if not (hasattr(signal, "setitimer") and hasattr(signal, "SIGVTALRM")):
        return None
    if signal.getsignal(signal.SIGVTALRM) is signal.SIG_DFL:
        signal.signal(signal.SIGVTALRM, _on_tick)
        atexit.register(stop_cpu_ticks)  # the handler ends before
    if signal.getsignal(signal.SIGVTALRM) is not _on_tick:
        return None
    signal.setitimer(signal.ITIMER_VIRTUAL, interval_s, interval_s)
    return signal.SIGVTALRM


def stop_cpu_ticks() -> None:
    """Undo a successful `start_cpu_ticks`."""
    if sys.platform != "win32":
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)


def _on_tick(number: int, frame: object) -> None:
    """Do nothing; entering a function lets threads switch and pending exceptions be raised."""


def on_stop_request(stop: Callable[[], None], *, at_once: Callable[[], None] | None = None) -> None:
    """Call a function on the loop at Ctrl+C and SIGTERM. The main thread must run the loop.

    ``at_once`` is called in the signal handler, even if something blocks the loop.
    """
    import asyncio  # sandboxed processes need this module, but no event loop

    loop = asyncio.get_running_loop()

    def request_stop(*_: object) -> None:
        if loop.is_closed():
            raise KeyboardInterrupt
        if at_once is not None:
            at_once()
        loop.call_soon_threadsafe(stop)

    def wake() -> None:  # a selector loop on Windows sleeps through signals
        loop.call_later(0.5, wake)

    for number in (signal.SIGINT, signal.SIGTERM):
        try:
            loop.add_signal_handler(number, stop)
        except NotImplementedError:
            handle_signal(number, request_stop)
            wake()
        else:
            if at_once is not None:  # the loop still learns of the signal, from its wakeup socket
                handle_signal(number, lambda *_: at_once())
