"""``vgd data``: who writes and reads each dataset, why it is stale, and how to update it."""

from __future__ import annotations

import argparse
import json
import sys
from typing import TYPE_CHECKING, Any

from vgd_kernel.cli.progress import Progress
from vgd_kernel.cli.remote import can_ask, print_rows, server, take_json
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.jobs.datasets import listings

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client

NAME = "data"
HELP = "show the files and tables that jobs read and write, and bring stale ones up to date"
PERMISSION = {
    "list": "jobs:read",
    "show": "jobs:read",
    "refresh": "jobs:run",
    "clear-doubled": "jobs:run",
}

POLL_S = 0.5

_VERBS = {
    "list": "list the datasets with their states, writers and readers",
    "show": "show who writes and reads a dataset, when, and why it is stale",
    "refresh": "show the jobs that would update stale datasets, and run them after confirmation",
    "clear-doubled": "confirm that a dataset marked for its rows is now right; no data is changed",
}
_NAME = "a path, a table, or a full name"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    verbs = parser.add_subparsers(dest="verb", required=True, metavar="VERB")
    parsers = {v: verbs.add_parser(v, help=text, description=text) for v, text in _VERBS.items()}
    parsers["list"].add_argument("--stale", action="store_true", help="list only stale datasets")
    for verb in ("show", "clear-doubled"):
        parsers[verb].add_argument("name", metavar="NAME", help=_NAME)
    refresh = parsers["refresh"]
    refresh.add_argument("names", metavar="NAME", nargs="*", help=f"{_NAME} (default: all)")
    how = refresh.add_mutually_exclusive_group()
    how.add_argument("--dry-run", action="store_true", help="only show the plan")
    how.add_argument("--no-wait", action="store_true", help="return once the refresh has started")
    refresh.add_argument(
        "--yes", action="store_true", help="do not ask, even if jobs append or send"
    )
    take_json(parsers.values())


def run(arguments: argparse.Namespace) -> int:
    """Run a subcommand; return 1 if a refresh was not confirmed or did not succeed."""
    with server() as client:
        if arguments.verb == "refresh":
            return _refresh(client, arguments)
        if arguments.verb == "list":
            _list(client.dataset_map(), arguments)
        elif arguments.verb == "clear-doubled":
            _show(client.clear_doubled(arguments.name), as_json=arguments.json)
        else:
            _show(client.dataset(arguments.name), as_json=arguments.json)
    return 0


def _list(dataset_map: dict[str, Any], arguments: argparse.Namespace) -> None:
    datasets = listings.named_datasets(dataset_map)
    datasets = [each for each in datasets if each["state"] == "stale" or not arguments.stale]
    rows = datasets if arguments.json else map(listings.dataset_row, datasets)
    print_rows(rows, listings.DATASET_COLUMNS, as_json=arguments.json)
    if not arguments.json:
        say(dataset_map["note"] if dataset_map["datasets"] else listings.NO_DATASETS, error=True)


def _show(dataset: dict[str, Any], *, as_json: bool) -> None:
    if as_json:
        print(json.dumps(dataset, ensure_ascii=False))
        return
    say(f"{dataset['name']} ({dataset['kind']}): {dataset['state']}")
    for reason in dataset["reasons"]:
        say(f"  {reason['text']}")
    for title, field in (("Computed from", "inputs"), ("Includes", "parts")):
        if dataset[field]:
            say(f"{title}: {', '.join(dataset[field])}")
    print()
    rows = map(listings.access_row, dataset["accesses"])
    print_rows(rows, listings.ACCESS_COLUMNS, as_json=False)


def _refresh(client: Client, arguments: argparse.Namespace) -> int:
    if arguments.dry_run and arguments.yes:
        say("vgd: --yes has no effect with --dry-run. Remove one of them.", error=True)
        return 2
    refresh = client.refresh_plan(arguments.names)
    is_final = arguments.dry_run or not refresh["steps"]
    if arguments.json and is_final:
        print(json.dumps(refresh, ensure_ascii=False))
    elif not arguments.json:
        _show_steps(refresh, listings.PLAN_COLUMNS)
        for line in listings.plan_remarks(refresh):
            say(line)
    if is_final:
        return 0
    if not arguments.yes and not _is_confirmed(refresh, as_json=arguments.json):
        return 1
    confirmed = [step["job"] for step in refresh["steps"] if step["effects"]]
    refresh = client.start_refresh(arguments.names, confirm=confirmed)
    if not arguments.no_wait:
        refresh = _watch(client, refresh)
    if arguments.json:
        print(json.dumps(refresh, ensure_ascii=False))
    elif arguments.no_wait:
        say("The refresh has started. `vgd data list` shows its results.")
    else:
        print()
        _show_steps(refresh, listings.RESULT_COLUMNS)
        if refresh["state"] == "succeeded" and client.refresh_plan(arguments.names)["steps"]:
            say("Some datasets are still stale. See `vgd data list --stale`.", error=True)
    return int(refresh["state"] == "failed")


def _show_steps(refresh: dict[str, Any], columns: tuple[str, ...]) -> None:
    if refresh["steps"]:
        print_rows(map(listings.step_row, refresh["steps"]), columns, as_json=False)


def _is_confirmed(plan: dict[str, Any], *, as_json: bool) -> bool:
    """Ask a user at a terminal. A script may continue only if no job appends or sends."""
    if can_ask() and sys.stdout.isatty() and not as_json:
        if input("Run these jobs? [y/N] ").strip().lower() in ("y", "yes"):
            return True
        say("Nothing was started.", error=True)
        return False
    if effects := listings.effects_text(plan):
        say(f"Nothing was started. {effects} Add --yes to confirm.", error=True)
    return not effects


def _watch(client: Client, refresh: dict[str, Any]) -> dict[str, Any]:
    try:
        with Progress("refresh", unit="runs") as show:
            while refresh["state"] == "running":
                steps = refresh["steps"]
                done = sum(step["state"] not in ("planned", "running") for step in steps)
                show(done, of=len(steps), text=steps[min(done, len(steps) - 1)]["name"])
                refresh = client.wait_refresh(refresh["id"], timeout_s=POLL_S)
    except KeyboardInterrupt:
        say("The refresh continues on the server. `vgd job cancel JOB` stops a job.", error=True)
        raise
    return refresh
