"""The parts of the standard library that Windows lacks, for code that never runs there.

That is the sandbox, and what only root does. Such modules must still import on Windows, so use
``posix.NAME`` inside functions. All other code needs an implementation for every system, which
``mypy --platform win32`` enforces.
"""

from __future__ import annotations

import sys
from typing import Any

if sys.platform != "win32":
    from grp import getgrgid, getgrnam
    from os import (
        O_CLOEXEC,
        O_DIRECTORY,
        O_NOCTTY,
        O_NOFOLLOW,
        O_NONBLOCK,
        chown,
        fork,
        getgrouplist,
        getuid,
        lchown,
        register_at_fork,
        sysconf,
    )
    from pwd import getpwnam, getpwuid
    from resource import RLIMIT_AS, RLIMIT_CORE, RLIMIT_DATA, RLIMIT_FSIZE, RLIMIT_NOFILE, setrlimit
    from select import POLLIN, poll
    from signal import SIGSYS
    from socket import recv_fds, send_fds

if sys.platform == "linux":
    from os import O_PATH
else:

    def __getattr__(name: str) -> Any:
        raise AttributeError(f"This operating system does not support {name}.")


__all__ = (
    "O_CLOEXEC",
    "O_DIRECTORY",
    "O_NOCTTY",
    "O_NOFOLLOW",
    "O_NONBLOCK",
    "O_PATH",
    "POLLIN",
    "RLIMIT_AS",
    "RLIMIT_CORE",
    "RLIMIT_DATA",
    "RLIMIT_FSIZE",
    "RLIMIT_NOFILE",
    "SIGSYS",
    "chown",
    "fork",
    "getgrgid",
    "getgrnam",
    "getgrouplist",
    "getpwnam",
    "getpwuid",
    "getuid",
    "lchown",
    "poll",
    "recv_fds",
    "register_at_fork",
    "send_fds",
    "setrlimit",
    "sysconf",
)
