"""``run.output`` and ``run.input``: exactly what a node sent and received, or an error."""

import threading
from itertools import pairwise
from pathlib import Path

import pandas as pd
import pytest
from waiting import until

from vgd_kernel import Flow, msg
from vgd_kernel.model.errors import FlowError, UnknownNodeError
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.services.inspection import retention

pytestmark = pytest.mark.exhaustive


@pytest.fixture
def flow():
    made = Flow("values")
    yield made
    made.stop()


def chain(flow, **codes):
    nodes = [flow.add("python", name=name, code=code) for name, code in codes.items()]
    for before, after in pairwise(nodes):
        before >> after
    return nodes


def data_of(flow, name):
    return engine_loop().call(flow.inspection.retention.node_data, flow[name].id)


def test_an_output_is_what_was_sent_not_what_later_nodes_made_of_it(flow):
    chain(
        flow,
        make="return {'payload': {'items': [1], 'pair': ([2],), 'bytes': bytearray(b'a')}}",
        spoil="p = msg['payload']; p['items'].append(9); p['pair'][0].clear(); "
        "p['bytes'][0] = 0; p['new'] = 1; return msg",
    )
    with flow.run() as run:
        run.send("make", 7)
        run.wait()
    sent = {"items": [1], "pair": ([2],), "bytes": bytearray(b"a")}
    assert run.output("make") == run.input("spoil") == sent
    assert run.output("spoil")["items"] == [1, 9]
    assert run.input("make") == 7
    run.output("make")["items"].clear()
    assert flow.output("make", message=True)["payload"] == sent


def test_a_table_and_the_lists_in_its_cells_are_safe_from_changes_in_place(flow):
    chain(
        flow,
        first="return msg",
        spoil="t = msg['payload']; t['tags'][0].append('x'); t.loc[0, 'n'] = 99; "
        "t['more'] = 1; return msg",
    )
    run = flow.run()
    run.send("first", pd.DataFrame({"n": [1, 2], "tags": [["a"], []]}))
    assert run.output("first").to_dict("list") == {"n": [1, 2], "tags": [["a"], []]}
    assert run.output("spoil").to_dict("list") == {
        "n": [99, 2],
        "tags": [["a", "x"], []],
        "more": [1, 1],
    }


def test_every_function_of_a_javascript_chain_has_its_own_output(flow):
    steps = [flow.add("function", name=n, func="msg.payload += 1; return msg;") for n in "abc"]
    steps[0] >> steps[1] >> steps[2]
    run = flow.run()
    for start in (0, 10):
        run.send("a", start)
        assert [run.output(name) for name in "abc"] == [start + 1, start + 2, start + 3]


def test_each_port_and_each_sender_is_kept_apart(flow):
    both = flow.add("python", name="both", outputs=3, code="return [{'payload': 1}, msg, None]")
    _, end = chain(flow, other="return msg", end="return None")
    both >> end
    run = flow.run()
    run.send("both", 2)
    run.wait()
    run.send("other", 3)
    assert (run.output("both"), run.output("both", 1)) == (1, 2)
    assert (run.input("end"), run.input("end", sender="both")) == (3, 1)
    with pytest.raises(FlowError, match=r"nothing on output 2. It sent messages on port=0, port=1"):
        run.output("both", 2)


@pytest.mark.parametrize("count", [100, 128 * 8, 20_001])
def test_the_last_message_of_a_burst_is_retained_on_every_wire(flow, count):
    first, _ = chain(flow, a="msg['payload'] += 1; return msg", b="msg['payload'] *= 2; return msg")
    flow.add("split", name="split") >> first
    run = flow.run()
    run.send("split", list(range(count)))
    assert [run.output(n, timeout_s=60) for n in ("split", "a", "b")] == [
        count - 1, count, 2 * count,
    ]  # fmt: skip
    (port,) = data_of(flow, "b").outputs
    assert port.count == count
    assert len(port.messages) <= retention.MAX_MESSAGES
    assert all(each.msg["payload"] == 2 * each.number for each in port.messages)


def test_the_last_message_of_a_burst_is_retained_where_no_wire_leads_on(flow):
    flow.add("split", name="split")
    run = flow.run()
    run.send("split", list(range(50_000)))
    assert run.output("split", timeout_s=60) == 49_999


def test_a_last_message_that_was_missed_is_an_error_not_an_earlier_value(flow):
    (loop,) = chain(
        flow, loop="msg['payload'] += 1\nreturn msg if msg['payload'] < 60000 else None"
    )
    loop >> loop
    run = flow.run()
    run.send("loop", 0)
    with pytest.raises(FlowError, match=r"last of the 59,999 messages.*keep_data=True"):
        run.output("loop", timeout_s=60)
    run = flow.run(keep_data=True)
    run.send("loop", 40_000)
    assert run.output("loop", timeout_s=60) == 59_999


def test_without_a_canvas_a_busy_port_gets_its_plain_code_back(flow):
    (loop,) = chain(
        flow, loop="msg['payload'] += 1\nreturn msg if msg['payload'] < 60000 else None"
    )
    loop >> loop
    run = flow.run()
    run.send("loop", 0)
    assert run.wait(60)
    assert run.engine._nodes[loop.id].ports[0].send.__code__.co_name == "one_wire"
    assert flow.inspection.retention._recorder._timer is None


