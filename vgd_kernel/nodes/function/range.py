"""The range node: maps a number from one range to another."""

import math
from collections.abc import Mapping
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import UNDEFINED, Context, Label, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.fields import Flag, NumberText, PathText
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.js.values import to_number, to_text, type_name, whole
from vgd_kernel.toolkit.values.typed_inputs import compile_input, compile_target

_NUMBERS = frozenset({int, float})


class Range(Node):
    """Maps a number from one range to another, linearly.

    **Input**: a number, a numeric string or a boolean in the property. A message without the
    property is passed on unchanged. Any other value, such as null or an empty string, is logged,
    and the message is dropped.

    **Output**: the message with the scaled number. Depending on **Action**, a value outside the
    input range is scaled like any other, limited to the target range, wrapped within the target
    range, or dropped along with its message. Either range can be reversed.
    """

    spec = NodeSpec(
        type="range",
        category="function",
        color="#E2D96E",
        icon="range",
        reaches="nothing",
        shares="nothing",
        accepts={"=property": ("number", "string", "boolean")},
        gives={"=property": ("number",)},
        keeps=True,
        tags=("scale", "map", "clamp", "limit", "number"),
        form={
            "property": hint("Property msg."),
            "action": hint(
                labels={
                    "scale": "Scale",
                    "clamp": "Scale and limit to the target range",
                    "roll": "Scale and wrap within the target range",
                    "drop": "Scale, and drop messages outside the input range",
                }
            ),
            **{name: hint(half=True) for name in ("minin", "maxin", "minout", "maxout")},
        },
        labels=(Label("{minout} - {maxout}"),),
    )
    passes_once: ClassVar[bool] = True

    action: Literal["scale", "clamp", "roll", "drop"] = Field(default="scale", title="Action")
    minin: NumberText = text_field("", title="Input from")
    maxin: NumberText = text_field("", title="Input to")
    minout: NumberText = text_field("", title="Output from")
    maxout: NumberText = text_field("", title="Output to")
    round: Flag = Field(default=False, title="Round to the nearest integer")
    property: PathText = text_field("payload", title="Property")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Drop the empty property of older flows, so that the default applies."""
        return {key: value for key, value in raw.items() if value or key != "property"}

    def start(self, ctx: Context) -> Receive:
        get = compile_input(self.property, "msg", ctx)
        put = compile_target(self.property, "msg", ctx)
        send = ctx.send
        action, rounds = self.action, self.round
        low, high, out_from, out_to = self._bounds()
        span, out_span = high - low, out_to - out_from

        def receive(msg: Message) -> None:
            value = get(msg)
            if value is UNDEFINED:
                send(msg)
                return
            number = float(value if type(value) in _NUMBERS else _reading(value))
            if number != number:  # only NaN differs from itself
                ctx.log(f"Not a number: {to_text(value)}", msg=msg)
                return
            if action == "drop" and (number < low or number > high):
                return
            if action == "clamp":
                if number < low:
                    number = low
                if number > high:
                    number = high
            elif action == "roll":
                number = _modulo(number - low, span) + low
            number -= low
            fraction = number / span if span else _divide(number, span)
            mapped = fraction * out_span + out_from
            put(msg, whole(_round(mapped) if rounds else mapped))
            send(msg)

        return receive

    def _bounds(self) -> tuple[float, float, float, float]:
        """Return the input range in ascending order, and the outputs that its ends map to."""
        low, high = float(to_number(self.minin)), float(to_number(self.maxin))
        out_from, out_to = float(to_number(self.minout)), float(to_number(self.maxout))
        if low > high:
            low, high = high, low
            out_from, out_to = out_to, out_from
        if self.round:
            out_from = _ceil(out_from)
            out_to = -_ceil(-out_to)  # rounds down
        return low, high, out_from, out_to


def _reading(value: Any) -> float:
    """Return a value as a number. Unlike `to_number`, it is NaN for null, blank text and arrays."""
    kind = type_name(value)
    is_reading = kind in ("number", "boolean") or (kind == "string" and to_text(value).strip())
    return to_number(value) if is_reading else math.nan


def _ceil(number: float) -> float:
    """Return ``Math.ceil(number)``, also for non-finite numbers."""
    return float(math.ceil(number)) if math.isfinite(number) else number


def _divide(number: float, by: float) -> float:
    """Return a quotient as JavaScript gives it: infinite or NaN when divided by 0."""
    if by:
        return number / by
    return math.nan if number == 0 or math.isnan(number) else math.copysign(math.inf, number)


def _modulo(number: float, span: float) -> float:
    """Return the remainder with the sign of ``span`` as Node-RED computes it; NaN without one."""
    if not span or not math.isfinite(number):
        return math.nan
    return math.fmod(math.fmod(number, span) + span, span)


def _round(number: float) -> float:
    """Return ``Math.round(number)``: halves go up."""
    return float(math.floor(number + 0.5)) if math.isfinite(number) else number
