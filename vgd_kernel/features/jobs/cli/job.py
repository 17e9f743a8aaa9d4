"""``vgd job``: add, list, run, backfill and manage jobs, and show their runs, logs and reports."""

from __future__ import annotations

import argparse
import json
import sys
from collections import Counter
from collections.abc import Iterator
from datetime import datetime
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.cli.parameters import add_parameters
from vgd_kernel.cli.remote import can_ask, print_rows, save, server, take_json
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.jobs.cli.draining import add_wait, drain
from vgd_kernel.features.jobs.cli.job_fields import (
    add_fields,
    explicit_fields,
    read_fields,
    refuse_unused,
    send_parameters,
)
from vgd_kernel.features.jobs.cli.progress import (
    add_yes,
    confirm_retry,
    missed_now,
    watch_backfill,
    watch_run,
)
from vgd_kernel.features.jobs.model import (
    BACKFILL_ACTIONS,
    ENDED,
    MAX_BACKFILL_RUNS,
    missed_lines,
    run_remarks,
    trigger_text,
    waiting_text,
)
from vgd_kernel.features.jobs.names import with_parent_names
from vgd_kernel.model.errors import FlowError

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client


EPILOG = f"""\
Runs the job once for each time at which its schedule was due, oldest first, up to
{MAX_BACKFILL_RUNS} times per backfill. Times that have succeeded in the job's run history are
skipped unless --rerun is given. Backfill runs alternate with scheduled runs and continue after a
server restart. The jobs that follow this one run too; the days for which they do not are reported.
Without --from, lists the job's backfills. Exits with 1 if a run failed or was canceled.
"""

_COLUMNS = ("id", "state", "first", "last", "runs")


NAME = "job"
HELP = "run notebooks and flows on a schedule, after another job, or on demand"
PERMISSION = {
    "add": "jobs:change",
    "list": "jobs:read",
    "show": "jobs:read",
    "run": "jobs:run",
    "backfill": "jobs:run",
    "runs": "jobs:read",
    "logs": "jobs:read",
    "report": "jobs:read",
    "cancel": "jobs:run",
    "pause": "jobs:run",
    "resume": "jobs:run",
    "approve": "jobs:change",
    "watermarks": "jobs:read",
    "reset-watermarks": "jobs:change",
    "drain": "jobs:change",
    "rm": "jobs:change",
}

_VERBS = {
    "list": "list the jobs",
    "show": "print all fields of a job",
    "run": "run a job now and wait for it to finish",
    "backfill": "run a job for each due time in a past date range",
    "runs": "list the runs of a job, newest first",
    "logs": "print the log of a job's latest run, or of a specific run",
    "report": "print the URL of a job's latest report, or save the report",
    "cancel": "cancel a job's running and queued runs",
    "pause": "pause a job's schedule; it can still be run manually",
    "resume": "resume the schedule of a paused job",
    "approve": "show the changes that editors made to a job's files, and approve them",
    "watermarks": "list how far each step of a job's incremental loads has read",
    "reset-watermarks": "make a step load all its rows again in the job's next run",
    "drain": "before a restart, wait for the running jobs, and start no others for ten minutes",
    "rm": "cancel a job's runs and delete the job; executed copies are not deleted",
}

_JOB = ("id", "name", "target", "when", "next", "last")
_RUN = ("id", "state", "due", "took", "try", "cause", "error")
_WATERMARK = ("id", "step", "column", "value")

