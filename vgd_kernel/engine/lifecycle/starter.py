"""Starts and stops the individual nodes of a run, and connects their handlers to the queue.

It also finds the node that owns a queued handler, and handles a subflow's status output.
"""

from collections import ChainMap
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import replace
from functools import partial
from typing import Any

from vgd_kernel.engine.debugging.interception import Interception
from vgd_kernel.engine.delivery.part_ids import PartIds
from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.execution.handler_wrappers import (
    asynchronous,
    completing,
    ignore,
    in_turns,
    is_asynchronous,
    owned,
    pipelined,
    tapped,
)
from vgd_kernel.engine.execution.hosts import Hosts
from vgd_kernel.engine.execution.message_ends import MessageEnds
from vgd_kernel.engine.execution.node_context import NodeContext
from vgd_kernel.engine.execution.retries import Retries
from vgd_kernel.engine.execution.run_components import RunComponents
from vgd_kernel.engine.execution.upstream import batch_of
from vgd_kernel.engine.execution.waiting import WaitingStep
from vgd_kernel.engine.lifecycle.python_environment import check_outsider
from vgd_kernel.engine.lifecycle.shutdown import close_some
from vgd_kernel.engine.planning.address_variables import literal_variables, undefined_device_names
from vgd_kernel.engine.planning.compile import flow_policy
from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.engine.scheduling.ports import Inbox, Target
from vgd_kernel.engine.scheduling.sampling import Samples
from vgd_kernel.engine.scheduling.scheduler import CHUNK, Scheduler
from vgd_kernel.engine.scheduling.streams import MessageStream
from vgd_kernel.engine.scheduling.timers import run_timer
from vgd_kernel.engine.scheduling.watchdog import Interrupted, Watch, is_node_error
from vgd_kernel.model.checks.step_settings import refused_setting, waiting_graph_steps
from vgd_kernel.model.context import Context
from vgd_kernel.model.document.expand import STATUS_TYPE
from vgd_kernel.model.errors import (
    NodeConfigError,
    NodeTimeoutError,
    Problem,
    QueueFullError,
    start_problem,
)
from vgd_kernel.model.message import SENDER, UNDEFINED, Message
from vgd_kernel.model.registry import Registry
from vgd_kernel.toolkit.js.inspection import inspect
from vgd_kernel.toolkit.python.environment import Installation, python_sources
from vgd_kernel.toolkit.python.libraries import need_libraries
from vgd_kernel.toolkit.runtime.batch_handler import Pipeline
from vgd_kernel.toolkit.security.confinement import TRUSTED, Policy
from vgd_kernel.toolkit.security.confinement_rules import check_allowed
from vgd_kernel.toolkit.telemetry.events import status_arguments

MAX_UNSHARED = 2
"""With more wires than this, several receivers may share one clone."""

_FIELDS = ("fill", "shape", "text")
MAX_STATUS_CHARS = 32
"""Node-RED's limit on the length of a value that is shown as a status."""


class _LazyStart:
    """A placeholder target that starts its node when the first message arrives."""

    __slots__ = ("_starter", "node")

    def __init__(self, starter: Starter, node: RunningNode) -> None:
        self._starter = starter
        self.node = node

    def __call__(self, item: Any) -> None:
        self._starter.start_late(self.node)
        if self.node.part_ids is not None:
            self.node.part_ids.begin(item)
        (self.node.target or ignore)(item)  # the outer wrappers have already seen the message


