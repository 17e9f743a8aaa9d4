"""Lists of names that the service keeps in the folder of the spaces."""

from __future__ import annotations

import json
import logging
from collections.abc import Iterable
from pathlib import Path

from vgd_kernel.system.files import write_private

RUNNING = "running.json"
"""The spaces that start with the service."""

KNOWN = "known.json"
"""All that have ever run: one that rests is locked, too, when its owner leaves."""

logger = logging.getLogger(__name__)


def read_names(file: Path) -> list[str]:
    """Return a list; an empty one when it cannot be read."""
    try:
        return [str(name) for name in json.loads(file.read_text("utf-8"))]
    except (OSError, ValueError, TypeError):
        return []


def write_names(file: Path, names: Iterable[str]) -> None:
    """Replace a list; the log tells when that fails."""
    try:
        write_private(file, json.dumps(sorted(names)).encode())
    except OSError as error:
        logger.warning("Cannot write %s: %s", file, error)
