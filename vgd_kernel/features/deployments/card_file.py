"""Announces an embedded worker to its server through a file (its *card*), before it joins Dask.

Importing Dask and registering with its scheduler take longer than the rest of a worker's startup,
and flows need neither. The card contains a token, so only its owner may read the file.
"""

import asyncio
import contextlib
import logging
from pathlib import Path

from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.system.files import write_private

POLL_S = 0.02

logger = logging.getLogger(__name__)


def write_card(folder: Path, card: WorkerCard) -> None:
    """Write this process's card file. If that fails, the server still finds the worker via Dask."""
    try:
        folder.mkdir(parents=True, exist_ok=True, mode=0o700)
        write_private(_file(folder, card.name), card.to_text().encode(), sync=False)
    except OSError as error:
        logger.warning("Cannot write this worker's announcement: %s", error)


async def await_card(folder: Path, name: str, pid: int) -> WorkerCard:
    """Wait for a process's card file, then read and delete it."""
    while (card := await asyncio.to_thread(_read_card, _file(folder, name), pid)) is None:  # noqa: ASYNC110 - there is no event to wait for
        await asyncio.sleep(POLL_S)
    return card


def _read_card(file: Path, pid: int) -> WorkerCard | None:
    with contextlib.suppress(OSError, ValueError):  # not there yet, or damaged
        card = WorkerCard.from_text(file.read_text("utf-8"))
        if card.pid == pid:
            file.unlink()
            return card
    return None


def _file(folder: Path, name: str) -> Path:
    return folder / f"{name}.card"
