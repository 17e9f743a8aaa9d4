"""Restricts a process to listed files and ports with Landlock. See ``landlock(7)``.

The other sandbox modules also use its wrappers for raw system calls and ``prctl``.
"""

import ctypes
import os
import stat
import struct
from collections.abc import Callable, Iterable
from functools import cache

from vgd_kernel.system import posix

_CREATE, _ADD_RULE, _RESTRICT = 444, 445, 446
_NO_NEW_PRIVILEGES = 38

_EXECUTE, _WRITE_FILE, _READ_FILE, _READ_FOLDER = 1, 2, 4, 8
_REMOVE, _MAKE_FOLDER, _MAKE_FILE, _MOVE, _TRUNCATE = 3 << 4, 1 << 7, 1 << 8, 1 << 13, 1 << 14
_MAKE_SOCKET = 1 << 9
_READ = _READ_FILE | _READ_FOLDER
_WRITE = _READ | _WRITE_FILE | _REMOVE | _MAKE_FOLDER | _MAKE_FILE | _MOVE | _TRUNCATE
_OF_FILES = _EXECUTE | _WRITE_FILE | _READ_FILE | _TRUNCATE

_BIND, _CONNECT = 1, 2

_RIGHTS = {1: 13, 2: 14, 3: 15, 4: 15}
"""Number of file access rights by Landlock ABI version; later versions have 16."""


@cache
def c_library() -> ctypes.CDLL:
    return ctypes.CDLL(None, use_errno=True)


@cache
def _function(name: str) -> Callable[..., int]:
    """Return a function of the C library that takes five words, each a number or bytes."""
    prototype = ctypes.CFUNCTYPE(ctypes.c_long, *[ctypes.c_void_p] * 5, use_errno=True)
    return prototype((name, c_library()))


def system_call(
    number: int, first: int | bytes, second: int | bytes, third: int | bytes = 0, fourth: int = 0
) -> int:
    """Return the result of a system call of Linux.

    Raises:
        OSError: It failed.
    """
    result = _function("syscall")(number, first, second, third, fourth)
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def set_option(option: int, value: int) -> None:
    """Set an option of this process by ``prctl``."""
    _function("prctl")(option, value, 0, 0, 0)


def restrict(
    readable: Iterable[str],
    writable: Iterable[str],
    *,
    executable: Iterable[str] = (),
    ports: Iterable[int] | None = (),
    listable: Iterable[str] = (),
    serving: Iterable[str] = (),
) -> None:
    """Confine this thread and all that it starts to a `ruleset`.

    Raises:
        OSError: The kernel does not have Landlock.
    """
    set_option(_NO_NEW_PRIVILEGES, 1)
    rules = ruleset(
        readable, writable, executable=executable, ports=ports, listable=listable, serving=serving
    )
    try:
        system_call(_RESTRICT, rules, 0)
    finally:
        os.close(rules)


def ruleset(
    readable: Iterable[str],
    writable: Iterable[str],
    *,
    executable: Iterable[str] = (),
    ports: Iterable[int] | None = (),
    listable: Iterable[str] = (),
    serving: Iterable[str] = (),
) -> int:
    """Return the descriptor of rules that are not in force yet.

    From version 4 on they forbid TCP ports, from version 6 on signals to other processes. They
    allow connections to ``ports``; None stands for all. Paths that do not exist are left out.
    ``listable`` folders show only names, and ``serving`` ones are writable and take Unix sockets.

    Raises:
        OSError: The kernel does not have Landlock.
    """
    version = system_call(_CREATE, 0, 0, 1)
    known = (1 << _RIGHTS.get(version, 16)) - 1
    if version < 4:
        network = 0  # these versions have no rules for TCP
    elif ports is None:
        network = _BIND
    else:
        network = _BIND | _CONNECT
    handled = struct.pack("QQQ", known, network, 3 if version >= 6 else 0)
    rules = system_call(_CREATE, handled, len(handled), 0)
    try:
        for paths, rights in (
            (readable, _READ),
            (writable, _WRITE),
            (executable, _READ | _EXECUTE),
            (listable, _READ_FOLDER),
            (serving, _WRITE | _MAKE_SOCKET),
        ):
            for path in paths:
                _allow(rules, path, rights & known)
        if ports and network:
            for port in ports:
                system_call(_ADD_RULE, rules, 2, struct.pack("QQ", _CONNECT, port), 0)
    except BaseException:
        os.close(rules)
        raise
    return rules


def _allow(rules: int, path: str, rights: int) -> None:
    try:
        descriptor = os.open(path, posix.O_PATH | posix.O_CLOEXEC)
    except OSError:
        return
    try:
        if not stat.S_ISDIR(os.fstat(descriptor).st_mode):
            rights &= _OF_FILES
        if rights:
            system_call(_ADD_RULE, rules, 1, struct.pack("=Qi", rights, descriptor), 0)
    finally:
        os.close(descriptor)
