"""Run history: shows what each node did in a job's run, or with one message of a deployment.

`jobs.run_history` records, reads and retries. This feature makes that available through
the REST API, Python and the command line.

- `job_runs`: the histories in the folders of a job's runs, and retries.
- `questions`: on a worker, records failed messages and a sample of the others. `messages` fetches
  them from the workers and stores them.
- `views`: the data of a stored run, comparisons, and the pins that reproduce it. `routes`,
  `client`, `notebook` and `cli` expose it, and `rows` flattens it for tables.
- `table_changes`: the rows in which a node's table differs between two runs.
- `flow_checks`: reports an invalid ``vgd.history`` of a tab.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("deployments", "jobs", "tables"),
    routes=(
        "/deployments/{name}/recordings",
        "/jobs/{id}/runs/{run}/history",
        "/jobs/{id}/runs/{run}/retry",
        "/jobs/{id}/runs/{run}/items",
        "/jobs/{id}/runs/{run}/items/repeat",
    ),
    questions=("history.",),
    watches_replicas=True,
)
