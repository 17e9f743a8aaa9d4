"""Finds the branches that lead to a workflow step, and makes the step wait for all of them.

The messages of one event form a *round*. They share a message ID; where a branch has IDs of its
own, such as one that begins with *read table*, they are matched in order of arrival. A round is
complete when each branch that the event may have started has sent a message.

A missing branch is not awaited if it was not taken: it can drop messages or has another trigger,
and its nodes have stopped working without an error.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.model import Context, Message, Node, Receive
from vgd_kernel.model.catalog.community import Guest
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.document.wiring import reachable
from vgd_kernel.model.message import RUN_IDS, SENDER
from vgd_kernel.model.runtime.platform_context import UpstreamNode, platform

MAX_WAITING = 1000
"""Maximum incomplete rounds; the oldest is dropped, since a branch may have failed."""

POLL_S = 0.05
"""How often a round checks whether a missing branch still works; notebooks take seconds."""

Request = Callable[[Message], dict[str, Any]]
"""Returns the values that a message would give to the step, by name."""


Upstream = Mapping[str, UpstreamNode]

START = ""
"""The trigger that first steps share with the sources that send when the flow starts."""


@dataclass(frozen=True, slots=True)
class Branch:
    """One way by which a message reaches a step.

    Attributes:
        sender: The node whose wire ends at the step.
        last: Its last node before it merges with another branch; ``sender`` if it does not.
        step: The step whose message it carries, if any.
        nodes: ``sender`` and all nodes that lead to it.
        triggers: The IDs of the sources that start it, or `START`.
        id_sources: Its nodes that give messages an ID that the other branches do not have.
        listens: A trigger listens for events, such as requests.
        is_batch_work: It has a step or a table node, and a job starts it along with the others.
        always_sends: Unless a node fails, it sends a message whenever it is started.
    """

    sender: str
    last: str
    step: str
    nodes: frozenset[str]
    triggers: frozenset[str]
    id_sources: frozenset[str]
    listens: bool
    is_batch_work: bool
    always_sends: bool

    def may_accompany(self, other: Branch) -> bool:
        """Return whether one event can start both branches."""
        return bool(self.triggers & other.triggers) or (self.is_batch_work and other.is_batch_work)

    def must_accompany(self, other: Branch) -> bool:
        """Return whether this branch sends a message whenever the other one does."""
        return self.always_sends and self.triggers >= other.triggers


def branches_of(upstream: Upstream, id: str) -> list[Branch]:
    """Return the branches that lead to a step, except loops that begin at the step itself."""
    senders = [sender for sender in upstream[id].senders if id not in leading_to(upstream, sender)]
    return [
        _branch(upstream, sender, last, first)
        for sender in senders
        for last, first in _chains(upstream, sender, set())
    ]


def is_step(node: UpstreamNode) -> bool:
    return node.config is not None and node.config.spec.step


def _chains(upstream: Upstream, last: str, seen: set[str]) -> Iterator[tuple[str, str]]:
    """Yield the last and first node of each unbranched chain whose messages a node passes on."""
    first, chain = last, set[str]()
    while not _combines(upstream, first) and first not in chain:
        chain.add(first)
        senders = upstream[first].senders
        if len(senders) == 1:
            first = senders[0]
        elif senders and first not in seen:
            seen.add(first)
            for sender in senders:
                yield from _chains(upstream, sender, seen)
            return
    yield last, first


def _branch(upstream: Upstream, sender: str, last: str, first: str) -> Branch:
    nodes, own = leading_to(upstream, sender), leading_to(upstream, last)
    configs = {id: config for id in own if (config := upstream[id].config) is not None}
    roots = {id for id in own if not upstream[id].senders}
    sources = {id: configs[id] for id in roots if id in configs}
    first_steps = {
        id for id, node in sources.items() if node.can_be_first_step() and not upstream[id].is_wired
    }
    at_start = {id for id, node in sources.items() if node.fires_on() == "start"}
    listens = any(n.listens_or_repeats() and builtin_type(n) != "inject" for n in sources.values())
    return Branch(
        sender,
        last,
        step=first if is_step(upstream[first]) else "",
        nodes=nodes,
        triggers=frozenset(START if id in first_steps | at_start else id for id in roots),
        id_sources=frozenset(
            {id for id, node in configs.items() if node.spec.category == "sequence"}
            | {id for id, node in sources.items() if id in at_start or _has_own_ids(node)}
        ),
        listens=listens,
        is_batch_work=not listens and any(n.spec.step or _is_table(n) for n in configs.values()),
        always_sends=all(_always_sends(upstream[id]) for id in nodes),
    )


def leading_to(upstream: Upstream, id: str) -> frozenset[str]:
    """Return a node and all nodes before it."""
    return frozenset(reachable([id], lambda each: upstream[each].senders))


def _combines(upstream: Upstream, id: str) -> bool:
    """Return whether a node sends one message for those of all its wires."""
    config = upstream[id].config
    if builtin_type(config) == "read table":  # see `BranchJoiner`
        before = [upstream[each] for each in leading_to(upstream, id)]
        has_branches = any(len(node.senders) > 1 for node in before)
        return bool(getattr(config, "path", "")) and has_branches and any(map(is_step, before))
    return getattr(config, "knows_senders", False) or builtin_type(config) in ("join", "batch")


def _has_own_ids(source: Node) -> bool:
    """Return whether a job cannot choose a source's ID; in a retry, junctions replace sources."""
    kind = builtin_type(source)
    return kind == "junction" or (kind == "inject" and bool(getattr(source, "once", False)))


