"""A seccomp filter that lets a process compute and use the files that it may open, nothing else.

It is an allow list: a call that is not named fails with ``EPERM``. Source: ``seccomp(2)``.
"""

from __future__ import annotations

import ctypes
import errno
import os
import platform
import struct
from collections.abc import Iterable
from functools import cache
from typing import Any

from vgd_kernel.services.confinement.landlock import system_call
from vgd_kernel.services.confinement.system_calls import ALLOWED, CHECKED, FATAL

_MACHINES = {"x86_64": (0, 0xC000003E, 317), "aarch64": (1, 0xC00000B7, 277)}
"""Column in the tables, ``AUDIT_ARCH`` and the number of ``seccomp`` itself."""

_LOAD, _AND, _IF_EQUAL, _RETURN = 0x20, 0x54, 0x15, 0x06
_ALLOW, _KILL, _FAIL = 0x7FFF0000, 0x80000000, 0x00050000
_DENY = _FAIL | errno.EPERM
_WORD = 0xFFFFFFFF
_SOCKET, _CONNECT, _ARCH_PRCTL = (41, 198), (42, 203), (158, None)
_SERVING = (
    (49, 200),
    (50, 201),
    (43, 202),
    (288, 242),
    (143, 121),
    (145, 120),
    (146, 125),
    (147, 126),
)
"""``bind``, ``listen``, ``accept``, ``accept4``, and ZeroMQ's ``sched_get`` calls."""
_IGNORED = (90, None), (91, 52), (268, 53), (144, 119)
"""``chmod`` in its forms, which Landlock does not see, and ``sched_setscheduler``: IPython and
ZeroMQ do not start unless these succeed."""
_FAST_OPEN = 0x20000000
_OPEN_MODES = (0, 1, 2, 0x201, 0x202)

_RULES: dict[str, tuple[int, int, tuple[int, ...], int]] = {
    # threads alone, and no namespaces
    "clone": (0, 0x7E030080, (0x10000,), _KILL),
    # their flags cannot be seen; the C library falls back on the older calls
    "clone3": (0, 0, (), _FAIL | errno.ENOSYS),
    "openat2": (0, 0, (), _FAIL | errno.ENOSYS),
    # O_RDONLY | O_TRUNC empties a file, which Landlock sees only since Linux 6.2
    "open": (1, 0x203, _OPEN_MODES, _DENY),
    "openat": (2, 0x203, _OPEN_MODES, _DENY),
    # shared anonymous memory and stacks escape RLIMIT_DATA
    "mmap": (3, 0x121, (0, 0x1, 0x20), _FAIL | errno.ENOMEM),
    # TCGETS, TIOCGWINSZ, FIONREAD, FIONBIO, FIONCLEX, FIOCLEX
    "ioctl": (1, _WORD, (0x5401, 0x5413, 0x541B, 0x5421, 0x5450, 0x5451), _DENY),
    # descriptors, flags and locks; F_SETOWN would have signals sent to others
    "fcntl": (1, _WORD, (*range(8), 36, 37, 38, 1030), _DENY),
    # names of threads; PR_SET_PDEATHSIG must stay as it is
    "prctl": (0, _WORD, (15, 16), _DENY),
    "prlimit64": (0, _WORD, (0,), _DENY),
    # a datagram socket could send to any address, and TCP Fast Open connects
    "socketpair": (1, 0xF, (1,), _DENY),
    "sendto": (3, _FAST_OPEN, (0,), _DENY),
    "sendmsg": (2, _FAST_OPEN, (0,), _DENY),
}
"""Maps a system call to the checked argument, its mask, allowed values and fallback action."""


def _step(code: int, value: int, if_true: int = 0, if_false: int = 0) -> bytes:
    return struct.pack("HBBI", code, if_true, if_false, value)


def _for_call(number: int | None, steps: list[bytes]) -> bytes:
    if number is None:
        return b""
    return _step(_IF_EQUAL, number, 0, len(steps)) + b"".join(steps)


def _checking(argument: int, mask: int, values: Iterable[int], otherwise: int) -> list[bytes]:
    steps = [_step(_LOAD, 16 + 8 * argument), _step(_AND, mask)]
    for value in values:
        steps += [_step(_IF_EQUAL, value, 0, 1), _step(_RETURN, _ALLOW)]
    return [*steps, _step(_RETURN, otherwise)]


