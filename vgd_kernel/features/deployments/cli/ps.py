"""``vgd ps``: list the deployments or workers of a server."""

import argparse
from collections.abc import Iterator
from typing import Any

from vgd_kernel.cli.remote import print_rows, server
from vgd_kernel.cli.terminal import say
from vgd_kernel.toolkit.telemetry.faults import shown

NAME = "ps"
HELP = "list the deployments and their parts, or the workers with --workers"
PERMISSION = "deployments:read"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--workers", action="store_true", help="list the workers instead")


def run(arguments: argparse.Namespace) -> int:
    columns: tuple[str, ...]
    with server() as client:
        if arguments.workers:
            cluster = client.cluster()
            outdated = [each | {"outdated": True} for each in cluster["outdated"]]
            if not arguments.json:
                outdated = [it | {"version": f"{it['version']} (outdated)"} for it in outdated]
            rows, columns = (
                [*cluster["workers"], *outdated],
                ("name", "address", "labels", "version", "pid", "connection"),
            )
            refusals = (each["reason"] for each in (*outdated, *cluster["refused"]))
            for problem in (cluster["problem"], *refusals, *(row.get("busy") for row in rows)):
                if problem:
                    say(f"vgd: {problem}", error=True)
        else:
            rows = client.deployments()
            columns = ("name", "revision", "state", "worker", "reason")
            if not arguments.json:
                rows = [row for deployment in rows for row in _rows(deployment)]
    print_rows(rows, columns, as_json=arguments.json)
    return 0


def _rows(deployment: dict[str, Any]) -> Iterator[dict[str, Any]]:
    # the overview's reason is that of `vgd top`
    yield shown(deployment) | deployment.get("overview", {})
    yield from map(shown, _parts(deployment))


def _parts(deployment: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield a row for each replica, when there are several."""
    copies = deployment["partitions"]
    if "devices" in deployment:  # `vgd group list` has the instances
        yield from (_row(copy) for copy in copies if "device" not in copy)
    elif len(copies) > 1:
        yield from map(_row, copies)


def _row(copy: dict[str, Any]) -> dict[str, Any]:
    number = f" #{copy['replica']}" if copy["replica"] else ""
    return {**copy, "name": f"  {copy['name']}{number}", "revision": copy["running"]}
