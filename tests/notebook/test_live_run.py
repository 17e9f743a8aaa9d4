"""A running flow from Python: messages as they come, calls and their answers."""

import asyncio
import json
import re

import pytest

from vgd_kernel import Flow
from vgd_kernel.model.errors import CallError, MessageError, UnknownNodeError


def double(msg):
    """Doubles the payload."""
    msg["payload"] = msg["payload"] * 2
    return msg


@pytest.fixture
def flow():
    made = Flow("first")
    made.add("inject", name="start") >> double >> made.add("debug", name="out")
    yield made
    made.stop()


@pytest.fixture
def service():
    """Return a flow that answers calls by links."""
    made = Flow("service")
    back = {"mode": "return", "name": "back"}
    made.add("link in", name="ask") >> double >> made.add("link out", **back)
    yield made
    made.stop()


def test_a_run_is_a_context_manager(flow):
    with flow.run() as run:
        run.send("start", 4)
        run.wait()
        assert run.values("out") == [8]
    assert not run.running


@pytest.mark.asyncio
async def test_a_run_is_an_asynchronous_context_manager(flow):
    async with flow.run() as run:
        assert (await run.acall(4))["payload"] == 8
    assert not run.running
    await run.astop()


@pytest.mark.asyncio
async def test_messages_are_iterated_as_they_come_until_the_run_stops(flow):
    run = flow.run()
    run.send("start", 1)
    run.wait()
    seen = []
    async for msg in run.messages("out"):
        seen.append(msg["payload"])
        if len(seen) < 4:
            run.send("start", len(seen) + 1)
        else:
            await run.astop()
    assert seen == [2, 4, 6, 8]


@pytest.mark.asyncio
async def test_messages_of_a_run_that_has_stopped_end_at_once(flow):
    run = flow.run()
    run.send("start", 1)
    run.wait()
    run.stop()
    assert [msg["payload"] async for msg in run.messages("out")] == [2]
    assert run.messages("out")[0]["payload"] == 2


def test_messages_are_followed_without_async(flow):
    with flow.run() as run:
        messages = run.messages("double")
        assert messages == []
        run.send("start", 3)
        run.wait()
        assert next(messages.follow())["payload"] == 3
        assert [msg["payload"] for msg in messages.follow(timeout_s=0)] == [3]
        assert [msg["payload"] for msg in run.messages("double")] == [3]


def test_a_call_returns_the_message_that_reaches_the_output(flow):
    assert flow.call({"payload": 5, "topic": "t"})["topic"] == "t"
    assert flow.call(5, input="double", output="out")["payload"] == 10
    assert flow.live is None


def test_a_call_returns_what_a_link_out_node_gives_back(service):
    answer = service.call(6)
    assert answer["payload"] == 12
    assert "_linkSource" not in answer


def test_calls_ask_the_run_that_is_there(service):
    with service.run() as run:
        assert service.call(1)["payload"] == 2
        assert service.live is run


def test_a_call_ends_with_the_error_of_a_node(service):
    with pytest.raises(CallError, match='node "double": TypeError'):
        service.call({"payload": None})


def test_a_call_without_an_answer_in_time_is_an_error(service):
    service["back"].remove()
    service.add("debug", name="lost")
    with pytest.raises(CallError, match=r"No response from node 'ask' within 0\.02 s"):
        service.call(1, output="lost", timeout_s=0.02)


def test_a_call_without_an_answer_tells_what_nodes_reported_meanwhile():
    wrong = Flow("wrong")
    wrong.add("inject", name="start") >> wrong.add("python", name="five", code="return 5")
    wrong["five"] >> wrong.add("debug", name="out")
    with pytest.raises(CallError, match='node "five" reported: Cannot send a value of type int'):
        wrong.call(1, timeout_s=0.1)


def test_a_call_must_know_its_nodes():
    flow = Flow("empty")
    flow.add("debug", name="one")
    flow.add("debug", name="two")
    with pytest.raises(UnknownNodeError, match="input=NODE"):
        flow.call(1)
    with pytest.raises(UnknownNodeError, match="output=NODE"):
        flow.call(1, input="one")


def test_a_map_answers_in_order_while_calls_overlap():
    flow = Flow("slow")
    code = "import asyncio\nawait asyncio.sleep((3 - msg['payload']) / 1000)\nreturn msg"
    back = flow.add("link out", mode="return")
    flow.add("link in") >> flow.add("python", code=code) >> back
    assert flow.map(range(4)) == [0, 1, 2, 3]
    assert flow.map([], concurrency=1) == []
    messages = flow.map([{"payload": 1, "topic": "t"}])
    assert (messages[0]["payload"], messages[0]["topic"]) == (1, "t")


@pytest.mark.exhaustive
def test_a_map_names_the_item_that_failed(service):
    with pytest.raises(CallError, match=r"item 1 \(None\): node \"double\": TypeError"):
        service.map([1, None, 3])
    first, error, last = service.map([1, None, 3], errors="return")
    assert (first, last) == (2, 6)
    assert isinstance(error, CallError)


