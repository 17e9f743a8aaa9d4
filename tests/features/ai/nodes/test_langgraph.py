"""Drawn graphs: ordinary nodes as steps, branches, loops, questions, retries, steps back."""

from __future__ import annotations

import shutil

import pandas as pd
import pytest
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.types import Command
from model_server import Call, ModelServer

from vgd_kernel import Flow
from vgd_kernel.features.ai.graph_model import find_graphs
from vgd_kernel.features.deployments.partitions import cut
from vgd_kernel.model.document.expand import expand
from vgd_kernel.model.errors import CallError, FlowError
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = pytest.mark.integration


class Drawing(Flow):
    """A flow with a ``graph`` node and, outside of its group, ``out``."""

    def __init__(self, **fields):
        super().__init__()
        self.start = self.add("inject", id="in") >> self.add("langgraph", id="graph", **fields)
        self.out = self.add("debug", id="out")

    def step(self, id, code=""):
        """A node that notes its id in ``msg.trail``, and counts its calls."""
        note = f"msg['trail'] = [*msg.get('trail', []), {id!r}]"
        count = f"flow.set({id!r}, (flow.get({id!r}) or 0) + 1)"
        return self.add("python", id=id, code=f"{count}\n{note}\n{code}\nreturn msg")

    def switch(self, id, value, property="payload", t="eq", vt="str"):
        rules = [{"t": t, "v": value, "vt": vt}, {"t": "else"}]
        return self.add("switch", id=id, property=property, rules=rules, checkall="false")

    def framed(self):
        steps = [e["id"] for e in self if "wires" in e and e["id"] not in ("in", "out")]
        self.group(*steps)
        return self


def results(run):
    assert run.wait(60)
    return list(run.messages("out"))


def calls(run):
    return run.snapshot()["contexts"]["memory"]["tab"]


def review(**fields):
    """Drafts until a person says yes."""
    flow = Drawing(**fields)
    draft = flow.start >> flow.step("draft", "msg['payload'] += 1")
    ask = draft >> flow.add("ask a person", id="ask", question="Is {{payload}} good?")
    good = ask >> flow.switch("good", "yes", "answer")
    good[0] >> flow.step("publish") >> flow.out
    good[1] >> draft
    return flow.framed()


def counting(**fields):
    flow = Drawing(**fields)
    add = flow.start >> flow.step("add", "msg['payload'] += 1")
    enough = add >> flow.switch("enough", "5", t="gte", vt="num")
    enough[0] >> flow.out
    enough[1] >> add
    return flow.framed()


def test_a_loop_ends_by_its_switch_and_threads_keep_apart():
    flow = counting()
    assert flow.check() == ()
    with flow.run() as run:
        answers = run.map([{"payload": number} for number in range(5)])
        assert [len(msg["trail"]) for msg in answers] == [5, 4, 3, 2, 1]
        assert run.counters()["add"].received == 15
        assert run.wait(60)
        assert len(run.history(run.threads()[0]["thread"])) == 1  # written at the end only


def test_a_loop_fails_at_its_limit():
    with counting(most_steps=4).run() as run:
        assert run.call(3)["payload"] == 5
        with pytest.raises(CallError, match="did not finish within 4 steps"):
            run.call(2)


def test_branches_of_any_length_meet_once_with_the_changes_of_all():
    flow = Drawing()
    fork = flow.start >> flow.step("fork", "msg['payload'] = {'base': 0}")
    inner, outer = flow.step("inner"), flow.step("outer")
    fork >> flow.step("a", "msg['payload']['a'] = 1") >> outer
    second = fork >> flow.step("second", "del msg['topic']")
    second >> flow.step("b", "msg['payload']['b'] = 2") >> inner
    second >> flow.step("c") >> flow.step("d", "msg['payload']['base'] = 3") >> inner
    inner >> outer >> flow.out
    with flow.framed().run() as run:
        run.send("graph", {"topic": "gone", "table": pd.DataFrame({"x": [1.0, None]})})
        (msg,) = results(run)
    assert msg["payload"] == {"base": 3, "a": 1, "b": 2}
    assert sorted(msg["trail"]) == ["a", "b", "c", "d", "fork", "inner", "outer", "second"]
    assert "topic" not in msg
    assert msg["branches"]["a"] == {"base": 0, "a": 1}


@pytest.mark.starts("sh")
def test_ordinary_nodes_are_steps():
    flow = Drawing()
    fresh = "import asyncio\nawait asyncio.sleep(0)\nnode.send({'payload': msg['payload']})"
    (
        flow.start
        >> flow.add("python", code=fresh)
        >> flow.add("json")
        >> flow.add("split")
        >> flow.switch("all", "0", t="gte", vt="num")
        >> flow.add("function", func="msg.payload = await msg.payload * 2; return msg;")
        >> flow.add("join", mode="auto")
        >> flow.add("delay", timeout="1", timeoutUnits="milliseconds")
        >> flow.add(
            "change", rules=[{"t": "set", "p": "payload", "to": "$sum(payload)", "tot": "jsonata"}]
        )
        >> flow.add("rbe")
        >> flow.add("template", template="{{payload}}")
        >> flow.add("exec", command="echo", addpay="payload")
        >> flow.out
    )
    with flow.framed().run() as run:
        for numbers in ([1, 2, 3], list(range(1000)), [10]):
            run.send("graph", str(numbers))
        assert sorted(msg["payload"] for msg in results(run)) == ["12\n", "20\n", "999000\n"]
        assert run.logs() == []


