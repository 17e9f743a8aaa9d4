"""What of a message crosses: the properties a body touches, and nobody sees the difference."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from tests.nodes.function.outcomes import outcome, told
from vgd_kernel import Flow
from vgd_kernel.engine import RunOptions
from vgd_kernel.model.services import JavaScriptFactory
from vgd_kernel.nodes.function._javascript import isolate, simple
from vgd_kernel.nodes.function._javascript.analysis import use_of_msg
from vgd_kernel.nodes.function.function import Function
from vgd_kernel.services.javascript import MiniRacerFactory
from vgd_kernel.testing import run_node
from vgd_kernel.toolkit.net.http import HttpRequest


@pytest.fixture(autouse=True, scope="module")
def no_translation() -> Iterator[None]:
    """Have V8 run simple bodies, too."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(simple, "translated", lambda *given: None)
        yield


@pytest.mark.exhaustive_after(5)
@pytest.mark.parametrize(
    ("source", "names", "written"),
    [
        ("return msg;", [], []),
        ("msg.payload = msg.payload * 2;\nreturn msg;", ["payload"], ["payload"]),
        ("msg.payload.x = msg['a b'].y;\nreturn msg\n", ["a b", "payload"], []),
        ("const s = context.get('s'); s.n++; return null;", [], []),
        ("msg.a = 1; msg.b = msg.a; return msg;", ["a"], ["a", "b"]),
        ("if (f(msg.a)) { return msg; }\nreturn;", ["a"], ["a"]),
        ("items.map(x => x * 2); return msg", [], []),
        ("return { payload: msg.payload };", ["_copyId", "_msgid", "payload"], ["payload"]),
        ("node.send({ payload: 1 });", ["_copyId", "_msgid"], []),
        (
            "if (msg.a) { return [msg, null]; }\nreturn [ , undefined, msg]",
            ["_copyId", "_msgid", "a"],
            ["a"],
        ),
        ("node['se' + 'nd']({ payload: 1 });", ["_copyId", "_msgid"], []),
        ("[msg.a, msg.b] = [1, 2];", ["a", "b"], ["a", "b"]),
        ("({ x: msg.a, ...msg.b } = y);", ["a", "b"], ["a", "b"]),
        ("(msg.a) = 1; for (msg.b of []) ;", ["a", "b"], ["a", "b"]),
        ("msg.a /* = */ = 1; msg.b\n++", ["a", "b"], ["a", "b"]),
        ("msg.a++; --msg.b; delete msg.c;", ["a", "b", "c"], ["a", "b", "c"]),
        ("msg.a >= 2; msg.b == 3; msg.c >>>= 1; msg.d ??= 1;", list("abcd"), ["c", "d"]),
        ("msg?.a; msg?.['b']; `${msg.c};${other.msg}`;", ["a", "b", "c"], ["c"]),
    ],
)
def test_the_properties_that_a_body_names_cross(
    source: str, names: list[str], written: list[str]
) -> None:
    use = use_of_msg(source)
    assert use is not None
    assert (sorted(use.names), sorted(use.written)) == (names, written)


@pytest.mark.exhaustive_after(5)
@pytest.mark.parametrize(
    "source",
    [
        "node.send(msg);",
        "return [msg, other];",
        "return [msg, null].length;",
        "return [...msg];",
        "f(...msg); return msg;",
        "const { payload } = msg;",
        "const m = { msg };",
        "msg[name] = 1; return msg;",
        "msg.hasOwnProperty('a'); return msg;",
        "msg.a`x`; return msg;",
        "return msg\n.toString()",
        "return msg\n+ 1",
        "return /* all of it */ msg;",
        "const get = () => { return msg; };",
        "const get = function () { return msg };",
        "const o = { get(a = f()) { return msg; } };",
        "for (const key in msg) ;",
        "return arguments[0].payload;",
        "return eval('ms' + 'g');",
        "return m\\u0073g;",
        "return msg.__proto__;",
    ],
)
def test_where_a_body_may_see_more_everything_crosses(source: str) -> None:
    assert use_of_msg(source) is None


