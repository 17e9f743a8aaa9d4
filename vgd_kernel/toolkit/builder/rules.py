"""Converts the rules of *switch*, *change* and *inject* nodes to and from ``msg`` syntax."""

import operator
from collections.abc import Mapping, Sequence
from typing import Any

from vgd_kernel.toolkit.builder.decompiler import from_jsonata, python_value
from vgd_kernel.toolkit.builder.messages import (
    ANY_TYPE,
    COMPARISONS,
    OPERAND_TYPES,
    Change,
    MessageExpression,
    expr,
    jsonata_of,
    msg,
    typed_input,
)
from vgd_kernel.toolkit.builder.parameters import (
    Fields,
    Parameter,
    Sugar,
    typed_parameter,
    typed_rows,
    typed_values,
)
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError, literal

_SUBJECT_TYPES = ("msg", "flow", "global", "jsonata", "env")
_OPERATORS = dict(
    zip(
        COMPARISONS.values(),
        (operator.eq, operator.ne, operator.lt, operator.le, operator.gt, operator.ge),
        strict=True,
    )
)
_TESTS = {
    "btwn": "is_between", "cont": "contains", "hask": "has_key", "true": "is_true",
    "false": "is_false", "null": "is_null", "nnull": "is_not_null", "empty": "is_empty",
    "nempty": "is_not_empty",
}  # fmt: skip
_POSITIONS = {"head": "head", "tail": "tail", "index": "index_between", "else": "otherwise"}
_OTHERWISE = {"t": "else"}
_DEFAULT_PROPERTIES = [{"p": "payload"}, {"p": "topic", "vt": "str"}]


def _write_conditions(conditions: Sequence[Any]) -> Fields:
    """Test the first subject with the node's own rules, and any other with JSONata."""
    for each in conditions:
        if not isinstance(each, MessageExpression):
            raise NodeArgumentError(
                f"{literal(each)} is not a condition. Write one such as msg.payload > 80."
            )
    tests = [each for each in conditions if each._subject is not None]
    tests.sort(key=lambda each: each._jsonata is not None)  # those that need the node's property
    subject = typed_input(tests[0]._subject, _SUBJECT_TYPES) if tests else None
    rules = []
    for each in conditions:
        own = subject if each._subject is None else typed_input(each._subject, _SUBJECT_TYPES)
        if each._rule is not None and own == subject:
            rules.append(dict(each._rule))
        else:
            is_boolean = each._is_condition or each._code.startswith("expr.jsonata(")
            text = jsonata_of(each) if is_boolean else f"$boolean({jsonata_of(each)})"
            rules.append({"t": "jsonata_exp", "v": text, "vt": "jsonata"})
    tested = dict(zip(("property", "propertyType"), subject, strict=True)) if subject else {}
    return {"rules": rules, "outputs": len(rules), **tested}


def _read_conditions(entry: Fields) -> list[MessageExpression]:
    subject = python_value(entry["property"], entry["propertyType"], _SUBJECT_TYPES)
    rules = entry["rules"][:-1] if _has_otherwise(entry) else entry["rules"]
    conditions = [_condition(subject, rule) for rule in rules]
    stored = _write_conditions(conditions)
    for index, rule in enumerate(rules):
        readable = from_jsonata(rule["v"]) if rule["t"] == "jsonata_exp" else None
        changed = [*conditions[:index], readable, *conditions[index + 1 :]]
        if isinstance(readable, MessageExpression) and _write_conditions(changed) == stored:
            conditions = changed
    return conditions


def _has_otherwise(entry: Fields) -> bool:
    return len(entry["rules"]) > 1 and entry["rules"][-1] == _OTHERWISE


def _condition(subject: Any, rule: Fields) -> Any:
    test = rule["t"]
    if test == "istype":
        return subject.is_type(rule["v"])
    if test == "jsonata_exp":
        return expr.jsonata(rule["v"])
    values = [
        python_value(rule[key], rule[f"{key}t"], OPERAND_TYPES)
        for key in ("v", "v2")
        if key in rule
    ]
    if test == "regex":
        return subject.matches(*values, ignore_case=rule["case"])
    if test in _OPERATORS:
        return _OPERATORS[test](subject, *values)
    owner, method = (expr, _POSITIONS[test]) if test in _POSITIONS else (subject, _TESTS[test])
    return getattr(owner, method)(*values)


def _finish_switch(fields: dict[str, Any]) -> dict[str, Any]:
    if fields.pop("otherwise", False):
        rules = [*fields.get("rules", ()), dict(_OTHERWISE)]
        fields |= {"rules": rules, "outputs": len(rules)}
    return fields


def switch_wires(entry: Fields, rules: Sequence[Fields]) -> list[list[str]]:
    """Return a switch node's wires for new rules: conditions in order, and *otherwise* apart."""
    old = list(zip(entry.get("rules", ()), entry["wires"], strict=False))
    conditions = (wires for rule, wires in old if rule.get("t") != "else")
    otherwise = (wires for rule, wires in old if rule.get("t") == "else")
    return [list(next(otherwise if rule.get("t") == "else" else conditions, ())) for rule in rules]


