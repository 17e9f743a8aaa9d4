"""Makes a step wait for all its inputs, and run once for each event.

A node waits if its entry says so (`step_settings`), or if its type declares that it
`Node.ignores_message`. It runs as soon as every branch has sent a message for an event (`rounds`).
A branch that has sent nothing is examined once its nodes have stopped working: if one of them has
failed, the step is skipped; otherwise the branch was not taken, and the step runs without it.

The messages of an event are merged if the entry asks for waiting, or if a branch writes or runs
code. Otherwise the branches only share the step, and it runs for each distinct message.

Nothing polls, and no task waits. The run calls the step whenever some work has ended.

Steps that combine tables tell them apart by their senders instead, with a matcher of their own.
"""

from collections import OrderedDict
from collections.abc import Collection
from functools import cache

from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.execution.hosts import Hosts
from vgd_kernel.engine.execution.node_context import NodeContext
from vgd_kernel.engine.execution.rounds import Round, Rounds
from vgd_kernel.engine.execution.run_components import RunComponents
from vgd_kernel.engine.execution.upstream import is_working, upstream_of
from vgd_kernel.engine.planning.compile import Plan
from vgd_kernel.engine.scheduling.ports import Inbox, Target
from vgd_kernel.model.catalog.community import Guest
from vgd_kernel.model.catalog.traits import declares
from vgd_kernel.model.errors import QueueFullError
from vgd_kernel.model.message import SENDER, Message
from vgd_kernel.toolkit.runtime.branches import (
    START,
    Branch,
    Upstream,
    are_dependencies,
    branches_of,
    group_by_properties,
    merge_messages,
)
from vgd_kernel.toolkit.telemetry.events import StatusChanged

MAX_ROUNDS = 100_000
"""The maximum number of events that wait at one step, as in a flow's queue by default."""


