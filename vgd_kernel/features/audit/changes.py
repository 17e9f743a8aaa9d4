"""Filters audit log entries and formats them as changes. No I/O."""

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
"""The filter names, in URL queries and on the command line."""

MOST = 10_000
"""The maximum number of changes in a response; the newest are returned."""

Change = dict[str, Any]
"""``seq``, ``time``, ``who``, ``address``, ``space``, ``what`` and ``result`` of an entry, with
``kind``, ``name``, ``action``, ``before`` and ``after``."""


@dataclass(frozen=True, slots=True)
class Question:
    """A case-insensitive filter for changes. An empty field matches everything.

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
        """Build a query from `FILTERS`; raise `FlowError` if a time phrase is invalid."""
        since, until, during, *others = (filters.get(name, "") for name in FILTERS)
        return cls(*bounds(now_s, since=since, until=until, during=during), *others)

    def matches(self, change: Change) -> bool:
        thing = f"{change['kind']} {change['name']}" if change["kind"] else change["action"]
        return (
            self.begin <= change["time"] < self.end
            and self.who.casefold() in ("", change["who"].casefold())
            and self.space.casefold() in ("", change["space"].casefold())
            and fnmatchcase(thing.casefold(), f"*{self.thing.casefold().replace('[', '[[]')}*")
        )


def answer(entries: Iterable[Entry], question: Question, *, most: int = MOST) -> dict[str, Any]:
    """Filter and verify a log in a single pass.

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
    deque(walk, maxlen=0)  # entries after a break are still returned
    return {"changes": list(changes), "more": count - len(changes), "broken": broken}


def _change_of(entry: Entry, names: dict[tuple[str, str, str], str]) -> Change:
    """Convert an entry to a change, resolving an ID to the name in an earlier entry."""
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
