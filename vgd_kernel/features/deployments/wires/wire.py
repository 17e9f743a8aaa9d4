"""The sending end of one wire, with a lane to each copy of the receiving part."""

from __future__ import annotations

import itertools
import zlib
from collections.abc import Callable, Sequence

from vgd_kernel.features.deployments.wires.lane import Lane, when_all
from vgd_kernel.features.deployments.wires.link import Link, Peer
from vgd_kernel.features.deployments.wires.outlet_events import Lost
from vgd_kernel.model.js.values import to_text
from vgd_kernel.model.message import Message
from vgd_kernel.model.paths import getter
from vgd_kernel.services.parcels import Parcel

TO_ALL = "*"
"""Instead of the name of a key: every copy of the receiving part gets each message."""


Pack = Callable[[Message], Parcel]
"""Makes a parcel; raises a `MessageError` when a message cannot travel, or is too large."""


class Wire:
    """Hands messages to the copies of the receiving part, wherever they are.

    Order holds on each lane: among all messages of one value of the key, or among all when there
    is one copy. While the number of copies changes, what was sent before keeps its lane.
    """

    def __init__(
        self,
        packer: Callable[[bool], Pack],
        add_lane: Callable[[Wire, int], Lane],
        drop_lane: Callable[[Lane], None],
        find_link: Callable[[Peer], Link],
        epoch: int,
        key: str,
        pressed: Callable[[bool], None],
        lost: Callable[[Lost], None],
        refused: Callable[[str], None],
    ) -> None:
        """Begin without a receiver: messages wait.

        Args:
            packer: Returns what makes parcels, for receivers that know Arrow or for any.
            add_lane: Makes the lane with an index.
            drop_lane: Takes over a lane, with the messages in it, when the wire is closed.
            find_link: Returns the connection to a worker.
            epoch: Of the sending copy; receivers refuse one that is older than they know.
            key: Property of ``msg`` whose value decides for the copy; empty: in turn; or `TO_ALL`.
            pressed: Told when the wire cannot take more, and when it can again.
            lost: Told of messages that were given up.
            refused: Told why a receiver takes nothing from here.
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
        """How many messages it was given, but for those of this turn of the loop."""
        lanes = self.lanes[:1] if self._to_all else self.lanes
        return sum(lane.taken for lane in lanes)

    def send(self, msg: Message) -> None:
        """Take a message.

        Raises:
            MessageError: It cannot travel, or is too large.
        """
        parcel = self._pack(msg)
        lane = self._only
        if lane is not None:  # `Lane.give`, written out: this is called for each message
            lane.given.append(parcel)
            if len(lane.given) == 1:
                lane.call_soon(lane.flush)
        elif self._to_all:
            for lane in self.lanes[: len(self._copies)]:
                lane.give(parcel)
        elif self._key is None:
            next(self._turn).give(parcel)
        else:
            value = to_text(self._key(msg)).encode("utf-8", "replace")
            self.lanes[zlib.crc32(value) % len(self._copies)].give(parcel)

    def renew(self, epoch: int) -> None:
        """Take another epoch; the receivers are told."""
        self.epoch = epoch
        for lane in self.lanes:
            lane.renew()

    def copy_at(self, index: int) -> int:
        """Return the copy of the receiving part that a lane leads to."""
        return self._copies[index % len(self._copies)]

    def lead(self, peers: Sequence[Peer | None]) -> None:
        """Send to other copies, or the same ones elsewhere.

        What was not acknowledged is sent again there.

        Args:
            peers: Where each copy runs; messages for one that runs nowhere (None) wait, as all do
                without any.
        """
        before = [self.copy_at(index) for index in range(len(self.lanes))]
        links = [None if peer is None else self._find_link(peer) for peer in peers] or [None]
        self._copies = [0 if peer is None else peer.copy for peer in peers] or [0]
        self.grow(len(links))
        self._only = self.lanes[0] if len(links) == 1 else None
        self._turn = itertools.cycle(self.lanes[: len(links)])
        self.greeted()
        for index, lane in enumerate(self.lanes):
            lane.lead(links[index % len(links)])
            if index < len(before) and before[index] != self.copy_at(index):
                lane.renew()  # another copy, perhaps on the same worker

    def grow(self, count: int) -> None:
        """Have at least so many lanes."""
        while len(self.lanes) < count:
            self.lanes.append(self._add_lane(self, len(self.lanes)))

    def greeted(self) -> None:
        """Pack for what all receivers read."""
        self._pack = self._packer(all(lane.arrow for lane in self.lanes))

    def when_settled(self, call: Callable[[], None]) -> bool:
        """Call when nothing is left of what was sent until now; False when that is so already."""
        return when_all((lane.when_settled for lane in self.lanes), call)

    def when_safe(self, call: Callable[[], None]) -> bool:
        """Call when all that was sent until now is on disk or settled; False if it is already."""
        return when_all((lane.when_safe for lane in self.lanes), call)

    def press(self, lane: Lane, *, full: bool) -> None:
        """Take note that a lane cannot take more, or can again."""
        before = self.full
        (self._full.add if full else self._full.discard)(lane)
        if self.full != before:
            self._pressed(self.full)

    def close(self) -> None:
        """End; the messages that wait stay in their logs, as backlogs."""
        for lane in self.lanes:
            if lane.owner is self:
                lane.flush()
                self._drop_lane(lane)
            self.press(lane, full=False)
