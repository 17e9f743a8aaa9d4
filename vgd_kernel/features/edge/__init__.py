"""Data at the edge: queues, caches and tables on the disk of the machine where a flow runs.

All three are local files, so a flow keeps working while its server or receiver is unreachable.
Workers merge tables with each other over the mesh, column by column, without a server.

- `outbox`: a durable queue for messages that must wait for their receiver.
- `forwarder`: the loop that delivers such a queue, for the *outbox* and *sql* nodes.
- `files`: opens the files of outboxes and caches, and implements the cache.
- `tables`: `tables.table_file` holds a machine's tables, `tables.versions` has the pure rules for
  merging a row, and `tables.sync` exchanges changes between workers. `tables.relay` does that
  through the server for devices that dial out.
- `model` and `table_model`: the service protocols that the nodes use.
- `server` and `worker_part`: start the relay and the sync when the first table appears.
- `nodes`: *outbox*, *cache* and *table*.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("deployments",), exports=("forwarder", "model", "outbox"))
