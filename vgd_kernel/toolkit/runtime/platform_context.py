"""Internal extensions of `Context` for built-in nodes and for observers of streamed answers.

They depend on engine internals and may change in any release, so other node authors should not use
them. Every context has them at run time.
"""

from collections.abc import Awaitable, Callable, Collection, Hashable, Iterable, Mapping, Sequence
from dataclasses import field
from typing import Any, Protocol, cast

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.context import Context, Send
from vgd_kernel.model.message import UNDEFINED, Message
from vgd_kernel.model.node import Node
from vgd_kernel.toolkit.llm.questions import Question
from vgd_kernel.toolkit.runtime.batch_handler import GroupWork
from vgd_kernel.toolkit.runtime.buffering import Deliveries, Release


class StartsAtOnce:
    """Marks a run whose sources skip the delay of `PlatformContext.after_start`."""


class InNotebook:
    """Marks a run that a notebook or a canvas has started."""


@dataclass(frozen=True, slots=True)
class UpstreamNode:
    """A node in `PlatformContext.upstream`.

    Attributes:
        label: Its name for messages.
        config: None for a subflow instance, and for a node that could not be read.
        senders: The IDs of the enabled nodes that are wired to it.
        is_wired: A wire leads to it, if only from a disabled node.
        is_left_out: It did not start.
        disabled: The labels of the disabled nodes that are wired to it.
        wires: The output and the receiver's ID of each of its own wires.
        is_first_step: It gets a message when a user or a job runs the flow.
        waits: The engine makes it wait for all its branches.
        env: Its own ``ctx.env``.
        has_begun_batch: A user or a job has run the flow, which sent it a message.
    """

    label: str
    config: Node | None
    senders: tuple[str, ...] = ()
    is_wired: bool = False
    is_left_out: bool = False
    disabled: tuple[str, ...] = ()
    wires: tuple[tuple[int, str], ...] = ()
    is_first_step: bool = False
    waits: bool = False
    env: Callable[[str], Any] = field(default=lambda name: UNDEFINED, compare=False)
    has_begun_batch: bool = False


@dataclass(frozen=True, slots=True)
class Batch:
    """A message that `PlatformContext.run_batch` runs through the steps after its source.

    Attributes:
        subject: What the steps work for, such as the submission of a form or a loop's `Item`.
        timeout_s: The time limit, which does not count the wait for earlier batches.
        on_progress: Gets the numbers of finished steps and of all steps.
        parameters: Variables that only the steps have, and only during this batch.
        free_text: The names of the parameters that can be any text, and must not become code.
    """

    msg: Message
    subject: object
    timeout_s: float | None
    on_progress: Callable[[int, int], None]
    parameters: Mapping[str, Any]
    free_text: Collection[str]


