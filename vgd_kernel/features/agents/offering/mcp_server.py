"""Serves published tools over MCP's Streamable HTTP, in all versions that the SDK supports."""

import asyncio
import contextlib
import secrets
from base64 import b64encode
from collections.abc import AsyncIterator, Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple
from urllib.parse import quote

from mcp import MCPError, types
from mcp.server import subscriptions
from mcp.server.lowlevel import NotificationOptions, Server
from mcp.server.models import InitializationOptions
from mcp.server.session import ServerSession
from mcp.server.streamable_http import EventCallback, EventMessage, EventStore
from mcp.server.streamable_http_manager import StreamableHTTPSessionManager
from mcp.shared.uri_template import UriTemplate
from mcp.types import JSONRPCMessage
from mcp.types.version import MODERN_PROTOCOL_VERSIONS
from pydantic import ValidationError

from vgd_kernel.features.agents.offering.calls import Offering
from vgd_kernel.features.agents.offering.catalogue import Entry, UnknownEntryError
from vgd_kernel.features.agents.offering.mcp_rounds import Request, Round
from vgd_kernel.features.agents.offering.responses import Answer, value_from
from vgd_kernel.features.agents.offers import ResourceOrPrompt
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.llm.tools import NOTE, SOURCES, ArgumentError
from vgd_kernel.toolkit.net.http import AsgiApp

POLL_S = 3.0
"""The interval at which the published lists are checked for changes."""

_LISTS: dict[str, tuple[Any, Any]] = {
    "tools": (subscriptions.ToolsListChanged, types.ToolListChangedNotification),
    "prompts": (subscriptions.PromptsListChanged, types.PromptListChangedNotification),
    "resources": (subscriptions.ResourcesListChanged, types.ResourceListChangedNotification),
}
_VERBOSE_LEVELS = ("debug", "info")


@dataclass(slots=True)
class _Client:
    """The session state of a client that uses MCP 2025-11-25 or earlier."""

    session: ServerSession
    level: str = "info"
    uris: set[str] = field(default_factory=set)


class _Server(Server[Any]):
    def create_initialization_options(self, *_: Any, **__: Any) -> InitializationOptions:
        """Notify clients with sessions that all lists may change."""
        return super().create_initialization_options(NotificationOptions(True, True, True))


@contextlib.asynccontextmanager
async def serving(offering: Offering) -> AsyncIterator[AsgiApp]:
    """Yield the application."""
    handlers = Handlers(offering)
    sessions = Sessions(handlers.server)
    offering.ctx.spawn(handlers.watch(), source=True)
    offering.calls.on_change = lambda what: offering.ctx.spawn(handlers.announce(what))
    async with sessions.run():
        try:
            yield sessions.handle_request
        finally:
            handlers.listen.close()


