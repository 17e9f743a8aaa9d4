"""Pictures of meshes that are larger, or in more trouble, than one machine could stage."""

from __future__ import annotations

import random

from msgspec.structs import replace

from vgd_kernel.features.mesh.snapshot import Connection, Machine, MeshSnapshot, PlacedPart

SITES = ("berlin", "lyon", "porto", "turku")


def plant(workers: int, time: float) -> MeshSnapshot:
    """Return a server with workers: the last is apart, the first two talk through the third."""
    rng = random.Random(workers)
    hub = Machine("server/hub", "hub", "server", leads=True, since=time, version="0.1.0")
    edges = [
        Machine(
            f"worker/edge-{number}",
            f"edge-{number}",
            "worker",
            since=time,
            gossip="alive",
            labels={"site": SITES[number % len(SITES)]},
            load=rng.random() / 2,
            parts=(PlacedPart("ovens", f"ovens#{number}", "running", 120.0),) * (number % 3 > 0),
        )
        for number in range(1, workers + 1)
    ]
    *heard, last = edges
    apart = replace(last, state="apart", reason="nobody hears it", gossip="dead", load=None)
    peer = Machine("peer/12D3KooWBrowser7Qx2", "12D3KooWBrowser7Qx2", "peer", version="js-libp2p")
    links = [
        Connection(heard[0].id, heard[1].id, "wire", "relayed", heard[2].name, 0.0042, 0.05, 240.0),
        Connection(heard[2].id, peer.id, "libp2p", latency_s=0.031),
    ]
    for index, edge in enumerate(heard):
        links.append(Connection(hub.id, edge.id, "control", latency_s=rng.random() / 100, loss=0.0))
        links += [
            Connection(edge.id, other.id, "probe", latency_s=rng.random() / 100, loss=0.0)
            for other in heard[max(2, index + 1) : index + 4]
        ]
    return MeshSnapshot(time, (hub, *heard, apart, peer), tuple(links), has_gossip=True)
