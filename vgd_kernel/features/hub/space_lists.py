"""Reads and writes the hub service's lists of running and known spaces."""

import json
import logging
from collections.abc import Iterable
from pathlib import Path

from vgd_kernel.system.files import write_private

RUNNING = "running.json"
"""The spaces that start with the service."""

KNOWN = "known.json"
"""All spaces that have ever run, so that idle ones are also locked when their owner leaves."""

logger = logging.getLogger(__name__)


def read_names(file: Path) -> list[str]:
    """Return a list; an empty one when it cannot be read."""
    try:
        return [str(name) for name in json.loads(file.read_text("utf-8"))]
    except OSError, ValueError, TypeError:
        return []


def write_names(file: Path, names: Iterable[str]) -> None:
    """Replace a list, and log any failure."""
    try:
        write_private(file, json.dumps(sorted(names)).encode())
    except OSError as error:
        logger.warning("Cannot write %s: %s", file, error)
