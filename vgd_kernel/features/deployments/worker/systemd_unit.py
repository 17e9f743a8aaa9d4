"""Generates, installs and removes the systemd unit that runs a worker as a service."""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.process import TimeoutExpired, run

SYSTEM_FOLDER = Path("/etc/systemd/system")

COMMAND_LIMIT_S = 120.0
"""Time for one call of systemctl, which waits up to 90 s for a service to stop."""

_HEAD = "# Written by `vgd worker install`; `vgd worker uninstall` removes it."


def unit_name(worker: str) -> str:
    """Return the unit name for a worker, whose name may be empty."""
    return (
        "-".join(filter(None, ("vgd-worker", re.sub(r"[^A-Za-z0-9_.]", "-", worker)))) + ".service"
    )


def unit_text(
    command: Sequence[str],
    folder: Path,
    variables: Mapping[str, str],
    *,
    is_system: bool,
    account: str = "",
) -> str:
    """Return the text of a unit (``man systemd.service``).

    It does not wait for ``network-online.target``, which takes two minutes to fail on a device
    without a network. It restarts after any exit, except with code 2 (a wrong setting or a revoked
    certificate).

    Args:
        is_system: For the system's service manager; otherwise for the user's.
        account: The user who runs a system service; empty for root.

    Raises:
        PlatformError: A value contains a control character.
    """
    for text in (*command, str(folder), *variables, *variables.values(), account):
        if re.search(r"[\x00-\x1f\x7f]", text):
            raise PlatformError(
                f"{text!r} contains a control character, which a service file cannot hold. Remove "
                "it."
            )
    lines = [
        _HEAD,
        "[Unit]",
        "Description=VisualGridDev worker",
        *(["After=network.target"] if is_system else []),
        "StartLimitIntervalSec=0",
        "",
        "[Service]",
        "ExecStart=" + " ".join(_quote(word).replace("$", "$$") for word in command),
        f"WorkingDirectory={folder}".replace("%", "%%"),
        *([f"User={account or 'root'}".replace("%", "%%")] if is_system else []),
        *(f"Environment={_quote(f'{name}={value}')}" for name, value in variables.items()),
        "Restart=always",
        "RestartSec=1",
        "RestartPreventExitStatus=2",
        "KillMode=mixed",
        "",
        "[Install]",
        f"WantedBy={'multi-user' if is_system else 'default'}.target",
    ]
    return "\n".join(lines) + "\n"


def _quote(text: str) -> str:
    """Quote a string as one word (``man systemd.syntax``, Quoting)."""
    if re.fullmatch(r"[\w@+=:,./-]+", text):
        return text
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"').replace("%", "%%") + '"'


def write_unit(path: Path, text: str) -> None:
    """Write a unit, replacing one that this function wrote before.

    Raises:
        PlatformError: It cannot be written, or another program's unit is there.
    """
    try:
        _refuse_foreign(path)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8", "surrogateescape", newline="\n")
    except OSError as error:
        raise _unwritable(path, error) from None


def check_unit(path: Path) -> None:
    """Raise `PlatformError` unless the unit exists and was written by `write_unit`."""
    if not path.exists():
        raise PlatformError(
            f"{path} was not found. Use the same --name and --user or --system as when you "
            "installed it."
        )
    _refuse_foreign(path)


def remove_unit(path: Path) -> None:
    """Remove a unit; raise `PlatformError` if that fails."""
    try:
        path.unlink()
    except OSError as error:
        raise _unwritable(path, error) from None


def _refuse_foreign(path: Path) -> None:
    if path.exists() and _HEAD not in path.read_text("utf-8", "replace"):
        raise PlatformError(
            f"{path} was not created by `vgd worker install`, so it was not changed. Move it, or "
            "choose another --name."
        )


def _unwritable(path: Path, error: OSError) -> PlatformError:
    return PlatformError(
        f"Cannot change {path}: {error.strerror}. A system service needs sudo; --user does not."
    )


def control(*command: str) -> None:
    """Run systemctl or loginctl; raise `PlatformError` if it is missing or fails."""
    try:
        done = run(command, stdin=None, text=True, timeout_s=COMMAND_LIMIT_S)  # polkit may prompt
    except (OSError, TimeoutExpired) as error:
        answer = str(error)
    else:
        if not done.returncode:
            return
        answer = " ".join(done.stderr.split()) or f"exit code {done.returncode}"
    raise PlatformError(
        f"`{' '.join(command)}` failed: {answer.rstrip('.')}. Check that systemd is running for "
        "this user. `vgd worker install --print` shows the service without installing it."
    )
