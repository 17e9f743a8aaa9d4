"""``vgd files list|get|put|rm``: manage the files in a group's space."""

import argparse
from datetime import datetime
from pathlib import Path
from typing import Any

from vgd_kernel.cli.remote import print_rows, save, server, take_json

NAME = "files"
HELP = (
    "list, download, upload and remove files in a group's space (--space @GROUP), up to 25 MB each"
)
PERMISSION = {"list": "flows:read", "get": "flows:read", "put": "jobs:change", "rm": "jobs:change"}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    verbs = parser.add_subparsers(dest="verb", required=True, metavar="VERB")
    listing = verbs.add_parser("list", help="list a folder")
    listing.add_argument(
        "folder", nargs="?", default="", metavar="FOLDER", help="default: the root folder"
    )
    get = verbs.add_parser("get", help="copy a file from the space")
    get.add_argument("path", metavar="PATH", help="path in the space")
    get.add_argument(
        "file",
        nargs="?",
        metavar="FILE",
        help="destination (default: same name, in the current folder)",
    )
    put = verbs.add_parser("put", help="copy a file to the space, overwriting an existing one")
    put.add_argument("file", metavar="FILE", help="local file")
    put.add_argument("path", nargs="?", metavar="PATH", help="destination (default: same name)")
    remove = verbs.add_parser("rm", help="delete a file from the space")
    remove.add_argument("path", metavar="PATH", help="path in the space")
    take_json(verbs.choices.values())


def run(arguments: argparse.Namespace) -> int:
    from vgd_kernel.features.hub.client import read_file  # brings an HTTP client

    with server() as client:
        match arguments.verb:
            case "list":
                _show(client.files(arguments.folder), as_json=arguments.json)
            case "get":
                file = Path(arguments.file or arguments.path.rpartition("/")[2])
                save(file, client.file(arguments.path), replace=bool(arguments.file))
            case "put":
                file = Path(arguments.file)
                saved = client.put_file(arguments.path or file.name, read_file(file))
                _show([saved], as_json=arguments.json)
            case "rm":
                client.remove_file(arguments.path)
    return 0


def _show(files: list[dict[str, Any]], *, as_json: bool) -> None:
    print_rows(
        files if as_json else map(_row, files), ("path", "bytes", "changed"), as_json=as_json
    )


def _row(file: dict[str, Any]) -> dict[str, Any]:
    return {
        "path": file["path"] + "/" if file["is_folder"] else file["path"],
        "bytes": None if file["is_folder"] else f"{file['size']:,}",
        "changed": f"{datetime.fromtimestamp(file['modified']).astimezone():%Y-%m-%d %H:%M}",
    }