@pytest.mark.parametrize(
    ("source", "request_names"),
    [
        ("return msg;", set()),
        ("msg.payload = msg.req.query.q + msg.req['params'].id; return msg;", {"query", "params"}),
        ("msg.payload = msg.req.query, f(msg.req); return msg;", None),
        ("msg.payload = msg.req.get('host'); return msg;", None),
        ("msg.req.user = 1; return msg;", None),
        ("delete msg.req.query; return msg;", None),
    ],
)
def test_of_a_request_only_what_the_body_names_crosses(
    source: str, request_names: set[str] | None
) -> None:
    use = use_of_msg(source)
    assert use is not None
    assert use.request == request_names


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("body", "query"),
    [
        ("msg.payload = msg.req.query.q; return msg;", {"q": 1}),
        ("msg.req.query.more = 2; return msg;", {"q": 1, "more": 2}),
        ("msg.payload.more = [2].at(0); return msg;", {"q": 1, "more": 2}),
        ("delete msg.payload.q; msg.payload.n = 2n; return [msg, null];", {"n": 2}),
        ("msg.payload.q = 2n; msg.payload = 1; return msg;", {"q": 2}),
        ("msg.payload = msg.req.query; return msg;", {"q": 1}),
    ],
)
def test_a_request_in_part_stays_the_same_with_its_changes(
    body: str, query: dict[str, Any]
) -> None:
    request = HttpRequest({"query": {"q": 1}, "headers": {"host": "here"}, "body": {}})
    options = RunOptions(services={JavaScriptFactory: MiniRacerFactory()})
    msgs = [{"req": request, "payload": request["query"]}]
    msg = asyncio.run(run_node(Function(id="node", func=body), msgs, options=options)).outputs[0][0]
    assert msg["req"] is request
    assert request == {"query": query, "headers": {"host": "here"}, "body": {}}
    assert (msg["payload"] is request["query"]) == (msg["payload"] != 1)
    assert (msg["payload"] == 1) == ("query.q" in body or "payload = 1" in body)


STATEMENTS = (
    "msg.a = msg.b;",
    "msg.payload = { x: msg.a };",
    "msg.c = undefined;",
    "msg.a = NaN;",
    "delete msg.b;",
    "msg.new = [msg.a, msg.a];",
    "if (msg.a && typeof msg.a === 'object') { msg.a.x = 1; }",
    "if (Array.isArray(msg.b)) msg.b.push(4);",
    "msg.payload += 1;",
    "msg.topic = typeof msg.a + typeof msg.zz;",
    "if (msg.a === 7) return null;",
    "if (msg.b === 7) return [msg, null];",
    "if (msg.a === 1.5) return [null, msg, msg];",
    "if (msg.a === null) return { payload: msg.b };",
    "msg.a = msg.a.b.c;",
    "msg.b = msg.a; ",
    "if (msg.b) { throw new Error('no ' + msg.a); }",
    "node.warn(msg.b);",
    "node.send({ payload: msg.a });",
)
LEAVES = st.sampled_from([None, 7, 0, 1.5, "t", "", True, b"\x01\x02"])
VALUES = st.recursive(
    LEAVES,
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.sampled_from("xyb"), inner),
    max_leaves=5,
)
MESSAGES = st.dictionaries(st.sampled_from(["a", "b", "c", "payload", "topic", "other"]), VALUES)


@settings(max_examples=25, deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(
    st.lists(st.sampled_from(STATEMENTS), max_size=4),
    st.lists(MESSAGES, max_size=3),
    st.booleans(),
)
def test_a_part_of_a_message_does_what_the_whole_message_does(
    statements: list[str], msgs: list[dict[str, Any]], shared: bool
) -> None:
    body = "\n".join((*statements, "return msg;"))
    assert use_of_msg(body) is not None
    for number, msg in enumerate(msgs):
        msg["_msgid"] = str(number)
        if shared and isinstance(msg.get("other"), (dict, list)):
            msg["a"] = msg["other"]
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(isolate, "use_of_msg", lambda *given: None)
        expected = told(outcome(body, msgs))
    assert told(outcome(body, msgs)) == expected


def test_what_does_not_cross_stays_the_same_object() -> None:
    kept = object()
    options = RunOptions(services={JavaScriptFactory: MiniRacerFactory()})
    node = Function(id="node", func="msg.payload = 1; return msg;")
    found = asyncio.run(run_node(node, [{"kept": kept}], options=options))
    assert found.outputs[0][0]["kept"] is kept


def test_the_clone_that_send_makes_has_no_holes():
    flow = Flow("holes")
    sends = "const all = []; all[1] = 1; all.length = 3; node.send({all}); return null"
    reads = "return {payload: Object.keys(msg.all).join()}"
    flow.inject(name="in").function(sends).function(reads).debug()
    with flow.run() as run:
        run.send("in", {})
        assert run.wait(60)
        assert run.values() == ["0,1,2"]
