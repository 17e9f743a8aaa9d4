"""The stack size of the threads that native libraries start."""

from __future__ import annotations

import sys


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
