"""The outbox node: store and forward."""

from __future__ import annotations

from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.features.edge.nodes._forwarding import Forwarding
from vgd_kernel.features.edge.nodes._storing import Storing
from vgd_kernel.model import Context, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint
from vgd_kernel.model.receipts import Receipt


class Outbox(Node):
    """Keeps messages on disk until the nodes behind it have delivered them.

    Put it before *mqtt out*, *http request*, *influxdb out* or your own code, on the same worker.
    It needs no wire back. What cannot be delivered is tried again, after 1 s and then less often,
    up to once a minute; the messages behind it wait, for weeks if need be, and survive restarts.

    **Input**: any message. `msg.reset` empties the outbox.

    **Output**: the messages in their order, each at least once. `msg.outbox` has its `number`, the
    time when it was `stored` (ms) and the `attempt`. A receiver finds repetitions by the number.

    A message is **delivered** when all nodes behind the outbox that talk to the outside (or else
    the last ones) have finished with it without an error. So switches and filters belong before
    the outbox. An HTTP status from 400 on is a failure; after 400, 413 and 422, which blame the
    message itself, it goes to the catch nodes. For *mqtt out*, QoS 0 is raised to 1.

    The file is found again by the name of the flow and the id of this node, on this machine. So
    give flows different names, and pin a deployment to its worker.
    """

    spec = NodeSpec(
        type="outbox",
        category="storage",
        color="#DEB887",
        icon="envelope",
        hears="receipt",
        tags=("store and forward", "offline", "queue", "buffer", "retry", "edge", "disk"),
        form={
            "size_mib": hint(half=True),
            "when_full": hint(
                half=True,
                labels={"drop": "Drop the oldest messages", "refuse": "Refuse new ones (error)"},
            ),
            "at_once": hint(section="Delivery"),
            "attempts": hint(section="Delivery"),
            "timeout_s": hint(section="Delivery"),
        },
    )
    defers_done: ClassVar[bool] = True

    size_mib: float = Field(default=256, gt=0, le=1 << 20, title="Size (MiB)")
    when_full: Literal["drop", "refuse"] = Field(default="drop", title="When it is full")
    at_once: int = Field(
        default=1,
        ge=1,
        le=1000,
        title="Messages at once",
        description="More are faster, but one that fails is overtaken by the others.",
    )
    attempts: int = Field(
        default=0,
        ge=0,
        title="Attempts",
        description="After so many, a message goes to the catch nodes; 0: never.",
    )
    timeout_s: float = Field(
        default=300,
        gt=0,
        title="Wait for an answer (s)",
        description="Doubles with each attempt that gets none.",
    )
    file: Text = text_field("", title="File", description="Empty: one in the state folder.")

    def start(self, ctx: Context) -> Receive:
        """Open the file, and send what waits in it."""
        storing = Storing(
            ctx, self.file, int(self.size_mib * 2**20), drops=self.when_full == "drop"
        )
        forwarding = Forwarding(
            ctx, storing, at_once=self.at_once, attempts=self.attempts, timeout_s=self.timeout_s
        )

        def receive(msg: Any) -> None:
            if isinstance(msg, Receipt):
                forwarding.hear(msg)
            else:
                storing.receive(msg)

        return receive
