"""`Run`, a flow that runs in this process, with its options and `start`.

It assembles the engine's parts, and has the methods to send to, redeploy, inspect and stop a flow.
"""

import asyncio
import random
import time
import uuid
from collections.abc import (
    Awaitable,
    Callable,
    Collection,
    Coroutine,
    Iterable,
    Iterator,
    Mapping,
    Sequence,
)
from contextlib import ExitStack
from dataclasses import field
from functools import cached_property, partial
from itertools import chain
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.debugging.debugger import Debugger
from vgd_kernel.engine.debugging.hooks import Hooks
from vgd_kernel.engine.debugging.interception import Interception
from vgd_kernel.engine.debugging.recorder import Recorder
from vgd_kernel.engine.delivery.backpressure import Backpressure, Hold
from vgd_kernel.engine.delivery.limits import Limits, Load
from vgd_kernel.engine.delivery.lineage import Ancestor, Lineage
from vgd_kernel.engine.delivery.links import Answer, Links
from vgd_kernel.engine.delivery.running_node import RunningNode, Tap
from vgd_kernel.engine.execution import diagnosis
from vgd_kernel.engine.execution.intake import IntakeMonitor
from vgd_kernel.engine.execution.message_ends import MessageEnds
from vgd_kernel.engine.execution.run_components import RunComponents
from vgd_kernel.engine.execution.shared_state import SharedRunState
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.engine.folder_use import FolderUse
from vgd_kernel.engine.lifecycle.batches import BatchRunner
from vgd_kernel.engine.lifecycle.deployment import Deployed, Deployer
from vgd_kernel.engine.lifecycle.python_environment import open_installation
from vgd_kernel.engine.lifecycle.repairs import Repairs
from vgd_kernel.engine.lifecycle.shutdown import close_nodes
from vgd_kernel.engine.lifecycle.starter import Starter
from vgd_kernel.engine.measurement.counters import CounterTracker, NodeCounters
from vgd_kernel.engine.measurement.meter import Meter
from vgd_kernel.engine.measurement.metrics import FlowAccount, Metrics, NodeMetrics, account
from vgd_kernel.engine.planning.compile import NodePlan, Plan, Readers, compile_flow
from vgd_kernel.engine.planning.differences import DeployKind
from vgd_kernel.engine.planning.islands import TabEngine
from vgd_kernel.engine.planning.switch_shortcuts import OrderAnalysis
from vgd_kernel.engine.reporting.event_dispatch import Observer, OnError, Reports
from vgd_kernel.engine.reporting.routing import Routing
from vgd_kernel.engine.reporting.tracer import Tracer
from vgd_kernel.engine.reporting.verdict import RunFacts, UnhandledErrors, Verdict, decide
from vgd_kernel.engine.scheduling.activity import Activity
from vgd_kernel.engine.scheduling.barrier import AfterHandled, Barriers
from vgd_kernel.engine.scheduling.burst_end import BurstEnd
from vgd_kernel.engine.scheduling.clock import Clock, LoopClock
from vgd_kernel.engine.scheduling.sampling import Sampler
from vgd_kernel.engine.scheduling.scheduler import Scheduler
from vgd_kernel.engine.scheduling.timers import Timers
from vgd_kernel.engine.scheduling.watchdog import Watch
from vgd_kernel.engine.state.acknowledgements import Custody
from vgd_kernel.engine.state.change_tracker import Persister
from vgd_kernel.engine.state.contexts import Contexts
from vgd_kernel.model.checks.validation import refuse
from vgd_kernel.model.document.expand import Container, Expanded
from vgd_kernel.model.document.queue_limits import QueueLimit, QueuePolicy
from vgd_kernel.model.document.wiring import wires_of
from vgd_kernel.model.errors import (
    FlowInvalidError,
    PlatformError,
    Problem,
    QueueFullError,
    UnknownNodeError,
)
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.message import GIVEN_KEY, Message, clone
from vgd_kernel.model.registry import Registry
from vgd_kernel.toolkit.python.environment import Installation
from vgd_kernel.toolkit.python.garbage import without_collector
from vgd_kernel.toolkit.runtime.context_stores import ContextBackend
from vgd_kernel.toolkit.runtime.folders import FlowFolder
from vgd_kernel.toolkit.runtime.hooks import Hook, installed_hooks
from vgd_kernel.toolkit.security.confinement import TRUSTED, Policy
from vgd_kernel.toolkit.telemetry.events import Event, LogRecord, StatusChanged
from vgd_kernel.toolkit.telemetry.faults import Fault
from vgd_kernel.toolkit.telemetry.tracing import Tracing

_POLL_S = 0.02

_BATCH = 256
"""The number of IDs generated per batch: 30 ns each, compared with 250 ns one by one."""


