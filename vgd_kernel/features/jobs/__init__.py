"""Jobs: notebooks and flows that run on a schedule, after another job, or on a file or message.

The store knows when each job is due next, so the scheduler sleeps until then. A due time leaves the
store in the transaction that records its run, so a crash neither loses nor doubles a run, and what
a stopped server left unfinished runs again. Each run has its own process and its own folder, with
the executed copy, the log and the results. When it ends, dependent jobs start and notifications go
out.

- `model`: jobs and runs, as the REST API, the store and the command line share them.
- `service`: the entry point of the scheduler. `store`: its tables.
- Triggers: `timetable` and `due_times` (the clock), `files`, `topics`, `backfill`.
- `decisions`: pure rules for overlapping runs, missed due times and **retries** (``next_try_s``).
- `approvals` and `job_code`: which revision runs where editors may not schedule.
  `extension` tells them who saves a file.
- `line`: the queue of runs. `execution`: starts them, records their end, and queues a retry.
- `running`: one run, by papermill or the engine, on this machine or on a Dask worker.
- `kernel_launcher`: confines the kernel of a notebook that a sandboxed flow runs.
- Notifications: `telling` decides who gets one, `notifier` and `courier` deliver it.
- `histories`: the folders in which runs keep what each node did, and their retention.
- `run_report`: the report of a run. `job_secrets`: keeps secrets out of stored jobs.
- `scheduler_adapter`: runs the jobs of jupyter-scheduler's form.
- `exporting`: a workflow as code for Apache Airflow or Argo Workflows.
- `nodes`: *notebook*, *job*, *send email* and *notify*. The last two share `mail` and
  `apprise_urls` with notifications, and reach the platform's mail server through `mailer`.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("audit", "deployments", "environments", "tables"),
    exports=(
        "apprise_urls",
        "cli.watching",
        "client",
        "courier",
        "execution",
        "extension",
        "histories",
        "mail",
        "model",
        "notebook.base_job",
        "notebook.flow_methods",
        "notebook.job_runs",
        "routes.report_page",
        "running.folder",
        "running.going",
        "running.runner",
        "service",
        "settings",
        "store.jobs",
        "store.runs",
        "timetable",
        "topics",
    ),
    public=(
        "notebook.job:Job",
        "notebook.job:jobs",
        "notebook.job:schedule",
        "notebook.result:output",
        "notebook.result:result",
    ),
)
