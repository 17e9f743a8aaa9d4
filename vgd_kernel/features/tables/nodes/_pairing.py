"""Which two messages a join takes together."""

from __future__ import annotations

from vgd_kernel.model import Message
from vgd_kernel.model.errors import QueueFullError

MOST_WAITING = 100

LONG_WAIT_S = 600
"""Tables of one round come within minutes; one that is older may be left from a failed round."""


class Pairing:
    """Holds tables until their partners come; in the order of arrival.

    Where both come of one message, they have its id. Once that was seen only such are paired, so
    that a branch that fails one day does not shift all later pairs.

    Attributes:
        waiting: The first tables and the second ones that have no partner yet.
        doubt: Why the last pair may not belong together; else empty.
    """

    def __init__(self, *, is_lookup: bool) -> None:
        """With ``is_lookup``, the latest second table is the partner of all first ones."""
        self.waiting: tuple[list[Message], list[Message]] = ([], [])
        self.doubt = ""
        self._since_s: tuple[list[float], list[float]] = ([], [])
        self._is_lookup = is_lookup
        self._goes_by_id = False

    def add(
        self, msg: Message, *, is_second: bool, time_s: float = 0
    ) -> list[tuple[Message, Message]]:
        """Return the pairs that a message completes.

        Raises:
            QueueFullError: Too many wait; the oldest one has made room for this one.
        """
        firsts, seconds = self.waiting
        own, others = (seconds, firsts) if is_second else (firsts, seconds)
        if self._is_lookup and is_second:
            seconds[:], pairs = [msg], [(first, msg) for first in firsts]
            firsts.clear()
            self._since_s[0].clear()
            return pairs
        if self._is_lookup and seconds:
            return [(msg, seconds[0])]
        ids = [other.get("_msgid") for other in others]
        has_twin = "_msgid" in msg and msg["_msgid"] in ids
        self._goes_by_id |= has_twin
        if has_twin or (others and not self._goes_by_id):
            at = ids.index(msg["_msgid"]) if has_twin else 0
            partner, waited_s = others.pop(at), time_s - self._since_s[not is_second].pop(at)
            self.doubt = "" if has_twin else _doubt(waited_s, len(others), is_first=is_second)
            return [(partner, msg) if is_second else (msg, partner)]
        own.append(msg)
        self._since_s[is_second].append(time_s)
        if len(own) > MOST_WAITING:
            del own[0], self._since_s[is_second][0]
            raise QueueFullError(
                f"{MOST_WAITING} tables wait for a partner, and the oldest is dropped; expected "
                'both tables equally often. Check "Second table", or switch on "Keep it".'
            )
        return []


def _doubt(waited_s: float, newer: int, *, is_first: bool) -> str:
    if waited_s < LONG_WAIT_S and not newer:
        return ""
    seen = "a newer one is waiting" if newer else f"it has waited {waited_s / 60:,.0f} minutes"
    return (
        f"The {'first' if is_first else 'second'} table of the join may be out of date: {seen}. "
        'Tables are paired as they come; start both from one node, or switch on "Keep it".'
    )


__all__ = ("LONG_WAIT_S", "MOST_WAITING", "Pairing")
