"""Whose jobs may still run: a job goes on when its owner is away, and ends with the owner's right.

A JupyterHub tells roles only of who asks something. So what somebody had when they asked last is
what counts; a file remembers who may run nothing any more.
"""

from __future__ import annotations

import json
import logging
from collections.abc import Collection
from pathlib import Path

from vgd_kernel.model.rights import granted
from vgd_kernel.services.rights.config import RightsSettings
from vgd_kernel.system.files import write_private

NEEDED = "jobs:run"

logger = logging.getLogger(__name__)


class Standing:
    """Remembers who has lost the right to run jobs."""

    def __init__(self, folder: Path, settings: RightsSettings) -> None:
        """Read what a state folder remembers."""
        self._file = folder / "may-run-nothing.json"
        self._settings = settings
        try:
            self._without: set[str] = set(json.loads(self._file.read_text("utf-8")))
        except (OSError, ValueError, TypeError):
            self._without = set()

    def note(self, username: str, permissions: Collection[str]) -> None:
        """Take note of what somebody may do who has just asked something."""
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