@cache
def common_steps() -> bytes:
    """Return the part of the filter that is the same for all workers; empty on other machines."""
    if platform.machine() not in _MACHINES or struct.calcsize("P") != 8:
        return b""
    column, architecture, _ = _MACHINES[platform.machine()]
    steps = [_step(_LOAD, 4), _step(_IF_EQUAL, architecture, 1), _step(_RETURN, _KILL)]
    steps.append(_step(_LOAD, 0))
    steps += [_for_call(CHECKED[name][column], _checking(*rule)) for name, rule in _RULES.items()]
    for table, action in ((ALLOWED, _ALLOW), (FATAL, _KILL)):
        steps += [_for_call(pair[column], [_step(_RETURN, action)]) for pair in table.values()]
    return b"".join(steps)


def _exceptions(column: int, *, executes: bool, connects: bool, serves: bool) -> bytes:
    """Return the steps that come before the common ones."""
    rules: list[tuple[tuple[int, int | None], list[bytes]]] = []
    if executes:  # libuv tries io_uring, and does without it
        rules += [(call, [_step(_RETURN, _ALLOW)]) for call in (FATAL["execve"], _ARCH_PRCTL)]
        rules += [(FATAL["io_uring_setup"], [_step(_RETURN, _FAIL | errno.ENOSYS)])]
    if serves:  # Unix sockets that only accept; starting a process is an error and not the end
        only_streams = [_step(_LOAD, 24), _step(_AND, 0xF), _step(_IF_EQUAL, 1, 1)]
        # ZeroMQ aborts if listing the interfaces fails with any other error
        only_streams.append(_step(_RETURN, _FAIL | errno.EOPNOTSUPP))
        rules += [(_SOCKET, only_streams + _checking(0, _WORD, (1,), _DENY))]
        rules += [(call, [_step(_RETURN, _ALLOW)]) for call in _SERVING]
        rules += [(call, [_step(_RETURN, _FAIL)]) for call in _IGNORED]  # "error" 0 is success
        rules += [(FATAL[name], [_step(_RETURN, _DENY)]) for name in ("fork", "vfork")]
        rules += [(CHECKED["clone"], _checking(*_RULES["clone"][:3], _DENY))]
    if connects:
        # TCP alone: a stream of the default protocol, in IPv4 or IPv6
        only_tcp = [_step(_LOAD, 24), _step(_AND, 0xF), _step(_IF_EQUAL, 1, 0, 2)]
        only_tcp += [_step(_LOAD, 32), _step(_IF_EQUAL, 0, 1), _step(_RETURN, _DENY)]
        rules += [(_SOCKET, only_tcp + _checking(0, _WORD, (2, 10), _DENY))]
        rules += [(_CONNECT, [_step(_RETURN, _ALLOW)])]
    return b"".join(_for_call(numbers[column], steps) for numbers, steps in rules)


@cache
def _filter(
    executes: bool, connects: bool, serves: bool
) -> tuple[int, bytes, Any, tuple[int, ...]]:
    """Return the ``seccomp`` call number, its argument, the program, and the PID offsets."""
    program = common_steps()
    if not program:
        raise OSError(errno.ENOSYS, f"there is no filter for {platform.machine()}")
    column, _, seccomp = _MACHINES[platform.machine()]
    head = 4 * 8  # the check of the architecture, and the load of the call's number
    exceptions = _exceptions(column, executes=executes, connects=connects, serves=serves)
    program = program[:head] + exceptions + program[head:]
    gaps = []
    for name in ("kill", "tgkill"):
        program += _for_call(CHECKED[name][column], _checking(0, _WORD, (0,), _KILL))
        gaps.append(len(program) - 2 * 8 - 4)  # the value of the step before the two returns
    program += _step(_RETURN, _DENY)
    steps = ctypes.create_string_buffer(program)
    header = struct.pack("HP", len(program) // 8, ctypes.addressof(steps))
    return seccomp, header, steps, tuple(gaps)


def prepare() -> None:
    """Build the filter without exceptions, so that forks of this process only install it.

    Raises:
        OSError: There is none for this processor.
    """
    _filter(False, False, False)


def restrict(*, executes: bool = False, connects: bool = False, serves: bool = False) -> None:
    """Install the filter in this process permanently.

    Args:
        executes: It may become another program, such as Node.js; Landlock decides which.
        connects: It may open TCP connections; Landlock decides to which ports.
        serves: It may listen on Unix sockets, as the kernel of a notebook does.

    Raises:
        OSError: The kernel or the processor does not have it.
    """
    seccomp, header, steps, gaps = _filter(executes, connects, serves)
    for gap in gaps:
        struct.pack_into("I", steps, gap, os.getpid())
    set_filter, all_threads = 1, 1
    if system_call(seccomp, set_filter, all_threads, header):
        raise OSError(errno.EBUSY, "a thread could not be filtered")
