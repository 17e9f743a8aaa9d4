"""Recordings in a notebook: `flow.record()`, time travel, replay, files, test cases."""

import pytest

from vgd_kernel import Flow
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.notebook.recording import FlowRecording

COUNT = """
flow["n"] = flow.get("n", 0) + 1
msg["payload"] = msg["payload"] * 2
return msg
"""


@pytest.fixture
def flow():
    made = Flow("recorded")
    start = made.add("inject", name="start")
    double = made.add("python", name="double", code=COUNT)
    start >> double >> made.add("debug", name="out")
    yield made
    made.stop()


@pytest.fixture
def recording(flow):
    with flow.record() as made:
        for payload in (1, 2):
            flow.live.send("start", payload)
            flow.live.wait()
    return made


def test_a_recording_starts_the_flow_and_holds_what_reached_each_node(flow, recording):
    assert flow.live is not None
    assert [each.node for each in recording] == ["start", "double", "out"] * 2
    assert [msg["payload"] for msg in recording.of("out")] == [2, 4]
    assert repr(recording) == "<FlowRecording of 'recorded': 6 steps, 3 nodes, recorded>"


def test_one_can_go_to_every_step_forwards_and_backwards(recording):
    late, early = recording.at(6), recording.at(2)
    assert (late.received["out"], early.received) == (2, {"start": 1, "double": 1})
    assert early.last["double"]["payload"] == 1


def test_values_in_contexts_are_those_of_the_step(recording):
    def counted(step):
        return {key: value for (_, _, key), value in recording.at(step).context.items()}

    assert [counted(step).get("n") for step in (0, 1, 2, 4, 6)] == [None, None, 1, 1, 2]


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("kind", "code"),
    [
        (
            "python",
            "if 'seen' in flow: flow['seen']['n'] += 1\nelse: flow['seen'] = {'n': 0}\nreturn msg",
        ),
        (
            "function",
            "const seen = flow.get('seen');\n"
            "if (seen) seen.n += 1; else flow.set('seen', {n: 0});\nreturn msg",
        ),
    ],
)
def test_an_object_in_a_context_that_a_node_changes_in_place_is_seen(kind, code):
    field = {"python": "code", "function": "func"}[kind]
    with_object = Flow("in place")
    with_object.add(kind, name="count", **{field: code})
    with with_object.run() as run:
        run.send("count", 1)
        run.wait()
        with with_object.record() as made:
            for _ in range(2):
                run.send("count", 1)
                run.wait()
        seen = [list(made.at(step).context.values()) for step in range(3)]
    assert seen == [[], [{"n": 1}], [{"n": 2}]]


def test_a_replay_gives_the_same_inputs_to_the_flow_as_it_is_now(flow, recording):
    assert not recording.replay().differences(recording)
    flow["double"].set(code="msg['payload'] = 0; return msg")
    changed = recording.replay().differences(recording)
    assert set(changed) == {"out"}


def test_a_recording_is_saved_and_loaded(flow, recording, tmp_path):
    file = recording.save(tmp_path / "run.recording.json")
    loaded = FlowRecording.load(file, flow)
    assert loaded.data == recording.data
    file.write_text("[]")
    with pytest.raises(FlowSyntaxError, match=r"run\.recording\.json"):
        FlowRecording.load(file, flow)


def test_a_recording_becomes_a_test_case_of_the_flow(flow, recording):
    case = recording.to_test("numbers are doubled")
    assert [expected.node for expected in case.expect] == ["out"]
    assert flow.test()
    flow["double"].set(code="return msg")
    assert not flow.test()


@pytest.mark.exhaustive
@pytest.mark.starts("node", "sh")
def test_a_replay_runs_javascript_that_needs_an_isolate():
    flow = Flow("classes")
    code = "class Box { get size() { return 3; } }\nmsg.payload = new Box().size;\nreturn msg;"
    flow.add("inject", name="start") >> flow.add("function", func=code) >> flow.add("debug")
    with flow.run() as run:
        recording = flow.record()
        run.send("start", 1)
        assert run.wait()
        assert not recording.replay().differences(recording)


@pytest.mark.exhaustive
def test_a_replay_waits_for_table_steps_and_reads_the_files_of_the_flow(tmp_path):
    (tmp_path / "sales.csv").write_text("units\n10\n50\n70\n")
    built = Flow("sales")
    table = built.inject(name="start").read_table("sales.csv")
    table.filter_rows("units > 40", name="large").debug(name="out")
    built.save(tmp_path / "sales.flow.json")
    flow = Flow.load(tmp_path / "sales.flow.json")
    with flow.run() as run, flow.record() as recording:
        run.send("start", 1)
        assert run.wait()

    again = recording.replay()
    assert [msg["payload"]["units"].tolist() for msg in again.of("out")] == [[50, 70]]
    assert not again.differences(recording)


@pytest.mark.exhaustive
def test_a_replay_ends_although_a_handler_does_not(flow, recording, monkeypatch):
    monkeypatch.setattr("vgd_kernel.testing.replay.EXTRA_WAIT_S", 0.1)
    flow["double"].set(code="import asyncio\nawait asyncio.Event().wait()")
    assert set(recording.replay().differences(recording)) == {"out"}


def test_a_test_case_has_no_credentials_or_cookies_and_still_passes(tmp_path):
    code = """request = msg["req"]
msg["topic"] = request["headers"]["x-event"]
msg["copies"] = [request["cookies"]["sid"], "as " + msg["payload"]["password"]]
msg["headers"] = {"Set-Cookie": "next=" + "leak".upper()}
return msg"""
    flow = Flow("hook")
    flow.add("python", name="reply", code=code) >> flow.add("debug")
    headers = {
        "authorization": "Bearer LEAK-bearer",
        "cookie": "sid=LEAK-session",
        "x-api-key": "LEAK-key",
        "x-hub-signature-256": "sha256=LEAK",
        "x-event": "push",
    }
    request = {"headers": headers, "cookies": {"sid": "LEAK-session"}, "url": "/?token=LEAK2&a=b"}
    payload = {"password": "LEAK1", "order": "Xk92jdLw0Pq7Zr5Tb3Nv8Hs1", "cookies": 12}
    with flow.run() as run, flow.record() as recording:
        run.send("reply", {"req": request, "payload": payload, "raw": b'{"password": "LEAK1"}'})
        run.wait()
    (sent,) = recording.to_test("the event is the topic").given
    assert "LEAK" not in flow.save(tmp_path / "hook.flow.json").read_text()
    assert sent.msg["payload"] == {**payload, "password": "[secret]"}
    assert sent.msg["req"]["url"] == "/?token=[secret]&a=b"
    assert bytes(sent.msg["raw"]["data"]) == b'{"password": "[secret]"}'
    assert flow.test()
    flow["reply"].set(code=code.replace('["x-event"]', '["x-event"].upper()'))
    assert not flow.test()
