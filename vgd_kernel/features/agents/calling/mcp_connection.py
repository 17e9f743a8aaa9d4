"""The client for ``mcp://`` addresses: tools, resources and prompts, using the SDK.

The operation of an address is the name of a tool, ``resource:URI``, ``prompt:NAME``, or
``list:tools``, ``list:resources``, ``list:prompts``. The payload holds the arguments.
"""

import asyncio
import base64
import contextlib
import copy
import json
import time
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, cast

from mcp import Client, MCPError
from mcp.client.oauth import AuthorizationRequiredError, OAuthError, OAuthUnavailableError
from mcp.shared.exceptions import ConnectionClosedError, SessionNotFoundError
from referencing.exceptions import Unresolvable

from vgd_kernel.features.agents.calling.mcp_process import TOO_LARGE
from vgd_kernel.features.agents.calling.mcp_session import (
    SIGN_IN_TIMEOUT_S,
    McpSession,
    as_data,
    listing,
)
from vgd_kernel.features.agents.calling.payloads import as_json
from vgd_kernel.features.agents.calling.sdk_http import Exchange, causes, exchange, wire_failure
from vgd_kernel.features.agents.calls import (
    Call,
    CallFailedError,
    ConnectionContext,
    Reply,
    Target,
    too_large,
)
from vgd_kernel.features.agents.routing.link import RouterLink
from vgd_kernel.system.json_schema import import_jsonschema
from vgd_kernel.toolkit.llm.schemas import Validator
from vgd_kernel.toolkit.llm.tools import NOTE, File, shortened

FRESH_S = 60.0
"""How long the tool list is cached; not every server reports changes."""

_READING = ("resource", "prompt", "list")


# Validates arguments and results against the schemas of an MCP server's tools.


class ToolList:
    """One response to ``tools/list``.

    Attributes:
        by_name: The tool definitions as JSON data.
    """

    def __init__(self, tools: Iterable[dict[str, Any]] = ()) -> None:
        self.by_name = {tool["name"]: tool for tool in tools}
        self._validators: dict[tuple[str, str], Validator] = {}

    def changes_since(self, before: ToolList) -> str:
        """Describe added, removed and changed tools for the log; empty if there are none."""
        old, new = before.by_name, self.by_name
        names = {
            "added": new.keys() - old.keys(),
            "removed": old.keys() - new.keys(),
            "changed": {name for name in new.keys() & old.keys() if new[name] != old[name]},
        }
        return "; ".join(f"{verb} {_some(group)}" for verb, group in names.items() if group)

    def is_repeatable(self, name: str) -> bool:
        """Return whether a tool is annotated as read-only or idempotent."""
        hints = self.by_name.get(name, {}).get("annotations", {})
        return bool(hints.get("readOnlyHint") or hints.get("idempotentHint"))

    def check_arguments(self, name: str, arguments: Mapping[str, Any]) -> None:
        """Check that a tool is there and takes these arguments.

        Raises:
            CallFailedError: It is not, or does not; or its schema is no valid one.
        """
        if name not in self.by_name:
            raise CallFailedError(
                f"The server has no tool {name!r:.80}. Available tools: "
                f"{_some(self.by_name) or '(none)'}.",
                "ENOTOOL",
            )
        mismatch = self._mismatch(name, "inputSchema", arguments)
        # many callers pass null for an omitted optional argument; the server decides
        present = {key: value for key, value in arguments.items() if value is not None}
        if mismatch and self._mismatch(name, "inputSchema", present):
            text = f"Invalid arguments ({mismatch}). Check the tool's schema."
            raise CallFailedError(text, "EINVAL")

    def check_result(self, name: str, structured: Any) -> None:
        """Check the structured content of a result, if the tool has promised one.

        Raises:
            CallFailedError: It is not as promised; its cause has the ``result``.
        """
        if "outputSchema" in self.by_name.get(name, {}) and (
            mismatch := self._mismatch(name, "outputSchema", structured)
        ):
            error = CallFailedError(
                f"The tool ran, but its result does not match its output schema ({mismatch}). "
                "Report this to the server's maintainers.",
                "ESCHEMA",
            )
            error.cause["result"] = structured
            raise error

    def _mismatch(self, name: str, which: str, value: Any) -> str:
        import_jsonschema()
        from jsonschema import SchemaError, validators  # type: ignore[import-untyped]  # no types

        schema: Mapping[str, Any] = self.by_name[name][which]
        try:
            if (name, which) not in self._validators:
                validators.validator_for(schema).check_schema(schema)
                self._validators[name, which] = Validator(schema)
            return self._validators[name, which].mismatch(value)
        except (SchemaError, Unresolvable, RecursionError) as error:
            reason = str(getattr(error, "message", error))
            raise CallFailedError(
                f"The tool's {which} is invalid ({reason:.200}); expected a JSON Schema without "
                "external references. Report this to the server's maintainers.",
                "ESCHEMA",
            ) from None


