"""``vgd mesh``: show the machines, their links and their running flows."""

import argparse
import json
import time
from typing import Any

from vgd_kernel.cli.remote import print_rows, server
from vgd_kernel.cli.terminal import say
from vgd_kernel.toolkit.units.times import local_time

NAME = "mesh"
HELP = "show the machines, their links, the leader and network partitions, now or in the past"
PERMISSION = "workers:read"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    when = parser.add_mutually_exclusive_group()
    when.add_argument(
        "--at",
        metavar="TIME",
        help="show the state at a time within the last day: 10m (ago), 14:05, or a date",
    )
    when.add_argument("--history", action="store_true", help="list the changes in the last day")
    parser.add_argument(
        "--all-links", action="store_true",
        help="with more than 12 machines, also list idle, healthy links",
    )  # fmt: skip


def run(arguments: argparse.Namespace) -> int:
    from vgd_kernel.features.mesh.formatting import seconds_of

    at_s = None if arguments.at is None else seconds_of(arguments.at, time.time())
    with server() as client:
        answer = client.mesh_history() if arguments.history else client.mesh(at_s)
    if arguments.history:
        events = answer["events"][::-1]
        if not arguments.json:
            events = [{**event, "time": local_time(event["time"])} for event in events]
        print_rows(events, ("time", "level", "text"), as_json=arguments.json)
    elif arguments.json:
        print(json.dumps(answer, ensure_ascii=False))
    else:
        _print_snapshot(answer, all_links=arguments.all_links)
    return 0


def _print_snapshot(answer: dict[str, Any], *, all_links: bool) -> None:
    import msgspec

    from vgd_kernel.features.mesh import formatting
    from vgd_kernel.features.mesh.snapshot import MeshSnapshot

    snapshot = msgspec.convert(answer, MeshSnapshot)
    say(f"{local_time(snapshot.time)}: {formatting.summary(snapshot)}")
    print()
    print_rows(
        map(formatting.machine_row, snapshot.machines), formatting.MACHINE_COLUMNS, as_json=False
    )
    if links := snapshot.links if all_links else formatting.notable_links(snapshot):
        print()
        print_rows(map(formatting.link_row, links), formatting.LINK_COLUMNS, as_json=False)
    for problem in snapshot.problems:
        say(f"vgd: {problem}", error=True)
