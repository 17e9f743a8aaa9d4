"""The status node: receives the status changes of other nodes."""

from typing import Literal

from vgd_kernel.model import Context, Label, Node, NodeSpec, Receive, nodes_field
from vgd_kernel.model.form import hint


class Status(Node):
    """Sends a message when a node on the same tab changes its status.

    **Output**: `status.text`, `status.fill`, `status.shape` as set by the node, and `status.source`
    with the `id`, `type` and `name` of that node.

    **Scope**: all nodes on the tab, the nodes in the same group, or selected nodes.
    """

    spec = NodeSpec(
        type="status",
        category="common",
        color="#94C1D0",
        icon="status",
        reaches="nothing",
        shares="nothing",
        inputs=0,
        hears="status",
        tags=("state", "watch"),
        form={"scope": hint("Listens to", "", group=True)},
        labels=(
            Label("status: group", {"scope": ["group"]}),
            Label("status: {scope.length}"),
            Label("status: all"),
        ),
    )

    scope: list[str] | Literal["group"] | None = nodes_field(
        None, title="Nodes", description="Leave empty for all nodes on the tab."
    )

    def start(self, ctx: Context) -> Receive:
        return ctx.send
