"""POSIX-only parts of the standard library, for code that never runs on Windows.

That is the sandbox, forking, and what only root does. Such modules must still import on Windows, so
use ``posix.NAME`` inside functions. All other code needs an implementation for every system, which
``mypy --platform win32`` enforces.
"""

import sys
from contextlib import suppress
from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING and sys.platform != "win32":
    from fcntl import LOCK_EX, LOCK_NB, flock, ioctl, lockf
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
        setsid,
        sysconf,
    )
    from pwd import getpwnam, getpwuid
    from resource import (
        RLIM_INFINITY,
        RLIMIT_AS,
        RLIMIT_CORE,
        RLIMIT_DATA,
        RLIMIT_FSIZE,
        RLIMIT_NOFILE,
        getrlimit,
        setrlimit,
    )
    from select import POLLIN, POLLOUT, poll
    from signal import SIGSYS
    from socket import recv_fds, send_fds

if TYPE_CHECKING and sys.platform == "linux":
    from os import O_PATH
else:

    def __getattr__(name: str) -> Any:
        raise AttributeError(f"This operating system does not support {name}.")


__all__ = (
    "LOCK_EX",
    "LOCK_NB",
    "O_CLOEXEC",
    "O_DIRECTORY",
    "O_NOCTTY",
    "O_NOFOLLOW",
    "O_NONBLOCK",
    "O_PATH",
    "POLLIN",
    "POLLOUT",
    "RLIMIT_AS",
    "RLIMIT_CORE",
    "RLIMIT_DATA",
    "RLIMIT_FSIZE",
    "RLIMIT_NOFILE",
    "RLIM_INFINITY",
    "SIGSYS",
    "chown",
    "flock",
    "fork",
    "getgrgid",
    "getgrnam",
    "getgrouplist",
    "getpwnam",
    "getpwuid",
    "getrlimit",
    "getuid",
    "ioctl",
    "lchown",
    "lockf",
    "poll",
    "recv_fds",
    "register_at_fork",
    "send_fds",
    "setrlimit",
    "setsid",
    "sysconf",
)

for _name in ("fcntl", "grp", "os", "pwd", "resource", "select", "signal", "socket"):
    with suppress(ImportError):
        _module = import_module(_name)
        _keys = set(__all__) - ({"lockf"} if _name == "os" else set())  # not that of fcntl
        globals().update({key: getattr(_module, key) for key in _keys if hasattr(_module, key)})
