"""Searches the audit log: filters entries, verifies their hashes and formats them. No I/O."""

import math
import re
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import Any
from urllib.parse import unquote

from vgd_kernel.features.audit.chain import Entry, first_break
from vgd_kernel.features.audit.periods import bounds

FILTERS = ("since", "until", "during", "who", "thing", "space")
"""The filter names, in URL queries and on the command line."""

MAX_CHANGES = 10_000
"""The maximum number of changes in a response; the newest are returned."""

Change = dict[str, Any]
"""``seq``, ``time``, ``who``, ``address``, ``space``, ``what`` and ``result`` of an entry, with
``kind``, ``name``, ``action``, ``before`` and ``after``."""


@dataclass(frozen=True, slots=True)
class ChangeQuery:
    """A case-insensitive filter for changes. An empty field matches everything.

    Attributes:
        begin: The inclusive start, in epoch seconds.
        end: The exclusive end.
        thing: Part of a resource's kind and name, such as ``job nightly``; ``*`` is a wildcard.
    """

    begin: float = -math.inf
    end: float = math.inf
    who: str = ""
    thing: str = ""
    space: str = ""

    @classmethod
    def of(cls, filters: Mapping[str, str], now_s: float) -> ChangeQuery:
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


def query_changes(
    entries: Iterable[Entry],
    question: ChangeQuery,
    *,
    most: int = MAX_CHANGES,
    start: int | None = 1,
) -> dict[str, Any]:
    """Filter and verify a log in a single pass.

    Returns:
        ``changes``, oldest first; ``more``, the number of older ones that were left out; and
        ``broken``, see `first_break`, which also explains ``start``.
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
    broken = first_break(walk, start=start)
    deque(walk, maxlen=0)  # entries after a break are still returned
    return {"changes": list(changes), "more": count - len(changes), "broken": broken}


def _change_of(entry: Entry, names: dict[tuple[str, str, str], str]) -> Change:
    """Convert an entry to a change, resolving an ID to the name in an earlier entry."""
    subject = subject_of(str(entry["what"]))
    details: Mapping[str, Any] = entry.get("change") or {}
    kind = details.get("kind", subject.kind)
    key = entry["space"], kind, details.get("id", subject.key)
    if "name" in details and key[2]:
        names[key] = details["name"]
    return {
        **{name: entry[name] for name in ("seq", "time", "who", "address", "space")},
        "action": details.get("action", subject.action),
        "kind": kind,
        "name": details.get("name", names.get(key, subject.key)),
        "before": details.get("before", {}),
        "after": details.get("after", {}),
        "what": entry["what"],
        "result": entry["result"],
    }


_KINDS = {
    "alerts": "alert", "deployments": "deployment", "files": "file", "flow-revisions": "flow",
    "flows": "flow", "jobs": "job", "limits": "limit", "offers": "deployment", "secrets": "secret",
    "servers": "server", "shares": "share", "silences": "silence", "workers": "worker",
    "devices": "device", "upgrades": "upgrade",
}  # fmt: skip

_NAMED_BY_PATH = frozenset({"file", "flow", "limit"})

_ACTIONS = {
    "abort": "rollout aborted", "acknowledge": "acknowledged", "apply": "applied",
    "approval": "approved", "backfills": "backfill requested",
    "cancel": "run cancelled", "drain": "drained", "hold": "held", "finish": "rollout finished",
    "messages": "sent a message", "pause": "paused", "preview": "previewed",
    "promotion": "promoted", "questions": "asked", "resume": "resumed", "retry": "retried",
    "rollback": "rolled back", "forget": "device removed", "restart": "restarted",
    "runs": "ran", "scale": "scaled", "start": "started", "stop": "stopped", "undo": "undone",
    "clear-context": "cleared the context of", "reset-watermarks": "reset the watermarks of",
}  # fmt: skip
"""Actions by the last path segment."""

_BY_METHOD = {"POST": "added", "PUT": "changed", "PATCH": "changed", "DELETE": "removed"}


@dataclass(frozen=True, slots=True)
class Subject:
    """A resource and the action performed on it.

    Attributes:
        kind: Such as ``job`` or ``secret``; empty if the entry is not a request.
        key: The resource's name or ID in the path; empty if it has none yet.
        action: In the past tense.
    """

    kind: str
    key: str
    action: str


def subject_of(what: str) -> Subject:
    """Parse an entry's method and path, which every entry has.

    >>> subject_of("POST /user/ada/vgd/api/deployments/pump/stop")
    Subject(kind='deployment', key='pump', action='stopped')
    """
    request = re.fullmatch(r"(\S+) \S*?/vgd/api/([^/\s]+)/?(\S*)", what)
    if request is None:
        return Subject("", "", what)
    method, collection, rest = request.groups()
    kind, action = _KINDS.get(collection, collection), _BY_METHOD.get(method, method)
    if collection == "flow-revisions":
        return Subject(kind, "", "renamed" if rest else "revision saved")
    if collection == "datasets":
        return Subject(kind, "", "refreshed")
    if collection == "moves":
        return Subject("flow", "", "renamed")
    key, _, below = (rest, "", "") if kind in _NAMED_BY_PATH else rest.partition("/")
    if collection == "offers":
        action = "called"
    elif collection == "upgrades":
        action = "canceled" if below else "started"
    elif below and method in _BY_METHOD:
        action = _ACTIONS.get(below.rpartition("/")[2], f"{action} {below.partition('/')[0]}")
    elif method == "PUT":
        action = {"deployment": "deployed", "file": "saved", "flow": "saved"}.get(kind, "set")
    return Subject(kind, unquote(key), _ACTIONS.get(action, action))
