"""The mesh: machines discover and monitor each other without a server, and relay for each other.

`node.Mesh` is one member, and `startup` starts one if the settings (`services.cluster.mesh_config`)
call for it. On a single machine the transport is never imported.

Gossip provides addresses, and certificates provide trust. mDNS (`mdns`), bootstrap addresses and
SWIM (`kinship_gossip`, behind the protocol in `gossip`) only tell `discovery` where to connect. A
death reported by gossip is a hint: the server's link and the lease decide. A relay only forwards
bytes (`paths`), so TLS and CURVE stay end to end. Without the SWIM library, `NoGossip` replaces it.
"""
