"""The complete node: reports that other nodes have finished with a message."""

from pydantic import Field

from vgd_kernel.model import Context, Label, Node, NodeSpec, Receive, nodes_field


class Complete(Node):
    """Sends a message when a selected node has finished handling it.

    Use it with nodes that have no output, or that take some time, such as a delay.

    **Output**: the message that the node has finished handling.

    **Nodes**: the nodes on the same tab to listen to.
    """

    spec = NodeSpec(
        type="complete",
        category="common",
        color="#C0EDC0",
        icon="complete",
        reaches="nothing",
        shares="nothing",
        inputs=0,
        hears="complete",
        tags=("done", "finished", "after"),
        labels=(Label("complete: {scope.length}"),),
    )

    scope: list[str] = nodes_field([], title="Nodes", description="The nodes to listen to.")
    uncaught: bool = Field(
        default=False, title="Unused", json_schema_extra={"x-vgd": {"widget": "hidden"}}
    )

    def start(self, ctx: Context) -> Receive:
        return ctx.send
