"""``vgd device``: list, label, restart and remove devices, and read their logs.

Another feature adds a verb with ``cli/device_verb.py``, which defines ``VERB``, ``HELP``,
``PERMISSION``, ``add_arguments`` and ``run``.
"""

import argparse
import json
import time
from typing import Any

from vgd_kernel.cli.options import read_pairs
from vgd_kernel.cli.remote import print_rows, server, take_json
from vgd_kernel.cli.terminal import say, visible
from vgd_kernel.feature import parts
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.units.sizes import size_text
from vgd_kernel.toolkit.units.times import format_duration

_ADDED = {part.VERB: part for part in parts("cli.device_verb")}
_VERBS = {
    "list": ("workers:read", "list all devices, including those that are offline"),
    "label": ("workers:change", "change a device's labels, even while it is offline"),
    "logs": ("deployments:read", "print the recent output of an online device's worker"),
    "restart": ("workers:change", "drain and restart a device's worker"),
    "remove": ("servers:change", "revoke a device's certificate and remove it from all groups"),
    "forget-clones": ("servers:change", "clear clone reports and accept the current hardware"),
    **{verb: (part.PERMISSION, part.HELP) for verb, part in _ADDED.items()},
}
_COLUMNS = ("name", "state", "last seen", "version", "labels", "flows", "backlog", "disk")

NAME = "device"
HELP = "list and manage devices: labels, logs, restart and removal"
PERMISSION = {verb: permission for verb, (permission, _) in _VERBS.items()}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    subparsers = parser.add_subparsers(dest="verb", required=True, metavar="VERB")
    verbs = {verb: subparsers.add_parser(verb, help=text) for verb, (_, text) in _VERBS.items()}
    for verb, one in verbs.items():
        if verb in _ADDED:
            _ADDED[verb].add_arguments(one)
        elif verb != "list":
            one.add_argument("name", metavar="DEVICE", help="name from `vgd device list`")
    verbs["list"].add_argument("--offline", action="store_true", help="only disconnected devices")
    verbs["label"].add_argument("labels", nargs="*", metavar="KEY=VALUE", help="labels to set")
    for verb, option, metavar, text in (
        ("list", "--label", "KEY=VALUE", "only devices with this label"),
        ("label", "--unset", "KEY", "remove a label, even if the device declares it"),
        ("label", "--reset", "KEY", "use the device's own value again"),
    ):
        verbs[verb].add_argument(
            option, action="append", default=[], metavar=metavar, help=f"{text}; can be repeated"
        )
    verbs["logs"].add_argument(
        "-n", "--lines", type=int, default=200, help="number of lines, up to 2000 (default: 200)"
    )
    verbs["remove"].add_argument(
        "--force", action="store_true", help="remove it even if it is online; its worker exits"
    )
    take_json(verbs.values())


def run(arguments: argparse.Namespace) -> int:
    if arguments.verb in _ADDED:
        return int(_ADDED[arguments.verb].run(arguments))
    name, as_json = getattr(arguments, "name", ""), arguments.json
    with server() as client:
        match arguments.verb:
            case "list":
                selector = read_pairs(arguments.label).items()
                devices = [each for each in client.devices() if selector <= each["labels"].items()]
                _print([d for d in devices if not (arguments.offline and d["online"])], as_json)
            case "label":
                labels = read_pairs(arguments.labels)
                if both := labels.keys() & arguments.unset:
                    raise FlowError(f"The label {min(both)!r} cannot be both set and removed.")
                changes = labels | dict.fromkeys(arguments.unset)
                _print([client.label_device(name, changes, reset=arguments.reset)], as_json)
            case "logs":
                for line in client.device_log(name, lines=arguments.lines):
                    print(json.dumps({"line": line}) if as_json else visible(line))
            case "restart":
                device, text = client.restart_device(name), f"{name} is restarting."
                if jobs := device.get("jobs"):
                    text = (
                        f"{name} waits up to {device['job_wait_s']:g} s for these jobs, and then "
                        f"restarts, which interrupts those that still run: {jobs}."
                    )
                say(json.dumps({"restarting": name}) if as_json else text)
            case "remove":
                removed = client.remove_device(name, force=arguments.force)
                end = " and revoked its certificate" if removed["revoked"] else "; it can reconnect"
                say(json.dumps(removed) if as_json else f"Removed {name}{end}.")
            case "forget-clones":
                _print([client.forget_device_clones(name)], as_json)
    return 0


def _print(devices: list[dict[str, Any]], as_json: bool) -> None:
    print_rows(devices if as_json else map(_row, devices), _COLUMNS, as_json=as_json)
    for device in devices:
        if device["problem"] and not as_json:
            print(visible(f"{device['name']}: {device['problem']}"))


def _row(device: dict[str, Any]) -> dict[str, Any]:
    used, limit = device["disk_bytes"], device["disk_limit_bytes"]
    return device | {
        "last seen": f"{format_duration(max(1, round(time.time() - device['last_seen'])))} ago",
        "flows": ",".join(device["flows"]),
        "disk": f"{used / limit:.0%} of {size_text(limit)}" if limit else "",
    }
