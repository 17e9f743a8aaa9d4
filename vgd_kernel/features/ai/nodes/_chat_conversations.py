"""The conversations of a running *chat in* node: stored turns, open turns and file uploads."""

import asyncio
import base64
import re
import secrets
import sqlite3
import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import PureWindowsPath
from typing import Any, Concatenate, TypeVar

from vgd_kernel.features.ai.attachments import Attachment, AttachmentReader
from vgd_kernel.features.ai.chat_models import Usage
from vgd_kernel.features.ai.models.tool_usage import downstream_types, turn_of
from vgd_kernel.features.ai.nodes._chat_case import StepRecorder
from vgd_kernel.features.ai.nodes._chat_store import ChatStore
from vgd_kernel.features.ai.nodes._chat_turn import (
    MAX_RESPONSE_CHARS,
    ChatTurn,
    Json,
    State,
    answer_text,
    chat_message,
)
from vgd_kernel.model import Context, Message
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.context import Timer
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.services import Workplace, Workplaces
from vgd_kernel.system.tasks import wait_for_event
from vgd_kernel.toolkit.llm.details import detail_text
from vgd_kernel.toolkit.llm.questions import MAX_ANSWER_CHARS, QUESTION
from vgd_kernel.toolkit.llm.streaming import ERROR, TEXT, Piece
from vgd_kernel.toolkit.llm.usage_accounting import Account, accounts
from vgd_kernel.toolkit.runtime.folders import absolute_file, default_file
from vgd_kernel.toolkit.runtime.platform_context import observer_context, platform

ResultT = TypeVar("ResultT")

EMPTY = "The flow sent an empty answer. Set msg.payload before the chat out node."
INTERRUPTED = "The flow was stopped before it responded."
_ANSWERING = ("agent", "answer", "chat", "chat out", "langgraph", "wire out")

AFTER_ERROR_S = 10.0
"""How long a catch node has to find another answer after a model failed."""

ELSEWHERE = "(outside this chat)"


DOCUMENT_BYTES = 5_000_000
"""Largest file; as base64 it fits a WebSocket message of Jupyter."""

MAX_CHARACTERS, MAX_PASSAGES = 500_000, 2_000
"""Limits for all documents of a conversation, since each of its messages carries them."""

READ_S = 25.0
"""Canvases and many proxies give up after 30 s."""


class Uploads:
    """Reads the uploads of one chat, two at a time, off the event loop and within size limits."""

    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx
        self._readers = asyncio.Semaphore(2)

    async def read(self, name: str, url: str) -> Attachment:
        """Return the document in a data URL.

        Raises:
            FlowError: It is too large, unreadable or empty.
        """
        name = " ".join(PureWindowsPath(name).name.split())[-200:] or "document"
        data, is_over = _decoded(name, url), threading.Event()
        reader = self._ctx.service(AttachmentReader)  # type: ignore[type-abstract]  # by protocol

        def check(_: str) -> None:
            if is_over.is_set():
                raise asyncio.CancelledError

        try:
            async with asyncio.timeout(READ_S), self._readers:
                attachment = await asyncio.to_thread(lambda: reader.read(name, data, check))
        except TimeoutError:
            raise FlowError(
                f"{name} could not be read within {READ_S:g} s. Attach fewer pages."
            ) from None
        except ModuleNotFoundError as error:
            raise FlowError(
                f'{error.name} is not installed. Run pip install "visualgriddev[vectors]".'
            ) from None
        finally:
            is_over.set()
        if not attachment.passages:
            raise FlowError(f"{name} contains no text. Attach a different file.")
        return attachment