FOLLOW_S = 1.0
"""Polling interval for ``logs --follow``."""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    verbs = parser.add_subparsers(dest="verb", required=True, metavar="VERB")
    add = verbs.add_parser("add", help="add a job")
    add.add_argument("target", metavar="FILE", help="notebook (.ipynb) or flow (.flow.json)")
    add_fields(add)
    add.add_argument(
        "--replace", action="store_true",
        help=(
            "update the job that --name names, or else the one of the same name and file; it keeps "
            "its runs, and the options that you leave out are reset"
        ),
    )  # fmt: skip
    add.add_argument(
        "--bring", action="append", default=[], metavar="FILE",
        help=(
            "with --space @GROUP: an additional file or folder to copy along with FILE; can be "
            "repeated"
        ),
    )  # fmt: skip
    parsers = {"add": add}
    for verb, text in _VERBS.items():
        parsers[verb] = verbs.add_parser(verb, help=text, description=text)
        if verb not in ("list", "drain"):
            parsers[verb].add_argument("job", metavar="JOB", help="ID or name")
    add_parameters(parsers["run"])
    parsers["run"].add_argument(
        "--no-wait", action="store_true", help="do not wait for the run to finish"
    )
    parsers["run"].add_argument(
        "--resume", metavar="RUN", default="",
        help="ID of a failed run to resume; notebooks that already succeeded are skipped",
    )  # fmt: skip
    parsers["run"].add_argument(
        "--due", metavar="TIME", default="",
        help="date or time that the run is for, in the job's time zone (default: now)",
    )  # fmt: skip
    add_yes(parsers["run"])
    for verb in ("run", "backfill"):
        parsers[verb].add_argument(
            "--append-again", action="store_true",
            help="run even for a day for which the job has already appended rows",
        )  # fmt: skip
    add_wait(parsers["drain"])
    add_backfill_arguments(parsers["backfill"])
    parsers["logs"].add_argument(
        "run_id", metavar="RUN", nargs="?", help="run ID (default: the latest run)"
    )
    parsers["logs"].add_argument(
        "--follow", action="store_true", help="follow the log until the run finishes"
    )
    parsers["report"].add_argument("run_id", metavar="RUN", nargs="?", default="", help="run ID")
    parsers["report"].add_argument("-o", "--output", metavar="FILE", help="NAME.html or NAME.pdf")
    parsers["approve"].add_argument(
        "--yes", action="store_true", help="do not ask for confirmation"
    )
    steps = parsers["reset-watermarks"].add_mutually_exclusive_group(required=True)
    steps.add_argument(
        "step", metavar="STEP", nargs="?", help="name of the step, or ID of its watermark"
    )
    steps.add_argument("--all", action="store_true", help="reset the watermarks of all steps")
    take_json(parsers.values())


def run(arguments: argparse.Namespace) -> int:
    """Run a subcommand; return 1 if an awaited run did not succeed."""
    with server() as client:
        if arguments.verb == "add":
            return _add_job(client, arguments)
        if arguments.verb == "list":
            return _show_jobs(client, arguments, client.jobs())
        if arguments.verb == "drain":
            left = drain({"": client}, arguments.wait)
            if arguments.json:
                _show_runs(arguments, left)
            return int(bool(left))
        if arguments.verb == "report":
            return _report(client, arguments)
        job = client.find_job(arguments.job)
        match arguments.verb:
            case "show":
                facts = [{"field": k, "value": value} for k, value in _shown(client, job).items()]
                rows = [job] if arguments.json else facts
                print_rows(rows, ("field", "value"), as_json=arguments.json)
            case "run":
                return _run_job(client, job, arguments)
            case "backfill":
                return backfill(client, job, arguments)
            case "runs":
                _show_runs(arguments, client.runs(job["id"]))
            case "logs":
                return _print_log(client, job, arguments)
            case "cancel":
                active = [run for run in client.runs(job["id"]) if run["state"] not in ENDED]
                if any(run.get("backfill") for run in active):
                    cancel_backfills(client, job)
                _show_runs(arguments, [client.cancel_run(job["id"], run["id"]) for run in active])
            case "pause":
                return _show_jobs(client, arguments, [client.pause_job(job["id"])])
            case "resume":
                return _show_jobs(client, arguments, [client.resume_job(job["id"])])
            case "approve":
                return _approve(client, job, arguments)
            case "watermarks":
                print_rows(client.watermarks(job["id"]), _WATERMARK, as_json=arguments.json)
            case "reset-watermarks":
                _reset_watermarks(client, job, arguments)
            case "rm":
                client.remove_job(job["id"])
                _show_jobs(client, arguments, [{**job, "next_run": None}])
    return 0


