"""``vgd worker status``: show this machine's workers, their flows and last server contact."""

import argparse
import json
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from vgd_kernel.cli.remote import print_rows
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.deployments.worker.status_file import read_reports
from vgd_kernel.services.cluster.card import describe_labels
from vgd_kernel.toolkit.distribution.placement import WHEN_ALONE
from vgd_kernel.toolkit.units.times import format_duration, local_time

Report = Mapping[str, Any]


def status(arguments: argparse.Namespace, workers: Path) -> int:
    """Print the running workers, or else the last one.

    Return 1 if none runs or one has problems.
    """
    reports = [each for each in read_reports(workers) if arguments.name in ("", each["name"])]
    if not reports:
        named = f" {arguments.name}" if arguments.name else ""
        say(
            f"vgd: no worker{named} has used the state folder {workers.parent}. Run this command "
            "as the worker's user, or start a worker: vgd worker --join TOKEN@HOST:PORT",
            error=True,
        )
        return 1
    running = [report for report in reports if report["is_running"]]
    for index, report in enumerate(running or [max(reports, key=lambda each: each["written"])]):
        if arguments.json:
            print(json.dumps(report, ensure_ascii=False))
        else:
            print(end="\n" if index else "")
            _print(report)
    return 0 if running and not any(report["problems"] for report in running) else 1


def _print(report: Report) -> None:
    if report["is_running"]:
        say(
            f"{report['name']} has been running since {_format_time(report['started'])}, pid "
            f"{report['pid']}"
        )
    else:
        say(f"{report['name']} is not running; last report: {_format_time(report['written'])}")
    until = report["certificate_until"]
    facts = {
        "server": _last_contact(report),
        "address": report["address"],
        "labels": describe_labels(report["labels"]),
        "certificate": until
        and f"{'until' if until > time.time() else 'expired'} {_format_time(until)}",
        "home": report["home"],
    }
    for title, text in (*facts.items(), *(("problem", text) for text in report["problems"])):
        if text:
            say(f"  {title:<12} {text}")
    rows = [_row(flow, is_running=report["is_running"]) for flow in report["flows"]]
    if rows:
        print_rows(rows, ("flow", "revision", "state", "since", "offline behavior"), as_json=False)
    else:
        say("No flows.")
    for flow in report["flows"]:
        for problem in flow["problems"]:
            say(f"{flow['name']}: {problem}")


def _last_contact(report: Report) -> str:
    contact = report["heard"]
    if contact is None:
        return f"no contact yet; looking for {report['scheduler'] or 'one nearby'}"
    if report["is_running"] and not report["is_alone"]:
        return f"{contact['server']}, connected"
    return f"{contact['server']}, last seen {_format_time(contact['at'])}"


def _row(flow: Report, *, is_running: bool) -> dict[str, Any]:
    state = "running, started from disk" if flow["is_resumed"] else "running"
    if flow["is_held"]:
        state = "paused, waiting for the lease"
    return {
        "flow": flow["name"],
        "revision": flow["revision"],
        "state": state if is_running else "stopped",
        "since": _format_time(flow["since"]) if is_running else "",
        "offline behavior": WHEN_ALONE[flow["when_alone"]],
    }


def _format_time(time_s: float) -> str:
    span = format_duration(abs(time.time() - time_s))
    moment = local_time(time_s)
    return f"{moment} (in {span})" if time_s > time.time() else f"{moment} ({span} ago)"
