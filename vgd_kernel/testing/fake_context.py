"""`FakeContext`: tests a node without an engine, by recording its actions in virtual time."""

import asyncio
import inspect
import random
from collections.abc import (
    Awaitable,
    Callable,
    Coroutine,
    Iterable,
    Mapping,
    MutableMapping,
)
from types import CellType
from typing import Any, TypeVar

from vgd_kernel.engine.delivery.emit import make_emit
from vgd_kernel.engine.execution.shared_state import CooperationMixin, SharedRunState
from vgd_kernel.engine.scheduling.ports import Inbox, Port, Target
from vgd_kernel.engine.state.context_store import NamedStore, ScopeStore
from vgd_kernel.model.context import ContextStore, Scope, Send, Timer
from vgd_kernel.model.errors import PlatformError, UnknownNodeError
from vgd_kernel.model.message import UNDEFINED, Message, clone, clone_value
from vgd_kernel.model.node import Node
from vgd_kernel.system.tasks import cancel_and_wait
from vgd_kernel.testing.clock import VirtualAlarm, VirtualClock
from vgd_kernel.testing.engines import engines
from vgd_kernel.toolkit.runtime.platform_context import UpstreamNode
from vgd_kernel.toolkit.runtime.service_lookup import OptionalServices
from vgd_kernel.toolkit.telemetry.events import (
    DebugMessage,
    Displayed,
    Event,
    LogLevel,
    LogRecord,
    StatusChanged,
    StatusFill,
    StatusShape,
)

ServiceT = TypeVar("ServiceT")


