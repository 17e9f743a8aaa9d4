"""The hidden node that the platform inserts where a wire leads to another worker."""

from typing import ClassVar

from vgd_kernel.model import Context, Node, NodeSpec, Receive
from vgd_kernel.toolkit.distribution.wires import Wires


class WireOutNode(Node):
    """Passes messages to the part of the flow that runs on another worker.

    The platform adds this node wherever a wire in a deployed flow crosses workers. It is not in the
    palette. Errors on the wire are reported by the upstream node.
    """

    spec = NodeSpec(
        type="wire out",
        category="common",
        color="#DDDDDD",
        icon="link",
        reaches="nothing",
        outputs=0,
        hidden=True,
    )
    only_reads: ClassVar[bool] = True

    def start(self, ctx: Context) -> Receive:
        wires = ctx.service(Wires)  # type: ignore[type-abstract]  # by protocol
        return wires.wire(ctx.id, ctx.error).send
