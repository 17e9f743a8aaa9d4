"""The ``mcp resource`` node: reads a resource of an MCP server."""

import re
from collections.abc import Iterable
from urllib.parse import quote

from vgd_kernel.features.agents.calls import Call
from vgd_kernel.features.agents.nodes import _mcp
from vgd_kernel.features.agents.nodes._calling import CALLING_FORM, COLOR, CallHandler, CallingNode
from vgd_kernel.features.agents.nodes._target_config import shared_by
from vgd_kernel.features.agents.router import Link
from vgd_kernel.model import Context, Message, NodeSpec, Receive, text_field
from vgd_kernel.model.catalog.labels import Label
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.form import hint
from vgd_kernel.model.node import FindService

_VARIABLE = re.compile(r"\{(\+?)(\w+)\}")
"""RFC 6570, levels 1 and 2: with the plus, slashes and the like stay."""


class McpResource(CallingNode):
    """Reads a resource of an MCP server: a file, a record, a page.

    **URI**: may be a template of the server, such as `users://{id}`; its variables come from
    `payload`, an object of them or the value of the only one. With no URI, `msg.uri` is read; with
    neither, the node lists the server's resources.

    **Output**: `payload` is the text, or bytes; `msg.content` has the parts with their media types.
    The message is marked `untrusted` for agents. Errors, retries and dead letters work as in
    *call*.
    """

    spec = NodeSpec(
        type="mcp resource",
        category="agents",
        color=COLOR,
        icon="document",
        reaches="nothing",
        modules=_mcp.MODULES,
        extra=_mcp.EXTRA,
        labels=(Label("{uri}"),),
        tags=("model context protocol",),
        form={"server": hint(), "uri": hint(widget="offered"), **CALLING_FORM},
    )

    server: str = _mcp.server_field()
    uri: str = text_field(title="URI", description="Leave empty to use msg.uri.")

    async def choices(self, field: str, service: FindService) -> Iterable[str]:
        """Return the URIs and templates of the server."""
        resources = await _mcp.list_for_form(self.server, "resources", service)
        return [resource.get("uri") or resource["uriTemplate"] for resource in resources]

    def start(self, ctx: Context) -> Receive:
        link: Link = shared_by(ctx, self.server, "mcp server").link
        template = self.uri.strip()
        names = {name for _, name in _VARIABLE.findall(template)}

        async def prepare(msg: Message) -> tuple[Link, Call]:
            payload = msg.get("payload")
            values = (
                payload if isinstance(payload, dict) else dict.fromkeys(sorted(names)[:1], payload)
            )
            if missing := sorted(name for name in names if values.get(name) is None):
                raise FlowError(
                    f"The payload is missing {', '.join(missing)}, which {template} requires."
                )
            uri = _VARIABLE.sub(
                lambda match: quote(
                    str(values[match[2]]), safe=":/?#[]@!$&'()*+,;=" if match[1] else ""
                ),
                template,
            ) or str(msg.get("uri") or "")
            return link, _mcp.call_of(link, f"resource:{uri}" if uri else "list:resources")

        return CallHandler(ctx, self, prepare).receive