def _is_table(node: Node) -> bool:
    roles = set(node.spec.roles)
    return node.spec.category == "data" and not roles & {"stream", "collector"}


def _always_sends(node: UpstreamNode) -> bool:
    config = node.config
    # nothing shows whether a community node is still working, so its message is always awaited
    if config is None or not node.senders or isinstance(config, Guest):
        return True
    spec = config.spec
    return spec.step or spec.passes_through or spec.forwards or _is_table(config)


@dataclass(slots=True, eq=False)
class _Round:
    """The messages of one event, by branch.

    Attributes:
        is_repeat: The step has already run for this event, so no branch has to send again.
    """

    id: str
    is_repeat: bool
    messages: dict[Branch, Message] = field(default_factory=dict)

    def missing(self, branches: list[Branch]) -> list[Branch]:
        absent = (branch for branch in branches if branch not in self.messages)
        return [branch for branch in absent if any(map(branch.may_accompany, self.messages))]

    def has_other_ids(self, branch: Branch) -> bool:
        """Return whether the branch's message for this round has an ID that is not known yet."""
        return all(branch.id_sources != other.id_sources for other in self.messages)


class InputJoiner:
    """Joins the messages that reach one step. Each step shares its joiner with later steps.

    Attributes:
        active: The IDs of the messages that the step is handling.
        run_id: Identifies the step's latest successful run.
    """

    def __init__(self, ctx: Context, request: Request) -> None:
        self.active: list[str] = []
        self.run_id = ""
        self._ctx = platform(ctx)
        self._request = request
        self._rounds: list[_Round] = []
        self._has_sent: set[Branch] = set()
        self._errors: deque[tuple[str, str]] = deque(maxlen=MAX_WAITING)
        self._ctx.on_any_error(self._note_error)
        self._ctx.watch_inputs(self._awaited)
        ctx.share(self)

    def holds(self, id: str) -> bool:
        """Return whether the step waits for further messages with an ID."""
        return any(round.id == id for round in self._rounds)

    async def take(self, msg: Message, *, is_repeat: bool) -> list[Message]:
        """Return a message for each run that is due now; none while the step waits."""
        upstream = self._ctx.upstream()
        branches = branches_of(upstream, self._ctx.id)
        candidates = _candidate_branches(branches, msg)
        if not candidates:
            return [msg]
        round = self._add(msg, candidates, is_repeat)
        size = len(round.messages)
        if missing := round.missing(branches):
            self._ctx.status("yellow", "ring", f"waiting for {len(missing)} more")
            if any(self._is_required(round, branch) for branch in missing):
                return []
            is_working = True
            while is_working:
                is_working = any(self._is_working(upstream, round, branch) for branch in missing)
                # even then, the handler of a branch's last message may be about to start
                await asyncio.sleep(POLL_S if is_working else 0)
                if len(round.messages) > size or round not in self._rounds:
                    return []  # the handler of the later message decides
            if any(self._is_blocked(upstream, round, branch) for branch in missing):
                return []
        self._has_sent.update(round.messages)
        self._close(round, upstream, branches)
        arrivals = sorted(round.messages.items(), key=lambda item: (item[0].step, item[0].last))
        return self._merge(arrivals)

    def _add(self, msg: Message, candidates: list[Branch], is_repeat: bool) -> _Round:
        id = str(msg.get("_msgid"))
        for round in sorted(self._rounds, key=lambda round: round.id != id):
            for branch in round.missing(candidates):
                ids = (str(each.get("_msgid")) for each in round.messages.values())
                if round.has_other_ids(branch) or id in ids:
                    round.messages[branch] = msg
                    return round
        round = _Round(id, is_repeat, {candidates[0]: msg})
        self._rounds = [*self._rounds[1 - MAX_WAITING :], round]
        return round

    def _close(self, round: _Round, upstream: Upstream, branches: list[Branch]) -> None:
        """Forget a round, and the earlier ones that an error has left incomplete."""
        position = self._rounds.index(round)
        self._rounds[: position + 1] = [
            earlier
            for earlier in self._rounds[:position]
            if not any(self._has_failed(upstream, earlier, b) for b in earlier.missing(branches))
        ]

    def _is_required(self, round: _Round, branch: Branch) -> bool:
        if round.is_repeat or (round.has_other_ids(branch) and branch in self._has_sent):
            return False
        return any(map(branch.must_accompany, round.messages))

    def _is_working(self, upstream: Upstream, round: _Round, branch: Branch) -> bool:
        if not branch.listens or round.has_other_ids(branch):
            return self._ctx.is_working(branch.nodes)
        # under steady traffic, a step is always working on some message
        others = [id for id in branch.nodes if not is_step(upstream[id])]
        return self._ctx.is_working(others) or any(
            round.id in step.active for step in self._steps(branch)
        )

    def _is_blocked(self, upstream: Upstream, round: _Round, branch: Branch) -> bool:
        """Return whether a branch has failed, or waits for an input or an answer itself."""
        return (
            self._has_failed(upstream, round, branch)
            or any(step.holds(round.id) for step in self._steps(branch))
            or any(question.node in branch.nodes for question in self._ctx.open_questions())
        )

    def _has_failed(self, upstream: Upstream, round: _Round, branch: Branch) -> bool:
        return any(upstream[id].is_left_out for id in branch.nodes) or any(
            node in branch.nodes and (id == round.id or round.has_other_ids(branch))
            for node, id in self._errors
        )

    def _steps(self, branch: Branch) -> list[InputJoiner]:
        return [each for each in map(self._ctx.shared, branch.nodes) if type(each) is InputJoiner]

    def _note_error(self, node: str, msg: Message | None) -> None:
        self._errors.append((node, str((msg or {}).get("_msgid"))))

    def _awaited(self) -> str:
        if not self._rounds:
            return ""
        upstream = self._ctx.upstream()
        missing = self._rounds[-1].missing(branches_of(upstream, self._ctx.id))
        return ", ".join(f'"{upstream[branch.step or branch.last].label}"' for branch in missing)

    def _merge(self, arrivals: list[tuple[Branch, Message]]) -> list[Message]:
        """Merge a round's messages, except those that ask for runs with different values."""
        groups: list[list[tuple[Branch, Message]]] = []
        for branch, msg in arrivals:
            for group in groups:
                if not any(b.step == branch.step and self._differ(m, msg) for b, m in group):
                    group.append((branch, msg))
                    break
            else:
                groups.append([(branch, msg)])
        if len(arrivals) == 1:
            return [arrivals[0][1]]
        everything = _merged([msg for _, msg in arrivals])
        history = {key: everything[key] for key in ("steps", RUN_IDS) if key in everything}
        return [_merged([msg for _, msg in group]) | history for group in groups]

    def _differ(self, first: Message, second: Message) -> bool:
        one, other = self._request(first), self._request(second)
        return any(repr(one[name]) != repr(other[name]) for name in one.keys() & other.keys())