class Run:
    """A flow that runs in this process; created by `start`. Use it only on that event loop.

    Attributes:
        hooks: Functions that see each message in transit; see `vgd_kernel.toolkit.runtime.hooks`.
        tracer: Records the paths of sampled messages.
        burst_end: Finds the last messages of a burst.
        meter: Reads the counters for monitoring.
        document: The running document, which must not be modified.
        on_deployed: Called with each document that `deploy` has applied.
        on_halt: Called once when the run begins to stop, while its nodes still run.
        lanes: The runs on this event loop in which its loops run their items.
        run_batch: Runs a batch for a source; see `PlatformContext.run_batch`.
    """

    hooks: Hooks
    _interception: Interception
    _nodes: dict[str, RunningNode]
    _scheduler: Scheduler

    def __init__(
        self, plan: Plan, document: FlowDocument, registry: Registry, options: RunOptions
    ) -> None:
        """Wire a plan without starting its nodes; ``document`` must no longer be modified."""
        loop = asyncio.get_running_loop()
        clock = options.clock or LoopClock(loop)
        rng = random.Random(options.seed)  # noqa: S311 - ids of messages, not secrets
        self.id = uuid.UUID(int=rng.getrandbits(128), version=4).hex
        self.options = options
        self._folder = FolderUse(options.folder, self._warn, is_borrowed=options.outer is not None)
        self.document, self.registry = document, registry
        self._has_started = False
        self.on_deployed: list[Callable[[FlowDocument], None]] = []
        self.on_halt: list[Callable[[], None]] = []
        self.lanes: set[Run] = set()
        self._stopping = self._has_run = False
        self._facts_at_halt: RunFacts | None = None
        self._stopped = asyncio.Event()
        time_limit_s = options.node_time_limit_s
        # A step of a batch may take long, and nothing in its flow is waiting to be served.
        if not options.limits_batches and not plan.listeners():
            time_limit_s = None
        # The queue has two entries for each message: its target and the message.
        self._watch = Watch(time_limit_s, max_entries=2 * options.max_queued)
        self._starter = Starter(self._watch, options.max_queued)
        self._starter.on_canceled = self.halt
        ids = new_ids(rng)
        self._new_id = ids.__next__
        call_soon = clock.call_soon if isinstance(clock, LoopClock) else loop.call_soon
        self._make_queue(plan, ids, call_soon)
        activity = Activity(loop, self._scheduler, self._folder)
        self._components = self._make_components(plan, clock, rng, activity)
        activity.on_crash = self._components.reports.crash
        self._make_custody(self._components)
        self._intake = IntakeMonitor(self._components)
        self._make_observers(clock)
        self._starter.attach(self._components, self._scheduler, self._interception, registry)
        self._components.holds_messages = lambda: bool(self.debugger.held())
        self.debugger.on_paused = self._starter.hosts.watching_changed
        self._deployer = Deployer(
            document.by_id(),
            registry,
            options.environment,
            self._components,
            self._starter,
            self._scheduler,
        )
        batches = BatchRunner(
            self._components, self._starter, self._scheduler, self._deployer, self.inject
        )
        self.run_batch = self._components.run_batch = batches.run
        self._components.run = self
        for register in installed_hooks():
            register(self.hooks)
        for name, hook in options.hooks.items():
            self.hooks.add(name, hook)
        self._metrics = Metrics(self._nodes, self.counters, clock.now)
        self.meter = Meter(self._components, self._scheduler, self.counters)
        if options.observer is not None:
            self._components.reports.observe(options.observer)
        if options.persister is not None:
            options.persister.begin(self._components.contexts)

    def _make_queue(self, plan: Plan, ids: Iterator[str], call_soon: Callable[..., Any]) -> None:
        options = self.options
        self._limits = Limits(
            plan.flow,
            QueueLimit(limit=options.queue_limit, policy=options.queue_policy),
            options.max_queued,
            self._starter.owner,
            self._give_up,
        )
        # The lineage and the scheduler need each other, so the scheduler is looked up late.
        self._lineage = Lineage(
            ids,
            options.lineage,
            self._watch,
            lambda: self._scheduler.current(),
            self._starter.owner,
        )
        self._scheduler = Scheduler(
            call_soon,
            self._starter.fail,
            new_id=self._lineage.new_id if options.lineage else self._new_id,
            quiet=self._quiet,
            watch=self._watch,
            sampler=Sampler(self._starter.samples),
            bounds=self._limits,
            around=self._folder.around,
        )
        self._scheduler.one_by_one = options.one_by_one
        self._limits.check_limits = self._scheduler.check_limits
        self.burst_end = BurstEnd(self._scheduler)

    def _make_components(
        self, plan: Plan, clock: Clock, rng: random.Random, activity: Activity
    ) -> RunComponents:
        """Create the nodes, not yet started, and the services that they share."""
        options = self.options
        self._nodes = {
            id: RunningNode(node, self._scheduler.inbox()) for id, node in plan.nodes.items()
        }
        services = options.services
        if options.folder is not None:
            services = {**services, FlowFolder: options.folder}
        return RunComponents(
            run_id=self.id,
            run_name=options.name,
            has_time_limit=self._watch.limit_s is not None,
            plan=plan,
            readers=Readers(plan.nodes),
            order=OrderAnalysis(plan.nodes),
            nodes=self._nodes,
            clock=clock,
            rng=rng,
            activity=activity,
            timers=Timers(clock, activity, self._scheduler.queue),
            reports=Reports(clock, Routing(plan, self._nodes, self._new_id)),
            links=Links(plan, self._nodes),
            limits=self._limits,
            backpressure=Backpressure(
                self._limits, self._nodes, lambda: self._components.plan.senders
            ),
            contexts=Contexts(
                plan.flow,
                options.global_context,
                (options.persister and options.persister.snapshot) or options.snapshot,
                backends=options.context_stores,
                default=options.default_store,
                warn=self._warn,
            ),
            services=services,
            new_id=self._lineage.new_id if options.lineage else self._new_id,
            new_ids=self._lineage.new_ids,
            source_id=self._lineage.source_id,
            send_all=self._starter.send_all,
            fire=self._starter.fire,
            queue=self._scheduler,
            lineage=self._lineage.of,
            outer=options.outer,
        )

    def _make_custody(self, components: RunComponents) -> None:
        parts = (
            components.nodes,
            components.queue,
            components.activity,
            components.reports,
            components.clock,
        )
        custody = Custody(components.contexts, *parts, self._starter.owner, self.after_handled)
        components.custody = components.contexts.custody = custody

    def _make_observers(self, clock: Clock) -> None:
        reports, tracing = self._components.reports, self.options.services.get(Tracing)
        reports.handled = self._lineage.handled
        self.tracer = Tracer(self.options.name, tracing, self._nodes, clock, self._hooks_changed)
        self.hooks = Hooks(self._hooks_changed, self._spawn_for_hooks)
        self._components.hooks_need_payloads = self.hooks.needs_payloads
        self._interception = Interception(self._nodes, self.hooks, reports, self._new_id)
        self.debugger = Debugger(
            self.hooks, self._nodes, self._scheduler, reports, clock, self._starter.fire
        )
        self.debugger.allows_python = not self.options.services.get(Policy, TRUSTED).confined

    # starting

    def start_nodes(self, installation: Installation | None = None) -> None:
        """Start all nodes; those that raise are left out and reported. Called once, by `start`."""
        self._starter.use(installation)
        self._deployer.report_bad_configs()
        self.tracer.configure()
        self._folder.take(self._components.plan, installation)
        self._has_started = True
        if self.options.persister is not None and self.options.persister.snapshot:
            self._starter.hosts.resume()
        start_in_folder = self._folder.around(self._starter.start)
        start_in_folder(nodes=self._nodes.values())
        self.custody.resume()
        self._check_imports(self._nodes)

    def _check_imports(self, ids: Iterable[str]) -> None:
        """Let a deployment report a missing module before a message fails on it."""
        folder = self.options.folder
        if folder is not None and folder.label and folder.modules is not None:
            nodes = (self._nodes[id] for id in ids if id in self._nodes)
            missing = self._components.reports.readiness.missing_modules
            missing.predict(nodes, folder.path, self._starter.installation)

    async def deploy(
        self, document: FlowDocument, kind: DeployKind = "full", *, strict: bool | None = None
    ) -> Deployed:
        """Switch to another document, restarting only the affected nodes.

        Nodes with the same ID keep their taps and counters.

        Args:
            document: The new flow, which is read once.
            kind: ``full`` restarts every node, ``flows`` the changed nodes and all that are wired
                to them, ``nodes`` only the changed nodes.
            strict: Reject a document with an error; defaults to the run's option.

        Raises:
            FlowInvalidError: In strict mode, the document has an error; nothing was changed.
            PlatformError: The run has stopped.
        """
        async with self._deployer.lock:
            if self._stopping:
                raise PlatformError("The run has stopped. Start the flow again.")
            strict = self.options.strict if strict is None else strict
            planned = self._deployer.plan(document, kind, strict=strict)
            before = self._starter.installation
            # a patched plan has the same config nodes
            if before or planned.change.plan.environment is not self._components.plan.environment:
                note = partial(self._components.reports.log, None, "info")
                own = await open_installation(planned.entries.values(), self.options.services, note)
                # With another Python environment, unchanged nodes must restart too.
                if own != before:
                    planned = self._deployer.plan(document, "full", strict=False)
                self._starter.use(own)
            self._folder.take(planned.change.plan, self._starter.installation)
            deployed = await self._folder.stepping(self._deployer.deploy(planned))
            self._check_imports(planned.change.touched)
            self.backpressure.refresh()
            self._intake.reset()
            if self.options.counts_by_deploy:
                self.meter.mark()
            self.tracer.configure()
            self.document = document
            for call in self.on_deployed:
                call(document)
            return deployed

    def _hooks_changed(self) -> None:
        """Turn interception on or off, according to the hooks and the tracer."""
        interception, reports = self._interception, self._components.reports
        reports.completed = interception.complete if self.hooks else None
        reports.tracer = self.tracer if self.tracer.is_on else None
        self._starter.hooked = bool(self.hooks) or self.tracer.is_on
        if self._starter.hooked:
            interception.begin()
        else:
            interception.end()
        self._scheduler.clone_shared_messages()  # a hook may change what it sees
        for node in self._nodes.values():
            self._starter.bind(node)

    def _spawn_for_hooks(self, work: Coroutine[Any, Any, None]) -> None:
        self._components.activity.spawn(work, owner="a hook")

    def _give_up(self, node: RunningNode, error: QueueFullError, msg: Message) -> None:
        self._components.reports.error(node, error, msg)

    # running

    def _warn(self, text: str) -> None:
        self._components.reports.log(None, "warn", text)

    def _quiet(self) -> None:
        self._starter.quiet()
        self._components.activity.settle()

    def tap(
        self, node_id: str, callback: Tap, *, takes_deferred: bool = False
    ) -> Callable[[], None]:
        """Call back with every message delivered to a node; return a function that stops this.

        The callback runs before the node, and must clone the message to retain it. With
        ``takes_deferred``, the payload may be a table that is not computed yet
        (`toolkit.values.deferred`).

        Raises:
            UnknownNodeError: No such node runs.
        """
        node = self._node(node_id)

        # The wrapper gives each tap its own identity, and can carry an attribute.
        def tapping(msg: Message) -> None:
            callback(msg)

        vars(tapping)["takes_deferred"] = takes_deferred
        node.taps = (*node.taps, tapping)
        if self._has_started:  # until a node is bound, what is sent to it must be dropped
            self._starter.bind(node)

        def forget() -> None:
            node.taps = tuple(tap for tap in node.taps if tap is not tapping)
            if self._nodes.get(node_id) is node:
                self._starter.bind(node)

        return forget

    @property
    def is_changing(self) -> bool:
        """Whether nodes are being restarted or stopped; a new tap would reopen their inputs."""
        return self._stopping or self._deployer.lock.locked()

    def at_work(self) -> set[str]:
        """Return the ids of the nodes whose handlers are running or waiting for something."""
        current = self._scheduler.current()
        node = current and self._starter.owner(current[0])
        return self.repairs.in_progress() | ({node.id} if node else set())

    def handler_times(self) -> dict[str, float]:
        """Return the mean seconds per message of the nodes that were timed, by id."""
        times = {id: node.samples.times for id, node in self._nodes.items() if node.samples}
        return {id: timing.sum_s / timing.total for id, timing in times.items() if timing.total}

    def observe_errors(self, failed: OnError) -> None:
        """Call back with every error of a node, for as long as the run lasts."""
        self._components.reports.on_error.append(failed)

    def will_retry(self, msg: Message) -> bool:
        """Return whether an upstream outbox still has the message that has just failed."""
        return msg is self._components.reports.routing.receipts.kept

    def observe_nodes(
        self, connected: Callable[[RunningNode], None], failed: OnError, observer: Observer
    ) -> Callable[[], None]:
        """Report each node, now and when it gets ports, each error and each event to a recorder.

        ``connected`` may call `Port.observe`. Returns a function that unsubscribes all three.
        """
        self._starter.on_connected.append(connected)
        self.observe_errors(failed)
        forget_events = self.observe(observer)
        for node in self._nodes.values():
            if node.target is not None or node.id in self._starter.left_out:
                connected(node)

        def forget() -> None:
            self._starter.on_connected.remove(connected)
            self._components.reports.on_error.remove(failed)
            forget_events()

        return forget

    def answer_calls(self, caller: str, answer: Answer) -> None:
        """Pass the messages that *link out* nodes return to a caller that is not a node.

        ``caller`` is the node ID in the call's ``_linkSource``. ``answer`` gets the call's ID and
        the message.
        """
        self._components.links.register(caller, answer)

    @property
    def contexts(self) -> Contexts:
        """The context stores and node states, for inspection and editing from outside."""
        return self._components.contexts

    @cached_property
    def repairs(self) -> Repairs:
        """The operations that repair the run without a deployment."""
        return Repairs(self._components, self._starter, self._scheduler, self._deployer)

    # taking messages from outside

    def _node(self, id: str) -> RunningNode:
        node = self._nodes.get(id)
        if node is None:
            known = ", ".join(f'"{known}"' for known in list(self._nodes)[:8]) or "none"
            raise UnknownNodeError(
                f'Node "{id}" is not running here. Check that it is enabled and has no errors. '
                f"Running nodes: {known}."
            )
        return node

    def require_node(self, node_id: str) -> None:
        """Raise `UnknownNodeError` unless a node runs here. Any thread may ask."""
        self._node(node_id)

    def send(self, node_id: str, msg: Message) -> None:
        """Hand a message to a node's input; ``{}`` presses an inject node.

        Args:
            msg: Owned by the node from now on; gets a ``_msgid`` when it has none.

        Raises:
            UnknownNodeError: No such node runs.
        """
        node = self._nodes.get(node_id) or self._node(node_id)
        if not msg.get("_msgid"):
            msg["_msgid"] = self._new_id()
        if self.tracer.is_on:
            self.tracer.offer(node, msg)
        if not node.extra:  # its first message from outside may enable a debug node
            self._starter.hosts.watching_changed()
        node.extra += 1
        node.inbox.deliver(msg)
        if node.on_given is not None:
            node.on_given((msg,))

    def send_all(self, node_id: str, msgs: Sequence[Message]) -> None:
        """Deliver messages to a node's input, at a fraction of the cost of `send`.

        Args:
            msgs: Each must already have a ``_msgid``.

        Raises:
            UnknownNodeError: No such node runs.
        """
        node = self._node(node_id)
        node.extra += len(msgs)
        self._scheduler.deliver_all(node.inbox, msgs)
        if node.on_given is not None:
            node.on_given(msgs)

    def inject(self, node_id: str, msg: Message) -> None:
        """Deliver a message to a node on behalf of a user.

        An inject node sends its own message, overridden by the properties of ``msg``. Every other
        node, with or without a button, receives ``msg`` as it would over a wire.

        Raises:
            UnknownNodeError: No such node runs.
        """
        config = self._node(node_id).plan.config
        self._components.activity.resume()
        if msg and config is not None and config.merges_sent_properties:
            msg = {"_msgid": msg.get("_msgid"), GIVEN_KEY: msg}
        self.send(node_id, msg)

    def first_steps(self) -> list[str]:
        """Return the IDs of the steps to which no wire leads; see `Node.can_be_first_step`."""
        return list(self._components.plan.first_steps)

    def start_first_steps(
        self, msg: Message | None = None, *, only: Collection[str] | None = None
    ) -> None:
        """Send each of the `first_steps` a message, all with one ID. Later calls do nothing.

        Args:
            msg: The message to copy, which is empty by default.
            only: Limits the steps to those with these IDs.
        """
        if not self._components.has_started_steps:
            self._components.has_started_steps = True
            first = {"_msgid": self.id[:16], **(msg or {})}
            for id in self.first_steps():
                if only is None or id in only:
                    self._components.batch_sources.add(id)
                    self.inject(id, clone(first))

    def start_batch(
        self, msgid: str = "", payload: Any = None, *, only: Collection[str] | None = None
    ) -> None:
        """Start what a job starts: the first steps, and the inject nodes that wait for a click.

        All get the same message ID, so that later steps can join their branches.

        Args:
            payload: Replaces their payloads. It also goes to the other nodes with a button that
                nothing else would start.
            only: Limits the nodes to those with these IDs.
        """
        first: Message = {"_msgid": msgid or self.id[:16]}
        if payload is not None:
            first["payload"] = payload
        wired = {target for entry in self.document for _, target in wires_of(entry)}
        first_steps = self.first_steps()
        for entry in self.document:
            plan = self.plan_of(entry["id"])
            if plan is None or plan.config is None or plan.id in first_steps:
                continue
            if plan.type == "inject":
                # With "once", the node has fired by itself at the start.
                is_pressed = not entry.get("once")
            else:
                is_idle = plan.id not in wired and plan.config.fires_on() == "input"
                is_pressed = "payload" in first and is_idle and plan.config.spec.button == "press"
            if is_pressed and (only is None or plan.id in only):
                self._components.batch_sources.add(plan.id)
                self.inject(plan.id, dict(first))
        self.start_first_steps(first, only=only)

    def uncount(self, node_id: str) -> None:
        """Decrement a node's received count for a message that a hook blocked.

        Raises:
            UnknownNodeError: No such node runs.
        """
        self._node(node_id).extra -= 1

    async def room(self, node_id: str) -> None:
        """Wait until the flow of a node can take more messages; for senders of many.

        Raises:
            UnknownNodeError: No such node runs.
        """
        await self.backpressure.room(self._node(node_id))

    @property
    def backpressure(self) -> Backpressure:
        return self._components.backpressure

    def presser(self, node_id: str) -> Callable[[], Callable[[], None]]:
        """Return a node's ``ctx.press`` for a wire, which stays full while the node restarts.

        Raises:
            UnknownNodeError: No such node runs.
        """
        node = self._node(node_id)
        return lambda: self.backpressure.place(Hold(node, outlasts_restart=True))

    def load(self, node_id: str) -> Load:
        """Return the backlog and backpressure state of a node's flow.

        Raises:
            UnknownNodeError: No such node runs.
        """
        return self._limits.of(self._node(node_id).plan.container)

    # read-only inspection

    @property
    def problems(self) -> tuple[Problem, ...]:
        """The problems of the flow, including left-out nodes and missing input files."""
        left_out = (p for problems in self._starter.failures().values() for p in problems)
        warnings = self._starter.hosts.islands.warnings
        return (*self._components.plan.problems, *left_out, *self._folder.problems, *warnings)

    def reasons(self, node_id: str) -> tuple[Problem, ...]:
        """Return why a node did not start and drops its messages; empty if it is running."""
        if node_id in self._nodes:
            return self._starter.failures().get(node_id, ())
        return diagnosis.left_out(self._components).get(node_id, ())

    def faults(self) -> tuple[Fault, ...]:
        """Return the nodes that do not work now: left out, failed, or still starting."""
        return (
            *self._folder.faults(),
            *diagnosis.faults(self._components),
            *self.custody.faults(),
            *self._intake.faults(),
        )

    def start_failures(self) -> list[Fault]:
        """Return the nodes that were left out or could not start; ask before the run stops.

        A run with any has not done all of its work. See `wait_started` for those still starting.
        """
        return [fault for fault in self.faults() if fault.kind in ("left-out", "not-started")]

    @property
    def is_batch(self) -> bool:
        """Whether no node listens or repeats, so that the run ends when it is idle."""
        return not self._components.plan.listeners()

    @property
    def has_time_limit(self) -> bool:
        """Whether the watchdog interrupts a node that does not return."""
        return self._components.has_time_limit

    @property
    def is_in_handler(self) -> bool:
        """Whether a node's synchronous code occupies the event loop now. Any thread may ask."""
        return bool(self._watch.running)

    @property
    def is_idle(self) -> bool:
        """Whether nothing is queued, running or due in this process. Any thread may ask."""
        return self._components.activity.idle

    @property
    def unhandled(self) -> UnhandledErrors:
        return self._components.reports.unhandled

    def verdict(self, *, is_final: bool = False) -> Verdict:
        """Return the run's state and why it fails, if it does; see `decide`.

        A stopped run keeps the state in which it was stopped.
        """
        errors = tuple(self.unhandled.records.values())
        return decide(self._facts_at_halt or self._facts(), errors, is_final=is_final)

    def _facts(self) -> RunFacts:
        components, faults = self._components, self.start_failures()
        if not self._has_run:
            self._has_run = any(node.extra or any(node.sent) for node in self._nodes.values())
        is_busy = not self.is_idle or bool(
            self.debugger.held() or self.shared_state.open_questions()
        )
        waiting = {} if is_busy else diagnosis.waiting(components)
        lacks_source = bool(waiting) or not self._has_run
        return RunFacts(
            is_busy=is_busy,
            is_listening=bool(components.plan.listeners() - {fault.node for fault in faults}),
            has_run=self._has_run,
            has_startup_code=not self._has_run and diagnosis.has_startup_code(components),
            faults=faults,
            waiting=waiting,
            duration_s=components.activity.duration_s,
            source_advice=diagnosis.source_advice(components) if lacks_source else "",
        )

    async def wait_started(self) -> None:
        """Wait until every node is ready or has failed; at most `START_LIMIT_S`."""
        while any(fault.kind == "starting" for fault in self.faults()):
            # It polls, because a first message ends a start too, and has no event.
            if self.is_idle:
                await asyncio.sleep(_POLL_S)
            else:  # a short batch need not wait for the end of the interval
                await self._components.activity.wait_idle(_POLL_S)

    async def wait_listening(self) -> None:
        """Wait until core nodes in Node-RED's runtime listen; Python's do so at startup."""
        await self._starter.hosts.wait_listening()

    async def ask_packages(self, method: str, path: str, body: str = "", type: str = "") -> Any:
        """Send a request to the admin routes of the community packages that are loaded."""
        return await self._starter.hosts.ask_admin(method, path, body, type)

    def load_packages(self) -> None:
        """Load the `PreloadedPackages` that have been installed since the last deployment."""
        self._starter.hosts.changed()

    @property
    def message_ends(self) -> MessageEnds:
        """The tracker that notifies a caller when its message leaves by an unwired output."""
        return self._components.message_ends

    def obstacle(
        self, node_id: str, is_end: diagnosis.IsEnd, *, is_certain: bool = True
    ) -> Fault | None:
        """Return a left-out node between a node and its ends; see `diagnosis.obstacle`."""
        return diagnosis.obstacle(self._components, node_id, is_end, is_certain=is_certain)

    @property
    def node_count(self) -> int:
        return len(self._nodes)

    @property
    def queued(self) -> int:
        return self._scheduler.pending

    @cached_property
    def _barriers(self) -> Barriers:
        components = self._components
        return Barriers(
            self._scheduler, components.activity, components.clock, lambda: self.node_count
        )

    @property
    def after_handled(self) -> AfterHandled:
        """Calls back once messages and all their effects are handled; see `Barriers.after`."""
        return self._barriers.after

    @property
    def custody(self) -> Custody:
        return self._components.custody

    @property
    def handled(self) -> int:
        # Markers pass through the queue too, but are not messages.
        return self._scheduler.handled - self._barriers.passed - self.burst_end.passed

    @property
    def shared_state(self) -> SharedRunState:
        """The objects, endpoints, streams and cancellable work that the nodes share."""
        return self._components.shared_state

    commons = shared_state  # its name in released versions

    def observe(self, observer: Observer) -> Callable[[], None]:
        """Pass every event of the run to an observer; return an unsubscribe function."""
        return self._components.reports.observe(observer)

    @property
    def expanded(self) -> Expanded:
        """The running document with subflows expanded; each deployment makes a new one."""
        return self._components.plan.flow

    @property
    def containers(self) -> Mapping[str, Container]:
        """The tabs and subflow instances, by id."""
        return self._components.plan.flow.containers

    def engines(self) -> dict[str, TabEngine]:
        """Return each tab's engine and the reason; empty if Python runs all tabs."""
        islands = self._starter.hosts.islands
        return islands.engines(self._components.plan) if islands.reasons else {}

    def function_engines(self) -> dict[str, TabEngine]:
        """Return the engine and the reason for each function node of a tab in Node-RED."""
        return self._starter.hosts.islands.function_engines(self._components.plan)

    def plan_of(self, node_id: str) -> NodePlan | None:
        """Return a node's plan, or None if it is not running."""
        node = self._nodes.get(node_id)
        return None if node is None else node.plan

    def counters(self) -> dict[str, NodeCounters]:
        # A hop counts only at the sending port, so what a node received is added up here.
        received = {id: node.extra for id, node in self._nodes.items()}
        for node in self._nodes.values():
            for wires, port in zip(node.plan.wires, node.ports, strict=False):
                for id in wires:
                    received[id] += port.sent_since_wired
        return {
            id: NodeCounters(received[id], node.sent, node.errors)
            for id, node in self._nodes.items()
        }

    @property
    def received_count(self) -> int:
        """The total of what the `counters` have received, which is much quicker to compute."""
        total = 0
        for node in self._nodes.values():
            total += node.extra
            for wires, port in zip(node.plan.wires, node.ports, strict=False):
                total += len(wires) * port.sent_since_wired
        return total

    def seen_by(self, id: str) -> Any:
        """Return a preview of a message that a node received recently, or None."""
        return self._metrics.seen_by(id)

    def tally(self) -> CounterTracker:
        """Return a tracker for polling the counters cheaply; close it when done."""
        return CounterTracker(self._components, self._scheduler, self._starter.owner)

    def metrics(
        self,
        ids: Iterable[str] | None = None,
        counts: Mapping[str, NodeCounters] | None = None,
    ) -> dict[str, NodeMetrics]:
        """Return the metrics of the given nodes, or of all, by ID.

        Pass ``counts`` if the current counters are already known.
        """
        return self._metrics.of_nodes(ids, counts)

    def snapshot(self) -> dict[str, Any]:
        """Return node states and context stores: plain data, for `RunOptions.snapshot`."""
        return self._components.contexts.snapshot()

    def accounting(self) -> dict[str, FlowAccount]:
        """Return the memory and CPU usage of each tab, by ID."""
        return account(self._components, self._scheduler.waiting())

    def record(self, *, limit: int = 10_000) -> Recorder:
        """Record every delivery from now on, the newest ``limit``, until the recorder stops."""
        return Recorder(
            self.hooks, self._nodes, self._components.contexts, self._components.clock, limit
        )

    def lineage(self, msgid: str) -> tuple[Ancestor, ...]:
        """Return the origins of a message ID, its parent, and so on."""
        return self._lineage.of(msgid)

    def statuses(self) -> dict[str, StatusChanged]:
        """Return the last status of each node that has set one, by id."""
        return self._components.reports.statuses | self._intake.statuses

    async def idle(self, timeout_s: float | None = None) -> bool:
        """Wait until the run has no work left without outside input; return False on timeout.

        Work includes queued and running messages, and those held for a time (delay, rate limit,
        trigger, a join with a timeout). It excludes messages that wait for other messages (an
        incomplete join) or for a user (a breakpoint), repeating timers (an inject interval) and
        external input.
        """
        return await self._starter.hosts.wait_idle(timeout_s)

    async def settled(self, timeout_s: float | None = None) -> bool:
        """Wait until nothing is queued or running, ignoring timers; return False on timeout.

        Virtual time does not advance.
        """
        return await self._components.activity.wait_settled(timeout_s)

    # stopping

    def cancel_step(self) -> None:
        """Interrupt a step without a time limit that blocks the event loop; `stop` must follow.

        Any thread and any signal handler may call it.
        """
        self._watch.cancel()
        for lane in tuple(self.lanes):
            lane.cancel_step()

    def halt(self) -> None:
        """Deliver no more messages; `stop` must follow."""
        # Closing empties the queue, after which an interrupted run would look finished.
        self._facts_at_halt = self._facts_at_halt or self._facts()
        calls, self.on_halt = self.on_halt, []
        for call in calls:
            call()
        for lane in self.lanes:
            lane.halt()
        self._intake.close()
        self.custody.stop()
        self._scheduler.close()

    async def cancel_tasks(self, timeout_s: float) -> None:
        """Cancel timers and tasks, and give them more time to end than `stop` does."""
        self._components.timers.cancel()
        await self._components.activity.cancel(timeout_s)

    async def stop(self) -> None:
        """Cancel timers and tasks and close the nodes, within `STOP_LIMIT_S`.

        Whatever does not finish in time is logged and abandoned. Calling this again is harmless.
        """
        if self._stopping:
            await self._stopped.wait()
            return
        self._stopping = True
        # A deployment in progress finishes first, or it would start nodes after the stop.
        async with self._deployer.lock:
            await self._starter.hosts.flush()
            await self._stop()

    async def _stop(self) -> None:
        self.halt()
        self._starter.hosts.refresh_held()
        self.tracer.close()
        self._components.timers.cancel()
        await self._folder.stepping(close_nodes(self._components))
        self._folder.close()
        self._starter.use(None)
        await self._starter.hosts.close()
        self._watch.close()
        self._components.activity.settle()
        # This comes last, because nodes may change their state while they close.
        await self._persist()
        self._stopped.set()

    async def _persist(self) -> None:
        """Persist the state and the contexts, then close the run's resources."""
        try:
            if self.options.persister is not None:
                await self.options.persister.end()
            await self._components.contexts.flush()
        finally:
            if self.options.on_stopped is not None:
                await self.options.on_stopped()


