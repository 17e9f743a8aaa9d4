"""The outbox node: stores messages on disk, and forwards them until they are delivered."""

import asyncio
import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.features.edge.model import EdgeFiles, Queue, Stored
from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive, Timer, text_field
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import PlatformError, QueueFullError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.model.message import COPY_ID, copy_id
from vgd_kernel.nodes.storage._files import located
from vgd_kernel.nodes.storage._threaded_file import ThreadedFile
from vgd_kernel.system.retry import backoff_s
from vgd_kernel.toolkit.distribution.wires import WIRE_OUT, Wires
from vgd_kernel.toolkit.js.values import truthy
from vgd_kernel.toolkit.runtime.buffering import Release, derived_id
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.runtime.receipts import Receipt, Route, route_behind
from vgd_kernel.toolkit.security.guard import Reach

MAX_UNWRITTEN = 2000
"""The flow's sources pause when more messages than this are waiting to be written."""

BATCH = 100
REMOVE_EVERY_S = 0.25
"""Delivered messages count as waiting, and a crash resends them, until they leave the file."""
MAX_PAUSE_S = 60.0
FAILURES_BEFORE_WARNING = 2
MAX_WAIT_S = 86_400.0
"""Maximum receipt timeout. Each timeout resends the message to a node that may still hold it."""
STALLED_S = 5.0
"""Older messages are a backlog. A delivery that takes longer counts as ``stalled_seconds``."""
PERMANENT_FAILURES = frozenset({400, 413, 422})
"""HTTP statuses that mean the message is invalid, so a retry would fail too."""


class Outbox(Node):
    """Stores messages on disk until the downstream nodes have delivered them.

    Put it before *mqtt out*, *http request*, *influxdb out* or your own code, on the same worker (a
    wire to another worker has its own log, and counts as delivery). It needs no wire back. A failed
    delivery is retried after 1 s, backing off to once a minute; later messages wait, for weeks if
    necessary, and survive restarts.

    **Input**: any message. `msg.reset` empties the outbox.

    **Output**: the messages in order, each at least once. `msg.outbox` has its `number`, the time
    when it was `stored` (ms) and the `attempt`. Redelivered messages have the same number and
    `_msgid`.

    A message is **delivered** when all downstream nodes that contact external systems (or else the
    last ones) have finished with it without an error. So switches and filters belong before the
    outbox. An HTTP status of 400 or higher is a failure; after 400, 413 and 422, which mean that
    the message itself is invalid, it goes to the catch nodes. For *mqtt out*, QoS 0 is raised to 1.

    The file is identified by the name of the flow and the id of this node, on this machine. So give
    flows different names, and pin a deployment to its worker.
    """

    spec = NodeSpec(
        type="outbox",
        category="storage",
        color="#DEB887",
        icon="envelope",
        reaches="files",
        guarded=True,
        reaches_if="file",
        hears="receipt",
        tags=("store and forward", "offline", "queue", "buffer", "retry", "edge", "disk"),
        form={
            "size_mib": hint(half=True),
            "when_full": hint(
                half=True,
                labels={
                    "drop": "Drop the oldest messages",
                    "refuse": "Reject new messages (error)",
                },
            ),
            "at_once": hint(section="Delivery"),
            "attempts": hint(section="Delivery"),
            "timeout_s": hint(section="Delivery"),
        },
        browse={"file": Browse("new")},
    )
    matches_ids: ClassVar[bool] = True
    defers_done: ClassVar[bool] = True

    size_mib: float = Field(default=256, gt=0, le=1 << 20, title="Size (MiB)")
    when_full: Literal["drop", "refuse"] = Field(default="drop", title="When full")
    at_once: int = Field(
        default=1,
        ge=1,
        le=1000,
        title="Concurrent messages",
        description="Higher values are faster, but later messages can overtake one that fails.",
    )
    attempts: int = Field(
        default=0,
        ge=0,
        title="Attempts",
        description=(
            "After this many attempts, the message goes to the catch nodes. 0 retries forever."
        ),
    )
    timeout_s: float = Field(
        default=300,
        gt=0,
        title="Response timeout (s)",
        description="Doubles after each attempt that gets no response.",
    )
    file: Text = text_field(
        "", title="File", description="Stored as the folder FILE.log. Defaults to the state folder."
    )

    def reach(self) -> Reach:
        return Reach(write=[self.file] if self.file else [])

    def start(self, ctx: Context) -> Receive:
        writer = OutboxWriter(
            ctx, self.file, int(self.size_mib * 2**20), drops=self.when_full == "drop"
        )
        forwarder = OutboxForwarder(
            ctx, writer, at_once=self.at_once, attempts=self.attempts, timeout_s=self.timeout_s
        )

        def receive(msg: Any) -> None:
            if isinstance(msg, Receipt):
                forwarder.on_receipt(msg)
            else:
                writer.receive(msg)

        return receive


