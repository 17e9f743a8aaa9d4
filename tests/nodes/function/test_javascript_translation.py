"""Simple JavaScript bodies do without V8 what V8 does with them."""

from __future__ import annotations

import asyncio
import copy
from typing import Any

import pytest
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from tests.nodes.function.outcomes import outcome, told
from vgd_kernel.engine import RunOptions
from vgd_kernel.nodes.function._javascript import simple
from vgd_kernel.nodes.function._javascript.operators import UNCERTAIN
from vgd_kernel.nodes.function._javascript.translation import Body, translated
from vgd_kernel.nodes.function.function import Function
from vgd_kernel.testing import run_node

READS = (
    "msg.a",
    "msg.b",
    "msg.payload",
    "msg['topic']",
    "msg.a.b",
    "msg.b[0]",
    "msg.a.length",
    "flow.get('k')",
    "context.get('n')",
    "context.global.get('g')",
    "x",
)
LITERALS = (
    "0",
    "1",
    "1.5",
    "7",
    "'t'",
    "'1'",
    '""',
    "null",
    "undefined",
    "true",
    "'ä'",
    "{}",
    "[]",
)
BINARY = ["+", "-", "*", "/", "%", "<", ">", "<=", ">=", "===", "!==", "==", "!=", "&&", "||"]

FUNCTIONS = ["Math.round", "Math.floor", "Math.max", "Number", "String", "parseInt", "parseFloat"]
FUNCTIONS += [
    "Math.ceil",
    "Math.trunc",
    "Math.abs",
    "Math.sqrt",
    "isNaN",
    "Boolean",
    "Array.isArray",
]
METHODS = ["toFixed(1)", "toFixed()", "trim()", "toUpperCase()", "indexOf('1')", "split('t')"]
METHODS += ["includes('t')", "startsWith('1')"]


def larger(inner: st.SearchStrategy[str]) -> st.SearchStrategy[str]:
    """Return expressions made of others."""
    return st.one_of(
        st.builds("({} {} {})".format, inner, st.sampled_from(BINARY), inner),
        st.builds("{} {} {}".format, inner, st.sampled_from("+-*"), inner),
        st.builds("{}({})".format, st.sampled_from(["!", "-", "+", "typeof "]), inner),
        st.builds("({} ? {} : {})".format, inner, inner, inner),
        st.builds("({} ?? {})".format, inner, inner),
        st.builds("{}({})".format, st.sampled_from(FUNCTIONS), inner),
        st.builds("({}).{}".format, inner, st.sampled_from(METHODS)),
        st.builds("{{a: {}, 'b': {}, x}}".format, inner, inner),
        st.builds("[{}, {}]".format, inner, inner),
    )


EXPRESSIONS = st.recursive(st.sampled_from(READS + LITERALS), larger, max_leaves=5)
STORES = st.sampled_from(["flow", "context", "global", "context.flow"])
TARGETS = st.sampled_from(["msg.a", "msg.b", "msg.payload", "msg.new", "msg.a.b", "msg.b.new", "x"])
CHANGES = st.one_of(
    st.builds(
        "{} {} {};".format, TARGETS, st.sampled_from(["=", "=", "+=", "-=", "*="]), EXPRESSIONS
    ),
    st.builds("{}{}\n".format, TARGETS, st.sampled_from(["++", "--"])),
    st.sampled_from(["delete msg.b;", "delete msg.topic"]).map(lambda text: text + "\n"),
    st.builds("{}.set('{}', {});".format, STORES, st.sampled_from("kng"), EXPRESSIONS),
    st.builds("{}.push({});".format, st.sampled_from(["msg.b", "msg.a", "x"]), EXPRESSIONS),
    st.builds("if ({}) {{ for (const i of [1]) msg.b = msg.b + i; }}".format, EXPRESSIONS),
)
RESULTS = st.one_of(
    st.sampled_from(["msg", "null", "", "[msg, null]", "[null, msg]", "[[msg, {a: 1}], msg]", "x"]),
    st.builds("{{payload: {}}}".format, EXPRESSIONS),
    st.builds("{} ? msg : null".format, EXPRESSIONS),
)
RETURNS = st.builds("return {};".format, RESULTS)


def branches(inner: st.SearchStrategy[str]) -> st.SearchStrategy[str]:
    """Return statements made of others."""
    return st.one_of(
        st.builds("if ({}) {{ {} {} }}".format, EXPRESSIONS, inner, inner),
        st.builds("if ({}) {} else {{ {} }}".format, EXPRESSIONS, inner, inner),
    )


