"""Threads keep apart: whose result a message is, and what a restart or a redelivery repeats."""

from __future__ import annotations

import shutil
import sqlite3
from contextlib import closing

import pytest
from model_server import ModelServer
from waiting import wait_until

from vgd_kernel import Flow
from vgd_kernel.engine.execution import graph_steps
from vgd_kernel.notebook.loop import engine_loop

# Each of these waits until the file that its payload names exists.
WAIT = """import asyncio, os
while not os.path.exists(msg["payload"]):
    await asyncio.sleep(0.002)
"""
BLOCK = WAIT.replace("await ", "").replace("asyncio", "time")
JS_WAIT = """while (!flow.get(msg.payload)) await new Promise(go => setTimeout(go, 2));
"""
ONLY_A = WAIT + "if msg['payload'] == 'B':\n    return msg\n"
JS_ONLY_A = JS_WAIT + "if (msg.payload == 'B') return msg;\n"
OPEN = "open(msg['payload'], 'w').close()\nflow.set(msg['payload'], True)"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def refunds(type="python", *, asks=True, **fields):
    """A slow step, a question and a write. A message to ``open`` lets a thread's step end."""
    flow = Flow()
    # a sandbox refuses the file, so its step does not wait for one
    flow.add("python", id="open", code="pass" if "sandbox" in fields else OPEN)
    if "sandbox" in fields:
        flow.add("sandbox", id=fields["sandbox"])
    graph = flow.add("inject", id="in") >> flow.add("langgraph", id="graph", durability="step")
    steps = [graph, graph >> flow.add(type, id="slow", **fields)]
    if asks:
        steps.append(steps[-1] >> flow.add("ask a person", id="ask", question="{{payload}}"))
    steps[-1] >> flow.add("debug", id="out")
    flow.group(*steps)
    return flow


def track(run):
    """Turn on at-least-once delivery, as an input from a broker or another worker does."""
    engine_loop().call(run.engine.custody.enable)


def begin(run, *names, step="slow"):
    before = run.counters()[step].received
    for name in names:
        run.send("graph", {"_msgid": name, "thread": name, "payload": name})
    wait_until(lambda: run.counters()[step].received == before + len(names))


def release(run, *names):
    for name in names:
        run.send("open", name)


def asked(run):
    assert run.wait(60)
    return sorted((each["thread"], each["text"]) for each in run.questions())


def errors(run):
    return [each.text for each in run.logs() if each.level == "error"]


OWN = [("A", "A"), ("B", "B")]
AS_B = "{'payload': msg['payload'], '_msgid': 'B'}"
MUTATED = "msg['_msgid'] = 'B'\nreturn msg"
STEPS = {
    "a new message": ("python", {"code": WAIT + "node.send({'payload': msg['payload']})"}),
    "a foreign id": ("python", {"code": WAIT + f"node.send({AS_B})"}),
    "a changed id": ("python", {"code": WAIT + MUTATED}),
    "a thread": ("python", {"code": BLOCK + MUTATED, "run_in": "thread"}),
    "a process": pytest.param(
        "python", {"code": BLOCK + MUTATED, "run_in": "process"}, marks=pytest.mark.integration
    ),
    "a sandbox": pytest.param(
        "python", {"code": MUTATED, "sandbox": "box"}, marks=pytest.mark.integration
    ),
    "the loop": ("python", {"code": f"node.send({AS_B})"}),
    "a retry": (
        "python",
        {
            "code": WAIT + "state[msg['payload']] = n = state.get(msg['payload'], 0) + 1\n"
            f"assert n > 1\n{MUTATED}",
            "vgd": {"retries": 1, "retryDelay": 0},
        },
    ),
    "JavaScript": ("function", {"func": JS_WAIT + "msg._msgid = 'B'; return msg"}),
    "new JavaScript": ("function", {"func": JS_WAIT + "return {payload: msg.payload}"}),
    "simple JavaScript": ("function", {"func": "msg._msgid = 'B'; return msg"}),
    "Node.js": pytest.param(
        "function",
        {
            "func": "await new Promise(go => setTimeout(go, 5)); msg._msgid = 'B'; return msg",
            "libs": [{"var": "net", "module": "net"}],
        },
        marks=pytest.mark.integration,
    ),
    "change": ("change", {"rules": [{"t": "set", "p": "_msgid", "to": "B", "tot": "str"}]}),
}


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(("type", "fields"), STEPS.values(), ids=STEPS)
def test_a_result_belongs_to_its_call_whatever_its_id(type, fields):
    with refunds(type, **fields).run() as run:
        begin(run, "A", "B")
        release(run, "A")
        run.questions(count=1, timeout_s=60)
        release(run, "B")
        assert asked(run) == OWN
        assert errors(run) == []


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("type", "fields"),
    [
        ("python", {"code": ONLY_A + "msg['_msgid'] = 'B'\n1/0"}),
        ("python", {"code": ONLY_A + f"node.error('no', {AS_B})"}),
        ("function", {"func": JS_ONLY_A + "msg._msgid = 'B'; x()"}),
        ("function", {"func": JS_ONLY_A + "node.error('no', {})"}),
    ],
)
def test_an_error_fails_only_the_thread_of_its_call(type, fields):
    with refunds(type, **fields).run() as run:
        begin(run, "A", "B")
        release(run, "A")
        wait_until(lambda: errors(run))
        release(run, "B")
        assert asked(run) == [("B", "B")]
        statuses = {each["thread"]: each["status"] for each in run.threads()}
        assert statuses == {"A": "failed", "B": "waiting"}


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("type", "fields"),
    [
        ("python", {"code": WAIT + "return msg"}),
        ("python", {"code": WAIT + f"node.send({AS_B})"}),
        ("python", {"code": BLOCK + "return {'payload': msg['payload']}", "run_in": "thread"}),
        ("function", {"func": JS_WAIT + "msg._msgid = 'B'; return msg"}),
    ],
)
def test_the_late_result_of_a_canceled_thread_enters_no_other(type, fields):
    with refunds(type, **fields).run() as run:
        begin(run, "A", "B")
        assert run.cancel("A")
        wait_until(lambda: any(each["status"] == "failed" for each in run.threads()))
        release(run, "A")
        if fields.get("run_in") != "thread":  # whose result is discarded with the call
            wait_until(lambda: any("does not belong" in each.text for each in run.logs()))
        release(run, "B")
        assert asked(run) == [("B", "B")]