def _add_job(client: Client, arguments: argparse.Namespace) -> int:
    """Create or replace a job, and show it."""
    from vgd_kernel.features.jobs.client import job_target  # brings an HTTP client
    from vgd_kernel.features.jobs.notebook.submission import Spelling, Submission

    fields = read_fields(arguments)
    refuse_unused(arguments, fields["trigger"]["kind"])
    target = job_target(client, arguments.target, arguments.space, arguments.bring)
    if arguments.space and Path(arguments.target).is_file() and not arguments.json:
        say(f"The job runs {target} in {arguments.space}.", error=True)
    trigger = fields["trigger"]
    if trigger["kind"] == "job":
        trigger["job"] = client.find_job(trigger["job"])["id"]
    if trigger["kind"] == "jobs":
        trigger["jobs"] = [client.find_job(parent)["id"] for parent in trigger["jobs"]]
    spelling = Spelling("`vgd job add`", "--name", "--replace")
    warnings: list[str] = []
    warn = warnings.append if arguments.json else _warn

    def create(values: dict[str, Any]) -> dict[str, Any]:
        others = client.jobs()
        job = client.create_job(target, **{**fields, "parameters": values})
        if namesake := next((each for each in others if each["name"] == job["name"]), None):
            warn(
                f'A job named "{job["name"]}" already runs {namesake["target"]} (ID '
                f"{namesake['id']}), so now there is a duplicate. Remove one of them, and pass "
                "--replace to update the job instead of adding one."
            )
        return job

    def replace(values: dict[str, Any]) -> dict[str, Any]:
        plan = explicit_fields(arguments) | {"name": arguments.name, "trigger": trigger}
        plan |= {"parameters": values} if values else {}
        submission = Submission(
            client, arguments.space, [target], plan, replace=True, spelling=spelling, warn=warn
        )
        return dict(submission.send(target, is_named=bool(arguments.name)))

    send = replace if arguments.replace else create
    created = send_parameters(client, target, arguments.parameter, send)
    if warnings:
        created["warnings"] = [*created.get("warnings", ()), *warnings]
    if created.get("watches") and not arguments.json:
        say(f"The job watches {created['watches']}", error=True)
    return _show_jobs(client, arguments, [created])


def _run_job(client: Client, job: dict[str, Any], arguments: argparse.Namespace) -> int:
    """Start a run, and wait for it unless ``--no-wait`` is given."""
    _warn_unapproved(job)
    warnings = []
    if arguments.resume or arguments.due or not arguments.parameter:
        warnings = client.retry_warnings(job["id"], run=arguments.resume, due_time=arguments.due)
    if not confirm_retry(warnings, arguments):
        return 1

    def start(values: dict[str, Any]) -> dict[str, Any]:
        options = {"resume": arguments.resume, "due_time": arguments.due}
        options |= {"append_again": True} if arguments.append_again else {}
        run = client.run_job(job["id"], values, **options)
        if "warnings" in run:
            run["warnings"] = [each for each in run["warnings"] if each not in warnings]
        return run

    started = send_parameters(client, job["target"], arguments.parameter, start)
    if not arguments.no_wait:
        started = watch_run(client, job["id"], started["id"], timeout_s=float("inf"))
    _show_runs(arguments, [started])
    return 0 if arguments.no_wait or started["state"] == "succeeded" else 1


def _approve(client: Client, job: dict[str, Any], arguments: argparse.Namespace) -> int:
    review = client.review_job(job["id"])
    if not review["files"]:
        say(f"Job {job['name']} has no unapproved changes.", error=True)
        return _show_jobs(client, arguments, [job])
    say(f"Changed: {', '.join(review['files'])}\n{review['diff']}".strip(), error=True)
    may_ask = not arguments.yes and can_ask()
    if not (input("Approve? [y/N] ").lower() in ("y", "yes") if may_ask else arguments.yes):
        say("Nothing was approved. Add --yes to approve without a prompt.", error=True)
        return 1
    return _show_jobs(client, arguments, [client.approve_job(job["id"], digest=review["digest"])])


def _reset_watermarks(client: Client, job: dict[str, Any], arguments: argparse.Namespace) -> None:
    """Reset watermarks, and show the values that they had."""
    before = client.watermarks(job["id"])
    client.reset_watermarks(job["id"], arguments.step)
    remaining = {each["id"] for each in client.watermarks(job["id"])}
    reset = [each for each in before if each["id"] not in remaining]
    print_rows(reset, _WATERMARK, as_json=arguments.json)
    if reset and not arguments.json:
        say("These watermarks were reset, so the next run loads all their rows.", error=True)


def _report(client: Client, arguments: argparse.Namespace) -> int:
    shared = client.shared_with_me() if arguments.space else []
    reports = (s for s in shared if (s["space"], s["kind"]) == (arguments.space, "report"))
    # a user who may only read the report cannot see its job
    ids = (s["name"] for s in reports if arguments.job in (s["name"], s["title"]))
    id = next(ids, None) or client.find_job(arguments.job)["id"]
    if not arguments.output:
        url = client.report_url(id, arguments.run_id)
        print(json.dumps({"url": url}) if arguments.json else url)
        return 0
    file = Path(arguments.output)
    form = file.suffix.lower().removeprefix(".")
    if form not in ("html", "pdf"):
        raise FlowError(f"Cannot save the report as {file.name}. Use NAME.html or NAME.pdf.")
    save(file, client.report(id, arguments.run_id, form))
    return 0


