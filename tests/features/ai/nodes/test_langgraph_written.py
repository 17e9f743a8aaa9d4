"""Graphs that were written in Python, as nodes."""

from __future__ import annotations

import gc
import importlib
import json
import os
import subprocess
import sys
import threading
import types

import pytest
from model_flows import ModelFlow, pieces_up_to
from model_server import Call, ModelServer, Refuse, Say, Silence
from patience import PATIENCE_S
from releases import unpack

from vgd_kernel import Flow
from vgd_kernel.features.ai.chat_models import ModelError, ModelSettings
from vgd_kernel.features.ai.graphs import threads
from vgd_kernel.features.ai.models.streaming import check_ending
from vgd_kernel.model.errors import CallError, FlowError, NodeConfigError
from vgd_kernel.system import patches

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]

ORDER = """
from typing import TypedDict
from langgraph.graph import START, StateGraph
from langgraph.types import interrupt
from pydantic import BaseModel

PRICE = 3

class Bill(BaseModel):
    total: int

class State(TypedDict, total=False):
    count: int
    bill: Bill
    note: str

def price(state):
    return {"bill": Bill(total=state["count"] * PRICE)}

def confirm(state):
    word = interrupt({"question": f"Pay {state['bill'].total}?", "choices": ["pay", "cancel"]})
    return {"note": word + " " + interrupt("Any remark?")}

builder = StateGraph(State)
for step in (price, confirm):
    builder.add_node(step)
builder.add_edge(START, "price").add_edge("price", "confirm")
graph = builder.compile()
"""


def around(node, **fields) -> Flow:
    flow = Flow()
    flow.add("inject") >> flow.add(node, id="graph", **fields) >> flow.add("debug", id="out")
    return flow


def order(flow: Flow, state) -> list:
    """Answer both questions, each in a run of its own."""
    with flow.run(state=state) as run:
        run.send("graph", {"payload": {"count": 2}, "thread": "t"})
        assert run.wait(60)
        assert [row["next"] for row in run.history("t")] == [["price"], ["confirm"]]
    for text, answer in (("Pay 6?", "PAY"), ("Any remark?", "soon")):
        with flow.run(state=state) as run:
            (question,) = run.questions()
            assert question["text"] == text
            run.answer(question, answer)
            assert run.wait(60)
    return run.values("out")


PAID = [{"count": 2, "bill": {"total": 6}, "note": "pay soon"}]


def test_an_importable_graph_asks_and_goes_on_in_other_runs(tmp_path, monkeypatch):
    (tmp_path / "orders.py").write_text(ORDER)
    monkeypatch.syspath_prepend(tmp_path)
    flow = around(importlib.import_module("orders").graph)
    assert flow["graph"].entry["graph"] == "orders:graph"
    assert order(flow, tmp_path) == PAID


