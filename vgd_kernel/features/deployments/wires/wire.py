"""The sending end of a wire between workers; distributes messages to the receiving replicas."""

import itertools
import zlib
from collections.abc import Callable, Sequence

from vgd_kernel.features.deployments.wires.lane import Lane, when_all
from vgd_kernel.features.deployments.wires.link import Peer, PeerLink
from vgd_kernel.features.deployments.wires.outlet_events import Loss
from vgd_kernel.model.message import Message
from vgd_kernel.services.message_serialization import Parcel
from vgd_kernel.toolkit.js.values import to_text
from vgd_kernel.toolkit.values.paths import getter

TO_ALL = "*"
"""A pseudo key that sends each message to every receiving replica."""


Pack = Callable[[Message], Parcel]
"""Serializes a message; raises `MessageError` if that is impossible or it is too large."""


class Wire:
    """Distributes messages to the receiving replicas, wherever they run.

    Order is preserved per lane: among all messages with one key value, or among all messages if
    there is one replica. When the replica count changes, earlier messages stay in their lanes.
    """

    def __init__(
        self,
        packer: Callable[[bool], Pack],
        add_lane: Callable[[Wire, int], Lane],
        drop_lane: Callable[[Lane], None],
        find_link: Callable[[Peer], PeerLink],
        epoch: int,
        key: str,
        pressed: Callable[[bool], None],
        lost: Callable[[Loss], None],
        refused: Callable[[str], None],
    ) -> None:
        """Start without a receiver, so that messages are queued.

        Args:
            packer: Returns the pack function, given whether all receivers support Arrow.
            drop_lane: Takes over a lane, with its messages, when the wire is closed.
            find_link: Returns the connection to a worker.
            epoch: The sending replica's epoch; receivers refuse one older than they have seen.
            key: The ``msg`` property that selects a replica; empty for round-robin; or `TO_ALL`.
            pressed: Called when backpressure starts or stops.
            refused: Called with the reason when a receiver rejects this sender.
        """
        self._packer = packer
        self._pack = packer(False)
        self._add_lane = add_lane
        self._drop_lane = drop_lane
        self._find_link = find_link
        self.epoch = epoch
        self._pressed = pressed
        self.lose = lost
        self.refused = refused
        self._to_all = key == TO_ALL
        self._key = getter(key) if key and not self._to_all else None
        self._full: set[Lane] = set()
        self.lanes: list[Lane] = [add_lane(self, 0)]
        self._only: Lane | None = self.lanes[0]
        self._turn = itertools.cycle(self.lanes)
        self._copies = [0]

    @property
    def full(self) -> bool:
        """Whether a lane cannot take more."""
        return bool(self._full)

    @property
    def taken(self) -> int:
        """The number of messages sent, excluding those of the current loop iteration."""
        lanes = self.lanes[:1] if self._to_all else self.lanes
        return sum(lane.taken for lane in lanes)

    def send(self, msg: Message) -> None:
        """Queue a message.

        Raises:
            MessageError: It cannot be serialized, or is too large.
        """
        parcel = self._pack(msg)
        lane = self._only
        if lane is not None:  # `Lane.enqueue`, inlined: this is called for each message
            lane.pending.append(parcel)
            if len(lane.pending) == 1:
                lane.call_soon(lane.flush)
        elif self._to_all:
            for lane in self.lanes[: len(self._copies)]:
                lane.enqueue(parcel)
        elif self._key is None:
            next(self._turn).enqueue(parcel)
        else:
            value = to_text(self._key(msg)).encode("utf-8", "replace")
            self.lanes[zlib.crc32(value) % len(self._copies)].enqueue(parcel)

    def renew(self, epoch: int) -> None:
        """Switch to another epoch, and notify the receivers."""
        self.epoch = epoch
        for lane in self.lanes:
            lane.renew()

    def copy_at(self, index: int) -> int:
        """Return the replica of the receiving part that a lane leads to."""
        return self._copies[index % len(self._copies)]

    def route_to(self, peers: Sequence[Peer | None]) -> None:
        """Set the location of each receiving replica; unacknowledged messages are resent there.

        Messages for a replica without a location (None) wait, as all do if ``peers`` is empty.
        """
        before = [self.copy_at(index) for index in range(len(self.lanes))]
        links = [None if peer is None else self._find_link(peer) for peer in peers] or [None]
        self._copies = [0 if peer is None else peer.copy for peer in peers] or [0]
        self.grow(len(links))
        self._only = self.lanes[0] if len(links) == 1 else None
        self._turn = itertools.cycle(self.lanes[: len(links)])
        self.on_arrow_support_changed()
        for index, lane in enumerate(self.lanes):
            lane.route_to(links[index % len(links)])
            if index < len(before) and before[index] != self.copy_at(index):
                lane.renew()  # another replica, perhaps on the same worker

    def grow(self, count: int) -> None:
        """Add lanes until there are at least ``count``."""
        while len(self.lanes) < count:
            self.lanes.append(self._add_lane(self, len(self.lanes)))

    def on_arrow_support_changed(self) -> None:
        """Choose the encoding that all receivers support."""
        self._pack = self._packer(all(lane.arrow for lane in self.lanes))

    def when_settled(self, call: Callable[[], None]) -> bool:
        """Call back once all messages so far are settled; False if they already are."""
        return when_all((lane.when_settled for lane in self.lanes), call)

    def when_safe(self, call: Callable[[], None]) -> bool:
        """Call back once all messages so far are on disk or settled; False if they already are."""
        return when_all((lane.when_safe for lane in self.lanes), call)

    def on_backpressure(self, lane: Lane, *, full: bool) -> None:
        """Handle the start or end of backpressure on a lane."""
        before = self.full
        (self._full.add if full else self._full.discard)(lane)
        if self.full != before:
            self._pressed(self.full)

    def close(self) -> None:
        """Close the wire; queued messages stay in their logs as backlogs."""
        for lane in self.lanes:
            if lane.owner is self:
                lane.flush()
                self._drop_lane(lane)
            self.on_backpressure(lane, full=False)