STATEMENTS = st.recursive(CHANGES | RETURNS, branches, max_leaves=3)
BODIES = st.builds(
    "let x = {};\n{}\n{}".format,
    st.sampled_from(READS[:-1] + LITERALS),
    st.lists(STATEMENTS, max_size=3).map("\n".join),
    RETURNS,
)
LEAVES = st.sampled_from(
    [None, 7, 0, -1, 1.5, 2**53, "t", "", "12", " 1", "ä", "😀", True, b"\x01"]
)
VALUES = st.recursive(
    LEAVES,
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.sampled_from("abx"), inner),
    max_leaves=5,
)
MESSAGES = st.fixed_dictionaries(
    {"a": st.just({"b": 3, "x": "y"}) | VALUES, "b": st.lists(LEAVES, min_size=1) | VALUES},
    optional={"payload": LEAVES | VALUES, "topic": LEAVES, "other": VALUES},
)


@settings(max_examples=15, deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(BODIES, st.lists(MESSAGES, min_size=1, max_size=3))
@example("return {payload: [msg.a, msg.absent, msg.absent ?? 2]};", [{"a": 1}])
def test_a_translation_does_what_v8_does(body: str, msgs: list[dict[str, Any]]) -> None:
    msgs = [copy.deepcopy(msg) | {"_msgid": str(number)} for number, msg in enumerate(msgs)]
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(simple, "FALLBACK_MESSAGES", 0)  # the translation takes over again at once
        found = told(outcome(body, msgs))
        patch.setattr(simple, "translated", lambda *given: None)
        assert found == told(outcome(body, msgs))


def body_of(source: str) -> Body:
    """Return the translation of a body that uses no context values."""
    found = translated(source)
    assert found is not None
    return found.make((), ())


@pytest.mark.parametrize(
    ("source", "msg", "after", "result"),
    [
        ("return msg;", {"a": 1}, {"a": 1}, {"a": 1}),
        ("msg.n++; if (msg.n > 2) return [null, msg]", {"n": 2}, {"n": 3}, [None, {"n": 3}]),
        ("return\nmsg.a = 1", {}, {}, None),
        ("msg.a.b = msg.n + 'x'", {"a": {}, "n": 1}, {"a": {"b": "1x"}, "n": 1}, None),
    ],
)
def test_a_simple_body_is_python(source: str, msg: Any, after: Any, result: Any) -> None:
    assert body_of(source)(msg) == result
    assert msg == after


@pytest.mark.parametrize(
    "source",
    [
        "a = 1; return msg;",
        "let a; let a;",
        "const a;",
        "if (msg.a) let b = 1;",
        "const a = 1; a = 2;",
        "msg.copy = msg;",
        "return msg.constructor;",
        "return msg.a ?? msg.b || 1;",
        "while (true) {}",
        "msg.a = 010;",
        "msg.a = msg.b.map(x => x);",
        "delete msg.a; msg.a = 1;",
        "if (msg.a) { for (var x of [1]) {} } return msg;",
        "if (msg.a) { msg.b = 1 /2/ 3; }} return msg;",
        "if (msg.a) { while (1) /}/.test(msg.a); } return msg;",
        "if (msg.a) { Math = msg; for (;;) {} } return Math.abs(msg.a);",
        "if (msg.a) { setTimeout(() => context.get('a').push(1), 9); } return msg;",
        "flow.set('last', msg);",
        "msg.a = flow.get('a.b');",
        "{ let a = 1; } return a;",
        "msg.a = " + "!" * 99 + "1;",
    ],
)
def test_what_is_not_simple_or_no_javascript_is_left_to_v8(source: str) -> None:
    assert translated(source) is None


def test_what_only_v8_knows_changes_nothing_before() -> None:
    body = body_of("msg.a = 1; msg.b = msg.payload + 1; return msg;")
    msg = {"payload": b"1"}
    with pytest.raises(UNCERTAIN):
        body(msg)
    assert msg == {"payload": b"1"}


def test_a_simple_function_needs_no_v8() -> None:
    node = Function(id="node", func="msg.payload += 1; return msg;")
    found = asyncio.run(run_node(node, [{"payload": 1}], options=RunOptions(services={})))
    assert found.outputs[0][0]["payload"] == 2


def test_messages_that_go_to_v8_are_not_overtaken() -> None:
    found = outcome("msg.payload += 1; return msg;", [{"payload": p} for p in (1, b"2", 3)])
    assert [msg["payload"] for msg in found.outputs[0]] == [2, "21", 4]
