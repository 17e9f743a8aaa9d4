"""Context stores and node state, their persistence, and at-least-once delivery.

- `contexts`: those of a run. `context_store`: one store. `context_loans`: values lent to Node.js.
- `snapshot`, `change_tracker`: full and incremental saves.
- `acknowledgements`: acknowledgements, checkpoints and dead letters.
"""