@dataclass(frozen=True, slots=True)
class RunOptions:
    """The options of one run.

    Attributes:
        name: The run's name in logs; may be empty.
        strict: Refuse to start if a type is unknown or a config is invalid.
        services: The implementation of each protocol of `vgd_kernel.model.services`.
        environment: The process environment that nodes see.
        global_context: The initial values of the global context.
        node_time_limit_s: Seconds after which a synchronous handler is interrupted; None: never.
        limits_batches: False if the time limit applies only to a flow that listens or repeats.
        queue_limit: The queue limit of each flow (tab) that does not set its own.
        queue_policy: The policy for a flow over its limit; see
            `vgd_kernel.model.document.queue_limits`.
        max_queued: The queue limit of all flows together. Above it, the fullest flow's messages
            are dropped, and its node with the longest queue fails.
        lineage: The number of recent message IDs whose origin is remembered (`Run.lineage`).
        hooks: Hook functions by ``NAME`` or ``NAME.LABEL``; see `vgd_kernel.toolkit.runtime.hooks`.
        clock: A virtual clock for tests; defaults to the loop's clock.
        seed: The seed for IDs and random numbers; None makes them unpredictable.
        context_stores: The backend of each store (None for memory); defaults to one memory store.
        default_store: The name of the default store; the first one if empty.
        snapshot: A result of `Run.snapshot` to resume from.
        persister: Persists states and memory contexts; its saved data overrides ``snapshot``.
        observer: Gets every event of the run, including those during startup.
        one_by_one: Disable the shortcuts of `vgd_kernel.engine.planning.switch_shortcuts`: same
            results, but slower.
        counts_by_deploy: The meter records all counts at each deployment: 10 ms for 1,000 nodes.
        prepare: Called with the run before its nodes start, to observe it from the beginning.
        on_stopped: Awaited when the run has stopped, to close its resources.
        folder: The base of relative paths; defaults to the process's working directory.
        outer: For a lane of a loop, the run whose folder and flow and global context it shares.
    """

    name: str = ""
    strict: bool = False
    services: Mapping[type, Any] = field(default_factory=dict)
    environment: Mapping[str, str] = field(default_factory=dict)
    global_context: Mapping[str, Any] = field(default_factory=dict)
    node_time_limit_s: float | None = 30.0
    queue_limit: int = 100_000
    queue_policy: QueuePolicy = "wait"
    max_queued: int = 1_000_000
    lineage: int = 4096
    hooks: Mapping[str, Hook] = field(default_factory=dict)
    clock: Clock | None = None
    seed: int | None = None
    context_stores: Mapping[str, ContextBackend | None] = field(default_factory=dict)
    default_store: str = ""
    snapshot: Mapping[str, Any] | None = None
    persister: Persister | None = None
    observer: Callable[[Event], None] | None = None
    one_by_one: bool = False
    counts_by_deploy: bool = True
    prepare: Callable[[Run], None] | None = None
    on_stopped: Callable[[], Awaitable[None]] | None = None
    folder: RunFolder | None = None
    limits_batches: bool = True
    outer: RunComponents | None = None


