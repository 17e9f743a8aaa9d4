"""The batch node: groups messages into sequences."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import Context, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.fields import (
    AnyChoice,
    Flag,
    Item,
    NumberText,
    Text,
    checked,
    has_environment,
    number,
)
from vgd_kernel.model.form import hint
from vgd_kernel.model.javascript_values import to_number
from vgd_kernel.nodes.sequence._batches import ByCount, ByTime, ByTopic


class BatchTopic(Item):
    """One topic of a batch node that puts sequences together."""

    topic: Text = Field(default="", title="Topic")


class Batch(Node):
    """Groups messages into sequences, with new `parts`.

    - **number of messages**: a fixed number of messages forms a sequence; the last ones can also be
      the first ones of the next sequence (*overlap*). With *use existing parts*, the last message
      of an arriving sequence also ends the group.
    - **time**: the messages that arrive within each interval form a sequence; for an interval
      without messages, an empty one can be sent.
    - **topics**: one arriving sequence of each topic, joined in the order of the topics.

    `msg.reset` discards the waiting messages.
    """

    spec = NodeSpec(
        type="batch",
        category="sequence",
        color="#E2D96E",
        icon="batch",
        tags=("group", "window", "interval", "concatenate", "sequence"),
        form={
            "mode": hint(
                labels={
                    "count": "Group by number of messages",
                    "interval": "Group by time",
                    "concat": "Join sequences",
                }
            ),
            "count": hint(when={"mode": ["count"]}),
            "overlap": hint(when={"mode": ["count"]}),
            "honourParts": hint(when={"mode": ["count"]}),
            "interval": hint("Interval (seconds)", "", when={"mode": ["interval"]}),
            "allowEmptySequence": hint(when={"mode": ["interval"]}),
            "topics": hint(when={"mode": ["concat"]}),
        },
    )
    always_returns: ClassVar[bool] = True
    defers_done: ClassVar[bool] = True

    mode: Annotated[Literal["count", "interval", "concat"], AnyChoice] = Field(
        default="count", title="Mode"
    )
    count: NumberText = text_field("10", title="Messages")
    overlap: NumberText = text_field("0", title="Overlap")
    interval: NumberText = text_field("10", title="Interval", description="Seconds.")
    allowEmptySequence: Flag = Field(  # noqa: N815 - Node-RED's name
        default=False, title="Send an empty message if none arrived"
    )
    honourParts: Flag = Field(default=False, title="Use existing parts")  # noqa: N815 - Node-RED's name
    topics: list[BatchTopic] = Field(default=[], title="Topics")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Fill what older entries leave empty; no count is 1, no interval is none."""
        entry = {key: value for key, value in raw.items() if value or key == "interval"}
        if raw.get("mode", "count") == "count":
            entry.setdefault("count", 1)
        elif raw["mode"] == "interval":
            entry.setdefault("interval", 0)
        return entry

    @checked
    def _check(self) -> Batch:
        if (
            self.mode == "count"
            and not has_environment(self.count + self.overlap)
            and number(self.count, 1) <= number(self.overlap)
        ):
            raise ValueError(
                f"count is {self.count} and overlap {self.overlap}; an overlap below the count"
            )
        return self

    def start(self, ctx: Context) -> Receive | None:
        """Choose the way of grouping."""
        if self.mode not in ("count", "interval", "concat"):
            ctx.error("unexpected mode")
            return None
        if self.mode == "interval":
            return ByTime(ctx, number(self.interval), allows_empty=self.allowEmptySequence).receive
        if self.mode == "concat":
            return ByTopic(ctx, [item.topic for item in self.topics]).receive
        count, overlap = to_number(self.count or 1), int(number(self.overlap))
        if count <= overlap:
            ctx.error("Invalid count and overlap")
            return None
        return ByCount(ctx, count, overlap, honours_parts=self.honourParts).receive
