"""``vgd device upgrade``: start, follow and cancel an upgrade."""

from __future__ import annotations

import argparse
import json
from typing import TYPE_CHECKING, Any

from vgd_kernel.cli import durations
from vgd_kernel.cli.options import read_pairs
from vgd_kernel.cli.remote import print_rows, server
from vgd_kernel.cli.terminal import say
from vgd_kernel.model.errors import FlowError

if TYPE_CHECKING:
    from vgd_kernel.features.upgrades.client import UpgradeCalls

VERB = "upgrade"
HELP = "upgrade devices in waves, with automatic rollback"
PERMISSION = "servers:change"

EPILOG = """\
- The version must be the server's, so upgrade the server first.
- The audit log records the version, the wheel's SHA-256 and the devices that you selected.
- The server also needs its package index for a wheel's missing dependencies.
- Errors in single messages cause no rollback; a node that has to be skipped does at once.
- Devices that are still being verified roll back if you cancel, or if the server stays
  unreachable for longer than the timeout.
- If all devices are offline, the first to return is the first wave.
- Only the worker is upgraded. Other commands on the device use the original installation,
  which must still understand the worker's flags and vgd.toml.
- Installing another version on the device with pip discards the upgrade.
- An uploaded wheel is stored on one server. If another takes over, start the upgrade again.
- The old version stays in memory (about 65 MiB) until the worker's next restart.
"""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.formatter_class = argparse.RawDescriptionHelpFormatter
    parser.epilog = EPILOG
    action = parser.add_mutually_exclusive_group(required=True)
    action.add_argument(
        "--to", metavar="VERSION|WHEEL",
        help="start an upgrade to a version on the server's package index, or to a .whl file",
    )  # fmt: skip
    for flag, text in (("--status", "show"), ("--follow", "wait for"), ("--cancel", "stop")):
        action.add_argument(
            flag, nargs="?", const="latest", metavar="ID",
            help=f"{text} an upgrade (default: the latest)",
        )  # fmt: skip
    start = parser.add_argument_group("with --to")
    start.add_argument("devices", nargs="*", metavar="DEVICE", help="device names")
    start.add_argument(
        "--on", action="append", default=[], metavar="KEY=VALUE",
        help="select the devices with this label; can be repeated",
    )  # fmt: skip
    start.add_argument("--all", action="store_true", help="select all devices")
    start.add_argument(
        "--share", type=int, action="append", metavar="PERCENT",
        help="percentage of devices after a wave; can be repeated (default: 1, 10, 50)",
    )  # fmt: skip
    start.add_argument(
        "--max-failures", type=int, metavar="N", help="devices that may fail (default: 0)"
    )
    start.add_argument(
        "--timeout", type=durations.finite_seconds, metavar="S",
        help="time for the new version to connect and start its flows (default: 300)",
    )  # fmt: skip
    start.add_argument(
        "--soak", type=durations.finite_seconds, metavar="S",
        help="how long it must then stay healthy (default: 30)",
    )  # fmt: skip
    start.add_argument("--detach", action="store_true", help="do not wait until it ends")


def run(arguments: argparse.Namespace) -> int:
    """Run the command; return 1 if the upgrade ended without reaching every device."""
    options = {
        "devices": arguments.devices or None,
        "labels": read_pairs(arguments.on) or None,
        "all": arguments.all or None,
        "shares": arguments.share,
        "max_failures": arguments.max_failures,
        "timeout_s": arguments.timeout,
        "soak_s": arguments.soak,
    }
    chosen: dict[str, Any] = {key: value for key, value in options.items() if value is not None}
    if arguments.to is None and (chosen or arguments.detach):
        raise FlowError(
            "Devices and options apply only to a new upgrade. Remove them, or use --to."
        )
    with server() as client:
        if arguments.to is not None:
            upgrade = client.upgrade_devices(arguments.to, **chosen)
        elif arguments.cancel is not None:
            upgrade = client.cancel_upgrade(arguments.cancel)
        else:
            upgrade = client.upgrade_status(arguments.status or arguments.follow or "latest")
        if arguments.status is None and not arguments.detach:
            upgrade = _follow(client, upgrade["id"], is_quiet=arguments.json)
    if arguments.json:
        print(json.dumps(upgrade))
    else:
        columns = ("name", "state", "version", "wave", "reason")
        print_rows(upgrade["devices"], columns, as_json=False)
        counts = ", ".join(f"{count} {state}" for state, count in upgrade["counts"].items())
        cause = upgrade["reason"] and f"; {upgrade['reason']}"
        say(
            f"Upgrade {upgrade['id']} to {upgrade['version']}: {upgrade['state']} ({counts}){cause}"
        )
    expected = "canceled" if arguments.cancel else "completed"
    return int(upgrade["state"] not in ("running", expected))


def _follow(client: UpgradeCalls, id: str, *, is_quiet: bool) -> dict[str, Any]:
    shown: dict[str, str] = {}

    def show(upgrade: dict[str, Any]) -> None:
        for device in upgrade["devices"]:
            line = ": ".join(filter(None, (device["name"], device["state"], device["reason"])))
            if device["wave"] and shown.get(device["name"]) != line:
                shown[device["name"]] = line
                say(f"wave {device['wave']}, {line}", error=True)

    try:
        return client.wait_for_upgrade(id, None if is_quiet else show)
    except KeyboardInterrupt:
        say("The upgrade continues. To stop it, run `vgd device upgrade --cancel`.", error=True)
        raise