class WaitingStep:
    """Holds the messages of one node until their rounds are complete."""

    def __init__(
        self, components: RunComponents, node: RunningNode, resumed: Inbox, hosts: Hosts
    ) -> None:
        """``resumed`` leads to the node's handler, past its taps and this object."""
        self._components, self._node, self._resumed, self._hosts = components, node, resumed, hosts
        self._ctx = NodeContext(components, node)
        self._is_explicit = bool(node.plan.settings.wait)
        self._merges_all = True
        self._plan: Plan | None = None
        self._upstream: Upstream = {}
        self._branches: list[Branch] = []
        self._rounds = Rounds((), (), joins_all=False)
        self._errors: OrderedDict[tuple[str, str], None] = OrderedDict()  # node and message ID
        self._failed: dict[Branch, str] = {}  # the node that has failed since the branch last sent
        self._uncaught: dict[str, str] = {}  # the failed node, by message ID, until it is idle
        self._has_sent: set[Branch] = set()
        self._custody_keys: dict[int, int] = {}  # by the identity of the message
        self._status: StatusChanged | None = None
        self._is_asking_host = False
        state = components.shared_state
        state.held_inputs[node.id] = self._awaited
        state.on_cancel.append(self._note_cancellation)
        components.reports.on_error.append(self._hear_error)
        self._ctx.on_close(self._close)

    def _close(self) -> None:
        state = self._components.shared_state
        del state.held_inputs[self._node.id]
        state.on_cancel.remove(self._note_cancellation)
        self._components.reports.on_error.remove(self._hear_error)
        self._components.activity.watchers.pop(self._review, None)

    def receiving(self, target: Target) -> Target:
        """Return a target that passes a message to another one, or holds it."""
        config, knows_senders = self._node.plan.config, self._node.knows_senders

        def receive(msg: Message) -> None:
            self._follow_plan()
            candidates = self._candidates(msg)
            if candidates and (self._is_explicit or config is None or not config.reads_from(msg)):
                self._hold(msg, candidates)
                return
            if not knows_senders:
                msg.pop(SENDER, None)
            target(msg)

        return receive

    # branches

    def _follow_plan(self) -> None:
        """Find the branches, at first and after each deployment."""
        if self._plan is self._components.plan:
            return
        self._plan, id = self._components.plan, self._node.id
        has_nothing_to_join = not self._is_explicit and _has_one_branch(self._plan, id)
        self._upstream = {} if has_nothing_to_join else upstream_of(self._components, id)
        branches = self._find_branches()
        inputs = [branch for branch in branches if not self._is_reaction(branch)]
        self._merges_all = self._is_explicit or are_dependencies(self._upstream, inputs)
        if branches == self._branches:
            return
        held = [msg for round in self._rounds for msg in round.messages.values()]
        reactions = list(filter(self._is_reaction, branches))
        self._branches = branches
        self._rounds = Rounds(branches, reactions, joins_all=self._is_explicit)
        for msg in held:
            self._drop_custody(msg)
            if candidates := self._candidates(msg):
                self._hold(msg, candidates)
            else:
                self._deliver(msg)

    def _find_branches(self) -> list[Branch]:
        """Return the branches in the order of the inputs; none if the node does not wait."""
        id = self._node.id
        if id not in self._upstream or not self._upstream[id].waits:
            return []
        branches = list(dict.fromkeys(branches_of(self._upstream, id, _sends_once)))
        if len(branches) == 1 and not self._is_explicit:
            return []
        places = {sender: place for place, (sender, _) in enumerate(self._ctx.senders)}
        # where a catch branch has merged with another one, its message takes that one's place
        return sorted(branches, key=lambda x: (places.get(x.sender, 0), self._is_reaction(x)))

    def _is_reaction(self, branch: Branch) -> bool:
        """Return whether a branch begins only with catch, status or complete nodes."""
        roots = (self._upstream[id].config for id in branch.roots)
        return all(root is not None and root.spec.hears for root in roots)

    def _candidates(self, msg: Message) -> list[Branch]:
        """Return the branches by which a message may have come; none if it was sent directly."""
        return [branch for branch in self._branches if branch.sender == msg.get(SENDER)]

    def _trigger_count(self, branch: Branch) -> int:
        """Return how often a branch has been triggered, not counting the start of the flow."""
        nodes = self._components.nodes
        triggers = [nodes[id] for id in branch.triggers if id in nodes]
        return max((max(node.extra, *node.sent, 0) for node in triggers), default=0)

    # arrivals and failures

    def _hold(self, msg: Message, candidates: list[Branch]) -> None:
        custody = self._components.custody
        if custody.is_on:
            self._custody_keys[id(msg)] = custody.take(self._node.id, msg)
        round, branch = self._rounds.add(msg, candidates, self._trigger_count(candidates[0]))
        self._failed.pop(branch, None)
        self._has_sent.add(branch)
        if failed := self._uncaught.get(str(msg.get("_msgid"))):
            round.failed = failed  # it has sent the message all the same, as http request does
        if not round.missing:
            self._finish(round, round.failed)
            return
        self._components.activity.watchers[self._review] = None
        self._show(f"waiting for {len(round.missing)} more")
        if len(self._rounds) > MAX_ROUNDS:
            text = f"{MAX_ROUNDS:,} events are waiting for {self._awaited()}, so the oldest failed."
            oldest = self._end(next(iter(self._rounds)))
            error = QueueFullError(f"{text} Check that all inputs of this step send equally often.")
            self._ctx.error(error, merge_messages(oldest))

    def _hear_error(
        self, _: str, node: str, error: object, msg: Message | None, is_caught: bool
    ) -> None:
        self._note_error(node, msg)
        if msg is not None and not is_caught and any(node in x.nodes for x in self._branches):
            self._uncaught[str(msg.get("_msgid"))] = node
            if len(self._uncaught) > MAX_ROUNDS:
                del self._uncaught[next(iter(self._uncaught))]
            self._components.activity.watchers[self._review] = None

    def _note_error(self, node: str, msg: Message | None) -> None:
        self._follow_plan()
        branches = [branch for branch in self._branches if node in branch.nodes]
        if not branches:
            return
        self._failed |= dict.fromkeys(branches, node)
        cause = msg or self._components.reports.handled() or {}
        self._errors[node, str(cause.get("_msgid"))] = None
        if len(self._errors) > MAX_ROUNDS:
            self._errors.popitem(last=False)

    def _note_cancellation(self, msgid: str) -> None:
        """Treat the nodes that are working on a canceled message as failed."""
        self._follow_plan()
        for id in self._upstream.keys() - {self._node.id}:
            if self._has_work(id):
                self._note_error(id, {"_msgid": msgid})

    def interrupt(self, ids: Collection[str]) -> None:
        """Treat nodes as failed if a deployment stops them and loses their unfinished work."""
        if self._components.custody.is_on:
            return  # their messages are delivered again
        self._follow_plan()
        for id in ids:
            if id in self._upstream and self._has_work(id):
                self._note_error(id, None)
                for round in self._rounds:
                    self._note_error(id, round.messages[round.first])

    def _has_work(self, id: str) -> bool:
        return id in self._components.nodes and is_working(self._components, (id,))

    # branches that have sent nothing

    def _review(self, *, is_host_idle: bool = False) -> None:
        """Run or skip the rounds whose missing branches will send nothing."""
        self._follow_plan()
        if self._uncaught and not any(map(self._is_busy, self._branches)):
            self._uncaught.clear()
        if not (self._rounds or self._uncaught):
            self._components.activity.watchers.pop(self._review, None)
            return
        is_busy, is_blocked = cache(self._is_busy), cache(self._is_blocked)
        due: list[tuple[Round, str]] = []
        for missing, rounds in self._rounds.by_missing.items():
            if any(map(is_busy, missing)):
                continue
            for round in rounds:
                failed = self._failed_node(round)
                if not failed and (any(map(is_blocked, missing)) or self._expects_more(round)):
                    break  # the later rounds wait behind it
                if not is_host_idle and any(map(self._is_hosted, missing)):
                    self._ask_host()
                    break
                due.append((round, failed))
        for round, failed in due:
            self._finish(round, failed)

    def _is_busy(self, branch: Branch) -> bool:
        is_restarting = any(map(self._components.custody.is_stopping, branch.nodes))
        return is_restarting or is_working(self._components, branch.nodes)

    def _is_blocked(self, branch: Branch) -> bool:
        """Return whether a node of a branch waits for an input or for a user's answer."""
        state = self._components.shared_state
        for waiting in (state.held_inputs, state.missing_inputs):
            if any(waiting[id]() for id in branch.nodes if id in waiting):
                return True
        return any(question.node in branch.nodes for question in state.open_questions())

    def _failed_node(self, round: Round) -> str:
        """Return a node whose failure has kept a message from a round, or an empty string."""
        if round.failed:
            return round.failed
        left_out = self._components.shared_state.left_out
        for branch, msgid in round.missing.items():
            if msgid is None and branch in self._failed:
                return self._failed[branch]
            for id in branch.nodes:
                if id in left_out or self._upstream[id].is_left_out or (id, msgid) in self._errors:
                    return id
        return ""

    def _expects_more(self, round: Round) -> bool:
        """Return whether an idle branch is still to send for a round."""
        senders = {branch.sender for branch in round.messages}
        absent = {branch.sender for branch in round.missing} - senders
        for sender in absent:
            branches = [branch for branch in round.missing if branch.sender == sender]
            if all(self._is_untriggered(round, branch) for branch in branches):
                return True
        return any(self._may_be_working(round, branch) for branch in round.missing)

    def _is_untriggered(self, round: Round, branch: Branch) -> bool:
        """Return whether a branch has yet to be started for a round's event."""
        nodes = self._components.nodes
        first_steps = [nodes[id] for id in branch.roots if self._upstream[id].is_first_step]
        if not self._components.has_started_steps and any(not node.extra for node in first_steps):
            # sources send as soon as the flow starts, but first steps only when it is run
            is_start = any(START in each.triggers and each.id_sources for each in round.messages)
            return self._is_explicit or is_start
        if not self._is_explicit or START in branch.triggers:
            return False
        if any(branch.triggers & each.triggers for each in round.messages):
            return False
        roots = (self._upstream[id].config for id in branch.roots)
        if any(root and declares(type(root), "is_silent") and root.is_silent for root in roots):
            return False
        return self._trigger_count(branch) < max(1, round.event)

    def _may_be_working(self, round: Round, branch: Branch) -> bool:
        """Return whether a community node owes a message, since nothing shows that it works."""
        if round.missing[branch] is None and branch in self._has_sent:
            return False
        has_guest = any(isinstance(self._upstream[id].config, Guest) for id in branch.nodes)
        return has_guest and self._is_explicit and any(map(branch.must_accompany, round.messages))

    def _is_hosted(self, branch: Branch) -> bool:
        return not self._hosts.islands.hosted.isdisjoint(branch.nodes)

    def _ask_host(self) -> None:
        """Review the rounds again if Node-RED's runtime is idle. Otherwise the next review asks."""
        activity, queue = self._components.activity, self._components.queue

        async def ask() -> None:
            progress = activity.begun, queue.handled
            try:
                is_idle = await self._hosts.is_host_idle()
            finally:
                self._is_asking_host = False
            if is_idle and progress == (activity.begun, queue.handled):
                self._review(is_host_idle=True)

        if not self._is_asking_host:
            self._is_asking_host = True
            activity.spawn(ask(), owner=self._node)

    def _awaited(self) -> str:
        """Return the labels of the inputs that the oldest round lacks."""
        oldest = next(iter(self._rounds), None)
        missing = {} if oldest is None else oldest.missing
        return ", ".join(f'"{self._ctx.label_of(branch.last)}"' for branch in missing)

    # the end of a round

    def _finish(self, round: Round, failed: str) -> None:
        if failed:
            self._skip(round, failed)
        else:
            self._run(round)

    def _run(self, round: Round) -> None:
        config = self._node.plan.config
        event_ids = [msg.get("_msgid") for branch, msg in round.messages.items() if branch.listens]
        msgs = self._end(round)
        if len(msgs) == 1 or (config is not None and config.combines_inputs()):
            for msg in msgs:
                self._deliver(msg)
            return
        groups = [msgs] if self._merges_all else group_by_properties(round.messages.values())
        input_order = {id(msg): position for position, msg in enumerate(msgs)}
        for group in groups:
            merged = merge_messages(sorted(group, key=lambda msg: input_order[id(msg)]))
            del merged[SENDER]
            if event_ids:  # replies and later steps recognize the event by its ID
                merged["_msgid"] = event_ids[0]
            self._deliver(merged)

    def _skip(self, round: Round, failed: str) -> None:
        msgs, label = self._end(round), self._ctx.label_of(failed)
        self._ctx.status("grey", "ring", "not run: an earlier node failed")
        self._ctx.log(f'This step did not run, because "{label}" failed.', msg=msgs[0])

    def _end(self, round: Round) -> list[Message]:
        """Forget a round, and return its messages in the order of the node's inputs."""
        self._rounds.remove(round)
        for msg in round.messages.values():
            self._drop_custody(msg)
        status = self._components.reports.statuses.get(self._node.id)
        if not self._rounds and status is not None and status is self._status:
            self._ctx.status()
        return [round.messages[branch] for branch in self._branches if branch in round.messages]

    def _deliver(self, msg: Message) -> None:
        if not self._node.knows_senders:
            msg.pop(SENDER, None)
        self._resumed.deliver(msg)

    def _drop_custody(self, msg: Message) -> None:
        key = self._custody_keys.pop(id(msg), None)
        if key is not None:
            self._components.custody.drop(key)

    def _show(self, text: str) -> None:
        statuses = self._components.reports.statuses
        if self._node.id not in statuses or statuses[self._node.id].text != text:
            self._ctx.status("yellow", "ring", text)
            self._status = statuses[self._node.id]


def _sends_once(upstream: Upstream, id: str) -> bool:
    node = upstream[id]
    return node.waits or (node.config is not None and node.config.combines_inputs())


def _has_one_branch(plan: Plan, id: str) -> bool:
    """Return whether no wires merge before a node, which spares most steps the full analysis."""
    chain = {id}
    while len(senders := plan.senders.get(id, [])) == 1 and senders[0] not in chain:
        id = senders[0]
        chain.add(id)
    return len(senders) < 2