class OutboxWriter:
    """Writes an outbox's messages. Those that arrive during a write share the next commit.

    Attributes:
        file: The queue.
        changed: Set when the queue has changed.
        resets: The number of times it was emptied.
        count: The last known queue length.
        dropped: Messages dropped to make room since the queue was last empty.
    """

    def __init__(self, ctx: Context, path: str, size_bytes: int, *, drops: bool) -> None:
        """When full, ``drops`` discards the oldest messages instead of rejecting new ones."""
        self._ctx = platform(ctx)
        self._files = ctx.service(EdgeFiles)  # type: ignore[type-abstract]  # a protocol
        self._size_bytes, self._drops = size_bytes, drops
        place = located(ctx, "append")(path)
        self.file = ThreadedFile(
            ctx, partial(self._files.open_queue, self._ctx.run_name, ctx.id, place)
        )
        self.changed = asyncio.Event()
        self.resets = self.count = self.dropped = 0
        self._unwritten: list[tuple[Message, float, bytes | None]] = []
        self._holds: list[Release | None] = []
        self._is_writing = False
        self._release: Callable[[], None] | None = None
        self._busy: Timer | None = None
        self._stay_busy()
        ctx.on_close(self._write)

    def _stay_busy(self) -> None:
        """Keep the run busy with a timer until `allow_idle` is called."""
        self.allow_idle()
        self._busy = self._ctx.after(3600, self._stay_busy)

    def allow_idle(self) -> None:
        """Let the run be idle: nothing is left to send."""
        if self._busy is not None:
            self._busy.cancel()

    def receive(self, msg: Message) -> None:
        """Queue a message for writing. It is done once it is on disk."""
        data = None
        if not truthy(msg.get("reset")):
            data = self._files.pack({key: value for key, value in msg.items() if key != "res"})
            if len(data) > self._size_bytes:
                raise QueueFullError(
                    f"The message is {len(data):,} bytes, which exceeds the outbox size of "
                    f"{self._size_bytes:,}. Increase the outbox size."
                )
        self._unwritten.append((msg, self._ctx.time(), data))
        self._holds.append(self._ctx.hold(msg))  # its source must not count it as stored yet
        if len(self._unwritten) > MAX_UNWRITTEN and self._release is None:
            self._release = self._ctx.press()
        if not self._is_writing:
            self._is_writing = True
            self._ctx.spawn(self._write())

    async def _write(self) -> None:
        batch, self._unwritten = self._unwritten, []
        holds, self._holds = self._holds, []
        if self._release is not None:
            self._release()
            self._release = None
        errors: list[Exception | None] = []
        try:
            if batch:
                errors, dropped = await self.file.do(partial(self._put, batch))
                self._count_dropped(dropped)
        except PlatformError as error:
            errors = [error] * len(batch)
        for (msg, _, data), problem in zip(batch, errors, strict=True):
            self.resets += data is None
            if problem is None:
                self._ctx.done(msg)
            else:
                self._ctx.error(problem, msg)
        for release in filter(None, holds):
            release()
        if batch:
            self._stay_busy()
        self.changed.set()
        self._is_writing = bool(self._unwritten)
        if self._is_writing:
            self._ctx.spawn(self._write())

    def _put(
        self, batch: list[tuple[Message, float, bytes | None]], queue: Queue
    ) -> tuple[list[Exception | None], int]:
        """Return what went wrong with each message, and how many old ones were dropped."""
        errors: list[Exception | None] = []
        items: list[tuple[float, bytes]] = []
        size_bytes = queue.size_bytes
        for _, time_s, data in batch:
            errors.append(None)
            if data is None:
                queue.trim(0)
                items, size_bytes = [], 0
            elif self._drops or size_bytes + len(data) <= self._size_bytes:
                items.append((time_s, data))
                size_bytes += len(data)
            else:
                errors[-1] = QueueFullError(
                    f"The outbox is full ({queue.count + len(items):,} messages). Restore the "
                    "receiver, or increase the outbox size."
                )
        queue.put(items)
        dropped = queue.trim(self._size_bytes) if self._drops else 0
        self.count = queue.count
        return errors, dropped

    def _count_dropped(self, dropped: int) -> None:
        if not dropped:
            return
        if not self.dropped:
            self._ctx.log(
                "The outbox is full and is dropping its oldest messages. Restore the receiver, or "
                "increase the outbox size.",
                level="warn",
            )
        self.dropped += dropped
        self._ctx.count({"dropped": dropped})


