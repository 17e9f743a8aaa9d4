"""Portable waiting on sockets and pipes; Windows lacks ``poll`` and, by default, ``add_reader``."""

import asyncio
import os
import select
import socket
import sys
import time
from collections.abc import Callable, Sequence
from typing import Any, Protocol

from vgd_kernel.system import posix


class Selector(Protocol):
    """The methods of a selector event loop. The callbacks run on the loop."""

    def add_reader(self, socket: Any, callback: Callable[[], Any], /) -> None:
        """Call a function whenever a socket is readable."""

    def add_writer(self, socket: Any, callback: Callable[[], Any], /) -> None:
        """Call a function whenever a socket is writable."""

    def remove_reader(self, socket: Any, /) -> bool:
        """Undo `add_reader`."""

    def remove_writer(self, socket: Any, /) -> bool:
        """Undo `add_writer`."""


_selecting_types: set[type] = set()
_threads: dict[asyncio.AbstractEventLoop, Selector] = {}


def selector_of(loop: asyncio.AbstractEventLoop) -> Selector:
    """Return the loop itself if it can watch sockets, or else a thread that ends with the loop."""
    if type(loop) in _selecting_types:
        return loop
    if loop not in _threads:
        if _can_select(loop):
            _selecting_types.add(type(loop))
            return loop
        from tornado.platform.asyncio import SelectorThread

        for other in tuple(_threads):
            if other.is_closed():
                _threads.pop(other, None)
        _threads[loop] = SelectorThread(loop)
    return _threads[loop]


def _can_select(loop: asyncio.AbstractEventLoop) -> bool:
    near, far = socket.socketpair()
    with near, far:
        try:
            loop.add_reader(near, lambda: None)
        except NotImplementedError:
            return False
        loop.remove_reader(near)
    return True


def wait_for_sockets(
    reading: socket.socket, writing: Sequence[socket.socket], timeout_s: float
) -> None:
    """Block until one socket is readable or any of the others is writable."""
    if not hasattr(posix, "poll"):
        select.select([reading], writing, [], timeout_s)
        return
    poll = posix.poll()  # `select` refuses descriptors from 1024 on
    for end in writing:
        poll.register(end, posix.POLLOUT)
    poll.register(reading, posix.POLLIN | (posix.POLLOUT if reading in writing else 0))
    poll.poll(timeout_s * 1000)


def poller(end: socket.socket) -> Callable[[float], Sequence[object]]:
    """Return a function that waits some milliseconds for data; its result is empty without any."""
    if not hasattr(posix, "poll"):
        return lambda timeout_ms: select.select([end], [], [], timeout_ms / 1000)[0]
    poll = posix.poll()
    poll.register(end, posix.POLLIN)
    wait: Callable[[float], Sequence[object]] = poll.poll
    return wait


def wait_for_pipes(pipes: Sequence[int]) -> set[int]:
    """Block until some pipes have data or are closed, and return those; they are tried in order."""
    if sys.platform == "win32":
        pause_s = 0.0005
        while not (ready := set(filter(_is_readable, pipes))):
            time.sleep(pause_s := min(pause_s + 0.001, 0.05))
        return ready
    if not hasattr(posix, "poll"):
        return set(select.select(pipes, [], [])[0])
    poll = posix.poll()
    for pipe in pipes:
        poll.register(pipe, posix.POLLIN)
    return {pipe for pipe, _ in poll.poll()}


def wait_for_end_of_input() -> None:
    """Block until the pipe that is the standard input closes.

    On Windows, a pending read would block all other uses of it, such as the loading of NumPy.
    """
    while wait_for_pipes([0]) and os.read(0, 1024):
        pass


if sys.platform == "win32":
    import _winapi
    import msvcrt

    def _is_readable(pipe: int) -> bool:
        try:
            return bool(_winapi.PeekNamedPipe(msvcrt.get_osfhandle(pipe))[0])
        except BrokenPipeError:
            return True
