"""``vgd share``: share a report, job, deployment or flow with hub users and groups."""

from __future__ import annotations

import argparse
import contextlib
import shlex
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.cli.remote import can_ask, print_rows, server, take_json
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.hub.sharing import KINDS, LEVELS, secrets_warning
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.server_discovery import path_on_server

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client

NAME = "share"
HELP = "share a report, page, job, deployment or flow with a JupyterHub user or group"
PERMISSION = {
    "add": "spaces:share",
    "rm": "spaces:share",
    "hidden": "spaces:share",
    "confirm": "spaces:share",
    "list": "spaces:read",
    "received": "spaces:read",
}

_SHARED_COLUMNS = ("kind", "title", "to", "may", "by")
_RECEIVED_COLUMNS = ("kind", "title", "space", "may", "by")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    verbs = parser.add_subparsers(dest="verb", required=True, metavar="VERB")
    add = verbs.add_parser("add", help="share something, or change the recipient's access")
    remove = verbs.add_parser("rm", help="revoke a share")
    hidden = verbs.add_parser("hidden", help="list or release the values that viewers do not see")
    hidden.epilog = "The list of releases and the audit log hold only a digest of each value."
    confirm = verbs.add_parser("confirm", help="let an unconfirmed share show all data")
    for verb in (add, remove, hidden, confirm):
        verb.add_argument(
            "kind",
            choices=KINDS,
            help="kind of item; a report belongs to a job, and pages belong to a deployment",
        )
        verb.add_argument(
            "name", metavar="NAME", help="name of the job or deployment, or the flow's file"
        )
    add.add_argument(
        "--with", dest="to", action="append", required=True, metavar="WHOM",
        help="user name or @GROUP; can be repeated",
    )  # fmt: skip
    add.add_argument(
        "--may", choices=LEVELS, default="look",
        help=(
            "access level, limited by their role (default: look). Anyone who can edit a flow or "
            "deployment can run code in your space"
        ),
    )  # fmt: skip
    add.add_argument(
        "--move-secrets", action="store_true",
        help=(
            "move plain-text secrets to the secret store first. For your own flow file, omit "
            "--space, so that your notebooks get them too"
        ),
    )  # fmt: skip
    add.epilog = (
        "A flow's share follows edits and renames in JupyterLab. If a program such as Git replaces "
        "the file, the share continues only if a tab and most nodes keep their IDs and names."
    )
    for verb in (remove, confirm):
        verb.add_argument(
            "--with", dest="to", default="", metavar="WHOM", help="a user or @GROUP (default: all)"
        )
    for option, text in (
        ("--release", "show these values to all viewers of the space's items"),
        ("--hide", "hide these released values again"),
    ):
        hidden.add_argument(option, action="extend", nargs="+", default=[], metavar="ID", help=text)
    verbs.add_parser("list", help="list what you share")
    verbs.add_parser("received", help="list what others share with you; use it with --space")
    take_json(verbs.choices.values())


def run(arguments: argparse.Namespace) -> int:
    with server() as client:
        match arguments.verb:
            case "add":
                shares = _add(client, arguments)
                if arguments.kind in ("report", "job") and not arguments.json:
                    say(f"The report is at {client.report_url(shares[0]['name'])}", error=True)
                if arguments.kind == "page" and not arguments.json:
                    path = f"services/vgd/pages/{shares[0]['space']}/{shares[0]['name']}"
                    say(f"The pages are at {path}, below the hub's address.", error=True)
            case "rm":
                shares = client.withdraw([arguments.kind], _name(client, arguments), arguments.to)
            case "hidden":
                _hidden(client, arguments)
                return 0
            case "confirm":
                name = _name(client, arguments)
                shares = client.confirm_shares(arguments.kind, name, arguments.to)
            case "list":
                shares = client.shares()
            case _:
                shares = client.shared_with_me()
    print_rows(
        shares,
        _RECEIVED_COLUMNS if arguments.verb == "received" else _SHARED_COLUMNS,
        as_json=arguments.json,
    )
    if arguments.verb in ("add", "list") and not all(each.get("is_confirmed") for each in shares):
        titles = dict.fromkeys(each["title"] for each in shares if not each.get("is_confirmed"))
        say(
            "vgd: note: unconfirmed shares still hide released values and data that "
            f"looks random: {', '.join(titles)}. To show them, run `vgd share confirm KIND NAME`.",
            error=True,
        )
    return 0


