"""Assigns tabs to processes, and explains why tabs stay together. No I/O.

Tabs that bonds join form a *group*. A group that is bound to the main process runs there. The
others are assigned largest first to the child with the fewest nodes (Graham's LPT rule). Moving a
tab restarts it, so a group stays in place unless a deployment restarts everything anyway and
another arrangement is clearly more balanced.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass

from vgd_kernel.features.nodered.processes.affinity import LOOSE, Bond, Bonds
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import has_type
from vgd_kernel.toolkit.distribution.shared_state import is_copied

MAIN = 0
"""The number of the main process; children count from 1."""

WORTH_MOVING = 0.8
"""Tabs are rebalanced if that shrinks the fullest process to at most this fraction."""

_NAMED_TABS = 6


@dataclass(frozen=True, slots=True)
class ProcessPlan:
    """The assignment of a flows file's entries to processes.

    Attributes:
        homes: The process of each tab and each stateful config node; the default is the main one.
        needs: The entry IDs that each tab needs.
        reasons: Sentences that explain why tabs stay together or in the main process.
    """

    entries: Mapping[str, Entry]
    homes: Mapping[str, int]
    needs: Mapping[str, Collection[str]]
    reasons: tuple[str, ...]

    @property
    def numbers(self) -> list[int]:
        """The child processes that have something to run."""
        return sorted(set(self.homes.values()) - {MAIN})

    def tabs(self, number: int) -> list[str]:
        return [tab for tab in self.needs if self.homes.get(tab) == number]

    def labels(self, number: int) -> str:
        """Return the names of a process's tabs as a phrase."""
        return _labels(self.tabs(number), self.entries)

    def share(self, number: int, leaving: Collection[str] = ()) -> dict[str, Entry]:
        """Return the entries that a process gets, by id.

        The main process gets all of them, and those that run elsewhere are disabled. So it keeps
        their contexts as it does for any disabled tab.

        Args:
            number: Of the process.
            leaving: Keys of `homes` that are disabled although they belong to it.
        """
        needed = set[str]().union(*(self.needs[tab] for tab in self.tabs(number)))
        return {
            id: entry
            if self.homes.get(id, number) == number and id not in leaving
            else {**entry, "disabled" if entry["type"] == "tab" else "d": True}
            for id, entry in self.entries.items()
            if number == MAIN or id in needed
        }


def plan_processes(
    entries: Mapping[str, Entry],
    count: int,
    before: ProcessPlan | None = None,
    *,
    may_rearrange: bool = True,
    islands: Collection[str] = (),
) -> ProcessPlan:
    """Assign the tabs of a flows file to processes.

    Args:
        count: The maximum number of child processes.
        before: The current plan.
        may_rearrange: All nodes restart anyway; otherwise tabs move only when a bond demands it.
        islands: Tabs that run in Node-RED's runtime, which belongs to the main process.
    """
    bonds = Bonds(entries)
    weights = {
        tab: sum(_is_flow_node(entries[id]) for id in needed) for tab, needed in bonds.needs.items()
    }
    bound = {LOOSE, *islands, *(bond.tabs[0] for bond in bonds.all if bond.is_to_main)}
    groups = [
        group
        for group in _groups(bonds.needs, bonds.all)
        if bound.isdisjoint(group) and any(weights[tab] for tab in group)
    ]
    groups.sort(key=lambda group: -sum(weights[tab] for tab in group))
    former = {} if before is None else before.homes
    if may_rearrange:
        former = {tab: number for tab, number in former.items() if number != MAIN}
    places, fullest = _arrange(groups, weights, count, former)
    if may_rearrange and former:
        anew, fullest_anew = _arrange(groups, weights, count, {})
        places = anew if fullest_anew <= WORTH_MOVING * fullest else places
    homes = {}
    for tab, needed in bonds.needs.items():
        if tab != LOOSE and (weights[tab] or tab in places or tab in bound):
            configs = (id for id in needed if _holds_something(entries[id]))
            homes.update(dict.fromkeys((tab, *configs), places.get(tab, MAIN)))
    reasons = tuple(dict.fromkeys(_sentence(bond, entries) for bond in bonds.all))
    return ProcessPlan(entries, homes, bonds.needs, reasons)


def _is_flow_node(entry: Entry) -> bool:
    return bool(entry.get("z")) and entry["type"] not in ("comment", "group")


def _holds_something(entry: Entry) -> bool:
    return not entry.get("z") and not has_type(entry, "tab", "subflow") and not is_copied(entry)


def _groups(tabs: Iterable[str], bonds: Iterable[Bond]) -> list[list[str]]:
    group_of = {tab: [tab] for tab in tabs}
    for bond in bonds:
        for tab in bond.tabs[1:]:
            smaller, larger = sorted((group_of[tab], group_of[bond.tabs[0]]), key=len)
            if smaller is not larger:
                larger += smaller
                group_of.update(dict.fromkeys(smaller, larger))
    return list({group[0]: group for group in group_of.values()}.values())


def _arrange(
    groups: Sequence[list[str]], weights: Mapping[str, int], count: int, former: Mapping[str, int]
) -> tuple[dict[str, int], int]:
    """Return the process of each tab, and the nodes of the fullest process."""
    loads = dict.fromkeys(range(1, count + 1), 0)
    places: dict[str, int] = {}
    for group in sorted(groups, key=lambda group: former.keys().isdisjoint(group)):
        votes = Counter[int]()
        for tab in group:
            if tab in former:
                votes[former[tab]] += weights[tab]
        number = votes.most_common(1)[0][0] if votes else min(loads, key=loads.__getitem__)
        if number != MAIN:
            loads[number] += sum(weights[tab] for tab in group)
        places.update(dict.fromkeys(group, number))
    return places, max(loads.values())


def _sentence(bond: Bond, entries: Mapping[str, Entry]) -> str:
    if bond.is_to_main or LOOSE in bond.tabs:
        tabs = [tab for tab in bond.tabs if tab != LOOSE]
        verb = "stays" if len(tabs) == 1 else "stay"
        others = "" if bond.is_to_main else " with the nodes that are not on a tab"
        return f"{_labels(tabs, entries)} {verb} in the main process{others}: {bond.reason}."
    return f"{_labels(bond.tabs, entries)} stay together: {bond.reason}."


def _labels(tabs: Sequence[str], entries: Mapping[str, Entry]) -> str:
    names = [f'"{entries[tab].get("label") or tab}"' for tab in tabs[:_NAMED_TABS]]
    if len(tabs) > _NAMED_TABS:
        names.append(f"{len(tabs) - _NAMED_TABS} more")
    return " and ".join(filter(None, (", ".join(names[:-1]), *names[-1:])))
