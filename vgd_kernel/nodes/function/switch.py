"""The switch node: routes messages by rules."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cached_property
from typing import Annotated, Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Message,
    Node,
    NodeSpec,
    OutputsFrom,
    Receive,
    hidden_field,
    typed_field,
)
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import AnyChoice, Text, check_input, checked
from vgd_kernel.model.form import hint
from vgd_kernel.model.typed import compile_input
from vgd_kernel.nodes.function._switch_matching import (
    Route,
    first,
    matcher,
    sender,
    single,
    stands_alone,
    stops_early,
)
from vgd_kernel.nodes.function._switch_rules import SwitchRule, compile_tests
from vgd_kernel.nodes.function._switch_sequences import Sequences

_COUNTS = ["flow", "global", "num", "jsonata", "env"]


class Switch(Node):
    """Routes a message to the outputs whose rules match; one output per rule.

    The rules compare a property (or the result of a JSONata expression) as JavaScript does: `==`,
    `!=`, `<`, `<=`, `>`, `>=`, *is between*, *contains*, *matches* a regular expression, *has key*,
    *is of type*, *is empty*, *is null*, *is true*, …; *head*, *tail* and *index* use the position
    in a sequence (`msg.parts`); *otherwise* matches if no earlier rule did. *Previous value*
    compares with the value of the previous message.

    **Output**: the same message, on every matching output, or only on the first one. *Recreate
    sequences* gives the messages of each output new `parts`; it waits for the whole sequence.
    """

    spec = NodeSpec(
        type="switch",
        category="function",
        color="#E2D96E",
        icon="switch",
        outputs=OutputsFrom("rules", by="length"),
        keeps=True,
        tags=("if", "case", "route", "condition"),
        form={
            "property": hint(),
            "rules": hint(description=""),
            "rules.t": hint(
                "If",
                labels={
                    "eq": "==",
                    "neq": "!=",
                    "lt": "<",
                    "lte": "<=",
                    "gt": ">",
                    "gte": ">=",
                    "hask": "has key",
                    "btwn": "is between",
                    "cont": "contains",
                    "regex": "matches regex",
                    "true": "is true",
                    "false": "is false",
                    "null": "is null",
                    "nnull": "is not null",
                    "istype": "is of type",
                    "empty": "is empty",
                    "nempty": "is not empty",
                    "head": "head: first messages",
                    "index": "index between",
                    "tail": "tail: last messages",
                    "jsonata_exp": "JSONata exp",
                    "else": "otherwise",
                },
            ),
            "rules.v": hint(
                "Value",
                type="str",
                when={
                    "t": [
                        "eq",
                        "neq",
                        "lt",
                        "lte",
                        "gt",
                        "gte",
                        "hask",
                        "btwn",
                        "cont",
                        "regex",
                        "istype",
                        "head",
                        "index",
                        "tail",
                        "jsonata_exp",
                    ]
                },
                typesBy={
                    "field": "t",
                    "types": {
                        "istype": [
                            "string",
                            "number",
                            "boolean",
                            "array",
                            "buffer",
                            "object",
                            "json",
                            "undefined",
                            "null",
                        ],
                        "jsonata_exp": ["jsonata"],
                        "head": _COUNTS,
                        "tail": _COUNTS,
                        "index": _COUNTS,
                    },
                },
                labels={"prev": "previous value"},
            ),
            "rules.v2": hint(
                "And",
                "",
                type="str",
                when={"t": ["btwn", "index"]},
                typesBy={"field": "t", "types": {"index": _COUNTS}},
                labels={"prev": "previous value"},
            ),
            "rules.case": hint("Ignore case", "", when={"t": ["regex"]}),
            "checkall": hint(
                "Check",
                "",
                labels={"true": "Check all rules", "false": "Stop after the first match"},
            ),
        },  # fmt: skip,
    )

    absent: ClassVar[Mapping[str, Any]] = {"property": "", "rules": []}
    takes_turns: ClassVar[bool] = True
    defers_done: ClassVar[bool] = True  # Node-RED: complete nodes never hear a switch

    property: Text = typed_field(
        "payload",
        title="Property",
        type_field="propertyType",
        types=("msg", "flow", "global", "jsonata", "env"),
    )
    propertyType: Annotated[  # noqa: N815 - Node-RED's name
        Literal["msg", "flow", "global", "jsonata", "env"], AnyChoice
    ] = hidden_field("msg")
    rules: list[SwitchRule] = Field(default=[SwitchRule(t="eq", v="", vt="str")], title="Rules")
    checkall: Literal["true", "false"] = Field(
        default="true", title="Check all rules", description="false: stop after the first match."
    )
    repair: bool = Field(default=False, title="Recreate message sequences")
    outputs: int = hidden_field(1, ge=0)

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Fill what older entries leave out; ``checkall`` was a boolean once."""
        entry = {key: value for key, value in raw.items() if value is not None}
        if entry.get("checkall") != "false":
            entry["checkall"] = "true"  # Node-RED: even a false that is no text
        if entry.get("propertyType") == "":
            del entry["propertyType"]
        return entry

    @checked
    def _check(self) -> Switch:
        check_input(self.property, self.propertyType, what="property")
        return self

    @cached_property
    def sees_only_message(self) -> bool:
        """Whether no rule looks at more than the message, and nothing is held."""
        return self.starts_late()

    def starts_late(self) -> bool:
        """Tell whether no rule has an expression, and nothing is held."""
        plain = self.propertyType == "msg" and all(rule.is_plain() for rule in self.rules)
        return plain and self.only_reads

    @cached_property
    def only_reads(self) -> bool:
        """Whether no message waits for the rest of its sequence, and none gets new parts."""
        return not (self.repair or any(rule.t == "tail" for rule in self.rules))

    def start(self, ctx: Context) -> Receive | None:
        """Compile the property and the rules; two shapes of handler, with and without sequences."""
        try:
            value_of = compile_input(self.property, self.propertyType, ctx)
        except ExpressionError as error:
            ctx.error(f"Invalid JSONata expression: {error}")
            return None
        tests = compile_tests(self.rules, ctx)
        if len(tests) < len(self.rules):
            return None
        waits = not self.only_reads
        jsonata = self.propertyType == "jsonata"
        first_only = self.checkall == "false"
        if not waits and not jsonata and stands_alone(self.rules):
            return single(value_of, tests[0], ctx)
        if not waits and not jsonata and first_only and stops_early(self.rules):
            return first(value_of, self.rules, tests, ctx)
        match = matcher(ctx, self.rules, tests, first_only=first_only)

        def handle(msg: Message, route: Route) -> None:
            try:
                value = value_of(msg)
            except ExpressionError as error:
                if jsonata:
                    ctx.log(f"Invalid JSONata expression: {error}", level="warn", msg=msg)
                    return
                value = UNDEFINED
            try:
                hits, tried = match(value, msg)
            except ExpressionError as error:
                ctx.error(error, msg)
                return
            route(msg, hits, tried)

        send = sender(ctx)
        if not waits:
            return lambda msg: handle(msg, send)
        return Sequences(ctx, handle, send, repair=self.repair)