def test_a_subflow_is_a_graph_for_each_instance():
    ends = {"in": [{"wires": [{"id": "g"}]}], "out": [{"wires": [{"id": "ask", "port": 0}]}]}
    flow = Flow(
        entries=[
            {"id": "tab", "type": "tab"},
            {"id": "sub", "type": "subflow", **ends},
            {"id": "g", "type": "langgraph", "z": "sub", "wires": [["ask"]]},
            {"id": "ask", "type": "ask a person", "z": "sub", "wires": [[]]},
            {"id": "one", "type": "subflow:sub", "z": "tab", "wires": [["two"]]},
            {"id": "two", "type": "subflow:sub", "z": "tab", "wires": [["out"]]},
            {"id": "out", "type": "debug", "z": "tab", "wires": []},
        ]
    )
    with flow.run() as run:
        run.send("one", {"thread": "t"})
        for graph in ("one-g", "two-g"):
            (question,) = run.questions(count=1, timeout_s=60)
            assert question["graph"] == graph
            run.answer(question, "yes")
        assert len(results(run)) == 1
        with pytest.raises(FlowError, match="Thread 't' was found in 2 graphs"):
            run.history("t")


def test_a_question_holds_its_thread_through_a_crash(tmp_path):
    (tmp_path / "live").mkdir()
    with review().run(state=tmp_path / "live") as run:
        run.send("graph", {"payload": 0, "thread": "t", "table": pd.DataFrame({"x": [1]})})
        run.answer(run.questions(count=1, timeout_s=60)[0], "no")
        assert results(run) == []
        (question,) = run.questions()
        assert (question["text"], question["node"], question["thread"]) == (
            "Is 2 good?",
            "ask",
            "t",
        )
        with pytest.raises(CallError, match="is waiting for an answer"):
            run.call({"thread": "t"})
        shutil.copytree(tmp_path / "live", tmp_path / "killed")
    with review().run(state=tmp_path / "killed") as run:
        run.answer(question, "yes")
        (msg,) = results(run)
        assert msg["trail"] == ["draft", "draft", "publish"]
        assert msg["table"].equals(pd.DataFrame({"x": [1]}))
        assert run.counters()["draft"].received == 0


def test_a_thread_goes_on_from_any_checkpoint():
    with review().run() as run:
        run.send("graph", {"payload": 0, "thread": "t"})
        run.answer(run.questions(count=1, timeout_s=60)[0], "yes")
        assert len(results(run)) == 1
        history = run.history("t")
        order = [["draft"], ["ask"], ["ask"], ["good"], ["publish"], []]
        assert [row["next"] for row in history] == order
        assert run.thread_state("t", history[0]["checkpoint"])["payload"] == 0
        run.go_on("t", history[2])
        assert len(results(run)) == 1
        (left,) = run.questions()
        run.go_on("t", history[2])
        assert run.wait(60)
        (question,) = run.questions()
        assert question["id"] != left["id"]
        run.answer(question, "no")
        run.answer(run.questions(count=1, timeout_s=60)[0], "yes")
        assert [msg["payload"] for msg in results(run)] == [1, 2]
        assert [row["is_current"] for row in run.history("t")[:6]] == [True] * 3 + [False] * 3
        with pytest.raises(FlowError, match="has no next step"):
            run.go_on("t", "no such")


@pytest.mark.parametrize("durability", ["exit", "step"])
def test_a_mended_step_is_retried_and_the_others_are_not(durability):
    flow = Drawing(durability=durability)
    first = flow.start >> flow.step("first")
    last = flow.step("last")
    first >> flow.step("good") >> last
    first >> flow.step("slow") >> flow.step("bad", "1 / 0") >> last >> flow.out
    with flow.framed().run() as run:
        with pytest.raises(CallError, match=r'\(bad\)": ZeroDivisionError'):
            run.call({"thread": "t"})
        assert results(run) == []
        (thread,) = run.threads()
        assert (thread["status"], thread["failed_node"]) == ("failed", "bad")
        flow["bad"].set(code="return msg")
        run.deploy(flow)
        run.retry("t")
        assert len(results(run)) == 1
        assert calls(run) == {"first": 1, "good": 1, "slow": 1, "bad": 1, "last": 1}
        with pytest.raises(FlowError, match=r"is done. Only failed threads"):
            run.retry("t")


def test_parallel_questions_are_answered_in_any_order():
    flow = Drawing()
    both = flow.step("both")
    for name in "ab":
        flow.start >> flow.add("ask a person", id=name, options=[], output=name) >> both
    both >> flow.out
    with flow.framed().run() as run:
        run.send("graph", {})
        for question in reversed(run.questions(count=2, timeout_s=60)):
            run.answer(question, {"by": question["node"]})
        (msg,) = results(run)
        assert (msg["a"], msg["b"], run.questions()) == ({"by": "a"}, {"by": "b"}, [])


