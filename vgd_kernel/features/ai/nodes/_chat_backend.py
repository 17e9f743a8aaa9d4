"""The chat operations of a *chat in* node, for the canvas, notebooks and the chat page."""

import base64
import binascii
import inspect
import re
import secrets
from collections.abc import Awaitable, Callable
from functools import wraps
from typing import Any

from vgd_kernel.features.ai.nodes._chat_case import case_of
from vgd_kernel.features.ai.nodes._chat_conversations import DOCUMENT_BYTES, Conversations
from vgd_kernel.features.ai.nodes._chat_store import ChatStore
from vgd_kernel.features.ai.nodes._chat_turn import ChatTurn, Json
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.values.well_formed import well_formed

IMAGE_BYTES = 3_000_000
"""Largest image; as base64 it stays below the 5 MB that Anthropic takes."""

MAX_TURNS = 200
"""The limit for one conversation, which is sent in full when it is opened."""

MAX_WAIT_S = 20.0
"""The limit for `ChatBackend.watch`; canvases and many proxies time out after 30 s."""

READ_OPERATIONS = ("about", "conversations", "image", "turns", "watch")
WRITE_OPERATIONS = ("delete", "rate", "reply", "say", "stop")
OWNER_OPERATIONS = ("case", "ratings")
"""Read-only operations that the chat page cannot use."""

_BUSY = "A response is still being generated in this conversation. Wait for it, or stop it."
_IMAGE = re.compile(r"data:image/(?:png|jpeg|gif|webp);base64,")
_SIGNATURES = (b"\x89PNG", b"\xff\xd8\xff", b"GIF8", b"RIFF")
_TYPES = {str: (str,), bool: (bool,), int: (int,), float: (int, float)}


