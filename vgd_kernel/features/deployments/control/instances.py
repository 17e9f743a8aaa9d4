"""Which devices have an instance of a part that runs on each device of a group. No I/O, no clock.

An instance is a replica that belongs to one device and never moves. So an event about a device
concerns only that device's instances, and costs the same in a group of any size.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from vgd_kernel.features.deployments.control.machine_events import SaveDevice
from vgd_kernel.features.deployments.control.seating import free_capacity
from vgd_kernel.features.deployments.copies import Copy, ReplicaSet
from vgd_kernel.features.deployments.planner import Requirements, plan
from vgd_kernel.services.cluster.card import WorkerCard

OFFLINE = "the device is offline; its instance stays there and catches up when it reconnects"

STOPS_LATER = "the device is offline and keeps running the flow until it reconnects"


def enroll(item: ReplicaSet, card: WorkerCard) -> Iterator[SaveDevice]:
    """Add a device to a deployment that it matches, or record that its card has changed.

    An instance is a replica that belongs to one device and never moves. So an event about a device
    affects only that device's instances, and costs the same in a group of any size.
    """
    device = item.devices.get(card.name)
    if device is None and not any(card.matches(p.placement.labels) for p in item.group_parts):
        return
    before = device and (device.card.labels, set(device.instances))
    device = item.add_device(card)
    item.match(device)
    if before != (card.labels, set(device.instances)):
        yield from (SaveDevice(copy.id, copy.epoch, card) for copy in device.instances.values())


def why_unfit(
    copy: Copy, card: WorkerCard, modules: frozenset[str], neighbors: Iterable[Copy]
) -> str:
    """Return why a device cannot run its instance; empty when it can.

    Draining does not count: the instance has nowhere else to go.
    """
    assert copy.part is not None, f"{copy.id}: only wanted instances are started"
    placement, others = copy.part.placement, (each for each in neighbors if each is not copy)
    id = f"{copy.id}/instance"  # not a numbered replica, which `REPLICA_LABEL` would restrict
    ask = Requirements(id, "", placement.labels, placement.resources, modules=copy.part.modules)
    candidates = free_capacity({card.address: card}, {card.address: modules}, (), others)
    return plan([ask], candidates, {}).waiting.get(id, "")