class PlatformContext(Context, Protocol):
    """The full context of a node, including its internal members."""

    def done_all(self, msgs: Iterable[Message]) -> None:
        """Mark messages as fully handled. Costs nothing if there is no listener."""

    @property
    def refresh(self) -> Callable[[Iterable[Message]], None] | None:
        """Updates held inputs whose objects have since changed in Node.js; None if none can."""

    @property
    def run_id(self) -> str:
        """The ID of the run, under which its nodes can share resources."""

    @property
    def run_name(self) -> str:
        """The name of the flow or deployment replica. It is stable across restarts."""

    @property
    def is_in_notebook(self) -> bool:
        """Whether the run is marked as `InNotebook`, and so may run beside its deployment."""

    @property
    def has_time_limit(self) -> bool:
        """False if a step may take as long as it needs, so that default limits do not apply."""

    @property
    def completion_heard(self) -> bool:
        """Whether `done` has any listener."""

    @property
    def status_heard(self) -> bool:
        """Whether a status node gets this node's status."""

    @property
    def may_defer(self) -> bool:
        """Whether every receiver of a message sent now accepts a `Deferred` table."""

    @property
    def may_defer_to_cluster(self) -> bool:
        """Like `may_defer`, for a table on the cluster, which more nodes accept."""

    @property
    def may_share_tables(self) -> bool:
        """Whether no user code can reach the arrays of a table that is sent now."""

    @property
    def failures_are_read(self) -> bool:
        """Whether a failed message may reach a catch node or the dead-letter queue."""

    @property
    def wire_counts(self) -> tuple[int, ...]:
        """Number of wires per output port."""

    def upstream(self) -> Mapping[str, UpstreamNode]:
        """Return this node and all enabled nodes that lead to it, by ID. It scans all wires."""

    def downstream(self) -> Sequence[Node]:
        """Return the configs of the running nodes that this node leads to, the nearest first."""

    def same_type(self) -> Mapping[str, tuple[Mapping[str, Any], Node | None]]:
        """Return the entry and config of each node of this type, by ID in the order of the flow.

        A node that does not run has no config.
        """

    def merging_nodes(self) -> Mapping[str, Node]:
        """Return the configs on the other branches into the nodes of `downstream`, by ID."""

    def is_working(self, nodes: Collection[str]) -> bool:
        """Return whether some nodes may still send without a new event from outside."""

    async def run_batch(self, batch: Batch) -> BaseException | None:
        """Restart the steps after this node, send them a message, and wait until they are done.

        Returns the first error that nothing has caught. The node needs the role ``starts batches``.
        A step whose config has a true ``outlasts_batches`` is neither restarted nor awaited.
        """

    @property
    def is_in_batch(self) -> bool:
        """Whether this node's flow runs once, or the node is a step of a running `run_batch`."""

    def batch_of(self, msg: Message) -> Hashable:
        """Return a value that is equal for this node's messages of one batch; None in a stream."""

    @property
    def feeds_markdown(self) -> bool:
        """Whether this node leads to one that ``reads_markdown``. It is cheap to ask."""

    @property
    def is_batch_step(self) -> bool:
        """Whether this node is a step of some node's `run_batch`."""

    @property
    def awaits_batch(self) -> bool:
        """Whether only batches use what this node sends, and none of them runs now."""

    @property
    def batch(self) -> Batch | None:
        """The batch that this node is a step of now."""

    def is_outcome_awaited(self, msg: Message) -> bool:
        """Return whether a caller, batch, outbox or later step expects a result or error."""

    def on_any_error(self, call: Callable[[str, Message | None], None]) -> None:
        """Register a callback for ``(node ID, message)`` of the run's errors, caught or not."""

    @property
    def label(self) -> str:
        """The node's name in messages, which is its label on the canvas."""

    @property
    def senders(self) -> Sequence[tuple[str, str]]:
        """Id and name of the sender of each wire into this node, in the order of its inputs."""

    @property
    def only_receiver(self) -> Callable[[Message], Any] | None:
        """The current handler for output 0, if that has exactly one wire.

        It is what the receiver's ``start`` returned, unless the wire is tapped.
        """

    def count_sent(self, port: int, more: int) -> None:
        """Count messages that were handed to `only_receiver` directly."""

    def behind(self, handler: Callable[[Message], Any]) -> int | None:
        """Return the number of messages queued in the run after a handler's current one."""

    def following(self, handler: Callable[[Message], Any], most: int) -> list[Message]:
        """Dequeue the run's next messages for as long as they are for this handler.

        No other node's message is between them, so handling them together preserves the order.
        """

    def upcoming(self, handler: Callable[[Message], Any], most: int) -> list[Message]:
        """Return up to ``most`` next messages for this handler, without dequeuing them."""

    @property
    def order_is_seen(self) -> bool:
        """Whether handling a message early or late would be observable."""

    def soon(self, call: Callable[..., None], *args: Any) -> None:
        """Schedule a call after the messages that are queued now, before other loop work."""

    def next(self, call: Callable[..., None], *args: Any) -> None:
        """Schedule a call ahead of all queued work, so that a continuation keeps its turn."""

    def after_start(self, delay_s: float, call: Callable[..., None], *args: Any) -> None:
        """Call once, after a delay that counts from when the nodes of both engines have started."""

    def grouped(self, work: GroupWork) -> Callable[[Message], Awaitable[None]]:
        """Like ``parallel`` with one slot, but the waiting messages are processed together."""

    def press(self, cause: str = "") -> Callable[[], None]:
        """Hold back the sources that lead to this node, if the flow's policy is to wait.

        Nodes that feed something slower than the flow use this for backpressure. Call the returned
        function once to resume; that also happens when the node stops.

        Args:
            cause: Follows the node's name in the flow's status, as in "cannot reach the database".
                By default, the status says that the node cannot keep up.
        """

    def explain_backlog(self, cause: str) -> None:
        """Set what the status says instead of "cannot keep up", if it says that; "" resets it."""

    def report_stall(self, cause: str) -> Callable[[], None]:
        """Report a cause as `press` does, but let messages queue up instead of pausing sources."""

    def explain_no_room(self) -> str:
        """Return a clause that says why ``has_room`` is false."""

    @property
    def deliveries(self) -> Deliveries | None:
        """The tracker of messages that must be acknowledged. None in tests."""

    def hold(self, msg: Message) -> Release | None:
        """Report that the node still works on a message after its handler has returned.

        Until the result is called, a restart delivers the message again. The result is None in a
        run whose sources expect no acknowledgements.
        """

    def watch_backlog(self, backlog: Callable[[], Collection[Message]]) -> None:
        """Register the node's queue of unhandled input, which a restart redelivers."""

    def watch_questions(self, call: Callable[[Question | None], None]) -> None:
        """Register a callback for changes of the run's pending questions.

        It gets a new question once that is stored, and None for any other change.
        """

    def watch_inputs(self, missing: Callable[[], str]) -> None:
        """Register a function that names the input that the node still waits for, if any.

        It is called when the flow is idle. Text such as ``'"usage"'`` completes "still waits for
        ...", and fails the run. It is empty if the node has nothing incomplete.
        """

    @property
    def keeps_state(self) -> bool:
        """Whether a later run continues with what the nodes hold."""

    @property
    def may_lack_inputs(self) -> bool:
        """Whether a branch to this node was not taken, or a later run may bring its inputs."""

    def at_run_end(self, call: Callable[[], Awaitable[None] | None]) -> None:
        """Call something when the run has stopped, even if this node is closed earlier."""

    def source_id(self) -> str:
        """Return an ID for a message without a parent. Cheaper than `new_id`."""

    @property
    def resources(self) -> Mapping[str, float]:
        """The resources that the node requests in ``vgd.placement.resources``."""

    def env_names(self) -> Iterable[str]:
        """Return the names that `env` knows, of all levels."""

    @property
    def process_environment(self) -> Mapping[str, str]:
        """The variables of the process alone, as flows may see them."""

    def link(self, target: Any, *, by_name: bool = False) -> Send:
        """Return a function that sends a message to a *link in* node, as a link call does.

        Args:
            target: Its ID, or its name, which is looked up on the same tab first.
            by_name: Whether a name is accepted.

        Raises:
            UnknownNodeError: There is no such node, or several have the name.
        """

    def on_link_return(self, call: Callable[[str, Message], None]) -> None:
        """Register a callback for ``(call ID, message)`` when a link call returns."""

    def link_return(self, caller: str, call: str, msg: Message) -> bool:
        """Return a message to the calling node. False if it accepts no returns."""

    def on_uncaught(self, call: Callable[[str, Message], None]) -> None:
        """Register a callback for ``(text, message)`` of the run's uncaught errors."""

    def report_no_match(self, msg: Message) -> None:
        """Report a message that matches no rule, so that its caller need not wait.

        The node must declare ``passes_once`` and ``may_not_match``.
        """

    def on_request_end(self, msg: Message, call: Callable[[Message, str], None]) -> None:
        """Call back with ``(message, reason)`` if a request's message ends at an unwired output.

        Call this before sending the message.
        """

    def on_unanswered(self, call: Callable[[str, Message], None]) -> None:
        """Like `on_uncaught`, plus caught errors if no catch node leads to a return."""

    def label_of(self, node: str) -> str:
        """Return another node's name in messages, or its ID if the flow has no such node."""

    def receivers(self, node: str) -> Sequence[tuple[str, Node | None]]:
        """Return id and config of the nodes that a node is wired or linked to now."""

    def handled(self, *, is_on_loop: bool) -> Message | None:
        """Return the message that a node of the run is handling in this task or thread."""

    def has_default_timestamp(self, msg: Message) -> bool:
        """Return whether ``map()`` sent no payload, so that it is still an *inject* node's time."""

    def count(self, amounts: Mapping[str, float]) -> None:
        """Increment the node's named counters, such as tokens."""


