"""Jobs: notebooks and flows that run on a schedule, after another job, or on a file or message.

The store has each job's next due time, so the scheduler sleeps until then. A due time is advanced
in the transaction that records its run, so a crash neither loses nor duplicates a run, and runs
that a stopped server left unfinished are restarted. Each run has its own process and its own
folder, with the executed copy, the log and the results.

- `model`: jobs and runs, as the REST API, the store and the command line share them.
- `service`: the entry point of the scheduler. `store`: its tables. `validation`: checks jobs.
- Triggers: `timetable` and `due_times` (schedules), `file_trigger`, `topics`, `backfill`.
- `following`: when a job that follows several others runs. `follow_up` applies that when a run
  ends, `parents` refuses cycles, and `missed_days` reports the followers of a backfill.
  `guest_view` hides a job's parents from a hub's guests.
- `decisions`: pure rules for overlapping runs, missed due times and **retries** (``next_try_s``).
- `approvals`: the revision that runs where editors may not schedule. `extension` reports saves.
- `run_queue`: queued runs. `execution`: starts them, records their outcome, and queues retries.
- `repeats`: keeps a job from appending a day's rows twice. `cli.draining`: a planned restart.
- `launcher`: passes one run to `running`, which uses papermill or the engine, here or on a worker.
- `kernel_launcher`: confines the kernel of a notebook that a sandboxed flow runs.
- Notifications: `notifier` chooses and writes them, `delivery` sends them.
- `datasets`: what the jobs read and write, which results are stale, and their refresh.
- `rollout_warnings`: warns a run whose rollout is rejected.
- `metrics` and `samples`: the metrics of jobs, which the monitoring feature polls.
- `histories`: the folders in which runs store what each node did, and their retention.
- `run_report` and `run_page`: the report of a run. `run_form`: the form that starts one.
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
        "approvals",
        "cli.draining",
        "cli.progress",
        "client",
        "decisions",
        "delivery",
        "execution",
        "extension",
        "guest_view",
        "histories",
        "mail",
        "model",
        "names",
        "notebook.base_job",
        "notebook.deferred_schedules",
        "notebook.flow_methods",
        "notebook.job",
        "notebook.job_runs",
        "notebook_secrets",
        "routes.form_page",
        "routes.report_page",
        "run_history.graph",
        "run_history.indexing",
        "run_history.items",
        "run_history.pandas_steps",
        "run_history.records",
        "run_history.retry",
        "run_history.stored",
        "run_history.values",
        "run_report",
        "running.flow_parameters",
        "running.folder",
        "running.process",
        "running.runner",
        "samples",
        "service",
        "settings",
        "store.jobs",
        "store.runs",
        "timetable",
        "topics",
    ),
    routes=("/datasets", "/events", "/jobs", "/mail", "/runs"),
    public=(
        "notebook.datasets:datasets",
        "notebook.job:Job",
        "notebook.job:jobs",
        "notebook.job:schedule",
        "notebook.record_dataset:record_dataset",
        "notebook.result:output",
        "notebook.result:result",
        "notebook.secret:secret",
    ),
)
