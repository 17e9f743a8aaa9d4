"""`NodeContext`: the ``ctx`` through which a node sends, logs, sets timers and keeps state.

It also answers a node's queries about the run, such as which nodes are upstream or still working.
"""

from collections.abc import (
    Awaitable,
    Callable,
    Collection,
    Coroutine,
    Hashable,
    Iterable,
    Mapping,
    MutableMapping,
)
from functools import partial
from itertools import count
from typing import Any, TypeVar, cast

from vgd_kernel.engine.delivery.backpressure import Hold
from vgd_kernel.engine.delivery.emit import Emit, make_emit
from vgd_kernel.engine.delivery.lineage import handling
from vgd_kernel.engine.delivery.links import Answer, catches_may_return
from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.execution import diagnosis
from vgd_kernel.engine.execution.diagnosis import follows_untaken_branch
from vgd_kernel.engine.execution.graph_steps import GraphSteps
from vgd_kernel.engine.execution.intake import explain_gate
from vgd_kernel.engine.execution.run_components import Closer, RunComponents
from vgd_kernel.engine.execution.sandbox_guard import guard_for
from vgd_kernel.engine.execution.shared_state import CooperationMixin, OpenQuestions, SharedRunState
from vgd_kernel.engine.execution.step_inputs import is_step
from vgd_kernel.engine.execution.upstream import batch_of, is_in_batch, is_working, upstream_of
from vgd_kernel.engine.planning.compile import NodePlan
from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.engine.scheduling.timers import QueuedCall
from vgd_kernel.model.catalog.traits import declares
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.context import ContextStore, Scope, Send, Timer
from vgd_kernel.model.document.wiring import reachable
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.message import READ_FROM, Message, clone, clone_value
from vgd_kernel.model.node import Node
from vgd_kernel.model.registry import entry_name
from vgd_kernel.toolkit.distribution.placement import placement_of
from vgd_kernel.toolkit.llm.questions import AnswerHandler, Question
from vgd_kernel.toolkit.llm.streaming import Pieces
from vgd_kernel.toolkit.runtime.buffering import Deliveries, Release, message_in
from vgd_kernel.toolkit.runtime.platform_context import (
    Batch,
    InNotebook,
    StartsAtOnce,
    StreamObserver,
    UpstreamNode,
)
from vgd_kernel.toolkit.runtime.service_lookup import OptionalServices
from vgd_kernel.toolkit.security.confinement import TRUSTED
from vgd_kernel.toolkit.security.confinement_rules import is_allowed
from vgd_kernel.toolkit.security.guard import Guard
from vgd_kernel.toolkit.telemetry.events import (
    DebugMessage,
    Displayed,
    LogLevel,
    StatusFill,
    StatusShape,
)
from vgd_kernel.toolkit.telemetry.faults import Fault

ServiceT = TypeVar("ServiceT")


def _drop(msg: Message) -> None:
    """Discard a message of a node without outputs."""


