"""Limits BLAS and OpenMP to one thread during matrix products.

OpenBLAS and OpenMP spin while they wait for their threads. On a machine whose cores are busy, as
those of a worker are, that makes many small products ten times slower than one thread alone.
"""

import contextlib
import threading
from collections.abc import Iterator

from threadpoolctl import threadpool_limits

_lock = threading.Lock()
_blas_limits = contextlib.ExitStack()
_users: set[object] = set()


@contextlib.contextmanager
def one_core() -> Iterator[None]:
    """Limit OpenMP in this thread, and BLAS in the process until the last caller exits."""
    user = object()
    with _lock:
        if not _users:
            _blas_limits.enter_context(threadpool_limits(1, "blas"))
        _users.add(user)
    try:
        with threadpool_limits(1, "openmp"):
            yield
    finally:
        with _lock:
            _users.remove(user)
            if not _users:
                _blas_limits.close()
