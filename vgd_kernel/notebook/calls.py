"""Request-response calls to a running flow (`LiveRun.call`), on the engine's loop."""

import asyncio
import itertools
import queue
from collections.abc import (
    AsyncIterator,
    Callable,
    Coroutine,
    Iterable,
    Iterator,
    Mapping,
    Sequence,
)
from concurrent.futures import Future
from functools import partial
from typing import Any, Literal

from vgd_kernel.engine import Run
from vgd_kernel.engine.execution.mapped_calls import MappedCall
from vgd_kernel.model import FlowDocument, Message, clone
from vgd_kernel.model.document.wiring import returns
from vgd_kernel.model.errors import CallError, UnknownNodeError
from vgd_kernel.model.registry import canonical_type, has_role, has_type
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.notebook.run_errors import with_traceback_of
from vgd_kernel.toolkit.builder.symbols import NodeId
from vgd_kernel.toolkit.llm.streaming import END, TEXT, Follower, Piece, piece_of
from vgd_kernel.toolkit.telemetry.events import Event, LogRecord
from vgd_kernel.toolkit.telemetry.faults import Fault, failures, summarize

CALLER = "vgd-call"
"""The caller's node ID in ``_linkSource``, where a link call node would put its own."""

_OVER = object()

MAX_NAMED_ERRORS = 20

STOPPED = "The flow has stopped. Start it again with flow.run()."

_NOT_A_MESSAGE = ("Cannot send a value of type", "Function tried to send a message of type")
"""How Python and JavaScript nodes report a discarded result. Other logged errors may be benign."""

OnError = Literal["raise", "return"]


