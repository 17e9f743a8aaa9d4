"""The datasets of jobs: who writes and reads each, whether it is stale, and how to refresh it.

A run records its accesses in its folder (`vgd_kernel.toolkit.runtime.datasets`). The transaction
that ends the run adds them to its job's record. States are never stored: they follow from the
records, the jobs' runs and the local files whenever somebody asks.

A job's record outlives its runs. The jobs of a refresh trigger no followers. For a hub's guest, the
gateway limits each request to the shared jobs.

- `records`: each job's latest writes, with the reads behind them. `store.datasets` stores them.
- `lineage`: the inputs of each write, through views, patterns and folders.
- `staleness`: the rules for a dataset's state. `refresh_plan`: the jobs that update stale ones.
- `revisions`: the digest of a job's steps, which shows that it was edited.
- `views`: the JSON of the map and of one dataset. `listings`: its tables for users.
- `catalog` and `local_files` gather the facts, and `refreshes` runs a plan.
"""
