"""Node.js processes beside a run, started only when a flow needs one.

Community nodes share one process, function nodes that name modules share a restricted one, and each
libp2p peer and each confined function has its own.

- `process`: one process, with calls in both directions and a heartbeat. `channel`: its frames.
- `executable`: finds Node.js and npm. `locked`: installs npm packages from a lock file.
- `functions`: the processes of function nodes.
"""
