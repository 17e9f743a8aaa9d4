"""``vgd space list|unlock|rm``: manage the locked spaces of removed hub users and groups."""

import argparse
from datetime import datetime
from pathlib import Path

from vgd_kernel.cli.remote import print_rows, take_json

NAME = "space"
HELP = (
    "list, unlock or remove spaces whose owner has left the JupyterHub; run this on the service's "
    "machine"
)
PERMISSION = ""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--folder", type=Path, metavar="DIR", help="folder of the spaces (VGD_SPACES_DIR)"
    )
    verbs = parser.add_subparsers(dest="verb", required=True, metavar="VERB")
    verbs.add_parser("list", help="list the locked spaces and when they were locked")
    unlock = verbs.add_parser(
        "unlock", help="give a space to the current user or group of that name"
    )
    unlock.add_argument("name", metavar="NAME", help="space name: a user name or @GROUP")
    remove = verbs.add_parser("rm", help="delete its jobs, deployments, secrets and own files")
    remove.add_argument("name", metavar="NAME", help="space name: a user name or @GROUP")
    take_json(verbs.choices.values())


def run(arguments: argparse.Namespace) -> int:
    from vgd_kernel.features.hub.spaces.folder import spaces_folder
    from vgd_kernel.features.hub.spaces.locks import SpaceLocks
    from vgd_kernel.settings import read_settings

    locks = SpaceLocks(arguments.folder or spaces_folder(read_settings(Path.cwd())))
    match arguments.verb:
        case "unlock":
            locks.open(arguments.name)
        case "rm":
            locks.remove(arguments.name)
    rows = [
        {
            "space": name,
            "locked": datetime.fromtimestamp(when).astimezone().isoformat(" ", "seconds"),
        }
        for name, when in locks.all().items()
    ]
    print_rows(rows, ("space", "locked"), as_json=arguments.json)
    return 0
