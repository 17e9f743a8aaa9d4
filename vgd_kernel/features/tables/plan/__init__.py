"""Runs a chain of table nodes over large files as one polars query.

*read table* sends a deferred table (`toolkit.values.deferred`) if all its receivers accept one.
Each step extends the query; the last one runs it, and reports statuses, warnings and errors for the
others. pandas is the reference: whatever might give another result is left to it.

- `planner`: the service that nodes call. `chain`: a node's handling of a deferred table.
- `table`: the deferred tables, and the fallback to pandas. `lowering`: steps as polars operations.
- `sources`, `parquet`, `delimited`, `escaped`: scans that equal the reader's result.
- `cached_columns`: scans the parsed columns of CSV files that earlier queries have stored.
- `objects`, `object_table`: files on S3. `function_table`, `part_calls`: a function as a step.
- `files`: file changes. `sinks`: writes a result in batches. `cluster`: runs queries on Dask.
- `process`, `child`: the query subprocess. `query_resources`: progress, cancellation, memory,
  scratch folders.
"""
