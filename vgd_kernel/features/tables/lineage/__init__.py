"""Finds the rows that a step has dropped, and the source rows behind a result.

A run keeps no row for this. The answers come from the tables that it has retained anyway, and
from each step's `row_relation`. Tables that were streamed or truncated are computed again with
pandas, which defines the rows and their order. Only table steps and local reads are repeated.

A trace follows the messages that `services.inspection.retention` holds, each with the plan of its
node, back to the sources. A step that moves rows runs again with their positions in the index or in
a hidden column. A run only notes each reader's files, sheets and row numbers (`steps.file_rows`),
because a file may change before anyone asks.

- `tracing`: the questions, for any tables with links. `run_lineage`: for those of a run.
- `sent_tables`: the tables before a node, from retained messages.
- `loops`: the path through *collect*, into the retained tables of an item.
- `frames`: their rows. `links`: relates the rows of one step to its inputs'.
- `unmatched`: the rows of a join without a partner. `source_rows`: the result of a trace.
"""
