"""Creates and checks system accounts, for a hub that runs as root."""

import re
import shutil
import sys
from pathlib import Path

from vgd_kernel.features.hub.folder import new_password
from vgd_kernel.features.hub.spaces.home import MIN_USER_UID, Account, find_account
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.process import run

_NAME = re.compile(r"[a-z_][a-z0-9._-]{0,31}")


def spaces_account(name: str) -> Account:
    """Return the account that runs group spaces, creating a no-login account if needed.

    Raises:
        PlatformError: It cannot be made.
    """
    if find_account(name) is None:
        _check_name(name)
        _call("useradd", "--system", "--user-group", "--shell", "/usr/sbin/nologin", name)
    account = find_account(name)
    assert account is not None, "useradd has succeeded"
    return account


def ensure_account(name: str) -> str:
    """Ensure that a user has an account; return its password if it is new, or else "".

    Raises:
        PlatformError: The name belongs to a system account, or creation fails.
    """
    if (account := find_account(name)) is not None:
        if account.user < MIN_USER_UID or not account.home.is_dir():
            raise PlatformError(
                f"The account {name!r} (UID {account.user}, home directory {account.home}) is not "
                f"a regular user account, which needs a UID of {MIN_USER_UID} or higher and an "
                "existing home directory. Choose another name, or create the home directory."
            )
        return ""
    _check_name(name)
    password = new_password()
    _call("useradd", "--create-home", "--shell", "/bin/bash", "--key", "HOME_MODE=0700", name)
    _call("chpasswd", text=f"{name}:{password}\n")
    return password


def check_access(account: Account, folder: Path) -> None:
    """Raise `PlatformError` unless an account can run this Python and enter the folder."""
    program = "import os, sys, vgd_server; sys.exit(0 if os.access(sys.argv[1], os.X_OK) else 3)"
    try:
        command = [sys.executable, "-P", "-c", program, str(folder)]
        code = run(command, cwd="/", **account.process()).returncode
    except PermissionError:
        code = 1
    if code == 3:
        raise PlatformError(
            f"The account {account.name} cannot access {folder}. Choose a folder that all "
            "accounts can traverse, such as /srv/vgd."
        )
    if code:
        raise PlatformError(
            f"The account {account.name} cannot run {Path(sys.executable).resolve()} with "
            "VisualGridDev, so no user's server would start. Install both outside /root, where all "
            "accounts can read them: python3 -m venv /opt/vgd"
        )


def _check_name(name: str) -> None:
    if not _NAME.fullmatch(name):
        raise PlatformError(
            f"Invalid account name {name[:60]!r}. Use up to 32 lowercase letters, digits or . _ "
            "-, starting with a letter."
        )


def _call(program: str, *arguments: str, text: str = "") -> None:
    path = shutil.which(program) or shutil.which(program, path="/usr/sbin:/sbin")
    if path is None:
        raise PlatformError(
            f"{program} is not installed, so the account cannot be created. Create it with this "
            "system's own tools, and run this command again."
        )
    done = run([path, *arguments], input=text, text=True)  # names are checked; there is no shell
    if done.returncode:
        raise PlatformError(
            f"{program} failed: {done.stderr.strip()}. Create the account manually, and run this "
            "command again."
        )
