"""``vgd stop NAME``: stop a deployment."""

import argparse

from vgd_kernel.cli.remote import print_rows, server

NAME = "stop"
HELP = "stop a deployment; `vgd start` starts it again"
PERMISSION = "deployments:run"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("name", metavar="NAME", help="deployment name")
    parser.add_argument(
        "--remove",
        action="store_true",
        help="also delete the deployment, its revisions and its log",
    )


def run(arguments: argparse.Namespace) -> int:
    with server() as client:
        deployment = client.stop(arguments.name)
        if arguments.remove:
            client.remove(arguments.name)
            deployment = {**deployment, "state": "removed"}
    print_rows([deployment], ("name", "revision", "state"), as_json=arguments.json)
    return 0