async def start(
    document: FlowDocument, registry: Registry, options: RunOptions | None = None
) -> Run:
    """Start a flow.

    Args:
        document: Read once; later changes of it do not reach the run.
        options: How to run it; the defaults when absent.

    Returns:
        The run; its ``problems`` name what was left out.

    Raises:
        FlowInvalidError: With ``options.strict``, there is an error; nothing runs.
    """
    options = options or RunOptions()
    if options.services.get(Policy, TRUSTED).confined:
        # Node types from the flow's folder would run their code outside the sandbox.
        registry = registry.without_folder()
    elif options.folder is not None:
        registry = registry.in_folder(options.folder.path, document, may_run=True)

    def note(text: str) -> None:
        if options.observer is not None:
            options.observer(LogRecord("info", "", text, "", time.time()))

    installation = await open_installation(document, options.services, note)
    # A start creates many objects that all stay alive, so collecting would only cost time.
    with without_collector(), ExitStack() as undo:
        if installation is not None:
            undo.callback(installation.release)
        document = FlowDocument.adopt(document.by_id())  # it may change while the flow runs
        plan = compile_flow(document, registry, options.environment)
        if options.strict:
            refuse(plan.problems, strict=True)
        run = Run(plan, document, registry, options)
        undo.callback(run._folder.close)
        run.shared_state.persister = options.persister
        if options.prepare is not None:
            options.prepare(run)
        run.start_nodes(installation)
        undo.pop_all()
    # Some problems show only once the nodes have started.
    if options.strict:
        try:
            refuse((*run.problems, *run._starter.hosts.syntax_errors()), strict=True)
        except FlowInvalidError:
            await run.stop()
            raise
    return run


def new_ids(rng: random.Random) -> Iterator[str]:
    """Return endless ids of 16 hex digits, as in Node-RED; the same ones for the same seed."""

    def batch() -> list[str]:
        return rng.randbytes(8 * _BATCH).hex(" ", 8).split(" ")

    return chain.from_iterable(iter(batch, None))  # `batch` never returns the sentinel None
