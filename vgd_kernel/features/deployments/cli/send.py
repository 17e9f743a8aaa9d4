"""``vgd send NAME NODE JSON``: send a message to a node of a running deployment."""

import argparse
import json

from vgd_kernel.cli.remote import print_rows, server
from vgd_kernel.cli.terminal import say
from vgd_kernel.model.errors import FlowSyntaxError

NAME = "send"
HELP = "send a message to a node of a deployment"
PERMISSION = "deployments:run"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("name", metavar="NAME", help="deployment name")
    parser.add_argument("node", metavar="NODE", help="node ID or name")
    parser.add_argument(
        "msg", metavar="JSON", nargs="?", default="{}",
        help=(
            "JSON to send: an object is the message, and any other value is its payload; if "
            "omitted, the node's button is pressed"
        ),
    )  # fmt: skip
    parser.add_argument(
        "--device", default="", help="in a group, the only device to send it to (default: all)"
    )


def run(arguments: argparse.Namespace) -> int:
    """Send the message. The node has received it when this returns."""
    try:
        value = json.loads(arguments.msg)
    except json.JSONDecodeError as error:
        raise FlowSyntaxError(
            f"{arguments.msg!r} is not valid JSON ({error.msg} at column {error.colno}). Pass a "
            "message such as '{\"payload\": 1}'."
        ) from None
    msg = value if isinstance(value, dict) else {"payload": value}
    with server() as client:
        node = client.send(arguments.name, arguments.node, msg, device=arguments.device)
    if arguments.json:
        print_rows([{"node": node, "msg": msg}], ("node",), as_json=True)
    else:
        say(f'Sent the message to node "{node}". See the output with `vgd logs {arguments.name}`.')
    return 0