class Starter:
    """Starts, binds and stops the nodes of one run.

    Attributes:
        left_out: The problems of each node that did not start, by ID.
        hooked: Hooks or the tracer intercept messages.
        on_connected: Called with each node that is about to start, and when it gets its ports.
        hosts: Runs the nodes that belong to another runtime.
    """

    def __init__(self, watch: Watch, max_queued: int) -> None:
        """Call `attach` before use."""
        self._watch = watch
        self.on_canceled: Callable[[], None] = lambda: None
        self._max_queued = max_queued
        self._owners: dict[int, RunningNode] = {}
        self._former: dict[RunningNode, Target] = {}
        self.left_out: dict[str, tuple[Problem, ...]] = {}
        self.hooked = False
        self.installation: Installation | None = None
        self.on_connected: list[Callable[[RunningNode], None]] = []
        self._fanning: set[RunningNode] = set()
        self._waiting: dict[RunningNode, WaitingStep] = {}
        watch.may_last = self._always_returns

    def attach(
        self,
        components: RunComponents,
        scheduler: Scheduler,
        interception: Interception,
        registry: Registry,
    ) -> None:
        """Connect the starter to the parts of the run, which are created after it."""
        components.shared_state.left_out = self.left_out
        components.shared_state.readiness = components.reports.readiness
        components.custody.on_stable_ids = self._bind_part_makers
        self._interception = interception
        self._components = components
        self._scheduler = scheduler
        self.hosts = Hosts(components, registry, lambda: self.hooked, self._python_target)
        components.message_ends = MessageEnds(components, lambda: self.hosts.islands.hosted)
        self._services: Any = components.services
        self._policy_basis: object = None
        self._policy = TRUSTED

    def _take_policy(self) -> None:
        """Publish the current plan's policy to nodes; a patched plan keeps the previous one."""
        components = self._components
        if self._policy_basis is not components.plan.environment:
            self._policy_basis = components.plan.environment
            platform = self._services.get(Policy, TRUSTED)
            self._policy = flow_policy(components.plan, platform)
            with_policy = ChainMap[type, Any]({Policy: self._policy}, self._services)
            components.services = self._services if self._policy is platform else with_policy
            if self.installation is not None:
                components.services = with_policy.new_child({Installation: self.installation})

    def use(self, installation: Installation | None) -> None:
        """Give the nodes that start from now on a Python environment, and release the last one."""
        if self.installation is not None:
            self.installation.release()
        self.installation, self._policy_basis = installation, None

    def failures(self) -> dict[str, tuple[Problem, ...]]:
        """Return the problems of the nodes that did not start, on either engine, by ID."""
        return self.left_out | self.hosts.problems()

    def owner(self, target: Target) -> RunningNode | None:
        return target.node if isinstance(target, _LazyStart) else self._owners.get(id(target))

    def _always_returns(self, target: Target) -> bool:
        node = self.owner(target)
        return node is not None and node.plan.traits.always_returns

    def samples(self, target: Target) -> Samples | None:
        node = self.owner(target)
        return None if node is None else node.measured()

    def start(self, nodes: Iterable[RunningNode]) -> None:
        """Start nodes, in order; those that raise are left out and reported."""
        self._take_policy()
        in_order = tuple(nodes)
        self.hosts.place(in_order)
        lazy_configs: dict[int, bool] = {}
        for node in in_order:
            self._warn_of_variables(node)
            if self._starts_lazily(node, lazy_configs):
                node.target = _LazyStart(self, node)
                for call in self.on_connected:
                    call(node)
            else:
                self.connect(node)
        # The watchdog reads this iterator to learn whether the loop advances.
        starting = iter(in_order)
        self._components.reports.started = False
        self._watch.begin(starting)
        for node in starting:
            if node.target is None:
                try:
                    self._begin(node)
                except Interrupted as error:
                    problem = _not_started(node, self._user_error(node, error))
                    self._leave_out(node, (problem,))
            self.bind(node)
        self._components.reports.started = True
        self._watch.end()
        self.hosts.changed()

    def _warn_of_variables(self, node: RunningNode) -> None:
        plan, entry = self._components.plan, node.plan.entry
        if entry is plan.flow.nodes.get(node.id) or node.plan.loop:  # most nodes have no variables
            return
        look_up = partial(plan.environment.get, entry)
        for warning in (*undefined_device_names(entry), *literal_variables(entry, look_up)):
            NodeContext(self._components, node).log(warning, level="warn")

    def _starts_lazily(self, node: RunningNode, known: dict[int, bool]) -> bool:
        """Return whether a node can start on its first message; ``known`` caches by config."""
        config = node.plan.config
        if config is None or node.id in self.hosts.islands.hosted:
            return False
        if self.installation is not None and self.installation.failure:
            return False
        is_lazy = known.get(id(config))
        if is_lazy is None:
            # a missing library must be reported at the start, not by the first message
            is_lazy = known[id(config)] = not config.spec.modules and config.starts_late()
        return is_lazy and node.id not in self._components.plan.findings

    def start_late(self, node: RunningNode) -> None:
        """Start a node whose first message has arrived.

        Its queued entries stay unchanged and are forwarded by the placeholder, so a burst of
        100,000 messages that starts 1,000 nodes is not scanned 1,000 times.
        """
        if node.target.__class__ is _LazyStart:
            node.target = None
            self.connect(node)
            self._begin(node)
            bound = self._bound(node)
            self._owners[id(bound)] = node
            self._former[node] = node.inbox.retarget(bound)

    def quiet(self) -> None:
        """Forget replaced placeholders, now that the queue is empty."""
        if self._former:
            for former in self._former.values():
                self._owners.pop(id(former), None)
            self._former.clear()

    def _begin(self, node: RunningNode) -> None:
        """Start a node; when it raises it is left out and reported."""
        try:
            self._apply_settings(node)
            node.handler = self._handler(node)
            node.target = self._target(node)
            self._components.reports.readiness.observe_start(
                node, has_handler=node.target is not ignore
            )
        except NodeConfigError as error:
            self._leave_out(node, error.problems)
        except BaseException as error:
            if not is_node_error(error):
                raise
            self._leave_out(node, (_not_started(node, error),))

    def _apply_settings(self, node: RunningNode) -> None:
        """Prepare a node's waiting and retries, if it has them.

        Raises:
            NodeConfigError: The node cannot have them, because it runs in Node-RED's runtime or is
                the step of a graph.
        """
        plan, components = node.plan, self._components
        if node.id in self.hosts.islands.hosted and (plan.settings.wait or plan.settings.retries):
            key = "wait" if plan.settings.wait else "retries"
            cause = "This node runs in Node-RED's runtime, where it can neither wait nor retry"
            action = "Remove the setting. To wait, put it on a change node before this one."
            raise NodeConfigError((refused_setting(plan.entry, key, cause, action),))
        if plan.settings.wait:
            problem = waiting_graph_steps(components.plan.flow).get(node.id)
            if problem:
                raise NodeConfigError((problem,))
        if plan.settings.retries or plan.may_wait:
            node.resumed = resumed = self._scheduler.inbox()
            if plan.settings.retries:
                node.retrier = Retries(components, node, resumed)
            if plan.may_wait:
                self._waiting[node] = WaitingStep(components, node, resumed, self.hosts)

    def connect(self, node: RunningNode) -> None:
        if self._components.custody.is_available:
            node.refuse = self._components.custody.refuse
        node.connect(self._components.nodes, self._scheduler)
        self._share(node)
        if self.hooked:
            self._interception.connect(node)
        self._components.message_ends.connected(node)
        for call in self.on_connected:
            call(node)

    def reshare_clones(self, rewired: Iterable[RunningNode]) -> None:
        """Recompute which receivers share clones; queued messages stop being shared."""
        if self._fanning:
            self._scheduler.clone_shared_messages()
        for node in self._fanning.union(rewired):
            self._share(node)

    def _share(self, node: RunningNode) -> None:
        readers = self._components.readers
        for port, wires in zip(node.ports, node.plan.wires, strict=False):
            if len(wires) > MAX_UNSHARED:
                self._fanning.add(node)
                dead_ends = [False] * (len(port.inboxes) - len(wires))
                port.share([id in readers for id in wires[1:]] + dead_ends)

    def _handler(self, node: RunningNode) -> Target:
        config = node.plan.config
        is_hosted = node.id in self.hosts.islands.hosted
        if not is_hosted:
            self._number_parts(node)
        ctx = NodeContext(self._components, node)
        if node.type == STATUS_TYPE:
            instance = self._components.nodes[node.plan.container]
            return subflow_status(NodeContext(self._components, instance))
        if node.type.startswith("subflow:"):
            ctx.on_close(ctx.status)  # as Node-RED's instances do
        if config is not None and self._policy.confined:
            check_allowed(config, self._policy, ctx.service)
        if config is not None and config.spec.modules:
            need_libraries(config.spec, node.id)
        if self.installation and config is not None and not python_sources(node.plan.entry):
            check_outsider(config, self.installation, ctx)
        if node.plan.loop:
            return partial(self._keep_for_loop, node.id)
        if is_hosted:
            return self.hosts.admit(node, ctx) or ignore
        receive = ctx.send if config is None else config.start(ctx)
        if receive is None:
            return ignore
        if receive is ctx.send and node.ports:
            return node.ports[0].pass_on()  # a pass-through node needs no handler of its own
        return receive

    def _keep_for_loop(self, id: str, msg: Message) -> None:
        """Keep what a step of a loop gets from outside: all of one batch, or a stream's latest."""
        inputs, wire = self._components.loop_inputs, (msg.pop(SENDER, ""), id)
        batch = batch_of(self._components, id, msg)
        if batch is None or wire not in inputs or inputs[wire][0] != batch:
            inputs[wire] = batch, []
        inputs[wire][1].append(msg)

    def _number_parts(self, node: RunningNode) -> None:
        config = node.plan.config
        if config is not None and (parts := config.makes_parts()):
            custody, is_stream = self._components.custody, parts == "stream"
            node.part_ids = PartIds(node.id, custody, self.hosts.matches_ids, is_stream=is_stream)

    def _target(self, node: RunningNode) -> Target:
        """Return a node's handler, wrapped for completion reports and asynchronous execution."""
        receive = node.handler or ignore
        if node.id in self.hosts.islands.hosted and is_asynchronous(receive):
            return asynchronous(node, receive, self._components, None, defers_done=True)
        target = self._wrapped(node, receive)
        if node.resumed is None or target is ignore:
            return target
        if node.retrier is not None:
            target = node.retrier.receiving(target)
        resume = owned(target)
        self._owners.pop(id(node.resumed.target), None)
        self._owners[id(resume)] = node
        node.resumed.bind(resume)
        return self._waiting[node].receiving(target) if node in self._waiting else target

    def _python_target(self, node: RunningNode) -> Target:
        """Start the Python implementation of a core node that also runs in Node.js."""
        assert node.plan.config is not None
        self._number_parts(node)
        receive = node.plan.config.start(NodeContext(self._components, node)) or ignore
        target = self._wrapped(node, receive)
        return node.part_ids.receiving(target) if node.part_ids else target

    def _wrapped(self, node: RunningNode, receive: Target) -> Target:
        if receive is ignore:
            return ignore  # as in Node-RED, a node without a handler never completes
        if node.plan.traits.takes_turns and self._takes_turns(node):
            receive = in_turns(node, receive, self._components, self._max_queued)
        has_listener = node.id in self._components.reports.routing.completes
        done = None
        if (
            (has_listener or node.retrier)
            and not node.plan.traits.defers_done
            and node.type != STATUS_TYPE
        ):
            done = NodeContext(self._components, node).done
        if isinstance(receive, Pipeline):
            return pipelined(node, receive, self._components, done)
        if is_asynchronous(receive):
            return asynchronous(node, receive, self._components, done)
        return receive if done is None else completing(receive, done)

    def _takes_turns(self, node: RunningNode) -> bool:
        return self._scheduler.one_by_one or node.id not in self._components.order.free

    def _leave_out(self, node: RunningNode, problems: tuple[Problem, ...]) -> None:
        problems = tuple(replace(problem, label=node.display_name) for problem in problems)
        self.left_out[node.id] = problems
        for problem in problems:
            self._components.reports.problem(problem)

    def renew(self, node: RunningNode) -> None:
        """Rewrap a running node's handler after its complete nodes have changed."""
        if node.target is not None and node.target.__class__ is not _LazyStart:
            node.target = self._target(node)
            self.bind(node)

    def bind(self, node: RunningNode) -> None:
        """Bind a node's inbox to its taps and its target."""
        bound = self._bound(node)
        self._owners.pop(id(node.inbox.target), None)
        if bound.__class__ is not _LazyStart:
            self._owners[id(bound)] = node
        node.inbox.bind(bound)
        self.hosts.watching_changed()

    def _bind_part_makers(self) -> None:
        self.hosts.watching_changed()
        for node in self._components.nodes.values():
            if node.part_ids is not None and node.target is not None:
                self.bind(node)

    def _bound(self, node: RunningNode) -> Target:
        target = node.target or ignore
        if node.id in self.left_out:
            target = partial(self._components.custody.refuse, node.id)
        elif node.part_ids and node.part_ids.is_stream and self._components.custody.has_stable_ids:
            target = node.part_ids.receiving(target)
        bound = tapped(node.taps, target) if node.taps else target
        if self.hooked:
            bound = self._interception.receiving(node, bound)
        # A node is looked up by its target, so a function that nodes share gets a unique wrapper.
        if self._owners.get(id(bound), node) is not node or bound is ignore:
            bound = owned(bound)
        return bound

    def fire(self, node: RunningNode) -> Inbox:
        if node.fire is None:
            node.fire = self._scheduler.inbox()
            target = owned(run_timer)
            self._owners[id(target)] = node
            node.fire.bind(target)
        return node.fire

    def send_all(self, node: RunningNode, msgs: Iterator[Message]) -> None:
        """Send messages to a node's port 0, creating each lazily; see `streams`."""
        port = node.ports[0]
        if not port.is_plain:
            before = port.sent
            for msg in msgs:
                was_observed = port.is_observed
                port.send(msg)
            if port.sent - before > CHUNK and not was_observed:
                for observer in port.observers:
                    observer.sent((msg,))  # the last of a burst
            return
        new_ids = self._components.new_ids()
        self._scheduler.begin(
            MessageStream(msgs, port, self.fire(node), new_ids, self._scheduler.continue_stream)
        )

    async def stop(self, nodes: Collection[RunningNode]) -> None:
        """Stop some nodes while the others keep running, and drop their queued messages.

        With `Custody`, the messages are saved for their successors instead. As in Node-RED, status
        nodes still get the statuses of nodes that close before them.
        """
        for node in nodes:
            if node.plan.traits.drains:
                self._drain(node)
        for step in self._waiting.values():
            step.interrupt([node.id for node in nodes])
        self._silence([node for node in nodes if not _is_status_node(node)])
        for node in filter(_is_status_node, nodes):
            self._components.closers.append((node, partial(self._silence, (node,))))
        await close_some(self._components, nodes)
        running = self._components.nodes
        for node in nodes:
            self._components.reports.readiness.forget(node)
            self._components.backpressure.forget(node.id)
            node.disconnect(running)
            self._fanning.discard(node)
            node.handler = node.target = node.fire = node.part_ids = None
            node.resumed = node.retrier = None
            self._waiting.pop(node, None)
            self.left_out.pop(node.id, None)

    def _drain(self, node: RunningNode) -> None:
        """Handle the queued messages of a node that the platform removes from a live wire."""
        for target, item in self._scheduler.waiting():
            if target is node.inbox.target and node.handler is not None:
                node.handler(item)
        self._scheduler.discard((node.inbox.target,))

    def _silence(self, nodes: Collection[RunningNode]) -> None:
        """Drop the queued and future messages of nodes."""
        custody = self._components.custody
        if custody.is_on:
            ids = {node.id for node in nodes}
            custody.park_queued(
                (target, item)
                for target, item in self._scheduler.waiting()
                if (owner := self.owner(target)) and owner.id in ids
            )
        inboxes = [
            inbox for node in nodes for inbox in (node.inbox, node.fire, node.resumed) if inbox
        ]
        targets = [inbox.release() for inbox in inboxes]
        targets += [self._former.pop(node) for node in nodes if node in self._former]
        for target in targets:
            self._owners.pop(id(target), None)
        self._scheduler.discard(targets)
        if custody.is_on:
            for node in nodes:
                node.inbox.bind(custody.parking(node.id))
        self._components.timers.cancel_of({node.fire for node in nodes if node.fire})

    def fail(self, target: Target, item: Any, error: BaseException) -> None:
        """Route the error of a target that was handling an item."""
        if self._watch.is_canceled and isinstance(error, Interrupted):
            self.on_canceled()
            return
        node = self.owner(target)
        assert node is not None  # it was bound
        msg = item if isinstance(item, dict) else None
        self._components.reports.error(node, self._user_error(node, error), msg)

    def _user_error(self, node: RunningNode, error: BaseException) -> BaseException:
        """Convert a watchdog interruption into an error for the flow's author."""
        if not isinstance(error, Interrupted):
            return error
        if self._watch.flooded:
            return QueueFullError(
                f"{node} queued more than {self._max_queued:,} messages without returning and "
                "was interrupted. Check for a loop around its send call."
            )
        return NodeTimeoutError(
            f"{node} did not return within {self._watch.limit_s:g} s and was interrupted. Use "
            "async def for code that waits, or run long tasks in a thread or a process."
        )


def _is_status_node(node: RunningNode) -> bool:
    config = node.plan.config
    return config is not None and config.spec.hears == "status"


def _not_started(node: RunningNode, error: BaseException) -> Problem:
    return start_problem(node.id, node.type, error_text(error))


def subflow_status(instance: Context) -> Callable[[Message], None]:
    """Return the handler of a subflow's status output, which sets the instance's status.

    Source: Node-RED, ``start`` in ``flows/Subflow.js``.
    """

    def receive(msg: Message) -> None:
        payload, status = msg.get("payload", UNDEFINED), msg.get("status")
        if isinstance(payload, str):
            shown = {"text": payload}
        elif isinstance(payload, dict) and (not payload or any(f in payload for f in _FIELDS)):
            shown = payload
        elif payload is not UNDEFINED:
            text = inspect(payload)
            cut = len(text) > MAX_STATUS_CHARS
            shown = {"text": f"{text[:MAX_STATUS_CHARS]}..." if cut else text}
        elif isinstance(status, dict):
            shown = status
        else:
            return
        instance.status(**status_arguments(shown))

    return receive
