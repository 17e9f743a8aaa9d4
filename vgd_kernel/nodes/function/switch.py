"""The switch node: routes messages by rules."""

import datetime
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property, lru_cache
from typing import Annotated, Any, ClassVar, Literal

from pydantic import Field, model_validator

from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Message,
    Node,
    NodeSpec,
    OutputsFrom,
    Receive,
    Send,
    clone,
    hidden_field,
    typed_field,
)
from vgd_kernel.model.errors import ExpressionError, ThrownError
from vgd_kernel.model.fields import AnyChoice, Item, Text, check_input, checked
from vgd_kernel.model.form import hint
from vgd_kernel.model.services import limits_of
from vgd_kernel.toolkit.js.jsonata import compile_jsonata
from vgd_kernel.toolkit.js.kinds import ArrayValue, ErrorValue
from vgd_kernel.toolkit.js.regex import compile_regex
from vgd_kernel.toolkit.js.values import (
    is_index,
    is_number,
    less,
    loose_equal,
    to_number,
    to_text,
    type_name,
)
from vgd_kernel.toolkit.runtime.platform_context import PlatformContext, platform
from vgd_kernel.toolkit.values.typed_inputs import Evaluate, compile_input, parse_json, raising

_COUNTS = ["flow", "global", "num", "jsonata", "env"]
_LONG_INTEGER = re.compile(r"-?[0-9]{16,21}")

Test = Callable[[Any, Message], bool]
"""``(property, msg)`` returns whether a rule matches; may raise ExpressionError."""

Operator = Literal[
    "eq", "neq", "lt", "lte", "gt", "gte", "hask", "btwn", "cont", "regex", "true", "false", "null",
    "nnull", "istype", "empty", "nempty", "head", "index", "tail", "jsonata_exp", "else",
]  # fmt: skip

Compare = Callable[[Any, Any, Any], bool]


_PLAIN = frozenset({None, "", "msg", "str", "num", "prev"})
"""Value types that validation checks completely, so they cannot fail at run time."""

Match = Callable[[Any, Message], tuple[list[int], int]]
"""Gives the matching outputs and the number of rules that were tried."""

Route = Callable[[Message, list[int], int], None]
"""``(msg, matching outputs, number of rules tried)``."""


def _empty(value: Any) -> bool | None:
    if isinstance(value, ErrorValue):
        value = value.listed()
    if isinstance(value, (str, list, bytes, bytearray, Mapping)):
        return len(value) == 0
    return True if isinstance(value, datetime.datetime) else None  # an object without keys


_UNARY: dict[str, Callable[[Any], bool]] = {
    "true": lambda value: value is True,
    "false": lambda value: value is False,
    "null": lambda value: value is None or value is UNDEFINED,
    "nnull": lambda value: value is not None and value is not UNDEFINED,
    "empty": lambda value: _empty(value) is True,
    "nempty": lambda value: _empty(value) is False,
    "else": lambda value: False,  # handled by the matcher
}


class SwitchRule(Item):
    """One rule of a switch node."""

    t: Annotated[Operator, AnyChoice] = Field(default="eq", title="Operator")
    v: Any = typed_field(
        None,
        title="Value",
        type_field="vt",
        types=("msg", "flow", "global", "str", "num", "jsonata", "env", "prev"),
    )
    vt: str | None = hidden_field(None)
    v2: Any = typed_field(
        None,
        title="And",
        type_field="v2t",
        types=("msg", "flow", "global", "str", "num", "jsonata", "env", "prev"),
        description='The second value for "is between" and "index between".',
    )
    v2t: str | None = hidden_field(None)
    case: bool | None = Field(
        default=None, title="Ignore case", description="Applies to regular expressions."
    )

    @model_validator(mode="before")
    @classmethod
    def _drop_empty(cls, data: Any) -> Any:
        if not isinstance(data, Mapping):
            return data
        operator = {"t": to_text(data["t"])} if "t" in data else {}  # true and null may be values
        return {k: v for k, v in data.items() if v is not None} | operator

    def is_plain(self) -> bool:
        """Return whether the rule uses only constants and message properties."""
        return self.t != "jsonata_exp" and {self.vt, self.v2t} <= _PLAIN

    @checked
    def _check(self) -> SwitchRule:
        if self.t in _UNARY:
            return self
        if self.t == "regex" and self.vt in ("str", "re", None) and self.v:
            check_input(self.v, "re", what="v")
        for value, kind, name in ((self.v, self.vt, "v"), (self.v2, self.v2t, "v2")):
            if kind in ("msg", "flow", "global", "jsonata") and value is not None:
                check_input(value, kind, what=name)
        return self


