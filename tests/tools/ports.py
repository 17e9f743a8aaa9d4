"""Allocates free TCP ports for tests, across all of a user's concurrent processes."""

import atexit
import contextlib
import functools
import itertools
import os
import random
import socket
from collections import deque

from vgd_kernel.system.files import lock_byte, own_temporary_file, without_links

PORTS = range(10_000, 28_000)
"""Below the gateway ports and the ephemeral range."""

KERNEL_PORTS = f"""
import runpy
from jupyter_client.connect import LocalPortCache

free_port = runpy.run_path({__file__!r})["free_port"]
LocalPortCache.find_available_port = lambda cache, ip: free_port()
"""
"""Code for who starts kernels: the system may give Jupyter's own ports away before they bind."""

_ATTEMPTS = 1000
_firsts = itertools.cycle(random.SystemRandom().sample(PORTS, len(PORTS)))
_handed_out: deque[int] = deque(maxlen=len(PORTS) // 4)
"""A process's own locks do not stop it from claiming a port again."""


def free_port(count: int = 1) -> int:
    """Reserve a free port. The operating system never assigns those in `PORTS` by itself.

    Args:
        count: How many consecutive ports are reserved; the first one is returned.

    Raises:
        OSError: None was found.
    """
    for _ in range(_ATTEMPTS):
        first = next(_firsts)
        ports = range(first, first + count)
        if ports[-1] not in PORTS or any(port in _handed_out for port in ports):
            continue
        with contextlib.suppress(OSError):
            for port in ports:
                _claim(port)
                with socket.socket() as probe:
                    probe.bind(("127.0.0.1", port))
            _handed_out.extend(ports)
            return first
    raise OSError(f"No free port between {PORTS.start} and {PORTS.stop - 1}")


@functools.cache
def closed_port() -> int:
    """Return a port that refuses connections: this process binds it and never listens."""
    held = socket.socket()
    atexit.register(held.close)
    held.bind(("127.0.0.1", free_port()))
    return int(held.getsockname()[1])


def _claim(port: int) -> None:
    """Lock the port's byte of the shared file until this process ends."""
    if not lock_byte(_claims(), port):
        raise BlockingIOError(f"Port {port} is claimed.")


@functools.cache
def _claims() -> int:
    return without_links(str(own_temporary_file("vgd-ports")), os.O_CREAT | os.O_RDWR)
