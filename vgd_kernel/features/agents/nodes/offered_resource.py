"""The ``offered resource`` node: publishes an MCP resource that downstream nodes produce."""

import re
from typing import Self

from pydantic import Field

from vgd_kernel.features.agents.nodes._calling import COLOR
from vgd_kernel.features.agents.offers import ResourceOrPrompt
from vgd_kernel.model import Context, Node, NodeSpec, text_field
from vgd_kernel.model.catalog.labels import Label
from vgd_kernel.model.fields import checked

_URI = re.compile(r"[A-Za-z][\w+.-]*:(?:[^{}\s]|\{[+#/?&]?\w+(?:,\w+)*\*?\})+")


class OfferedResource(Node):
    """A resource that MCP clients of an *offer* can read.

    **Output**: one message each time it is read. With variables in the **URI**, as in
    `orders://{number}`, `payload` is an object of their values. The content is the `payload` that
    reaches a *link out* node in *return* mode: text, bytes, or anything else as JSON.
    """

    spec = NodeSpec(
        type="offered resource",
        category="agents",
        roles=("tool",),
        color=COLOR,
        icon="document",
        reaches="nothing",
        inputs=0,
        labels=(Label("{uri}"),),
        tags=("mcp", "publish"),
    )

    uri: str = text_field("flow://resource", title="URI", description="Can contain {variables}.")
    description: str = text_field(title="Description", description="Shown to callers.")
    media_type: str = text_field(
        title="Media type", description="Leave empty to detect it from the content."
    )
    timeout_s: float = Field(default=60, gt=0, title="Timeout (seconds)")

    @checked
    def _check_uri(self) -> Self:
        if not _URI.fullmatch(self.uri.strip()):
            raise ValueError("a URI with a scheme and no spaces, such as orders://{number}")
        return self

    def start(self, ctx: Context) -> None:
        """Share the resource with the offers that name this node."""
        uri, about = self.uri.strip(), self.description.strip()
        name, media_type = ctx.name or uri, self.media_type.strip()
        ctx.share(
            ResourceOrPrompt("resource", name, about, {}, self.timeout_s, ctx.send, uri, media_type)
        )
