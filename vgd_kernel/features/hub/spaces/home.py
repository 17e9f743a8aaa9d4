"""Resolves the folders of a space and the account that runs it.

If the service runs as root, a user with a system account gets a space that runs under that account,
with the same home and state folder as their Jupyter server. All other spaces are in the service's
folder.
"""

import re
import shutil
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from vgd_kernel.features.hub.settings import SpaceSettings
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system import posix
from vgd_kernel.system.host import is_root

MIN_USER_UID = 1000
"""The lowest UID of regular users. A hub user is never mapped to a lower, system UID."""

_NAME = re.compile(r"(?!.*\.(json|jsonl|lock)$)@?\w[\w .:+@-]*")
"""Names that are safe as a folder beside the service's files: ``ada@plant.org``, ``@lab:x``."""


@dataclass(frozen=True, slots=True)
class Account:
    """A system account. If it runs several spaces, ``home`` is the space's folder."""

    name: str
    user: int
    group: int
    home: Path

    def process(self) -> dict[str, Any]:
        """Return what `subprocess.Popen` needs to start a process of this account."""
        groups = posix.getgrouplist(self.name, self.group)
        return {"user": self.user, "group": self.group, "extra_groups": groups}

    def variables(self) -> dict[str, str]:
        """Return the account's ``HOME``, ``USER`` and ``LOGNAME`` variables."""
        return {"HOME": str(self.home), "USER": self.name, "LOGNAME": self.name}


@dataclass(frozen=True, slots=True)
class SpaceHome:
    """The folders and account of a space.

    Attributes:
        root: The folder of its notebooks and flows.
        state: Its state folder; empty for the account's default.
        account: The account that runs it; None for the current one.
    """

    root: Path
    state: str
    account: Account | None


def home_of(name: str, settings: SpaceSettings, folder: Path) -> SpaceHome:
    """Return a space's location, creating its directories in ``folder`` if they belong there.

    Raises:
        PlatformError: The name is invalid, or the space would run as root by accident.
    """
    if not _NAME.fullmatch(name):
        raise PlatformError(
            f"Invalid space name {name!r}. Use letters and digits, optionally separated by _ . : "
            "+ - @ or spaces, and no file extension. Rename the user or group."
        )
    account = None
    if is_root():
        own = find_account(name)
        if own is not None and own.user >= MIN_USER_UID and own.home.is_dir():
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
    for directory in (place, place / "state", root):
        if not directory.exists():
            directory.mkdir(parents=True, mode=0o700)
            if account is not None:
                shutil.chown(directory, account.user, account.group)
    if account is not None:  # shared by many, and often without a home
        account = replace(account, home=place)
    return SpaceHome(root, str(place / "state"), account)


def find_account(name: str) -> Account | None:
    try:
        entry = posix.getpwnam(name)
    except KeyError, AttributeError:  # Windows has no such accounts
        return None
    return Account(name, entry.pw_uid, entry.pw_gid, Path(entry.pw_dir))
