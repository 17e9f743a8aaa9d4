"""The hidden node that splits a source's traffic between two revisions."""

from typing import ClassVar

from vgd_kernel.model import Context, Node, NodeSpec, Receive
from vgd_kernel.toolkit.distribution.wires import Wires


class WireShiftNode(Node):
    """Routes a percentage of the messages to a new revision, and passes the others on.

    The platform adds it after the sources of a deployed flow during a canary rollout or an A/B
    test. It is not in the palette.
    """

    spec = NodeSpec(
        type="wire shift",
        category="common",
        color="#DDDDDD",
        icon="switch",
        reaches="nothing",
        hidden=True,
    )
    drains: ClassVar[bool] = True

    def start(self, ctx: Context) -> Receive:
        wires = ctx.service(Wires)  # type: ignore[type-abstract]  # by protocol
        shift = wires.shift(ctx.id, ctx.send, ctx.error)
        ctx.offer("shift", shift.to_json, reads=True)
        ctx.on_close(shift.flush)
        return shift.send
