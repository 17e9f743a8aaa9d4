"""The operating system's capabilities, standard folders, environment and process resources.

Other code checks for a capability, never for the name of the system.
"""

import io
import os
import sys
import time
from collections.abc import Mapping
from pathlib import Path

CGROUP = Path("/sys/fs/cgroup")
"""Where a container finds its own limits; cgroup v2 at the top, v1 in a folder per controller."""

PLATFORM: str = sys.platform
"""The system's name as Node.js reports it; only for display."""

CAN_FORK = hasattr(os, "fork")

CAN_REPLACE_PROCESS = CAN_FORK
"""Whether a program can take over a process with its id. Windows starts a new one instead."""

CAN_PASS_SOCKETS = sys.platform != "win32"
"""Whether a child process can inherit a socket."""

CAN_INTERRUPT_PROGRAMS = sys.platform != "win32"
"""Whether SIGINT can be sent to one program."""

HAS_PROCFS = CAN_FORK and hasattr(os, "O_PATH")
"""Whether ``/proc/PID/fd`` leads to a process's files, including anonymous ones and folders."""

HAS_KERNEL_SANDBOX = CAN_FORK and sys.platform == "linux"
"""Whether the kernel can be asked for Landlock and seccomp."""

CAN_FORK_LIBRARIES = CAN_FORK and sys.platform == "linux"
"""Whether imported libraries keep working after a fork. The system libraries of macOS do not."""

HAS_ELF_LIBRARIES = sys.platform == "linux"
"""Whether shared libraries have the format and the C++ names of Linux."""

HAS_POSIX_SHELL = sys.platform != "win32"

HAS_UNIX_SOCKETS = sys.platform != "win32"

HAS_USER_IDS = hasattr(os, "getuid")

HAS_PEER_ACCOUNTS = HAS_USER_IDS and sys.platform == "linux"
"""Whether the kernel reports the account at the other end of a local TCP connection."""

SUPPORTS_SYSTEMD = CAN_FORK and sys.platform == "linux"


def is_root() -> bool:
    """Return whether this process may read all files and switch to any account."""
    return hasattr(os, "geteuid") and os.geteuid() == 0


def usable_cores() -> int:
    if hasattr(os, "sched_getaffinity"):
        return len(os.sched_getaffinity(0))
    return os.cpu_count() or 1


def started_at_s() -> float:
    """Return when this process started, on the clock of files' modification times."""
    import psutil  # type: ignore[import-untyped]  # it has no types

    started_s: float = psutil.Process().create_time()
    if sys.platform == "linux":  # psutil counts from a boot time in whole seconds
        started_s += time.time() - time.clock_gettime(time.CLOCK_BOOTTIME) - psutil.boot_time()
    return started_s


def whole_environment() -> dict[str, str]:
    """Return all environment variables, including secrets, for the platform's own processes."""
    return dict(os.environ)


def state_home(environment: Mapping[str, str]) -> Path:
    """Return the folder in which this user's programs keep their state."""
    if sys.platform == "win32":
        return Path(environment.get("LOCALAPPDATA") or Path.home())
    if sys.platform == "darwin":
        return Path.home() / "Library" / "Application Support"
    return Path(environment.get("XDG_STATE_HOME") or Path.home() / ".local" / "state")


def program_in(folder: Path, name: str) -> Path:
    """Return a program of an unpacked distribution, such as that of Node.js."""
    return folder / (f"{name}.exe" if sys.platform == "win32" else f"bin/{name}")


def reload_time_zone() -> None:
    """Apply a change of ``TZ``, where the system can."""
    if hasattr(time, "tzset"):
        time.tzset()


def use_utf8_streams() -> None:
    """Make the standard streams UTF-8 on Windows, where pipes and files get a legacy code page."""
    if sys.platform == "win32":
        for stream in (sys.stdin, sys.stdout, sys.stderr):
            if isinstance(stream, io.TextIOWrapper):
                stream.reconfigure(encoding="utf-8", errors=stream.errors)


def thread_stack_bytes() -> int:
    """Return a native thread's stack size: 8 MiB on glibc, 512 KiB on macOS, 128 KiB on musl."""
    import ctypes

    size = ctypes.c_size_t(2_000_000)  # the least that a python.exe reserves
    if sys.platform != "win32":
        libc, attributes = ctypes.CDLL(None), (ctypes.c_uint64 * 32)()
        libc.pthread_attr_init(attributes)
        libc.pthread_attr_getstacksize(attributes, ctypes.byref(size))
        libc.pthread_attr_destroy(attributes)
    return size.value


def disable_onnx_reports() -> None:
    """Keep ONNX Runtime from sending usage reports to Microsoft. Call it before importing that.

    It reads the variable once, as it initializes; its API would come too late for the first event.
    """
    os.environ.setdefault("ORT_DISABLE_TELEMETRY", "1")