class Handlers:
    """Answers MCP's requests from an offer.

    Attributes:
        server: The SDK's.
        listen: Serves ``subscriptions/listen``.
    """

    def __init__(self, offering: Offering) -> None:
        self._offering = offering
        self._catalogue = offering.catalogue
        self._clients: dict[str, _Client] = {}
        self._lists: dict[str, list[Any]] = {}
        self._listed = asyncio.Event()
        self._bus = subscriptions.InMemorySubscriptionBus()
        self.listen = subscriptions.ListenHandler(self._bus)
        self.server = _Server(
            offering.terms.name,
            version="1",
            instructions=offering.terms.description or None,
            get_tool_input_schema=self._catalogue.schema_of,
            on_list_tools=self._list_tools,
            on_call_tool=self._call_tool,
            on_list_resources=self._list_resources,
            on_list_resource_templates=self._list_templates,
            on_read_resource=self._read_resource,
            on_subscribe_resource=self._subscribe,
            on_unsubscribe_resource=self._subscribe,
            on_subscriptions_listen=self.listen,
            on_list_prompts=self._list_prompts,
            on_get_prompt=self._get_prompt,
            on_completion=self._complete,
        )
        self.server.add_request_handler(
            "logging/setLevel", types.SetLevelRequestParams, self._level
        )

    async def watch(self) -> None:
        """Notify clients when an edit of the flow, or another server, has changed a list."""
        while True:
            await self._listed.wait()  # do not poll other servers before a client has listed
            entries = await self._catalogue.entries()
            for name in _LISTS:
                now = _summary(each for each in entries if f"{each.kind}s" == name)
                if self._lists.get(name, now) != now:
                    self._lists[name] = now
                    await self.announce(name)
            await asyncio.sleep(POLL_S)  # toolboxes have no event for a change

    async def announce(self, what: str) -> None:
        """Notify subscribers that a list, or the resource with a URI, has changed."""
        is_list = what in _LISTS
        await self._bus.publish(
            _LISTS[what][0]() if is_list else subscriptions.ResourceUpdated(what)
        )
        for client in tuple(self._clients.values()):
            if is_list:
                await client.session.send_notification(_LISTS[what][1]())
            elif what in client.uris:
                await client.session.send_resource_updated(what)

    def _client(self, request: Request) -> _Client:
        id = request.request.headers.get("mcp-session-id") if request.request else None
        if id is None or request.protocol_version in MODERN_PROTOCOL_VERSIONS:
            meta = (request.params or {}).get("_meta") or {}
            return _Client(request.session, str(meta.get(types.LOG_LEVEL_META_KEY)))
        client = self._clients.pop(id) if id in self._clients else _Client(request.session)
        self._clients[id] = client
        if len(self._clients) > MAX_SESSIONS:
            del self._clients[next(iter(self._clients))]
        return client

    async def _level(self, request: Request, params: Any) -> types.EmptyResult:
        self._client(request).level = params.level
        return types.EmptyResult()

    async def _subscribe(self, request: Request, params: Any) -> types.EmptyResult:
        uris = self._client(request).uris
        if request.method == "resources/subscribe" and len(uris) < MAX_SESSIONS:
            await self._resource(params.uri)
            uris.add(params.uri)
        else:
            uris.discard(params.uri)
        return types.EmptyResult()

    async def _entries(self, request: Request, kind: str) -> list[Entry]:
        self._client(request)  # subscribes the client to list changes
        entries = await self._catalogue.entries(kind)
        self._lists.setdefault(f"{kind}s", _summary(entries))
        self._listed.set()
        return entries

    async def _run(self, request: Request, entry: Entry, arguments: Any) -> Any:
        wants_logs = self._client(request).level in _VERBOSE_LEVELS
        return await Round(self._offering, request, wants_logs=wants_logs).run(entry, arguments)

    async def _list_tools(self, request: Request, params: Any) -> types.ListToolsResult:
        tools = [
            types.Tool(
                name=entry.name,
                description=entry.description,
                input_schema=dict(entry.schema),
                annotations=types.ToolAnnotations(read_only_hint=entry.effect == "reads"),
            )
            for entry in await self._entries(request, "tool")
        ]
        return types.ListToolsResult(tools=tools)

    async def _call_tool(self, request: Request, params: types.CallToolRequestParams) -> Any:
        entry = await self._find("tool", params.name)
        try:
            result = await self._run(request, entry, params.arguments or {})
            return tool_result(result) if isinstance(result, Answer) else result
        except (FlowError, ValidationError) as error:  # a model can read it, and try otherwise
            return types.CallToolResult(content=[types.TextContent(text=str(error))], is_error=True)

    async def _find(self, kind: str, name: str) -> Entry:
        try:
            return await self._catalogue.find(kind, name)
        except UnknownEntryError as error:
            raise MCPError(types.INVALID_PARAMS, str(error)) from None

    async def _resources(self, request: Request, *, templates: bool) -> list[dict[str, Any]]:
        return [
            {"uriTemplate" if templates else "uri": source.uri, "name": entry.name}
            | {"description": entry.description, "mimeType": source.media_type or None}
            for entry in await self._entries(request, "resource")
            if isinstance(source := entry.source, ResourceOrPrompt)
            and ("{" in source.uri) == templates
        ]

    async def _list_resources(self, request: Request, params: Any) -> types.ListResourcesResult:
        resources = await self._resources(request, templates=False)
        return types.ListResourcesResult.model_validate({"resources": resources})

    async def _list_templates(self, request: Request, params: Any) -> Any:
        templates = await self._resources(request, templates=True)
        return types.ListResourceTemplatesResult.model_validate({"resourceTemplates": templates})

    async def _resource(self, uri: str) -> tuple[Entry, dict[str, Any], str]:
        """Return the resource of a URI, the values of its variables and its media type."""
        entries = await self._catalogue.entries("resource")
        sources = [
            (each, each.source) for each in entries if isinstance(each.source, ResourceOrPrompt)
        ]
        for entry, source in sorted(sources, key=lambda pair: "{" in pair[1].uri):
            if (values := UriTemplate.parse(source.uri).match(uri)) is not None:
                return entry, values, source.media_type
        text = (
            f"Resource {uri!r:.200} was not found. Use resources/list to see the available "
            "resources."
        )
        raise MCPError(types.INVALID_PARAMS, text, {"uri": uri})

    async def _read_resource(self, request: Request, params: Any) -> Any:
        entry, values, media_type = await self._resource(params.uri)
        with _as_protocol_error():
            result = await self._run(request, entry, values)
            if isinstance(result, Answer):
                return resource_result(result, params.uri, media_type)
            return result

    async def _list_prompts(self, request: Request, params: Any) -> types.ListPromptsResult:
        prompts = []
        for entry in await self._entries(request, "prompt"):
            arguments = [
                types.PromptArgument(
                    name=name,
                    description=schema.get("description"),
                    required=name in entry.schema["required"],
                )
                for name, schema in entry.schema["properties"].items()
            ]
            about = entry.description
            prompts.append(types.Prompt(name=entry.name, description=about, arguments=arguments))
        return types.ListPromptsResult(prompts=prompts)

    async def _get_prompt(self, request: Request, params: types.GetPromptRequestParams) -> Any:
        entry = await self._find("prompt", params.name)
        schemas, texts = entry.schema["properties"], params.arguments or {}
        arguments = {name: value_from(text, schemas.get(name)) for name, text in texts.items()}
        with _as_protocol_error():
            result = await self._run(request, entry, arguments)
            if isinstance(result, Answer):
                return prompt_result(result, entry.description)
            return result

    async def _complete(self, request: Request, params: Any) -> types.CompleteResult:
        choices: list[str] = []
        if isinstance(params.ref, types.PromptReference):
            schemas = (await self._find("prompt", params.ref.name)).schema["properties"]
            choices = schemas.get(params.argument.name, {}).get("enum", [])
        typed = params.argument.value.casefold()
        values = [choice for choice in choices if choice.casefold().startswith(typed)]
        completion = types.Completion(
            values=values[:100], total=len(values), has_more=len(values) > 100
        )
        return types.CompleteResult(completion=completion)


