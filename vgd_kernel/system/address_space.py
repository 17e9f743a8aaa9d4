"""Support for ``ulimit -v``, which also counts address space that allocators only reserve."""

import contextlib
import math
import os
from collections.abc import Mapping

from vgd_kernel.system import posix

_TIGHT_BYTES = 5e9
_M_ARENA_MAX = -8
_VARIABLES = {
    "MALLOC_ARENA_MAX": "1",  # glibc reserves 64 MB for each thread
    "ARROW_DEFAULT_MEMORY_POOL": "system",  # Arrow's own reserves up to 1 GB
    "_RJEM_MALLOC_CONF": "retain:false,narenas:1,background_thread:false",  # that of polars
    "POLARS_MAX_THREADS": "2",
}


def address_limit_bytes() -> float:
    """Return the limit of each process; infinity if there is none."""
    if not hasattr(posix, "getrlimit"):
        return math.inf
    limit = posix.getrlimit(posix.RLIMIT_AS)[0]
    return math.inf if limit == posix.RLIM_INFINITY else limit


def limit_reservations(environment: Mapping[str, str]) -> None:
    """Under a tight limit, keep later threads, libraries and processes from reserving much."""
    if address_limit_bytes() > _TIGHT_BYTES:
        return
    import ctypes

    with contextlib.suppress(OSError, AttributeError):  # it is not glibc
        ctypes.CDLL(None).mallopt(_M_ARENA_MAX, 1)
    os.environ.update({name: environment.get(name, value) for name, value in _VARIABLES.items()})