def _warn(text: str) -> None:
    say(f"vgd: warning: {text}", error=True)


def _shown(client: Client, job: dict[str, Any]) -> dict[str, Any]:
    """Return a job's fields, with names for the jobs that it follows or waits for."""
    trigger = with_parent_names(job, client.jobs)["trigger"]
    when = {"when": trigger_text(trigger)} if trigger != job["trigger"] else {}
    return job | when | ({"waiting": waiting_text(job)} if job.get("waiting") else {})


def _show_jobs(client: Client, arguments: argparse.Namespace, jobs: list[dict[str, Any]]) -> int:
    all_jobs = cache(client.jobs)
    rows = (_job_row(with_parent_names(job, all_jobs)) for job in jobs)
    print_rows(jobs if arguments.json else rows, _JOB, as_json=arguments.json)
    for job in jobs:
        if job.get("problem") and not arguments.json and arguments.verb != "rm":
            say(f"vgd: warning: job {job['name']}: {job['problem']}", error=True)
        if not arguments.json and arguments.verb != "rm":
            _warn_unapproved(job)
        if job.get("last_run") and not arguments.json and arguments.verb != "rm":
            if warning := job["last_run"].get("warning"):
                _warn(f"job {job['name']}: its last run has a warning: {warning}")
            _warn_of_undelivered(f"job {job['name']}", job["last_run"])
    return 0


def _warn_unapproved(job: dict[str, Any]) -> None:
    if files := ", ".join(job.get("unapproved", ())):
        say(
            f"vgd: warning: job {job['name']}: the changes to {files} do not run until they are "
            f"approved: vgd job approve {job['id']}",
            error=True,
        )


def _job_row(job: dict[str, Any]) -> dict[str, Any]:
    last = job["last_run"]
    state = last and job.get("headline", last)["state"]
    return {
        **job,
        "target": f"{job['target']} (missing)" if job.get("problem") else job["target"],
        "when": trigger_text(job["trigger"]),
        "next": "paused" if job["paused"] else waiting_text(job) or _local_time(job["next_run"]),
        "last": last and f"{state} {_local_time(last['scheduled'])}",
    }


def _show_runs(arguments: argparse.Namespace, runs: list[dict[str, Any]]) -> None:
    print_rows(runs if arguments.json else _run_rows(runs), _RUN, as_json=arguments.json)
    if not arguments.json:
        for run in runs:
            _warn_of_undelivered(f"run {run['id']}", run)


def _warn_of_undelivered(subject: str, run: dict[str, Any]) -> None:
    for to, problem in run.get("undelivered", {}).items():
        say(f"vgd: warning: {subject}: notification to {to}: {problem}", error=True)


