"""What must hold, whatever happened: pure, from what source and sink wrote down."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from itertools import pairwise

Id = tuple[int, int]
"""Life of the source, and number of the message in it."""


@dataclass(frozen=True, slots=True)
class Life:
    """One run of the source.

    Attributes:
        id: Grows from life to life.
        sent: Number of its last message.
        began_s: When it sent first.
        ended_s: When it sent last.
        killed: Its worker was killed: what nobody had acknowledged is gone with it.
    """

    id: int
    sent: int
    began_s: float
    ended_s: float
    killed: bool


def complaints(
    lives: Iterable[Life],
    arrived: Iterable[Id],
    *,
    aside: Collection[Id],
    stranded: Collection[Id] = (),
    overlap_s: float = 0.0,
) -> list[str]:
    """Return what does not hold, in words.

    Args:
        lives: Of the source, by id.
        arrived: Messages as the sink got them; some may have come again.
        aside: Messages that were set aside on purpose.
        stranded: Messages that a frozen worker may hold. They must arrive, but in any order.
        overlap_s: A life that was replaced may go on so long.
    """
    lives = sorted(lives, key=lambda life: life.id)
    found = []
    first = list(dict.fromkeys(arrived))
    punctual = [id for id in first if id not in stranded]
    for (life, before), (other, after) in pairwise(punctual):
        if other < life:
            found.append(f"{other}:{after} came after the newer source {life} had begun")
        elif other == life and after < before:
            found.append(f"{life}:{after} came first after {life}:{before}")
    known = set(first) | set(aside)
    for life in lives:
        numbers = [number for id, number in known if id == life.id]
        last = max(numbers, default=0) if life.killed else life.sent
        missing = sorted(set(range(1, last + 1)).difference(numbers))
        if missing:
            found.append(f"{len(missing)} messages of {life.id} are lost, the first: {missing[0]}")
    found += [f"{id} was set aside and arrived" for id in set(first) & set(aside)]
    for old, new in pairwise(lives):
        if old.ended_s > new.began_s + overlap_s:
            found.append(f"two sources ran at once for {old.ended_s - new.began_s:.3f} s")
    return found
