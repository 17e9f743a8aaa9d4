"""libp2p nodes: streams, gossipsub and the DHT, with one js-libp2p process for each peer.

js-libp2p is not part of the wheel; ``vgd libp2p install`` installs it from a lock file.

- `model`: the interface for nodes. `service`: locates js-libp2p and supervises its processes.
- `identity`: the key and certificate that preserve a peer's identity across restarts.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("community",))
