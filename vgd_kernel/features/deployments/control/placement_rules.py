"""Rules of the placement state machine: free capacity, eligibility, and reasons for waiting.

It also adds matching devices to a deployment, and has a Python environment built before a replica
is updated. No I/O.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping

from vgd_kernel.engine.planning.differences import DeployKind
from vgd_kernel.features.deployments.control.placement_events import (
    Effect,
    PrepareOn,
    Rejected,
    SaveDevice,
    Show,
)
from vgd_kernel.features.deployments.planner import (
    WORKER_LABEL,
    Candidate,
    Requirements,
    missing_modules,
    plan,
)
from vgd_kernel.features.deployments.replicas import Copy, ReplicaSet, machine_of
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.toolkit.python.environment import BUILDING

LAST_RESORT_LOAD = 1_000_000


def free_capacity(
    workers: Mapping[str, WorkerCard],
    modules: Mapping[str, frozenset[str]],
    draining: Collection[str],
    others: Iterable[Copy],
    last_resort: Collection[str] = (),
) -> list[Candidate]:
    """Return the workers with the capacity that other replicas leave free.

    Args:
        modules: The installed Python modules, by address.
        others: The replicas that stay where they are.
        last_resort: The addresses of workers that get a replica only if no other one fits.
    """
    load = Counter(dict.fromkeys(last_resort, LAST_RESORT_LOAD))
    taken: defaultdict[tuple[str, str], float] = defaultdict(float)
    for copy in others:
        if copy.address and copy.part is not None:
            load[copy.address] += 1
            for key, amount in copy.part.placement.resources.items():
                taken[copy.address, key] += amount
    return [
        Candidate(
            card.address,
            card.name,
            card.labels,
            {key: amount - taken[card.address, key] for key, amount in card.resources.items()},
            load[card.address],
            modules[card.address],
            leaving=card.address in draining,
            is_own=card.embedded,
            is_reserved=card.reserved,
            machine=machine_of(card),
        )
        for card in workers.values()
    ]


def may_stay(copy: Copy, card: WorkerCard | None, draining: Collection[str]) -> bool:
    """Return whether a replica may stay on its draining worker when no other one fits."""
    return (
        card is not None
        and card.address in draining
        and copy.part is not None
        and card.matches(copy.part.placement.labels)
    )


def awaits_image(copy: Copy, card: WorkerCard | None, why: str) -> bool:
    """Return whether a replica keeps its revision because its pod cannot run the next one."""
    return (
        card is not None
        and WORKER_LABEL in card.labels
        and copy.phase == "running"
        and bool(missing_modules(why))
    )


def why_missing(worker: str, rejected: Mapping[str, Rejected]) -> str:
    """Return why a replica waits for a worker that may still run it from before startup."""
    state = "was rejected" if worker in rejected else "is unreachable"
    reason = f". {rejected[worker].why}" if worker in rejected else ""
    return (
        f"worker {worker} {state} and may still be running it from before the server started; it "
        "resumes when that worker reconnects or exits. If that never happens, stop and start the "
        f"deployment to run it elsewhere{reason}"
    )


def why_busy(worker: str, active: Collection[str], limit_s: float) -> str:
    """Return why a worker's flows are blocked; ``active`` are the executing replicas."""
    where = " in " + " or ".join(f'"{id}"' for id in sorted(active)) if active else ""
    return (
        f"worker {worker} is busy with a long call{where}; its flows continue when the call "
        f"returns, and it is terminated after {limit_s:g} s. If this lasts beyond start-up, run "
        "slow nodes in a process"
    )


def why_refused(copy: Copy, rejected: Mapping[str, Rejected]) -> str:
    """Return a sentence about a rejected worker that would fit a replica, if there is one."""
    labels = copy.part.placement.labels if copy.part else {}
    reasons = (each.why for each in rejected.values() if each.card.matches(labels))
    return next((f". A suitable worker was rejected: {reason}" for reason in reasons), "")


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


def prepare(item: ReplicaSet, copy: Copy, address: str, kind: DeployKind) -> list[Effect] | None:
    """Return the effects that must precede a replica's start; None if it can start now.

    A running replica keeps its revision and epoch until the next revision's environment is built.
    """
    if copy.part is None or not copy.part.has_environment:
        return None
    if copy.phase not in ("running", "updating") or not copy.address:
        return None
    revision = item.revision_of(copy)
    is_known = revision in (copy.ordered, copy.refused) or copy.prepared == (address, revision)
    if is_known or revision != item.revision:
        return None
    if copy.preparing == (address, revision):
        return []
    copy.preparing, copy.progress = (address, revision), f"revision {revision} is {BUILDING}"
    return [PrepareOn(address, copy.id, revision, kind), Show(item.name, "")]