def _run_rows(runs: list[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    for run in runs:
        ended = run["finished"] is not None and run["started"] is not None
        took = f"{run['finished'] - run['started']:.1f} s" if ended else None
        due = run.get("due_time", "").replace("T", " ") or _local_time(run["scheduled"])
        yield {**run, "due": due, "took": took, "try": run["attempt"], "error": run_remarks(run)}


def _local_time(epoch_s: float | None) -> str | None:
    """Return a time in the zone of this machine, with the name of that zone."""
    if epoch_s is None:
        return None
    return datetime.fromtimestamp(epoch_s).astimezone().strftime("%Y-%m-%d %H:%M:%S %Z")


def _print_log(client: Client, job: dict[str, Any], arguments: argparse.Namespace) -> int:
    run_id = arguments.run_id or (job["last_run"] or {}).get("id")
    if run_id is None:
        raise FlowError(f"Job {job['name']} has no runs yet. Run it first.")
    after = 0
    while True:
        # read the state before the log, so that the last lines of a finished run are not missed
        run = client.wait_run(job["id"], run_id, timeout_s=FOLLOW_S if arguments.follow else 0)
        while (part := client.run_log(job["id"], run_id, after=after))["text"]:
            if arguments.json:
                lines = part["text"].splitlines()
                print_rows(({"text": line} for line in lines), ("text",), as_json=True)
            else:
                sys.stdout.write(part["text"])
            after = part["next"]
        sys.stdout.flush()
        if run["state"] in ENDED or not arguments.follow:
            if remarks := run_remarks(run):
                say(f"vgd: {run['state']}: {remarks}", error=True)
            return 0


def add_backfill_arguments(parser: argparse.ArgumentParser) -> None:
    parser.epilog = EPILOG
    what = parser.add_mutually_exclusive_group()
    what.add_argument(
        "--from", dest="start", metavar="TIME",
        help="first date or time, in the job's time zone: 2026-03-01 or 2026-03-01T06:00",
    )  # fmt: skip
    parser.add_argument(
        "--to", dest="end", default="", metavar="TIME",
        help="last date or time, inclusive (default: now)",
    )  # fmt: skip
    parser.add_argument("--dry-run", action="store_true", help="only show what would run")
    parser.add_argument(
        "--rerun", action="store_true", help="also rerun times that already succeeded"
    )
    parser.add_argument("--no-wait", action="store_true", help="return once the runs are queued")
    what.add_argument("--cancel", action="store_true", help="cancel the job's running backfills")


def backfill(client: Client, job: dict[str, Any], arguments: argparse.Namespace) -> int:
    """Start, list or cancel backfills; return the exit code."""
    if arguments.start is None:
        options = ("end", "dry_run", "rerun", "append_again", "no_wait")
        if any(getattr(arguments, name) for name in options):
            raise FlowError(
                "--to, --dry-run, --rerun, --append-again and --no-wait need a range. Add --from "
                "TIME."
            )
        shown = cancel_backfills(client, job) if arguments.cancel else client.backfills(job["id"])
        if arguments.cancel and not shown:
            say(f"Job {job['name']} has no running backfill.", error=True)
        _show(shown, as_json=arguments.json)
        for each in () if arguments.json else shown:
            for line in missed_lines(each.get("missed", ())):
                say(f"Backfill {each['id']}: {line}")
        return 0
    answer = client.backfill(
        job["id"],
        arguments.start,
        arguments.end,
        rerun=arguments.rerun,
        dry_run=arguments.dry_run,
        append_again=arguments.append_again,
    )
    for warning in answer["warnings"]:
        say(f"vgd: warning: {warning}", error=True)
    if not arguments.json:
        _show_plan(answer["times"], is_dry_run=arguments.dry_run)
    status, waits = answer["backfill"], not arguments.no_wait
    if status is not None and waits:
        try:
            status = watch_backfill(client, status)
        except KeyboardInterrupt:
            hint = f"vgd job backfill {job['id']} --cancel"
            say(f"The backfill continues on the server. To stop it: {hint}", error=True)
            raise
    missed = missed_now(client, job["id"], answer, status if waits else None)
    if arguments.json:
        answer.pop("missed", None)
        print(json.dumps({**answer, "backfill": status} | ({"missed": missed} if missed else {})))
    else:
        if status is not None:
            _show([status], as_json=False)
        for line in missed_lines(missed):
            say(line)
    if status is None or not waits or status["state"] == "succeeded":
        return 0
    say(f"vgd: not every run succeeded. See `vgd job runs {job['id']}`.", error=True)
    return 1


def cancel_backfills(client: Client, job: dict[str, Any]) -> list[dict[str, Any]]:
    """Cancel the running backfills of a job and return them."""
    running = [each for each in client.backfills(job["id"]) if each["state"] == "running"]
    return [client.cancel_backfill(job["id"], each["id"]) for each in running]


def _show_plan(times: list[dict[str, str]], *, is_dry_run: bool) -> None:
    rows = ({"due": each["due_time"], "action": BACKFILL_ACTIONS[each["action"]]} for each in times)
    print_rows(rows, ("due", "action"), as_json=False)
    counts = Counter(each["action"] for each in times)
    summary = f"{counts['run']} of {len(times)} due times {'would' if is_dry_run else 'will'} run."
    if counts["succeeded"]:
        summary += f" Add --rerun to repeat the {counts['succeeded']} that already succeeded."
    say(summary)


def _show(backfills: list[dict[str, Any]], *, as_json: bool) -> None:
    rows = (
        {**each, "runs": ", ".join(f"{count} {state}" for state, count in each["counts"].items())}
        for each in backfills
    )
    print_rows(backfills if as_json else rows, _COLUMNS, as_json=as_json)
