"""Gives the copies of a message their own identities, for nodes that write each message once.

As in Node-RED, all copies have the same ``_msgid``. A copy therefore also gets a `COPY_ID` where
its branch begins. That ID depends only on the message and its path, so a redelivery reproduces it,
on whichever workers the nodes run.

This happens only at forks whose branches meet again before a node with ``exactly_once``. Other
wires cost nothing, and their messages are identified by ``_msgid`` alone.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.model.document.wiring import reachable, wires_of
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.message import COPY_ID, Message, copy_id
from vgd_kernel.toolkit.runtime.buffering import derived_id

FORKS_ENTRY = "vgd:forks"
"""The ID of the hidden entry in which a partition finds the forks of the whole flow."""


@dataclass(frozen=True, slots=True)
class Forks:
    """The nodes at which copies get their IDs.

    Attributes:
        receivers: Each is the first node of a branch, which begins at its input.
        senders: A branch begins at each of their outputs.
        inside: The nodes from there to a node that writes each message once.
    """

    receivers: set[str] = field(default_factory=set)
    senders: set[str] = field(default_factory=set)
    inside: set[str] = field(default_factory=set)

    def branches(self, sender: str, port: int, receiver: str) -> list[str]:
        """Return the names of the branches that begin on a wire."""
        names = []
        if sender in self.senders:
            names.append(f"{sender}:{port}")
        if receiver in self.receivers:
            names.append(receiver)
        return names

    def entry(self) -> Entry:
        """Return the hidden entry. It is a disabled comment, which older workers ignore."""
        ids = [sorted(self.receivers), sorted(self.senders), sorted(self.inside)]
        return {"id": FORKS_ENTRY, "type": "comment", "d": True, "wires": [], "forks": ids}


def on_branch(msg: Message, name: str) -> Message:
    """Return a shallow copy of a message, with the ID that it has on a branch."""
    return {**msg, COPY_ID: f"{msg.get('_msgid')}/{derived_id(copy_id(msg), name)}"}


def needs_copy_ids(entries: Iterable[Mapping[str, Any]]) -> bool:
    """Return whether `find_forks` can find anything."""
    return any(entry.get("exactly_once") or entry["id"] == FORKS_ENTRY for entry in entries)


def find_forks(nodes: Mapping[str, Entry], starts: Collection[str] = ()) -> Forks | None:
    """Return the forks of a flow whose copies need IDs, or None if there are none.

    Args:
        nodes: The entries by ID, with subflows and links expanded.
        starts: The nodes that get copies of one message when a batch starts.
    """
    forks = Forks(*map(set, nodes.get(FORKS_ENTRY, {}).get("forks", ())))
    targets = {id: [target for _, target in wires_of(entry)] for id, entry in nodes.items()}
    senders: dict[str, set[str]] = defaultdict(set)
    for id, entry in nodes.items():
        called = entry.get("links") if entry["type"] == "link call" else None
        for target in (*targets[id], *map(str, called or ())):
            senders[target].add(id)

    def add_forks_before(last: str, writer: str) -> None:
        upstream = set(reachable([last], senders.__getitem__))
        for id in upstream:
            ways = [target for target in targets[id] if target in upstream]
            direct_wires = targets[id].count(writer) if id == last else 0
            if len(ways) + direct_wires > 1:
                # In Node.js, a link is not a wire, so its branch begins after the link in node.
                is_link = nodes[id]["type"] == "link out"
                (forks.senders if is_link else forks.receivers).update(ways)
            if len(set(ways)) < len(ways) or direct_wires > 1:  # several outputs, one receiver
                forks.senders.add(id)
        # These copies are made without a wire.
        roots = {id for id in upstream if not senders[id]}
        if len(roots) > 1:
            forks.senders.update(id for id in roots if nodes[id]["type"] == "complete")
        if len(started := roots.intersection(starts)) > 1:
            forks.senders.update(started)
        firsts = upstream & (forks.receivers | forks.senders)
        forks.inside.update(reachable(firsts, lambda id: upstream.intersection(targets[id])))

    for id, entry in nodes.items():
        if entry.get("exactly_once"):
            for sender in sorted(senders[id]):  # the node itself tells its senders apart
                add_forks_before(sender, id)
    return forks if forks.inside else None
