"""The filter node: lets a message pass when its value changes, or changes enough."""

import datetime
import math
from collections.abc import Callable, Mapping
from functools import cache, partial
from typing import Annotated, Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Message,
    Node,
    NodeSpec,
    Receive,
    clone_value,
    text_field,
)
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import AnyChoice, PathText, Text, checked, has_environment
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.js.kinds import ErrorValue, Lent, ObjectValue
from vgd_kernel.toolkit.js.values import (
    in_order,
    parse_float,
    strict_equal,
    to_milliseconds,
    to_number,
    to_text,
    truthy,
    type_name,
)
from vgd_kernel.toolkit.values.table_values import native_value
from vgd_kernel.toolkit.values.typed_inputs import compile_input

_NO_IDENTITY = "It cannot tell whether two functions or handles are the same. Compare only data."
_BINARY = (bytes, bytearray)


class Rbe(Node):
    """Passes on a message only if its value has changed (*report by exception*).

    - **Block unless the value changes** compares entire values, including nested objects. With
      *ignore initial value*, the first value is blocked.
    - **Block unless it changes by** more than, or at least, a given amount is a deadband filter.
    - **Block if it changes by** more than, or at least, a given amount is a narrowband filter.

    The amount is a number or a percentage (`10%`). Values are compared with the last output or the
    last input. **Start value** is the initial reference value for the narrowband filter.

    By default, each `topic` is tracked separately. `msg.reset` clears the last value of its topic,
    or of all topics.
    """

    spec = NodeSpec(
        type="rbe",
        category="function",
        color="#E2D96E",
        icon="filter",
        reaches="nothing",
        shares="nothing",
        label="filter",
        keeps=True,
        tags=("deadband", "narrowband", "change", "report by exception", "block"),
        form={
            "func": hint(
                labels={
                    "rbe": "Block unless the value changes",
                    "rbei": "Block unless the value changes (ignore initial value)",
                    "deadband": "Block unless it changes by more than",
                    "deadbandEq": "Block unless it changes by at least",
                    "narrowband": "Block if it changes by more than",
                    "narrowbandEq": "Block if it changes by at least",
                }
            ),
            "gap": hint(
                "By", when={"func": ["deadband", "deadbandEq", "narrowband", "narrowbandEq"]}
            ),
            "inout": hint(
                "Compared with",
                "",
                labels={"out": "the last output", "in": "the last input"},
                when={"func": ["deadband", "deadbandEq", "narrowband", "narrowbandEq"]},
            ),
            "start": hint(when={"func": ["narrowband", "narrowbandEq"]}),
            "property": hint("Property msg."),
            "septopics": hint("Apply to each topic separately"),
            "topi": hint("Topic is msg.", when={"septopics": [True]}),
        },
    )

    defers_done: ClassVar[bool] = True  # as in Node-RED, it never triggers complete nodes
    only_reads: ClassVar[bool] = True
    func: Annotated[
        Literal["rbe", "rbei", "deadband", "deadbandEq", "narrowband", "narrowbandEq"], AnyChoice
    ] = Field(default="rbe", title="Mode")
    gap: Text = text_field("", title="Gap", description="A number, or a percentage such as 10%.")
    start_value: Text = text_field("", title="Start value", alias="start")
    inout: Literal["in", "out"] = Field(
        default="out", title="Compare with", description="The last input or the last output."
    )
    septopics: bool = Field(default=True, title="Apply to each topic separately")
    property: PathText = text_field("payload", title="Property")
    topi: PathText = text_field("topic", title="Topic")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Fill in the defaults of older flows. Topics are separate unless that is turned off."""
        entry = {key: value for key, value in raw.items() if value or key == "septopics"}
        entry["septopics"] = raw.get("septopics") is not False
        return entry

    @checked
    def _check(self) -> Rbe:
        bare = self.gap.removesuffix("%")
        if not has_environment(bare) and math.isnan(to_number(bare)):
            raise ValueError(f"gap is {self.gap!r}; a number or a percentage")
        return self

    def start(self, ctx: Context) -> Receive:
        get = compile_input(self.property, "msg", ctx)
        get_topic = compile_input(self.topi, "msg", ctx)
        previous: dict[str, Any] = ctx.state.setdefault("previous", {})
        warn = cache(partial(ctx.log, _NO_IDENTITY, level="warn"))
        passes: Callable[..., bool | None] = (
            partial(self._changed, warn) if self.func in ("rbe", "rbei") else self._band
        )
        apart, send = self.septopics, ctx.send

        def read(getter: Any, msg: Message) -> Any:
            try:
                return getter(msg)
            except ExpressionError:
                return UNDEFINED

        def receive(msg: Message) -> None:
            topic = read(get_topic, msg)
            if "reset" in msg:
                if apart and isinstance(topic, str) and topic:
                    previous.pop(to_text(msg.get("topic", UNDEFINED)), None)
                else:
                    previous.clear()
            value = read(get, msg)
            if value is UNDEFINED:
                return
            key = to_text(topic) if apart and truthy(topic) else "_no_topic"
            verdict = passes(previous, key, value)
            if verdict is None:
                ctx.log("no number found in payload", level="warn", msg=msg)
            elif verdict:
                send(msg)

        return receive

    def _changed(
        self, warn: Callable[[], None], previous: dict[str, Any], key: str, value: Any
    ) -> bool:
        known = key in previous or self.func != "rbei"
        before = previous.get(key, UNDEFINED)
        equal = (
            same(value, before, warn)
            if type_name(value) == "object"
            else strict_equal(value, before)
        )
        if not equal:
            # Node-RED's clone of an error is an empty object
            previous[key] = {} if isinstance(value, ErrorValue) else clone_value(value)
        return known and not equal

    def _band(self, previous: dict[str, Any], key: str, value: Any) -> bool | None:
        """Return whether a number passes the band filter, or None if the value is not a number."""
        number = parse_float(value)
        if math.isnan(number):
            return None
        narrow = self.func in ("narrowband", "narrowbandEq")
        if key not in previous and narrow:
            previous[key] = to_number(self.start_value) if self.start_value else number
        gap = gap_of(self.gap, previous.get(key))
        before = previous.setdefault(key, number - gap - 1)
        distance = abs(number - before)
        if distance == gap:
            sends = self.func in ("deadbandEq", "narrowband")
        else:
            sends = distance < gap if narrow else distance > gap and "dead" in str(self.func)
        if sends or self.inout == "in":
            previous[key] = number
        return sends


def same(left: Any, right: Any, on_doubt: Callable[[], None] = lambda: None) -> bool:
    """Return whether two values are deeply equal.

    Numbers are equal to numbers only, and dates to dates of the same millisecond.
    """
    if strict_equal(left, right):
        return True
    if isinstance(left, Lent) and isinstance(right, Lent):
        on_doubt()
    if left is None or right is None:
        return False
    if isinstance(left, list) or isinstance(right, list):
        return (
            isinstance(left, list)
            and isinstance(right, list)
            and len(left) == len(right)
            and all(same(one, two, on_doubt) for one, two in zip(left, right, strict=True))
        )
    if isinstance(left, _BINARY) or isinstance(right, _BINARY):
        return isinstance(left, _BINARY) and isinstance(right, _BINARY) and left == right
    if (moment := _moment(left)) is not None or _moment(right) is not None:
        return moment == _moment(right)
    if type_name(left) != "object" or type_name(right) != "object":
        return False
    one, two = _items(left), _items(right)
    return one.keys() == two.keys() and all(
        same(value, two[key], on_doubt) for key, value in one.items()
    )


def _moment(value: Any) -> float | None:
    """Return the milliseconds of a date, which are NaN if it is invalid; None for other values."""
    if isinstance(value, ObjectValue) and value.kind == "date":
        return math.nan if value.held[0] is None else value.held[0]
    value = native_value(value)
    if type(value) is datetime.date:
        value = datetime.datetime.combine(value, datetime.time())
    return to_milliseconds(value) if isinstance(value, datetime.datetime) else None


def _items(value: Any) -> Mapping[Any, Any]:
    return in_order(value) if isinstance(value, Mapping) else {}


def gap_of(text: str, before: float | None) -> float:
    """Return the band width: a number, or a percentage of the previous value."""
    if not text.endswith("%"):
        return float(to_number(text))
    share = 0.0 if before is None else abs(before * parse_float(text[:-1]) / 100)
    return 0.0 if math.isnan(share) else share
