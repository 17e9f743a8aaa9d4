from __future__ import annotations

import datetime
import json
import weakref
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from vgd_kernel.model import UNDEFINED
from vgd_kernel.model.errors import FlowInvalidError, NodeConfigError, ThrownError
from vgd_kernel.model.services import FlowLimits
from vgd_kernel.nodes.function.function import Function
from vgd_kernel.testing import NodeOutcome

Play = Callable[..., NodeOutcome]

BUFFERS = "Buffer.concat([Buffer.from([1]), Buffer.from('Ag==', 'base64')])"
MOMENT = datetime.datetime(2026, 1, 2, tzinfo=datetime.UTC)
LATER = MOMENT + datetime.timedelta(seconds=1)


@pytest.mark.exhaustive_after(4)
@pytest.mark.parametrize(
    ("func", "payload", "result"),
    [
        ("msg.payload += 1; return msg;", 1, 2),
        ("return {payload: msg.payload.toUpperCase()};", "é", "É"),
        ("msg.payload = msg.payload.toString('hex'); return msg;", b"\x00\xff", "00ff"),
        ("msg.payload = Buffer.from('héllo'); return msg;", 0, "héllo".encode()),
        (f"msg.payload = {BUFFERS}; return msg;", 0, b"\x01\x02"),
        ("msg.payload = new Date(msg.payload.getTime() + 1000); return msg;", MOMENT, LATER),
        ("msg.payload = [1/0, -1/0].map(String).join(); return msg;", 0, "Infinity,-Infinity"),
        ("msg.payload = 1/0; return msg;", 0, float("inf")),
        ("msg.payload = [global.get('seed'), env.get('WHO')]; return msg;", 0, [42, "Ada"]),
        ("const k = 'W' + 'HO'; msg.payload = env.get(k); return msg;", 0, "Ada"),
        ("flow.set('a.b[1]', 5); msg.payload = flow.get('a.b'); return msg;", 0, [UNDEFINED, 5]),
        ("msg.payload = RED.util.cloneMessage({a: [1]}); return msg;", 0, {"a": [1]}),
        ("msg.payload = new URL('http://h:81/p?q=1').searchParams.get('q'); return msg;", 0, "1"),
        ("try { new URL('x'); } catch (e) { return {payload: e.code}; }", 0, "ERR_INVALID_URL"),
        ("msg.payload = util.format('%s-%d', 'a', 2); return msg;", 0, "a-2"),
        ("await new Promise(r => setTimeout(r, 9)); msg.payload = 'x'; return msg;", 0, "x"),
        ("setTimeout(() => node.send({payload: 'timer'}), 20);", 0, "timer"),
    ],
)  # fmt: skip
def test_javascript_gets_a_message_and_returns_one(
    play: Play, func: str, payload: Any, result: Any
) -> None:
    outcome = play(
        "function",
        {"func": func},
        {"payload": payload, "_msgid": "m"},
        advance_s=1,
        environment={"WHO": "Ada"},
        global_context={"seed": 42},
    )
    assert outcome.errors == []
    assert [msg["payload"] for msg in outcome.outputs[0]] == [result]
    assert outcome.outputs[0][0]["_msgid"] == "m"


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("func", "text"),
    [
        ("throw new TypeError('boo');", "TypeError: boo"),
        ("\nnothing.there();", "ReferenceError: nothing is not defined (line 2, col 1)"),
        ("throw 'text';", "text"),
        ("return 5;", "type number"),
        ("return new Date(0);", "type Date"),
        ("node.send(new Date(0));", "type Date"),
        ("node.error('own', msg);", "own"),
    ],
)
def test_what_javascript_throws_is_an_error_of_the_node(play: Play, func: str, text: str) -> None:
    outcome = play("function", {"func": func}, {"payload": 1}, advance_s=0.1)
    assert text in outcome.errors[0]


def test_a_number_out_of_a_table_is_a_number_in_javascript(play: Play) -> None:
    func = "msg.payload = [typeof msg.payload, msg.payload + 1]; return msg;"
    outcome = play("function", {"func": func}, {"payload": np.int64(3)})
    assert outcome.outputs[0][0]["payload"] == ["number", 4]


def test_a_mutated_context_object_stays_mutated_without_set(play: Play) -> None:
    func = """
        const list = context.get('list') || [];
        list.push(msg.payload);
        if (list.length === 1) context.set('list', list);
        return {payload: list.slice()};
    """
    outcome = play("function", {"func": func}, {"payload": 1}, {"payload": 2}, advance_s=0.1)
    assert [msg["payload"] for msg in outcome.outputs[0]] == [[1], [1, 2]]