def _hidden(client: Client, arguments: argparse.Namespace) -> None:
    rows = client.hidden_values(
        arguments.kind, _name(client, arguments), release=arguments.release, hide=arguments.hide
    )
    if not arguments.json:
        rows = [row | {"state": _state(row)} for row in rows]
    print_rows(rows, ("id", "state", "place", "name", "value"), as_json=arguments.json)


def _state(row: dict[str, Any]) -> str:
    if row["is_released"]:
        return "released"
    if row["is_stored"]:
        return "stored secret"
    # The server sends the text only of a value that is no secret, which results show.
    return "hidden except in results" if row["value"] else "hidden"


def _note_hidden(client: Client, arguments: argparse.Namespace, name: str) -> None:
    """Point to the values that are hidden only as a precaution."""
    rows = []
    with contextlib.suppress(VgdError):  # a runner may share an item, but not read its values
        rows = client.hidden_values(arguments.kind, name)
    if any(row["value"] and not row["is_released"] for row in rows):
        command = ["vgd", "share", "hidden", arguments.kind, arguments.name]
        if arguments.space:
            command += ["--space", arguments.space]
        say(
            "vgd: note: values that could be keys are hidden from viewers in code, fields and "
            f"logs, but shown in results. To list or release them, run `{shlex.join(command)}`.",
            error=True,
        )


def _add(client: Client, arguments: argparse.Namespace) -> list[dict[str, Any]]:
    """Share with each recipient; on failure, report those that already succeeded."""
    name = _name(client, arguments)
    _warn(client, arguments, name, move=arguments.move_secrets)
    shows_code = arguments.kind != "page" and (arguments.kind, arguments.may) != ("report", "look")
    if shows_code:
        _note_hidden(client, arguments, name)
    shares: list[dict[str, Any]] = []
    for to in arguments.to:
        try:
            shares.append(client.share(arguments.kind, name, to, arguments.may))
        except VgdError:
            if shares:
                receivers = ", ".join(share["to"] for share in shares)
                say(f"vgd: note: it was shared with {receivers}, but not with {to}.", error=True)
            raise
    return shares


def _warn(client: Client, arguments: argparse.Namespace, name: str, *, move: bool) -> None:
    """List the item's secrets in plain text, and offer to move them."""
    secrets = before = client.plain_secrets(arguments.kind, name)
    if move:
        secrets = client.plain_secrets(arguments.kind, name, move=True)
    for secret in (each for each in before if each not in secrets):
        say(f"Moved to the secret store: {secret['place']}: {secret['name']}", error=True)
    if not secrets:
        return
    say(f"vgd: warning: {secrets_warning(arguments.name, secrets, arguments.may)}", error=True)
    if move or not any(secret["is_movable"] for secret in secrets):
        say("These cannot be moved automatically. See `vgd secret --help`.", error=True)
        if arguments.kind in ("job", "report") and any('"' in each["place"] for each in secrets):
            say("For a job's flow file, use `vgd share add flow FILE --move-secrets`.", error=True)
    elif arguments.json or not (can_ask() and sys.stdout.isatty()):
        which = "them" if all(secret["is_movable"] for secret in secrets) else "some of them"
        say(f"To move {which} to the secret store, add --move-secrets.", error=True)
    elif input("Move them to the secret store first? [y/N] ").strip().lower() in ("y", "yes"):
        _warn(client, arguments, name, move=True)


def _name(client: Client, arguments: argparse.Namespace) -> str:
    """Return the item's name in the space; for a flow, its path relative to the root."""
    file = Path(arguments.name)
    if arguments.kind == "flow" and not arguments.space and file.is_file():
        path = path_on_server(file.resolve(), client.url)
        if not Path(path).is_absolute():
            return path
        paths = (each["path"] for each in client.flows())  # the server's root is unknown here
        ends = (each for each in paths if path.endswith(f"/{each}") and Path(each).match(str(file)))
        return str(max(ends, key=len, default=arguments.name))
    return str(arguments.name)