class FakeContext(CooperationMixin):
    """A `Context` for tests of one node's handler.

    Attributes:
        sent: The sent messages per output port, in order.
        errors: The reported errors, each with its message or None.
        events: Statuses, log records, debug messages and displays, in order.
        completed: The messages that were reported as done.
        resources: The worker resources that the node requires.
        steps_before: The workflow steps that lead to the node.
        label: Its name in messages.
        senders: The ID and name of each node that is wired to it.
        kept: The items from a previous run, which `keep` returns.
        clock: The node's virtual clock; `advance` moves it.
    """

    def __init__(
        self,
        *,
        outputs: int = 1,
        id: str = "node",
        node_type: str = "test",
        name: str = "",
        environment: Mapping[str, Any] | None = None,
        services: Mapping[type, Any] | None = None,
        config_nodes: Mapping[str, Any] | None = None,
        seed: int = 0,
    ) -> None:
        """Create a context.

        Args:
            outputs: The number of output ports, each with one wire.
            id: The node ID.
            node_type: The node type.
            name: The node name.
            environment: The values for `env`.
            services: The implementations for `service`.
            config_nodes: The nodes for `config_node`.
            seed: The seed for IDs and random numbers.
        """
        self.id = id
        self.node_type = node_type
        self.name, self.label = name, name or id
        self.flow_id = "tab"
        self.run_id = self.run_name = "run"
        self.has_time_limit = True
        self.batch = None
        self.keeps_state = self.is_batch_step = self.awaits_batch = self.is_graph_step = False
        self.only_receiver: Callable[[Message], Any] | None = None
        self.completion_heard = True
        self.status_heard = False
        self.order_is_seen = self.may_defer = self.may_share_tables = False
        self.may_defer_to_cluster = False
        self.failures_are_read = True
        self.wire_counts = (1,) * outputs
        self.steps_before: tuple[str, ...] = ()
        self.senders: list[tuple[str, str]] = []
        self.sent: list[list[Message]] = [[] for _ in range(outputs)]
        self.errors: list[tuple[str | BaseException, Message | None]] = []
        self.events: list[Event] = []
        self.completed: list[Message] = []
        self.clock = VirtualClock()
        self.state: MutableMapping[str, Any] = {}
        self.resources: Mapping[str, float] = {}
        self.kept: list[Any] = []
        self._held: Callable[[], Iterable[Any]] = list
        ports = tuple(_recording_port(messages) for messages in self.sent)
        self.outputs: tuple[Send, ...] = tuple(port.send for port in ports)
        self.send: Send = self.outputs[0] if ports else _drop
        self.emit = make_emit(ports, self.new_id, self.error)
        self._rng = random.Random(seed)  # noqa: S311 - repeatable numbers are the purpose
        self._environment = dict(environment or {})
        self._services = {**engines(), **(services or {})}
        self._config_nodes = dict(config_nodes or {})
        self._values = NamedStore("memory")
        self._stores: dict[Scope, ScopeStore] = {}
        self._tasks: list[asyncio.Task[None]] = []
        self._closers: list[Callable[[], Awaitable[None] | None]] = []
        self._room = asyncio.Event()
        self._room.set()
        self._room_listeners: list[Callable[[bool], None]] = []
        self._link_return: Callable[[str, Message], None] | None = None
        self._commons = SharedRunState()

    @property
    def commons(self) -> SharedRunState:
        """The shared run state. Add the values from other nodes to its ``shared``."""
        return self._commons

    def advance(self, seconds: float) -> None:
        """Advance the clock, firing each timer at its time."""
        until_s = self.clock.now() + seconds
        while self.clock.ring_next(until_s):
            pass

    async def close(self) -> None:
        """Do what a run does at stop: cancel work, then call the closers in reverse order."""
        await cancel_and_wait(*self._tasks, ignore_errors=True)
        while self._closers:
            call = self._closers.pop()
            closing = call()
            if inspect.isawaitable(closing):
                await closing

    def send_all(self, msgs: Iterable[Message]) -> None:
        """Send messages to port 0, in order."""
        for msg in msgs:
            self.send(msg)

    def done(self, msg: Message) -> None:
        """Record a completed message."""
        self.completed.append(msg)

    refresh = None

    def done_all(self, msgs: Iterable[Message]) -> None:
        """Record completed messages."""
        self.completed.extend(msgs)

    def error(self, error: str | BaseException, msg: Message | None = None) -> None:
        """Record an error."""
        self.errors.append((error, msg))

    def log(self, text: str, *, level: LogLevel = "info", msg: Message | None = None) -> None:
        """Record a log entry."""
        msgid = str(msg.get("_msgid", "")) if msg else ""
        self.events.append(LogRecord(level, self.id, text, msgid, self.time()))

    def status(
        self,
        fill: StatusFill = "",
        shape: StatusShape = "",
        text: str = "",
        *,
        details: Mapping[str, Any] | None = None,
    ) -> None:
        """Record a status."""
        self.events.append(StatusChanged(self.id, fill, shape, text, self.time(), details or {}))

    def debug(self, msg: Message, value: Any, property: str) -> None:
        """Record a debug message."""
        shown = clone_value(value)
        self.events.append(
            DebugMessage(self.id, self.name, clone(msg), shown, property, self.time())
        )

    def display(self, bundle: dict[str, Any]) -> None:
        """Record a display."""
        self.events.append(Displayed(self.id, bundle, self.time()))

    def count_sent(self, port: int, more: int) -> None:
        """Do nothing, because `only_receiver` is always None."""

    def behind(self, handler: Callable[[Message], Any]) -> int:
        """Return 0, because no messages are queued."""
        return 0

    def following(self, handler: Callable[[Message], Any], most: int) -> list[Message]:
        """Return an empty list, because no messages are queued."""
        return []

    def upcoming(self, handler: Callable[[Message], Any], most: int) -> list[Message]:
        """Return an empty list, because no messages are queued."""
        return []

    def next(self, call: Callable[..., None], *args: Any) -> None:
        """Call once, when `advance` is called."""
        self.soon(call, *args)

    def soon(self, call: Callable[..., None], *args: Any) -> None:
        """Call once, when `advance` is called."""
        self.clock.call_at(self.now(), call, *args)

    def after_start(self, delay_s: float, call: Callable[..., None], *args: Any) -> None:
        """Call once, when `advance` has passed the delay."""
        self.after(delay_s, call, *args)

    def after(self, delay_s: float, call: Callable[..., None], *args: Any) -> Timer:
        """Call once, when `advance` reaches the delay."""
        return self.clock.call_at(self.now() + delay_s, call, *args)

    def every(self, interval_s: float, call: Callable[..., None], *args: Any) -> Timer:
        """Call repeatedly as `advance` moves the clock."""
        timer = _Repeated()

        def ring() -> None:
            timer.alarm = self.clock.call_at(self.now() + interval_s, ring)
            call(*args)

        timer.alarm = self.clock.call_at(self.now() + interval_s, ring)
        return timer

    def at(self, when: Callable[[float], float], call: Callable[..., None]) -> Timer:
        """Call at wall-clock times as `advance` moves the clock."""
        timer = _Repeated()

        def arm() -> None:
            wait_s = when(self.time()) - self.time()
            timer.alarm = self.clock.call_at(self.now() + wait_s, ring)

        def ring() -> None:
            arm()
            call()

        arm()
        return timer

    def spawn(self, work: Coroutine[Any, Any, None], *, source: bool = False) -> None:
        """Run a coroutine on the running loop until `close`."""
        self._tasks.append(asyncio.get_running_loop().create_task(work))

    def on_close(self, call: Callable[[], Awaitable[None] | None]) -> None:
        """Register a callback for `close`."""
        self._closers.append(call)

    @property
    def has_room(self) -> bool:
        """Whether the flow can take more messages; see `set_room`."""
        return self._room.is_set()

    async def room(self) -> None:
        """Wait until the flow can take more messages."""
        await self._room.wait()

    def on_room(self, call: Callable[[bool], None]) -> None:
        """Register a callback for `set_room`."""
        self._room_listeners.append(call)

    def set_room(self, room: bool) -> None:
        """Apply or release backpressure, and notify the node as in a run."""
        (self._room.set if room else self._room.clear)()
        for call in self._room_listeners:
            call(room)

    @property
    def deliveries(self) -> None:
        """None: there is no engine."""

    def hold(self, msg: Message) -> None:
        """Return None: no source expects an acknowledgement."""

    def at_run_end(self, call: Callable[[], Awaitable[None] | None]) -> None:
        """Call something after the node has been closed."""
        self._closers.insert(0, call)

    def upstream(self) -> dict[str, UpstreamNode]:
        """Return only this node, to which no wire leads."""
        return {self.id: UpstreamNode(self.name, None)}

    def batch_of(self, msg: Message) -> None:
        """Return None: the test sends each message itself."""

    @property
    def is_in_batch(self) -> bool:
        """False: a test sends messages whenever it likes."""
        return False

    @property
    def feeds_markdown(self) -> bool:
        """False: there are no other nodes."""
        return False

    def downstream(self) -> list[Node]:
        """Return nothing: there are no other nodes."""
        return []

    def same_type(self) -> dict[str, tuple[Mapping[str, Any], Node | None]]:
        """Return nothing: there are no other nodes."""
        return {}

    def merging_nodes(self) -> dict[str, Node]:
        """Return nothing: there are no other nodes."""
        return {}

    def label_of(self, node: str) -> str:
        """Return the ID: there are no other nodes."""
        return node

    def receivers(self, node: str) -> list[tuple[str, Any]]:
        """Return no nodes: the wires end in `sent`."""
        return []

    @property
    def is_in_notebook(self) -> bool:
        """False: the test runs the node alone."""
        return False

    def is_outcome_awaited(self, msg: Message) -> bool:
        """Return True: the test waits for it."""
        return True

    def on_any_error(self, call: Callable[[str, Message | None], None]) -> None:
        """Do nothing: there are no other nodes."""

    def watch_backlog(self, backlog: Callable[[], Iterable[Message]]) -> None:
        """Do nothing: the node is never restarted."""

    def watch_inputs(self, missing: Callable[[], str]) -> None:
        """Do nothing: no run asks for a verdict."""

    @property
    def may_lack_inputs(self) -> bool:
        """False: no node comes before this one."""
        return False

    def press(self, cause: str = "") -> Callable[[], None]:
        """Apply backpressure until the returned function is called."""
        self.set_room(False)
        return lambda: self.set_room(True)

    def explain_backlog(self, cause: str) -> None:
        """Do nothing: there is no flow whose status could show it."""

    def report_stall(self, cause: str) -> Callable[[], None]:
        """Do nothing: there is no flow whose status could show it."""
        return lambda: None

    def explain_no_room(self) -> str:
        """Return why `has_room` is false."""
        return "the queue is full"

    def now(self) -> float:
        """Return virtual monotonic seconds."""
        return self.clock.now()

    def time(self) -> float:
        """Return virtual seconds since the epoch."""
        return self.clock.time()

    def new_id(self) -> str:
        """Return a fresh id, the same ones with the same seed."""
        return f"{self._rng.getrandbits(64):016x}"

    def source_id(self) -> str:
        """Return a fresh id."""
        return self.new_id()

    def random(self) -> float:
        """Return a random number in [0, 1), the same ones with the same seed."""
        return self._rng.random()

    def env(self, name: str) -> Any:
        """Return a value of the given environment, or UNDEFINED."""
        return self._environment.get(name, UNDEFINED)

    def env_names(self) -> list[str]:
        """Return the names of the given environment."""
        return list(self._environment)

    @property
    def process_environment(self) -> Mapping[str, str]:
        """Return the given environment."""
        return self._environment

    def keep(self, held: Callable[[], Iterable[Any]]) -> list[Any]:
        """Register the function that lists the node's held items, and return `kept`."""
        self._held = held
        return list(self.kept)

    def held(self) -> list[Any]:
        """Return copies of the items that the node holds now, as they would be stored."""
        return [clone_value(piece) for piece in self._held()]

    def context(self, scope: Scope) -> ContextStore:
        """Return a store in memory."""
        store = self._stores.get(scope)
        if store is None:
            store = self._stores[scope] = ScopeStore(scope, lambda name: self._values)
        return store

    def config_node(self, id: str) -> Any:
        """Return a given config node, or None."""
        return self._config_nodes.get(id)

    def link(self, target: Any, *, by_name: bool = False) -> Send:
        """Refuse: a test of one node has no link in nodes.

        Raises:
            UnknownNodeError: Always.
        """
        raise UnknownNodeError(f"target link-in node '{target}' not found")

    def on_link_return(self, call: Callable[[str, Message], None]) -> None:
        """Register the callback for `link_return`."""
        self._link_return = call

    def link_return(self, caller: str, call: str, msg: Message) -> bool:
        """Hand a message back to this node when it is the caller."""
        if caller != self.id or self._link_return is None:
            return False
        self._link_return(call, msg)
        return True

    def service(self, protocol: type[ServiceT]) -> ServiceT:
        """Return a given service.

        Raises:
            PlatformError: There is none.
        """
        implementation: ServiceT | None = self._services.get(protocol)
        if implementation is None and OptionalServices in self._services:
            implementation = self._services[OptionalServices].get(protocol)
        if implementation is None:
            raise PlatformError(
                f"The service {protocol.__name__} is not available in this test. Pass "
                f"FakeContext(services={{{protocol.__name__}: ...}})."
            )
        return implementation


class _Repeated:
    """A timer that repeats until it is canceled."""

    alarm: VirtualAlarm

    def cancel(self) -> None:
        self.alarm.cancel()


def _drop(msg: Message) -> None:
    """Discard a message."""


def _recording_port(messages: list[Message]) -> Port:
    """Return a port with one wire, to a list; it adds no ids."""

    def handle(pair: tuple[Target, Message]) -> None:
        target, msg = pair
        target(msg)

    extend = CellType(handle)
    inbox = Inbox([], extend)
    inbox.bind(messages.append)
    port = Port((inbox,), 0, extend=extend, new_id=CellType(None))
    port.pass_on()
    return port
