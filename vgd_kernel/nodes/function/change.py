"""The change node: sets, replaces, deletes and moves properties."""

import re
from collections.abc import Callable, Mapping
from typing import Annotated, Any, ClassVar, Literal, cast

from pydantic import Field, model_validator

from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Label,
    Message,
    Node,
    NodeSpec,
    Receive,
    clone_value,
    hidden_field,
    typed_field,
)
from vgd_kernel.model.context import Send
from vgd_kernel.model.errors import ExpressionError, ThrownError
from vgd_kernel.model.fields import AnyChoice, Item, Text, check_input, checked
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.js.jsonata import compile_jsonata
from vgd_kernel.toolkit.js.kinds import ErrorValue
from vgd_kernel.toolkit.js.regex import compile_regex, replacer
from vgd_kernel.toolkit.js.text import from_code_units
from vgd_kernel.toolkit.js.values import is_number, to_number, to_text, type_name
from vgd_kernel.toolkit.values.paths import MissingReferenceError
from vgd_kernel.toolkit.values.typed_inputs import (
    Evaluate,
    Target,
    compile_input,
    compile_target,
    constant_input,
    environment_text,
    is_plain_property,
    parse_json,
)

_ANY = ["msg", "flow", "global"]

Step = Callable[[Message], bool | None]
"""Modifies a message. False drops the message, and None drops it without marking it done."""

TARGETS = ("msg", "flow", "global")

_PLAIN = frozenset({None, "", "msg", "str", "num", "bool", "date"})
"""Value types that validation checks completely, so they cannot fail at run time."""

Replace = Callable[[Any, Any, bool], Any]
"""``(current, value, to_boolean)`` gives the new value, NO_MATCH when nothing matches."""

NO_MATCH: Any = object()
"""The result of a search without a match."""


class ChangeRule(Item):
    """One rule of a change node."""

    t: Annotated[Literal["set", "change", "delete", "move"], AnyChoice] = Field(
        default="set", title="Action"
    )
    p: Text = typed_field("", title="Property", type_field="pt", types=TARGETS)
    pt: Annotated[Literal["msg", "flow", "global"], AnyChoice] = hidden_field("msg")
    from_: Any = typed_field(
        None,
        title="Search for",
        type_field="fromt",
        types=("msg", "flow", "global", "str", "re", "num", "bool", "env"),
        alias="from",
    )
    fromt: str | None = hidden_field(None)
    to: Any = typed_field(
        None,
        title="To",
        type_field="tot",
        types=(
            "msg",
            "flow",
            "global",
            "str",
            "num",
            "bool",
            "json",
            "bin",
            "date",
            "jsonata",
            "env",
        ),
    )
    tot: str | None = hidden_field(None)
    dc: bool | None = Field(default=None, title="Deep copy", description="Deep copy the value.")

    @model_validator(mode="before")
    @classmethod
    def _upgrade(cls, data: Any) -> Any:
        """Add the type fields that the rules of older Node-RED flows lack."""
        if not isinstance(data, Mapping):
            return data
        rule = {key: value for key, value in data.items() if value is not None}
        if not rule.get("pt"):
            rule["pt"] = "msg"
        if rule.get("t") == "change" and rule.pop("re", False):
            rule["fromt"] = "re"
        to = rule.get("to")
        if rule.get("t") == "set" and not rule.get("tot") and str(to or "").startswith("msg."):
            rule["to"], rule["tot"] = str(to)[4:], "msg"
        if rule.get("t") == "move" and not rule.get("tot"):
            rule["tot"] = "msg"
        return rule

    def is_plain(self) -> bool:
        """Return whether the rule uses only constants and message properties."""
        return self.pt == "msg" and {self.tot, self.fromt} <= _PLAIN

    def may_lose(self) -> bool:
        """Return whether the rule can drop a message without an error."""
        return self.pt not in TARGETS or (self.t == "change" and self.pt != "msg")

    @checked
    def _check(self) -> ChangeRule:
        if self.p or self.t != "set":
            check_input(self.p, self.pt, what="p")
        if self.t in ("set", "change") and self.to is not None:
            check_input(self.to, self.tot or "str", what="to")
        if self.t == "change" and self.fromt in ("msg", "flow", "global", "re"):
            check_input(self.from_ or "", self.fromt, what="from")
        if self.t == "move" and self.tot in TARGETS:
            check_input(self.to or "", self.tot, what="to")
        return self


