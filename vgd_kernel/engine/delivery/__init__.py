"""Running nodes, and the delivery of messages between them.

- `running_node`: a node with its ports. `emit`, `links`: sending and link calls.
- `lineage`, `part_ids`: message IDs. `limits`: queue limits and backpressure.
"""
