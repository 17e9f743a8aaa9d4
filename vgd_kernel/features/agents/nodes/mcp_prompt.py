"""The ``mcp prompt`` node: fills in a prompt of an MCP server."""

import json
from collections.abc import Iterable, Mapping
from typing import Any

from vgd_kernel.features.agents.calls import Call
from vgd_kernel.features.agents.nodes import _mcp
from vgd_kernel.features.agents.nodes._calling import CALLING_FORM, COLOR, CallHandler, CallingNode
from vgd_kernel.features.agents.nodes._target_config import shared_by
from vgd_kernel.features.agents.router import Link
from vgd_kernel.model import Context, Message, NodeSpec, Receive, text_field
from vgd_kernel.model.catalog.labels import Label
from vgd_kernel.model.form import hint
from vgd_kernel.model.node import FindService, hidden_field


class McpPrompt(CallingNode):
    """Gets a prompt from an MCP server, filled in and ready for a *chat* or *agent* node.

    **Input**: arguments that are empty in the form come from `payload`, either as an object or as
    the value of the only missing argument. If no prompt is selected, `msg.prompt` is used.

    **Output**: `payload` is the text of the prompt; `msg.messages` has its messages with their
    roles. Errors, retries and dead letters work as in *call*.
    """

    spec = NodeSpec(
        type="mcp prompt",
        category="agents",
        color=COLOR,
        icon="chat",
        reaches="nothing",
        modules=_mcp.MODULES,
        extra=_mcp.EXTRA,
        labels=(Label("{prompt}"),),
        tags=("model context protocol",),
        form={
            "server": hint(),
            "prompt": hint(widget="offered"),
            **_mcp.arguments_form("prompt"),
            **CALLING_FORM,
        },
    )

    server: str = _mcp.server_field()
    prompt: str = text_field(title="Prompt", description="Leave empty to use msg.prompt.")
    arguments: dict[str, Any] = _mcp.arguments_field()
    fields: dict[str, Any] = hidden_field({})

    async def choices(self, field: str, service: FindService) -> Iterable[str]:
        """Return the names of the prompts; for ``arguments`` the schema of their form, as JSON."""
        prompts = await _mcp.list_for_form(self.server, "prompts", service)
        if field == "prompt":
            return [prompt["name"] for prompt in prompts]
        chosen = [prompt for prompt in prompts if prompt["name"] == self.prompt.strip()]
        return [json.dumps(_mcp.form_schema(_schema(prompt))) for prompt in chosen]

    def start(self, ctx: Context) -> Receive:
        link: Link = shared_by(ctx, self.server, "mcp server").link
        fixed = _mcp.fixed_arguments(ctx, self.arguments)

        async def prepare(msg: Message) -> tuple[Link, Call]:
            name, payload = self.prompt.strip() or str(msg.get("prompt") or ""), msg.get("payload")
            schema: Mapping[str, Any] = {}
            if not isinstance(payload, dict):
                prompts = (await link.call(_mcp.call_of(link, "list:prompts"))).payload
                schema = next((_schema(each) for each in prompts if each["name"] == name), {})
            arguments = _mcp.with_payload(fixed(msg), payload, schema)
            return link, _mcp.call_of(link, f"prompt:{name}", arguments)

        return CallHandler(ctx, self, prepare).receive


def _schema(prompt: Mapping[str, Any]) -> dict[str, Any]:
    arguments = prompt.get("arguments", ())
    return {
        "properties": {each["name"]: {**each, "type": "string"} for each in arguments},
        "required": [each["name"] for each in arguments if each.get("required")],
    }