def _summary(entries: Iterable[Entry]) -> list[Any]:
    return [(entry.name, entry.description, entry.schema) for entry in entries]


@contextlib.contextmanager
def _as_protocol_error() -> Iterator[None]:
    try:
        yield
    except (FlowError, ValidationError) as error:
        code = types.INVALID_PARAMS if isinstance(error, ArgumentError) else types.INTERNAL_ERROR
        raise MCPError(code, str(error)) from None


# Resumable sessions for MCP versions up to 2025-11-25.

MAX_SESSIONS = 1000

MAX_EVENTS = 2000
MAX_EVENT_BYTES = 32_000_000
"""Limits on replayable events across all sessions; the oldest are evicted."""

RETRY_MS = 1000


class _Event(NamedTuple):
    store: EventStore
    stream: str
    message: JSONRPCMessage | None
    size_bytes: int


class Sessions(StreamableHTTPSessionManager):
    """A session manager with a separate event store for each session.

    The SDK names a stream by the id of its request, which is the same in many sessions; with one
    store for all, a caller would be sent the answers of another.

    Attributes:
        events: By their id, oldest first.
    """

    def __init__(self, server: Server[Any]) -> None:
        super().__init__(server, retry_interval=RETRY_MS, max_sessions=MAX_SESSIONS)
        self.events: dict[str, _Event] = {}
        self._size_bytes = 0

    @property
    def event_store(self) -> EventStore | None:
        """A new store; the SDK reads this once for each session."""
        return _Store(self)

    @event_store.setter
    def event_store(self, shared: EventStore | None) -> None:
        assert shared is None, "there is no store for all"

    def add(self, event: _Event) -> str:
        """Keep an event, and return its id."""
        id = secrets.token_hex(8)
        self.events[id] = event
        self._size_bytes += event.size_bytes
        while len(self.events) > MAX_EVENTS or self._size_bytes > MAX_EVENT_BYTES:
            self._size_bytes -= self.events.pop(next(iter(self.events))).size_bytes
        return id