def test_what_a_call_sends_after_its_timeout_enters_no_other_thread():
    code = """import asyncio, os
async def work():
    while not os.path.exists(msg["payload"]):
        await asyncio.sleep(0.002)
    node.send({"payload": msg["payload"]})
task = state[msg["payload"]] = asyncio.ensure_future(work())
await asyncio.wait_for(asyncio.shield(task), 0 if msg["payload"] == "A" else None)"""
    with refunds(code=code).run() as run:
        begin(run, "A", "B")
        wait_until(lambda: errors(run))
        release(run, "A")
        wait_until(lambda: any("does not belong" in each.text for each in run.logs()))
        release(run, "B")
        assert asked(run) == [("B", "B")]


DELAY = {"timeout": "1", "timeoutUnits": "hours"}


@pytest.mark.exhaustive
def test_a_delay_releases_each_message_into_its_own_thread_or_none():
    with refunds("delay", **DELAY).run() as run:
        begin(run, "A", "B", "canceled")
        assert run.cancel("canceled")
        run.send("graph", {"thread": "C", "payload": "C", "flush": 4})
        assert asked(run) == [*OWN, ("C", "C")]


@pytest.mark.exhaustive
def test_the_output_of_a_timer_goes_to_the_only_open_step():
    code = f"""import asyncio, contextvars
def fire():
    node.send({{"payload": "tick"}})
    open("A", "w").close()
asyncio.get_running_loop().call_soon(fire, context=contextvars.Context())
{WAIT}"""
    with refunds(code=code).run() as run:
        begin(run, "A")
        assert asked(run) == [("A", "tick")]


@pytest.mark.exhaustive
def test_messages_that_a_hook_replaces_stay_in_their_threads():
    def replace(event):
        event.msg = dict(event.msg)

    with refunds(code=WAIT + "return msg").run() as run:
        engine_loop().call(run.engine.hooks.add, "onReceive", replace)
        begin(run, "A", "B")
        release(run, "B", "A")
        assert asked(run) == OWN


SLOW_STEPS = [
    ("python", {"code": WAIT + "return msg"}),
    ("function", {"func": JS_WAIT + "return msg"}),
]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("stored_steps", [False, True], ids=["today", "as earlier versions stored"])
@pytest.mark.parametrize("folder_name", ["live", "killed"])
@pytest.mark.parametrize(("type", "fields"), SLOW_STEPS)
def test_a_resumed_step_runs_once(type, fields, folder_name, stored_steps, tmp_path, monkeypatch):
    (tmp_path / "live").mkdir()
    with monkeypatch.context() as patch:
        if stored_steps:
            patch.setattr(graph_steps, "_is_repeated", lambda *_: False)
        with refunds(type, **fields).run(state=tmp_path / "live") as run:
            track(run)
            begin(run, "A", "B")
            run.send("graph", {"payload": "C"})
            wait_until(lambda: run.counters()["slow"].received == 3)
            assert engine_loop().wait(run.engine.custody.save())
            shutil.copytree(tmp_path / "live", tmp_path / "killed")
    with refunds(type, **fields).run(state=tmp_path / folder_name) as run:
        release(run, "A", "B", "C")
        questions = asked(run)
        assert sorted(text for _, text in questions) == ["A", "B", "C"]
        assert set(OWN) < set(questions)
        assert (len(run.threads()), run.counters()["slow"].sent) == (3, (3,))
        assert [each.text for each in run.logs() if each.level != "info"] == []


