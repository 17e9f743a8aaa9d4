"""The link in node: receives messages from link out nodes."""

from pydantic import Field

from vgd_kernel.model import Context, Node, NodeSpec, Receive
from vgd_kernel.model.form import hint


class LinkIn(Node):
    """Receives messages from the *link out* nodes that are linked to it, on any tab.

    **Output**: the messages, unchanged. A link is a virtual wire.
    """

    spec = NodeSpec(
        type="link in",
        category="common",
        color="#DDDDDD",
        icon="link",
        reaches="nothing",
        shares="nothing",
        inputs=0,
        passes_through=True,
        tags=("wire", "tab", "jump"),
        form={"links": hint("Receives from", "", widget="links", types=["link out"])},
    )

    links: list[str] = Field(default=[], title="Links", description="IDs of link out nodes.")

    def listens_or_repeats(self) -> bool:
        return False

    def start(self, ctx: Context) -> Receive:
        return ctx.send
