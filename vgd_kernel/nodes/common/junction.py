"""The junction node: joins and splits wires, and passes messages on unchanged."""

from typing import ClassVar

from vgd_kernel.model import Context, Node, NodeSpec, Receive


class Junction(Node):
    """Joins and splits wires, and passes every message on unchanged.

    **Input**: any message.

    **Output**: the same message.
    """

    spec = NodeSpec(
        type="junction",
        category="common",
        color="#D9D9D9",
        icon="junction",
        reaches="nothing",
        shares="nothing",
        passes_through=True,
        tags=("wire", "fan", "route", "no operation", "noop"),
    )
    only_reads: ClassVar[bool] = True
    is_silent: ClassVar[bool] = True  # without an input, it is only the loose end of a wire

    def start(self, ctx: Context) -> Receive:
        return ctx.send
