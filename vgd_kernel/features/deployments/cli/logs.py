"""``vgd logs NAME``: print the log or the debug messages of a deployment."""

import argparse
import json
from datetime import datetime
from typing import Any

from vgd_kernel.cli.options import add_number_format, number_format
from vgd_kernel.cli.remote import server
from vgd_kernel.cli.terminal import say
from vgd_kernel.model.document.node_names import display_name
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.values.serialize import from_jsonable, to_line

NAME = "logs"
HELP = "print the log of a deployment"
PERMISSION = "deployments:read"

FOLLOW_S = 20.0
"""Longest wait in one request while following."""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("name", metavar="NAME", help="deployment name")
    parser.add_argument("--follow", action="store_true", help="follow the log until Ctrl+C")
    parser.add_argument(
        "--messages", action="store_true", help="print the messages received by debug nodes instead"
    )
    add_number_format(parser)


def run(arguments: argparse.Namespace) -> int:
    """Print the existing lines and, with ``--follow``, new ones."""
    requested = number_format(arguments)
    if arguments.numbers and not arguments.messages:
        raise FlowError("--numbers applies only to messages. Add --messages, or remove --numbers.")
    numbers = requested if arguments.json else "marked"  # text output spells out NaN
    after, wait_s = 0, 0.0
    with server() as client:
        while True:
            if arguments.messages:
                page = client.messages(arguments.name, after=after, wait_s=wait_s, numbers=numbers)
                lines = page["messages"]
            else:
                page = client.logs(arguments.name, after=after, wait_s=wait_s)
                lines = page["logs"]
            for line in lines:
                text = json.dumps(line, ensure_ascii=False) if arguments.json else _format(line)
                say(text)
            after, wait_s = page["next"], FOLLOW_S
            if not arguments.follow:
                return 0


def _format(line: dict[str, Any]) -> str:
    moment = datetime.fromtimestamp(line["time"]).astimezone().strftime("%H:%M:%S")
    label = "debug" if line["kind"] == "debug" else ""
    name = display_name(line["node"], line.get("name", ""), label)
    node = f" [{name}]" if name else ""
    if "device" in line:
        node = f" {line['device']}{node}"
    if line["kind"] == "debug":
        return f"{moment}{node} {to_line(from_jsonable(line['value']))}"
    return f"{moment} {line['level']}{node} {line['text']}"
