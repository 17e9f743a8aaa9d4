"""Drops a forked worker's privileges before it loads any flow code."""

import os
import struct
import tempfile
from collections.abc import Iterable
from contextlib import suppress

from vgd_kernel.services.confinement import landlock, seccomp
from vgd_kernel.system import posix
from vgd_kernel.system.host import HAS_KERNEL_SANDBOX
from vgd_kernel.system.signals import KILL
from vgd_kernel.toolkit.security.confinement import TEMPORARY

MAX_FILES = 128

RESERVED_BYTES = 2 << 30
"""Address space beyond the limit on memory: libraries map much that they never use."""

_DEATH_SIGNAL, _DUMPABLE, _NO_NEW_PRIVILEGES = 1, 4, 38
_CAPABILITIES_3 = 0x20080522
_KILL = int(KILL)
_PAGE_BYTES = posix.sysconf("SC_PAGE_SIZE")


class Lockdown:
    """The restrictions for one zygote's workers; built in the zygote, applied in each worker."""

    def __init__(self, readable: Iterable[str], writable: Iterable[str]) -> None:
        self._readable, self._writable = tuple(readable), (os.devnull, *writable)
        if HAS_KERNEL_SANDBOX:
            self._set_capabilities = landlock.c_library().capset

    def warm_up(self, folder: str) -> None:
        """Run the steps of `apply` that restrict nothing, so that workers start faster."""
        _set_home(folder, folder)
        _sizes()
        if HAS_KERNEL_SANDBOX:
            landlock.set_option(_DEATH_SIGNAL, 0)  # none, as before
            with suppress(OSError):  # each worker reports this
                seccomp.prepare()
            with suppress(OSError):
                os.close(landlock.ruleset(self._readable, self._writable))

    def apply(self, scratch: str, memory_bytes: int, file_bytes: int) -> dict[str, str]:
        """Restrict this process permanently; map each layer to why it is missing, or "".

        Args:
            scratch: The worker's scratch folder.
            memory_bytes: Memory that it may allocate beyond its current use.
        """
        os.chdir(scratch)
        os.mkdir(TEMPORARY)  # noqa: PTH102 - saves pages
        _set_home(scratch, f"{scratch}/{TEMPORARY}")
        _limit(memory_bytes, file_bytes)
        if not HAS_KERNEL_SANDBOX:
            return {"limits": "", "Landlock": "it requires Linux", "seccomp": "it requires Linux"}
        layers = {"limits": "", "Landlock": "", "seccomp": ""}
        if self._set_capabilities(struct.pack("Ii", _CAPABILITIES_3, 0), bytes(24)):
            raise PermissionError("the worker cannot drop its capabilities")
        landlock.set_option(_DEATH_SIGNAL, _KILL)
        landlock.set_option(_DUMPABLE, 0)
        landlock.set_option(_NO_NEW_PRIVILEGES, 1)
        try:
            landlock.restrict(self._readable, (scratch, *self._writable))
        except OSError as error:
            layers["Landlock"] = f"{error.strerror}; it requires Linux 5.13 with Landlock enabled"
        try:
            seccomp.restrict()
        except OSError as error:
            layers["seccomp"] = str(error.strerror)
        return layers


def _set_home(folder: str, temporary: str) -> None:
    os.environ.update(HOME=folder, TMPDIR=temporary)
    tempfile.tempdir = temporary


def _sizes() -> tuple[int, int]:
    """Return the bytes of this process's address space and of its data; 0 without ``/proc``."""
    try:
        descriptor = os.open("/proc/self/statm", os.O_RDONLY)
    except OSError:
        return 0, 0
    pages = os.read(descriptor, 256).split()
    os.close(descriptor)
    return int(pages[0]) * _PAGE_BYTES, int(pages[5]) * _PAGE_BYTES


def _limit(memory_bytes: int, file_bytes: int) -> None:
    limits = [
        (posix.RLIMIT_CORE, 0),
        (posix.RLIMIT_FSIZE, file_bytes),
        (posix.RLIMIT_NOFILE, MAX_FILES),
    ]
    space, data = _sizes()
    if space:  # elsewhere only the supervisor watches memory
        limits.append((posix.RLIMIT_DATA, data + memory_bytes))
        limits.append((posix.RLIMIT_AS, space + memory_bytes + RESERVED_BYTES))
    for name, limit in limits:
        try:
            posix.setrlimit(name, (limit, limit))
        except ValueError:  # the limit is lower already
            continue