@pytest.mark.asyncio
async def test_async_calls_run_beside_each_other(service):
    async with service.run():
        answers = await asyncio.gather(*(service.acall(n) for n in range(5)))
        assert [answer["payload"] for answer in answers] == [0, 2, 4, 6, 8]
        assert await service.amap([1, 2]) == [2, 4]
    assert (await service.acall(1))["payload"] == 2
    assert await service.amap([4]) == [8]


def test_a_changed_flow_is_deployed_into_the_run(flow):
    with flow.run() as run:
        run.send("start", 1)
        run.wait()
        flow.update("double", {"name": "other"})
        assert run.deploy(flow).stopped == ("double",)
        run.send("start", 2)
        run.wait()
        assert run.values("out") == [2, 4]
        assert run.counters()["out"].received == 2


def test_a_breakpoint_holds_messages_that_are_edited_and_stepped(flow):
    with flow.run() as run:
        point = run.debugger.add("out", condition="msg['payload'] > 2")
        run.send("start", 1)
        run.send("start", 2)
        run.wait()
        (held,) = run.debugger.held()
        assert run.debugger.breakpoints == (point,)
        assert run.values("out") == [2]
        run.debugger.edit(held.id, {"payload": 40})
        assert run.debugger.step()
        run.wait()
        assert run.values("out") == [2, 40]
        run.debugger.clear()
        assert not run.debugger.paused


@pytest.mark.exhaustive
def test_a_run_tells_of_what_was_left_out(flow):
    assert "skipped" not in repr(flow.run())
    flow.insert({"id": "odd", "type": "alien", "z": flow["start"].entry["z"], "wires": []})
    run = flow.run()
    assert "0 errors; 1 skipped, see flow.check()" in repr(run)
    assert "Unknown node type" in run._repr_html_()


@pytest.mark.integration
def test_a_run_lists_its_nodes_in_flow_order_and_links_to_its_report(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "sales.csv").write_text("shop,units\nNorth,2\n", "utf-8")
    flow = Flow("sales")
    report = flow.report(path="all sales.report.html", name="last")
    table = flow.read_table("sales.csv").sort_rows("units", name="first")
    table >> report
    table.unique_rows(name="second") >> report
    with flow.run(wait="auto") as run:
        html = run._repr_html_()
    assert re.findall("<tr><td>(.*?)<", html) == ["first", "second", "last"]
    assert '<a href="all%20sales.report.html">' in html


@pytest.mark.exhaustive
def test_a_node_with_a_button_shows_messages_as_they_were_given(flow):
    with flow.record() as recording:
        flow.live.messages("start")
        flow.live.send("start", 1)
        flow.live.wait()
        assert flow.live.values("start") == [1]
    assert [msg["payload"] for msg in recording.of("start")] == [1]


def test_a_run_that_was_stopped_takes_no_messages_and_says_so(flow):
    run = flow.run()
    run.stop()
    with pytest.raises(MessageError, match=r"has stopped\. .* flow\.run\(\)"):
        run.send("start", 1)
    with pytest.raises(CallError, match=r"has stopped\. .* flow\.run\(\)"):
        run.call(1)


@pytest.mark.asyncio
async def test_a_call_ends_with_the_run():
    slow = Flow("slow")
    ask = slow.add("link in", name="ask")
    hold = slow.add("delay", timeout="1", timeoutUnits="hours")
    ask >> hold >> slow.add("link out", mode="return", name="back")
    run = slow.run()
    call = asyncio.ensure_future(run.acall(1))
    await asyncio.sleep(0)
    await run.astop()
    with pytest.raises(CallError, match="has stopped"):
        await call


@pytest.mark.exhaustive
def test_a_run_goes_on_from_a_snapshot_of_another(flow):
    code = "flow['n'] = flow.get('n', 0) + 1\nmsg['payload'] = flow['n']\nreturn msg"
    (
        flow["double"]
        >> flow.add("python", name="count", code=code)
        >> flow.add("debug", name="counted")
    )
    with flow.run() as run:
        assert flow.map([1, 1], output="counted") == [1, 2]
        snapshot = run.snapshot()
    with flow.run(state=json.loads(json.dumps(snapshot))):
        assert flow.call(1, output="counted")["payload"] == 3
    with flow.run():
        assert flow.call(1, output="counted")["payload"] == 1


@pytest.mark.exhaustive
def test_a_cell_that_runs_again_goes_on_with_its_state(tmp_path):
    code = "flow['n'] = flow.get('n', 0) + 1\nmsg['payload'] = flow['n']\nreturn msg"
    counted = []
    for _ in range(2):
        flow = Flow("a")
        flow.add("python", name="count", code=code) >> flow.add("debug", name="out")
        run = flow.run(state=tmp_path)
        counted.append(flow.call(1, input="count", output="out")["payload"])
    run.stop()
    assert counted == [1, 2]


def test_plain_values_become_the_payload_column_of_a_frame(flow):
    with flow.run() as run:
        run.send("start", 1)
        run.send("start", 2)
        run.wait()
        assert run.frame("out")["payload"].tolist() == [2, 4]


@pytest.mark.exhaustive
def test_a_name_wins_over_an_automatic_id():
    flow = Flow()
    flow.inject([1], once=True).json().change(payload="named").debug(name="json")
    with flow.run() as run:
        assert run.wait(30)
        assert run.values("json") == ["named"]
