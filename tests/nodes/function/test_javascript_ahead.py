"""JavaScript that runs before its turn, as if it did not."""

from __future__ import annotations

import pytest

from tests.nodes.function.test_function_runs import running
from vgd_kernel.nodes.function._javascript.analysis import use_of_msg
from vgd_kernel.nodes.function._javascript.lookahead import Lookahead, lookahead_for
from vgd_kernel.nodes.function.function import Function

pytestmark = pytest.mark.exhaustive


def ahead(source, **config):
    return lookahead_for(Function.parse({"func": source, **config}), source, use_of_msg(source))


@pytest.mark.parametrize(
    "source",
    [
        "msg.payload = [msg.payload].map(n => n + 1)[0]; return msg;",
        "const now = new Date(); msg.at = now.toISOString(); return msg;",
        "node.status({text: `${msg.payload}`}); return msg;",
    ],
)
def test_code_that_sees_its_message_alone_may_run_early(source):
    assert ahead(source) is not None


@pytest.mark.parametrize(
    "source",
    [
        "msg.payload = flow.get('a'); return msg;",
        "context.set('n', msg.payload); return msg;",
        "count = (typeof count === 'number' ? count : 0) + 1; msg.payload = count; return msg;",
        "setTimeout(() => node.send({payload: 1}), 1); return null;",
        "globalThis.seen = msg.payload; return msg;",
        "msg.payload = env.get('A'); return msg;",
        "other(msg); return msg;",
    ],
)
def test_code_that_sees_or_keeps_more_waits_for_its_turn(source):
    assert ahead(source) is None


def test_a_result_is_dropped_when_its_message_is_another_one_meanwhile():
    results = Lookahead(frozenset({"payload"}), sees_clock=False)
    msgs = [{"payload": number} for number in range(3)]
    results.text_of(msgs)
    results.run(msgs, 5, lambda: b"[[1],[2],[3]]")
    assert results.take(msgs[0]) == (5, b"[1]")
    msgs[1]["payload"] = 7
    assert results.take(msgs[1]) is None
    assert results.take(msgs[2]) is None


def test_a_result_is_dropped_when_an_object_in_its_message_has_changed():
    results = Lookahead(frozenset({"payload"}), sees_clock=False)
    msgs = [{"payload": {"n": [number]}} for number in range(2)]
    results.text_of(msgs)
    results.run(msgs, 0, lambda: b"[[1],[2]]")
    assert results.take(msgs[0]) == (0, b"[1]")
    msgs[1]["payload"]["n"][0] = 7
    assert results.take(msgs[1]) is None


def test_an_object_at_two_places_is_not_read_early():
    results, held = Lookahead(frozenset({"payload"}), sees_clock=False), [1]
    assert results.text_of([{"payload": [1], "held": []}]) == b'[{"payload":[1]}]'
    assert results.text_of([{"payload": held, "held": held}]) is None
    assert results.text_of([{"payload": held}, {"payload": held}]) is None


@pytest.mark.asyncio
async def test_what_came_early_is_told_in_turn_and_an_endless_loop_fails_one_message():
    loops = "while (msg.payload === 9) {} msg.payload = [msg.payload].pop(); return msg;"
    wires = {"a": ["end"], "b": ["end"]}
    flow = [
        {"id": "t", "type": "tab", "label": ""},
        {"id": "s", "type": "split", "z": "t", "wires": [["a", "b"]]},
        *({"id": id, "type": "function", "z": "t", "func": f"msg.by = '{id}'; {loops}",
           "timeout": "0.5", "wires": [to]} for id, to in wires.items()),
        {"id": "end", "type": "junction", "z": "t", "wires": [[]]},
    ]  # fmt: skip
    events, arrived = [], []
    async with running(flow, events) as run:
        run.tap("end", lambda msg: arrived.append((msg["by"], msg["payload"])))
        run.send("s", {"payload": list(range(20))})
        assert await run.idle(60)
    assert arrived == [(by, number) for number in range(20) if number != 9 for by in "ab"]
