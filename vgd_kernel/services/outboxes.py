"""Counts the messages that wait in outboxes, for a worker's heartbeat, metrics and shutdown.

A feature that queues messages on disk registers each open queue in `open_outboxes`.
"""

import socket
from collections.abc import Collection
from pathlib import Path
from typing import NamedTuple, Protocol
from weakref import WeakValueDictionary

from vgd_kernel.system.files import read_json_object
from vgd_kernel.toolkit.security.redaction import redact

NOTES = "waiting"
"""The subfolder in which an outbox leaves a note when it closes with messages in it."""


class Waiting(NamedTuple):
    """The messages that a run's outbox cannot deliver; ``problem`` is empty if it is closed."""

    run: str
    messages: int
    problem: str


class OpenOutbox(Protocol):
    """A run's open queue; ``problem`` says why its messages are held up, if they are."""

    run: str
    problem: str
    folder: Path

    @property
    def count(self) -> int:
        """The number of messages that wait."""


open_outboxes: WeakValueDictionary[int, OpenOutbox] = WeakValueDictionary()
"""The open outboxes of this process, by their `id`."""


def _snapshot() -> list[OpenOutbox]:
    """Return the open outboxes, while other threads may open and close some."""
    return [outbox for ref in open_outboxes.valuerefs() if (outbox := ref()) is not None]


def waiting_messages(runs: Collection[str] | None = None) -> int:
    """Return the number of items in the open outboxes of this process, or of some of its runs."""
    return sum(each.count for each in _snapshot() if runs is None or each.run in runs)


def held_up(notes: Path) -> dict[str, Waiting]:
    """Return this process's stalled outboxes and this disk's closed ones, by ``HOST:FOLDER``."""
    boxes = {
        note["folder"]: Waiting(note["run"], note["count"], "")
        for note in map(read_json_object, notes.glob("[0-9a-f]*"))
        if note and Path(note["folder"]).exists()
    }
    for each in _snapshot():
        if each.problem and each.count:
            boxes[str(each.folder)] = Waiting(each.run, each.count, redact(each.problem)[:500])
    return {f"{socket.gethostname()}:{folder}": box for folder, box in boxes.items()}
