"""``vgd job backfill``: run a job for each due time of a past range."""

from __future__ import annotations

import argparse
import json
from collections import Counter
from typing import TYPE_CHECKING, Any

from vgd_kernel.cli.remote import print_rows
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.jobs.cli.progress import watch_backfill
from vgd_kernel.features.jobs.model import BACKFILL_ACTIONS, MAX_BACKFILL_RUNS
from vgd_kernel.model.errors import FlowError

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client

EPILOG = (
    "Runs the job once for each time at which its schedule was due, oldest first, up to\n"
    f"{MAX_BACKFILL_RUNS} times per backfill. Times that have succeeded in the job's run history "
    "are\nskipped unless --rerun is given. Backfill runs alternate with scheduled runs and "
    "continue after a\nserver restart.\nWithout --from, lists the job's backfills. Exits with 1 "
    "if a run failed or was canceled.\n"
)

_COLUMNS = ("id", "state", "first", "last", "runs")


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
        if arguments.end or arguments.dry_run or arguments.rerun or arguments.no_wait:
            raise FlowError("--to, --dry-run, --rerun and --no-wait need a range. Add --from TIME.")
        shown = cancel_backfills(client, job) if arguments.cancel else client.backfills(job["id"])
        if arguments.cancel and not shown:
            say(f"Job {job['name']} has no running backfill.", error=True)
        _show(shown, as_json=arguments.json)
        return 0
    answer = client.backfill(
        job["id"], arguments.start, arguments.end, rerun=arguments.rerun, dry_run=arguments.dry_run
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
    if arguments.json:
        print(json.dumps({**answer, "backfill": status}))
    elif status is not None:
        _show([status], as_json=False)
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
