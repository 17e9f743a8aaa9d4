"""``vgd worker install`` and ``uninstall``: the worker as a service that starts at boot."""

import argparse
import getpass
import json
import re
import socket
import sys
from collections.abc import Callable
from pathlib import Path

from vgd_kernel.cli.terminal import say
from vgd_kernel.features.deployments.worker import systemd_unit
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.settings import process_environment, secret_variables, whole_environment
from vgd_kernel.system.host import SUPPORTS_SYSTEMD, is_root

_SECRET = re.compile("SECRET|TOKEN|PASSWORD|_KEY|_AUTH")
"""Names of settings that stay out of a unit, which every user of the machine can read."""

_CERTIFICATES = ("SSL_CERT_FILE", "SSL_CERT_DIR", "REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS")
_PROXIES = ("http_proxy", "https_proxy", "all_proxy", "no_proxy")


def install(arguments: argparse.Namespace, find_cluster: Callable[[], bool]) -> int:
    """Install and start the systemd unit. ``find_cluster`` returns whether it got an identity."""
    _require_systemd(arguments)
    if "@" in arguments.proxy:
        raise PlatformError(
            "Every user can read a service's command line, so --proxy must not contain a password. "
            "Set worker_proxy in the [cluster] table of vgd.toml instead."
        )
    is_system, path = _is_system(arguments), _unit_path(arguments)
    account = (process_environment().get("SUDO_USER") or getpass.getuser()) if is_system else ""
    is_own = account in ("", getpass.getuser())  # otherwise the service fetches the identity
    is_managed = not arguments.print and arguments.unit_folder is None
    if is_managed:
        _systemctl(arguments, "daemon-reload")  # fails before anything is changed
    joins_later = bool(arguments.join) and (arguments.print or not is_own)
    has_identity = joins_later or not is_own or find_cluster()
    name = arguments.name or ("" if has_identity else socket.gethostname())
    command = _command(arguments, name, arguments.join if joins_later else "")
    text = systemd_unit.unit_text(
        command, Path.cwd(), _variables(is_own=is_own), is_system=is_system, account=account
    )
    if arguments.print:
        print(json.dumps({"unit": path.name, "text": text}) if arguments.json else text.rstrip())
        return 0
    systemd_unit.write_unit(path, text)
    if not is_managed:
        return _done(arguments, path, f"Wrote {path}. systemd was not reloaded.")
    _systemctl(arguments, "daemon-reload")
    _systemctl(arguments, "enable", path.name)
    _systemctl(arguments, "restart", path.name)
    if not is_system and not _linger():
        return 1
    scope = "" if is_system else " --user"
    return _done(
        arguments,
        path,
        f"Started {path.name} and enabled it at boot. Check it with `vgd worker status`, and view "
        f"its log with: journalctl{scope} -u {path.name}",
    )


def uninstall(arguments: argparse.Namespace) -> int:
    _require_systemd(arguments)
    path = _unit_path(arguments)
    systemd_unit.check_unit(path)
    if arguments.unit_folder is None:
        _systemctl(arguments, "disable", "--now", path.name)
    systemd_unit.remove_unit(path)
    if arguments.unit_folder is None:
        _systemctl(arguments, "daemon-reload")
    return _done(
        arguments, path, f"Removed {path}. The worker's identity and flows were not deleted."
    )


def _require_systemd(arguments: argparse.Namespace) -> None:
    if not (SUPPORTS_SYSTEMD or arguments.unit_folder or getattr(arguments, "print", False)):
        raise PlatformError(
            "A worker service requires Linux with systemd, so start `vgd worker` with Task "
            "Scheduler on Windows or launchd on macOS."
        )


def _done(arguments: argparse.Namespace, path: Path, text: str) -> int:
    say(json.dumps({"unit": path.name, "path": str(path)}) if arguments.json else text)
    return 0


def _is_system(arguments: argparse.Namespace) -> bool:
    return bool(arguments.system or (is_root() and not arguments.user))


def _unit_path(arguments: argparse.Namespace) -> Path:
    own = Path(process_environment().get("XDG_CONFIG_HOME") or Path.home() / ".config")
    usual = systemd_unit.SYSTEM_FOLDER if _is_system(arguments) else own / "systemd" / "user"
    folder: Path = arguments.unit_folder or usual
    return folder / systemd_unit.unit_name(arguments.name)


def _systemctl(arguments: argparse.Namespace, *words: str) -> None:
    systemd_unit.control("systemctl", *([] if _is_system(arguments) else ["--user"]), *words)


def _linger() -> bool:
    """Make the user's services start at boot instead of login; return whether that succeeded."""
    try:
        systemd_unit.control("loginctl", "enable-linger")
    except PlatformError:
        say(
            "vgd: the worker is running, but after a reboot it starts only when you log in. To "
            f"start it at boot: sudo loginctl enable-linger {getpass.getuser()}",
            error=True,
        )
        return False
    return True


def _command(arguments: argparse.Namespace, name: str, invitation: str) -> list[str]:
    options = [
        ("join", invitation),
        ("scheduler", arguments.scheduler),
        ("identity", arguments.identity and arguments.identity.resolve()),
        ("name", name),
        *(("label", label) for label in arguments.label),
        *(("resources", amount) for amount in arguments.resources),
        ("host", arguments.host),
        ("port", arguments.port),
        ("proxy", arguments.proxy),
        ("orphan-timeout", arguments.orphan_timeout),
        ("scratch", arguments.scratch and arguments.scratch.resolve()),
    ]
    words = [f"--{option}={value}" for option, value in options if value]
    if arguments.reserved:
        words.append("--reserved")
    if arguments.ephemeral:
        words.append("--ephemeral")
    if arguments.dial_out:
        words.append("--dial-out")
    if arguments.metered:
        words.append("--metered")
    return [sys.executable, "-P", "-m", "vgd_kernel.cli.main", "worker", *words]


def _variables(*, is_own: bool) -> dict[str, str]:
    """Return this shell's settings, and its variables for paths, certificates and proxies."""
    names = ("PATH", "XDG_STATE_HOME") if is_own else ("PATH",)
    variables = {}
    secrets = dict.fromkeys(secret_variables() & whole_environment().keys(), "")
    for name, value in sorted((process_environment() | secrets).items()):
        is_proxy = name.lower() in _PROXIES
        if name in secrets or (name.startswith("VGD_") and _SECRET.search(name)):
            say(f"vgd: {name} is not passed to the service; set it in vgd.toml.", error=True)
        elif is_proxy and "@" in value:
            say(
                f"vgd: {name} is not passed to the service, because every user could read its "
                "login. To reach the server through this proxy, set worker_proxy in the [cluster] "
                "table of vgd.toml.",
                error=True,
            )
        elif is_proxy or name.startswith("VGD_") or name in (*names, *_CERTIFICATES):
            variables[name] = value
    return variables
