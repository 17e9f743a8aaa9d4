"""The loop of a zygote, which forks and reaps processes on the orders of its `ZygoteHandle`."""

import os
import socket
from collections.abc import Callable
from contextlib import suppress
from itertools import count

from vgd_kernel.services.confinement.frames import ORDER, REAP, REPLY
from vgd_kernel.system import posix

MAX_DESCRIPTORS = 4


def serve_forks(
    descriptor: int, fork: Callable[[tuple[int, ...], int, int, int], int], idle_s: float
) -> set[int] | None:
    """Follow orders until the platform disconnects, or nothing has run for ``idle_s``.

    Args:
        descriptor: The connection to the platform.
        fork: Gets an order's descriptors, its number and its two arguments, and returns what
            `os.fork` does.
        idle_s: The longest wait for an order while no child is left to reap.

    Returns:
        The children that were not reaped. In a child, None.
    """
    children: set[int] = set()
    with socket.socket(fileno=descriptor) as control, suppress(OSError):
        control.sendall(REPLY.pack(0, 0))
        for number in count():
            control.settimeout(None if children else idle_s)
            order, passed, _, _ = posix.recv_fds(control, ORDER.size, MAX_DESCRIPTORS)
            if len(order) < ORDER.size:
                break
            kind, first, second = ORDER.unpack(order)
            if kind == REAP:
                children.discard(first)
                reply = os.waitstatus_to_exitcode(os.waitpid(first, 0)[1]), 0
            else:
                try:
                    reply = fork(tuple(passed), number, first, second), number
                    if not reply[0]:
                        return None
                    children.add(reply[0])
                except OSError as error:
                    reply = 0, error.errno or 0
            control.sendall(REPLY.pack(*reply))
    return children
