"""The hidden graph step node, which reports a step's output to its ``langgraph`` node."""

from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive, clone, hidden_field
from vgd_kernel.model.document.graphs import DONE, StepReports
from vgd_kernel.toolkit.runtime.platform_context import platform


class GraphStep(Node):
    """Reports to a *langgraph* node what one of its steps has sent, or that the step is done.

    The platform adds it after each output of a step, where it also passes messages on to the wires
    that leave the graph. It is not in the palette.
    """

    spec = NodeSpec(
        type="graph step",
        category="ai",
        color="#DDDDDD",
        icon="graph",
        reaches="nothing",
        hears="complete",
        hidden=True,
        roles=("step output",),
    )

    graph: str = hidden_field("")
    step: str = hidden_field("")
    port: int = hidden_field(0)
    scope: list[str] = hidden_field([])

    def start(self, ctx: Context) -> Receive:
        whole = platform(ctx)

        def receive(msg: Message) -> None:
            graph: StepReports | None = ctx.shared(self.graph)
            if self.port != DONE and whole.wire_counts[0]:
                ctx.send(clone(msg))
                if graph is not None:
                    graph.on_exit()
            if graph is not None:
                graph.report(self.step, self.port, msg)

        return receive
