"""Helpers for the MCP client nodes: the server field, listings, and tools for agents."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any

from vgd_kernel.features.agents.calls import Call
from vgd_kernel.features.agents.nodes._calling import router_of
from vgd_kernel.features.agents.router import Caller, Link
from vgd_kernel.model import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.llm.tools import (
    ArgumentError,
    Effect,
    Tool,
    ToolResult,
    tool_name,
    without_parameters,
)
from vgd_kernel.model.node import FindService, config_field
from vgd_kernel.model.services import ConfigNodes

MODULES, EXTRA = ("mcp",), "agents"


def server_field() -> Any:
    return config_field(
        "mcp server",
        title="Server",
        required=True,
        description="The server's URL or command, and its credentials.",
    )


def call_of(link: Link, operation: str, payload: Any = None) -> Call:
    return Call(replace(link.target.address, operation=operation), payload)


async def list_for_form(server: str, what: str, service: FindService) -> list[dict[str, Any]]:
    """Return the ``tools``, ``resources`` or ``prompts`` of the server that a draft names.

    Raises:
        FlowError: It names none, or that does not answer.
    """
    config = service(ConfigNodes).get(server)
    if config is None:
        raise FlowError("No server is selected. Select or add an mcp server first.")
    async with router_of(service).visit(config.target(None), service) as link:
        return list((await link.call(call_of(link, f"list:{what}"))).payload)


class ServerTools:
    """The object that an ``mcp server`` shares; implements `vgd_kernel.model.llm.tools.Toolbox`."""

    def __init__(self, ctx: Context, link: Link, *, prefix: str, trusts_hints: bool) -> None:
        self.link = link
        self._prefix = prefix
        self._trusts_hints = trusts_hints
        self._caller = router_of(ctx.service).caller(ctx)

    async def listed(self) -> dict[str, dict[str, Any]]:
        """Return the tools by name, as the protocol writes them.

        Raises:
            CallFailedError: The server does not answer.
        """
        reply = await self.link.call(call_of(self.link, "list:tools"))
        return {tool["name"]: tool for tool in reply.payload}

    async def tools(self) -> Sequence[Tool]:
        return [self.as_tool(tool, self._caller) for tool in (await self.listed()).values()]

    def as_tool(
        self,
        listed: Mapping[str, Any],
        caller: Caller,
        hidden: Collection[str] = (),
        fixed: Callable[[dict[str, Any]], dict[str, Any]] = lambda _: {},
    ) -> Tool:
        """Return a tool for agents; ``fixed`` makes its hidden arguments of a call's properties."""

        async def run(arguments: dict[str, Any], properties: Mapping[str, Any]) -> ToolResult:
            call = call_of(self.link, listed["name"], arguments | fixed(dict(properties)))
            reply = await caller.call(self.link, call, dict(properties))
            return ToolResult(reply.payload, is_untrusted=True, parts=reply.parts)

        schema = without_parameters(listed["inputSchema"], hidden)
        only_reads = self._trusts_hints and listed.get("annotations", {}).get("readOnlyHint")
        effect: Effect = "reads" if only_reads else "changes"
        name = tool_name(self._prefix + listed["name"])
        return _ListedTool(
            name, listed.get("description", ""), schema, run, effect, is_untrusted=True
        )


class _ListedTool(Tool):
    """A tool whose schema comes from a remote server and may be invalid."""

    def check(self, arguments: Any) -> None:
        """Check that the arguments are an object; the connection checks them by the schema."""
        if not isinstance(arguments, Mapping):
            raise ArgumentError(f'Invalid arguments for the tool "{self.name}": expected an object')