SWITCH = Sugar(
    positional=(),
    names={"checkall": "check_all", "repair": "recreate_sequences"},
    hidden=("rules",),
    parameters=(
        Parameter(
            "conditions", "Value", ("rules", "outputs", "property", "propertyType"),
            _write_conditions, _read_conditions,
            "One output per condition, such as msg.payload > 80 or msg.topic.contains(\"temp\").",
            kind="*",
        ),
        Parameter(
            "otherwise", "bool", (), lambda value: {"otherwise": value}, _has_otherwise,
            "Adds a last output for the messages that match no condition.",
        ),
    ),
    finish=_finish_switch,
    example="hot, normal = node.switch(msg.payload > 80, otherwise=True)",
)  # fmt: skip


def _write_changes(changes: Sequence[Any]) -> Fields:
    for each in changes:
        if not isinstance(each, Change):
            raise NodeArgumentError(
                f'{literal(each)} is not a rule. Write one such as msg.topic.set("alarm") or '
                "msg.payload.delete()."
            )
    return {"rules": [dict(each._rule) for each in changes]}


def _change(rule: Fields) -> Any:
    target = python_value(rule["p"], rule["pt"])
    if rule["t"] == "delete":
        return target.delete()
    value = python_value(rule["to"], rule["tot"])
    if rule["t"] == "change":
        return target.replace(python_value(rule["from"], rule["fromt"], (*ANY_TYPE, "re")), value)
    if rule["t"] == "move":
        return target.move_to(value)
    return target.set(value, deep_copy=bool(rule.get("dc")))


def _assignments(entry: Fields) -> dict[str, Any]:
    """Return the last rules as keyword arguments, as far as they can be written so."""
    values: dict[str, Any] = {}
    for rule in reversed(entry["rules"]):
        name = rule.get("p", "")
        is_plain = rule.keys() == {"t", "p", "pt", "to", "tot"} and rule["pt"] == "msg"
        is_taken = name in (*values, "name", "id", "at", "tab", "raw", "omit", "rules", "self")
        if not is_plain or rule["t"] != "set" or is_taken or repr(msg[name]) != f"msg.{name}":
            break
        values = {name: python_value(rule["to"], rule["tot"]), **values}
    return values


def _read_changes(entry: Fields) -> list[Any]:
    return [_change(rule) for rule in entry["rules"][: -len(_assignments(entry)) or None]]


def _write_assignments(values: Mapping[str, Any]) -> Fields:
    return {"assignments": [msg[name].set(value)._rule for name, value in values.items()]}


def _finish_change(fields: dict[str, Any]) -> dict[str, Any]:
    if "assignments" in fields:
        fields["rules"] = [*fields.get("rules", ()), *fields.pop("assignments")]
    return fields


CHANGE = Sugar(
    positional=(),
    parameters=(
        Parameter(
            "rules", "Change", ("rules",), _write_changes, _read_changes,
            "Applied in order: msg.a.set(1), msg.a.replace(old, new), msg.a.move_to(msg.b), "
            "msg.a.delete().",
            kind="*",
        ),
        Parameter(
            "properties", "Any", ("rules",), _write_assignments, _assignments,
            'Message properties to set after the rules, such as topic="alarm". For a property '
            "with the name of a parameter, write msg.name.set(value).",
            kind="**",
        ),
    ),
    finish=_finish_change,
    required_with_name={
        "rules": "name is the label of the node, and without a rule it would clear the payload. "
        "To set a property called name, write change(msg.name.set(value))."
    },
    example='node.change(topic="alarm", payload={"celsius": (msg.payload - 32) / 1.8})',
)  # fmt: skip


def _read_properties(entry: Fields) -> dict[str, Any]:
    own = {"payload": (entry["payload"], entry["payloadType"]), "topic": (entry["topic"], "str")}
    if entry["props"][:2] == _DEFAULT_PROPERTIES:
        return typed_values(entry["props"][2:])
    return {
        row["p"]: python_value(*((row["v"], row["vt"]) if "v" in row else own[row["p"]]))
        for row in entry["props"]
    }


def _write_message(values: Any) -> Fields:
    """Keep payload and a string topic in their own fields, as Node-RED's editor does."""
    fields: dict[str, Any] = {"props": typed_rows(values), "payload": "", "topic": ""}
    for row in fields["props"]:
        if row["p"] == "payload":
            fields |= {"payload": row.pop("v"), "payloadType": row.pop("vt")}
        elif row["p"] == "topic" and row["vt"] == "str":
            fields["topic"] = row.pop("v")
    return fields


def _finish_inject(fields: dict[str, Any]) -> dict[str, Any]:
    if fields.get("repeat") and fields.get("crontab"):
        raise NodeArgumentError("inject() takes either repeat or crontab, not both.")
    return fields


INJECT = Sugar(
    finish=_finish_inject,
    positional=("payload",),
    hidden=("props",),
    seconds=("repeat", "onceDelay"),
    parameters=(
        Parameter(
            "properties", "Mapping[str, Any]", ("props",),
            lambda values: {"props": [*_DEFAULT_PROPERTIES, *typed_rows(values)]},
            _read_properties, "Message properties in addition to payload and topic.",
        ),
        Parameter(
            "message", "Mapping[str, Any]", ("props", "payload", "payloadType", "topic"),
            _write_message, _read_properties,
            "All properties of the message, instead of payload, topic and properties.",
        ),
        typed_parameter("payload", "payload", "payloadType", ANY_TYPE),
    ),
    example='flow.inject(42, topic="answer", repeat=timedelta(minutes=5))',
)  # fmt: skip
