"""What the nodes of the trial do. Lies in the workers' folder, where flows may import it.

The source numbers messages, the middle hands them on, the sink writes down what arrives. Files in
the folder are wishes: ``rest``, ``paced``, ``bulky`` and ``poison`` for the source, ``slow`` for
the sink, and ``clock-STATION`` with the seconds that the clock of that station's worker is to jump.
A source that rests says so by the file ``resting``.
"""

from __future__ import annotations

import os
import signal
import time
from pathlib import Path
from typing import Any

BURST = 10
"""Messages that the source sends at a tick."""

LAG_S = 2.0
"""A paced source sends one message at a tick while the sink is so far behind. Wires store what the
sink cannot take, so on a busy machine the backlog would otherwise grow without end."""

BULK = b"x" * 100_000

SLOW_S = 0.005
"""Time that a slow sink takes for a message."""

Message = dict[str, Any]


def jump_if_wished(station: str) -> None:
    """Set the wall clock of this process, as a person or NTP sets that of a machine."""
    wish = Path(f"clock-{station}")
    if wish.exists():
        by_s, real = float(wish.read_text("utf-8")), time.time
        time.time = lambda: real() + by_s
        wish.unlink()


def sink_lag_s() -> float:
    """Return the age of the newest message that the sink has written down."""
    try:
        with Path("arrived").open("rb") as file:
            file.seek(-200, os.SEEK_END)
            return time.monotonic() - float(file.read().split(b"\n")[-2].split()[2])
    except OSError:  # too little has arrived
        return 0.0


class Source:
    """Sends numbered messages; each life of it begins with 1 and has a file of its own."""

    def __init__(self) -> None:
        self.life = time.monotonic_ns()  # one clock for all processes of a machine: lives grow
        self.sent = 0
        self.began_s = 0.0
        self.file = os.open(f"life-{self.life}", os.O_CREAT | os.O_WRONLY)

    def take(self, tick: Message) -> list[list[Message]] | None:
        """Send some at a tick."""
        jump_if_wished("source")
        if Path("rest").exists():
            Path("resting").touch()
            return None
        self.began_s = self.began_s or time.monotonic()
        poison = Path("poison")
        deadly = poison.exists()
        if deadly:
            poison.write_text(f"{self.life} {self.sent + 1}", "utf-8")
            poison.rename(f"poisoned-{self.life}-{self.sent + 1}")
        bulk = BULK if Path("bulky").exists() else b""
        burst = []
        is_paced = not bulk and Path("paced").exists() and sink_lag_s() > LAG_S
        for index in range(1 if is_paced else BURST):
            self.sent += 1
            payload = {"life": self.life, "number": self.sent, "sent_s": time.monotonic()}
            burst.append({"payload": payload, "bulk": bulk, "deadly": deadly and not index})
        row = f"{os.getpid():10} {self.sent:10} {self.began_s:20.6f} {time.monotonic():20.6f}"
        os.pwrite(self.file, row.encode(), 0)  # whole or not at all, though it may be killed now
        return [burst]


def hand_on(msg: Message) -> Message:
    """Be the middle."""
    jump_if_wished("middle")
    return msg


def write_down(msg: Message) -> None:
    """Be the sink."""
    jump_if_wished("sink")
    if msg["deadly"]:
        os.kill(os.getpid(), signal.SIGKILL)
    if Path("slow").exists():
        time.sleep(SLOW_S)
    found = msg["payload"]
    row = f"{found['life']} {found['number']} {found['sent_s']:.6f} {time.monotonic():.6f}\n"
    with Path("arrived").open("a", encoding="utf-8") as file:
        file.write(row)
