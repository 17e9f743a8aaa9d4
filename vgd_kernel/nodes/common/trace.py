"""The trace node: samples messages for tracing."""

from typing import ClassVar

from pydantic import Field

from vgd_kernel.model import UNDEFINED, Context, Label, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import Text, field
from vgd_kernel.toolkit.js.jsonata import compile_jsonata
from vgd_kernel.toolkit.telemetry.tracing import TRACE_KEY


class Trace(Node):
    """Traces a sample of the messages from this point on, with the time spent in each node.

    **Input**: any message.

    **Output**: the same message. A sampled message that meets the condition gets `msg._trace`, and
    is traced across wires and workers and into HTTP requests, MQTT 5 messages, notebooks and
    models.

    *Trace this message* next to a debug message shows its path. Set `VGD_TRACE_ENDPOINT` to export
    traces to an OpenTelemetry backend. This node adds up to a microsecond to every hop of every
    message in the flow.
    """

    spec = NodeSpec(
        type="trace",
        category="common",
        color="#C7E9C0",
        icon="path",
        reaches="nothing",
        passes_through=True,
        tags=("opentelemetry", "span", "follow", "latency", "sample"),
        labels=(Label("{condition}"),),
    )
    starts_traces: ClassVar[bool] = True

    condition: Text = text_field(
        "",
        title="Condition",
        description=(
            "A JSONata expression, such as payload.total > 1000. Leave empty to match all messages."
        ),
    )
    percent: float = Field(
        default=100,
        ge=0,
        le=100,
        title="Sample rate (%)",
        description="Applies to the messages that match the condition.",
    )

    def start(self, ctx: Context) -> Receive:
        with field(ctx, "condition"):
            evaluate = compile_jsonata(self.condition, ctx) if self.condition.strip() else None
        send, random, share = ctx.send, ctx.random, self.percent / 100

        def is_chosen(msg: Message) -> bool:
            try:
                result = evaluate is None or evaluate(msg)
            except ExpressionError as error:  # tracing must never drop a message
                ctx.status("yellow", "ring", str(error))
                return False
            return result is not UNDEFINED and bool(result)

        def receive(msg: Message) -> None:
            if TRACE_KEY not in msg and random() < share and is_chosen(msg):
                msg[TRACE_KEY] = True  # the engine begins the trace as the message leaves
            send(msg)

        return receive