def _some(names: Iterable[str], most: int = 20) -> str:
    ordered = sorted(names)
    more = f" and {len(ordered) - most} more" if len(ordered) > most else ""
    return ", ".join(name[:80] for name in ordered[:most]) + more


class McpConnection:
    """Implements `vgd_kernel.features.agents.calls.Connection`."""

    def __init__(self, target: Target, site: ConnectionContext) -> None:
        self._target = target
        self._link = cast("RouterLink", site)
        self._session: McpSession | None = None
        self._lock = asyncio.Lock()  # serializes connecting and listing
        self._tools: ToolList | None = None
        self._fresh_until_s = 0.0
        self._refreshing: asyncio.Task[None] | None = None

    async def open(self) -> None:
        """Connect, or start the server, unless that is done."""
        if self._session is None or self._is_spent(self._session):
            async with self._lock:
                if self._session is not None and self._is_spent(self._session):
                    await self._session.close()
                    self._session = None
                if self._session is None:
                    self._session = McpSession(self._link, self._tools_changed)
                    self._fresh_until_s = 0.0
        session = self._session
        try:
            await session.client()
        except Exception as error:  # noqa: BLE001 - the SDK raises groups of anything
            raise self._failure(error, session, session.opening) from None

    def _is_spent(self, session: McpSession) -> bool:
        is_unattended = session.process is None and self._target.login.kind != "person"
        timeout_s = self._target.policy.timeout_s if is_unattended else SIGN_IN_TIMEOUT_S
        is_stuck = session.is_connecting and time.monotonic() - session.began_s > timeout_s
        return session.has_ended or is_stuck

    def is_repeatable(self, call: Call) -> bool:
        """Return whether no tool has run yet, or the tool is read-only or idempotent."""
        operation = call.address.operation
        is_harmless = self._tools is not None and self._tools.is_repeatable(operation)
        return is_harmless or not call.notes.get("has_run")

    async def call(self, call: Call) -> Reply:
        session = self._session
        assert session is not None, "it was opened"
        kind, colon, name = call.address.operation.partition(":")
        with self._translate_errors(session, call.trace):
            client, meta = await session.client(), cast("Any", dict(call.trace))
            if not colon or kind not in _READING:
                return await self._call_tool(client, call, meta)
            if kind == "resource":
                return _resource(as_data(await client.read_resource(name, meta=meta)))
            if kind == "prompt":
                arguments = {key: _text(value) for key, value in _arguments(call).items()}
                return _prompt(as_data(await client.get_prompt(name, arguments, meta=meta)))
            is_cached = name == "tools" and time.monotonic() < self._fresh_until_s
            return Reply(await self._list(client, name), is_cached=is_cached)

    async def close(self) -> None:
        if self._refreshing is not None:
            self._refreshing.cancel()
        if self._session is not None:
            await self._session.close()

    async def _call_tool(self, client: Client, call: Call, meta: Any) -> Reply:
        name, arguments = call.address.operation, _arguments(call)
        tools = await self._listed(client)
        try:
            tools.check_arguments(name, arguments)
        except CallFailedError:  # the list may have changed without a notification
            self._fresh_until_s = 0.0
            (tools := await self._listed(client)).check_arguments(name, arguments)

        async def report(progress: float, total: float | None, message: str | None) -> None:
            if call.on_piece is not None:
                call.on_piece({"done": progress, "total": total, "text": message}, "progress")

        call.notes["has_run"] = True
        on_progress = report if call.on_piece else None
        result = await client.call_tool(name, arguments, progress_callback=on_progress, meta=meta)
        content = [as_data(block) for block in result.content]
        if result.is_error:
            text, details = _value(content), result.structured_content
            reason = str(text or details or "")
            if text and details and len(_parts(content, details)) > 1:  # not a repetition
                reason += f" {details}"
            reason = shortened(reason, 2000)
            raise CallFailedError(f"The tool failed: {reason}", "ETOOL")
        structured = result.structured_content
        tools.check_result(name, structured)
        return Reply(
            _value(content) if structured is None else structured,
            {"content": content, "untrusted": True},
            parts=_parts(content, structured),
        )

    async def _list(self, client: Client, what: str) -> list[dict[str, Any]]:
        offers = client.server_capabilities
        match what:
            case "tools":
                return list((await self._listed(client)).by_name.values())
            case "prompts":
                return await listing(client.list_prompts, "prompts") if offers.prompts else []
            case "resources" if offers.resources:
                resources = await listing(client.list_resources, "resources")
                with contextlib.suppress(MCPError):  # many servers have no templates
                    resources += await listing(client.list_resource_templates, "resource_templates")
                return resources
            case "resources":
                return []
        text = f"Cannot list {what!r:.80}; expected tools, resources or prompts."
        raise CallFailedError(text, "EADDRESS")

    async def _listed(self, client: Client) -> ToolList:
        """Return the tools, refreshing a stale list and announcing any changes."""
        async with self._lock:
            if self._tools is None or time.monotonic() >= self._fresh_until_s:
                self._fresh_until_s = time.monotonic() + FRESH_S  # a notification resets it
                try:
                    tools = ToolList(await listing(client.list_tools, "tools"))
                except BaseException:
                    self._fresh_until_s = 0.0
                    raise
                changes = "" if self._tools is None else tools.changes_since(self._tools)
                if changes or self._tools is None:
                    self._tools = tools
                if changes:
                    self._link.announce(f"The server's tools have changed: {changes}.")
            return self._tools

    def _tools_changed(self) -> None:
        self._fresh_until_s = 0.0
        if self._tools is not None and (self._refreshing is None or self._refreshing.done()):
            self._refreshing = asyncio.get_running_loop().create_task(self._refresh())

    async def _refresh(self) -> None:
        with contextlib.suppress(CallFailedError, TimeoutError):  # the next call reports it
            while (session := self._session) is not None and not self._fresh_until_s:
                await asyncio.sleep(0.1)  # debounces notifications and avoids a busy loop
                async with asyncio.timeout(self._target.policy.timeout_s):
                    with self._translate_errors(session, {}):
                        await self._listed(await session.client())

    @contextlib.contextmanager
    def _translate_errors(self, session: McpSession, trace: Mapping[str, str]) -> Iterator[None]:
        with exchange(trace) as wire:
            try:
                yield
            except CallFailedError:
                raise
            except Exception as error:  # noqa: BLE001 - the SDK raises anything
                raise self._failure(error, session, wire) from None

    def _failure(self, error: Exception, session: McpSession, wire: Exchange) -> CallFailedError:
        chain = [each for each in causes(error) if not isinstance(each, BaseExceptionGroup)]
        for each in chain:
            if isinstance(each, CallFailedError):
                return each
            if isinstance(each, OAuthError):
                return _sign_in_failure(each)
        first = chain[0]
        status = wire.failure.cause.get("status") if wire.failure else None
        # the specification says 404; servers made after the TypeScript SDK's example say 400
        is_forgotten = isinstance(first, SessionNotFoundError) or (status == 404 and session.is_sse)
        if is_forgotten or (status == 400 and session.is_stateful):
            session.abandon()
            text = f"HTTP {status} ({first!s:.300}): the server does not recognize the session."
            return CallFailedError(text, "ECONNRESET", "unsent")
        if isinstance(first, MCPError) and first.code == TOO_LARGE:
            return too_large(self._target)
        if session.process is not None and session.process.ended is not None:
            return copy.copy(session.process.ended)
        if wire.failure is not None and status not in (400, 404):
            return wire.failure
        if session.is_sse and session.opening.failure is not None:
            return copy.copy(session.opening.failure)
        if broken := wire_failure(error):
            return broken
        if isinstance(first, ConnectionClosedError):
            text = f"The connection was lost ({first}). Check the server's log."
            return CallFailedError(text, "ECONNRESET", "unknown")
        if wire is session.opening:
            seen = f"HTTP {status}: {first}" if status else first
            text = (
                f"The MCP handshake failed ({seen!s:.300}). Check that the address points to an "
                "MCP server."
            )
            return CallFailedError(text, "EPROTO")
        if isinstance(first, MCPError):
            failure = CallFailedError(
                f"The server rejected the request: {first!s:.2000}", "EREFUSED"
            )
            failure.cause["rpcCode"] = first.code
            return failure
        return CallFailedError(f"Invalid MCP response: {first!s:.500}.", "EPROTO")