class Calls:
    """The pending calls of one run.

    A response is a message that a *link out* node returns, or one that reaches the output node with
    the call's ``_msgid``, which nodes preserve.

    Attributes:
        document: The running flow.
    """

    def __init__(self, document: FlowDocument, run: Run) -> None:
        self.document = document
        self.on_call: Callable[[], None] = lambda: None
        self._run = run
        self._open: dict[str, asyncio.Future[Message]] = {}
        self._failing: dict[str, asyncio.Future[None]] = {}
        self._skipped: dict[str, list[str]] = {}  # errors that fail a call once its work is done
        self._unmatched = 0
        self._tapped: set[str] = set()
        self._watching = self._stopped = False
        self._numbers = itertools.count(1)
        self._unclaimed: LogRecord | None = None
        self._last_error: BaseException | None = None  # it is reported just before its log record

    async def call(
        self,
        msg: Message | Any,
        *,
        input: str | NodeId | None,
        output: str | NodeId | None,
        timeout_s: float,
        follower: Follower | None = None,
        mapped: MappedCall | None = None,
    ) -> Message:
        """Send a message and return the response; see `LiveRun.call`.

        A follower receives the streamed chunks. If such a call is canceled, so is its work.
        """
        if self._stopped:
            raise CallError(STOPPED)
        self.on_call()
        target = self._input(input)
        end = self._output(target, output)

        def is_end(entry: Mapping[str, Any]) -> bool:
            return entry["id"] == end or (target["type"] == "link in" and returns(entry))

        if fault := self._run.obstacle(target["id"], is_end):
            raise CallError(f"The flow cannot handle the call. {fault}")
        self._watch(end)
        id = f"{CALLER}-{self._run.id[:8]}-{next(self._numbers)}"
        sent = msg if isinstance(msg, dict) else {"payload": msg}
        if isinstance(msg, dict | list) or hasattr(msg, "shape"):  # data, unlike a model or a lock
            sent = clone(sent)
        sent |= {"_msgid": id}
        if target["type"] == "link in":
            sent["_linkSource"] = [{"id": id, "node": CALLER}]
        answer: asyncio.Future[Message] = asyncio.get_running_loop().create_future()
        self._open[id], unclaimed = answer, self._unclaimed
        unfollow = self._run.shared_state.follow(id, follower) if follower else None
        watching, unmatched = None, self._unmatched
        ends = self._run.message_ends
        if mapped is not None:
            mapped.gets_timestamp = "payload" not in sent and target.get("payloadType") == "date"
            self._run.shared_state.mapped_calls[id] = mapped
        try:
            if ends.may_end(target["id"]):
                ends.follow(id, target["id"], partial(_fail_unanswered, answer), output=end or "")
            self._run.inject(target["id"], sent)
            if fault := self._run.obstacle(target["id"], is_end, is_certain=False):
                watching = asyncio.ensure_future(self._fail_when_idle(answer, fault))
            async with mapped.timeout() if mapped else asyncio.timeout(timeout_s):
                return await answer
        except TimeoutError:
            for question in self._run.shared_state.open_questions():
                if question.msg.get("_msgid") == id:
                    raise CallError(
                        f"No response within {timeout_s:g} s, because node {question.node!r} is "
                        f"waiting for an answer: {question.text} Use run.questions() and "
                        'run.answer(). For a tool that changes nothing, set effect="reads".'
                    ) from None
            if mapped is not None and mapped.working:
                self._run.shared_state.cancel(id)  # or the items behind it could wait forever
                raise CallError(
                    f'No response within {timeout_s:g} s, because node "{mapped.working[-1]}" was '
                    "still working. Increase timeout_s."
                ) from None
            record = self._unclaimed if self._unclaimed is not unclaimed else None
            cause = summarize(failures(self._run.faults()))
            if not cause and self._unmatched != unmatched:
                cause = (
                    "Messages with a different _msgid reached the output, as they do after a split "
                    "node. To read them, use run.send(), run.wait() and run.values()."
                )
            raise CallError(
                f"No response from node {target['id']!r} within {timeout_s:g} s. Make sure that a "
                "message reaches the output or a link out node in return mode, or increase "
                "timeout_s."
                + (
                    f' While waiting, node "{record.name}" reported: {record.text}'
                    if record
                    else ""
                )
                + (f" {cause}" if cause else "")
            ) from None
        finally:
            ends.forget(id)
            self._open.pop(id, None)
            self._run.shared_state.mapped_calls.pop(id, None)
            self._skipped.pop(id, None)
            if failing := self._failing.pop(id, None):
                failing.cancel()
            if watching is not None:
                watching.cancel()
            if unfollow is not None:
                unfollow()
                if answer.cancelled():
                    self._run.shared_state.cancel(id)

    async def _fail_when_idle(self, answer: asyncio.Future[Message], fault: Fault | str) -> None:
        """End a call whose message may have been lost, unless another branch still responds."""
        await self._run.idle()
        if not self._run.shared_state.open_questions():
            _fail_unanswered(answer, fault)

    def stop(self) -> None:
        """Fail all pending and future calls, because the flow is stopping."""
        self._stopped = True
        for answer in self._open.values():
            if not answer.done():
                answer.set_exception(CallError(STOPPED))

    async def map(
        self,
        items: Iterable[Any],
        *,
        input: str | NodeId | None,
        output: str | NodeId | None,
        timeout_s: float,
        concurrency: int,
        errors: OnError,
        answered: Callable[[], None] = lambda: None,
    ) -> list[Any]:
        """Call with each item and return the answers in order; see `LiveRun.map`.

        ``answered`` is called when an item is done.
        """
        if hasattr(items, "__dataframe__") or hasattr(items, "iterrows"):
            raise CallError(
                "map() would iterate over the table's columns. To send each row, pass "
                '({"payload": row} for row in table.to_dict("records")). To send the whole table, '
                "use call()."
            )
        waiting = enumerate(items)
        results: dict[int, Any] = {}
        pending: dict[int, MappedCall] = {}

        async def work() -> None:
            for index, item in waiting:
                mapped = pending[index] = MappedCall(timeout_s)
                try:
                    answer = await self.call(
                        item, input=input, output=output, timeout_s=timeout_s, mapped=mapped
                    )
                except CallError as error:
                    named = CallError(f"item {index} ({item!r:.80}): {error}")
                    named.step_error = error.step_error
                    for note in getattr(error, "__notes__", ()):
                        named.add_note(note)
                    if errors == "raise":
                        raise named from None
                    results[index] = named
                else:
                    results[index] = answer if isinstance(item, dict) else answer.get("payload")
                    for later, call in pending.items():
                        if later > index and call.working:  # a server may answer one at a time
                            call.restart()
                del pending[index]
                answered()

        workers = [asyncio.ensure_future(work()) for _ in range(max(1, concurrency))]
        try:
            await asyncio.gather(*workers)
        finally:
            for worker in workers:
                worker.cancel()
        return [results[index] for index in sorted(results)]

    def _input(self, node: str | NodeId | None) -> Any:
        if node is not None:
            return self.document.find(node)
        return self._only(("link in", "inject", *self._input_types()), "input")

    def _input_types(self) -> list[str]:
        return sorted({canonical_type(e) for e in self.document if has_role(e, "input")})

    def _output(self, target: Any, node: str | NodeId | None) -> str | None:
        if node is not None:
            return str(self.document.find(node)["id"])
        if target["type"] == "link in" and any(map(returns, self.document)):
            return None
        return str(self._only(("debug",), "output")["id"])

    def _only(self, types: Sequence[str], what: str) -> Any:
        """Return the node of the first of these types that occurs exactly once."""
        for type_name in types:
            matches = [entry for entry in self.document if has_type(entry, type_name)]
            if len(matches) == 1:
                return matches[0]
        raise UnknownNodeError(
            f"The flow does not have exactly one {' or '.join(types)} node. Specify which node to "
            f"use: call(msg, {what}=NODE)."
        )

    def _watch(self, output: str | None) -> None:
        if not self._watching:
            self._watching = True
            self._run.unhandled.has_caller = self._has_caller
            self._run.observe(self._observe)
            self._run.observe_errors(self._note_error)
            self._run.answer_calls(CALLER, self._answer)
        if output is not None and output not in self._tapped:
            self._tapped.add(output)
            self._run.tap(output, lambda msg: self._answer(str(msg.get("_msgid", "")), msg))

    def _answer(self, call: str, msg: Message) -> None:
        answer = self._open.get(call)
        self._unmatched += not call.startswith(CALLER)
        piece = piece_of(msg)
        if answer is not None and not answer.done() and (piece is None or piece.kind == END):
            if call in self._skipped:
                answer.set_exception(_error_of(self._skipped[call]))
                return
            response = clone(msg)
            response.pop("_linkSource", None)
            answer.set_result(response)

    def _has_caller(self, error: LogRecord) -> bool:
        """Return whether an error belongs to a call that fails."""
        is_discarded = error.text.startswith(_NOT_A_MESSAGE)
        answer = self._open.get(error.msgid or (error.origin.cause if is_discarded else ""))
        if answer is None or answer.cancelled():
            return False
        return not answer.done() or answer.exception() is not None

    def _note_error(
        self, id: str, author: str, error: str | BaseException, msg: Message | None, is_caught: bool
    ) -> None:
        self._last_error = error if isinstance(error, BaseException) and not is_caught else None

    def _observe(self, event: Event) -> None:
        if isinstance(event, LogRecord) and event.level == "error":
            raised, self._last_error = self._last_error, None
            answer = self._open.get(event.msgid)
            if answer is None:
                self._unclaimed = event
                id = event.origin.cause
                is_waiting = id in self._open and id not in self._failing
                if is_waiting and event.text.startswith(_NOT_A_MESSAGE):
                    cause = f'The node "{event.name or event.node}" reported: {event.text}'
                    failing = self._fail_when_idle(self._open[id], cause)
                    self._failing[id] = asyncio.ensure_future(failing)
            elif not answer.done():
                errors = self._skipped.setdefault(event.msgid, [])
                errors.append(f'node "{event.name or event.node}": {event.text}')
                if not event.is_partial:
                    plan = self._run.plan_of(event.node)
                    entry = plan.entry if plan else {}
                    answer.set_exception(with_traceback_of(_error_of(errors), raised, entry))
                    return
                self._unclaimed = event  # for a timeout's message
                if event.msgid not in self._failing:
                    failing = self._fail_when_idle(answer, errors[0])
                    self._failing[event.msgid] = asyncio.ensure_future(failing)


