"""Run history: what each node of an unattended run did, stored so that it can be opened later.

`engine.node_recorder` copies messages as they pass. A stored run is an *index* (JSON: the flow, and
each node's state, counts, time and errors) and *values* (compressed JSON in the format of pins,
named by their digest). Reading it never unpickles anything. Secrets are redacted before they are
written; a message that contained one is not whole, so it cannot be retried.

- `values`: messages as stored values, and back. `bad_rows`: finds the rows that caused an error.
- `indexing`: a record as an index. `writer`: keeps the history of a job's run on disk.
- `stored`: reads a run, and is a source for the data panel.
- `graph`: what `retry` and other readers of a run need to know about a flow's nodes.
"""