def _sign_in_failure(error: OAuthError) -> CallFailedError:
    if isinstance(error, OAuthUnavailableError):
        text = f"The authorization server did not respond: {error}."
        return CallFailedError(text, "ESTATUS", "unsent", error.retry_after or 0.0)
    if isinstance(error, AuthorizationRequiredError):
        return CallFailedError(
            f"Sign-in is required ({error}). Run the flow and open the link in the Questions "
            "panel.",
            "EAUTH",
        )
    return CallFailedError(f"Sign-in failed: {error}.", "EAUTH")


def _arguments(call: Call) -> dict[str, Any]:
    arguments = {} if call.payload is None else as_json(call.payload)
    if not isinstance(arguments, dict):
        text = f"The payload is {arguments!r:.80}; expected an object with the arguments."
        raise CallFailedError(text, "EINVAL")
    return arguments


def _text(value: Any) -> str:
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)


def _value(blocks: list[dict[str, Any]]) -> Any:
    """Return text blocks joined, a single image or file as bytes, and a mixture as a list."""
    blocks = [block for block in blocks if NOTE not in block.get("_meta", ())]
    values = [_block_value(block.get("resource", block)) for block in blocks]
    if all(isinstance(value, str) for value in values):
        return "\n".join(values)
    return values[0] if len(values) == 1 else values