class Change(Node):
    """Sets, changes, deletes or moves properties of a message, flow context or global context.

    The rules are applied in order.

    - **Set**: sets a property to a string, number, JSON value, another property, a JSONata result
      and so on. An undefined value deletes the property. **Deep copy** assigns a copy instead of a
      reference.
    - **Change**: searches and replaces text, using a string or a regular expression (`$1` refers to
      a group). Numbers and booleans are replaced if they equal the search value.
    - **Delete**: deletes a property.
    - **Move**: moves or renames a property.

    **Output**: the same message. If an expression fails, the message is not passed on and a *catch*
    node can handle the error. An invalid expression is reported at startup, and no messages are
    passed on. A rule whose path is invalid or does not exist is skipped.

    As in Node-RED, a *change* rule on a context value that is neither a string nor equal to the
    search value silently drops the message. Unlike in Node-RED, a *move* rule from an older flow
    that specifies no type moves the property within the message; Node-RED drops the message.
    """

    spec = NodeSpec(
        type="change",
        category="function",
        color="#E2D96E",
        icon="change",
        reaches="nothing",
        shares="nothing",
        forwards=True,
        tags=("set", "replace", "delete", "move", "property", "flow variable"),
        best_for=("set", "edit fields"),
        form={
            "rules": hint(description=""),
            "rules.t": hint(
                labels={"set": "Set", "change": "Change", "delete": "Delete", "move": "Move"}
            ),
            "rules.from": hint("Search for", type="str", when={"t": ["change"]}),
            "rules.to": hint(
                "To",
                type="str",
                when={"t": ["set", "change", "move"]},
                typesBy={"field": "t", "types": {"move": _ANY}},
            ),
            "rules.dc": hint("Deep copy", "", when={"t": ["set"], "tot": _ANY}),
        },
        labels=(
            *(
                Label(
                    f"{verb} {{rules.0.pt}}.{{rules.0.p}}",
                    {"rules.length": [1], "rules.0.t": [verb]},
                )
                for verb in ("set", "change", "delete", "move")
            ),
            Label("change: {rules.length} rules"),
        ),
    )

    absent: ClassVar[Mapping[str, Any]] = {"rules": []}

    rules: list[ChangeRule] = Field(
        default=[ChangeRule(t="set", p="payload", pt="msg", to="", tot="str")], title="Rules"
    )

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Turn the single action of entries from before Node-RED 0.11 into a rule."""
        entry = dict(raw)
        if not entry.get("rules") and entry.get("action"):
            action = entry["action"]
            rule: dict[str, Any] = {
                "t": "set" if action == "replace" else action,
                "p": entry.get("property") or "",
            }
            if rule["t"] in ("set", "move", "change"):
                rule["to"] = entry.get("to") or ""
            if rule["t"] == "change":
                rule["from"] = entry.get("from") or ""
                rule["re"] = "reg" in entry and (entry["reg"] is None or bool(entry["reg"]))
            entry["rules"] = [rule]
        return {key: value for key, value in entry.items() if key != "rules" or value is not None}

    @property
    def defers_done(self) -> bool:
        """Whether a message can be dropped without triggering complete nodes, as in Node-RED."""
        return any(rule.may_lose() for rule in self.rules)

    @property
    def sees_only_message(self) -> bool:
        return self.starts_late()

    def starts_late(self) -> bool:
        return all(rule.is_plain() for rule in self.rules)

    @property
    def passes_once(self) -> bool:
        """False if a rule writes to a context, from where another node could respond."""
        targets = {rule.tot if rule.t == "move" else rule.pt for rule in self.rules}
        return targets <= {"msg"}

    def start(self, ctx: Context) -> Receive | None:
        """Compile every rule into steps; the common single step has no loop."""
        constant = constant_of(self.rules[0]) if len(self.rules) == 1 else None
        if constant is not None:
            return _setting(*constant, ctx.send)
        steps: list[Step] = []
        valid = True
        for rule in self.rules:
            try:
                steps.extend(compile_rule(rule, ctx))
            except ExpressionError as error:
                ctx.error(str(error))
                valid = False
        if not valid:
            return None
        send = ctx.send
        if len(steps) == 1 and not self.defers_done:
            only = steps[0]

            def receive_one(msg: Message) -> None:
                if only(msg):
                    send(msg)

            return receive_one
        compiled = tuple(steps)
        done = ctx.done if self.defers_done else None

        def receive(msg: Message) -> None:
            for step in compiled:
                proceeds = step(msg)
                if not proceeds:
                    if done is not None and proceeds is not None:
                        done(msg)
                    return
            send(msg)
            if done is not None:
                done(msg)

        return receive


def _setting(name: str, value: str | float, send: Send) -> Receive:
    """Return a handler that sets one property to a constant."""

    def receive(  # defaults, not closure cells: see `switch.single`
        msg: Message, name: str = name, value: str | float = value, send: Send = send
    ) -> None:
        msg[name] = value
        send(msg)

    return receive


# The rules of a change node, each compiled into closures at start.


def compile_rule(rule: ChangeRule, ctx: Context) -> list[Step]:
    """Return the steps of a rule. A rule of an unknown kind does nothing.

    Raises:
        ExpressionError: The rule's JSON, JSONata or regular expression is invalid.
    """
    if rule.pt not in TARGETS:
        return [lambda msg: None]  # Node-RED drops the message
    constant = constant_of(rule)
    if constant is not None:
        return [_set_constant(*constant)]
    if rule.t == "set":
        return [_set_step(rule.p, rule.pt, rule.to, rule.tot or "str", ctx, copy=bool(rule.dc))]
    if rule.t == "delete":
        return [_delete_step(rule.p, rule.pt, ctx)]
    if rule.t == "move":
        return _move_steps(rule, ctx)
    return [_change_step(rule, ctx)] if rule.t == "change" else []


def constant_of(rule: ChangeRule) -> tuple[str, str | float] | None:
    """Return (name, value) if a rule sets a top-level property to a scalar: the fast path."""
    is_set = rule.t == "set" and rule.pt == "msg" and is_plain_property(rule.p)
    if not is_set or rule.to is None or rule.tot not in (None, "", "str", "num", "bool"):
        return None
    value = constant_input(rule.to, rule.tot) if rule.tot in ("num", "bool") else rule.to
    return (rule.p, value) if isinstance(value, (str, int, float)) else None


def _value(value: Any, kind: str, ctx: Context) -> Evaluate:
    """Return a getter for a rule's value; the environment is read once, at start."""
    if kind in _READ_LATER:
        return compile_input("" if value is None else value, kind, ctx)
    if kind in ("json", "bin"):
        return _json_value(to_text(value), kind, ctx)
    if kind == "jsonata":
        return _jsonata_value(to_text(value or ""), ctx)
    constant = _constant(value, kind, ctx)
    return lambda msg: constant


