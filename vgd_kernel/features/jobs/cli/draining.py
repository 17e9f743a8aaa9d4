"""Waits for the running jobs before a planned restart, and names those that it interrupts."""

from __future__ import annotations

import argparse
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any

from vgd_kernel.cli import durations
from vgd_kernel.cli.terminal import say
from vgd_kernel.model.errors import ServerError

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client

Json = dict[str, Any]

HOLD_S = 600.0
"""Time for the restart itself. If none follows, the queued runs start after it."""

POLL_S = 1.0


def add_wait(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--wait", type=durations.seconds, default=300.0, metavar="TIME",
        help="how long to wait for running jobs, such as 0 or 20m (default: 5m)",
    )  # fmt: skip


def drain(servers: Mapping[str, Client], wait_s: float) -> list[Json]:
    """Hold the queues of some servers by space, wait, and return the runs that are still active."""
    deadline = time.monotonic() + wait_s
    running: list[tuple[str, Client, Json, Json]] = []
    for space, server in servers.items():
        with _reporting_errors(space):
            _hold(server, wait_s + HOLD_S)
            running += _running(space, server)
    if running and wait_s:
        names = ", ".join(dict.fromkeys(name for name, *_ in running))
        say(f"Waiting up to {wait_s:g} s for these jobs to finish: {names}.", error=True)
    for _, server, job, run in running:
        with suppress(ServerError):  # it was removed, or its server's failure is reported below
            while run["state"] == "running" and (left_s := deadline - time.monotonic()) > 0:
                run.update(server.wait_run(job["id"], run["id"], timeout_s=min(POLL_S, left_s)))
    interrupted = []
    for space, server in servers.items():
        with _reporting_errors(space):
            reasons = _hold(server, HOLD_S)
            for name, _, job, run in _running(space, server):
                interrupted.append(run)
                is_failed = run["id"] in reasons or job["on_interrupt"] == "fail"
                fate = "make it fail" if is_failed else "repeat it"
                text = f"Job {name} is still running for {run['due_time']}. A restart will {fate}."
                say(f"{text} {reasons.get(run['id'], '')}".rstrip(), error=True)
    return interrupted


@contextmanager
def _reporting_errors(space: str) -> Iterator[None]:
    """Report a hub's space that does not answer, which may be the reason for the restart."""
    try:
        yield
    except ServerError as error:
        if not space:
            raise
        say(f"vgd: warning: cannot wait for the jobs in {space}: {error}", error=True)


def _hold(server: Client, seconds: float) -> dict[str, str]:
    """Hold a server's queue, and return why runs cannot be repeated, by their ID."""
    try:
        return dict(server._call("POST", "runs/hold", json={"seconds": seconds})["unrepeatable"])
    except ServerError as error:  # waiting for the running jobs is still of use
        if not error.status:
            raise
        say(f"vgd: warning: new runs may start meanwhile: {error}", error=True)
        return {}


def _running(space: str, server: Client) -> list[tuple[str, Client, Json, Json]]:
    return [
        (f"{job['name']} in {space}" if space else job["name"], server, job, run)
        for job in server.jobs()
        for run in server.runs(job["id"])
        if run["state"] == "running"
    ]
