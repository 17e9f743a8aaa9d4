"""``vgd hub user list|add|set|rm``: manage a hub's users, roles and groups."""

from __future__ import annotations

import argparse
import getpass
import json
import re
from dataclasses import asdict
from typing import TYPE_CHECKING

from vgd_kernel.cli.remote import print_rows, take_json
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.hub.settings import HubSettings
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.rights import ROLES

if TYPE_CHECKING:
    from vgd_kernel.features.audit.log import AuditLog
    from vgd_kernel.features.hub.api import HubApi, Member
    from vgd_kernel.features.hub.folder import HubFolder
    from vgd_kernel.features.hub.process import HubProcess
    from vgd_kernel.settings import Settings

NONE = "none"

_NAME = re.compile(r"(?!vgd(-|$))(?!.*\.(json|jsonl|lock)$)\w[\w.+@-]{0,127}")
"""A valid user or group name. Each has a space, and ``vgd-…`` is reserved."""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    verbs = parser.add_subparsers(dest="deed", required=True, metavar="VERB")
    verbs.add_parser("list", help="list users with their roles and groups")
    add = verbs.add_parser("add", help="add a user; as root, also create their system account")
    change = verbs.add_parser("set", help="replace a user's roles or groups")
    remove = verbs.add_parser("rm", help="delete a user; their space is stopped and locked")
    for each in (add, change, remove):
        each.add_argument("name", metavar="NAME", help="login name")
    for each in (add, change):
        each.add_argument(
            "--role", action="append", choices=(*ROLES, NONE), required=each is add,
            help="role to grant; can be repeated",
        )  # fmt: skip
        each.add_argument(
            "--group", action="append", metavar="GROUP",
            help=f"group whose space they share; can be repeated; {NONE} for no group",
        )  # fmt: skip
    take_json(verbs.choices.values())


def run(
    arguments: argparse.Namespace, folder: HubFolder, settings: Settings, process: HubProcess
) -> int:
    """Run the verb, record it in the hub's audit log, and print the users."""
    from vgd_kernel.features.audit.log import AuditLog
    from vgd_kernel.features.hub.spaces.folder import spaces_folder

    with process.api() as api:
        before, name, advice = api.members(), "", {}
        if arguments.deed != "list":
            name = arguments.name.lower()  # as the hub writes names
            advice = _change(
                arguments, name, before, api, folder, settings, process.require().address
            )
        after = api.members()
    if name:
        _note(AuditLog(spaces_folder(settings)), name, before.get(name), after.get(name))
    rows = [asdict(member) for member in after.values()]
    if not arguments.json:
        rows = [
            row | {key: ", ".join(row[key]) for key in ("roles", "groups")}
            | {"last_seen": row["last_seen"][:10]}
            for row in rows
        ]  # fmt: skip
    print_rows(rows, ("name", "roles", "groups", "last_seen"), as_json=arguments.json)
    if advice:
        say(json.dumps(advice) if arguments.json else advice["text"])
    return 0


def _change(
    arguments: argparse.Namespace,
    name: str,
    members: dict[str, Member],
    api: HubApi,
    folder: HubFolder,
    settings: Settings,
    address: str,
) -> dict[str, str]:
    """Add, change or remove a user, and return a message for the administrator."""
    from vgd_kernel.features.hub.accounts import ensure_account
    from vgd_kernel.features.hub.process import wait_for
    from vgd_kernel.features.hub.space_lists import KNOWN, read_names
    from vgd_kernel.features.hub.spaces.folder import spaces_folder
    from vgd_kernel.features.hub.spaces.locks import SpaceLocks

    if (name in members) == (arguments.deed == "add"):
        seen, verb = ("is already a user", "set") if name in members else ("is not a user", "add")
        raise PlatformError(
            f"{name[:60]!r} {seen} of this hub. See `vgd hub user list`. Did you mean `vgd hub "
            f"user {verb}`?"
        )
    locks, has_accounts = (
        SpaceLocks(spaces_folder(settings)),
        settings[HubSettings].hub_accounts == "system",
    )
    if arguments.deed == "rm":
        api.remove(name)
        locks.add(name)
        wait_for(lambda: name not in read_names(spaces_folder(settings) / KNOWN))  # it has stopped
        home = f"`userdel --remove {name}` deletes it" if has_accounts else f"it is homes/{name}"
        return {
            "text": (
                f"The space is locked until `vgd space rm {name}`. The home directory is not "
                f"deleted; {home}."
            )
        }
    roles, groups = _without_none(arguments.role), _without_none(arguments.group)
    for each in [*([] if name in members else [name]), *(groups or ())]:
        if not _NAME.fullmatch(each):
            raise PlatformError(
                f"Invalid user or group name {each[:60]!r}. Use letters and digits, optionally "
                "separated by . _ + - @, and do not start with vgd-."
            )
    if arguments.deed == "set":
        api.assign(members[name], roles, groups)
        return {}
    if name in locks.all():
        raise PlatformError(
            f"The space of a previous {name!r} is locked. Run `vgd space unlock {name}` to give "
            f"it to the new one, or `vgd space rm {name}` to delete it."
        )
    password = ensure_account(name) if has_accounts else folder.key("password")
    api.assign(api.add(name), roles, groups)
    how = f"the password {password}" if password else "their system password"
    text = f"{name} can log in at {address} with {how}"
    return {"text": text, "password": password}


def _without_none(names: list[str] | None) -> list[str] | None:
    return None if names is None else [name for name in names if name != NONE]


def _note(log: AuditLog, name: str, before: Member | None, after: Member | None) -> None:
    if before is None:
        action = "added"
    elif after is None:
        action = "removed"
    else:
        action = "changed"
    sides = {
        side: {"roles": member.roles, "groups": member.groups}
        for side, member in (("before", before), ("after", after))
        if member is not None
    }
    change = {"kind": "user", "name": name, "action": action, **sides}
    who = getpass.getuser()
    log.note(f"{action} user {name}", 200, who=who, permission="spaces:change", change=change)