def _fail_unanswered(answer: asyncio.Future[Message], cause: Fault | str) -> None:
    if not answer.done():
        answer.set_exception(CallError(f"The call received no response. {cause}"))


def _error_of(texts: Sequence[str]) -> CallError:
    more = len(texts) - MAX_NAMED_ERRORS
    rest = [f"(and {more:,} more)"] if more > 0 else []
    return CallError("\n".join([*texts[:MAX_NAMED_ERRORS], *rest]))


class AnswerPieces:
    """An iterable over the chunks of a streamed response. Iterating sends the request.

    Attributes:
        answer: The complete message, once the iteration has finished.
    """

    def __init__(self, call: Callable[[Follower], Coroutine[Any, Any, Message]]) -> None:
        self._call = call
        self.answer: Message | None = None

    def _begin(self, put: Callable[[Any], object]) -> Future[Message]:
        has_written = False

        def follow(piece: Piece, payload: Any) -> None:
            nonlocal has_written
            if piece.kind == TEXT:
                has_written = True
                put(payload)

        async def call() -> Message:
            answer = await self._call(follow)
            if not has_written:
                put(answer.get("payload"))
            return answer

        future = asyncio.run_coroutine_threadsafe(call(), engine_loop().loop)
        future.add_done_callback(lambda future: future.cancelled() or put(_OVER))
        return future

    def __iter__(self) -> Iterator[Any]:
        """Yield the chunks.

        Raises:
            CallError: See `LiveRun.call`.
        """
        arrived: queue.SimpleQueue[Any] = queue.SimpleQueue()
        future = self._begin(arrived.put)
        try:
            while (piece := arrived.get()) is not _OVER:
                yield piece
            self.answer = future.result()
        finally:
            future.cancel()

    async def __aiter__(self) -> AsyncIterator[Any]:
        """Yield the chunks without blocking the caller's event loop."""
        loop, arrived = asyncio.get_running_loop(), asyncio.Queue[Any]()

        def put(piece: Any) -> None:
            if not loop.is_closed():
                loop.call_soon_threadsafe(arrived.put_nowait, piece)

        future = self._begin(put)
        try:
            while (piece := await arrived.get()) is not _OVER:
                yield piece
            self.answer = future.result()
        finally:
            future.cancel()
