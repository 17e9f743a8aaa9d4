"""The ``mcp tool`` node: calls one tool of an MCP server."""

import json
from collections.abc import Iterable, Sequence
from types import SimpleNamespace
from typing import Any

from vgd_kernel.features.agents.calls import Call, CallFailedError
from vgd_kernel.features.agents.nodes import _mcp
from vgd_kernel.features.agents.nodes._calling import CALLING_FORM, COLOR, CallHandler, CallingNode
from vgd_kernel.features.agents.nodes._target_config import shared_by
from vgd_kernel.features.agents.router import Link
from vgd_kernel.model import Context, Message, NodeSpec, Receive, text_field
from vgd_kernel.model.catalog.labels import Label
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.form import hint
from vgd_kernel.model.node import FindService, hidden_field
from vgd_kernel.toolkit.llm.tools import Tool


class McpTool(CallingNode):
    """Calls a tool on an MCP server. Select the tool to see its arguments in the form.

    **Input**: arguments that are empty in the form come from `payload`, either as an object or as
    the value of the only missing argument. They are validated against the tool's schema. If no tool
    is selected, `msg.tool` is used.

    **Output**: `payload` is the tool's structured result, or otherwise its text, an image as bytes,
    or a list of these. `msg.content` has the original content blocks, `msg.call` the attempts. A
    result that violates the tool's own schema is an error (`ESCHEMA`), as is a tool that fails
    (`ETOOL`). Errors, retries and dead letters work as in *call*. The status shows when the tool no
    longer exists.

    **Agents**: list this node among the tools of an *agent*; arguments that are set in the form are
    fixed, and hidden from the model. They can contain `{{caller}}` and whatever else the agent
    passes to tools. The output is marked `untrusted` for downstream agents.
    """

    spec = NodeSpec(
        type="mcp tool",
        category="agents",
        color=COLOR,
        icon="tool",
        reaches="nothing",
        modules=_mcp.MODULES,
        extra=_mcp.EXTRA,
        labels=(Label("{tool}"),),
        tags=("model context protocol",),
        form={
            "server": hint(),
            "tool": hint(widget="offered"),
            **_mcp.arguments_form("tool"),
            **CALLING_FORM,
        },
    )

    server: str = _mcp.server_field()
    tool: str = text_field(title="Tool", description="Leave empty to use msg.tool.")
    arguments: dict[str, Any] = _mcp.arguments_field()
    fields: dict[str, Any] = hidden_field({})

    async def choices(self, field: str, service: FindService) -> Iterable[str]:
        """Return the names of the tools; for ``arguments`` the schema of their form, as JSON."""
        tools = await _mcp.list_for_form(self.server, "tools", service)
        if field == "tool":
            return [tool["name"] for tool in tools]
        schemas = [tool["inputSchema"] for tool in tools if tool["name"] == self.tool.strip()]
        return [json.dumps(_mcp.form_schema(schema)) for schema in schemas]

    def writes(self) -> bool:
        """Return True, because only a running server can say that a tool is read-only."""
        return True

    def start(self, ctx: Context) -> Receive:
        """Share the tool with agents, watch for its removal, and return the handler."""
        server: _mcp.ServerTools = shared_by(ctx, self.server, "mcp server")
        fixed, own = _mcp.fixed_arguments(ctx, self.arguments), self.tool.strip()

        async def prepare(msg: Message) -> tuple[Link, Call]:
            name, payload = own or str(msg.get("tool") or ""), msg.get("payload")
            listed = {} if isinstance(payload, dict) else await server.listed()
            schema = listed.get(name, {}).get("inputSchema", {})
            arguments = _mcp.with_payload(fixed(msg), payload, schema)
            return server.link, _mcp.call_of(server.link, name, arguments)

        calling = CallHandler(ctx, self, prepare)
        for_agents = _mcp.fixed_arguments(ctx, self.arguments, is_strict=True)

        async def tools() -> Sequence[Tool]:
            if (listed := (await server.listed()).get(own)) is None:
                raise FlowError(f"The MCP server has no tool {own!r}. Choose one from its list.")
            return [server.as_tool(listed, calling.caller, fixed({}), for_agents)]

        async def refresh_tools() -> None:
            try:
                is_gone = own not in await server.listed()
            except CallFailedError as error:
                ctx.log(str(error), level="warn")
                server.link.try_now()  # this check must not open the circuit
            else:
                calling.caller.show("tool not found" if is_gone else "", is_problem=is_gone)

        ctx.share(SimpleNamespace(tools=tools))
        if own:
            ctx.spawn(refresh_tools(), source=True)
            ctx.on_close(server.link.watch(lambda: ctx.spawn(refresh_tools(), source=True)))
        return calling.receive
