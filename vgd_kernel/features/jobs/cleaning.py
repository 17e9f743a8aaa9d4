"""Removes what runs left on disk when they are not kept any more."""

from __future__ import annotations

import logging
import shutil
from collections.abc import Iterable
from pathlib import Path

from vgd_kernel.features.jobs.model import JobRun
from vgd_kernel.features.jobs.running.folder import RUNS

logger = logging.getLogger(__name__)


def remove_copies(root: Path, dropped: Iterable[JobRun]) -> None:
    """Remove the folders of runs, and nothing that lies anywhere else.

    Args:
        root: The server's folder, resolved.
        dropped: Runs that are not known any more.
    """
    for run in dropped:
        # before runs had folders of their own, the executed copy stood there alone
        path = root / (run.folder or run.output)
        if path == root or path.parent.name != RUNS or path.is_symlink():
            continue
        if not path.resolve().is_relative_to(root):
            continue
        try:
            if path.is_dir():
                shutil.rmtree(path)
            else:
                path.unlink(missing_ok=True)
        except OSError as error:
            logger.warning("%s of a run that is not kept stays on disk: %s", path, error)


__all__ = ("remove_copies",)
