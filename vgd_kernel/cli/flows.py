"""``vgd flows list|get|put``: list, download and upload the flow files of a server or space."""

import argparse
from http import HTTPStatus
from pathlib import Path

from vgd_kernel.cli.files import read_flow
from vgd_kernel.cli.remote import print_rows, server, take_json
from vgd_kernel.model import FlowDocument
from vgd_kernel.model.errors import ServerError

NAME = "flows"
HELP = "list, download and upload flow files on a server; --space @shared is the team's catalog"
PERMISSION = {"list": "flows:read", "get": "flows:read", "put": "flows:change"}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    verbs = parser.add_subparsers(dest="verb", required=True, metavar="VERB")
    verbs.add_parser("list", help="list flow files")
    get = verbs.add_parser("get", help="print a flow file")
    get.add_argument("path", metavar="PATH", help="path, as shown by `vgd flows list`")
    put = verbs.add_parser("put", help="upload a flow file to the server")
    put.add_argument("file", metavar="FILE", help="flow file, or - for standard input")
    put.add_argument(
        "path", nargs="?", metavar="PATH", help="path on the server (default: the file's name)"
    )
    put.add_argument("--replace", action="store_true", help="overwrite the flow at that path")
    take_json(verbs.choices.values())


def run(arguments: argparse.Namespace) -> int:
    with server() as client:
        match arguments.verb:
            case "list":
                print_rows(client.flows(), ("path",), as_json=arguments.json)
            case "get":
                print(FlowDocument(client.flow(arguments.path)["flow"]).to_json(), end="")
            case "put":
                path = arguments.path or Path(arguments.file).name
                entries = read_flow(arguments.file).canonical()
                try:
                    saved = client.save_flow(path, entries)
                except ServerError as error:
                    if error.status != HTTPStatus.CONFLICT:
                        raise
                    if not arguments.replace:
                        text = f"{path} already exists. Add --replace to overwrite it."
                        raise ServerError(text, status=error.status) from None
                    saved = client.save_flow(path, entries, client.flow(path)["revision"])
                print_rows([saved], ("path", "revision"), as_json=arguments.json)
    return 0
