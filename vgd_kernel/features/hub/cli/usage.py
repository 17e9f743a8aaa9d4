"""``vgd usage``: show the current and past resource usage of spaces and flows."""

import argparse
import time
from pathlib import Path

from vgd_kernel.cli.hub_option import add_hub, client_of
from vgd_kernel.cli.remote import print_rows, save
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.audit.periods import bounds
from vgd_kernel.features.hub.cli.hub_folder import local_hub
from vgd_kernel.model.errors import FlowError

NAME = "usage"
HELP = "show current and past usage by space and flow: workers, memory, CPU, jobs, disk"
PERMISSION = "workers:read"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--during", default="30 days", metavar="TIME",
        help='such as "last month", today or 2026-11; counted in whole days (default: 30 days)',
    )  # fmt: skip
    add_hub(parser)
    parser.add_argument(
        "--figure", type=Path, metavar="FILE", help="also save a daily chart to an HTML file"
    )


def run(arguments: argparse.Namespace) -> int:
    """Print the usage table, followed by the actions that limits caused."""
    from vgd_kernel.features.hub.usage import views
    from vgd_kernel.features.hub.usage.hub_usage import HubUsage

    span = bounds(time.time(), during=arguments.during or "30 days")
    if arguments.figure and arguments.figure.suffix.lower() not in (".html", ".htm"):
        raise FlowError(f"{arguments.figure} is not an HTML file. Use a name such as usage.html.")
    if (hub := local_hub(arguments)) is not None:
        report = HubUsage(hub.spaces).report(*span)
    else:
        with client_of(arguments) as client:
            report = client.usage(arguments.during)
    if arguments.hub and arguments.space:
        for key in ("rows", "days"):
            report[key] = [row for row in report[key] if row["space"] == arguments.space]
    if arguments.figure:
        save(arguments.figure, views.draw(report).to_html().encode())
    if arguments.json:
        print_rows(report["rows"], (), as_json=True)
        return 0
    if not (rows := views.texts(report)):
        say(f"No usage from {report['first']} to {report['last']}.")
        return 0
    say(
        f"Current usage / limit; CPU TIME and later columns cover {report['first']} to "
        f"{report['last']}"
    )
    print_rows(rows, list(rows[0]), as_json=False)
    for row in report["rows"]:
        if row["note"]:
            say(f"\n{views.label_of(row)}, {row['note']}")
    return 0
