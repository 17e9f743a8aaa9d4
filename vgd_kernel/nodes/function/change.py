"""The change node: sets, replaces, deletes and moves properties."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, ClassVar

from pydantic import Field

from vgd_kernel.model import Context, Label, Message, Node, NodeSpec, Receive
from vgd_kernel.model.context import Send
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.function._change_rules import ChangeRule, Step, compile_rule, constant_of

_ANY = ["msg", "flow", "global"]


class Change(Node):
    """Sets, replaces, deletes or moves properties of a message, or of the flow or global context.

    The rules are applied in order.

    - **set**: set a property to a value: text, number, JSON, another property, JSONata, … An
      undefined value deletes the property. *Deep copy* sets a copy instead of the same object.
    - **change**: search and replace text (plain text or a regular expression, `$1` for groups);
      numbers and booleans are replaced if they are equal to the search value.
    - **delete**: remove a property.
    - **move**: move a property to another place.

    **Output**: the same message. When an expression fails, the error can be caught and the message
    is not passed on. An invalid expression is reported at start, and no messages are passed on. A
    rule whose path is invalid or does not exist is skipped.

    As in Node-RED, a *change* rule on a context value that is neither text nor equal to the search
    value silently drops the message. Unlike in Node-RED, a *move* rule from an older flow that
    names no type moves the property within the message; Node-RED drops the message.
    """

    spec = NodeSpec(
        type="change",
        category="function",
        color="#E2D96E",
        icon="change",
        forwards=True,
        tags=("set", "replace", "delete", "move", "property"),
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
        """Whether a message can end here without being done: for Node-RED's complete nodes."""
        return any(rule.may_lose() for rule in self.rules)

    @property
    def sees_only_message(self) -> bool:
        """Whether no rule has to do with contexts or expressions."""
        return self.starts_late()

    def starts_late(self) -> bool:
        """Tell whether no rule has an expression or a pattern."""
        return all(rule.is_plain() for rule in self.rules)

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
                goes_on = step(msg)
                if not goes_on:
                    if done is not None and goes_on is not None:
                        done(msg)
                    return
            send(msg)
            if done is not None:
                done(msg)

        return receive


def _setting(name: str, value: str | float, send: Send) -> Receive:
    """Return the handler that gives each message one value."""

    def receive(  # defaults, not cells: see `_switch_matching.single`
        msg: Message, name: str = name, value: str | float = value, send: Send = send
    ) -> None:
        msg[name] = value
        send(msg)

    return receive