def _decoded(name: str, url: str) -> bytes:
    head, mark, encoded = url.partition(";base64,")
    if (size := len(encoded.rstrip("=")) * 3 // 4) > DOCUMENT_BYTES:
        raise FlowError(
            f"{name} is {size / 1e6:.1f} MB; the limit is {DOCUMENT_BYTES / 1e6:g} MB. Split it."
        )
    try:
        if mark and head.startswith("data:"):
            return base64.b64decode(encoded, validate=True)
    except ValueError:
        pass
    raise FlowError(f"{name} was not sent as a base64 data URL. Attach it again.")


def passages_of(documents: Iterable[tuple[str, list[Json] | None]]) -> list[Json]:
    """Return the passages of a conversation's documents; a later one replaces its namesake.

    Raises:
        FlowError: One is no longer stored, or together they are too large.
    """
    passages: list[Json] = []
    for name, own in dict(documents).items():
        if own is None:
            raise FlowError(f"{name} is no longer stored. Attach it to a new conversation.")
        passages += own
    size = sum(len(each["text"]) + len(each["citation"]) for each in passages)
    if size > MAX_CHARACTERS or len(passages) > MAX_PASSAGES:
        raise FlowError(
            f"The attached documents have {size:,} characters in {len(passages):,} passages; a "
            f"conversation takes {MAX_CHARACTERS:,} characters and {MAX_PASSAGES:,} passages. "
            "Attach a shorter document."
        )
    return passages


@dataclass(frozen=True, slots=True)
class ChatSettings:
    """The settings of a *chat in* node; see its fields."""

    name: str
    greeting: str
    page: str
    api: str
    api_per_minute: int
    stream: bool
    images: bool
    visitors_details: bool
    visitors_answer: bool
    most_characters: int
    timeout_s: float
    file: str
    documents: str


class StoreError(FlowError):
    """The file of the conversations cannot be used."""


class Conversations:
    """The chat state that a *chat in* node shares with *chat out* nodes and chat clients.

    Attributes:
        answering: The open turns by ID, and finished ones that are not stored yet.
        beginning: Conversations whose next turn is being stored.
        url: The chat page's URL; empty when there is none.
    """

    def __init__(self, ctx: Context, config: ChatSettings) -> None:
        """No file is opened until the first message."""
        self.ctx = ctx
        self.config = config
        self.answering: dict[str, OpenTurn] = {}
        self.beginning: set[str] = set()
        self.url = ""
        self.uploads = Uploads(ctx)
        tab = re.sub(r"\W+", "-", str(ctx.env("NR_FLOW_NAME") or "")).strip("-")[:80] or "flow"
        self._file = (
            absolute_file(ctx.service, config.file, "append")
            if config.file
            else default_file(ctx.service, f"{tab}.chats.sqlite", "append")
        )
        self._place: Workplace[ChatStore] | None = None
        self._is_closing = False
        platform(ctx).on_uncaught(self._fail)

    async def stored(
        self, method: Callable[Concatenate[ChatStore, ...], ResultT], *arguments: Any
    ) -> ResultT:
        """Call a method of the store, on its thread.

        Raises:
            StoreError: Names the file and the cause.
        """
        if self._place is None:
            places = self.ctx.service(Workplaces)  # type: ignore[type-abstract]  # by protocol
            self._place = places.open(self.ctx, partial(ChatStore, self._file, self.ctx.id))
            self.ctx.on_close(self._close)  # the last to be registered is the first to be called
        try:
            return await self._place.call(method, *arguments)
        except (sqlite3.Error, OSError) as error:
            raise StoreError(
                f"Could not store the conversations in {self._file}: {error}. The file was not "
                "changed. Move it away, or set a different file in the chat in node."
            ) from None

    async def begin(
        self,
        conversation: str,
        before: Sequence[ChatTurn],
        visitor: str | None,
        text: str,
        image: str,
        attachment: Attachment | None = None,
    ) -> ChatTurn:
        """Write the next turn of a conversation down, and send its message."""
        ctx = self.ctx
        turn = ChatTurn(secrets.token_hex(8), conversation, ctx.time(), text, bool(image))
        passages = await self.passages(before, attachment)
        if attachment:
            turn.document, turn.gaps = attachment.name, detail_text("; ".join(attachment.gaps))
        own = attachment.passages if attachment else ()
        await self.stored(ChatStore.add, turn, visitor, image, own)
        self._follow(turn)
        msg: Message = {
            "_msgid": turn.id,
            **chat_message(text, conversation, image, before, passages, turn.document),
        }
        ctx.send({**msg, "chat": {"node": ctx.id, "turn": turn.id}})
        return turn

    async def passages(
        self, turns: Sequence[ChatTurn], new: Attachment | None = None
    ) -> list[Json]:
        """Return the passages of the documents that were attached to some turns."""
        latest = {turn.document: turn.id for turn in turns if turn.document}
        stored = [(name, await self.stored(ChatStore.passages, id)) for name, id in latest.items()]
        return passages_of([*stored, (new.name, new.passages)] if new else stored)

    def takes_documents(self, *, is_visitor: bool) -> bool:
        """Return whether uploads are allowed; by default only for owners, if *retrieve* follows."""
        if is_visitor or self.config.documents != "auto":
            return self.config.documents == "always"
        return "retrieve" in downstream_types(self.ctx)

    async def turns(
        self,
        read: Callable[[ChatStore, str | None, str], list[ChatTurn]],
        visitor: str | None,
        id: str,
    ) -> list[ChatTurn]:
        """Return the current state of the turns that the store method ``read`` selects."""
        live = dict(self.answering)  # one may end, and be written, while the store is read
        stored = await self.stored(read, visitor, id)
        return [
            live[turn.id].turn
            if turn.id in live and not live[turn.id].turn.is_open
            else self._current(turn)
            for turn in stored
        ]

    async def begin_single(self, visitor: str, text: str, image: str, msg: Message) -> OpenTurn:
        """Begin a conversation of one turn, for a client that sends its own history in ``msg``."""
        ctx, session = self.ctx, secrets.token_hex(12)
        turn = ChatTurn(secrets.token_hex(8), session, ctx.time(), text, bool(image))
        await self.stored(ChatStore.add, turn, visitor, image)
        self._follow(turn)
        answering, origin = self.answering[turn.id], {"node": ctx.id, "turn": turn.id}
        ctx.send({**msg, "_msgid": turn.id, "payload": text, "session": session, "chat": origin})
        return answering

    def _current(self, turn: ChatTurn) -> ChatTurn:
        """Return a stored turn's current state; one that was waiting survives a restart."""
        if turn.is_open and turn.id not in self.answering:
            open_ids = {question.id for question in self.ctx.open_questions()}
            if any(question["id"] in open_ids for question in turn.questions):
                self._follow(turn)
            else:
                turn.state, turn.error = "failed", INTERRUPTED
        if (answering := self.answering.get(turn.id)) is None:
            return turn
        answering.refresh_questions()
        return answering.turn

    async def finish(self, id: str, node: str, msg: Message) -> None:
        """Finish an open turn with the message that reached a *chat out* node."""
        if id not in self.answering:
            for turn in await self.stored(ChatStore.turn, None, id):
                if turn.is_open and id not in self.answering:
                    self._follow(turn)  # it waited through a restart, and was answered elsewhere
        answering = self.answering.get(id)
        if answering is not None and answering.turn.is_open:
            answering.finish(node, msg)

    async def write(self, turn: ChatTurn) -> None:
        is_over = not turn.is_open
        await self.stored(ChatStore.save, turn.id, turn.rating, turn.to_text())
        if is_over:
            self.answering.pop(turn.id, None)

    def obstacle(self) -> str:
        """Return the failure of a node that did not start, unless an answer can come without it."""
        ctx, failures = platform(self.ctx), []
        if fault := ctx.obstacle(lambda entry: entry["type"] in _ANSWERING):
            return str(fault)
        reached, ahead = {ctx.id}, [ctx.id]
        while ahead:
            for id, config in ctx.receivers(ahead.pop()):
                if failure := observer_context(ctx).failure(id):
                    failures.append(failure)
                elif builtin_type(config) in _ANSWERING:
                    return ""
                elif config is not None and id not in reached:
                    reached.add(id)
                    ahead.append(id)
        return next(iter(failures), "")

    async def forget(self, conversation: str) -> None:
        """Make the models and graphs of this process forget a conversation."""
        ctx = observer_context(self.ctx)
        configs = ctx.configs()
        for node, forget in ctx.offered("forget").items():
            if node in configs and configs[node].spec.is_conversation_part:
                with suppress(FlowError):  # a graph that has no such thread
                    await forget(conversation)

    def _fail(self, text: str, msg: Message) -> None:
        if (answering := self.answering.get(turn_of(msg))) is not None:
            answering.end("failed", text)

    def _follow(self, turn: ChatTurn) -> None:
        self.answering[turn.id] = OpenTurn(
            self.ctx, turn, self._save, timeout_s=self.config.timeout_s, streams=self.config.stream
        )

    def _save(self, turn: ChatTurn) -> None:
        if not self._is_closing:
            self.ctx.spawn(self.write(turn))

    async def _close(self) -> None:
        self._is_closing = True
        remaining = list(self.answering.values())
        for answering in remaining:
            answering.leave()
            if answering.turn.state == "working":
                answering.end("failed", INTERRUPTED)
        for answering in remaining:
            await self.write(answering.turn)


class OpenTurn:
    """Tracks an open turn by observing its message's chunks, questions and errors.

    The turn finishes when its message reaches a *chat out* node or, in a flow without one, when a
    node has written a complete response. An uncaught error, Stop or inactivity also ends it. The
    timeout is paused while a question is open.
    """

    def __init__(
        self,
        ctx: Context,
        turn: ChatTurn,
        save: Callable[[ChatTurn], None],
        *,
        timeout_s: float,
        streams: bool,
    ) -> None:
        """Start observing; ``save`` is called when the turn pauses, resumes or finishes."""
        self.turn = turn
        self._ctx = ctx
        self._save = save
        self._timeout_s = timeout_s
        self._streams = streams
        self._configs = observer_context(ctx).configs()
        self._steps = StepRecorder(turn.steps, self._configs)
        self._stream = self._error = ""
        self._account = accounts[turn.id] = Account(self._count)
        self._usage_before: dict[str, Any] = {}
        self._changed = asyncio.Event()
        self._timer: Timer | None = None
        self._since_s = ctx.now()
        self._forget = (
            ctx.follow(turn.id, self._on_chunk),
            observer_context(ctx).observe_streams(turn.id, self),
            partial(accounts.pop, turn.id, None),
        )
        self._touch()

    async def change_after(self, revision: int, wait_s: float) -> None:
        """Wait until the turn is newer than a revision, or the time is up."""
        if self.turn.revision <= revision and self.turn.is_open:
            await wait_for_event(self._changed, wait_s)

    # Flow events

    def _count(self, usage: Usage) -> None:
        self.turn.add_usage(usage.to_json())
        self._touch()

    def began(self, node: str, msg: Message) -> None:
        """Record a model's input."""
        self._error = ""
        self._usage_before[node] = msg.get("usage")
        self._steps.began(node, msg)
        self.refresh_questions()
        self._touch()

    def ended(self, node: str, msg: Message) -> None:
        """Record a model's output; the payload is None if a graph paused to ask the user."""
        if not self.turn.is_open or msg.get("payload") is None:
            return
        is_outermost = self._steps.ended(node, msg)
        is_new = msg.get("usage") is not self._usage_before.pop(node, None)
        if is_new and builtin_type(self._configs.get(node)) not in _ANSWERING:  # its own client
            self.turn.add_usage(msg.get("usage"))
        self.turn.take_details(msg)
        if is_outermost and not any(builtin_type(c) == "chat out" for c in self._configs.values()):
            self.turn.answer = answer_text(msg.get("payload"))
            self.end("done")
        else:
            self._touch()

    def _on_chunk(self, piece: Piece, payload: Any) -> None:
        turn = self.turn
        if piece.kind == TEXT and self._streams and isinstance(payload, str):
            before = turn.answer if piece.id == self._stream else ""
            self._stream = piece.id
            turn.answer = before + payload[: max(0, MAX_RESPONSE_CHARS - len(before))]
        elif piece.kind == "tool":
            self._stream = ""  # what comes after a tool replaces what led up to it
            turn.take_tool(payload)
        elif piece.kind == QUESTION and isinstance(payload, Mapping):
            self._ask(payload)
        elif piece.kind == ERROR and turn.state == "working":
            self._error = str(payload)
        self._touch()

    def finish(self, node: str, msg: Message) -> None:
        """End with the message that reached a *chat out* node."""
        turn, error = self.turn, msg.get("error")
        self.refresh_questions()
        answer = answer_text(msg.get("payload"))
        is_empty = not answer.strip()
        if isinstance(error, Mapping) and (is_empty or msg["payload"] == turn.text):  # from a catch
            self.end("failed", str(error.get("message", "")))
            return
        turn.answer = answer
        turn.take_details(msg)
        with suppress(KeyError, TypeError):  # the message has the count of another process
            if not turn.usage or msg["usage"]["input_tokens"] > turn.usage["input_tokens"]:
                turn.usage = {}
                turn.add_usage(msg.get("usage"))
        self._steps.left(node, msg)
        if is_empty:
            self.end("failed", EMPTY)
        else:
            self.end("done")

    # Questions to the user

    def _ask(self, question: Mapping[str, Any]) -> None:
        details = question.get("details")
        if isinstance(details, Mapping) and details.keys() == {"tool", "args"}:
            details = details["args"] or None  # the text of an approval names the tool
        is_news = details not in (None, self.turn.text)
        self.turn.questions.append(
            {
                "id": question["id"],
                "text": detail_text(question["text"]),
                "details": detail_text(details, MAX_ANSWER_CHARS) if is_news else "",
                "choices": list(question["choices"]),
                "answer": None,
            }
        )
        self._steps.asked(question["id"], question["node"])
        self._error = ""
        self._enter("waiting")

    def answered(self, id: str, answer: str | None) -> None:
        """Record the answer to a question; None if it was answered outside the chat."""
        questions = self.turn.questions
        for question in questions:
            if question["id"] == id:
                question["answer"] = ELSEWHERE if answer is None else answer
        if answer is not None:
            self._steps.answered(id, answer)
        is_last = all(question["answer"] is not None for question in questions)
        self._enter("working" if is_last and self.turn.state == "waiting" else self.turn.state)
        self._touch()

    def refresh_questions(self) -> None:
        """Notice the questions that were answered on the canvas, in Python or by HTTP."""
        if self.turn.state == "waiting":
            still_open = {question.id for question in self._ctx.open_questions()}
            for question in self.turn.questions:
                if question["answer"] is None and question["id"] not in still_open:
                    self.answered(question["id"], None)

    # The end

    def end(self, state: State, error: str = "") -> None:
        """Finish the turn; if it was stopped, cancel the flow's remaining work."""
        if not self.turn.is_open:
            return
        self.turn.error = detail_text(error)
        self.turn.is_truncated |= self._account.is_truncated and state == "done"
        self.leave()
        self._enter(state)
        self._touch()
        if state == "stopped":
            self._ctx.cancel(self.turn.id)

    def leave(self) -> None:
        for forget in self._forget:
            forget()

    def _enter(self, state: State) -> None:
        now_s = self._ctx.now()
        if self.turn.state == "working":
            self.turn.seconds += now_s - self._since_s
        self.turn.state, self._since_s = state, now_s
        self._save(self.turn)

    def _touch(self) -> None:
        """Wake the watchers and restart the inactivity timer."""
        self.turn.revision += 1
        self._changed.set()
        self._changed = asyncio.Event()
        if self._timer is not None:
            self._timer.cancel()
        if self.turn.state == "working":
            wait_s = min(AFTER_ERROR_S, self._timeout_s) if self._error else self._timeout_s
            self._timer = self._ctx.after(wait_s, self._time_out)

    def _time_out(self) -> None:
        self.end(
            "failed",
            self._error
            or (
                f"No response was received for {self._timeout_s:g} s. Make sure that the message "
                "reaches a chat out node, or increase the chat in node's timeout."
            ),
        )
        self._ctx.cancel(self.turn.id)
