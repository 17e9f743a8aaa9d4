"""The file system view of a sandbox worker: the interpreter, packages and system libraries."""

import sys
from dataclasses import dataclass
from functools import cache
from pathlib import Path

LOADERS = ("/lib64/ld-linux-x86-64.so.2", "/lib/ld-linux-aarch64.so.1")
"""The dynamic loaders, which must be executable for a program to start."""

_SYSTEM = (
    "/lib", "/lib64", "/usr/lib", "/usr/lib64", "/usr/local/lib", "/usr/share", "/etc/ld.so.cache",
    "/etc/localtime", "/etc/mime.types", "/etc/ssl/certs", "/etc/pki/tls/certs",
    "/etc/pki/ca-trust", "/sys/devices/system/cpu",
)  # fmt: skip
_OF_THE_KERNEL = ("/dev/urandom", "/proc/cpuinfo", "/proc/meminfo")
_PACKAGE = Path(__file__).parents[2]


@dataclass(frozen=True, slots=True)
class View:
    """The configuration that all workers of one zygote share.

    Attributes:
        modules: Imported before they are forked.
        readable: Paths that they may read besides the libraries.
        writable: Paths that they may change besides their scratch folders.
        bubblewrap: Whether to run inside bubblewrap where the machine allows it.
        is_trusted: They are not confined at all.
    """

    modules: tuple[str, ...] = ()
    readable: tuple[str, ...] = ()
    writable: tuple[str, ...] = ()
    bubblewrap: bool = True
    is_trusted: bool = False

    def all_readable(self) -> list[str]:
        """Return every path that workers may read."""
        return [*_libraries(), *_OF_THE_KERNEL, *self.readable]

    def wrapping(self, program: str, scratch: str) -> list[str]:
        """Return the bubblewrap command that exposes only this view, without a network.

        Process ids stay those of the machine, since the supervisor watches and kills by them.
        """
        command = [program, "--unshare-user", "--unshare-net", "--unshare-ipc", "--unshare-uts"]
        command += ["--new-session", "--cap-drop", "ALL", "--dev", "/dev", "--proc", "/proc"]
        interpreter = Path(sys.executable)
        programs = {interpreter.parent, interpreter.resolve().parent, Path(sys.base_prefix, "bin")}
        for path in (*sorted(programs), Path(sys.prefix, "pyvenv.cfg"), *_libraries()):
            command += ["--ro-bind-try", str(path), str(path)]
        for option, paths in (("--ro-bind-try", self.readable), ("--bind-try", self.writable)):
            for name in paths:
                command += [option, name, name]
        return [*command, "--bind", scratch, scratch, "--remount-ro", "/", "--chdir", "/"]


def import_path() -> list[str]:
    """Return a worker's ``sys.path``, without user folders, which it cannot read."""
    return [*_installed(), str(_PACKAGE.parent)]


def _installed() -> list[str]:
    standard = Path(sys.base_prefix, sys.platlibdir)
    return [
        entry
        for entry in sys.path
        if Path(entry).name in ("site-packages", "dist-packages")
        or Path(entry).is_relative_to(standard)
    ]


@cache
def _libraries() -> tuple[str, ...]:
    prefixes = dict.fromkeys((sys.base_prefix, sys.prefix))
    own = [f"{prefix}/{name}" for prefix in prefixes for name in ("lib", "ssl", "share/zoneinfo")]
    paths = dict.fromkeys(map(Path, [*_SYSTEM, *own, *_installed(), str(_PACKAGE)]))
    return tuple(
        str(path) for path in paths if path.exists() and paths.keys().isdisjoint(path.parents)
    )
