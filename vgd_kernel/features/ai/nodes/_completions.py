"""Serves a chat flow through OpenAI's chat completions API, as an ASGI application.

A client is a visitor of the chat, with a visitor's limits. It sends its history with each request,
so each request is a conversation of one turn.
"""

from __future__ import annotations

import asyncio
import hmac
import json
import math
from collections.abc import AsyncIterator, Iterator
from typing import Any

from vgd_kernel.features.ai.nodes._chat_conversations import Answering, Conversations, StoreError
from vgd_kernel.features.ai.nodes._chat_desk import (
    IMAGE_BYTES,
    LONGEST_WAIT_S,
    MOST_TURNS,
    ChatDesk,
)
from vgd_kernel.features.ai.nodes._chat_page import BODY_S, MOST_REQUESTS
from vgd_kernel.features.ai.nodes._chat_store import ChatStore
from vgd_kernel.features.ai.nodes._chat_turn import MOST_ANSWER_CHARACTERS, ChatTurn, Json
from vgd_kernel.features.ai.nodes._completion_request import CompletionRequest
from vgd_kernel.features.ai.overrides import OVERRIDES
from vgd_kernel.model import Node
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.network import HttpServer
from vgd_kernel.model.platform_context import platform
from vgd_kernel.model.secrecy import redact
from vgd_kernel.model.type_names import builtin_type
from vgd_kernel.system.http import RateLimiter, TooLargeError, read_all

MOST_BYTES = 3 * IMAGE_BYTES
_VISITOR = "api"
_WRITERS = ("agent", "answer", "chat")


class _ApiError(Exception):
    """A response in OpenAI's error format."""

    def __init__(self, status: int, code: str, text: str, headers: Json | None = None) -> None:
        super().__init__(text)
        kind = "invalid_request_error" if status < 500 else "server_error"
        self.status, self.headers = status, headers or {}
        self.body = {"error": {"message": redact(text), "type": kind, "param": None, "code": code}}


def serve_completions(chat: Conversations, key: str) -> None:
    """Serve the API of a *chat in* node until the node stops.

    Raises:
        FlowError: There is no key.
    """
    if not key.strip() or key.startswith("${"):  # an environment variable that is not set
        raise FlowError(
            "The API has no key. Enter an API key in the chat in node, or clear the API path."
        )
    ctx = chat.ctx
    server = ctx.service(HttpServer)  # type: ignore[type-abstract]  # by protocol
    path = "/" + chat.config.api.strip().strip("/")
    try:
        ctx.on_close(server.add_app(path, CompletionsApi(chat, key.strip())))
    except FlowError as error:  # as for the page: a test may run beside the flow
        ctx.status("red", "ring", error.seen)
        ctx.log(f"The chat's API is unavailable: {error}", level="warn")
    else:
        if not chat.config.page.strip():
            ctx.status("green", "dot", f"API on port {server.port}")


