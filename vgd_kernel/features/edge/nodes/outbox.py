"""The outbox node: stores messages on disk, and forwards them until they are delivered."""

import asyncio
import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.features.edge.forwarder import OVERFLOW_BYTES, Forwarder
from vgd_kernel.features.edge.model import Queue, Stored
from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive, Timer, text_field
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import PlatformError, QueueFullError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.model.message import COPY_ID, POSTPONED, SERIES, copy_id
from vgd_kernel.nodes.storage._files import located
from vgd_kernel.system.retry import backoff_s
from vgd_kernel.toolkit.distribution.wires import WIRE_OUT, Wires
from vgd_kernel.toolkit.js.values import truthy
from vgd_kernel.toolkit.runtime.buffering import Release, derived_id
from vgd_kernel.toolkit.runtime.receipts import Receipt, Route, route_behind
from vgd_kernel.toolkit.security.guard import Reach

MAX_UNWRITTEN = 2000
"""The flow's sources pause when more messages than this are waiting to be written."""

REMOVE_EVERY_S = 0.25
"""Delivered messages count as waiting, and a crash resends them, until they leave the file."""
MAX_PAUSE_S = 60.0
FAILURES_BEFORE_WARNING = 2
MAX_WAIT_S = 86_400.0
"""Maximum receipt timeout. Each timeout resends the message to a node that may still hold it."""
STALLED_S = 5.0
"""Older messages are a backlog. A delivery that takes longer counts as ``stalled_seconds``."""
MAX_SERIES, SERIES_S = 500, 1.0
"""A series for an *sql* node doubles up to this length, while each is written within this time."""
PERMANENT_FAILURES = frozenset({400, 413, 422})
"""HTTP statuses that mean the message is invalid, so a retry would fail too."""


