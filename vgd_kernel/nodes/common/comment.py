"""The comment node: shows a note on the canvas."""

from vgd_kernel.model import Context, Node, NodeSpec, code_field
from vgd_kernel.model.fields import Text


class Comment(Node):
    """Adds a note to the flow. It does nothing when the flow runs.

    The name is shown as the heading on the canvas. The text supports Markdown.
    """

    spec = NodeSpec(
        type="comment",
        category="common",
        color="#FFFFFF",
        icon="comment",
        reaches="nothing",
        inputs=0,
        outputs=0,
        tags=("note", "text", "documentation", "annotation"),
        best_for=("sticky note", "sticky", "note"),
    )

    info: Text = code_field("", title="Text", language="markdown", description="Markdown.")

    def start(self, ctx: Context) -> None:
        """Do nothing."""
