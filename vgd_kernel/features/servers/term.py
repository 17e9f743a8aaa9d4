"""The time in which one server leads, and its right to write.

    held      renewed a moment ago: it writes, and gives orders to workers
    lapsed    not renewed in time, so another may lead by now: it reads, and waits
    ended     another leads, or a write has an unknown fate: the platform has to stop

A lapsed term is held again when a renewal gets through. Times are those of this machine's boot
clock, so the wall clock plays no part.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence

from vgd_kernel.features.servers import log
from vgd_kernel.features.servers.errors import EtcdRefusedError, NoMajorityError, NotLeaderError
from vgd_kernel.features.servers.etcd import Etcd
from vgd_kernel.system.clock import boot_clock
from vgd_kernel.system.sqlite import Statement

PATIENCE = 3
"""A write waits for a majority this many times as long as a takeover takes."""


class Term:
    """A `Sequencer` for the store, and a `LeaderTerm` for the controller; thread-safe.

    Attributes:
        number: etcd's revision of the election; a later term has a higher one.
        began_s: When the terms before it had lapsed at the latest.
        ending: Why it has ended; empty before.
        is_unfit: It has ended because this server cannot write its file.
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
        """Begin lapsed; ``why_waiting`` gives the sentence for writes that find no majority."""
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

    def renew(self, asked_s: float) -> None:
        """Hear that a renewal got through which was sent at a moment."""
        with self._changed:
            self._held_until_s = asked_s + self._lease_s
            self._changed.notify_all()

    def end(self, reason: str) -> None:
        """End it; the first reason stays."""
        with self._changed:
            self.ending = self.ending or reason
            self._changed.notify_all()

    def fail(self, reason: str) -> None:
        """See `Sequencer`."""
        self.is_unfit = True
        self.end(reason)

    def admit(self) -> None:
        """See `Sequencer`."""
        with self._changed:
            if not self._changed.wait_for(
                lambda: self.ending or self.is_held, PATIENCE * self._lease_s
            ):
                raise NoMajorityError(f"{self._why_waiting()} Nothing was changed.")
        self._require_open()

    def append(self, index: int, statements: Sequence[Statement]) -> None:
        """See `Sequencer`."""
        self._require_open()
        entry = log.encode(statements)
        try:
            log.append(self._etcd, self.number, index, entry, patience_s=PATIENCE * self._lease_s)
        except NotLeaderError:
            self.end("another server became the leader")
            raise
        except (NoMajorityError, EtcdRefusedError) as error:
            # it may still arrive; only the next term's look at the log tells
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
    """The `Sequencer` and `LeaderTerm` of a platform that only answers reads while nobody leads."""

    number = 0
    began_s = 0.0
    is_held = False

    def __init__(self, why_waiting: Callable[[], str]) -> None:
        """Take what gives the sentence for writes."""
        self._why_waiting = why_waiting

    def admit(self) -> None:
        """Refuse."""
        raise NoMajorityError(f"{self._why_waiting()} Nothing was changed.")

    def append(self, index: int, statements: Sequence[Statement]) -> None:
        """Refuse."""
        self.admit()

    def fail(self, reason: str) -> None:
        """There is nothing to give up."""