class Outbox(Node):
    """Stores messages on disk until the downstream nodes have delivered them.

    Put it before *mqtt out*, *http request*, *influxdb out* or your own code, on the same worker (a
    wire to another worker has its own log, and counts as delivery). It needs no wire back. A failed
    delivery is retried after 1 s, backing off to once a minute; later messages wait, for weeks if
    necessary, and survive restarts.

    **When it is full**, it holds back its sources, so that a broker keeps their messages. It takes
    another 64 MiB from those that cannot wait, and then rejects messages with an error.

    **Input**: any message. `msg.reset` empties the outbox.

    **Output**: the messages in order, each at least once. `msg.outbox` has its `number`, the time
    when it was `stored` (ms) and the `attempt`. Redelivered messages have the same number and
    `_msgid`.

    A message is **delivered** when all downstream nodes that contact external systems (or else the
    last ones) have finished with it without an error. So switches and filters belong before the
    outbox. An HTTP status of 400 or higher is a failure; after 400, 413 and 422, which mean that
    the message itself is invalid, it goes to the catch nodes. For *mqtt out*, QoS 0 is raised to 1.

    An *sql* node that writes exactly once, and is wired directly to it and alone, gets up to 500
    messages at a time, still in order: after a failure, it writes none of the later ones.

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
                    "wait": "Hold back the sources",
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
    when_full: Literal["wait", "drop", "refuse"] = Field(default="wait", title="When full")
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
        return OutboxForwarder(ctx, self).receive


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
    is_postponed: bool = False


class OutboxForwarder(Forwarder):
    """Stores an outbox's messages, sends them, waits for receipts, and retries on failure.

    Messages that arrive during a write share the next commit.
    """

    def __init__(self, ctx: Context, node: Outbox) -> None:
        self._size_bytes = int(node.size_mib * 2**20)
        waits = node.when_full == "wait"
        path = located(ctx, "append")(node.file)
        super().__init__(ctx, self._size_bytes if waits else math.inf, path, node.at_once)
        self._limit_bytes = self._size_bytes + (OVERFLOW_BYTES if waits else 0)
        self._drops = node.when_full == "drop"
        self._at_once, self._attempts, self._timeout_s = node.at_once, node.attempts, node.timeout_s
        self._unwritten: list[tuple[Message, float, bytes | None]] = []
        self._holds: list[Release | None] = []
        self._is_writing = self._was_reset = False
        self._release: Callable[[], None] | None = None
        self._dropped = 0  # since the queue was last empty
        self._in_flight: dict[str, _Delivery] = {}
        self._route = Route({}, frozenset())
        self._series_length = 1
        self._problem = ""
        self._shown: tuple[object, ...] = ()
        self._busy_since_s = self._oldest_s = math.inf
        self._busy: Timer | None = None
        self._stay_busy()
        ctx.on_close(self._write)
        ctx.on_close(self._remove_finished)
        ctx.spawn(self._forward(), source=True)

    def _stay_busy(self) -> None:
        """Keep the run busy with a timer until `_allow_idle` is called."""
        self._allow_idle()
        self._busy = self._ctx.after(3600, self._stay_busy)

    def _allow_idle(self) -> None:
        """Let the run be idle: nothing is left to send."""
        if self._busy is not None:
            self._busy.cancel()

    def receive(self, msg: Any) -> None:
        if isinstance(msg, Receipt):
            self._on_receipt(msg)
        else:
            self._store(msg)

    # storing

    def _store(self, msg: Message) -> None:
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
                errors, dropped = await self._use(partial(self._put, batch))
                self._count_dropped(dropped)
        except PlatformError as error:
            errors = [error] * len(batch)
        for (msg, _, data), problem in zip(batch, errors, strict=True):
            self._was_reset |= data is None
            if problem is None:
                self._ctx.done(msg)
            else:
                self._ctx.error(problem, msg)
        for release in filter(None, holds):
            release()
        if batch:
            self._stay_busy()
        self._changed.set()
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
            elif self._drops or size_bytes + len(data) <= self._limit_bytes:
                items.append((time_s, data))
                size_bytes += len(data)
            else:
                errors[-1] = QueueFullError(
                    f"The outbox is full ({queue.count + len(items):,} messages). Restore the "
                    "receiver, or increase the outbox size."
                )
        queue.put(items)
        dropped = queue.trim(self._size_bytes) if self._drops else 0
        return errors, dropped

    def _count_dropped(self, dropped: int) -> None:
        if not dropped:
            return
        if not self._dropped:
            self._ctx.log(
                "The outbox is full and is dropping its oldest messages. Restore the receiver, or "
                "increase the outbox size.",
                level="warn",
            )
        self._dropped += dropped
        self._ctx.count({"dropped": dropped})

    # delivering

    def _count_stall(self) -> None:
        if self._ctx.now() - self._busy_since_s >= STALLED_S:
            self._ctx.count({"stalled_seconds": 1})
        self._show(self._problem)

    def _on_receipt(self, receipt: Receipt) -> None:
        """Record a downstream node's success or failure with a message."""
        msgid = str(receipt.msg.get("_msgid"))
        delivery = self._in_flight.get(msgid)
        mark = receipt.msg.get("outbox")
        if delivery is None or (isinstance(mark, Mapping) and self._is_late(mark, delivery)):
            return
        status = self._status_of(receipt)
        if POSTPONED in receipt.msg:
            delivery.is_postponed = True
        elif receipt.error is None and status < 400:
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
        self._changed.set()

    def _is_late(self, mark: Mapping[str, Any], delivery: _Delivery) -> bool:
        """Return whether a receipt is for an earlier message that had the same id."""
        return mark.get("number") != delivery.item.number and mark.get("number") in self._finished

    def _status_of(self, receipt: Receipt) -> int:
        config = self._route.nodes.get(receipt.node)
        is_request = config is not None and config.spec.type == "http request"
        source = receipt.msg if is_request else receipt.msg.get("influx_error")
        status = source.get("statusCode") if isinstance(source, Mapping) else 0
        return status if isinstance(status, int) else 0

    async def _recover(self, error: Exception) -> None:
        if self._problem != str(error):
            self._ctx.error(error)
        self._show(str(error))
        self._was_reset = False
        await self._wait(5.0)

    def _on_drained(self) -> None:
        self._dropped, self._oldest_s = 0, math.inf
        self._show("")
        if not self._count:
            self._allow_idle()

    async def _read(self) -> list[Stored]:
        self._was_reset = False
        self._changed.clear()
        return await super()._read()

    async def _deliver(self, items: list[Stored]) -> None:
        """Deliver until one fails, or until it is time to remove the finished ones."""
        self._oldest_s = items[0].time_s
        self._show("")
        timer, end_s = self._ctx.every(1.0, self._count_stall), self._ctx.now() + REMOVE_EVERY_S
        try:
            while group := [_Delivery(item) for item in self._next_group(items)]:
                items, start_s = items[len(group) :], self._ctx.now()
                has_worked = await self._deliver_group(group)
                is_quick = has_worked and self._ctx.now() - start_s < SERIES_S
                self._series_length = min(2 * self._series_length, MAX_SERIES) if is_quick else 1
                if not has_worked or self._ctx.now() >= end_s:
                    break
        finally:
            timer.cancel()

    def _next_group(self, items: list[Stored]) -> list[Stored]:
        """Return the first items that may be in flight together."""
        if not self._sends_series():
            return items[: self._at_once]
        by_id: dict[object, Stored] = {}
        for item in items[: self._series_length]:
            msgid = str(self._files.unpack(item.data).get("_msgid"))
            if by_id.setdefault(msgid, item) is not item:  # `_send` would give it another ID
                break
        return list(by_id.values())

    def _sends_series(self) -> bool:
        """Return whether the only receiver keeps the order of several messages; see `SERIES`."""
        configs: list[Any] = [config for _, config in self._ctx.receivers(self._ctx.id)]
        if self._at_once > 1 or [builtin_type(config) for config in configs] != ["sql"]:
            return False
        sql = configs[0]  # a stop repeats the series in flight, so it must skip what it has written
        return bool(sql.exactly_once and sql.transaction == "message" and not sql.table_names())

    async def _remove_finished(self) -> None:
        if self._finished and any(
            it and it.spec.type == WIRE_OUT for it in self._route.nodes.values()
        ):
            is_safe = asyncio.Event()  # the log of a wire takes over from this one
            self._ctx.service(Wires).when_safe(is_safe.set)  # type: ignore[type-abstract]
            await is_safe.wait()
        await super()._remove_finished()

    async def _deliver_group(self, group: list[_Delivery]) -> bool:
        """Retry until all are delivered or abandoned. Return whether one attempt sufficed."""
        failures, timeout_s, is_whole = 0, self._timeout_s, True
        self._busy_since_s = self._ctx.now()
        while group and not self._was_reset:
            self._find_route()
            if self._route.ends:
                series = self._ctx.new_id() if group[1:] and self._sends_series() else ""
                for position, delivery in enumerate(group):
                    self._send(delivery, {SERIES: (series, position)} if series else {})
            await self._wait(timeout_s, lambda: not any(it.is_waiting for it in group))  # noqa: B023 - called at once
            if any(it.is_waiting for it in group):
                timeout_s = backoff_s(1, timeout_s, MAX_WAIT_S)
            is_whole &= not any(it.is_postponed for it in group)
            group = [it for it in group if not (it.is_postponed or self._is_settled(it))]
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
        # else the rest of the batch may have been dropped, or must wait for postponed ones
        return is_whole and not failures and not group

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

    def _send(self, delivery: _Delivery, properties: Message) -> None:
        delivery.attempts += 1
        msg = self._message(delivery)
        msg.update(properties)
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
        delivery.is_waiting, delivery.is_postponed, delivery.error = True, False, "no response"
        self._in_flight[msgid] = delivery
        self._ctx.send(msg)

    async def _wait(self, delay_s: float, is_over: Callable[[], bool] = lambda: False) -> None:
        """Wait for a timeout, a condition or a reset, and keep the status up to date."""
        changed, is_due = self._changed, asyncio.Event()

        def ring() -> None:
            is_due.set()
            changed.set()

        timer = self._ctx.after(delay_s, ring)
        try:
            while not (is_due.is_set() or is_over() or self._was_reset):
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
        count, dropped = max(0, self._count - len(self._finished)), self._dropped
        if (count, dropped, problem) == self._shown:
            return
        self._shown = (count, dropped, problem)
        text = f"{count:,} waiting" + (f", {dropped:,} dropped" if dropped else "")
        if problem:
            self._ctx.status("red" if dropped else "yellow", "ring", f"{text}: {problem}")
        else:
            self._ctx.status("blue" if count else "green", "dot", text if count else "empty")
