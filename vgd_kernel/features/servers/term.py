"""A server's term as leader, which gives it the right to write.

- *Held*: renewed recently. The server writes, and sends commands to workers.
- *Lapsed*: not renewed in time, so another server may lead. The server reads and waits.
- *Ended*: another server leads, or a write's outcome is unknown. The platform must stop.

A lapsed term is held again when a renewal succeeds. All times use the boot clock.
"""

import threading
from collections.abc import Callable, Sequence

from vgd_kernel.features.servers import log
from vgd_kernel.features.servers.errors import EtcdRefusedError, NoMajorityError, NotLeaderError
from vgd_kernel.features.servers.etcd import Etcd
from vgd_kernel.system.clock import boot_clock
from vgd_kernel.system.sqlite import Statement

TIMEOUT_LEASES = 3
"""The time that a write waits for a majority, as a multiple of the takeover time."""


class Term:
    """A `Sequencer` for the store, and a `LeaderTerm` for the controller. Thread-safe.

    Attributes:
        number: The etcd revision of the election, which increases with each term.
        began_s: The time by which all earlier terms had lapsed.
        ending: The reason that it ended; empty until then.
        is_unfit: Whether it ended because this server cannot write its file.
    """

    def __init__(
        self,
        etcd: Etcd,
        number: int,
        *,
        began_s: float,
        lease_s: float,
        why_waiting: Callable[[], str],
    ) -> None:
        """Start as lapsed; ``why_waiting`` returns the error for writes without a majority."""
        self.number = number
        self.began_s = began_s
        self.ending = ""
        self.is_unfit = False
        self._etcd = etcd
        self._lease_s = lease_s
        self._why_waiting = why_waiting
        self._held_until_s = 0.0
        self._changed = threading.Condition()

    @property
    def is_held(self) -> bool:
        """Whether no other server can lead now."""
        return not self.ending and boot_clock() < self._held_until_s

    def renew(self, sent_s: float) -> None:
        """Record a successful renewal, given the time at which it was sent."""
        with self._changed:
            self._held_until_s = sent_s + self._lease_s
            self._changed.notify_all()

    def end(self, reason: str) -> None:
        """End the term; only the first reason is recorded."""
        with self._changed:
            self.ending = self.ending or reason
            self._changed.notify_all()

    def fail(self, reason: str) -> None:
        self.is_unfit = True
        self.end(reason)

    def admit(self) -> None:
        with self._changed:
            if not self._changed.wait_for(
                lambda: self.ending or self.is_held, TIMEOUT_LEASES * self._lease_s
            ):
                raise NoMajorityError(f"{self._why_waiting()} Nothing was changed.")
        self._require_open()

    def append(self, index: int, statements: Sequence[Statement]) -> None:
        self._require_open()
        entry = log.encode(statements)
        try:
            log.append(
                self._etcd, self.number, index, entry, retry_for_s=TIMEOUT_LEASES * self._lease_s
            )
        except NotLeaderError:
            self.end("another server became the leader")
            raise
        except (NoMajorityError, EtcdRefusedError) as error:
            # It may still be committed; only the next term can find out from the log.
            self.end(f"a write was not confirmed ({error})")
            raise NoMajorityError(
                f"{self._why_waiting()} The change was not confirmed, and may still be saved."
            ) from None

    def _require_open(self) -> None:
        if self.ending:
            raise NotLeaderError(
                f"This server is no longer the leader: {self.ending}. Nothing was changed. Try "
                "again in a moment."
            )


class NoTerm:
    """The `Sequencer` and `LeaderTerm` of a read-only platform, while there is no leader."""

    number = 0
    began_s = 0.0
    is_held = False

    def __init__(self, why_waiting: Callable[[], str]) -> None:
        self._why_waiting = why_waiting

    def admit(self) -> None:
        raise NoMajorityError(f"{self._why_waiting()} Nothing was changed.")

    def append(self, index: int, statements: Sequence[Statement]) -> None:
        self.admit()

    def fail(self, reason: str) -> None:
        """Do nothing, since there is no term to end."""