_READ_LATER = frozenset({"msg", "flow", "global", "date"})


def _constant(value: Any, kind: str, ctx: Context) -> Any:
    """Return a rule's constant value. A value of an unknown type is returned unchanged."""
    if value is None:
        return UNDEFINED
    if kind in ("num", "bool"):
        return constant_input(value, kind)
    return environment_text(to_text(value), ctx) if kind == "env" else value


def _json_value(text: str, kind: str, ctx: Context) -> Evaluate:
    try:
        parse_json(text)
    except ExpressionError:
        raise ExpressionError("Invalid 'to' JSON property") from None
    return compile_input(text, kind, ctx)


def _jsonata_value(text: str, ctx: Context) -> Evaluate:
    try:
        evaluate = compile_jsonata(text, ctx)
    except ExpressionError as error:
        raise ExpressionError(f"Invalid JSONata expression: {error}") from None

    def value(msg: Message) -> Any:
        try:
            return evaluate(msg)
        except ExpressionError as error:
            raise ExpressionError(f"Invalid JSONata expression: {error}") from None

    return value


def _set_step(
    path: str, target: Target, value: Any, kind: str, ctx: Context, *, copy: bool = False
) -> Step:
    evaluate = _value(value, kind, ctx)
    if target == "msg" and is_plain_property(path) and not copy and kind in ("msg", "jsonata"):
        return _set_plain(path, evaluate)
    put = _putter(path, target, ctx)

    def step(msg: Message) -> bool:
        try:
            item = evaluate(msg)
        except ThrownError as error:
            if kind in ("flow", "global") and not isinstance(error, MissingReferenceError):
                item = UNDEFINED
            else:
                return True  # Node-RED: a missing parent of the source skips the rule
        return put(msg, _copied(item) if copy else item)

    return step


