"""Serves a chat flow through OpenAI's chat completions API, as an ASGI application.

A client is a visitor of the chat, with a visitor's limits. It sends its history with each request,
so each request is a conversation of one turn.
"""

import asyncio
import json
import math
from collections.abc import AsyncIterator, Iterator
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from vgd_kernel.features.ai.chat_models import OVERRIDES, read_overrides
from vgd_kernel.features.ai.nodes._chat_backend import (
    IMAGE_BYTES,
    MAX_TURNS,
    MAX_WAIT_S,
    ChatBackend,
)
from vgd_kernel.features.ai.nodes._chat_conversations import Conversations, OpenTurn, StoreError
from vgd_kernel.features.ai.nodes._chat_page import BODY_S, MAX_REQUESTS
from vgd_kernel.features.ai.nodes._chat_store import ChatStore
from vgd_kernel.features.ai.nodes._chat_turn import MAX_RESPONSE_CHARS, ChatTurn, Json
from vgd_kernel.features.ai.nodes.graph_step import GraphStep
from vgd_kernel.model import Message, Node
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.http import RateLimiter, TooLargeError, read_all
from vgd_kernel.system.http_access import Access, Request
from vgd_kernel.toolkit.net.http import HttpServer, unguarded
from vgd_kernel.toolkit.runtime.platform_context import observer_context, platform
from vgd_kernel.toolkit.security.redaction import redact

MAX_BYTES = 3 * IMAGE_BYTES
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
        ctx.on_close(server.add_app(path, CompletionsApi(chat, key.strip()), unguarded))
    except FlowError as error:  # as for the page: a test may run beside the flow
        ctx.status("red", "ring", error.seen)
        ctx.log(f"The chat's API is unavailable: {error}", level="warn")
    else:
        if not chat.config.page.strip():
            if server.detour:
                ctx.log(server.detour, level="warn")
            ctx.status("green", "dot", f"API on port {server.port}")


# Parses an OpenAI chat completions request into a flow message.

_NEUTRAL: dict[str, tuple[Any, ...]] = {
    "frequency_penalty": (0,),
    "functions": ([],),
    "logit_bias": ({},),
    "logprobs": (False,),
    "modalities": (["text"],),
    "n": (1,),
    "presence_penalty": (0,),
    "response_format": ({"type": "text"},),
    "stop": ([], ""),
    "tool_choice": ("auto", "none"),
    "tools": ([],),
    "top_p": (1,),
}
"""Values that ask for nothing; many clients always send them."""

_LABELS = ("metadata", "safety_identifier", "user")
"""Parameters that only describe the request."""


class _Text(BaseModel):
    type: Literal["text"]
    text: str


class _Address(BaseModel):
    url: str


class _Image(BaseModel):
    type: Literal["image_url"]
    image_url: _Address


class _Turn(BaseModel):
    role: Literal["system", "developer", "user", "assistant"]
    content: list[_Text | _Image] | str

    @property
    def text(self) -> str:
        if isinstance(self.content, str):
            return self.content
        return "\n".join(part.text for part in self.content if isinstance(part, _Text))

    @property
    def images(self) -> list[str]:
        parts = [] if isinstance(self.content, str) else self.content
        return [part.image_url.url for part in parts if isinstance(part, _Image)]


class CompletionRequest(BaseModel):
    """The body of a request."""

    model_config = ConfigDict(extra="allow")

    model: str
    messages: list[_Turn] = Field(min_length=1)
    stream: bool | None = None
    stream_options: dict[str, Any] | None = None

    @classmethod
    def read(cls, body: bytes) -> CompletionRequest:
        """Parse a body.

        Raises:
            FlowError: It is invalid, or asks for something that a flow cannot provide.
        """
        try:
            request = cls.model_validate_json(body)
        except ValidationError as error:
            if any(each["input"] == "tool" and "role" in each["loc"] for each in error.errors()):
                raise FlowError("Tool calls in the history are not supported. Omit them.") from None
            first = error.errors()[0]
            place = ".".join(map(str, first["loc"][:3])) or "request body"
            raise FlowError(f"Invalid {place}: {first['msg']}.") from None
        if request.messages[-1].role != "user":
            raise FlowError('The last message must have the role "user".')
        if len(request.messages[-1].images) > 1:
            raise FlowError("The message has several images. Send one at a time.")
        return request

    def properties(self) -> Message:
        """Return the properties of the flow's message, except for its payload.

        Raises:
            FlowError: A parameter is invalid or unsupported.
        """
        *earlier, last = self.messages
        history = [
            {"role": turn.role, "content": turn.text or "[image]" * len(turn.images)}
            for turn in earlier
            if turn.role in ("user", "assistant")
        ]
        msg: Message = {"history": history, "parameters": dict(self.model_extra or {})}
        if overrides := self._overrides():
            msg[OVERRIDES] = overrides
        if system := [turn.text for turn in earlier if turn.role in ("system", "developer")]:
            msg["system"] = "\n\n".join(system)
        if last.images:
            msg["images"] = last.images
        return msg

    def _overrides(self) -> dict[str, Any]:
        parameters = {
            name: value
            for name, value in (self.model_extra or {}).items()
            if name not in _LABELS and value not in (None, *_NEUTRAL.get(name, ()))
        }
        if "max_completion_tokens" in parameters:
            parameters["max_tokens"] = parameters.pop("max_completion_tokens")
        return read_overrides(parameters)


