"""``vgd ca``: manage the certificates and join tokens of the cluster's machines and users."""

import argparse
import json
import time
from datetime import UTC, datetime
from pathlib import Path

from vgd_kernel.cli import durations
from vgd_kernel.cli.remote import print_rows, take_json
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.security.names import ROLES
from vgd_kernel.system.tasks import run_blocking

NAME = "ca"
HELP = "manage certificates and join tokens for other machines"
PERMISSION = ""

HOUR_S = 3600.0


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parts = parser.add_subparsers(dest="part", required=True, metavar="PART")
    init = parts.add_parser(
        "init", help="create the certificate authority and this server's identity"
    )
    init.add_argument("--domain", default="vgd", help="prefix for all names (default: vgd)")
    issue = parts.add_parser("issue", help="create an identity folder to copy to another machine")
    issue.add_argument("name", help="name of the machine, such as edge-1")
    issue.add_argument(
        "--role", choices=ROLES, required=True, help="role of the certificate's owner"
    )
    issue.add_argument("--out", type=Path, metavar="FOLDER", help="output folder (default: ./NAME)")
    issue.add_argument(
        "--host", action="append", default=[], help="host name or address in the certificate"
    )
    issue.add_argument(
        "--days", type=durations.days, default=7.0, help="validity in days (default: 7)"
    )
    token = parts.add_parser("token", help="print the command that joins a new machine")
    token.epilog = (
        "A machine retries for three minutes while the server is unreachable. A retry does not "
        "count as another use of the token."
    )
    token.add_argument(
        "name", help="name of the machine, such as edge-1; with --uses, the prefix of the names"
    )
    token.add_argument(
        "--uses", type=int, metavar="COUNT",
        help="admit up to this many workers, each under a name of its own (default: one machine)",
    )  # fmt: skip
    token.add_argument("--role", choices=ROLES, default="worker", help="default: worker")
    token.add_argument(
        "--hours", type=durations.hours, default=1.0, help="validity in hours (default: 1)"
    )
    join = parts.add_parser("join", help="join with a token from `vgd ca token`")
    join.add_argument("invitation", metavar="TOKEN@HOST:PORT")
    revoke = parts.add_parser("revoke", help="revoke all certificates and tokens for a name")
    revoke.add_argument("name", help="such as edge-1")
    parts.add_parser("list", help="list the certificates")
    parts.add_parser("tokens", help="list the tokens, with their uses and expiry")
    withdraw = parts.add_parser("revoke-token", help="revoke a token; admitted machines stay")
    withdraw.add_argument("id", help="from `vgd ca tokens`")
    take_json(parts.choices.values())


def run(arguments: argparse.Namespace) -> int:
    from vgd_kernel.features.deployments.own_authority import authority_folder, initialize
    from vgd_kernel.services.security.authority import Authority
    from vgd_kernel.settings import identity_folder, read_settings

    settings = read_settings(Path.cwd())
    folder = authority_folder(settings)
    if arguments.part == "join":
        from vgd_kernel.features.deployments.enrollment import join

        joined = run_blocking(
            join(arguments.invitation, identity_folder(settings), mesh=settings.mesh)
        )
        text = f"this machine is the {joined.peer} ({joined.folder})"
        _print_result(arguments, {"identity": str(joined.folder), "uri": joined.peer.uri}, text)
        return 0
    if arguments.part == "init":
        identity = initialize(settings, arguments.domain)
        message = (
            f"Created the certificate authority in {folder}. This machine is the {identity.peer}.\n"
        )
        message += (
            "Start the server with VGD_LISTEN=ADDRESS, then run `vgd ca token NAME` to add a "
            "machine."
        )
        _print_result(
            arguments, {"authority": str(folder), "identity": str(identity.folder)}, message
        )
        return 0
    authority = Authority(folder)
    match arguments.part:
        case "issue":
            new = authority.issue(
                arguments.name,
                arguments.role,
                arguments.out or Path(arguments.name),
                hosts=arguments.host,
                lifetime_s=arguments.days * 24 * HOUR_S,
            )
            text = (
                f"{new.folder} contains the identity of the {new.peer}. Copy it to that machine "
                "and set VGD_IDENTITY to its path."
            )
            _print_result(arguments, {"identity": str(new.folder), "uri": new.peer.uri}, text)
        case "token":
            if not authority.address:
                raise PlatformError(
                    "No server has accepted new machines yet. Start the server with "
                    "VGD_LISTEN=ADDRESS, using an address that other machines can reach. A "
                    "loopback address also needs VGD_MESH=on."
                )
            secret = authority.invite(
                arguments.name,
                arguments.role,
                lifetime_s=arguments.hours * HOUR_S,
                uses=arguments.uses,
            )
            authority.wait_until_shared()
            invitation = f"{secret}@{authority.address}"
            command = "vgd worker --join" if arguments.role == "worker" else "vgd ca join"
            _print_result(arguments, {"token": invitation}, f"{command} {invitation}")
        case "tokens":
            tokens = [
                {
                    "id": token.id,
                    "name": token.name if token.uses is None else f"{token.name}-*",
                    "role": token.role,
                    "state": token.state(time.time()),
                    "used": len(token.keys),
                    "limit": token.limit,
                    "until": _date(token.expires_s),
                }
                for token in authority.invitations()
            ]
            headings = ("id", "name", "role", "state", "used", "limit", "until")
            print_rows(tokens, headings, as_json=arguments.json)
        case "revoke-token":
            authority.revoke_invitation(arguments.id)
            authority.wait_until_shared()
            text = f"Revoked token {arguments.id}. The machines that it admitted stay members."
            _print_result(arguments, {"revoked": 1}, text)
        case "revoke":
            count = authority.revoke(arguments.name)
            authority.wait_until_shared()
            _print_result(arguments, {"revoked": count}, f"revoked {count} for {arguments.name}")
        case "list":
            now_s = time.time()
            rows = [
                {
                    "name": entry.name,
                    "role": entry.role,
                    "state": entry.state(now_s),
                    "until": _date(entry.expires_s),
                    "hosts": ",".join(entry.hosts),
                }
                for entry in authority.issued()
            ]
            columns = ("name", "role", "state", "until", "hosts")
            print_rows(rows, columns, as_json=arguments.json)
    return 0


def _date(time_s: float) -> str:
    try:
        return f"{datetime.fromtimestamp(time_s, UTC):%Y-%m-%d %H:%M} UTC"
    except OverflowError, ValueError:
        return "never"


def _print_result(arguments: argparse.Namespace, data: dict[str, str | int], text: str) -> None:
    print(json.dumps(data) if arguments.json else text)