class Switch(Node):
    """Routes a message to the outputs whose rules match. Each rule has its own output.

    The rules compare a property (or the result of a JSONata expression) using JavaScript semantics:
    `==`, `!=`, `<`, `<=`, `>`, `>=`, *is between*, *contains*, *matches* a regular expression, *has
    key*, *is of type*, *is empty*, *is null*, *is true*, …; *head*, *tail* and *index* use the
    position in a sequence (`msg.parts`); *otherwise* matches if no earlier rule did. *Previous
    value* compares with the value of the previous message.

    **Output**: the same message, on every matching output, or only on the first one. **Recreate
    message sequences** waits for the entire sequence, and then sets new `parts` for the messages on
    each output.
    """

    spec = NodeSpec(
        type="switch",
        category="function",
        color="#E2D96E",
        icon="switch",
        reaches="nothing",
        shares="nothing",
        outputs=OutputsFrom("rules", by="length"),
        keeps=True,
        tags=("if", "case", "route", "condition", "branch", "router", "if switch"),
        best_for=("if",),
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
    defers_done: ClassVar[bool] = True  # as in Node-RED, it never triggers complete nodes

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
        """Fill in the defaults of older flows, in which ``checkall`` was a boolean."""
        entry = {key: value for key, value in raw.items() if value is not None}
        if entry.get("checkall") != "false":
            entry["checkall"] = "true"  # as in Node-RED, even for the boolean false
        if entry.get("propertyType") == "":
            del entry["propertyType"]
        return entry

    @checked
    def _check(self) -> Switch:
        check_input(self.property, self.propertyType, what="property")
        return self

    @cached_property
    def sees_only_message(self) -> bool:
        return self.starts_late()

    def starts_late(self) -> bool:
        """Return whether no rule has an expression, and nothing is held."""
        plain = self.propertyType == "msg" and all(rule.is_plain() for rule in self.rules)
        return plain and self.only_reads

    @cached_property
    def only_reads(self) -> bool:
        """Whether no message waits for the rest of its sequence, and none gets new parts."""
        return not (self.repair or any(rule.t == "tail" for rule in self.rules))

    @cached_property
    def passes_once(self) -> bool:
        return self.only_reads

    @cached_property
    def may_not_match(self) -> bool:
        return all(rule.t != "else" for rule in self.rules)

    def start(self, ctx: Context) -> Receive | None:
        """Compile the rules, and choose the fastest handler that supports them."""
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
            return single(value_of, tests[0], platform(ctx))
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


# The rules of a switch node, each compiled into a test at start.


def has_parts(msg: Message) -> bool:
    parts = msg.get("parts")
    return isinstance(parts, Mapping) and "id" in parts and "index" in parts


def _not(answer: bool | None) -> bool:
    return answer is False


def _is_type(value: Any, expected: Any) -> bool:
    match expected:
        case "array":
            return isinstance(value, list)
        case "buffer":
            return isinstance(value, (bytes, bytearray))
        case "json":
            try:
                parse_json(to_text(value))
            except ExpressionError:
                return False
            return True
        case "null":
            return value is None
        case "number":
            return is_number(value) and value == value
        case _:
            plain = not isinstance(value, (list, bytes, bytearray)) and value is not None
            return plain and type_name(value) == expected


def _has_key(value: Any, key: Any) -> bool:
    if isinstance(key, (dict, list, bytes)) or key is None:
        return False
    name = to_text(key)
    if isinstance(value, Mapping):
        return name in value
    if isinstance(value, ArrayValue):
        return name == "length" or name in value.properties()
    if isinstance(value, (str, list, bytes)):
        own_length = name == "length" and not isinstance(value, bytes)
        return own_length or (is_index(name) and int(name) < len(value))
    return False


def _between(value: Any, one: Any, two: Any) -> bool:
    at_least_one, at_most_one = _not(less(value, one)), _not(less(one, value))
    at_least_two, at_most_two = _not(less(value, two)), _not(less(two, value))
    return (at_least_one and at_most_two) or (at_most_one and at_least_two)


def _matches(value: Any, pattern: Any, ignore_case: bool) -> bool:
    source = pattern.pattern if hasattr(pattern, "pattern") else to_text(pattern)
    return compile_regex(source, ignore_case=ignore_case).search(to_text(value)) is not None


_BINARY: dict[str, Compare] = {
    "eq": lambda value, one, two: loose_equal(value, one),
    "neq": lambda value, one, two: not loose_equal(value, one),
    "lt": lambda value, one, two: less(value, one) is True,
    "lte": lambda value, one, two: _not(less(one, value)),
    "gt": lambda value, one, two: less(one, value) is True,
    "gte": lambda value, one, two: _not(less(value, one)),
    "btwn": _between,
    "cont": lambda value, one, two: to_text(one) in to_text(value),
    "istype": lambda value, one, two: _is_type(value, one),
    "hask": lambda value, one, two: _has_key(value, one),
}


def previous_value(ctx: Context) -> Any:
    """Return the previous message's value, or null before the first message."""
    held = ctx.state.get("previous")
    if held is None:
        return None
    return held[0] if held else UNDEFINED


def keep_previous(ctx: Context, value: Any) -> None:
    """Save this message's value for comparison with the next one."""
    ctx.state["previous"] = [] if value is UNDEFINED else [value]


def _operand(value: Any, kind: str, ctx: Context) -> Evaluate:
    """Return a getter for one side of a rule; a missing parent yields undefined."""
    if kind == "prev":
        return lambda msg: previous_value(ctx)
    if kind in ("json", "null"):
        return lambda msg: kind
    evaluate = compile_input(UNDEFINED if value is None else value, kind, ctx)
    if kind == "jsonata":

        def expression(msg: Message) -> Any:
            try:
                return evaluate(msg)
            except ExpressionError as error:
                raise ExpressionError(f"Invalid JSONata expression: {error}") from None

        return expression

    def look(msg: Message) -> Any:
        try:
            return evaluate(msg)
        except ExpressionError:
            return UNDEFINED

    return look


def compile_tests(rules: Iterable[SwitchRule], ctx: Context) -> list[Test]:
    """Compile the rules. An invalid rule is reported and omitted."""
    tests = []
    for rule in rules:
        try:
            tests.append(_with_long_integers(compile_test(rule, ctx), rule))
        except ExpressionError as error:
            ctx.error(f"Invalid JSONata expression: {error}")
    return tests


def _with_long_integers(test: Test, rule: SwitchRule) -> Test:
    """Wrap a test so that a long integer matches the rule's rounded version of the same digits."""
    texts = {text for text in map(str, (rule.v, rule.v2)) if _LONG_INTEGER.fullmatch(text)}
    if not texts or rule.t not in ("eq", "neq", "lt", "lte", "gt", "gte", "btwn"):
        return test

    def rounded(value: Any, msg: Message) -> bool:
        is_named = type(value) is int and (str(value) in texts or to_text(value) in texts)
        return test(float(value) if is_named else value, msg)

    return rounded


def compile_test(rule: SwitchRule, ctx: Context) -> Test:
    """Return the test of a rule.

    Raises:
        ExpressionError: The JSONata of the rule is wrong.
    """
    unary = _UNARY.get(rule.t)
    if unary is not None:
        return lambda value, msg: unary(value)
    if rule.t == "jsonata_exp":
        return _expression_test(to_text(rule.v or ""), ctx)
    kind = rule.vt or ("num" if _numeric(rule.v) else "str")
    if rule.t == "regex" and kind in ("str", "re"):
        return _pattern_test(to_text(rule.v or ""), bool(rule.case))
    one = _operand(rule.v, kind, ctx)
    if rule.t == "regex":
        return lambda value, msg: _matches(value, one(msg), bool(rule.case))
    two: Evaluate = _undefined
    if rule.v2 is not None or rule.v2t == "prev":
        two = _operand(rule.v2, rule.v2t or ("num" if _numeric(rule.v2) else "str"), ctx)
    if rule.t in ("head", "tail", "index"):
        return _place_test(rule.t, one, two)
    compare = _BINARY.get(rule.t)
    if compare is None:
        return raising(ThrownError("operators[rule.t] is not a function", kind="TypeError"))
    if rule.t == "btwn" and kind == rule.v2t == "num":
        return _between_test(one({}), two({}))
    if kind in ("str", "num"):
        return _constant_test(rule.t, one({}), compare, two)
    return lambda value, msg: compare(value, one(msg), two(msg))


def _pattern_test(source: str, ignore_case: bool) -> Test:
    try:
        pattern = compile_regex(source, ignore_case=ignore_case)
    except ThrownError as error:
        return raising(error)
    return lambda value, msg: pattern.search(to_text(value)) is not None


def _undefined(msg: Message) -> Any:
    return UNDEFINED


def _numeric(value: Any) -> bool:
    return value is not None and to_number(value) == to_number(value)


def _constant_test(operator: str, constant: Any, compare: Compare, two: Evaluate) -> Test:
    """Return a test with a constant on the right; equal types skip the rules of conversion."""
    kind = type(constant)
    if operator == "eq" and kind is not bool:
        return lambda value, msg: (
            value == constant if type(value) is kind else loose_equal(value, constant)
        )
    if operator in ("lt", "gt", "lte", "gte") and kind in (int, float) and constant == constant:
        return _number_test(operator, constant, compare)
    return lambda value, msg: compare(value, constant, two(msg))


def _between_test(one: Any, two: Any) -> Test:
    """Return a test for a number between two constants, which may be in either order."""
    numbers = (int, float)
    if not (type(one) in numbers and type(two) in numbers and one == one and two == two):
        return lambda v, msg: _between(v, one, two)
    low, high = min(one, two), max(one, two)
    return lambda v, msg: low <= v <= high if type(v) in numbers else _between(v, one, two)


@lru_cache(4096, typed=True)
def _number_test(operator: str, limit: float, compare: Compare) -> Test:
    numbers = (int, float)
    if operator == "lt":
        return lambda v, msg: v < limit if type(v) in numbers else compare(v, limit, None)
    if operator == "gt":
        return lambda v, msg: v > limit if type(v) in numbers else compare(v, limit, None)
    if operator == "lte":
        return lambda v, msg: v <= limit if type(v) in numbers else compare(v, limit, None)
    return lambda v, msg: v >= limit if type(v) in numbers else compare(v, limit, None)


def _expression_test(text: str, ctx: Context) -> Test:
    evaluate = compile_jsonata(text, ctx)
    bindings: dict[str, Any] = {}  # Node-RED: those of the last message that had parts

    def test(value: Any, msg: Message) -> bool:
        if has_parts(msg):
            parts = msg["parts"]
            bindings.clear()
            bindings["I"] = parts["index"]
            if "count" in parts:
                bindings["N"] = parts["count"]
        try:
            return evaluate(msg, bindings or None) is True
        except ExpressionError as error:
            raise ExpressionError(f"Invalid JSONata expression: {error}") from None

    return test


def _place_test(operator: str, one: Evaluate, two: Evaluate) -> Test:
    """Return a test of the position in a sequence. A message without ``parts`` is an error."""

    def test(value: Any, msg: Message) -> bool:
        parts = msg.get("parts", UNDEFINED)
        if parts is None:
            raise ThrownError("Cannot convert undefined or null to object", kind="TypeError")
        if parts is UNDEFINED:
            name = "count" if operator == "tail" else "index"
            raise ThrownError(
                f"Cannot read properties of undefined (reading '{name}')", kind="TypeError"
            )
        if not isinstance(parts, Mapping):
            return False
        index, first = to_number(parts.get("index", UNDEFINED)), to_number(one(msg))
        if operator == "head":
            return index < first
        if operator == "tail":
            return to_number(parts.get("count", UNDEFINED)) - first <= index
        return first <= index <= to_number(two(msg))

    return test


# Message handlers.


def sender(ctx: Context) -> Route:
    """Return a function that sends a message to the matching outputs."""
    outputs, emit = ctx.outputs, ctx.emit

    def send(msg: Message, hits: list[int], tried: int) -> None:
        if len(hits) == 1:
            outputs[hits[0]](msg)
        elif hits:
            emit([msg if port in hits else None for port in range(tried)])
        else:
            platform(ctx).report_no_match(msg)

    return send


def matcher(
    ctx: Context, rules: Sequence[SwitchRule], tests: Sequence[Test], *, first_only: bool
) -> Match:
    """Return a function that matches a value against the rules.

    Args:
        ctx: The node; keeps the previous value when a rule asks for it.
        first_only: Stop after the first match.
    """
    numbered, total = tuple(enumerate(tests)), len(tests)
    others = {index for index, rule in enumerate(rules) if rule.t == "else"}
    keeps = any("prev" in (rule.vt, rule.v2t) for rule in rules)

    def match(value: Any, msg: Message) -> tuple[list[int], int]:
        hits: list[int] = []
        otherwise, tried = True, total
        for index, test in numbered:
            hit = otherwise if index in others else test(value, msg)
            if index in others:
                otherwise = True
            if hit:
                hits.append(index)
                otherwise = False
                if first_only:
                    tried = index + 1
                    break
        if keeps:
            keep_previous(ctx, value)
        return hits, tried

    return match


def stands_alone(rules: Sequence[SwitchRule]) -> bool:
    """Return whether there is a single rule that does not use the previous value."""
    return len(rules) == 1 and rules[0].t != "else" and "prev" not in (rules[0].vt, rules[0].v2t)


def stops_early(rules: Sequence[SwitchRule]) -> bool:
    """Return whether there are rules and none of them uses the previous value."""
    return bool(rules) and not any("prev" in (rule.vt, rule.v2t) for rule in rules)


def first(
    value_of: Evaluate, rules: Sequence[SwitchRule], tests: Sequence[Test], ctx: Context
) -> Receive:
    """Return the handler of a switch that stops after the first match: no list of matches."""
    outputs = ctx.outputs
    numbered = tuple(
        (index, _always if rule.t == "else" else test)  # no rule before it has matched
        for index, (rule, test) in enumerate(zip(rules, tests, strict=True))
    )

    def receive(msg: Message) -> None:
        try:
            value = value_of(msg)
        except ExpressionError:
            value = UNDEFINED
        hit = -1
        try:
            for index, test in numbered:
                if test(value, msg):
                    hit = index
                    break
        except ExpressionError as error:
            ctx.error(error, msg)
            return
        if hit >= 0:
            outputs[hit](msg)
        else:
            platform(ctx).report_no_match(msg)

    return receive


def _always(value: Any, msg: Message) -> bool:
    return True


def single(value_of: Evaluate, test: Test, ctx: PlatformContext) -> Receive:
    """Return the handler for a switch with a single rule: the fast path."""

    # Default arguments, not closure cells: fewer objects to load when the CPU cache is cold.
    def receive(
        msg: Message,
        value_of: Evaluate = value_of,
        test: Test = test,
        send: Send = ctx.send,
        ctx: PlatformContext = ctx,
    ) -> None:
        try:
            value = value_of(msg)
        except ExpressionError:
            value = UNDEFINED
        try:
            hit = test(value, msg)
        except ExpressionError as error:
            ctx.error(error, msg)
            return
        if hit:
            send(msg)
        else:
            ctx.report_no_match(msg)

    return receive


class Sequences:
    """Buffers incomplete sequences until their length is known, and renumbers each output."""

    def __init__(
        self,
        ctx: Context,
        handle: Callable[[Message, Route], None],
        send: Route,
        *,
        repair: bool,
    ) -> None:
        """Restore the messages that were held before a restart.

        Args:
            handle: Applies the rules to a message and routes it.
            send: Routes a message without renumbering.
            repair: Renumber the messages of each output.
        """
        self._ctx = ctx
        self._handle = handle
        self._send = send
        self._repair = repair
        self._waiting: dict[Any, list[Message]] = {}
        self._counts: dict[Any, Any] = {}
        self._routed: dict[Any, list[list[Any]]] = {}
        self._limits = limits_of(ctx.service)
        for record in ctx.keep(self._held):
            self._waiting.setdefault(record["id"], []).append(record["msg"])
            if "count" in record:
                self._counts[record["id"]] = record["count"]

    def _held(self) -> Iterator[dict[str, Any]]:
        for id, group in self._waiting.items():
            count = {"count": self._counts[id]} if id in self._counts else {}
            yield from ({"id": id, "msg": msg, **count} for msg in group)

    def __call__(self, msg: Message) -> None:
        """Take a message, and handle a completed sequence without yielding."""
        for _ in self.steps(msg) or ():
            pass

    def steps(self, msg: Message) -> Iterator[None] | None:
        """Take a message. One that is part of a sequence waits until the sequence is complete.

        Returns:
            For a completed sequence, an iterator that routes one message per step.
        """
        if not has_parts(msg):
            self._handle(msg, self._send)
            return None
        parts = msg["parts"]
        id = to_text(parts["id"])  # a key of a JavaScript object
        waiting = self._waiting.setdefault(id, [])
        waiting.append(msg)
        if "count" in parts:
            self._counts[id] = parts["count"]
        count = self._counts.get(id)
        self._give_up_when_full(msg)
        if count != len(waiting):
            return None
        self._counts.pop(id, None)
        self._waiting.pop(id, None)
        return self._turns(waiting, count)

    def _turns(self, waiting: list[Message], count: Any) -> Iterator[None]:
        for number, held in enumerate(waiting):
            if number:
                yield
            held["parts"]["count"] = count
            self._handle(held, self._renumber if self._repair else self._send)

    def _give_up_when_full(self, msg: Message) -> None:
        """Drop all sequences if too many messages are waiting. A complete one is still sent."""
        if not self._limits.kept_messages:
            return
        waiting = sum(map(len, self._waiting.values()))
        if not self._limits.has_room(waiting + sum(map(len, self._routed.values()))):
            self._waiting.clear()
            self._counts.clear()
            self._routed.clear()
            self._ctx.error("too many pending messages in switch node", msg)

    def _renumber(self, msg: Message, hits: list[int], tried: int) -> None:
        id = to_text(msg["parts"]["id"])
        routed = self._routed.setdefault(id, [])
        routed.append([msg if port in hits else None for port in range(tried)])
        if len(routed) == msg["parts"]["count"]:
            del self._routed[id]
            self._send_renumbered(routed, tried)
        self._give_up_when_full(msg)

    def _send_renumbered(self, routed: list[list[Any]], ports: int) -> None:
        """Send a sequence, renumbered per output. As in Node-RED, untried rules are counted."""
        rows = [[*row, *[UNDEFINED] * (ports - len(row))][:ports] for row in routed]
        counts = [sum(row[port] is not None for row in rows) for port in range(ports)]
        ids = [self._ctx.new_id() for _ in range(ports)]
        indexes = [0] * ports
        for row in rows:
            out: list[Message | None] = [None] * ports
            for port, held in enumerate(row):
                if isinstance(held, dict):
                    copy = clone(held)
                    copy["parts"] |= {
                        "id": ids[port],
                        "index": indexes[port],
                        "count": counts[port],
                    }
                    indexes[port] += 1
                    out[port] = copy
            self._ctx.emit(out)