def _block_value(block: dict[str, Any]) -> Any:
    if encoded := block.get("data", block.get("blob")):
        return base64.b64decode(encoded)
    return block.get("text", block.get("uri", ""))


def _parts(blocks: list[dict[str, Any]], structured: Any) -> list[Any]:
    """Return a tool's blocks and structured content, without text that only repeats the latter."""
    parts = [block["text"] if block["type"] == "text" else _file(block) for block in blocks]
    if structured is None:
        return parts
    copies = [structured]
    if isinstance(structured, dict) and "result" in structured:  # the SDKs wrap other types
        wrapped = structured["result"]
        copies += [wrapped, *(wrapped if isinstance(wrapped, list) else ())]
    return [*(part for part in parts if _parsed(part) not in copies), structured]


def _parsed(part: Any) -> Any:
    try:
        return json.loads(part)
    except TypeError, ValueError, RecursionError:
        return part


def _file(block: dict[str, Any]) -> File:
    block = block.get("resource", block)
    content = _block_value(block) if block.keys() & {"blob", "data", "text"} else None
    data = content.encode("utf-8", "replace") if isinstance(content, str) else content
    name, media_type, url = (block.get(key, "") for key in ("name", "mimeType", "uri"))
    description = " ".join(block[key] for key in ("title", "description") if key in block)
    return File(name, media_type, data, url, description, block.get("size"))


def _resource(result: dict[str, Any]) -> Reply:
    return Reply(_value(result["contents"]), {"content": result["contents"], "untrusted": True})


def _prompt(result: dict[str, Any]) -> Reply:
    messages = result["messages"]
    return Reply(_value([message["content"] for message in messages]), {"messages": messages})
