"""`Context`, the runtime API that the engine passes to ``Node.start``.

This module has only protocols, which the engine implements. Nodes get external resources, such as
the JavaScript engine, from ``ctx.service(PROTOCOL)`` (see `vgd_kernel.model.services`).
"""

from collections.abc import (
    Awaitable,
    Callable,
    Coroutine,
    Iterable,
    Mapping,
    MutableMapping,
    Sequence,
)
from types import TracebackType
from typing import Any, Literal, Protocol, TypeVar

from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.llm.questions import AnswerHandler, People, Question
from vgd_kernel.toolkit.llm.streaming import Follower, Pieces
from vgd_kernel.toolkit.telemetry.events import LogLevel, StatusFill, StatusShape
from vgd_kernel.toolkit.telemetry.faults import Fault

Send = Callable[[Message], None]
"""Sends a message on one port. The first wire gets the object, and the others get clones."""

Emitted = Message | Iterable[Message | Iterable[Message] | None] | None
"""Node-RED's return shapes: a message, or per port a message, a list of messages, or None."""

Scope = Literal["node", "flow", "global"]

DEFAULT_STORE = "default"
"""The alias of the context store that is used when none is named."""

ServiceT = TypeVar("ServiceT")


class Timer(Protocol):
    """A scheduled callback."""

    def cancel(self) -> None:
        """Cancel the callback. Does nothing if it has already run."""


class ContextStore(Protocol):
    """Key-value storage for one context scope (node, flow or global).

    Keys are Node-RED property paths (``a.b[0]``). ``$parent.a`` refers to ``a`` in the flow that
    contains a subflow instance, or in the global context on a tab. ``#:(store)::a`` selects a
    store, like the ``store`` argument. An unknown store falls back to the default. All stores are
    synchronous, because persistent stores are cached in memory while the flow runs.
    """

    def get(self, path: str, store: str = DEFAULT_STORE) -> Any:
        """Return the value itself (not a copy), or UNDEFINED.

        Raises:
            ExpressionError: The path is missing or invalid.
        """

    def set(self, path: str, value: Any, store: str = DEFAULT_STORE) -> None:
        """Store the value without copying it, creating missing parents. UNDEFINED deletes it.

        Raises:
            ExpressionError: The path is missing or invalid.
        """

    def commit(self, path: str, store: str = DEFAULT_STORE) -> Awaitable[None] | None:
        """Return an awaitable that completes when the last value is committed, or raises.

        Returns None for every store except ``replicated``; see
        `vgd_kernel.toolkit.runtime.context_stores`.
        """

    def keys(self, store: str = DEFAULT_STORE) -> list[str]:
        """Return the top-level keys."""

    def values(self, store: str = DEFAULT_STORE) -> Mapping[str, Any]:
        """Return the top-level values, excluding seed values. Treat them as read-only."""

    @property
    def stores(self) -> Sequence[str]:
        """Names of the configured stores, the default one first."""

    @property
    def seed(self) -> Mapping[str, Any]:
        """Fallback values for keys that no store contains."""