def test_a_named_thread_remembers_and_outlasts_unnamed_ones():
    flow = Drawing(most_threads=3)
    flow.start >> flow.step("a") >> flow.out
    with flow.framed().run() as run:
        run.call({"session": "s", "socket": object()})
        run.map(range(20))
        assert run.call({"session": "s"})["trail"] == ["a", "a"]
        assert run.wait(60)
        assert len(run.threads()) == 3
        assert "object in a message cannot be checkpointed" in run.logs()[0].text
        run.forget("s")
        assert run.call({"session": "s"})["trail"] == ["a"]
        with pytest.raises(CallError, match="at most 200 characters"):
            run.call({"thread": "x" * 201})


def test_a_cancelled_thread_can_be_retried():
    flow = Drawing()
    wait = "import asyncio\nif flow.get('a') == 1: await asyncio.Event().wait()"
    flow.start >> flow.step("a", wait) >> flow.out
    with flow.framed().run() as run:
        arrivals = run.messages("a").follow()
        run.send("graph", {"_msgid": "m", "thread": "t"})
        next(arrivals)
        assert run.cancel("m")
        while run.threads()[0]["status"] == "running":
            pass
        run.deploy(flow, "full")
        assert results(run) == []
        assert run.threads()[0]["error"] == "cancelled"
        run.retry("t")
        assert len(results(run)) == 1


def test_a_wire_drawn_while_it_runs_is_an_edge_and_one_from_outside_a_finding():
    flow = Drawing()
    first = flow.start >> flow.step("a")
    second = flow.step("b")
    second >> flow.out
    with flow.framed().run() as run:
        run.send("graph", {})
        assert results(run) == []
        first >> second
        run.deploy(flow)
        assert run.call({})["trail"] == ["a", "b"]
    flow["in"] >> second
    assert [problem.seen for problem in flow.check()] == [
        'A wire leads directly to "python (b)", which is a step in the graph of "langgraph (graph)"'
    ]


def test_the_graph_goes_on_in_code():
    flow = review()
    graph = flow.to_langgraph(checkpointer=InMemorySaver())
    try:
        assert set(graph.builder.branches) == {"good"}
        assert ("good", "draft") in {(edge.source, edge.target) for edge in graph.get_graph().edges}
        config = {"configurable": {"thread_id": "1"}}
        state = graph.invoke({"msg": {"payload": 0}}, config)
        assert state["__interrupt__"][0].value["text"] == "Is 1 good?"
        graph.invoke(Command(resume="no"), config)
        assert graph.invoke(Command(resume="yes"), config)["msg"]["payload"] == 2
    finally:
        flow.stop()
    with pytest.raises(FlowError, match="no drawn graphs"):
        Flow().to_langgraph()


def test_giving_a_message_up_closes_its_question():
    with review().run() as run:
        run.send("graph", {"payload": 0, "thread": "t"})
        assert results(run) == []
        assert run.cancel(run.questions()[0]["msgid"])
        assert (run.questions(), run.threads()[0]["error"]) == ([], "cancelled")
        run.retry("t")
        assert run.questions(count=1, timeout_s=60)[0]["text"] == "Is 1 good?"


def test_the_approval_of_an_agent_interrupts_the_graph_and_its_model_is_not_asked_again(tmp_path):
    with ModelServer() as server:
        server.script(Call("order", part="seal"), "It is ordered")
        flow = Drawing()
        model = flow.add("chat model", url=server.url, model="test")
        agent = flow.start >> flow.add("agent", id="agent", model=model.id, tools=["order"])
        agent >> flow.step("after") >> flow.out
        flow.framed()
        tool = flow.add(
            "tool",
            id="order",
            name="order",
            description="Orders.",
            effect="asks",
            parameters=[{"name": "part", "type": "string"}],
        )
        tool >> flow.step("ordering") >> flow.add("link out", mode="return")
        with flow.run(state=tmp_path) as run:
            run.send("graph", {"payload": "Order a seal", "thread": "t"})
            assert run.wait(120)
            (question,) = run.questions()
            assert (question["details"]["args"], question["thread"]) == ({"part": "seal"}, "t")
        with flow.run(state=tmp_path) as run:
            run.answer(question, "yes")
            (msg,) = results(run)
            assert (msg["payload"], calls(run)) == ("It is ordered", {"ordering": 1, "after": 1})


def test_steps_are_placed_with_their_graph_and_results_cross_to_other_workers():
    flow = review()
    for id in ("draft", "out"):
        flow[id].set(vgd={"placement": {"labels": {"site": "other"}}})
    main, other = cut(flow.entries(), Placement()).partitions
    assert set(find_graphs(expand(main.entries))["graph"].edges) == {
        "graph", "draft", "ask", "good", "publish",
    }  # fmt: skip
    assert "out" in {entry["id"] for entry in other.entries}
