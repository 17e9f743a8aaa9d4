"""Terminal helpers of ``vgd job``: progress bars for runs and backfills, and the retry prompt."""

from __future__ import annotations

import argparse
import sys
import time
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from vgd_kernel.cli.progress import Progress
from vgd_kernel.cli.remote import can_ask
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.jobs.model import ENDED

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client


POLL_S = 0.5


def watch_run(client: Client, job: str, run: str, *, timeout_s: float) -> dict[str, Any]:
    """Wait for a run with a progress bar; after ``timeout_s``, return it unfinished."""
    deadline = time.monotonic() + timeout_s
    with Progress("run", unit="steps") as show:
        while True:
            left_s = max(0.0, deadline - time.monotonic())
            status = client.wait_run(job, run, timeout_s=min(POLL_S, left_s))
            if status["state"] in ENDED or left_s == 0:
                return status
            progress = status["progress"] or {"done": 0, "of": None, "text": status["state"]}
            show(progress["done"], of=progress["of"], text=progress["text"])


def watch_backfill(client: Client, status: dict[str, Any]) -> dict[str, Any]:
    """Wait until all runs of a backfill have ended and return its status; a bar counts them."""
    with Progress("backfill", unit="runs") as show:
        while status["state"] == "running":
            failed = status["counts"].get("failed")
            show(status["done"], of=status["total"], text=f"{failed} failed" if failed else "")
            time.sleep(POLL_S)
            status = client.backfill_status(status["job"], status["id"])
    return status


def missed_now(
    client: Client, job: str, answer: Mapping[str, Any], status: Mapping[str, Any] | None
) -> list[dict[str, str]]:
    """Return the following jobs that are missing a day of a backfill's range.

    ``answer`` is that of its start. Its ``status`` knows only the times that it did not skip.
    """
    planned = answer.get("missed", [])
    if status is None:
        return list(planned)
    if planned:  # other runs may have filled these days since
        first, last = (answer["times"][index]["due_time"] for index in (0, -1))
        planned = client.backfill(job, first, last, dry_run=True).get("missed", [])
    by_day = {(each["job"], each["day"]): each for each in (*planned, *status.get("missed", ()))}
    return list(by_day.values())


def add_yes(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--yes", action="store_true",
        help="do not ask before a run that may overwrite a newer one, or block a scheduled one",
    )  # fmt: skip


def confirm_retry(warnings: Sequence[str], arguments: argparse.Namespace) -> bool:
    """Print the warnings, and return whether to continue. Only a user at a terminal is asked."""
    for warning in warnings:
        say(f"vgd: warning: {warning}", error=True)
    is_interactive = can_ask() and sys.stdout.isatty() and not arguments.json
    if not warnings or arguments.yes or not is_interactive:
        return True
    if input("Continue? [y/N] ").strip().lower() in ("y", "yes"):
        return True
    say("Nothing was started.", error=True)
    return False
