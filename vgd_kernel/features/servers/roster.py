"""Tracks which servers of a group are alive, from the statuses they publish in etcd. No I/O.

Each server writes its `Status` to the key ``server/NAME``.
"""

import json
import statistics
from collections.abc import Iterable
from dataclasses import asdict, dataclass, fields
from typing import Any, Self

MAX_CLOCK_OFFSET_S = 30.0
"""A clock that differs more from the others' would start jobs at the wrong time."""


@dataclass(frozen=True, slots=True)
class Status:
    """The status that a server publishes every second.

    Attributes:
        address: The ``host:port`` of its gate.
        schema: The newest store version that it supports.
        applied: The index of the last entry in its file; -1 before it has one.
        clock: Its wall-clock time; 0 before it has started.
        scheduler: The address that workers connect to while it leads.
        door: The enrollment endpoint, where workers join and renew certificates.
        join_address: The public address of that endpoint, if it differs.
    """

    name: str
    address: str
    version: str = ""
    schema: int = 0
    applied: int = -1
    clock: float = 0.0
    scheduler: str = ""
    door: str = ""
    problem: str = ""
    join_address: str = ""

    def to_text(self) -> str:
        return json.dumps(asdict(self))

    @classmethod
    def from_text(cls, text: bytes | str) -> Self:
        """Read what `to_text` wrote; keys of a newer version are ignored."""
        data = json.loads(text)
        return cls(**{field.name: data[field.name] for field in fields(cls) if field.name in data})


@dataclass(frozen=True, slots=True)
class _ObservedStatus:
    status: Status
    seen_s: float
    offset_s: float | None


class Roster:
    """The known servers and their liveness. One thread writes it, and any may read it."""

    def __init__(self, name: str, *, away_after_s: float) -> None:
        self._name = name
        self._away_after_s = away_after_s
        self._sightings: dict[str, _ObservedStatus] = {}
        self._looked_s = -away_after_s

    def see(self, statuses: Iterable[Status], now_s: float, wall_s: float) -> None:
        """Record all statuses, and estimate clock offsets from those that just changed."""
        before, is_fresh = self._sightings, now_s - self._looked_s < self._away_after_s
        sightings = {}
        for status in statuses:
            last = before.get(status.name)
            if last is not None and last.status == status:
                sightings[status.name] = last
            else:
                offset_s = status.clock - wall_s if last is not None and is_fresh else None
                sightings[status.name] = _ObservedStatus(status, now_s, offset_s)
        self._sightings, self._looked_s = sightings, now_s

    def all(self) -> list[Status]:
        """Return every server, by name."""
        return [sighting.status for _, sighting in sorted(self._sightings.items())]

    def present(self, now_s: float) -> list[str]:
        """Return the names of the servers that have reported recently."""
        return [
            name
            for name, sighting in self._sightings.items()
            if name == self._name or now_s - sighting.seen_s < self._away_after_s
        ]

    def clock_problem(self, now_s: float) -> str:
        """Return a warning if this server's clock differs from those of all live servers."""
        offsets = [
            sighting.offset_s
            for name, sighting in self._sightings.items()
            if name != self._name
            and sighting.offset_s is not None
            and now_s - sighting.seen_s < self._away_after_s
        ]
        if not offsets or min(map(abs, offsets)) <= MAX_CLOCK_OFFSET_S:
            return ""
        offset_s = statistics.median(offsets)
        return (
            f"its clock is {abs(offset_s) / 60:.0f} min "
            f"{'behind' if offset_s > 0 else 'ahead of'} the other servers, so jobs may start at "
            "the wrong time. Synchronize it"
        )

    def majority_knows(self, schema: int) -> bool:
        """Return whether most servers support a schema version, and so could still lead with it."""
        statuses = self.all()
        return 2 * sum(status.schema >= schema for status in statuses) > len(statuses)

    def rows(self, leader: str, head: int, now_s: float, *, own: Status) -> list[dict[str, Any]]:
        """Return the servers as JSON, using ``own`` because it is newer than etcd's copy."""
        statuses = [own if status.name == own.name else status for status in self.all()]
        present = self.present(now_s)

        def role(name: str) -> str:
            if name == leader:
                return "leader"
            return "follower" if name in present else "away"

        return [
            {
                "name": status.name,
                "address": status.address,
                "host": status.address.rpartition(":")[0],
                "role": role(status.name),
                "is_own": status.name == own.name,
                "version": status.version,
                "applied": status.applied,
                "behind": 0 if status.name == leader else max(0, head - status.applied),
                "problem": status.problem,
            }
            for status in statuses
        ]
