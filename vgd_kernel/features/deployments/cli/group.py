"""``vgd group list|set|forget``: manage the devices of a deployment made with ``--each``."""

import argparse
import getpass
import json
import sys
from pathlib import Path
from typing import Any

from vgd_kernel.cli.options import read_pair
from vgd_kernel.cli.remote import print_rows, server, take_json
from vgd_kernel.cli.terminal import say
from vgd_kernel.model.errors import FlowError

NAME = "group"
HELP = "list the devices of a deployment made with --each, and set their variables and secrets"
PERMISSION = {
    "list": "deployments:read",
    "set": "deployments:change",
    "forget": "deployments:change",
}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    verbs = parser.add_subparsers(dest="verb", required=True, metavar="VERB")
    for verb, text in (
        ("list", "show each device's state, revision and variable names"),
        ("set", "change a device's values; only its instance restarts"),
        ("forget", "remove an offline device that is permanently gone"),
    ):
        one = verbs.add_parser(verb, help=text)
        one.add_argument("name", metavar="NAME", help="deployment name")
        if verb != "list":
            one.add_argument("device", metavar="DEVICE", help="the device's worker name")
    for option, metavar, text in (
        ("--env", "KEY=VALUE", "set an environment variable"),
        ("--secret", "KEY", "set a secret, from a prompt or one line of standard input"),
        ("--unset", "KEY", "remove a variable or secret"),
    ):
        verbs.choices["set"].add_argument(
            option, action="append", default=[], metavar=metavar, help=f"{text}; can be repeated"
        )
    take_json(verbs.choices.values())


def run(arguments: argparse.Namespace) -> int:
    with server() as client:
        if arguments.verb == "forget":
            client.forget_group_device(arguments.name, arguments.device)
        elif arguments.verb == "set":
            removed = dict.fromkeys(arguments.unset)
            environment = removed | dict(map(read_pair, arguments.env))
            secrets = removed | {key: _read_secret(key) for key in arguments.secret}
            changed = client.set_device_values(
                arguments.name, {arguments.device: environment}, {arguments.device: secrets}
            )
            for warning in changed.get("warnings", ()):
                say(f"vgd: warning: {warning}", error=True)
        rows = client.group_devices(arguments.name)
    if arguments.verb == "set":
        rows = [row for row in rows if row["name"] == arguments.device]
    if not arguments.json:
        rows = [row | {"variables": ", ".join(row["environment"] + row["secrets"])} for row in rows]
    print_rows(rows, ("name", "state", "revision", "variables", "reason"), as_json=arguments.json)
    return 0


def _read_secret(key: str) -> str:
    if "=" in key:
        raise FlowError("--secret takes only a name. Enter the value at the prompt, or pipe it in.")
    value = getpass.getpass(f"{key}: ") if sys.stdin.isatty() else sys.stdin.readline()
    if not (value := value.rstrip("\r\n")):
        raise FlowError(f"The secret {key} is empty. Enter a value, or remove it with --unset.")
    return value


def read_device_values(file: Path | None) -> dict[str, Any] | None:
    """Return the values by device in a JSON file; None without a file.

    Raises:
        FlowError: It cannot be read, or has another shape.
    """
    if file is None:
        return None
    expected = 'Pass a JSON file such as {"meter-1": {"KEY": "value"}}.'
    try:
        values = json.loads(file.read_bytes())
    except OSError as error:
        raise FlowError(f"Cannot read {file}: {error.strerror}. {expected}") from None
    except ValueError as error:
        raise FlowError(f"{file} is not valid JSON ({error}). {expected}") from None
    if not isinstance(values, dict):
        raise FlowError(f"{file} does not contain an object. {expected}")
    return values
