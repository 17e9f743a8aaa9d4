"""libp2p nodes: streams, gossipsub and the DHT, by js-libp2p in one Node.js process for each peer.

js-libp2p is not part of the wheel; ``vgd libp2p install`` installs it from a lock file.

- `model`: the interface that nodes see. `service`: finds js-libp2p and creates peers.
- `peer`: keeps one process running, and restores what nodes asked of it after a restart.
- `identity`: the key and certificate that keep a peer's identity across restarts.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("community",))
