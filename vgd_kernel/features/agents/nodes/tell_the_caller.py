"""The ``tell the caller`` node: sends progress, logs or partial results to a caller."""

from typing import Literal

from pydantic import Field

from vgd_kernel.features.agents.nodes._calling import COLOR
from vgd_kernel.features.agents.offers import CHANGED, LOG, PROGRESS
from vgd_kernel.model import UNDEFINED, Context, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.fields import field
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.js.mustache import compile_template


class TellTheCaller(Node):
    """Reports progress to the caller of an *offer*, and passes the message on.

    - **Progress**: the text, and the percentage completed; `msg.percent` overrides the form.
    - **Log message**: the text, for MCP clients that want logs and for HTTP streams.
    - **Partial response**: the text is streamed as the next part, like a model's tokens.
    - **Change**: the text is `tools`, `prompts`, `resources` or the URI of a resource. All MCP
      clients that subscribe are notified to read it again.

    The text is a Mustache template. Messages that are not part of a call pass unchanged.
    """

    spec = NodeSpec(
        type="tell the caller",
        category="agents",
        color=COLOR,
        icon="chat",
        reaches="nothing",
        passes_through=True,
        tags=("mcp", "a2a", "progress", "notification", "stream"),
        form={
            "kind": hint(
                labels={
                    PROGRESS: "Progress",
                    LOG: "Log message",
                    "text": "Partial response",
                    CHANGED: "Change",
                }
            ),
            "text": hint(),
            "percent": hint(when={"kind": [PROGRESS]}),
        },
    )

    kind: Literal["progress", "log", "text", "changed"] = Field(default="progress", title="Send")
    text: str = text_field(title="Text", description="A Mustache template.")
    percent: float = Field(default=50, ge=0, le=100, title="Percent complete")

    def start(self, ctx: Context) -> Receive:
        with field(ctx, "text"):
            render = compile_template(self.text, lambda _: UNDEFINED, escape=False)

        def receive(msg: Message) -> None:
            percent = msg.get("percent")
            if not isinstance(percent, (int, float)) or not 0 <= percent <= 100:
                percent = self.percent
            text = render(msg)
            news = {"text": text, "percent": percent} if self.kind == PROGRESS else text
            ctx.pieces(msg, send=False).add(news, self.kind)
            ctx.send(msg)

        return receive
