"""Incremental loads, which *read api* and *sql* share.

`window` decides which records are new, and computes the next watermark. `load` connects a running
source with its job, which stores the watermarks (`vgd_kernel.toolkit.runtime.watermarks`).
A run's proposal is discarded if the watermark was reset meanwhile.
`column_changes` describes how a source's columns have changed. `replacements` keeps an increment
from replacing a file or a table.

A step that stores increments by key can also remove the rows that were deleted. `deleted_rows` has
its options, and `deletions` gets it the keys that the source offers through `source_keys`.
"""