def _copied(value: Any) -> Any:
    """Return a deep copy. As in Node-RED, an error becomes an empty object."""
    return {} if isinstance(value, ErrorValue) else clone_value(value)


def _set_plain(name: str, evaluate: Evaluate) -> Step:
    """Return a step that sets a top-level property, which cannot fail."""

    def step(msg: Message) -> bool:
        try:
            item = evaluate(msg)
        except ThrownError:
            return True  # Node-RED: a missing parent of the source skips the rule
        if item is UNDEFINED:
            msg.pop(name, None)
        else:
            msg[name] = item
        return True

    return step


def _putter(
    path: str, target: Target, ctx: Context, *, warns: bool = True
) -> Callable[[Message, Any], bool]:
    """Return a setter that returns whether to keep processing the message."""
    if target == "msg" and is_plain_property(path):
        return _plain_putter(path)
    put = compile_target(path, target, ctx)

    def put_value(msg: Message, item: Any) -> bool:
        try:
            if not put(msg, item) and warns:
                ctx.log(f"Cannot set property of non-object type: {path}", level="warn", msg=msg)
        except ThrownError as error:
            if target != "msg" and not isinstance(error, MissingReferenceError):
                ctx.error(error, msg)
                return False
        return True  # Node-RED: an invalid path skips the rule

    return put_value


def _plain_putter(name: str) -> Callable[[Message, Any], bool]:
    """Return a setter for a top-level property, which cannot fail."""

    def put_value(msg: Message, item: Any) -> bool:
        if item is UNDEFINED:
            msg.pop(name, None)
        else:
            msg[name] = item
        return True

    return put_value


def _set_constant(name: str, constant: str | float) -> Step:

    def step(msg: Message) -> bool:
        msg[name] = constant
        return True

    return step


def _delete_step(path: str, target: Target, ctx: Context) -> Step:
    put = _putter(path, target, ctx, warns=False)
    return lambda msg: put(msg, UNDEFINED)


def _move_steps(rule: ChangeRule, ctx: Context) -> list[Step]:
    """Return set and delete steps. A move within one object uses a temporary property."""
    to = to_text(rule.to or "")
    if rule.tot not in TARGETS:
        raise ExpressionError(f"Invalid target type {rule.tot!r}; expected msg, flow or global.")
    kind = cast("Target", rule.tot)
    if kind != rule.pt or (to in rule.p and to != rule.p):
        return [
            _set_step(to, kind, rule.p, rule.pt, ctx),
            _delete_step(rule.p, rule.pt, ctx),
        ]
    between = "_temp_move"
    if kind == "msg" and is_plain_property(rule.p) and is_plain_property(to):
        return [_move_plain(rule.p, to, between)]
    return [
        _set_step(between, kind, rule.p, rule.pt, ctx),
        _delete_step(rule.p, rule.pt, ctx),
        _set_step(to, kind, between, rule.pt, ctx),
        _delete_step(between, rule.pt, ctx),
    ]


