"""Looking out for what is about to come on a socket, instead of going to sleep.

To wake a process costs more than quick code takes. So each side looks for a moment first, and
leaves that alone for longer and longer while it does not pay: for slow code, rare messages, and
where both sides share a core.
"""

from __future__ import annotations

from time import perf_counter

from vgd_kernel.system import posix

LOOK_S = 60e-6

MOST_SKIPPED = 255


class Lookout:
    """Of one socket."""

    def __init__(self, descriptor: int) -> None:
        """Take the socket's descriptor."""
        poll = posix.poll()
        poll.register(descriptor, posix.POLLIN)
        self._poll = poll.poll
        self._pause = self._skipping = 0

    def has_come(self) -> bool:
        """Return True as soon as there is something to read; False within a moment."""
        if self._skipping:
            self._skipping -= 1
            return False
        until_s = perf_counter() + LOOK_S
        while not self._poll(0):
            if perf_counter() > until_s:
                self._skipping = self._pause
                self._pause = min(2 * self._pause + 1, MOST_SKIPPED)
                return False
        self._pause = 0
        return True
