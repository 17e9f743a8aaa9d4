"""The events, effects, size limits and batches of the `Outlet` state machine."""

from collections.abc import Sequence
from dataclasses import dataclass

from vgd_kernel.features.deployments.wires.frames import Ack, Leave, Refuse, Welcome
from vgd_kernel.services.message_serialization import Parcel, size


@dataclass(frozen=True, slots=True)
class Bounds:
    """The size limits of a wire.

    Attributes:
        window_bytes: Sent and not acknowledged.
        memory_bytes: Not yet on disk; with more, the flow's sources wait.
        disk_bytes: The log of one lane.
        overflow_bytes: Held in memory while the log accepts nothing; further messages are lost.
        group_bytes: Messages are sent and written together up to this size.
        message_bytes: One message.
        tries: Receiver crashes before a message goes to the dead-letter queue; at least 2.
    """

    window_bytes: int = 8_000_000
    memory_bytes: int = 4_000_000
    disk_bytes: int = 1_000_000_000
    overflow_bytes: int = 64_000_000
    group_bytes: int = 256_000
    message_bytes: int = 64_000_000
    tries: int = 3


@dataclass(eq=False, slots=True)
class Batch:
    """The messages ``first`` to ``last``; without parcels if the log has lost them."""

    first: int
    last: int
    bytes: int
    parcels: list[Parcel]

    @classmethod
    def of(cls, first: int, parcels: list[Parcel]) -> Batch:
        return cls(first, first + len(parcels) - 1, size(parcels), parcels)

    @property
    def count(self) -> int:
        return self.last - self.first + 1

    def part(self, first: int, last: int) -> Batch:
        """Return those of its messages that are in a range."""
        first, last = max(first, self.first), min(last, self.last)
        if (first, last) == (self.first, self.last):
            return self
        parcels = self.parcels[first - self.first : last - self.first + 1]
        return Batch(first, last, size(parcels), parcels)


# events, besides the frames Welcome, Ack, Refuse and Leave


@dataclass(frozen=True, slots=True)
class Enqueued:
    """The flow sent messages.

    Attributes:
        may_defer: Their write may wait for the receiver's acknowledgment.
    """

    parcels: list[Parcel]
    may_defer: bool = False


@dataclass(frozen=True, slots=True)
class Overdue:
    """A deferred write has waited long enough."""


@dataclass(frozen=True, slots=True)
class Connected:
    """There is a new connection, a new receiver, or a newer epoch to announce."""


@dataclass(frozen=True, slots=True)
class Disconnected:
    """The connection is gone."""


@dataclass(frozen=True, slots=True)
class Synced:
    """A `Sync` is done.

    Attributes:
        stored: The log has all messages up to this number, or has released them.
        released: The log has forgotten all up to this number.
        fetched: The batches that were read.
        error: Why the log could not be written or read.
    """

    stored: int
    released: int
    size_bytes: int
    fetched: Sequence[Batch] = ()
    error: str = ""


@dataclass(frozen=True, slots=True)
class Retry:
    """Enough time has passed since the log failed."""


Own = Enqueued | Overdue | Connected | Disconnected | Synced | Retry
Event = Own | Welcome | Ack | Refuse | Leave


# effects, to be carried out in order


@dataclass(frozen=True, slots=True)
class Begin:
    """Send Open."""

    attempt: int


@dataclass(frozen=True, slots=True)
class Send:
    """Send Data; the batch does not change while it is in flight."""

    batch: Batch


@dataclass(frozen=True, slots=True)
class SettledUpTo:
    """All messages up to this number are handled, dropped or in the dead-letter queue."""

    upto: int


@dataclass(frozen=True, slots=True)
class Secured:
    """Everything up to this number is on the disk or settled."""

    upto: int


@dataclass(frozen=True, slots=True)
class Backpressure:
    """Start or stop backpressure on the flow's sources."""

    full: bool


@dataclass(frozen=True, slots=True)
class Deferral:
    """Start or stop the timer that sends `Overdue`."""

    on: bool


@dataclass(frozen=True, slots=True)
class Loss:
    """Messages could not be delivered.

    Attributes:
        parcels: Those that are still in memory.
        reason: The cause and the remedy.
        wanted: The flow's overflow policy dropped them, so this is not an error.
        is_poison: The message repeatedly crashed its receiver.
    """

    parcels: Sequence[Parcel]
    count: int
    reason: str = ""
    wanted: bool = False
    is_poison: bool = False


@dataclass(frozen=True, slots=True)
class Rejection:
    """The receiver rejects this replica; its messages stay queued."""

    reason: str


@dataclass(frozen=True, slots=True)
class Sync:
    """Update the log and reply with `Synced`. Only one is in progress at a time.

    Attributes:
        release: Forget the messages up to this number.
        batches: Append these in one commit.
        fetch_after: Read some of the messages after this number.
        trim_bytes: Forget the oldest messages until the log has this size.
    """

    release: int
    batches: Sequence[Batch] = ()
    fetch_after: int | None = None
    trim_bytes: int | None = None


Effect = Begin | Send | SettledUpTo | Secured | Backpressure | Deferral | Loss | Rejection | Sync