class _Store(EventStore):
    def __init__(self, sessions: Sessions) -> None:
        self._sessions = sessions

    async def store_event(self, stream_id: str, message: JSONRPCMessage | None) -> str:
        size_bytes = 0 if message is None else len(message.model_dump_json())
        return self._sessions.add(_Event(self, stream_id, message, size_bytes))

    async def replay_events_after(
        self, last_event_id: str, send_callback: EventCallback
    ) -> str | None:
        last = self._sessions.events.get(last_event_id)
        if last is None or last.store is not self:
            return None
        while later := self._after(last_event_id, last.stream):  # more may come while it is sent
            for id, message in later:
                await send_callback(EventMessage(message, id))
            last_event_id = later[-1][0]
        return last.stream

    def _after(self, id: str, stream: str) -> list[tuple[str, JSONRPCMessage]]:
        later = []
        for other, event in reversed(self._sessions.events.items()):
            if other == id:
                break
            if event.store is self and event.stream == stream and event.message is not None:
                later.append((other, event.message))
        return later[::-1]


# Converts a flow's responses to MCP results.


def tool_result(answer: Answer) -> types.CallToolResult:
    """Return the result of a tool; an object is also its structured content."""
    fields = {"structuredContent": answer.value} if isinstance(answer.value, dict) else {}
    fields |= {"_meta": {SOURCES: answer.sources}} if answer.sources else {}
    notes = [_text(answer.note) | {"_meta": {NOTE: True}}] if answer.note else []
    return types.CallToolResult.model_validate({"content": _blocks(answer) + notes, **fields})


def resource_result(answer: Answer, uri: str, media_type: str) -> types.ReadResourceResult:
    return types.ReadResourceResult.model_validate(
        {"contents": [_contents(answer, uri, media_type)]}
    )


def prompt_result(answer: Answer, description: str) -> types.GetPromptResult:
    """Return an MCP prompt from the flow's list of turns, or from its answer as user turns."""
    turns = answer.value if isinstance(answer.value, list) else []
    if not turns or not all(isinstance(turn, dict) and "content" in turn for turn in turns):
        turns = [{"content": block} for block in _blocks(answer)]
    messages = [
        {
            "role": "assistant" if turn.get("role") == "assistant" else "user",
            "content": _text(content) if isinstance(content := turn["content"], str) else content,
        }
        for turn in turns
    ]
    return types.GetPromptResult.model_validate({"description": description, "messages": messages})


def _blocks(answer: Answer) -> list[dict[str, Any]]:
    if not isinstance(answer.value, bytes):
        return answer.blocks or [_text(answer.data.decode())]
    kind = answer.media_type.partition("/")[0]
    if kind in ("image", "audio"):
        data = b64encode(answer.data).decode()
        return [{"type": kind, "data": data, "mimeType": answer.media_type}]
    uri = f"answer:///{quote(answer.filename or 'file')}"
    return [{"type": "resource", "resource": _contents(answer, uri, "")}]


def _contents(answer: Answer, uri: str, media_type: str) -> dict[str, Any]:
    about = {"uri": uri, "mimeType": media_type or answer.media_type.partition(";")[0]}
    if isinstance(answer.value, bytes):
        return {**about, "blob": b64encode(answer.data).decode()}
    return {**about, "text": answer.data.decode()}


def _text(text: str) -> dict[str, str]:
    return {"type": "text", "text": text}
