"""Adaptive busy-polling of a socket."""

from time import perf_counter

from vgd_kernel.system import posix

POLL_S = 60e-6

MAX_SKIPPED = 255


class BusyPoller:
    """Busy-polls a socket briefly, because waking a process costs more than fast code takes.

    It backs off exponentially while polling fails: for slow code, rare messages or a shared core.
    """

    def __init__(self, descriptor: int) -> None:
        poll = posix.poll()
        poll.register(descriptor, posix.POLLIN)
        self._poll = poll.poll
        self._pause = self._skipping = 0

    def is_readable(self) -> bool:
        """Return whether the socket becomes readable within the polling period."""
        if self._skipping:
            self._skipping -= 1
            return False
        until_s = perf_counter() + POLL_S
        while not self._poll(0):
            if perf_counter() > until_s:
                self._skipping = self._pause
                self._pause = min(2 * self._pause + 1, MAX_SKIPPED)
                return False
        self._pause = 0
        return True