def test_above_the_memory_limit_the_oldest_output_is_cut_and_says_so(flow, monkeypatch):
    monkeypatch.setattr(retention, "BACKGROUND_BYTES", 20 * 2**20)
    chain(flow, a="return msg", b="return {'payload': msg['payload'] + 1}")
    run = flow.run()
    run.send("a", pd.DataFrame({"n": range(1_000_000)}))
    assert run.output("b")["n"].iloc[-1] == 1_000_000
    with pytest.raises(FlowError, match="only the first 1,000 of 1,000,000 rows"):
        run.input("a")
    (given,) = data_of(flow, "a").inputs
    assert len(given.last.msg["payload"]) == 1000
    assert not given.is_whole


def test_a_large_object_is_not_copied_and_comes_with_a_warning(flow):
    class Model:
        weights = None

    model = Model()
    model.weights = [[number] for number in range(10_000)]
    chain(flow, train="return msg")
    run = flow.run()
    run.send("train", model)
    with pytest.warns(UserWarning, match="was not copied"):
        assert run.output("train") is model


def test_a_failure_is_named_and_keeps_the_message_that_caused_it(flow):
    chain(flow, divide="msg['payload'] = 1 / msg['payload']; return msg")
    run = flow.run()
    run.send("divide", 0)
    with pytest.raises(FlowError, match=r"sent nothing.*It failed: .*division by zero"):
        run.output("divide")
    run.send("divide", 2)
    run.wait()
    run.send("divide", 0)
    with pytest.warns(UserWarning, match="failed after it sent this value"):
        assert run.output("divide") == 0.5
    data = data_of(flow, "divide")
    assert (data.error_count, data.errors[-1].message.msg["payload"]) == (2, 0)


def test_a_new_run_replaces_the_data_of_its_nodes_and_marks_the_others(flow):
    chain(flow, a="return msg", b="return msg")
    first = flow.run()
    first.send("a", 1)
    first.wait()
    second = flow.run_part("b", "this", 2)
    assert second.output("b") == 2
    assert [port.sender for port in data_of(flow, "b").inputs] == [""]
    assert "earlier" in data_of(flow, "a").note
    with pytest.raises(FlowError, match="not part of this run"):
        second.output("a")
    with pytest.raises(FlowError, match="has run again"):
        first.output("b")
    with pytest.raises(FlowError, match="has received nothing"):
        flow.run().output("a")
    with pytest.raises(FlowError, match="keep_data=False"):
        flow.run(keep_data=False).output("a")


def test_a_subflow_has_the_outputs_of_its_ports_and_data_for_each_instance(flow):
    def python(id, code, to):
        return {"id": id, "z": "s", "type": "python", "name": id, "code": code, "wires": [to]}

    ports = {"in": [{"wires": [{"id": "add"}]}], "out": [{"wires": [{"id": "times", "port": 0}]}]}
    flow.replace(
        [
            {"id": "t", "type": "tab"},
            {"id": "s", "type": "subflow", "name": "scale", **ports},
            python("add", "msg['payload'] += 1; return msg", ["times"]),
            python("times", "msg['payload'] *= 10; return msg", []),
            {"id": "i", "z": "t", "type": "subflow:s", "name": "first", "wires": [["j"]]},
            {"id": "j", "z": "t", "type": "subflow:s", "name": "second", "wires": [[]]},
        ]
    )
    run = flow.run()
    run.send("first", 1)
    assert [run.output(name) for name in ("first/add", "first", "second/add", "second")] == [
        2, 20, 21, 210,
    ]  # fmt: skip
    assert run.input("second", sender="first") == 20
    with pytest.raises(UnknownNodeError, match='"first/add", "second/add"'):
        run.output("add")


@pytest.mark.long
@pytest.mark.integration
def test_a_flow_that_is_still_working_is_awaited_or_says_so(flow, tmp_path):
    folder = str(tmp_path)

    async def slow(msg):
        await until(Path(folder, str(msg["payload"])).exists)
        return msg

    flow.add("inject", name="start").python(slow, name="slow").python("return msg", name="last")
    run = flow.run()
    run.send("slow", 1)
    with pytest.raises(FlowError, match='still working, and node "last" has no value yet'):
        run.output("last", timeout_s=0.01)
    threading.Timer(12, (tmp_path / "1").touch).start()  # after the default timeout
    assert run.output("last") == 1
    run.send("slow", 2)
    with pytest.warns(UserWarning, match="may get a newer value"):
        assert run.input("last", timeout_s=0.01) == 1
    assert run.output("last", timeout_s=0) == 1
    (tmp_path / "2").touch()
    assert run.output("last") == 2


def test_messages_that_a_busy_debug_node_has_displaced_are_a_warning(flow, caplog):
    rare, busy = flow.inject(name="in").split().switch(msg.payload < 1, otherwise=True)
    rare.debug(name="rare")
    busy.debug(name="busy")
    run = flow.run()
    for count, is_warned in ((3, False), (10_002, True)):
        run.send("in", {"payload": list(range(count))})
        assert run.wait(60)
        run.values("rare")
        assert ('"rare" may be missing' in caplog.text) == is_warned


def test_errors_call_a_node_what_the_canvas_calls_it(flow):
    node = flow.add("delay", pauseType="delay", timeout="3", timeoutUnits="seconds")
    run = flow.run()
    with pytest.raises(FlowError, match='Node "delay 3s" has sent nothing'):
        run.output(node, timeout_s=0)
    with pytest.raises(FlowError, match='Node "delay 3s" has received nothing'):
        run.input(node, timeout_s=0)
