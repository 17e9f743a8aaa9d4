"""Machines that find and watch each other without a server, and relay for each other.

`node.Mesh` is one member, and `startup` starts one when the settings ask for it. On a single
machine the transport is not imported.

Gossip gives addresses; certificates give trust. mDNS (`mdns`), bootstrap addresses and SWIM
(`kinship_gossip`, behind the protocol in `gossip`) only say where to connect. A death in the gossip
is a hint: the server's link and the lease decide. A relay only passes bytes on (`paths`, `detour`),
so TLS and CURVE stay end to end. Without the SWIM library, `no_gossip` takes its place.
"""
