"""The audit log: who changed what, when, from where, and with which result.

The server reads a resource before and after a request changes it (`extension`), and the entry
records the difference, without secrets. Each entry holds the hash of the previous one, so a changed
or missing entry is detected.

- `log`: the append-only file of JSON lines. `chain`: its hashes.
- `differences`: the fields that a request changed. `search`: filters and formats entries.
- `periods`: parses time ranges such as ``last week``, for queries of the log and of usage.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(exports=("differences", "extension", "log", "periods", "routes"))
