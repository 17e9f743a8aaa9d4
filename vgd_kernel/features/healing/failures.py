"""Counts the errors of a run that nobody catches, and holds their messages for setting aside."""

from __future__ import annotations

import textwrap
import time
from collections import Counter
from collections.abc import Mapping
from typing import Any

from vgd_kernel.engine.counters import NodeCounters
from vgd_kernel.engine.errors import error_text
from vgd_kernel.features.healing.causes import Cause, cause_of
from vgd_kernel.model.message import Message
from vgd_kernel.model.secrecy import redact
from vgd_kernel.model.wires import PoisonError
from vgd_kernel.services.dead_letters import dead_letter

Json = dict[str, Any]

MOST_HELD, MOST_PER_NODE = 100, 20
"""Messages that wait for the server, which comes every 5 s; those that ended workers always fit."""

TAKEN_AT_ONCE = 8

RARE = 0.1
"""A node that fails on a larger share of its messages is at fault itself, or does so on purpose."""

FIRST_FAILURES = 20
"""So few are rare whatever the share."""


class Failures:
    """Those of one run."""

    def __init__(self) -> None:
        """Begin with none."""
        self._all: Counter[str] = Counter()
        self._uncaught: Counter[str] = Counter()
        self._reported: dict[str, tuple[int, int]] = {}
        self._last: dict[str, str] = {}
        self._causes: dict[str, Cause] = {}
        self._last_s: dict[str, float] = {}
        self._poison: list[Json] = []
        self._failed: dict[str, list[Json]] = {}
        self._often: set[str] = set()  # their messages are not worth the time to write down
        self._room = MOST_HELD

    def hear(
        self, node: str, author: str, error: str | BaseException, msg: Message, is_caught: bool
    ) -> None:
        """Take an error; see `vgd_kernel.engine.reports.OnError`."""
        self._all[author] += 1
        if isinstance(error, PoisonError):
            if len(self._poison) < MOST_HELD:
                self._poison.append(dead_letter(node, author, error, msg) | {"ends_workers": True})
            return
        if is_caught:
            return
        self._uncaught[author] += 1
        self._last_s[author] = time.monotonic()
        if author not in self._failed:
            self._causes[author] = cause_of(error)
            self._last[author] = _line(redact(error_text(error)))
        failed = self._failed.setdefault(author, [])
        if len(failed) < MOST_PER_NODE and self._room > 0 and author not in self._often:
            self._room -= 1
            failed.append(dead_letter(node, author, error, msg))

    def report(self, counters: Mapping[str, NodeCounters]) -> Json:
        """Return the counts since the start, and node and error of a message to set aside."""
        failed, self._failed, self._room = self._failed, {}, MOST_HELD
        for node, uncaught in self._uncaught.items():
            received = counters[node].received if node in counters else 0
            uncaught_before, received_before = self._reported.get(node, (0, 0))
            self._reported[node] = uncaught, received
            was_rare = uncaught <= max(FIRST_FAILURES, RARE * received)
            if was_rare or uncaught - uncaught_before <= RARE * (received - received_before):
                self._often.discard(node)
                self._poison += failed.get(node, [])[: max(0, MOST_HELD // 2 - len(self._poison))]
            else:
                self._often.add(node)
        errors: dict[str, Json] = {
            node: {"all": count, "uncaught": self._uncaught[node], "text": self._last.get(node, "")}
            for node, count in self._all.items()
        }
        for node, last_s in self._last_s.items():
            errors[node] |= {"cause": self._causes[node], "age_s": time.monotonic() - last_s}
        poison = [[held["author"], _line(held["reason"])] for held in self._poison[:1]]
        return {"errors": errors, "poison": next(iter(poison), None)}

    def take(self) -> list[Json]:
        """Return some of the messages that are worth setting aside, and forget them."""
        taken, self._poison = self._poison[:TAKEN_AT_ONCE], self._poison[TAKEN_AT_ONCE:]
        return taken


def _line(text: str) -> str:
    """Return the beginning of an error's text, for a sentence."""
    return textwrap.shorten(text.partition("\n")[0][:500], 130, placeholder=" …")


__all__ = ("Failures",)
