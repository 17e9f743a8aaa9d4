"""Where a space lies, and whose its process is.

The space of somebody who has an account on this machine is run by that account, in its home, with
its state folder: the same that a Jupyter server of theirs would have. Only root can do that.
Everybody else has a folder of the service.
"""

from __future__ import annotations

import re
import shutil
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from vgd_kernel.features.hub.spaces.config import SpaceSettings
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system import posix
from vgd_kernel.system.host import is_root

FIRST_PERSON = 1000
"""Lowest user id of people; those below are the system's, and no user of a hub becomes one."""

_NAME = re.compile(r"(?!.*\.(json|jsonl|lock)$)@?\w[\w .:+@-]*")
"""What can be a folder beside the service's own files: ``ada@plant.org``, ``@lab:sensors``."""


@dataclass(frozen=True, slots=True)
class Account:
    """An account of this machine.

    Attributes:
        name: Of the account.
        user: Its number.
        group: Number of its first group.
        home: Its folder; that of the space where several spaces are run by the account.
    """

    name: str
    user: int
    group: int
    home: Path

    def process(self) -> dict[str, Any]:
        """Return what `subprocess.Popen` needs to start a process of this account."""
        groups = posix.getgrouplist(self.name, self.group)
        return {"user": self.user, "group": self.group, "extra_groups": groups}

    def variables(self) -> dict[str, str]:
        """Return the variables that tell a process whose it is."""
        return {"HOME": str(self.home), "USER": self.name, "LOGNAME": self.name}


@dataclass(frozen=True, slots=True)
class SpaceHome:
    """Where and as whom a space runs.

    Attributes:
        root: Folder of its notebooks and flows.
        state: Its state folder; the one of its account when empty.
        account: Who runs it; None: whoever runs this process.
    """

    root: Path
    state: str
    account: Account | None


def home_of(name: str, settings: SpaceSettings, folder: Path) -> SpaceHome:
    """Return where a space is; folders of the service are made.

    Args:
        name: Of the space.
        settings: See there.
        folder: For spaces of the service.

    Raises:
        PlatformError: The name is none, or the space would run as root without being told to.
    """
    if not _NAME.fullmatch(name):
        raise PlatformError(
            f"Invalid space name {name!r}. Use letters and digits, optionally separated by _ . : "
            "+ - @ or spaces, and no file extension. Rename the user or group."
        )
    account = None
    if is_root():
        own = find_account(name)
        if own is not None and own.user >= FIRST_PERSON and own.home.is_dir():
            return SpaceHome(own.home, "", own)
        account = find_account(settings.spaces_account)
        if account is None:
            raise PlatformError(
                f"{name!r} has no account on this machine, which is required because the service "
                "runs as root. Create one, or set VGD_SPACES_ACCOUNT to a fallback account."
            )
    place = folder / name
    files = settings.spaces_files.format(name=name)
    root = Path(files) if files else place / "files"
    for made in (place, place / "state", root):
        if not made.exists():
            made.mkdir(parents=True, mode=0o700)
            if account is not None:
                shutil.chown(made, account.user, account.group)
    if account is not None:  # shared by many, and often without a home
        account = replace(account, home=place)
    return SpaceHome(root, str(place / "state"), account)


def find_account(name: str) -> Account | None:
    """Return an account of this machine, None when there is none of that name."""
    try:
        found = posix.getpwnam(name)
    except (KeyError, AttributeError):  # Windows has no such accounts
        return None
    return Account(name, found.pw_uid, found.pw_gid, Path(found.pw_dir))