@dataclass(slots=True)
class _Delivery:
    """A message in flight. ``open`` maps its ``_msgid`` to the nodes yet to confirm it."""

    item: Stored
    attempts: int = 0
    open: dict[str, set[str]] = field(default_factory=dict)
    error: str = ""
    is_waiting: bool = False
    is_hopeless: bool = False
    is_delivered: bool = False


class OutboxForwarder:
    """Sends an outbox's messages, waits for receipts, and retries on failure.

    Delivered messages are removed in batches, so a crash repeats up to `BATCH` of them.
    """

    def __init__(
        self, ctx: Context, writer: OutboxWriter, *, at_once: int, attempts: int, timeout_s: float
    ) -> None:
        self._ctx = platform(ctx)
        self._files = ctx.service(EdgeFiles)  # type: ignore[type-abstract]  # a protocol
        self._writer = writer
        self._at_once, self._attempts, self._timeout_s = at_once, attempts, timeout_s
        self._in_flight: dict[str, _Delivery] = {}
        self._finished: list[int] = []
        self._route = Route({}, frozenset())
        self._resets = self._damaged = self._counted = 0
        self._problem = ""
        self._shown: tuple[object, ...] = ()
        self._busy_since_s = self._oldest_s = math.inf
        self._queue: Queue | None = None
        ctx.on_close(self._remove_finished)
        ctx.spawn(self._run(), source=True)

    def _count_stall(self) -> None:
        if self._ctx.now() - self._busy_since_s >= STALLED_S:
            self._ctx.count({"stalled_seconds": 1})
        self._show(self._problem)

    def on_receipt(self, receipt: Receipt) -> None:
        """Record a downstream node's success or failure with a message."""
        msgid = str(receipt.msg.get("_msgid"))
        delivery = self._in_flight.get(msgid)
        mark = receipt.msg.get("outbox")
        if delivery is None or (isinstance(mark, Mapping) and self._is_late(mark, delivery)):
            return
        status = self._status_of(receipt)
        if receipt.error is None and status < 400:
            delivery.open[msgid].discard(receipt.node)
            if delivery.open[msgid]:
                return
            delivery.is_delivered = True
        else:
            if not delivery.open[msgid]:
                delivery.is_delivered = False  # as in Node-RED, *file* says done before its error
            del delivery.open[msgid], self._in_flight[msgid]
            delivery.error = receipt.error or f"HTTP status {status}"
            delivery.is_hopeless = status in PERMANENT_FAILURES
            receipt.is_kept = True  # the outbox retries it, or reports its own error
        delivery.is_waiting = False
        self._writer.changed.set()

    def _is_late(self, mark: Mapping[str, Any], delivery: _Delivery) -> bool:
        """Return whether a receipt is for an earlier message that had the same id."""
        return mark.get("number") != delivery.item.number and mark.get("number") in self._finished

    def _status_of(self, receipt: Receipt) -> int:
        config = self._route.nodes.get(receipt.node)
        is_request = config is not None and config.spec.type == "http request"
        source = receipt.msg if is_request else receipt.msg.get("influx_error")
        status = source.get("statusCode") if isinstance(source, Mapping) else 0
        return status if isinstance(status, int) else 0

    async def _run(self) -> None:
        writer = self._writer
        while True:
            writer.changed.clear()
            self._resets = writer.resets
            try:
                await self._remove_finished()
                items = await writer.file.do(self._read)
            except PlatformError as error:
                if self._problem != str(error):
                    self._ctx.error(error)
                self._show(str(error))
                await self._wait(5.0)
                continue
            if damaged := self._damaged - self._counted:
                self._counted += damaged
                self._ctx.count({"dropped": damaged})
                self._ctx.error(f"{damaged:,} messages in the outbox are corrupt. Check the disk.")
            if not items:
                writer.dropped = 0
            self._show("")
            if not items and not writer.changed.is_set():
                writer.allow_idle()
                await writer.changed.wait()
            if items:
                await self._deliver_batch(items)

    async def _deliver_batch(self, items: list[Stored]) -> None:
        """Deliver until one fails, or until it is time to remove the finished ones."""
        timer, end_s = self._ctx.every(1.0, self._count_stall), self._ctx.now() + REMOVE_EVERY_S
        try:
            for first in range(0, len(items), self._at_once):
                group = [_Delivery(item) for item in items[first : first + self._at_once]]
                if not await self._deliver(group) or self._ctx.now() >= end_s:
                    break
        finally:
            timer.cancel()

    def _read(self, queue: Queue) -> list[Stored]:
        items = queue.first(max(BATCH, self._at_once))
        self._writer.count, self._damaged = queue.count, queue.damaged
        self._queue, self._oldest_s = queue, items[0].time_s if items else math.inf
        return items

    async def _remove_finished(self) -> None:
        numbers, self._finished = self._finished, []
        if numbers:
            if any(it and it.spec.type == WIRE_OUT for it in self._route.nodes.values()):
                is_safe = asyncio.Event()  # the log of a wire takes over from this one
                self._ctx.service(Wires).when_safe(is_safe.set)  # type: ignore[type-abstract]
                await is_safe.wait()
            await self._writer.file.do(lambda queue: queue.remove(numbers))

    async def _deliver(self, group: list[_Delivery]) -> bool:
        """Retry until all are delivered or abandoned. Return whether one attempt sufficed."""
        failures, timeout_s = 0, self._timeout_s
        self._busy_since_s = self._ctx.now()
        while group and self._writer.resets == self._resets:
            self._find_route()
            if self._route.ends:
                for delivery in group:
                    self._send(delivery)
            await self._wait(timeout_s, lambda: not any(it.is_waiting for it in group))  # noqa: B023 - called at once
            if any(it.is_waiting for it in group):
                timeout_s = backoff_s(1, timeout_s, MAX_WAIT_S)
            group = [it for it in group if not self._is_settled(it)]
            if group:
                self._show(group[0].error if self._route.ends else "not wired to anything")
                if failures == FAILURES_BEFORE_WARNING:
                    text = f"Cannot deliver: {self._problem}. The messages wait on disk."
                    self._ctx.log(text, level="warn")
                pause_s = backoff_s(failures, 1.0, MAX_PAUSE_S)
                await self._wait(pause_s, lambda: all(it.is_delivered for it in group))  # noqa: B023 - as above
                group = [it for it in group if not self._is_settled(it)]
                failures += 1
        self._in_flight.clear()
        self._busy_since_s = math.inf
        return not failures and not group  # else the rest of the batch may have been dropped

    def _is_settled(self, delivery: _Delivery) -> bool:
        is_last = delivery.is_hopeless or 0 < self._attempts <= delivery.attempts
        if not delivery.is_delivered and is_last:
            times = "once" if delivery.attempts == 1 else f"{delivery.attempts} times"
            reason = f"The message was abandoned after being tried {times}: {delivery.error}"
            self._ctx.error(reason, self._message(delivery))
        if delivery.is_delivered or is_last:
            self._finished.append(delivery.item.number)
        return delivery.is_delivered or is_last

    def _find_route(self) -> None:
        before, self._route = self._route, route_behind(self._ctx.id, self._ctx.receivers)
        for id in self._route.nodes.keys() - before.nodes.keys():
            config = self._route.nodes[id]
            kind = builtin_type(config)
            if kind in ("switch", "rbe"):
                doubt = "may hold messages back, which then never count as delivered. Put it before"
            elif kind == "mqtt out" and str(getattr(config, "qos", "")) == "0":
                doubt = "uses QoS 0 and drops messages while its broker is offline. Use QoS 1 after"
            else:
                continue
            self._ctx.log(f'The node "{self._ctx.label_of(id)}" {doubt} the outbox.', level="warn")

    def _message(self, delivery: _Delivery) -> Message:
        item = delivery.item
        msg = self._files.unpack(item.data)
        stored_ms = item.time_s * 1000
        msg["outbox"] = {"number": item.number, "stored": stored_ms, "attempt": delivery.attempts}
        return msg

    def _send(self, delivery: _Delivery) -> None:
        delivery.attempts += 1
        msg = self._message(delivery)
        msgid = str(msg.get("_msgid") or "")
        if COPY_ID in msg and self._at_once > 1 and copy_id(msg) != msgid:
            # Copies may be in flight together, and a random ID would differ after a restart.
            msgid = msg["_msgid"] = derived_id(copy_id(msg))
        if not msgid or self._in_flight.get(msgid, delivery) is not delivery:
            msgid = msg["_msgid"] = self._ctx.new_id()  # receipts are matched by it
        ends = [self._route.nodes[id] for id in self._route.ends]
        if not msg.get("qos") and any(it and it.spec.type == "mqtt out" for it in ends):
            msg["qos"] = 1
        delivery.open[msgid] = set(self._route.ends)
        delivery.is_waiting, delivery.error = True, "no response"
        self._in_flight[msgid] = delivery
        self._ctx.send(msg)

    async def _wait(self, delay_s: float, is_over: Callable[[], bool] = lambda: False) -> None:
        """Wait for a timeout, a condition or a reset, and keep the status up to date."""
        changed, is_due = self._writer.changed, asyncio.Event()

        def ring() -> None:
            is_due.set()
            changed.set()

        timer = self._ctx.after(delay_s, ring)
        try:
            while not (is_due.is_set() or is_over() or self._writer.resets != self._resets):
                changed.clear()
                await changed.wait()
                if not is_over():
                    self._show(self._problem)
        finally:
            timer.cancel()

    def _show(self, problem: str) -> None:
        self._problem = problem
        if self._queue is not None:
            is_late = self._ctx.time() - self._oldest_s >= STALLED_S
            cause = problem or "the receiver is slow or unreachable"
            self._queue.problem = cause if is_late else ""
        count, dropped = self._writer.count - len(self._finished), self._writer.dropped
        if (count, dropped, problem) == self._shown:
            return
        self._shown = (count, dropped, problem)
        text = f"{count:,} waiting" + (f", {dropped:,} dropped" if dropped else "")
        if problem:
            self._ctx.status("red" if dropped else "yellow", "ring", f"{text}: {problem}")
        else:
            self._ctx.status("blue" if count else "green", "dot", text if count else "empty")
