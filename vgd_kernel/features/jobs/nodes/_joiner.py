"""Joins the inputs of a workflow step, which may run several times if they ask for other values.

The messages of one event form a *round*. They share a message ID; where a branch has IDs of its
own, such as one that begins with *read table*, they are matched in order of arrival. A round is
complete when each branch that the event may have started has sent a message.

A missing branch is not awaited if it was not taken: it can drop messages or has another trigger,
and its nodes have stopped working without an error.

The engine's own waiting (`engine.execution.waiting`) does not serve here, because it runs a step
once for each event, not once for each set of parameters.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.model import Context, Message
from vgd_kernel.model.message import RUN_IDS, SENDER
from vgd_kernel.toolkit.runtime.branches import (
    Branch,
    Upstream,
    is_step,
    leading_to,
    merge_messages,
)
from vgd_kernel.toolkit.runtime.branches import branches_of as find_branches
from vgd_kernel.toolkit.runtime.platform_context import platform

MAX_WAITING = 1000
"""Maximum incomplete rounds; the oldest is dropped, since a branch may have failed."""

POLL_S = 0.05
"""How often a round checks whether a missing branch still works; notebooks take seconds."""

Request = Callable[[Message], dict[str, Any]]
"""Returns the values that a message would give to the step, by name."""


def branches_of(upstream: Upstream, id: str) -> list[Branch]:
    """Return the branches that lead to a workflow step."""
    return find_branches(upstream, id, _sends_once)


def _sends_once(upstream: Upstream, id: str) -> bool:
    """Return whether a workflow step expects one message from a node, however many it gets."""
    node = upstream[id]
    if node.waits and any(len(upstream[each].senders) > 1 for each in leading_to(upstream, id)):
        return True
    if node.config is None:
        return False
    return node.config.combines_inputs() or node.config.knows_senders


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
        everything = merge_messages([msg for _, msg in arrivals])
        history = {key: everything[key] for key in ("steps", RUN_IDS) if key in everything}
        return [merge_messages([msg for _, msg in group]) | history for group in groups]

    def _differ(self, first: Message, second: Message) -> bool:
        one, other = self._request(first), self._request(second)
        return any(repr(one[name]) != repr(other[name]) for name in one.keys() & other.keys())


def _candidate_branches(branches: list[Branch], msg: Message) -> list[Branch]:
    """Return the branches by which a message may have come; none if it was sent directly."""
    sender, steps = msg.pop(SENDER, None), msg.get("steps")
    step = next(reversed(steps), None) if isinstance(steps, dict) else None
    of_step = [branch for branch in branches if branch.step == step]
    if sender is None:
        return of_step
    wired = [branch for branch in branches if branch.sender == sender]
    return [b for b in wired if b in of_step] or sorted(wired, key=lambda b: bool(b.step))
