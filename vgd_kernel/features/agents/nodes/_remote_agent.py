"""A remote A2A agent: its link, its push notification endpoint, and its use as a tool."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any
from urllib.parse import quote

from vgd_kernel.features.agents.calls import Call
from vgd_kernel.features.agents.nodes._calling import router_of
from vgd_kernel.features.agents.router import Link
from vgd_kernel.model import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.network import HttpServer
from vgd_kernel.model.tools import Tool, ToolResult, tool_name

_SCHEMA = {
    "type": "object",
    "properties": {
        "message": {"type": "string", "description": "The request, complete in itself."}
    },
    "required": ["message"],
}


class RemoteAgent:
    """The object that an ``a2a agent`` shares; implements `vgd_kernel.model.tools.Toolbox`.

    Attributes:
        look_every_s: The maximum polling interval for a task.
        push_url: The URL for push notifications; empty if none are requested.
        listeners: The notification callback of each open task, by token.
    """

    def __init__(self, ctx: Context, link: Link, look_every_s: float) -> None:
        self.link = link
        self.look_every_s = look_every_s
        self.push_url = ""
        self.listeners: dict[str, Callable[[], None]] = {}
        self._ctx = ctx
        self._caller = router_of(ctx.service).caller(ctx)

    def call_of(self, operation: str, payload: Any = None, **options: Any) -> Call:
        """Return a call of the agent."""
        return Call(replace(self.link.target.address, operation=operation), payload, options)

    def listen(self, own_url: str) -> None:
        """Take notifications on the flows' port until the node stops."""
        ctx, path = self._ctx, f"/vgd-a2a-push/{self._ctx.id}"
        server = ctx.service(HttpServer)  # type: ignore[type-abstract]  # by protocol
        try:
            ctx.on_close(server.add_app(path, self._notified))
        except FlowError as error:  # tasks are still polled
            ctx.error(error)
        else:
            self.push_url = (own_url or f"{server.scheme}://127.0.0.1:{server.port}") + quote(path)

    async def _notified(self, scope: Any, receive: Any, send: Any) -> None:
        """Wake the task with the request's token. The body is ignored: the task is polled."""
        if scope["type"] != "http":
            return
        headers = dict(scope["headers"])
        token = headers.get(b"x-a2a-notification-token") or headers.get(b"authorization", b"")
        wake = self.listeners.get(token.decode("latin-1").removeprefix("Bearer "))
        if wake is not None:
            wake()
        # notifications often come after the end of their task; an error would have them repeated
        await send({"type": "http.response.start", "status": 204 if token else 401, "headers": []})
        await send({"type": "http.response.body", "body": b""})

    async def tools(self) -> Sequence[Tool]:
        """Return the agent as one tool, described by its card."""
        card = (await self.link.call(self.call_of("card"))).payload
        skills = [
            f"- {each.get('name')}: {each.get('description')}" for each in card.get("skills", ())
        ]
        description = "\n".join((card.get("description", ""), *skills))[:4000]
        name = tool_name(self._ctx.name or card.get("name", "")) or "agent"
        return [Tool(name, description, _SCHEMA, self._run, is_untrusted=True)]

    async def _run(self, arguments: dict[str, Any], properties: Mapping[str, Any]) -> ToolResult:
        call = self.call_of(
            "", arguments["message"], contextId=str(properties.get("session") or "")
        )
        reply = await self._caller.call(self.link, call, dict(properties))
        return ToolResult(reply.payload, is_untrusted=True)