class CompletionsApi:
    """Serves ``chat/completions`` and ``models``."""

    def __init__(self, chat: Conversations, key: str) -> None:
        self._chat = chat
        self._desk = ChatDesk(chat, _VISITOR)
        self._authorization = f"Bearer {key}".encode()
        self._rate = RateLimiter(chat.config.api_per_minute, strict=True)
        self._requests = 0
        self._has_untrusted: bool | None = None

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        if scope["type"] != "http":
            await send({"type": "websocket.close"})
            return
        self._requests += 1
        try:
            await self._serve(scope, receive, send)
            return
        except _ApiError as error:
            failure = error
        except StoreError as error:  # it names a path of the server
            self._chat.ctx.log(str(error), level="error")
            failure = _ApiError(500, "unavailable", "The chat is unavailable.")
        except TooLargeError:
            failure = _ApiError(413, "too_large", f"The request exceeds {MOST_BYTES:,} bytes.")
        except TimeoutError:
            failure = _ApiError(408, "timeout", f"The request timed out after {BODY_S:g} s.")
        except FlowError as error:
            failure = _ApiError(400, "invalid_request", str(error))
        finally:
            self._requests -= 1
        await _respond(send, failure.status, failure.body, failure.headers)

    async def _serve(self, scope: Any, receive: Any, send: Any) -> None:
        headers = dict(scope["headers"])
        if not hmac.compare_digest(headers.get(b"authorization", b""), self._authorization):
            text = "Missing or invalid API key. Send the header Authorization: Bearer KEY."
            raise _ApiError(401, "invalid_api_key", text, {"www-authenticate": "Bearer"})
        name = (await self._desk.about())["title"]
        model = {"id": name, "object": "model", "created": 0, "owned_by": "visualgriddev"}
        pages = {"models": {"object": "list", "data": [model]}, f"models/{name}": model}
        path = scope["path"][len(scope["root_path"]) :].strip("/")
        if scope["method"] == "GET" and path in pages:
            await _respond(send, 200, pages[path])
            return
        if (scope["method"], path) != ("POST", "chat/completions"):
            raise _ApiError(404, "not_found", "Not found. Use POST chat/completions or GET models.")
        self._admit()
        async with asyncio.timeout(BODY_S):
            length = headers.get(b"content-length", b"").decode("latin-1")
            request = CompletionRequest.read(await read_all(receive, MOST_BYTES, length) or b"")
        if request.model != name:
            text = f'The model "{request.model:.100}" does not exist. Use "{name}".'
            raise _ApiError(404, "model_not_found", text)
        answering = await self._begin(request)
        watcher = asyncio.create_task(_stop_on_disconnect(receive, answering))
        try:
            await (self._stream if request.stream else self._complete)(request, answering, send)
        finally:
            watcher.cancel()
            answering.end("stopped")
            await self._chat.forget(answering.turn.conversation)

    def _admit(self) -> None:
        now_s = self._chat.ctx.now()
        if self._requests > MOST_REQUESTS:
            raise _ApiError(503, "overloaded", "Too many open requests. Try again shortly.")
        if wait_s := math.ceil(self._rate.wait_s("", now_s)):
            text = f"Too many requests. Try again in {wait_s} s."
            raise _ApiError(429, "rate_limit_exceeded", text, {"retry-after": str(wait_s)})
        self._rate.count("", now_s)
        try:
            self._desk.check_ready()
        except FlowError as error:
            raise _ApiError(503, "unavailable", str(error)) from None

    async def _begin(self, request: CompletionRequest) -> Answering:
        *earlier, last = request.messages
        if len(earlier) >= 2 * MOST_TURNS:
            raise FlowError(f"There are more than {2 * MOST_TURNS} messages. Send fewer.")
        image, msg = "".join(last.images), request.properties()
        if OVERRIDES in msg and not self._has_model():
            raise FlowError(
                f"This flow has no model to apply {', '.join(msg[OVERRIDES])} to. Send the request "
                "without model parameters."
            )
        self._desk._check_message(last.text, image)
        for turn in earlier:
            if turn.role != "assistant" and turn.text.strip():
                self._desk._check_message(turn.text, "")
        if self._has_untrusted is None:
            is_stored = await self._chat.stored(ChatStore.has_untrusted, _VISITOR)
            self._has_untrusted = self._has_untrusted or is_stored
        if self._has_untrusted and msg["history"]:  # an earlier answer may repeat retrieved text
            msg["untrusted"] = True
        return await self._chat.begin_single(_VISITOR, last.text, image, msg)

    async def _complete(self, request: CompletionRequest, answering: Answering, send: Any) -> None:
        turn = answering.turn
        while turn.is_open:
            await answering.change_after(turn.revision, LONGEST_WAIT_S)
        ending, usage = self._outcome(turn)
        message = {"role": "assistant", "content": turn.answer, "refusal": None}
        choice = {"index": 0, "message": message, "logprobs": None, "finish_reason": ending}
        body = {
            **_head(request, turn),
            "choices": [choice],
            "usage": usage,
            "sources": turn.sources,
        }
        await _respond(send, 200, body)

    async def _stream(self, request: CompletionRequest, answering: Answering, send: Any) -> None:
        turn, has_begun = answering.turn, False
        head = {**_head(request, turn), "object": "chat.completion.chunk"}

        async def event(data: str) -> None:
            body = f"data: {data}\n\n".encode()
            await send({"type": "http.response.body", "body": body, "more_body": True})

        async def chunk(delta: Json, ending: str | None = None, **more: Any) -> None:
            nonlocal has_begun
            if not has_begun:  # until now, a failure could have its own status
                await _start(
                    send, 200, {"content-type": "text/event-stream", "x-accel-buffering": "no"}
                )
                has_begun, delta = True, {"role": "assistant", **delta}
            choice = {"index": 0, "delta": delta, "finish_reason": ending}
            await event(json.dumps({**head, "choices": [choice], **more}))

        try:
            async for text in _additions(answering, is_live=self._is_unedited()):
                await chunk({"content": text})
            ending, usage = self._outcome(turn)
            await chunk({}, ending, sources=turn.sources)
            if (request.stream_options or {}).get("include_usage"):
                await event(json.dumps({**head, "choices": [], "usage": usage}))
            await event("[DONE]")
        except _ApiError as error:
            if not has_begun:
                raise
            await event(json.dumps(error.body))
        await send({"type": "http.response.body", "body": b""})

    def _outcome(self, turn: ChatTurn) -> tuple[str, Json | None]:
        """Return the finish reason and the usage, or raise the turn's error."""
        self._has_untrusted = self._has_untrusted or turn.is_untrusted
        has_details = self._chat.config.visitors_details
        if turn.state != "done":
            text = turn.view(has_details=has_details)["error"] or "The response was stopped."
            # a retry would run the flow's tools again
            raise _ApiError(500, "flow_failed", text, {"x-should-retry": "false"})
        read, written = (turn.usage.get(name, 0) for name in ("input_tokens", "output_tokens"))
        usage = {
            "prompt_tokens": read,
            "completion_tokens": written,
            "total_tokens": read + written,
        }
        is_cut = turn.is_truncated or len(turn.answer) > MOST_ANSWER_CHARACTERS
        return "length" if is_cut else "stop", usage if has_details else None

    def _is_unedited(self) -> bool:
        """Return whether model output is the final response; a stream cannot retract text."""
        ctx = platform(self._chat.ctx)
        for id, config in self._downstream():
            type = builtin_type(config)
            after = {builtin_type(each) for _, each in ctx.receivers(id)} - {"chat out", "debug"}
            if type in ("langgraph", "link call", "link out") or (type in _WRITERS and after):
                return False
        return True

    def _has_model(self) -> bool:
        """Tell whether the wires lead to a node that applies a message's model parameters."""
        return any(
            builtin_type(config) in _WRITERS and getattr(config, "model", "")
            for _, config in self._downstream()
        )

    def _downstream(self) -> Iterator[tuple[str, Node]]:
        ctx = platform(self._chat.ctx)
        reached, ahead = {ctx.id}, [ctx.id]
        while ahead:
            for id, config in ctx.receivers(ahead.pop()):
                if config is not None and id not in reached:
                    reached.add(id)
                    ahead.append(id)
                    yield id, config