@pytest.mark.parametrize(
    ("file", "prices"), [("./graph.py", "prices"), ("src/my-agent/graph.py", ".prices")]
)
def test_a_graph_is_named_by_its_file_as_in_langgraph_json(file, prices, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    path = tmp_path / file
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(ORDER.replace("PRICE = 3", f"from {prices} import PRICE"))
    path.with_name("prices.py").write_text("PRICE = 3")
    assert order(around("langgraph", graph=f"{file}:graph"), tmp_path) == PAID


def test_a_graph_of_a_cell_takes_its_code_along(tmp_path, monkeypatch):
    file = tmp_path / "cell.py"
    file.write_text(ORDER + "unused = object()\n")
    main = types.ModuleType("__main__")
    vars(main).update(__file__=str(file), _ih=["", "%magic", file.read_text()])
    with monkeypatch.context() as patch:
        patch.setitem(sys.modules, "__main__", main)
        exec(compile(file.read_text(), file, "exec", dont_inherit=True), vars(main))
        flow = around(main.graph)
    assert "unused" not in flow["graph"].entry["code"]
    assert order(flow, tmp_path) == PAID


def test_a_text_is_a_turn_of_an_agent_that_remembers_and_streams():
    with ModelServer() as server:
        server.script("Hello there", "Still here")
        code = (
            "from langchain.agents import create_agent\nfrom langchain_openai import ChatOpenAI\n"
            f"graph = create_agent(ChatOpenAI(base_url={server.url!r}, api_key='none', "
            "streaming=True, default_headers={'Connection': 'close'}))"
        )
        with around("langgraph", code=code).run() as run:
            first = run.call({"payload": "Hi", "session": "s"}, timeout_s=120)
            pieces = list(run.pieces({"payload": "Again", "session": "s"}))
        assert first["payload"] == "Hello there"
        assert "".join(pieces) == "Still here"
        assert len(server.requests[-1]["messages"]) == 3


def test_a_static_interrupt_is_a_question():
    code = ORDER + "graph = StateGraph(State).add_node(price).add_edge(START, 'price')"
    with around("langgraph", code=code + ".compile(interrupt_before=['price'])").run() as run:
        run.send("graph", {"payload": {"count": 1}})
        (question,) = run.questions(count=1, timeout_s=60)
        assert question["text"] == "Continue with price?"
        run.answer(question, True)
        assert run.wait(60)
        assert run.values("out") == [{"count": 1, "bill": {"total": 3}}]


@pytest.mark.parametrize(
    ("fields", "payload", "reason"),
    [
        (
            {"graph": "no_such_module:graph"},
            {},
            "Could not load a graph from .*: ModuleNotFoundError",
        ),
        ({"graph": "os:sep"}, {}, "provides a str; expected a StateGraph"),
        ({"code": "other = 1"}, {}, "code that assigns a variable named graph"),
        ({"code": ORDER}, "two", "expected an object with the graph's input, such as count"),
        ({"code": ORDER}, {}, "KeyError: 'count'"),
    ],
    ids=["no module", "no graph", "no name", "wrong input", "a node raises"],
)
def test_what_is_wrong_is_named(fields, payload, reason):
    with pytest.raises(CallError, match=reason):
        around("langgraph", **fields).call({"payload": payload}, timeout_s=60)


@pytest.mark.parametrize("fields", [{"graph": "no_colon"}, {"code": "graph = ("}])
def test_a_wrong_field_is_refused_before_the_start(fields):
    with pytest.raises(NodeConfigError, match=next(iter(fields))):
        around("langgraph", **fields)


CLASSES = """
import dataclasses, enum
from typing import NamedTuple, TypedDict
from langgraph.graph import START, StateGraph
from langgraph.types import interrupt
from pydantic import BaseModel

class Size(enum.Enum):
    BIG = 1

class Bill(BaseModel):
    total: int

class Place(NamedTuple):
    town: str

@dataclasses.dataclass
class Box:
    size: Size
    bills: dict
    place: Place

class State(TypedDict):
    box: Box
    result: list

def draft(state):
    return {"box": Box(Size.BIG, {1: Bill(total=300)}, Place("Oslo"))}

def pay(state):
    word, box = interrupt("Pay?"), state["box"]
    return {"result": [word, box.size is Size.BIG, box.bills[1].total, box.place.town]}

graph = StateGraph(State).add_sequence([draft, pay]).add_edge(START, "draft")
"""
RESULT = ["yes", True, 300, "Oslo"]


def answer_one(run, answer):
    (question,) = run.questions(count=1, timeout_s=60)
    run.answer(question, answer)
    assert run.wait(60)


def test_a_thread_of_the_last_release_resumes_in_edited_code(tmp_path):
    script = f"""
from vgd_kernel import Flow, __file__ as file
assert file.startswith({str(tmp_path)!r})
flow = Flow()
flow.add("inject") >> flow.add("langgraph", id="graph", code={CLASSES!r})
with flow.run(state="state.sqlite") as run:
    run.send("graph", dict(payload=dict(result=[])))
    run.questions(count=1, timeout_s=120)
"""
    environment = os.environ | {"PYTHONPATH": unpack("0.2.0", tmp_path / "release")}
    subprocess.run([sys.executable, "-c", script], cwd=tmp_path, env=environment, check=True)
    with around("langgraph", code=CLASSES + "# edited").run(state=tmp_path / "state.sqlite") as run:
        answer_one(run, "yes")
    assert run.values("out")[0]["result"] == RESULT


@pytest.mark.parametrize(
    ("name", "text"), [("pay", "'pay', which is no longer"), ("Bill", "no top-level class Bill")]
)
def test_a_thread_outlives_an_edit_that_removes_what_it_needs(tmp_path, name, text):
    with around("langgraph", code=CLASSES).run(state=tmp_path) as run:
        run.send("graph", {"payload": {"result": []}, "thread": "t"})
        assert run.wait(60)
    with around("langgraph", code=CLASSES.replace(name, "other")).run(state=tmp_path) as run:
        answer_one(run, "yes")
        assert run.threads()[0]["status"] == "failed"
        assert any(text in log.text for log in run.logs())
    flow = around("langgraph", code=CLASSES + "# corrected")
    flow.add("langgraph", code=CLASSES + "# corrected")  # has classes of its own
    with flow.run(state=tmp_path) as run:
        run.retry("t")
        assert run.wait(60)
    assert run.values("out")[0]["result"] == RESULT


NOTES = """
from dataclasses import dataclass
from langgraph.graph import START, StateGraph
from langgraph.types import interrupt

@dataclass
class Shop:
    town: str
    currency: str

def note(state, config, runtime):
    word, settings, store = interrupt("Note?"), config["configurable"], runtime.store
    user = ("notes", settings["caller"])
    store.put(user, word, {"shop": runtime.context, "tone": settings["tone"]})
    store.delete(user, state["drop"])
    return {i.key: [*vars(i.value["shop"]).values(), i.value["tone"]] for i in store.search(user)}

graph = StateGraph(dict, context_schema=Shop).add_node(note).add_edge(START, "note")
"""


def test_context_configurable_and_the_store_outlive_restarts_and_edits(tmp_path):
    fields = {"context": {"town": "Oslo", "currency": "NOK"}, "configurable": {"tone": "kind"}}

    def note(caller, word, drop="", **msg):
        flow = around("langgraph", code=f"{NOTES}# {word}", **fields)
        with flow.run(state=tmp_path) as run:
            run.send("graph", {"payload": {"drop": drop}, "caller": caller, **msg})
            assert run.wait(60)
        with flow.run(state=tmp_path) as run:
            answer_one(run, word)
        return run.values("out")[0]

    first = note("ada", "a", context={"town": "Bergen"}, configurable={"tone": "firm"})
    assert first == {"a": ["Bergen", "NOK", "firm"]}
    assert note("bob", "b") == {"b": ["Oslo", "NOK", "kind"]}
    assert note("ada", "c")["a"] == first["a"]
    note("ada", "d", drop="a")
    assert sorted(note("ada", "e")) == ["c", "d", "e"]


@pytest.mark.parametrize("msg", [{"configurable": {"thread_id": "x"}}, {"context": "x"}], ids=str)
def test_a_wrong_context_or_configurable_is_refused(msg):
    with pytest.raises(CallError, match=f"msg.{next(iter(msg))}"):
        around("langgraph", code=NOTES, context={"town": "Oslo"}).call(
            {"payload": {}, **msg}, timeout_s=60
        )


def test_text_in_msg_context_does_not_fail_a_graph_that_needs_no_context():
    code = """
from langgraph.graph import StateGraph
graph = StateGraph(dict, context_schema=dict).add_node("a", lambda _: {"n": 1}).set_entry_point("a")
"""
    with around("langgraph", code=code).run() as run:
        assert run.call({"payload": {}, "context": "x"}, timeout_s=60)["payload"] == {"n": 1}
        assert "without a context" in run.logs()[0].text


@pytest.mark.parametrize("mode", ["batched", "per_call"])
def test_the_approval_middleware_asks_its_question_and_takes_each_decision(server, tmp_path, mode):
    code = f"""
from langchain.agents import create_agent
from langchain.agents.middleware import HumanInTheLoopMiddleware
from langchain_openai import ChatOpenAI

def pay(amount: int):
    "Pays."
    return f"paid {{amount}}"

def ask(amount: int):
    "Asks."

rules = dict(pay=True, ask=dict(allowed_decisions=["respond"], description="How much?"))
model = ChatOpenAI(
    base_url={server.url!r}, api_key="x", streaming=True, default_headers=dict(Connection="close")
)
approval = HumanInTheLoopMiddleware(rules, interrupt_mode={mode!r})
graph = create_agent(model, [pay, ask], middleware=[approval])
"""

    def decision(**fields):
        return {"decisions": [fields]} if mode == "batched" else fields

    edit = decision(type="edit", edited_action={"name": "pay", "args": {"amount": 1}})
    asked = {"pay": ("Args: {'amount': 30}", ["yes", "no"]), "ask": ("How much?", [])}
    flow = around("langgraph", code=code)
    for tool, answer, result in (
        ("pay", "yes", "paid 30"),
        ("pay", False, "User rejected"),
        ("pay", edit, "paid 1"),
        ("ask", "A little", "A little"),
    ):
        server.script(Call(tool, amount=30), "Done")
        with flow.run(state=tmp_path) as run:
            run.send("graph", {"payload": "Pay"})
            assert run.wait(120)
        with flow.run(state=tmp_path) as run:
            (question,) = run.questions()
            assert (question["text"].splitlines()[-1], question["choices"]) == asked[tool]
            with pytest.raises(FlowError, match="Invalid answer"):
                run.answer(question, decision(type="edit"))
            answer_one(run, answer)
        assert run.values("out") == ["Done"]
        assert result in str(server.requests[-1]["messages"][-1]["content"])


TALK = """
from typing import Annotated
from langgraph.channels.delta import DeltaChannel
from langgraph.graph import START, MessagesState, StateGraph

def extend(items, writes):
    return [*items, *(item for write in writes for item in write)]

class State(MessagesState):
    log: Annotated[list, DeltaChannel(extend, snapshot_frequency=3)]

def reply(state):
    texts = [each.text for each in state["messages"]]
    answer = "" if texts[-1] == "hush" else f"{texts[0]} {len(texts)} {len(state['log'])}"
    return {"messages": [("ai", answer)], "log": [1]}

graph = StateGraph(State).add_node(reply).add_edge(START, "reply")
"""


def test_history_starts_a_thread_and_a_new_system_message_replaces_the_old():
    history = [{"role": "user", "content": "a"}, {"role": "assistant", "content": "b"}]
    with around("langgraph", code=TALK).run() as run:
        for system, answer in (("Brief.", "Brief. 4 0"), ("Kind.", "Kind. 6 1")):
            msg = {"payload": "c", "session": "s", "system": system, "history": history}
            assert run.call(msg, timeout_s=120)["payload"] == answer
        with pytest.raises(CallError, match="empty answer"):
            run.call({"payload": "hush", "session": "s"})


@pytest.mark.parametrize("durability", ["step", "exit"])
def test_a_long_thread_drops_old_checkpoints_and_keeps_its_state(tmp_path, monkeypatch, durability):
    monkeypatch.setattr(threads, "MAX_BYTES", 300_000)
    flow = around("langgraph", code=TALK, durability=durability)
    for turns in (range(30), range(30, 45)):
        with flow.run(state=tmp_path) as run:
            for turn in turns:
                answer = run.call({"payload": f"q{turn}", "thread": "t"}, timeout_s=120)
                assert answer["payload"] == f"q0 {2 * turn + 1} {turn}"
            assert run.wait(60)
            steps = [row["step"] for row in run.history("t")]
    assert steps[0] > 20


def test_properties_of_one_question_do_not_stick_to_a_drawn_thread():
    flow = Flow()
    flow.inject().langgraph().debug(id="out")
    once = {"reset": True, "images": [b"x"], "filter": {"file": "a"}, "system": "Be brief."}
    once |= {"tools": [{"name": "total"}], "usage": {"requests": 2}}
    with flow.run() as run:
        run.call(
            {"payload": 1, "session": "s", "order": 17, "sources": ["a"], **once}, timeout_s=120
        )
        second = run.call({"payload": 2, "session": "s"})
    assert (second["order"], second["untrusted"]) == (17, True)
    assert not second.keys() & {"sources", *once}


METERED = """
from langchain_openai import ChatOpenAI
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import interrupt

model = ChatOpenAI(model="own", base_url=URL, api_key="x", streaming=True)

def draft(state):
    return {"messages": [model.invoke("one two")]}

def review(state):
    interrupt("Continue?")
    return {}

async def polish(state):
    return {"messages": [await model.ainvoke("one two three")]}

graph = StateGraph(MessagesState).add_sequence([draft, review, polish]).add_edge(START, "draft")
"""


def test_the_models_of_a_graph_are_counted_across_a_restart_and_limited(tmp_path):
    with ModelServer() as server:
        server.keeps_alive = False
        flow = around("langgraph", code=METERED.replace("URL", repr(server.url)))
        flow.add("chat model", url=server.url, model="own", output_price=1e6, budget=5)
        with flow.run(state=tmp_path / "state") as run:
            run.send("graph", {"payload": "Hi"})
            (question,) = run.questions(count=1, timeout_s=60)
        with flow.run(state=tmp_path / "state") as run:
            run.answer(question, "yes")
            assert run.wait(60)
            usage = run.messages("out")[0]["usage"]
            with pytest.raises(CallError, match="spent 5 of 5"):
                run.call("Again", timeout_s=60)
    assert (usage["input_tokens"], usage["cost"], len(server.requests)) == (5, 5, 2)


AGENT = """
from langchain.agents import create_agent
from langchain_openai import ChatOpenAI
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import RetryPolicy

model = ChatOpenAI(base_url=URL, api_key="x", streaming=True)

def pay():
    "Pays."
    return "paid"

def broken():
    "Fails."
    raise KeyError("ledger")

def own(retry_policy=None):
    def ask(state):
        return {"messages": [model.invoke(state["messages"])]}

    return StateGraph(MessagesState).add_node(ask, retry_policy=retry_policy).add_edge(START, "ask")
"""
TOO_LONG = Refuse(400, "context_length_exceeded")


def talking(server, graph):
    server.keeps_alive = False
    return around(
        "langgraph", code=f"{AGENT.replace('URL', repr(server.url))}graph = {graph}"
    ).run()


def say(run, text, **msg):
    return run.call({"payload": text, "session": "s", **msg}, timeout_s=120)


def last_prompt(server):
    return [turn["content"] for turn in server.requests[-1]["messages"]]


@pytest.mark.parametrize(
    "graph", ["create_agent(model, [pay])", "own(RetryPolicy(retry_on=OSError))"]
)
def test_a_safe_step_is_repeated_after_an_empty_answer_or_a_long_prompt(server, graph):
    paying = [Call("pay")] * ("pay" in graph)
    server.script(*paying, "", "<think>hmm</think>", "A", "B", TOO_LONG, "C", "", "", "", "E")
    with talking(server, graph) as run:
        assert say(run, "a")["payload"] == "A"
        assert last_prompt(server).count("paid") == len(paying)
        assert [say(run, text)["payload"] for text in "bc"] == ["B", "C"]
        with pytest.raises(CallError, match="empty answer"):
            say(run, "d")
        assert say(run, "e")["payload"] == "E"
    assert last_prompt(server) == ["b", "B", "c", "C", "e"]
    assert server.requests[0]["stream_options"] == {"include_usage": True}


def test_another_step_is_not_repeated_and_its_conversation_recovers(server):
    server.script("A", "", TOO_LONG, Say("D", finish="length"), TOO_LONG, "F", "G")
    with talking(server, "own()") as run:
        assert "truncated" not in say(run, "a")
        for text, reason in (("b", "retry_policy"), ("c" * 99, "context_length")):
            with pytest.raises(CallError, match=reason):
                say(run, text)
        assert (say(run, "d")["truncated"], last_prompt(server)) == (True, ["a", "A", "d"])
        with pytest.raises(CallError, match="context_length"):
            say(run, "e")
        assert (say(run, "f")["payload"], last_prompt(server)) == ("F", ["d", "D", "f"])
        assert (say(run, "g", reset=True)["payload"], last_prompt(server)) == ("G", ["g"])


def test_the_question_is_not_passed_off_as_the_answer(server):
    graph = "StateGraph(MessagesState).add_node('skip', lambda _: {}).set_entry_point('skip')"
    with talking(server, graph) as run:
        for text in "aab":
            with pytest.raises(CallError, match="empty answer"):
                say(run, text)


def test_documents_arrive_once_and_a_failed_tool_call_gets_a_result(server):
    server.script(Call("broken"), "B")
    with talking(server, "create_agent(model, [broken])") as run:
        attached = {"attached_documents": [{"text": "The note."}]}
        with pytest.raises(CallError, match="ledger"):
            say(run, "a", **attached)
        assert say(run, "b", **attached)["payload"] == "B"
    roles = [turn["role"] for turn in server.requests[-1]["messages"]]
    assert roles == ["user", "assistant", "user", "assistant", "tool", "user"]
    assert "The note." in last_prompt(server)[0]


def test_reset_reaches_every_model_of_a_drawn_graph(server):
    flow = Flow()
    model, start = flow.chat_model(url=server.url, model="test"), flow.inject().langgraph()
    start >> flow.add("chat", model=model) >> flow.add("chat", model=model) >> flow.add("debug")
    with flow.run() as run:
        for reset in (False, False, True):
            assert say(run, "a", reset=reset)["usage"]["requests"] == 2
    assert [len(each["messages"]) for each in server.requests] == [1, 1, 3, 3, 1, 1]


FACTORIES = """
from contextlib import asynccontextmanager, contextmanager
from langgraph.graph import START, StateGraph
from langgraph.types import interrupt

connections = []

def plain(config):
    def greet(state):
        return {"said": [interrupt("Word?"), config["configurable"]["user"], len(connections)]}

    return StateGraph(dict).add_node(greet).add_edge(START, "greet")

@contextmanager
def opened(config):
    connections.append(1)
    try:
        yield plain(config)
    finally:
        connections.pop()

@asynccontextmanager
async def awaited(settings: "RunnableConfig"):
    with opened(settings) as graph:
        yield graph.compile()

@asynccontextmanager
async def bare():
    with opened({"configurable": {"user": "nobody"}}) as graph:
        yield graph
"""


@pytest.mark.parametrize("name", ["plain", "opened", "awaited", "bare"])
def test_a_factory_gets_the_config_of_each_run_and_is_open_only_during_it(name):
    with around("langgraph", code=f"{FACTORIES}graph = {name}").run() as run:
        for user in ("ada", "bob"):
            run.send("graph", {"payload": {}, "thread": user, "configurable": {"user": user}})
            answer_one(run, "hi")
            said = ["hi", "nobody" if name == "bare" else user, int(name != "plain")]
            assert run.values("out")[-1] == {"said": said}
        assert run.history("ada")


def test_a_thread_catches_up_on_the_turns_that_another_branch_answered(server):
    server.script("OK", "C", "D")
    texts = ["a", "OK", "b", "OK", "c", "C", "d"]
    turns = [{"role": ("user", "assistant")[n % 2], "content": t} for n, t in enumerate(texts)]
    with talking(server, "create_agent(model, [])") as run:
        for at in (0, 4, 6):
            say(run, texts[at], history=turns[:at])
            assert last_prompt(server) == texts[: at + 1]


def test_an_answer_that_broke_off_or_was_filtered_fails_as_in_an_agent(server):
    server.script(Say("It is 12", finish=None), Say("It is", finish="content_filter"), "C")
    with talking(server, "create_agent(model, [])") as run:
        for reason in ("incomplete or malformed", "content filter stopped"):
            with pytest.raises(CallError, match=reason):
                say(run, "q")
        assert say(run, "q")["payload"] == "C"


def test_a_tool_does_not_run_with_arguments_that_were_cut_off(server):
    cut = Call("pay", '{"amount": 12')
    server.script([Call("pay"), cut], "A", cut, cut, cut)
    with talking(server, "create_agent(model, [pay])") as run:
        assert say(run, "a")["payload"] == "A"
        assert last_prompt(server).count("paid") == 1
        with pytest.raises(CallError, match="incomplete arguments"):
            say(run, "b", session="t")
        assert "paid" not in last_prompt(server)


def test_a_streamed_refusal_keeps_its_explanation():
    from langchain_core.messages import AIMessageChunk
    from langchain_openai.chat_models import base

    with patches.openai_stream_refusal():
        first, second = (
            base._convert_delta_to_message_chunk({"refusal": text}, AIMessageChunk)
            for text in ("I cannot", " help")
        )
    with pytest.raises(ModelError, match='"I cannot help"'):
        check_ending(ModelSettings("other", ""), first + second, ["stop"])


THREADED = """
from concurrent.futures import ThreadPoolExecutor
from threading import Thread

pool = ThreadPoolExecutor(1)  # its thread serves every run

def ask(state):
    thread = Thread(target=lambda: list(pool.map(model.invoke, ["a", "b"])))
    thread.start()
    thread.join()
    model.batch(["c"])
    return {"messages": [pool.submit(model.invoke, "d").result()]}

graph = StateGraph(MessagesState).add_node(ask).add_edge(START, "ask")
"""


def test_calls_in_plain_threads_and_pools_are_counted_once(server):
    server.script(*"ABCDEFGH")
    server.keeps_alive, start = False, threading.Thread.start
    with around("langgraph", code=AGENT.replace("URL", repr(server.url)) + THREADED).run() as run:
        for session in "st":
            usage = say(run, "q", session=session)["usage"]
            assert (usage["requests"], usage["is_estimate"]) == (4, False)
    assert threading.Thread.start is start


def test_a_budget_stops_a_call_in_a_pool_and_is_reported_once(server, caplog):
    server.script(*"ABCD")
    server.keeps_alive = False
    flow = around("langgraph", code=AGENT.replace("URL", repr(server.url)) + THREADED)
    flow.chat_model(url=server.url, model="test", budget_tokens=6)
    with flow.run() as run, pytest.raises(CallError, match="used 6 of 6"):
        say(run, "q")
    assert len(server.requests) == 3
    assert "UsageMeter" not in caplog.text


def drawn(server):
    flow = Flow()
    return flow, flow.chat_model(url=server.url, model="test"), flow.inject().langgraph()


@pytest.mark.parametrize("meeting", ["step", "chat", "join", "split"])
def test_a_drawn_graph_counts_each_branch_once_and_keeps_a_truncation(server, meeting):
    server.script("1\n2", Say("B", finish="length"), "C", "D")
    flow, model, start = drawn(server)
    first = start.chat(model=model)
    if meeting == "split":
        last = first.split().chat(model=model).join()
    else:
        fields = {"chat": {"model": model}, "join": {"mode": "custom", "count": 2}}
        last = flow.add("change" if meeting == "step" else meeting, **fields.get(meeting, {}))
        first.chat(model=model) >> last
        first.chat(model=model) >> last
    last.debug(id="out")
    with flow.run() as run:
        run.send(start.id, {"payload": "q"})
        assert run.wait(60)
    (result,) = run.messages("out")
    assert result["usage"]["requests"] == len(server.requests) == 3 + (meeting == "chat")
    assert result["truncated"] is True


def test_a_drawn_graph_counts_every_kind_of_model_step(server):
    server.script(Say("A", finish="length"), "B", '{"category": "x"}')
    server.keeps_alive = False
    flow, model, start = drawn(server)
    written = flow.add("langgraph", code=AGENT.replace("URL", repr(server.url)) + "graph = own()")
    start.chat(model=model) >> written
    written.classify(model=model, categories=["x", "y"]).debug()
    result = flow.call("q", timeout_s=120)
    assert (result["usage"]["requests"], result["truncated"]) == (3, True)


def test_a_drawn_graph_that_tests_truncated_sees_that_of_the_latest_answer(server):
    server.script(Say("A", finish="length"), "B")
    flow, model, start = drawn(server)
    chat = start.chat(model=model)
    rules = [{"t": "true"}, {"t": "else"}]
    switch = chat >> flow.add("switch", property="truncated", rules=rules)
    switch[0] >> chat
    switch[1].debug()
    result = flow.call("q", timeout_s=120)
    assert (result["payload"], result["usage"]["requests"]) == ("B", 2)
    assert "truncated" not in result


def test_a_tool_of_a_written_graph_gives_a_whole_table_and_no_memory_address(server):
    tools = """None
import pandas as pd

def order():
    "Finds."
    return pd.DataFrame([{f"column{n}": "x" * 70 for n in range(30)}])

def handle():
    "Opens."
    return object()

graph = create_agent(model, [order, handle])"""
    server.script([Call("order"), Call("handle")], "A")
    with talking(server, tools) as run:
        say(run, "a")
        assert any("a model cannot read" in log.text for log in run.logs())
    table, other = last_prompt(server)[-2:]
    assert json.loads(table) == [{f"column{n}": "x" * 70 for n in range(30)}]
    assert "no readable form" in other


def test_the_last_repeat_has_only_the_question_and_a_hopeless_one_costs_no_history(server):
    server.script(*"ABCD", TOO_LONG, TOO_LONG, TOO_LONG, "E", TOO_LONG, TOO_LONG, "F")
    with talking(server, "create_agent(model, [])") as run:
        for text in "abcd":
            say(run, text)
        with pytest.raises(CallError, match=r"Shorten the question.*context_length"):
            say(run, "x")
        assert (say(run, "e")["payload"], last_prompt(server)) == ("E", [*"aAbBcCdDe"])
        assert (say(run, "f")["payload"], last_prompt(server)) == ("F", ["f"])


# when a callback refuses a call, LangChain drops the coroutines of the others
@pytest.mark.filterwarnings("ignore:coroutine 'ahandle_event' was never awaited")
@pytest.mark.parametrize("is_heard", [True, False])
@pytest.mark.parametrize("kind", ["written", "chat"])
def test_a_stopped_request_counts_against_the_budget(server, kind, is_heard):
    asked, server.keeps_alive = threading.Event(), False
    step = Say("never ends", hold=server.stopped) if is_heard else Silence()
    server.script(lambda _: asked.set() or step)
    flow = ModelFlow(server.url, model={"budget_tokens": 100})
    if kind == "written":
        code = AGENT.replace("URL", repr(server.url)) + "graph = create_agent(model, [])"
        flow.remove("catch")
        flow.remove("node")
        flow.add("langgraph", id="node", code=code) >> flow["out"]
        flow.add("catch") >> flow["out"]
    with flow.run() as run:
        pieces = flow.follow("x" * 400, session="s")
        assert asked.wait(PATIENCE_S)
        if is_heard:
            pieces_up_to(pieces, "text")
        assert run.cancel("asked: " + "x" * 400)
        flow.settled()
        flow.follow("again", session="t")
        assert "budget is exhausted" in flow.settled()[-1]["error"]["message"]
    gc.collect()
    assert len(server.requests) == 1


def test_the_tool_calls_of_each_question_are_streamed_once(server):
    server.script(Call("pay"), "A", "B")
    server.keeps_alive, flow = False, ModelFlow(server.url)
    flow.remove("catch")
    flow.remove("node")
    code = AGENT.replace("URL", repr(server.url)) + "graph = create_agent(model, [pay])"
    flow.add("langgraph", id="node", code=code) >> flow["out"]
    with flow.run():
        for text, expected in (("a", [("pay", None), ("pay", "paid")]), ("b", [])):
            pieces = pieces_up_to(flow.follow(text, session="s"), "end")
            calls = [value for kind, value in pieces if kind == "tool"]
            assert [(call["name"], call.get("result")) for call in calls] == expected


def test_text_from_before_a_tools_result_is_the_last_resort(server):
    checking = [Say("Let me check."), Call("pay")]
    server.script(checking, "", "Paid", checking, "", "", "")
    with talking(server, "create_agent(model, [pay])") as run:
        assert say(run, "a")["payload"] == "Paid"
        assert say(run, "b")["payload"] == "Let me check."
        assert str(run.logs()).count("may not answer the question") == 1


@pytest.mark.parametrize(
    ("result", "is_content"),
    [
        ([], False),
        (["a", "b"], False),
        ([{"type": "text", "text": "hello", "id": 7}], False),
        ([{"type": "file", "name": "a.pdf", "size": 3}], False),
        ([{"type": "text", "text": "hello"}], True),
    ],
    ids=str,
)
def test_a_tools_records_are_not_taken_for_content_blocks(server, result, is_content):
    server.script(Call("rows"), "Done")
    rows = f"__import__('langchain').tools.tool('rows', description='Rows.')(lambda: {result})"
    with talking(server, f"create_agent(model, [{rows}])") as run:
        say(run, "a")
    content = server.requests[-1]["messages"][-1]["content"]
    assert content == (result if is_content else json.dumps(result))


@pytest.mark.integration
def test_a_call_that_a_budget_refuses_leaves_no_python_warning(server, recwarn):
    server.keeps_alive = False
    code = (
        "from langchain.agents import create_agent\nfrom langchain_openai import ChatOpenAI\n"
        "from langchain_core.callbacks import BaseCallbackHandler\n"
        f"model = ChatOpenAI(base_url={server.url!r}, api_key='x',"
        " callbacks=[BaseCallbackHandler()])\ngraph = create_agent(model)"
    )
    flow = ModelFlow(server.url, model={"budget_tokens": 1})
    flow.add("langgraph", id="graph", code=code) >> flow["out"]
    flow["catch"].set(scope=["graph"])
    with flow.run() as run:
        flow.ask("Hi")
        run.send("graph", {"payload": "Hi"})
        assert "budget is exhausted" in flow.settled()[-1]["error"]["message"]
    gc.collect()
    assert not [each for each in recwarn if "never awaited" in str(each.message)]