class ChatBackend:
    """The chat operations of one user. A page visitor sees only their own conversations."""

    def __init__(self, chat: Conversations, visitor: str | None = None) -> None:
        """``visitor`` is None for the flow's owners."""
        self._chat = chat
        self._visitor = visitor

    def question(self, name: str) -> Callable[..., Awaitable[Any]]:
        """Return the handler of an operation, which validates its untrusted arguments."""
        method = getattr(self, name)
        signature = inspect.signature(method)

        @wraps(method)
        async def checked(**args: Any) -> Any:
            try:
                signature.bind(**args)
            except TypeError as error:
                raise FlowError(f"{name}: {error!s:.200}; expected {signature}.") from None
            for key, value in args.items():
                kind = signature.parameters[key].annotation
                if type(value) not in _TYPES[kind]:
                    raise FlowError(f"{name}: {key} is {value!r:.60}; expected a {kind.__name__}.")
            texts = {key: well_formed(text) for key, text in args.items() if isinstance(text, str)}
            return await method(**args | texts)

        return checked

    async def about(self) -> Json:
        config, ctx = self._chat.config, self._chat.ctx
        return {
            "title": config.name or str(ctx.env("NR_FLOW_NAME") or "Chat"),
            "greeting": config.greeting,
            "most_characters": config.most_characters,
            "image_bytes": IMAGE_BYTES if config.images else 0,
            "document_bytes": DOCUMENT_BYTES if self._takes_documents() else 0,
            "url": self._chat.url if self._visitor is None else "",
        }

    async def conversations(self) -> list[Json]:
        """Return the newest conversations: ``id``, ``title``, ``time``."""
        return await self._chat.stored(ChatStore.headings, self._visitor)

    async def turns(self, conversation: str) -> list[Json]:
        """Return the turns of a conversation; none when there is no such conversation."""
        return [self._view(turn) for turn in await self._turns(conversation)]

    async def watch(self, turn: str, after: int = -1, wait_s: float = 0) -> Json:
        """Return a turn as soon as it is newer than a revision, or when the time is over."""
        current = await self._turn(turn)
        if (answering := self._chat.answering.get(turn)) is not None and wait_s > 0:
            await answering.change_after(after, min(wait_s, MAX_WAIT_S))
        return self._view(current)

    async def image(self, turn: str) -> str:
        """Return the image of a turn as a data URL."""
        return await self._chat.stored(ChatStore.image, (await self._turn(turn)).id)

    async def ratings(self) -> list[Json]:
        return [turn.view() for turn in await self._chat.stored(ChatStore.rated)]

    async def case(self, conversation: str, name: str, live: bool = False) -> Json:
        """Return a conversation as a test case; ``live`` asks the models again."""
        if not name.strip():
            raise FlowError(
                "The test case has no name. Enter one that describes what the flow does."
            )
        turns = await self._turns(conversation)
        images = {turn.id: await self.image(turn.id) for turn in turns if turn.has_image}
        passages = {
            turn.id: await self._chat.passages(turns[:count]) for count, turn in enumerate(turns, 1)
        }
        return case_of(self._chat.ctx.id, name, turns, images, passages, is_live=live).to_json()

    async def say(
        self,
        text: str,
        conversation: str = "",
        image: str = "",
        document: str = "",
        filename: str = "",
    ) -> Json:
        """Send a message, in a new conversation unless one is named; return its turn."""
        chat = self._chat
        if document and not self._takes_documents():
            raise FlowError("This chat does not accept documents. Send text only.")
        if document and not text.strip():
            raise FlowError("The message is empty. Enter a question about the document.")
        self._check_message(text, image)
        self.check_ready()
        if conversation in chat.beginning:
            raise FlowError(_BUSY)
        id = conversation or secrets.token_hex(12)
        chat.beginning.add(id)
        try:
            before = await self._turns(conversation) if conversation else []
            if conversation:
                _check_room(before)
            attachment = await chat.uploads.read(filename, document) if document else None
            return self._view(await chat.begin(id, before, self._visitor, text, image, attachment))
        finally:
            chat.beginning.discard(id)

    async def stop(self, turn: str) -> Json:
        """Stop a turn, keeping its partial response."""
        current = await self._turn(turn)
        if (answering := self._chat.answering.get(turn)) is not None:
            answering.end("stopped")
        return self._view(current)

    async def reply(self, turn: str, question: str, answer: str) -> Json:
        """Answer a question that the flow has asked in a turn."""
        current = await self._turn(turn)
        if self._is_spectator:
            raise FlowError(
                "Only the flow's operators can answer this question. Wait for their answer."
            )
        own = (each for each in self._chat.ctx.open_questions() if each.id == question)
        pending = next(own, None)
        is_in_turn = any(each["id"] == question for each in current.questions)
        if pending is None or not is_in_turn or not current.is_open:
            raise FlowError("This question is no longer open. It may already have been answered.")
        self._chat.answering[turn].answered(question, pending.accept(answer))
        await self._chat.ctx.answer_question(question, answer)
        return self._view(current)

    async def rate(self, turn: str, rating: int) -> Json:
        """Give an answer thumbs up (1) or down (-1), or take that back (0)."""
        if rating not in (-1, 0, 1):
            raise FlowError(f"Invalid rating {rating!r:.60}; expected 1, -1 or 0.")
        current = await self._turn(turn)
        current.rating = rating
        current.revision += 1
        await self._chat.write(current)
        return self._view(current)

    async def delete(self, conversation: str) -> None:
        """Delete a conversation with its ratings, files and model memory."""
        if turns := await self._turns(conversation):
            await self.stop(turns[-1].id)
            await self._chat.stored(ChatStore.delete, conversation)
            await self._chat.forget(conversation)

    @property
    def _is_spectator(self) -> bool:
        return self._visitor is not None and not self._chat.config.visitors_answer

    def _view(self, turn: ChatTurn) -> Json:
        view = turn.view(has_details=self._visitor is None or self._chat.config.visitors_details)
        return {**view, "questions": []} if self._is_spectator else view

    async def _turns(self, conversation: str) -> list[ChatTurn]:
        return await self._chat.turns(ChatStore.turns, self._visitor, conversation)

    async def _turn(self, id: str) -> ChatTurn:
        turns = await self._chat.turns(ChatStore.turn, self._visitor, id)
        if not turns:
            raise FlowError("The message was not found. Its conversation may have been deleted.")
        return turns[0]

    def check_ready(self) -> None:
        """Raise a `FlowError` unless the flow can respond now."""
        chat = self._chat
        if not any(platform(chat.ctx).wire_counts):
            raise FlowError("The chat in node is not connected. Connect it and run the flow again.")
        if obstacle := chat.obstacle():
            is_shown = self._visitor is None or chat.config.visitors_details
            raise FlowError(
                f"The flow cannot respond: {obstacle if is_shown else 'a node has failed.'}"
            )
        if not chat.ctx.has_room:
            raise FlowError("The flow is busy. Try again in a moment.")

    def _takes_documents(self) -> bool:
        return self._chat.takes_documents(is_visitor=self._visitor is not None)

    def _check_message(self, text: str, image: str) -> None:
        config = self._chat.config
        if not text.strip() and not image:
            raise FlowError("The message is empty. Enter text or attach an image.")
        if len(text) > config.most_characters:
            raise FlowError(
                f"The message has {len(text):,} characters; the limit is "
                f"{config.most_characters:,}. Shorten it."
            )
        if image and not config.images:
            raise FlowError("This chat does not accept images. Send text only.")
        if image:
            _check_image(image)


def _check_room(turns: list[ChatTurn]) -> None:
    if not turns:
        raise FlowError(
            "The conversation was not found. It may have been deleted. Start a new one."
        )
    if turns[-1].is_open:
        raise FlowError(_BUSY)
    if len(turns) >= MAX_TURNS:
        raise FlowError(
            f"This conversation has reached the limit of {MAX_TURNS} messages. Start a new one."
        )


def _check_image(url: str) -> None:
    head = _IMAGE.match(url)
    if len(url) > IMAGE_BYTES * 4 // 3 + len("data:image/jpeg;base64,"):
        raise FlowError(
            f"The image is {len(url) * 3 / 4000000.0:.1f} MB; the limit is "
            f"{IMAGE_BYTES / 1000000.0:g} MB. Resize it."
        )
    try:
        data = base64.b64decode(url[head.end() :], validate=True) if head else b""
    except binascii.Error, ValueError:
        data = b""
    if not data.startswith(_SIGNATURES):
        raise FlowError("The image cannot be read. Use a PNG, JPEG, GIF or WebP file.")
