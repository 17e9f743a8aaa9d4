"""Gives each copy of a forked message its own ID, for nodes that write exactly once.

As in Node-RED, all copies have the same ``_msgid``. A copy therefore also gets a `COPY_ID` where
its branch begins. That ID depends only on the message and its path, so a redelivery reproduces it,
on whichever workers the nodes run.

This happens only at forks whose branches meet again before a node with ``exactly_once``. Other
wires cost nothing, and their messages are identified by ``_msgid`` alone.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import field
from functools import cached_property, partial
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.document.wiring import calls_by_name, reachable, returns, wires_of
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.message import COPY_ID, Message, copy_id
from vgd_kernel.toolkit.runtime.buffering import derived_id

FORKS_ENTRY = "vgd:forks"
"""The ID of the hidden entry in which a partition finds the forks of the whole flow."""

_EVENT_PROPERTIES = {"catch": "error", "complete": "complete"}
"""By node type, the message property whose ``source`` is the node that is reported on."""

Stamp = Callable[[Message], Message]
"""Returns a message with the ID that it has on a branch."""


@dataclass(frozen=True, slots=True)
class Forks:
    """The nodes at which copies get their IDs.

    Attributes:
        receivers: Each is the first node of a branch, which begins at its input.
        senders: A branch begins at each of their outputs.
        switches: The outputs of each *switch* that meet again. Only a message that takes several
            of them has forked.
        listeners: The *catch* and *complete* nodes, where a branch begins for each node that they
            report on. The values are the exceptions: a message that goes back to the node at which
            it failed is a retry, and no copy.
        functions: The code nodes whose outputs meet again. They count as `senders` only in a run
            where each output keeps the ``_msgid``; see `vgd_kernel.engine.delivery.part_ids`.
    """

    receivers: set[str] = field(default_factory=set)
    senders: set[str] = field(default_factory=set)
    switches: dict[str, set[int]] = field(default_factory=dict)
    listeners: dict[str, set[str]] = field(default_factory=dict)
    functions: set[str] = field(default_factory=set)

    def stamps(self, sender: Entry, port: int, receiver: str) -> list[Stamp]:
        """Return a function for each branch that begins on a wire."""
        stamps: list[Stamp] = []
        if sender["id"] in self.listeners:
            stamps.append(partial(self._on_event_branch, sender))
        if sender["id"] in self.senders:
            stamps.append(partial(on_branch, name=f"{sender['id']}:{port}"))
        if receiver in self.receivers:
            stamps.append(partial(on_branch, name=receiver))
        return stamps

    def _on_event_branch(self, listener: Entry, msg: Message) -> Message:
        try:
            source = str(msg[_EVENT_PROPERTIES[listener["type"]]]["source"]["id"])
        except KeyError, TypeError:  # a user has sent this message to the node
            source = ""
        if source in self.listeners[listener["id"]]:
            return msg
        return on_branch(msg, f"{listener['id']}:{source}")

    def switched(self, switch: str, msgs: list[Any]) -> list[Any]:
        """Return what a *switch* sends on each output, with IDs if the message forks there."""
        ports = self.switches.get(switch, ())
        taken = [port for port, msg in enumerate(msgs) if port in ports and isinstance(msg, dict)]
        copies = list(msgs)
        if len(taken) > 1:
            for port in taken:
                copies[port] = on_branch(msgs[port], f"{switch}:{port}")
        return copies

    def entry(self) -> Entry:
        """Return the hidden entry. It is a disabled comment."""
        return {
            "id": FORKS_ENTRY,
            "type": "comment",
            "d": True,
            "wires": [],
            "forks": [sorted(self.receivers), sorted(self.senders)],
            "switches": {id: sorted(ports) for id, ports in self.switches.items()},
            "listeners": {id: sorted(retried) for id, retried in self.listeners.items()},
            "functions": sorted(self.functions),
        }

    @classmethod
    def from_entry(cls, entry: Entry) -> Forks:
        receivers, senders = (set(ids) for ids in entry["forks"][:2])
        switches = {id: set(ports) for id, ports in entry["switches"].items()}
        listeners = {id: set(retried) for id, retried in entry["listeners"].items()}
        return cls(receivers, senders, switches, listeners, set(entry["functions"]))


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
    forks = Forks.from_entry(nodes[FORKS_ENTRY]) if FORKS_ENTRY in nodes else Forks()
    search = _Search(nodes, starts, forks)
    for id, entry in nodes.items():
        if entry.get("exactly_once"):
            for sender in sorted(search.senders[id]):  # the node itself tells its senders apart
                search.add_before(sender, writer=id)
    return forks if forks != Forks() else None


class _Search:
    """Adds to ``forks`` the forks whose branches meet again."""

    def __init__(self, nodes: Mapping[str, Entry], starts: Collection[str], forks: Forks) -> None:
        self._nodes, self._starts, self._forks = nodes, starts, forks
        self._searched: set[tuple[str, str]] = set()
        self._searched_calls: set[str] = set()
        self._searched_listeners: set[str] = set()
        self._targets: dict[str, list[str]] = defaultdict(list)
        self._listeners_of: dict[str, list[str]] = defaultdict(list)
        self._members: dict[str | None, list[str]] = defaultdict(list)
        self.senders: dict[str, set[str]] = defaultdict(set)
        for id, entry in nodes.items():
            self._targets[id] = [target for _, target in wires_of(entry)]
            self._members[entry.get("z")].append(id)
        for id in nodes:
            for source in self._watched_by(id):
                self._listeners_of[source].append(id)
        for id in nodes:
            for target in self._following(id):
                self.senders[target].add(id)

    def add_before(self, last: str, writer: str = "") -> None:
        """Add the forks whose copies all reach one node."""
        if (last, writer) not in self._searched:
            self._searched.add((last, writer))
            self._add_within(set(reachable([last], self.senders.__getitem__)), (last, writer))

    def _add_within(self, upstream: set[str], last_wire: tuple[str, str] | None = None) -> None:
        forks = self._forks
        for id in sorted(upstream):
            entry = self._nodes[id]
            wires = [
                (n, to) for n, to in wires_of(entry) if to in upstream or (id, to) == last_wire
            ]
            called = upstream.intersection(self._called_by(id))
            self._add_outputs(id, wires, upstream)
            if called and wires:  # one copy takes the call, and another the output
                forks.senders.add(id)
            if len(called) > 1 and entry["type"] != "link call":  # code may call each of them
                forks.senders.update(called)
            if entry["type"] == "link call" and wires:
                self._add_subroutine(id)
        # These copies are made without a wire.
        roots = {id for id in upstream if not self.senders[id] & upstream}
        for id in sorted(roots):
            if self._nodes[id]["type"] in _EVENT_PROPERTIES:
                self._add_listener(id, is_merged=len(roots) > 1)
        if len(started := roots.intersection(self._starts)) > 1:
            forks.senders.update(started)

    def _add_outputs(self, id: str, wires: list[tuple[int, str]], upstream: set[str]) -> None:
        """Add the wires of a node, by output if the node tells its outputs apart as it sends."""
        entry, ports = self._nodes[id], {port for port, _ in wires}
        if len(ports) > 1 and entry["type"] == "switch":
            if entry.get("checkall") != "false":
                self._forks.switches.setdefault(id, set()).update(ports)
        elif len(ports) > 1 and self._numbers_parts(id):
            self._forks.functions.add(id)
        else:
            self._add_wires(id, [to for _, to in wires], upstream)
            return
        for port in ports:
            self._add_wires(id, [to for n, to in wires if n == port], upstream)

    def _numbers_parts(self, id: str) -> bool:
        """Return whether a node's messages get distinct IDs. In a loop, those would repeat."""
        is_code = self._nodes[id]["type"] in ("function", "python")
        return is_code and id not in reachable(self._following(id), self._following)

    def _add_wires(self, id: str, targets: list[str], upstream: set[str]) -> None:
        """Add the wires of a node, each of which may get a copy of one message."""
        if len(targets) > 1:
            # In Node.js, a link is not a wire, so its branch begins after the link in node.
            is_link = self._nodes[id]["type"] == "link out"
            firsts = self._forks.senders if is_link else self._forks.receivers
            firsts.update(upstream.intersection(targets))
        if len(set(targets)) < len(targets):  # several outputs, one receiver
            self._forks.senders.add(id)

    def _add_subroutine(self, call: str) -> None:
        """Add the forks whose copies all return to a *link call* node."""
        if call in self._searched_calls:
            return
        self._searched_calls.add(call)
        body = self._body(self._called_by(call))
        ends = [id for id in body if returns(self._nodes[id])]
        self._add_within(set(reachable(ends, lambda id: self.senders[id] & body)))

    def _add_listener(self, id: str, *, is_merged: bool) -> None:
        watched = self._watched_by(id)
        is_catch = self._nodes[id]["type"] == "catch"
        if is_merged or len(watched) != 1:
            retried = self._forks.listeners.setdefault(id, set())
            if is_catch:
                retried.update(reachable([id], self._following))
        if id in self._searched_listeners:
            return
        self._searched_listeners.add(id)
        for source in sorted(watched):
            if is_catch and self._nodes[source]["type"] == "debug":
                continue  # it only logs its errors, and wiring it up must not change any ID
            self.add_before(source)  # two copies may fail at the same node

    def _following(self, id: str) -> list[str]:
        return self._targets[id] + self._called_by(id)

    def _called_by(self, id: str) -> list[str]:
        """Return the *link in* nodes that a node may call."""
        if id not in self._nodes:
            return []
        return self._subroutines if calls_by_name(self._nodes[id]) else _called(self._nodes[id])

    @cached_property
    def _subroutines(self) -> list[str]:
        """The *link in* nodes from which a message can return."""
        ends = {id for id, entry in self._nodes.items() if returns(entry)}
        firsts = [id for id, entry in self._nodes.items() if entry["type"] == "link in"]
        return [id for id in firsts if ends & self._body([id])]

    def _body(self, firsts: list[str]) -> set[str]:
        """Return the nodes that a call of some *link in* nodes can reach."""
        reached = reachable(firsts, lambda id: self._targets[id] + self._listeners_of[id])
        return self._nodes.keys() & reached

    def _watched_by(self, id: str) -> set[str]:
        """Return the nodes that a *catch* or *complete* node may report on."""
        entry = self._nodes[id]
        if entry["type"] not in _EVENT_PROPERTIES:
            return set()
        watched = self._members[entry.get("z")]
        if isinstance(scope := entry.get("scope"), list):
            watched = [str(each) for each in scope]
        if entry["type"] == "catch":  # a subflow passes on the errors of its nodes
            watched = reachable(watched, self._members.__getitem__)
        return self._nodes.keys() & watched


def _called(entry: Mapping[str, Any]) -> list[str]:
    """Return the fixed target of a *link call* node, as a list."""
    links = entry.get("links") if entry.get("type") == "link call" else None
    return [links] if isinstance(links, str) else [str(id) for id in links or ()]
