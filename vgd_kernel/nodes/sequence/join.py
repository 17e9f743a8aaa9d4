"""The join node: puts the messages of a sequence together."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import (
    Context,
    Label,
    Node,
    NodeSpec,
    Receive,
    hidden_field,
    text_field,
    typed_field,
)
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import Flag, PathText, Text, check_input, checked, field
from vgd_kernel.model.form import hint
from vgd_kernel.model.typed import parse_json, to_buffer
from vgd_kernel.nodes.sequence._joiner import Joiner
from vgd_kernel.nodes.sequence._parts import unescape
from vgd_kernel.nodes.sequence._reducer import Reducer

_CUSTOM = {"mode": ["custom"]}
_REDUCE = {"mode": ["reduce"]}


class Join(Node):
    """Joins messages: a sequence back into one message, or messages as they arrive.

    - **automatic**: reverses a *split* using `msg.parts`, in whatever order the parts arrive
    - **manual**: builds a text, buffer, list, key/value object or merged object from a number of
      messages, until a time after the first one has passed, or until a message has `complete`.
      *Accumulate* keeps the object and sends it again with every new message.
    - **reduce**: reduces a sequence with a JSONata expression: `$A` is the result so far, `$I` the
      index, `$N` the count

    **Control**: `msg.reset` discards the group, `msg.complete` sends it now, `msg.restartTimeout`
    restarts the timeout.

    **Output**: the last message of the group, with the result in its property.
    """

    spec = NodeSpec(
        type="join",
        category="sequence",
        color="#E2D96E",
        icon="join",
        tags=("combine", "merge", "collect", "reduce", "sequence"),
        form={
            "mode": hint(
                labels={
                    "auto": "Automatic: reverses a split",
                    "custom": "Manual",
                    "reduce": "Reduce a sequence",
                }
            ),
            "property": hint("Combine each", labels={"full": "complete message"}, when=_CUSTOM),
            "build": hint(
                "To create",
                labels={
                    "string": "a text",
                    "buffer": "a buffer",
                    "array": "a list",
                    "object": "an object of keys and values",
                    "merged": "a merged object",
                },
                when=_CUSTOM,
            ),
            "key": hint("With the key msg.", "", when={**_CUSTOM, "build": ["object"]}),
            "joiner": hint(when={**_CUSTOM, "build": ["string", "buffer"]}),
            "useparts": hint(when={**_CUSTOM, "build": ["object", "merged", "array"]}),
            "count": hint("After a number of messages", "", when=_CUSTOM),
            "accumulate": hint(
                "And with every later message", when={**_CUSTOM, "build": ["object", "merged"]}
            ),
            "timeout": hint("After a timeout from the first message (seconds)", "", when=_CUSTOM),
            "reduceExp": hint(when=_REDUCE),
            "reduceInit": hint(when=_REDUCE),
            "reduceFixup": hint(when=_REDUCE),
            "reduceRight": hint(when=_REDUCE),
        },
        marks=(
            Label(" {count}+", {"mode": ["custom"], "accumulate": [True]}),
            Label(" {count}", {"mode": ["custom"]}),
        ),
    )
    always_returns: ClassVar[bool] = True
    defers_done: ClassVar[bool] = True

    mode: Literal["auto", "custom", "reduce"] = Field(default="auto", title="Mode")
    build: Literal["string", "buffer", "array", "object", "merged"] = Field(
        default="object", title="Build"
    )
    property: PathText = typed_field(
        "payload", title="Combine", type_field="propertyType", types=("msg", "full")
    )
    propertyType: Literal["msg", "full"] = hidden_field("msg")  # noqa: N815 - Node-RED's name
    key: PathText = text_field("topic", title="Key", description="Property that has the key.")
    joiner: Text = typed_field(
        "\\n", title="Join with", type_field="joinerType", types=("str", "bin")
    )
    joinerType: Literal["str", "bin"] = hidden_field("str")  # noqa: N815 - Node-RED's name
    useparts: Flag = Field(default=False, title="Use existing msg.parts")
    accumulate: bool = Field(default=False, title="Accumulate")
    timeout: Text = text_field("", title="Timeout", description="Seconds after the first.")
    count: Text = text_field("", title="Count", description="Messages of a group.")
    reduceRight: Flag = Field(default=False, title="Start from the last message")  # noqa: N815 - Node-RED's name
    reduceExp: Text = typed_field(  # noqa: N815 - Node-RED's name
        "", title="Reduce with", type_field="reduceExpType", types=("jsonata",)
    )
    reduceInit: Text = typed_field(  # noqa: N815 - Node-RED's name
        "", title="Initial value", type_field="reduceInitType"
    )
    reduceInitType: Text = hidden_field("num")  # noqa: N815 - Node-RED's name
    reduceFixup: Text = typed_field(  # noqa: N815 - Node-RED's name
        "", title="Fix-up", type_field="reduceFixupType", types=("jsonata",)
    )

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Fill what older entries leave out: without ``useparts`` parts were always used.

        A mode that is not known is ``custom``, and uses parts.
        """
        entry = {key: value for key, value in raw.items() if value is not None}
        for key in ("mode", "build", "property", "propertyType", "joinerType", "key"):
            if entry.get(key) == "":
                del entry[key]
        if entry.get("mode", "auto") not in ("auto", "custom", "reduce"):
            entry |= {"mode": "custom", "useparts": True}
        older = {"useparts": True, "build": "array", "joiner": "", "reduceInitType": ""}
        return {**older, **entry, "accumulate": raw.get("accumulate") is True}

    @checked
    def _check(self) -> Join:
        if self.mode == "reduce":
            check_input(self.reduceExp, "jsonata", what="reduceExp")
            if self.reduceFixup:
                check_input(self.reduceFixup, "jsonata", what="reduceFixup")
        return self

    def separator(self) -> str | bytes:
        """Return what stands between the pieces.

        Raises:
            ExpressionError: The bytes are no JSON list.
        """
        if self.joinerType == "bin":
            data = parse_json(self.joiner or "[]")
            if not isinstance(data, list):
                raise ExpressionError(f"joiner {self.joiner!r}; expected a JSON list of bytes.")
            return to_buffer(data)
        return unescape(self.joiner)

    def start(self, ctx: Context) -> Receive | None:
        """Choose between folding and collecting."""
        if self.mode == "reduce":
            try:
                return Reducer(self, ctx).receive
            except ExpressionError as error:
                ctx.error(f"Invalid JSONata expression: {error}")
                return None
        with field(ctx, "joiner"):
            return Joiner(self, ctx, self.separator()).receiver()
