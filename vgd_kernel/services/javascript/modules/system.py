"""Machine and system information for the ``os`` module of JavaScript functions."""

import errno
import getpass
import os
import platform
import re
import signal
import socket
import sys
import tempfile
from collections.abc import Callable
from contextlib import suppress
from ipaddress import ip_interface
from pathlib import Path
from typing import Any

import psutil  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.system import posix
from vgd_kernel.system.clock import boot_clock
from vgd_kernel.system.host import HAS_USER_IDS, PLATFORM
from vgd_kernel.system.sockets import interface_addresses


def _memory(name: str) -> int:
    with suppress(OSError):  # /proc cannot be read under a sandbox
        memory = psutil.virtual_memory()
        return int(memory.total if name == "totalmem" else memory.available)
    pages = posix.sysconf("SC_PHYS_PAGES" if name == "totalmem" else "SC_AVPHYS_PAGES")
    return int(pages * posix.sysconf("SC_PAGE_SIZE"))


def _uptime() -> float:
    return round(boot_clock(), 2)


def _processors() -> list[dict[str, Any]]:
    try:
        info = Path("/proc/cpuinfo").read_text(encoding="utf-8")
    except OSError:
        info = ""
    speed = re.search(r"^cpu MHz\s*: (\d+)", info, re.MULTILINE)
    name = re.search(r"^model name\s*: (.*)", info, re.MULTILINE)
    fields = {"user": "user", "nice": "nice", "sys": "system", "idle": "idle", "irq": "irq"}
    try:
        processors = psutil.cpu_times(percpu=True)
    except OSError:  # under a sandbox, where Node.js lists none either
        return []
    return [
        {
            "model": name[1] if name else platform.machine(),
            "speed": int(speed[1]) if speed else 0,
            "times": {key: round(getattr(each, field, 0) * 1000) for key, field in fields.items()},
        }
        for each in processors
    ]


def _user() -> dict[str, Any]:
    if not HAS_USER_IDS:
        name, home = getpass.getuser(), str(Path.home())
        return {"uid": -1, "gid": -1, "username": name, "homedir": home, "shell": None}
    account = posix.getpwuid(posix.getuid())
    return {
        "uid": account.pw_uid,
        "gid": account.pw_gid,
        "username": account.pw_name,
        "homedir": account.pw_dir,
        "shell": account.pw_shell,
    }


def _interfaces() -> dict[str, list[dict[str, Any]]]:
    interfaces: dict[str, list[dict[str, Any]]] = {}
    for name, address, scope in interface_addresses():
        known, hardware = ip_interface(address), Path("/sys/class/net", name, "address")
        details = {
            "address": str(known.ip),
            "netmask": str(known.netmask),
            "family": f"IPv{known.version}",
            "mac": hardware.read_text(encoding="utf-8").strip()
            if hardware.exists()
            else "00:00:00:00:00:00",
            "internal": known.ip.is_loopback,
            "cidr": str(known),
        }
        interfaces.setdefault(name, []).append(
            details | ({"scopeid": scope} if known.version == 6 else {})
        )
    return interfaces


_ARCHITECTURES = {"x86_64": "x64", "amd64": "x64", "aarch64": "arm64", "i686": "ia32"}
_SYSTEM: dict[str, Callable[[], Any]] = {
    "arch": lambda: _ARCHITECTURES.get(platform.machine().lower(), platform.machine()),
    "availableParallelism": lambda: os.cpu_count() or 1,
    "cpus": _processors,
    "endianness": lambda: "LE" if sys.byteorder == "little" else "BE",
    "errno": lambda: {name: number for number, name in errno.errorcode.items()},
    "freemem": lambda: _memory("freemem"),
    "homedir": lambda: str(Path.home()),
    "hostname": socket.gethostname,
    "loadavg": lambda: list(psutil.getloadavg()),
    "machine": platform.machine,
    "networkInterfaces": _interfaces,
    "platform": lambda: PLATFORM,
    "release": platform.release,
    "signals": lambda: {item.name: item.value for item in signal.Signals},
    "tmpdir": tempfile.gettempdir,
    "totalmem": lambda: _memory("totalmem"),
    "type": platform.system,
    "uptime": _uptime,
    "userInfo": _user,
    "version": platform.version,
}

SYSTEM_NAMES = tuple(sorted(_SYSTEM.keys() - {"errno", "signals"}))
"""The module's functions; the other entries feed ``os.constants``."""


def system(name: str) -> Any:
    """Call an ``os`` function."""
    return _SYSTEM[name]()