def platform(ctx: Context) -> PlatformContext:
    """Cast a context to `PlatformContext`."""
    return cast("PlatformContext", ctx)


class StreamObserver(Protocol):
    """Is notified when a node starts or finishes streaming its answer to one message.

    Unlike ``ctx.follow``, it also gets the node and its input and output messages, from which a
    chat derives sources, costs and test cases. It must not modify them.
    """

    def began(self, node: str, msg: Message) -> None:
        """A node has started a stream (``ctx.pieces``) for this message."""

    def ended(self, node: str, msg: Message) -> None:
        """The node has the complete answer, and is about to send this message."""


class ObserverContext(Protocol):
    """The members of every engine context that stream observers use."""

    def configs(self) -> Mapping[str, Node]:
        """Return the config of each node that runs in this process, by id."""

    def failure(self, node: str) -> str:
        """Return why a node did not start; empty when it did."""

    def offered(self, name: str) -> Mapping[str, Callable[..., Any]]:
        """Return the handlers of a query (see ``ctx.offer``), by node ID."""

    def observe_streams(self, msgid: str, observer: StreamObserver) -> Callable[[], None]:
        """Set the only observer of a message. Returns a function that removes it."""


def observer_context(ctx: Context) -> ObserverContext:
    """Cast a context to `ObserverContext`."""
    return cast("ObserverContext", ctx)