class NodeContext(CooperationMixin):
    """One node's access to the run; `vgd_kernel.model.context.Context` documents each method."""

    __slots__ = (
        "__weakref__", "_components", "_emit", "_node", "flow_id", "id", "name", "new_id",
        "node_type", "now", "outputs", "random", "run_name", "send", "time",
    )  # fmt: skip

    def __init__(self, components: RunComponents, node: RunningNode) -> None:
        self._components = components
        self._node = node
        self.id = node.id
        self.node_type = node.type
        self.name, self.run_name = node.name, components.run_name
        self.flow_id = node.plan.container
        self.outputs: tuple[Send, ...] = tuple(port.send for port in node.ports)
        if node.part_ids is not None and node.part_ids.is_stream:
            self.outputs = tuple(map(node.part_ids.sending, self.outputs, count()))
        if node.plan.builtin_type in ("batch", "delay", "sort", "trigger"):
            self.outputs = tuple(partial(self._send_current, send) for send in self.outputs)
        if node.retrier is not None:
            self.outputs = tuple(partial(self._send_admitted, send) for send in self.outputs)
        self.send: Send = self.outputs[0] if self.outputs else _drop
        self._emit: Emit | None = None
        self.now, self.time = components.clock.now, components.clock.time
        self.random, self.new_id = components.rng.random, components.new_id

    def _send_current(self, send: Send, msg: Message) -> None:
        if self._node.refresh is not None:
            self._node.refresh((msg,))
        send(msg)

    def _send_admitted(self, send: Send, msg: Message) -> None:
        if self._node.retrier is None or self._node.retrier.admit(msg):
            send(msg)

    def _emit_switched(self, emit: Emit, result: Any, *, clone_first: bool = False) -> None:
        forks = self._node.plan.forks  # a deploy can change them while the node runs
        if forks is not None and isinstance(result, list):
            result = forks.switched(self.id, result)
        emit(result, clone_first=clone_first)

    def _emit_admitted(self, emit: Emit, result: Any, *, clone_first: bool = False) -> None:
        retrier = self._node.retrier
        msg = result if isinstance(result, dict) else {}
        if result is None or retrier is None or retrier.admit(msg):
            emit(result, clone_first=clone_first)

    @property
    def refresh(self) -> Callable[[Iterable[Message]], None] | None:
        return self._node.refresh

    @property
    def commons(self) -> SharedRunState:
        return self._components.shared_state

    @property
    def emit(self) -> Emit:
        """The function that sends Node-RED's return shapes; created on first use."""
        if self._emit is None:
            self._emit = make_emit(self._node.ports, self._components.new_id, self.error)
            if (part_ids := self._node.part_ids) is not None:
                self._emit = part_ids.emitting(self._emit, lambda: [*map(bool, self.wire_counts)])
            if self._node.type == "switch":
                self._emit = partial(self._emit_switched, self._emit)
            if self._node.retrier is not None:
                self._emit = partial(self._emit_admitted, self._emit)
        return self._emit

    def send_all(self, msgs: Iterable[Message]) -> None:
        if self._node.ports:
            if self._node.part_ids is not None:
                msgs = self._node.part_ids.numbering(msgs)
            self._components.send_all(self._node, iter(msgs))

    def done(self, msg: Message) -> None:
        if self._node.retrier is not None and not self._node.retrier.complete(msg):
            return
        reports = self._components.reports
        if reports.completed is not None:
            reports.completed(self._node, msg, None)
        completes = reports.routing.completes
        if completes and self.id in completes:
            reports.routing.complete(self._node, msg)

    def done_all(self, msgs: Iterable[Message]) -> None:
        reports = self._components.reports
        if reports.completed is not None or self.id in reports.routing.completes:
            for msg in msgs:
                self.done(msg)

    def error(self, error: str | BaseException, msg: Message | None = None) -> None:
        self._components.reports.error(self._node, error, msg)

    def log(self, text: str, *, level: LogLevel = "info", msg: Message | None = None) -> None:
        self._components.reports.log(self._node, level, text, msg)

    def status(
        self,
        fill: StatusFill = "",
        shape: StatusShape = "",
        text: str = "",
        *,
        details: Mapping[str, Any] | None = None,
    ) -> None:
        """Show a status beside the node; without arguments clear it."""
        self._components.reports.status(self._node, fill, shape, text, details or {})

    def debug(self, msg: Message, value: Any, property: str) -> None:
        """Show a message in the debug panel; costs nothing without an observer."""
        reports = self._components.reports
        if reports.shows_debug:
            copied = clone(msg)
            copied.pop(READ_FROM, None)
            shown = copied if value is msg else clone_value(value)
            time_s = self._components.clock.time()
            reports.publish(DebugMessage(self.id, self.name, copied, shown, property, time_s))

    def display(self, bundle: dict[str, Any]) -> None:
        """Show a Jupyter MIME bundle beside the node and in the notebook."""
        self._components.reports.publish(Displayed(self.id, bundle, self._components.clock.time()))

    @property
    def has_time_limit(self) -> bool:
        return self._components.has_time_limit and self.batch is None  # a batch has its own

    @property
    def run_id(self) -> str:
        return self._components.run_id

    @property
    def completion_heard(self) -> bool:
        reports = self._components.reports
        return reports.completed is not None or self.id in reports.routing.completes

    @property
    def status_heard(self) -> bool:
        return self._components.reports.routing.hears_status(self._node)

    @property
    def may_defer(self) -> bool:
        """Whether no hook, checkpoint, listener, tap or receiver needs a computed payload."""
        return self._reaches_only(self._takes_deferred) and not any(self._node.plan.dead_ends)

    @property
    def may_defer_to_cluster(self) -> bool:
        """Like `may_defer`, but a receiver may also work on the parts of a table."""

        def is_suitable(receiver: NodePlan) -> bool:
            traits = receiver.traits
            takes_parts = declares(type(traits), "works_on_parts") and traits.works_on_parts()
            return (takes_parts and not receiver.loop) or self._takes_deferred(receiver)

        return self._reaches_only(is_suitable) and not any(self._node.plan.dead_ends)

    @property
    def may_share_tables(self) -> bool:
        """Whether a table reaches only table nodes, even if one of them fails."""

        def keeps_table_private(receiver: NodePlan) -> bool:
            if builtin_type(receiver.config) == "junction":  # as at the end of a partial run
                return not any(receiver.wires)
            traits = receiver.traits
            is_copying = declares(type(traits), "copies_table") and traits.copies_table()
            return is_copying or self._takes_deferred(receiver)

        return not self.failures_are_read and self._reaches_only(keeps_table_private)

    def _takes_deferred(self, receiver: NodePlan) -> bool:
        traits = receiver.traits
        if receiver.loop:  # it keeps the table for all items
            return False
        return declares(type(traits), "takes_deferred") and traits.takes_deferred(self.id)

    def _reaches_only(self, is_suitable: Callable[[NodePlan], bool]) -> bool:
        """Return whether only suitable receivers get a payload that is sent now."""
        components, plan = self._components, self._node.plan
        completes = components.reports.routing.completes
        if components.hooks_need_payloads() or components.custody.is_on or self.id in completes:
            return False
        if plan.settings.retries and any(plan.wires):
            return False  # the table must fail during this node's attempt, if it does
        for node in (components.nodes.get(id) for port in plan.wires for id in port):
            if node is None or node.id in completes or node.plan.settings.wait:
                return False
            if not is_suitable(node.plan):
                return False
            if not all(getattr(tap, "takes_deferred", False) for tap in node.taps):
                return False
        return True

    @property
    def failures_are_read(self) -> bool:
        """Return whether the run has catch nodes or a dead-letter queue."""
        return self._components.reports.routing.has_catches or self._components.custody.is_available

    @property
    def wire_counts(self) -> tuple[int, ...]:
        return tuple([len(port.inboxes) for port in self._node.ports])

    def upstream(self) -> dict[str, UpstreamNode]:
        return upstream_of(self._components, self.id)

    def downstream(self) -> list[Node]:
        plan = self._components.plan
        return plan.configs_after(self.id) if self.id in plan.nodes else []

    def same_type(self) -> dict[str, tuple[Mapping[str, Any], Node | None]]:
        plan, type = self._components.plan, self._node.plan.type
        return {
            id: (entry, plan.nodes[id].config if id in plan.nodes else None)
            for id, entry in plan.flow.nodes.items()
            if entry["type"] == type
        }

    def merging_nodes(self) -> dict[str, Node]:
        plan = self._components.plan
        return plan.configs_merging_with(self.id) if self.id in plan.nodes else {}

    def is_working(self, nodes: Collection[str]) -> bool:
        """Return whether some nodes may still send without a new event."""
        return is_working(self._components, nodes)

    async def run_batch(self, batch: Batch) -> BaseException | None:
        return await self._components.run_batch(self.id, batch)

    @property
    def is_in_batch(self) -> bool:
        return is_in_batch(self._components, self.id)

    def batch_of(self, msg: Message) -> Hashable:
        return batch_of(self._components, self.id, msg)

    @property
    def components(self) -> RunComponents:
        """The parts of the run, for `vgd_kernel.engine.loops`."""
        return self._components

    @property
    def feeds_markdown(self) -> bool:
        return self.id in self._components.plan.markdown_sources

    @property
    def is_batch_step(self) -> bool:
        return self._components.plan.is_batch_step(self.id)

    @property
    def awaits_batch(self) -> bool:
        return self.batch is None and self._components.plan.serves_only_batches(self.id)

    @property
    def batch(self) -> Batch | None:
        return self._components.batches.get(self.id)

    @property
    def is_in_notebook(self) -> bool:
        return InNotebook in self._components.services

    def is_outcome_awaited(self, msg: Message) -> bool:
        from vgd_kernel.engine.execution import awaited  # only during an outage

        return awaited.is_outcome_awaited(self._components, self._node, msg)

    def on_any_error(self, call: Callable[[str, Message | None], None]) -> None:
        def hear(failed: str, author: str, error: object, msg: Message | None, _: bool) -> None:
            call(author, msg)

        self._components.reports.on_error.append(hear)
        self.on_close(lambda: self._components.reports.on_error.remove(hear))

    @property
    def label(self) -> str:
        return self._node.display_name

    @property
    def senders(self) -> list[tuple[str, str]]:
        """Return id and name of the sender of each wire into this node."""
        return list(self._components.plan.inputs.get(self.id, ()))

    @property
    def only_receiver(self) -> Callable[[Message], Any] | None:
        """The target at the end of output 0's only wire; None if it cannot be called directly."""
        ports, part_ids = self._node.ports, self._node.part_ids
        if part_ids is not None and self._components.custody.has_stable_ids:
            return None  # what it sends must be numbered
        if self._node.retrier is not None:
            return None  # a failed attempt must not send
        if not ports or len(ports[0].inboxes) != 1 or ports[0].is_observed:
            return None
        return ports[0].inboxes[0].target

    def count_sent(self, port: int, more: int) -> None:
        """Count messages that went to the only receiver without the engine."""
        self._node.ports[port].add(more)

    def behind(self, handler: Callable[[Message], Any]) -> int | None:
        return self._components.queue.behind()

    def following(self, handler: Callable[[Message], Any], most: int) -> list[Message]:
        """Dequeue the consecutive messages that come next for this node."""
        return self._components.queue.take_next(handler, most)

    def upcoming(self, handler: Callable[[Message], Any], most: int) -> list[Message]:
        """Return messages for this node among the next that are queued."""
        return self._components.queue.upcoming(handler, most)

    @property
    def order_is_seen(self) -> bool:
        """Return whether others could notice that this node handles a message early."""
        return self.id not in self._components.order.free

    def source_id(self) -> str:
        """Return an ID for a message that this node originates."""
        return self._components.source_id(self._node)

    def soon(self, call: Callable[..., None], *args: Any) -> None:
        """Call when what is queued now has been handled."""
        self._components.fire(self._node).deliver(QueuedCall(call, args))

    def next(self, call: Callable[..., None], *args: Any) -> None:
        """Call before anything else that is queued is handled."""
        self._components.queue.queue_first(
            self._components.fire(self._node).target, QueuedCall(call, args)
        )

    def after(self, delay_s: float, call: Callable[..., None], *args: Any) -> Timer:
        """Call later on the loop, once."""
        return self._components.timers.after(self._components.fire(self._node), delay_s, call, args)

    def after_start(self, delay_s: float, call: Callable[..., None], *args: Any) -> None:
        delay_s = 0.0 if StartsAtOnce in self._components.services else delay_s
        self._components.when_started(self._node, partial(self.after, delay_s, call, *args))

    def every(self, interval_s: float, call: Callable[..., None], *args: Any) -> Timer:
        """Call repeatedly on the loop, starting after one interval."""
        return self._components.timers.every(
            self._components.fire(self._node), interval_s, call, args
        )

    def at(self, when: Callable[[float], float], call: Callable[..., None]) -> Timer:
        """Call at wall-clock times."""
        return self._components.timers.at(self._components.fire(self._node), when, call)

    def spawn(self, work: Coroutine[Any, Any, None], *, source: bool = False) -> None:
        """Run a coroutine in a task, and report its exception as an error of the node."""
        if self._components.activity.closed:
            work.close()
            return
        if self._node.target is None:
            self.commons.readiness.observe_task(self._node)
        guarded = self._guard(work, is_background=source or self._node.target is None)
        task = self._components.activity.spawn(guarded, owner=self._node, source=source)
        if task is not None:  # a task that is cancelled before its first step leaves its work open
            task.add_done_callback(lambda task: work.close())
            custody = self._components.custody
            if custody.is_on and not source:
                _, msg = self._components.queue.current() or (None, None)
                if isinstance(msg, dict) and not custody.was_held(msg):
                    task.add_done_callback(partial(custody.drop_after, custody.take(self.id, msg)))

    @property
    def deliveries(self) -> Deliveries:
        """The tracker of messages from sources that expect acknowledgements."""
        return self._components.custody

    def hold(self, msg: Message) -> Release | None:
        """Keep a message pending until the result is called; None if nothing is tracked."""
        custody = self._components.custody
        return custody.hold(self.id, msg) if custody.is_on else None

    def at_run_end(self, call: Callable[[], Awaitable[None] | None]) -> None:
        """Call something when the run has stopped, even if this node is closed earlier."""
        self._components.run_closers.append((self._node, call))

    def watch_backlog(self, backlog: Callable[[], Collection[Message]]) -> None:
        """Count the messages in the node's own input queue as pending."""
        self._components.custody.watch(self.id, backlog)

    async def _guard(self, work: Awaitable[None], *, is_background: bool) -> None:
        try:
            await work
        except (Exception, SystemExit) as error:  # noqa: BLE001 - the boundary of a node
            if is_background:
                self.commons.readiness.observe_crash(self._node, error_text(error))
            self.error(error)

    def on_close(self, call: Closer) -> None:
        """Call at stop, in reverse order of registration."""
        self._components.closers.append((self._node, call))

    def watch_inputs(self, missing: Callable[[], str]) -> None:
        """Register a function that names the input that the node still waits for."""
        watched = self._components.shared_state.missing_inputs
        watched[self.id] = missing
        self.on_close(partial(watched.__delitem__, self.id))

    @property
    def keeps_state(self) -> bool:
        return self.commons.persister is not None

    @property
    def may_lack_inputs(self) -> bool:
        """Whether a branch to this node was not taken, or a later run may bring its inputs."""
        return self.keeps_state or follows_untaken_branch(self._components, self.id)

    @property
    def has_room(self) -> bool:
        components = self._components
        if components.limits.has_room(self.flow_id) and not components.backpressure.holds:
            return True
        return components.backpressure.gate(self._node).admit()

    async def room(self) -> None:
        """Wait until the flow can take more messages from this node."""
        await self._components.backpressure.room(self._node)

    def on_room(self, call: Callable[[bool], None]) -> None:
        """Call with False when this node must pause, with True when it may send again."""
        self.on_close(self._components.backpressure.gate(self._node).listen(call))

    def explain_no_room(self) -> str:
        return explain_gate(self._components, self._components.backpressure.gate(self._node))

    def press(self, cause: str = "") -> Callable[[], None]:
        """Pause the sources that lead to this node until the returned function is called."""
        return self._components.backpressure.place(Hold(self._node, cause))

    def explain_backlog(self, cause: str) -> None:
        self._components.backpressure.backlog_causes[self.id] = cause

    def report_stall(self, cause: str) -> Callable[[], None]:
        return self._components.backpressure.place(Hold(self._node, cause, pauses_sources=False))

    @property
    def resources(self) -> Mapping[str, float]:
        placement = placement_of(self._node.plan.entry)
        return {} if placement is None else placement.resources

    def env(self, name: str) -> Any:
        """Return an environment value, or UNDEFINED."""
        return self._components.environment_of(self.id).get(self._node.plan.entry, name)

    def env_names(self) -> Iterable[str]:
        """Return the names of the environment values of all levels."""
        return self._components.environment_of(self.id).names(self._node.plan.entry)

    @property
    def process_environment(self) -> Mapping[str, str]:
        """Return the variables of the process alone."""
        return self._components.plan.environment.process

    @property
    def state(self) -> MutableMapping[str, Any]:
        """Values of this node that survive a restart."""
        return self._components.contexts.state(self.id)

    def keep(self, held: Callable[[], Iterable[Any]]) -> list[Any]:
        """Register the node's held items for persistence; return those saved earlier."""
        config = self._node.plan.config
        mode = f"{self.node_type}/{config.holding_mode() if config is not None else ''}"
        saved = self._components.contexts.hold(self.id, held, mode)
        is_delay_step = self._node.plan.builtin_type == "delay" and self.is_graph_step
        if is_delay_step and not self._components.plan.senders.get(self.id):
            # These steps were unfinished, so their threads deliver the messages again.
            return [piece for piece in saved if message_in(piece) is None]
        return saved

    def context(self, scope: Scope) -> ContextStore:
        owner = self._components if scope == "node" else self._components.outer or self._components
        return owner.contexts.store(scope, self.id, self.flow_id)

    def config_node(self, id: str) -> Any:
        """Return the started config node (its frozen config), None when there is none."""
        node = self._components.nodes.get(id)
        config = node.plan.config if node is not None and node.target is not None else None
        return config if config is not None and config.spec.config else None

    def link(self, target: Any, *, by_name: bool = False) -> Send:
        """Return a function that delivers a message to a link in node."""
        node = self._components.links.find(target, self.flow_id, by_name=by_name)
        node.note_sender(self.id)
        return node.receive

    def on_link_return(self, call: Answer) -> None:
        """Set the handler for messages that return from this node's link calls."""
        self._components.links.register(self.id, call)

    def link_return(self, caller: str, call: str, msg: Message) -> bool:
        return self._components.links.give_back(caller, call, msg)

    def on_uncaught(self, call: Callable[[str, Message], None]) -> None:
        """Subscribe to the run's errors that no catch node handled."""
        self._components.reports.uncaught.append(call)
        self.on_close(lambda: self._components.reports.uncaught.remove(call))

    def report_no_match(self, msg: Message) -> None:
        self._components.message_ends.unmatched(self._node, msg)

    def on_request_end(self, msg: Message, call: Callable[[Message, str], None]) -> None:
        ends = self._components.message_ends
        if ends.may_end(self.id, is_request=True):
            ends.follow(msg["_msgid"], self.id, partial(call, dict(msg)))

    def on_unanswered(self, call: Callable[[str, Message], None]) -> None:
        """Subscribe to the run's errors after which a link call can no longer return."""

        def on_caught(text: str, msg: Message) -> None:
            if not catches_may_return(self._components.plan):
                call(text, msg)

        self.on_uncaught(call)
        self._components.reports.caught.append(on_caught)
        self.on_close(lambda: self._components.reports.caught.remove(on_caught))

    def label_of(self, node: str) -> str:
        plan = self._components.plan
        if node in plan.nodes:
            return plan.nodes[node].label
        return entry_name(plan.document.entry(node)) if node in plan.document else node

    def receivers(self, node: str) -> list[tuple[str, Node | None]]:
        plans = self._components.plan.nodes
        return [(id, plans[id].config) for wires in plans[node].wires for id in wires]

    def handled(self, *, is_on_loop: bool) -> Message | None:
        return (
            self._components.reports.handled()
            if is_on_loop
            else (handling.get() or (None, None))[1]
        )

    def count(self, amounts: Mapping[str, float]) -> None:
        self._components.reports.count(self._node, amounts)

    def service(self, protocol: type[ServiceT]) -> ServiceT:
        if protocol is Guard:
            guard, config = (
                guard_for(self._components.services, self.run_name),
                self._node.plan.config,
            )
            is_exempt = guard.is_active and config is not None and is_allowed(config, guard.policy)
            return cast("ServiceT", guard.under(TRUSTED) if is_exempt else guard)
        services = self._components.services
        service: ServiceT | None = services.get(protocol)
        if service is None and OptionalServices in services:
            service = services[OptionalServices].get(protocol)
        if service is None:
            names = ", ".join(sorted(known.__name__ for known in services)) or "none"
            raise PlatformError(
                f"{self._node} requires the service {protocol.__name__}, but this run provides "
                f"{names}. Start the flow with vgd_kernel.app, or pass the service in "
                "RunOptions(services=...)."
            )
        return service

    def graph_steps(self) -> GraphSteps:
        return GraphSteps(self._components, self.id)

    @property
    def is_graph_step(self) -> bool:
        return is_step(self._components.plan, self.id)

    def name_call(self, msg: Message, name: str) -> None:
        if self._node.on_alias is not None:
            self._node.on_alias(msg, name)

    def act_for(self, name: str | None) -> None:
        self._components.step_inputs.acting_for = name

    @property
    def is_in_loop(self) -> bool:
        """Whether wires or the edges of graphs lead from this node back to it."""
        plan = self._components.plan
        edges = {id: shape.targets(id) for shape in plan.flow.graphs.values() for id in shape.edges}

        def following(id: str) -> list[str]:
            ports = plan.nodes[id].wires if id in plan.nodes else ()
            return [*edges.get(id, ()), *(target for port in ports for target in port)]

        return self.id in reachable(following(self.id), following)

    async def checkpoint(self) -> None:
        """Save all state together with the pending messages, if the run tracks those."""
        custody = self._components.custody
        if custody.is_on and custody.save is not None:
            await custody.save()

    # `vgd_kernel.toolkit.runtime.platform_context.ObserverContext`

    def configs(self) -> Mapping[str, Node]:
        plans = {id: node.plan.config for id, node in self._components.nodes.items()}
        return {id: config for id, config in plans.items() if config is not None}

    def failure(self, node: str) -> str:
        """Return why a node did not start; empty when it did."""
        return " ".join(map(str, self.commons.left_out.get(node, ())))

    def obstacle(self, is_end: diagnosis.IsEnd) -> Fault | None:
        """Return a left-out node that keeps this node's messages from arriving."""
        return diagnosis.obstacle(self._components, self.id, is_end)

    def offered(self, name: str) -> Mapping[str, Callable[..., Any]]:
        """Return the endpoints with a name, by the ID of the node that publishes each."""
        offers = self.commons.offers
        return {id: own[name].answer for id, own in offers.items() if name in own}

    def observe_streams(self, msgid: str, observer: StreamObserver) -> Callable[[], None]:
        """Set the stream observer of a message; return a function that removes it."""
        stream_observers = self._components.stream_observers
        stream_observers[msgid] = observer

        def forget() -> None:
            stream_observers.pop(msgid, None)

        return forget

    def people(
        self, go_on: AnswerHandler, *, on_change: Callable[[int], None] | None = None
    ) -> OpenQuestions:
        """Return the node's questions; after an answer, it handles the question's message."""

        async def resume(question: Question, answer: Any) -> None:
            handling.set((self._node, question.msg))
            await go_on(question, answer)

        return super().people(resume, on_change=on_change)

    def pieces(self, msg: Message, *, send: bool = True) -> Pieces:
        """Start streaming a response, and notify the message's observer of its start and end."""
        pieces = super().pieces(msg, send=send)
        observer = self._components.stream_observers.get(str(msg.get("_msgid", "")))
        if observer is not None:
            observer.began(self.id, msg)
            pieces.on_end = partial(observer.ended, self.id)
        return pieces
