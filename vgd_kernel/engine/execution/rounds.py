"""Groups the messages that reach a waiting step into *rounds*, one for each event.

Two branches of one origin carry the same message ID, and are matched by it. Other branches, such as
two that each begin with *read table*, are matched in order of arrival. All lookups are by key,
because a step may hold very many rounds.
"""

from collections import OrderedDict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import field

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.runtime.branches import Branch

Slot = tuple[Branch, str | None]
"""A missing branch and the ID that its message will have; None if any ID will do."""


@dataclass(slots=True, eq=False)
class Round:
    """The messages of one event.

    Attributes:
        first: The branch that opened it.
        event: The number of times that this branch had been triggered by then.
        missing: For each branch that has not sent yet, the ID that is expected from it.
        failed: A node that has failed on one of its messages, and sent it on nonetheless.
    """

    first: Branch
    event: int
    missing: dict[Branch, str | None]
    messages: dict[Branch, Message] = field(default_factory=dict)
    failed: str = ""


class Rounds:
    """The incomplete rounds of one step, oldest first."""

    def __init__(
        self, branches: Sequence[Branch], reactions: Collection[Branch], *, joins_all: bool
    ) -> None:
        """Create an empty collection.

        Args:
            reactions: The branches that begin with a catch, status or complete node. Their
                messages are events of their own.
            joins_all: Wires are joined even if nothing triggers them together.
        """
        self._joins_all = joins_all
        self._open: OrderedDict[Round, None] = OrderedDict()
        self._by_slot: dict[Slot, OrderedDict[Round, None]] = {}
        self._by_missing: dict[frozenset[Branch], OrderedDict[Round, None]] = {}
        self._partners = {
            branch: {
                other: self._shares_ids(branch, other)
                for other in branches
                if other != branch and self._accompanies(branch, other, reactions)
            }
            for branch in branches
        }

    def __len__(self) -> int:
        return len(self._open)

    def __iter__(self) -> Iterator[Round]:
        return iter(self._open)

    @property
    def by_missing(self) -> Mapping[frozenset[Branch], Collection[Round]]:
        """The rounds, grouped by the branches that they lack."""
        return self._by_missing

    def _accompanies(self, one: Branch, other: Branch, reactions: Collection[Branch]) -> bool:
        if one.triggers & other.triggers:
            return True
        if one in reactions or other in reactions:
            return False
        if self._joins_all and one.sender != other.sender:
            return True
        return one.may_accompany(other) or not (one.listens or other.listens)

    def _shares_ids(self, one: Branch, other: Branch) -> bool:
        """Return whether the messages of one event have the same ID on two branches."""
        if one.id_sources != other.id_sources:
            return False
        if self._joins_all and one.sender != other.sender and one.triggers != other.triggers:
            return False
        # a node that combined several origins has passed on the ID of any one of them
        is_mixed = bool(one.id_sources & one.roots) and len(one.roots | other.roots) > 1
        return one.listens or not is_mixed

    def add(self, msg: Message, candidates: Sequence[Branch], event: int) -> tuple[Round, Branch]:
        """Put a message into the oldest round that expects it, or into a new one.

        Args:
            candidates: The branches by which it may have come.
            event: See `Round`.

        Returns:
            Its round, and the branch that it counts for.
        """
        id = str(msg.get("_msgid"))
        for key in (id, None):
            for branch in candidates:
                for round in self._by_slot.get((branch, key), ()):
                    self._unlist(round)
                    del round.missing[branch]
                    round.messages[branch] = msg
                    self._list(round)
                    return round, branch
        first = candidates[0]
        partners = self._partners[first].items()
        missing = {other: id if shares_ids else None for other, shares_ids in partners}
        round = Round(first, event, missing, {first: msg})
        self._open[round] = None
        self._list(round)
        return round, first

    def remove(self, round: Round) -> None:
        del self._open[round]
        self._unlist(round)

    def _slots(self, round: Round) -> set[Slot]:
        """Return a round's slots. Even where any ID will do, its own is the best match."""
        id = str(round.messages[round.first].get("_msgid"))
        return {*round.missing.items(), *((branch, id) for branch in round.missing)}

    def _list(self, round: Round) -> None:
        for slot in self._slots(round):
            self._by_slot.setdefault(slot, OrderedDict())[round] = None
        self._by_missing.setdefault(frozenset(round.missing), OrderedDict())[round] = None

    def _unlist(self, round: Round) -> None:
        for slot in self._slots(round):
            del self._by_slot[slot][round]
            if not self._by_slot[slot]:
                del self._by_slot[slot]
        missing = frozenset(round.missing)
        del self._by_missing[missing][round]
        if not self._by_missing[missing]:
            del self._by_missing[missing]