def test_a_loop_is_ended_and_the_next_message_goes_on(play: Play) -> None:
    func = "while (msg.payload === 0) {} return msg;"
    outcome = play(
        "function", {"func": func, "timeout": 1}, {"payload": 0}, {"payload": 1}, advance_s=0.1
    )
    assert [msg["payload"] for msg in outcome.outputs[0]] == [1]
    assert "Script execution timed out after 1000ms" in outcome.errors[0]


def test_setup_comes_first_and_cleanup_last(play: Play) -> None:
    config = {
        "func": "return {payload: context.get('base') + msg.payload};",
        "initialize": "await new Promise(r => setTimeout(r, 100)); context.set('base', 10);",
        "finalize": "node.status({text: 'closed'});",
    }
    outcome = play("function", config, {"payload": 1}, advance_s=1)
    assert [msg["payload"] for msg in outcome.outputs[0]] == [11]
    assert [status.text for status in outcome.statuses] == ["closed", ""]


def test_a_syntax_error_of_javascript_names_the_line_at_the_start(play: Play) -> None:
    with pytest.raises(FlowInvalidError, match="line 2") as caught:
        play("function", {"func": "let a = 1;\nlet = = 2;"}, {})
    assert caught.value.problems[0].field == "func"


@pytest.mark.exhaustive
def test_code_that_closes_its_function_leaves_nothing_for_the_next_check() -> None:
    from vgd_kernel.nodes.function._javascript.code import syntax_errors
    from vgd_kernel.nodes.function.function import Function
    from vgd_kernel.services.javascript import MiniRacerFactory

    engine = MiniRacerFactory()
    escaping = Function(func="}); let taken; function JSON() {}; (function () {")
    assert [*syntax_errors(escaping, engine), *syntax_errors(escaping, engine)] == []
    assert [name for name, _ in syntax_errors(Function(finalize="let = = 2"), engine)] == [
        "finalize"
    ]


def test_a_path_is_no_module(play: Play) -> None:
    with pytest.raises(NodeConfigError, match="Enter an npm package"):
        play("function", {"libs": [{"var": "mine", "module": "../mine.js"}]}, {})


@pytest.mark.integration
def test_a_setting_keeps_code_from_files(play: Play, tmp_path: Path) -> None:
    (tmp_path / "note").write_text("kept")
    func = (
        f"msg.payload = fs.readFileSync({json.dumps(str(tmp_path / 'note'))}, 'utf8'); return msg;"
    )
    config = {"func": func, "libs": [{"var": "fs", "module": "node:fs"}]}
    assert play("function", config, {}).outputs[0][0]["payload"] == "kept"
    with pytest.raises(FlowInvalidError, match="disabled by the code_files setting"):
        play("function", config, {}, services={FlowLimits: FlowLimits(code_files=False)})


def test_a_function_in_a_message_is_let_go_of_when_the_message_is_gone(play: Play) -> None:
    outcome = play("function", {"func": "return {payload: () => 1};"}, {"payload": 1})
    lent = outcome.outputs[0][0].pop("payload")
    assert str(lent) == "() => 1"
    with pytest.raises(ThrownError, match="can only be called from a function node"):
        lent()
    let_go = weakref.ref(lent)
    del lent
    outcome.outputs.clear()
    assert let_go() is None


def test_the_same_node_takes_python(play: Play) -> None:
    config = {
        "language": "python",
        "initialize": "context.set('base', 1)",
        "func": "return {'payload': context.get('base') + msg['payload']}",
    }
    outcome = play("function", config, {"payload": 1})
    assert [msg["payload"] for msg in outcome.outputs[0]] == [2]


def test_an_empty_body_sends_nothing(play: Play) -> None:
    outcome = play("function", {"func": "", "timeout": ""}, {"payload": 1}, advance_s=0.1)
    assert (outcome.outputs, outcome.errors) == ([[]], [])


@pytest.mark.parametrize(
    ("reads", "source"),
    [
        (True, "context.set('n', 1 + (context.get('n') || 0));"),
        (True, "if (msg.payload > 3) { return msg; }"),
        (True, "return {payload: msg.payload.value * 2};"),
        (False, "msg.payload = 1; return msg;"),
        (False, "return msg.payload;"),  # it gets an id
        (False, "let value = msg.payload; value.x = 1;"),
        (False, "flow.set('last', msg.payload);"),  # others may change it there
        (False, "arguments[0].payload = 1;"),
        (False, "return Object.assign(msg, {payload: 1});"),
    ],
)
def test_code_that_changes_no_message_is_known(reads, source):
    assert Function(func=source).only_reads is reads


def test_python_that_names_no_message_changes_none():
    assert Function(language="python", func="flow['n'] = 1").only_reads
    assert not Function(language="python", func="return msg").only_reads
    assert not Function(language="python", func="def handle(m): return m").only_reads