async def _additions(answering: Answering, *, is_live: bool) -> AsyncIterator[str]:
    """Yield an answer as it grows, and empty text to keep a silent connection open."""
    turn, sent, calls = answering.turn, "", 0
    while turn.is_open or turn.state == "done":
        revision, answer, is_done = turn.revision, turn.answer, not turn.is_open
        if (is_live or is_done) and not sent.endswith(answer):
            if answer.startswith(sent):
                addition = answer[len(sent) :]
            elif len(turn.tools) > calls:  # what was sent led up to a tool call
                addition, calls = f"\n\n{answer}", calls + 1
            else:
                text = "The flow replaced the answer after part of it was streamed."
                raise _ApiError(500, "flow_failed", text)
            sent = answer
            yield addition
        if is_done:
            return
        await answering.change_after(revision, LONGEST_WAIT_S)
        if turn.revision == revision:
            yield ""


async def _stop_on_disconnect(receive: Any, answering: Answering) -> None:
    await receive()  # after the body, the only event is the disconnect
    answering.end("stopped")


def _head(request: CompletionRequest, turn: ChatTurn) -> Json:
    return {
        "id": f"chatcmpl-{turn.id}",
        "object": "chat.completion",
        "created": int(turn.time),
        "model": request.model,
    }


async def _start(send: Any, status: int, headers: Json) -> None:
    headers = {"cache-control": "no-store", "x-content-type-options": "nosniff", **headers}
    pairs = [(name.encode(), value.encode()) for name, value in headers.items()]
    await send({"type": "http.response.start", "status": status, "headers": pairs})


async def _respond(send: Any, status: int, body: Any, headers: Json | None = None) -> None:
    await _start(send, status, {"content-type": "application/json", **(headers or {})})
    await send({"type": "http.response.body", "body": json.dumps(body).encode()})