class Places(Protocol):
    """A concurrency limit for one provider. ``async with`` acquires a slot, in FIFO order."""

    def pause(self, delay_s: float) -> None:
        """Admit no callers for a while, such as after a ``Retry-After`` response."""

    async def __aenter__(self) -> None:
        """Wait for a free slot."""

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Release the slot."""


class Cooperation(Protocol):
    """The methods of `Context` for concurrent work, streams, shared resources and approvals.

    A node that calls a language model uses most of them::

        def start(self, ctx):
            client = ctx.shared(self.model)              # shared by the config node

            async def work(msg):
                with ctx.pieces(msg, send=self.stream) as pieces:
                    async with client.places:            # one limit for all users of the provider
                        async for text in client.ask(msg["payload"]):
                            pieces.add(text)
                    return pieces.end({**msg, "payload": ...})

            return ctx.parallel(work, at_once=4)
    """

    def parallel(
        self, work: Callable[[Message], Awaitable[Any]], *, at_once: int, in_order: bool = True
    ) -> Callable[[Message], Awaitable[None]]:
        """Return a handler that processes several messages concurrently.

        If many more messages are waiting than are in progress, the flow's sources are paused.

        Args:
            work: Returns what to send, as for ``ctx.emit``. Its exceptions go to the catch nodes.
            at_once: The maximum number of messages in progress.
            in_order: Send results and errors in input order, instead of as they complete.
        """

    def cancel(self, msgid: str) -> bool:
        """Cancel a message in all `parallel` handlers of the run. Return whether any had it.

        Nothing is sent for it, no error is raised, and other messages are unaffected. Pending
        questions about it are closed.
        """

    def places(self, size: int) -> Places:
        """Return a new concurrency limit, for a config node to share among its users."""

    def pieces(self, msg: Message, *, send: bool = True) -> Pieces:
        """Start a streamed answer to a message; see `vgd_kernel.toolkit.llm.streaming`.

        Args:
            msg: The message to answer.
            send: Send the chunks on port 0. If False, only callers of `follow` receive them.
        """

    def follow(self, msgid: str, follower: Follower) -> Callable[[], None]:
        """Subscribe to all streams for a message. Returns a function that unsubscribes."""

    def share(self, thing: object) -> None:
        """Share an object, such as a client, with other nodes until this node stops.

        Config nodes start before their users and stop after them.
        """

    def shared(self, node: str) -> Any:
        """Return the object that a node shares, or None if it has none or is not running."""

    def offer(self, name: str, answer: Callable[..., Any], *, reads: bool = False) -> None:
        """Register a query that the canvas and ``run.ask`` can call until this node stops.

        Args:
            name: The name of the query.
            answer: Takes keyword arguments, and returns JSON data or an awaitable of it.
            reads: The query changes nothing, so users with read-only access may call it.
        """

    def people(
        self, go_on: AnswerHandler, *, on_change: Callable[[int], None] | None = None
    ) -> People:
        """Return the object with which this node asks a person. Call it once, in ``start``.

        Args:
            go_on: Called with each answer, including answers to questions from before a restart.
            on_change: Called with the number of pending questions, for a status.
        """

    def open_questions(self) -> list[Question]:
        """Return the pending questions of all nodes in the run, oldest first."""

    async def answer_question(self, id: str, answer: Any) -> None:
        """Answer a question of any node in the run, and wait until the answer is stored.

        Raises:
            UnknownQuestionError: The question is not pending.
            FlowError: The answer is invalid.
        """

    async def persist(self, *keys: str) -> None:
        """Store these keys of ``ctx.state``, or their deletion, before the next checkpoint.

        Returns immediately if the run does not store its state.
        """

    def report_starting(self, text: str) -> None:
        """Report that this node is not ready yet. ``vgd deploy`` waits until it is ready or fails.

        Args:
            text: What it waits for, such as ``connecting to HOST``.
        """

    def report_ready(self) -> None:
        """Report that this node works, or works again."""

    def report_fault(self, cause: str) -> None:
        """Report that this node does not work. Its deployment is degraded until `report_ready`.

        Nothing is logged or shown next to the node. If a node calls none of these three methods, a
        red status or an error at startup counts as a fault.
        """

    def obstacle(self, is_end: Callable[[Mapping[str, Any]], bool]) -> Fault | None:
        """Return the fault of a skipped node that blocks this node's messages, if there is one.

        Args:
            is_end: Returns whether a node's entry is a destination of the messages.
        """


class Context(Cooperation, Protocol):
    """The runtime API of a node. Not thread-safe unless stated otherwise.

    For slow work, streams and shared resources, see the methods of `Cooperation`. The platform's
    own nodes also use `vgd_kernel.toolkit.runtime.platform_context`.
    """

    @property
    def id(self) -> str:
        """The node ID."""

    @property
    def node_type(self) -> str:
        """The node type."""

    @property
    def name(self) -> str:
        """The node name, which may be empty."""

    @property
    def flow_id(self) -> str:
        """The ID of the tab or subflow instance that contains the node."""

    @property
    def send(self) -> Send:
        """Send to port 0; drops the message when the node has no port or no wire."""

    @property
    def outputs(self) -> tuple[Send, ...]:
        """One compiled sender per output port. Bind them once, outside the handler."""

    def send_all(self, msgs: Iterable[Message]) -> None:
        """Send several messages to port 0. Faster than calling `send` for each.

        An iterator is consumed lazily as earlier messages are handled, so the messages do not all
        have to be in memory. Its underlying data must not change in the meantime.
        """

    def emit(self, result: Emitted, *, clone_first: bool = False) -> None:
        """Send a result in the format that a Node-RED function returns.

        The first message is sent as is and the others are cloned. With ``clone_first``, all are
        cloned. A value that is not a message is reported as a node error.
        """

    def done(self, msg: Message) -> None:
        """Mark a message as fully handled, which triggers complete nodes.

        The engine calls this when a handler returns. If the class sets
        ``defers_done: ClassVar[bool] = True``, the node must call it instead.
        """

    def error(self, error: str | BaseException, msg: Message | None = None) -> None:
        """Report an error to the catch nodes in scope if ``msg`` is given, otherwise to the log.

        Raising an exception in a handler has the same effect.
        """

    def log(self, text: str, *, level: LogLevel = "info", msg: Message | None = None) -> None:
        """Write a line to the run's log."""

    def status(
        self,
        fill: StatusFill = "",
        shape: StatusShape = "",
        text: str = "",
        *,
        details: Mapping[str, Any] | None = None,
    ) -> None:
        """Set the node's status, or clear it if called without arguments.

        Args:
            fill: The color of the status icon.
            shape: The shape of the status icon.
            text: The status text.
            details: Additional keys for status nodes, such as ``event`` for socket nodes.
        """

    def debug(self, msg: Message, value: Any, property: str) -> None:
        """Show a clone of ``msg`` in the debug panel."""

    def display(self, bundle: dict[str, Any]) -> None:
        """Show a Jupyter MIME bundle next to the node and in the notebook."""

    def after(self, delay_s: float, call: Callable[..., None], *args: Any) -> Timer:
        """Schedule a one-time callback. It keeps the run busy, and is canceled on stop."""

    def every(self, interval_s: float, call: Callable[..., None], *args: Any) -> Timer:
        """Schedule a repeating callback, starting after one interval. The run can still be idle."""

    def at(self, when: Callable[[float], float], call: Callable[..., None]) -> Timer:
        """Schedule a callback at wall-clock times. ``when(now)`` returns the next epoch time."""

    def spawn(self, work: Coroutine[Any, Any, None], *, source: bool = False) -> None:
        """Run a coroutine in the background until stop. Its exceptions become node errors.

        The run is not idle while the coroutine runs, unless it is a ``source``, which runs until
        stop.
        """

    def on_close(self, call: Callable[[], Awaitable[None] | None]) -> None:
        """Register a cleanup callback. They run in reverse order after timers and tasks stop."""

    @property
    def has_room(self) -> bool:
        """Whether the flow can accept more messages. For sources that can skip messages."""

    async def room(self) -> None:
        """Wait until the flow can accept more messages.

        A source that reads from a socket or file should await this before each read, to apply
        backpressure. It returns immediately unless the flow is full or a node after this one has a
        backlog, and the flow's policy is to wait (`vgd_kernel.model.document.queue_limits`).
        """

    def on_room(self, call: Callable[[bool], None]) -> None:
        """Register a callback that gets False when the flow is full and True when it has room.

        Use this for push-based sources that can be paused. It stays registered until stop.
        """

    def now(self) -> float:
        """Return the run's monotonic time in seconds (virtual in tests)."""

    def time(self) -> float:
        """Return the run's wall-clock time in seconds since the epoch."""

    def new_id(self) -> str:
        """Return a new ID of 16 hex digits, for ``_msgid`` and ``parts.id``."""

    def random(self) -> float:
        """Return a random number in [0, 1) of the run's generator (seeded in tests)."""

    def env(self, name: str) -> Any:
        """Return an environment variable (node, group, tab, global, process) or UNDEFINED.

        This includes ``NR_NODE_ID``, ``NR_NODE_NAME``, ``NR_FLOW_ID``, ``NR_FLOW_NAME`` and so on.
        """

    @property
    def state(self) -> MutableMapping[str, Any]:
        """Node state that survives restarts. It must be plain, serializable data."""

    def keep(self, held: Callable[[], Iterable[Any]]) -> list[Any]:
        """Persist the node's buffered messages across restarts, if state is stored.

        Nodes that buffer messages call this once, in ``start``.

        Args:
            held: Called periodically to get the buffered items as plain data, such as messages or
                groups. Items that cannot be stored are skipped. Times are epoch seconds. For long
                queues, `vgd_kernel.toolkit.runtime.buffering.Backlog` makes checkpoints cheaper.

        Returns:
            The items that were previously stored for this node, if any.
        """

    def context(self, scope: Scope) -> ContextStore:
        """Return the context store of a scope, Node-RED's ``context``, ``flow`` and ``global``."""

    def config_node(self, id: str) -> Any:
        """Return a started config node (its frozen config), or None if it does not exist."""

    def service(self, protocol: type[ServiceT]) -> ServiceT:
        """Return the service that implements a protocol of `model.services` or of a feature.

        Raises:
            PlatformError: The service is not available in this run.
        """