def joining(ctx: Context, receive: Callable[[Message], Awaitable[None]]) -> Receive:
    """Wrap ``receive`` so that it waits for all upstream steps; implements `BranchJoiner`."""
    if not any(map(is_step, platform(ctx).upstream().values())):
        return receive
    joiner, last_id = InputJoiner(ctx, lambda msg: {}), None

    async def receive_joined(msg: Message) -> None:
        nonlocal last_id
        for joined in await joiner.take(msg, is_repeat=msg.get("_msgid") == last_id):
            last_id = joined.get("_msgid")
            await receive(joined)

    return receive_joined


def _candidate_branches(branches: list[Branch], msg: Message) -> list[Branch]:
    """Return the branches by which a message may have come; none if it was sent directly."""
    sender, steps = msg.pop(SENDER, None), msg.get("steps")
    step = next(reversed(steps), None) if isinstance(steps, dict) else None
    of_step = [branch for branch in branches if branch.step == step]
    if sender is None:
        return of_step
    wired = [branch for branch in branches if branch.sender == sender]
    return [b for b in wired if b in of_step] or sorted(wired, key=lambda b: bool(b.step))


def _merged(msgs: list[Message]) -> Message:
    """Merge messages, combining their steps and payloads."""
    merged: Message = {}
    for msg in msgs:
        both = {
            key: {**merged[key], **msg[key]}
            for key in ("steps", RUN_IDS, "payload")
            if isinstance(merged.get(key), dict) and isinstance(msg.get(key), dict)
        }
        merged |= msg | both
    return merged