def _move_plain(name: str, to: str, between: str) -> Step:
    """Move a top-level property, with the same result as the four steps through ``between``."""

    def step(msg: Message) -> bool:
        if (item := msg.pop(name, UNDEFINED)) is UNDEFINED:
            msg.pop(to, None)
        else:
            msg[to] = item
        msg.pop(between, None)
        return True

    return step


def _change_step(rule: ChangeRule, ctx: Context) -> Step:
    get = compile_input(rule.p, rule.pt, ctx)
    put = _putter(rule.p, rule.pt, ctx, warns=False)
    kind = rule.tot or "str"
    value_of = _value(rule.to, kind, ctx)
    search = compile_search(rule.from_, rule.fromt or "str", ctx)
    in_message = rule.pt == "msg"

    def step(msg: Message) -> bool | None:
        try:
            value = value_of(msg)
        except ThrownError as error:
            if kind not in ("flow", "global") or isinstance(error, MissingReferenceError):
                return True  # Node-RED: a missing parent of the source skips the rule
            value = UNDEFINED
        if rule.dc:
            value = _copied(value)
        try:
            replace = search(msg)
            current = get(msg)
        except ThrownError:
            return True
        replaced = replace(current, value, kind == "bool" and in_message)
        if replaced is NO_MATCH:
            return in_message or None  # Node-RED drops it if a context value differs
        return put(msg, replaced)

    return step


# Search and replace of a change node.


def compile_search(source: Any, kind: str, ctx: Context) -> Callable[[Message], Replace]:
    """Return a function that returns the search-and-replace operation for a message.

    Args:
        source: The search term, as the user entered it.
        kind: Its type. msg, flow and global are evaluated for each message.

    Raises:
        ExpressionError: The regular expression is invalid.
    """
    text = to_text("" if source is None else source)
    if kind not in ("msg", "flow", "global"):
        try:
            pattern = compile_regex(text, flags="g") if kind == "re" else _literal(text)
        except ExpressionError as error:
            raise ExpressionError(f"Invalid 'from' property: {error}") from None
        replace = _search(text, kind, pattern, to_number(text))
        return lambda msg: replace
    get = compile_input(text, kind, ctx)

    def search(msg: Message) -> Replace:
        searched = get(msg)
        value_type = _type_of(searched)
        if not value_type:
            problem = f"Invalid 'from' property: unsupported type: {type_name(searched)}"
            ctx.error(ThrownError(problem), msg)
            return _search(None, "", None, 0)  # Node-RED continues without a search term
        pattern = _literal(searched) if value_type == "str" else searched
        number = to_number(searched) if value_type == "num" else 0
        is_pattern = isinstance(pattern, re.Pattern)
        return _search(searched, value_type, pattern if is_pattern else None, number)

    return search


def _literal(text: str) -> re.Pattern[str]:
    return re.compile(re.escape(text))


def _type_of(searched: Any) -> str:
    if isinstance(searched, bool):
        return "bool"
    if is_number(searched):
        return "num"
    if isinstance(searched, re.Pattern):
        return "re"
    return "str" if isinstance(searched, str) else ""


def _search(searched: Any, kind: str, pattern: re.Pattern[str] | None, number: float) -> Replace:
    """Return a replacer. Strings are searched, and numbers and booleans must be equal."""

    def replace(current: Any, value: Any, to_boolean: bool) -> Any:
        if isinstance(current, str):
            if kind in ("num", "bool", "str") and type(searched) is str and current == searched:
                return value
            if pattern is None:
                return current
            text = from_code_units(pattern.sub(replacer(to_text(value)), current))
            return value if to_boolean and text == to_text(value) else text
        if isinstance(current, bool):
            return value if kind == "bool" and to_text(current) == searched else NO_MATCH
        if is_number(current) and kind == "num" and current == number:
            return value
        return NO_MATCH

    return replace