class CompletionsApi:
    """Serves ``chat/completions`` and ``models``."""

    def __init__(self, chat: Conversations, key: str) -> None:
        self._chat = chat
        self._backend = ChatBackend(chat, _VISITOR)
        self._access = Access(token=key, limits_guesses=False)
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
            failure = _ApiError(413, "too_large", f"The request exceeds {MAX_BYTES:,} bytes.")
        except TimeoutError:
            failure = _ApiError(408, "timeout", f"The request timed out after {BODY_S:g} s.")
        except FlowError as error:
            failure = _ApiError(400, "invalid_request", str(error))
        finally:
            self._requests -= 1
        await _respond(send, failure.status, failure.body, failure.headers)

    async def _serve(self, scope: Any, receive: Any, send: Any) -> None:
        headers = dict(scope["headers"])
        if self._access.refusal(Request(scope)):
            text = "Missing or invalid API key. Send the header Authorization: Bearer KEY."
            raise _ApiError(401, "invalid_api_key", text, {"www-authenticate": "Bearer"})
        name = (await self._backend.about())["title"]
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
            request = CompletionRequest.read(await read_all(receive, MAX_BYTES, length) or b"")
        if request.model != name:
            text = f'The model "{request.model:.100}" does not exist. Use "{name}".'
            raise _ApiError(404, "model_not_found", text)
        open_turn = await self._begin(request)
        watcher = asyncio.create_task(_stop_on_disconnect(receive, open_turn))
        try:
            await (self._stream if request.stream else self._complete)(request, open_turn, send)
        finally:
            watcher.cancel()
            open_turn.end("stopped")
            await self._chat.forget(open_turn.turn.conversation)

    def _admit(self) -> None:
        now_s = self._chat.ctx.now()
        if self._requests > MAX_REQUESTS:
            raise _ApiError(503, "overloaded", "Too many open requests. Try again shortly.")
        if wait_s := math.ceil(self._rate.wait_s("", now_s)):
            text = f"Too many requests. Try again in {wait_s} s."
            raise _ApiError(429, "rate_limit_exceeded", text, {"retry-after": str(wait_s)})
        self._rate.count("", now_s)
        try:
            self._backend.check_ready()
        except FlowError as error:
            raise _ApiError(503, "unavailable", str(error)) from None

    async def _begin(self, request: CompletionRequest) -> OpenTurn:
        *earlier, last = request.messages
        if len(earlier) >= 2 * MAX_TURNS:
            raise FlowError(f"There are more than {2 * MAX_TURNS} messages. Send fewer.")
        image, msg = "".join(last.images), request.properties()
        if OVERRIDES in msg and not self._has_model():
            raise FlowError(
                f"This flow has no model to apply {', '.join(msg[OVERRIDES])} to. Send the request "
                "without model parameters."
            )
        self._backend._check_message(last.text, image)
        for turn in earlier:
            if turn.role != "assistant" and turn.text.strip():
                self._backend._check_message(turn.text, "")
        if self._has_untrusted is None:
            is_stored = await self._chat.stored(ChatStore.has_untrusted, _VISITOR)
            self._has_untrusted = self._has_untrusted or is_stored
        if self._has_untrusted and msg["history"]:  # an earlier answer may repeat retrieved text
            msg["untrusted"] = True
        return await self._chat.begin_single(_VISITOR, last.text, image, msg)

    async def _complete(self, request: CompletionRequest, open_turn: OpenTurn, send: Any) -> None:
        turn = open_turn.turn
        while turn.is_open:
            await open_turn.change_after(turn.revision, MAX_WAIT_S)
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

    async def _stream(self, request: CompletionRequest, open_turn: OpenTurn, send: Any) -> None:
        turn, has_begun = open_turn.turn, False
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
            async for text in _additions(open_turn, is_live=self._is_unedited()):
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
        is_cut = turn.is_truncated or len(turn.answer) > MAX_RESPONSE_CHARS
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
        """Return whether the wires lead to a node that applies a message's model parameters."""
        return any(
            builtin_type(config) in _WRITERS and getattr(config, "model", "")
            for _, config in self._downstream()
        )

    def _downstream(self) -> Iterator[tuple[str, Node]]:
        ctx = platform(self._chat.ctx)
        reached, ahead = {ctx.id}, [ctx.id]
        configs = observer_context(ctx).configs()
        steps = [each for each in configs.values() if isinstance(each, GraphStep)]
        while ahead:
            node = ahead.pop()  # no wires lead to the steps of a drawn graph
            drawn = [(each.step, configs.get(each.step)) for each in steps if each.graph == node]
            for id, config in (*ctx.receivers(node), *drawn):
                if config is not None and id not in reached:
                    reached.add(id)
                    ahead.append(id)
                    yield id, config


async def _additions(open_turn: OpenTurn, *, is_live: bool) -> AsyncIterator[str]:
    """Yield an answer as it grows, and empty text to keep a silent connection open."""
    turn, sent, calls = open_turn.turn, "", 0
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
        await open_turn.change_after(revision, MAX_WAIT_S)
        if turn.revision == revision:
            yield ""


async def _stop_on_disconnect(receive: Any, open_turn: OpenTurn) -> None:
    await receive()  # after the body, the only event is the disconnect
    open_turn.end("stopped")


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
