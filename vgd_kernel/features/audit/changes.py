"""Entries as answers to "who changed what, and when". Pure."""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import Any

from vgd_kernel.features.audit.chain import Entry, first_break
from vgd_kernel.features.audit.periods import bounds
from vgd_kernel.features.audit.subjects import subject_of

FILTERS = ("since", "until", "during", "who", "thing", "space")
"""What can be asked for, in a query and on the command line."""

MOST = 10_000
"""Changes in one answer: the newest."""

Change = dict[str, Any]
"""``seq``, ``time``, ``who``, ``address``, ``space``, ``what`` and ``result`` of an entry, with
``kind``, ``name``, ``action``, ``before`` and ``after``."""


@dataclass(frozen=True, slots=True)
class Question:
    """Which changes are meant; what is empty means all. Letter case does not matter.

    Attributes:
        begin: Seconds since the epoch.
        end: Not included.
        who: The person's name.
        thing: A part of its kind and name, as ``pump`` or ``job nightly``; ``*`` stands for any.
        space: Its name.
    """

    begin: float = -math.inf
    end: float = math.inf
    who: str = ""
    thing: str = ""
    space: str = ""

    @classmethod
    def of(cls, filters: Mapping[str, str], now_s: float) -> Question:
        """Return the question that some of the `FILTERS` ask, with times in words.

        Raises:
            FlowError: The words mean no time.
        """
        since, until, during, *others = (filters.get(name, "") for name in FILTERS)
        return cls(*bounds(now_s, since=since, until=until, during=during), *others)

    def matches(self, change: Change) -> bool:
        """Tell whether a change is meant."""
        thing = f"{change['kind']} {change['name']}" if change["kind"] else change["action"]
        return (
            self.begin <= change["time"] < self.end
            and self.who.casefold() in ("", change["who"].casefold())
            and self.space.casefold() in ("", change["space"].casefold())
            and fnmatchcase(thing.casefold(), f"*{self.thing.casefold().replace('[', '[[]')}*")
        )


def answer(entries: Iterable[Entry], question: Question, *, most: int = MOST) -> dict[str, Any]:
    """Go through a whole log once.

    Returns:
        ``changes``, oldest first; ``more``, the number of older ones that were left out; and
        ``broken``, see `first_break`.
    """
    changes: deque[Change] = deque(maxlen=most)
    names: dict[tuple[str, str, str], str] = {}
    count = 0

    def looked_at() -> Iterator[Entry]:
        nonlocal count
        for entry in entries:
            if question.matches(change := _change_of(entry, names)):
                changes.append(change)
                count += 1
            yield entry

    walk = looked_at()
    broken = first_break(walk)
    deque(walk, maxlen=0)  # what follows a break is shown all the same
    return {"changes": list(changes), "more": count - len(changes), "broken": broken}


def _change_of(entry: Entry, names: dict[tuple[str, str, str], str]) -> Change:
    """Return an entry for people; one that has only an id gets the name that an earlier one had."""
    subject = subject_of(str(entry["what"]))
    noted: Mapping[str, Any] = entry.get("change") or {}
    kind = noted.get("kind", subject.kind)
    key = entry["space"], kind, noted.get("id", subject.key)
    if "name" in noted and key[2]:
        names[key] = noted["name"]
    return {
        **{name: entry[name] for name in ("seq", "time", "who", "address", "space")},
        "action": noted.get("action", subject.action),
        "kind": kind,
        "name": noted.get("name", names.get(key, subject.key)),
        "before": noted.get("before", {}),
        "after": noted.get("after", {}),
        "what": entry["what"],
        "result": entry["result"],
    }
