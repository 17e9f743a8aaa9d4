"""Computes a replica's *wiring*: the other replicas that it sends to and receives from.

The format is ``{"out": [{"crossing", "peers", "key"}], "in": [CROSSING], "senders": {KEY:
WORKER}}``. It is sent with the start order, and again whenever another replica moves. A crossing to
a canary also has ``slots``. `backlogs` adds ``created`` and ``backlog_epoch`` to each ``out``
entry.
"""

from collections.abc import Iterable, Mapping
from dataclasses import asdict
from typing import Any

from vgd_kernel.features.deployments.canary import Split, is_shift
from vgd_kernel.features.deployments.partitions import Crossing
from vgd_kernel.features.deployments.replicas import Copy, ReplicaSet, partition_of
from vgd_kernel.features.deployments.wires import TO_ALL
from vgd_kernel.features.deployments.wires.canary_split import RECALLED
from vgd_kernel.services.cluster.card import WorkerCard

Json = dict[str, Any]


def wiring_of(
    copy: str,
    item: ReplicaSet,
    crossings: Iterable[Crossing],
    workers: Mapping[str, WorkerCard],
    split: Split | None = None,
) -> Json:
    """Return a replica's wiring.

    Args:
        crossings: All crossings of the revision that it runs.
        split: The traffic split, during a canary.
    """
    partition = partition_of(copy)
    wiring: Json = {"out": [], "in": [], "senders": {}}
    if split is not None and split.key:
        wiring["acknowledges_end_to_end"] = True
    for crossing in crossings:
        if crossing.origin == partition and split is not None and is_shift(crossing):
            wiring["out"].append(_shifted(item.copies[copy], item, crossing, workers, split))
            if own := workers.get(item.copies[copy].address):  # it may take its messages back
                wiring["senders"][own.wires_key] = own.name
        elif crossing.origin == partition:
            copies = [c for c in item.planned if partition_of(c.id) == crossing.to]
            key = copies[0].part.placement.partition_key if copies and copies[0].part else ""
            key = TO_ALL if crossing.to_all else key
            peers = [_peer(c, workers) for c in copies]
            if key in ("", TO_ALL):  # any replica, or all of them: do not wait for an absent one
                peers = [peer for peer in peers if peer is not None]
            wiring["out"].append({"crossing": asdict(crossing), "peers": peers, "key": key})
        if crossing.to == partition:
            wiring["in"].append(asdict(crossing))
            for sender in item.wanted():
                card = workers.get(sender.address)
                if card is not None and partition_of(sender.id) == crossing.origin:
                    wiring["senders"][card.wires_key] = card.name
    return wiring


def receivers_of(
    copy: str,
    item: ReplicaSet,
    crossing: Crossing,
    workers: Mapping[str, WorkerCard],
    split: Split | None,
) -> list[Any]:
    """Return the ``peers`` of one crossing for a replica, which need not exist any more."""
    split = split if copy in item.copies else None
    return list(wiring_of(copy, item, [crossing], workers, split)["out"][0]["peers"])


def _shifted(
    copy: Copy,
    item: ReplicaSet,
    crossing: Crossing,
    workers: Mapping[str, WorkerCard],
    split: Split,
) -> Json:
    """Return the ``out`` entry of a canary split: to the canary, or back to the sender."""
    peers = [_peer(c, workers) for c in item.wanted() if partition_of(c.id) == crossing.to]
    if split.is_recalled:
        own = _peer(copy, workers)
        peers = [own and [*own[:2], RECALLED + copy.replica]]
    elif not split.key:
        peers = [peer for peer in peers if peer is not None]
    return {"crossing": asdict(crossing), "peers": peers, "key": split.key, "slots": split.slots}


def _peer(copy: Copy, workers: Mapping[str, WorkerCard]) -> list[Any] | None:
    card = workers.get(copy.address) if copy.phase in ("running", "updating") else None
    if card is None:
        return None
    return [card.wires_address, card.wires_key, copy.replica, *filter(None, [card.uplink])]


def without_peers(wiring: Json) -> Json:
    """Return a wiring without peers, so that messages wait until receivers know the sender."""
    return {**wiring, "out": [{**out, "peers": []} for out in wiring["out"]]}
