"""Node.js sidecar processes, started only when a flow needs one.

Community nodes share one process, function nodes that use modules share a restricted one, and each
libp2p peer and each sandboxed function has its own.

- `process`: one process, with calls in both directions and a heartbeat.
- `channel` and `codec`: its framing and value encoding.
- `executable`: finds Node.js and npm. `locked`: installs npm packages from a lock file.
- `functions`: the sidecars of function nodes.
"""