@pytest.mark.exhaustive
@pytest.mark.parametrize("is_tracked", [False, True])
def test_a_delay_step_does_not_also_restore_its_messages(is_tracked, tmp_path):
    flow = refunds("delay", asks=False, **DELAY)
    with flow.run(state=tmp_path) as run:
        if is_tracked:
            track(run)
        begin(run, "A", "B")
    with flow.run(state=tmp_path) as run:
        wait_until(lambda: run.counters()["slow"].received >= 2)
        run.send("slow", {"flush": 9})
        assert run.wait(60)
        assert sorted(run.values("out")) == ["A", "B"]


@pytest.mark.exhaustive
@pytest.mark.parametrize("edited", [["slow"], ["graph"], ["slow", "graph"]], ids=" and ".join)
def test_a_redeploy_repeats_an_interrupted_step_in_its_thread(edited):
    flow = refunds(code=WAIT + "return msg")
    with flow.run() as run:
        track(run)
        begin(run, "A", "B")
        for id in edited:
            flow[id].set(name="edited")
        run.deploy(flow)
        release(run, "A", "B")
        assert asked(run) == OWN
        assert errors(run) == []


@pytest.mark.exhaustive
@pytest.mark.parametrize("is_tracked", [False, True])
def test_a_waiting_thread_ignores_its_own_input_and_refuses_a_new_one(is_tracked):
    with refunds(code=WAIT + "return msg").run() as run:
        if is_tracked:
            track(run)
        begin(run, "A")
        again = {"_msgid": "A", "thread": "A", "payload": "A"}
        run.send("graph", dict(again))
        release(run, "A")
        assert asked(run) == [("A", "A")]
        run.send("graph", dict(again))
        assert (asked(run), errors(run)) == ([("A", "A")], [])
        run.send("graph", again | {"_msgid": "new"})
        assert asked(run) == [("A", "A")]
        (error,) = errors(run)
        assert "is waiting for an answer" in error


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("thread", [{}, {"thread": "t"}])
def test_only_a_repeat_of_a_successful_input_counts_as_handled(thread):
    with refunds(code="assert msg['payload']\nreturn msg", asks=False).run() as run:
        track(run)
        for payload in (1, 1, 2, 0, 0):  # the branches of one message share its ID
            run.send("graph", {"_msgid": "m", "payload": payload, **thread})
            assert run.wait(60)
        assert (run.values("out"), len(errors(run))) == ([1, 2], 2)


@pytest.mark.exhaustive
def test_a_loop_around_a_graph_may_return_the_same_message():
    flow = refunds(code="return msg", asks=False)
    again = "state['n'] = state.get('n', 0) + 1\nreturn msg if state['n'] < 3 else None"
    flow["slow"] >> flow.add("python", code=again) >> flow["graph"]
    with flow.run() as run:
        track(run)
        run.send("graph", {"payload": 1})
        assert run.wait(60)
        assert run.values("out") == [1, 1, 1]


def test_a_result_that_has_left_a_finished_thread_survives_a_crash(tmp_path):
    (tmp_path / "live").mkdir()
    flow = refunds(code="return msg")
    behind = flow["ask"] >> flow.add("python", code=WAIT + "return msg")
    behind >> flow.add("debug", id="end")
    with flow.run(state=tmp_path / "live") as run:
        track(run)
        begin(run, "A")
        run.answer(run.questions(count=1, timeout_s=60)[0], "yes")
        wait_until(lambda: run.threads()[0]["status"] == "done")
        shutil.copytree(tmp_path / "live", tmp_path / "killed")
    with flow.run(state=tmp_path / "killed") as run:
        release(run, "A")
        assert run.wait(60)
        assert run.values("end") == ["A"]


@pytest.mark.exhaustive
def test_agents_and_sql_steps_of_several_threads_keep_their_data(tmp_path):
    names = list("ABCDEF")
    with closing(sqlite3.connect("t.db")) as database, ModelServer() as server:
        database.execute("CREATE TABLE tickets (name TEXT)")
        server.script(*["Refund"] * len(names))
        flow = Flow()
        model = flow.add("chat model", url=server.url, model="test")
        graph = flow.add("inject") >> flow.add("langgraph", id="graph")
        agent = graph >> flow.add("agent", id="agent", model=model.id)
        back = agent >> flow.add("python", code="msg['payload'] = [msg['topic']]\nreturn msg")
        query = "INSERT INTO tickets VALUES (?) RETURNING name"
        write = back >> flow.add("sql", query=query, file=str(tmp_path / "t.db"), exactly_once=True)
        ask = write >> flow.add("ask a person", question="{{topic}}")
        flow.group(graph, agent, back, write, ask)
        with flow.run() as run:
            track(run)
            for name in names:
                run.send("graph", {"thread": name, "topic": name, "payload": "Decide"})
            assert asked(run) == [(name, name) for name in names]
        assert sorted(database.execute("SELECT name FROM tickets")) == [(n,) for n in names]
