"""A flow whose messages are numbered, and which writes down who handled each one."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from pathlib import Path
from typing import Any

_SOURCE = """
import time
from pathlib import Path

folder, began_s, sent = Path({folder!r}), time.monotonic(), 0

def tick():
    global sent
    if (folder / "stop").exists():
        if not (folder / "sent").exists():
            (folder / "sent.new").write_text(str(sent))
            (folder / "sent.new").rename(folder / "sent")
        return
    for _ in range(min({rate} // 10, int((time.monotonic() - began_s) * {rate}) - sent)):
        node.send({{"topic": f"key-{{sent * 7 % {keys}}}", "payload": sent}})
        sent += 1

node.every(0.005, tick)

def handle(msg):
    return None
"""

_WORK = """
import os, random

ledger = os.open({file!r}, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
node.on("close", lambda: os.close(ledger))

def handle(msg):
    os.write(ledger, f"{{msg['topic']}} {{msg['payload']}} {version}\\n".encode())
    if msg["payload"] * 7919 % 1009 < {failing} * 1009:
        raise ValueError("no")
    return {{**msg, "worth": {worth}}}
"""


def numbered_flow(
    folder: Path,
    version: str,
    *,
    rate: int,
    failing: float = 0.0,
    worth: str = "1",
    keys: int = 2000,
    fitness: dict[str, Any] | None = None,
) -> list[dict[str, Any]]:
    """Return the flow.

    Args:
        folder: For its files.
        version: What the ledger calls this revision.
        rate: Messages a second.
        failing: Share of the messages at which it raises.
        worth: Python for ``msg.worth``.
        keys: How many topics there are.
        fitness: Fields of a fitness node at its end.
    """
    source = _SOURCE.format(folder=str(folder), rate=rate, keys=keys)
    work = _WORK.format(file=str(folder / "ledger"), version=version, failing=failing, worth=worth)
    end = {"type": "fitness", **fitness} if fitness else {"type": "junction"}
    return [
        {"id": "tab", "type": "tab"},
        {"id": "source", "type": "python", "z": "tab", "code": source, "wires": [["work"]]},
        {"id": "work", "type": "python", "z": "tab", "code": work, "wires": [["end"]]},
        {"id": "end", "z": "tab", **end, "wires": [[]]},
    ]


@dataclass(frozen=True, slots=True)
class Account:
    """What became of the messages.

    Attributes:
        sent: By the source.
        lost: Those that nobody handled.
        doubled: Handlings beyond the first.
        late: Messages that were first handled after a later one of their key.
        by_version: How many each revision handled.
    """

    sent: int
    lost: int
    doubled: int
    late: int
    by_version: Counter[str]


def handled(folder: Path) -> list[list[str]]:
    """Return key, number and version of each message that was handled, in order."""
    file = folder / "ledger"
    text = file.read_text() if file.exists() else ""
    return [line.split() for line in text[: text.rfind("\n") + 1].splitlines()]


def account(folder: Path) -> Account | None:
    """Stop the source; return the account as it is now, None until the source has stopped."""
    (folder / "stop").touch()
    if not (folder / "sent").exists():
        return None
    sent, lines = int((folder / "sent").read_text()), handled(folder)
    seen: set[int] = set()
    newest: dict[str, int] = {}
    late = 0
    for key, text, _ in lines:
        if (number := int(text)) not in seen:
            seen.add(number)
            late += number < newest.get(key, -1)
            newest[key] = max(number, newest.get(key, -1))
    versions = Counter(version for *_, version in lines)
    return Account(sent, sent - len(seen), len(lines) - len(seen), late, versions)
