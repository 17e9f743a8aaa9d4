"""Tracks which job owners have lost the permission to run jobs.

Jobs keep running while their owner is away, but JupyterHub reports a user's roles only with a
request. So the permissions at the last request count, and a file lists the users who lacked this
one.
"""

import json
import logging
from collections.abc import Collection
from pathlib import Path

from vgd_kernel.model.rights import granted
from vgd_kernel.services.rights import RightsSettings
from vgd_kernel.system.files import write_private

NEEDED = "jobs:run"

logger = logging.getLogger(__name__)


class JobOwners:
    """Records the users who may no longer run jobs."""

    def __init__(self, folder: Path, settings: RightsSettings) -> None:
        self._file = folder / "may-run-nothing.json"
        self._settings = settings
        try:
            self._without: set[str] = set(json.loads(self._file.read_text("utf-8")))
        except OSError, ValueError, TypeError:
            self._without = set()

    def note(self, username: str, permissions: Collection[str]) -> None:
        """Record a user's permissions, as seen in a request."""
        lacks = NEEDED not in permissions
        if lacks == (username in self._without):
            return
        (self._without.add if lacks else self._without.discard)(username)
        try:
            write_private(self._file, json.dumps(sorted(self._without)).encode())
        except OSError as error:
            logger.warning("Cannot write %s: %s", self._file, error)

    def refusal(self, owner: str) -> str | None:
        """Return why the jobs of an owner do not run, None when they may."""
        roles = [*self._settings.roles.get(owner, ())]
        roles += [role for u in self._settings.users if u.username == owner for role in u.roles]
        may = NEEDED in granted(roles) if roles else owner not in self._without
        if may:
            return None
        return (
            f"The job's owner, {owner}, no longer has the {NEEDED} permission. Restore it, or "
            "have a user who has it add the job."
        )
