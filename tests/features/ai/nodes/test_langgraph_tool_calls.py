"""Several tools of one ``ToolNode`` that each ask for approval."""

import pytest
from patience import PATIENCE_S

from vgd_kernel import Flow

pytestmark = pytest.mark.integration

GRAPH = """
import asyncio
from pathlib import Path
from langchain_core.messages import AIMessage, ToolMessage
from langchain_core.runnables import RunnableLambda
from langchain_core.tools import tool
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.prebuilt import ToolNode, ToolRuntime
from langgraph.types import Command, interrupt

def act(name):
    text = f"{name}: {interrupt(name)}"
    with open(LEDGER, "a") as file:
        file.write(text + "\\n")
    return text

has_asked = asyncio.Event()

@tool
async def refund() -> str:
    "Asks first, but last when it is resumed."
    if has_asked.is_set():
        await asyncio.sleep(0.05)
    has_asked.set()
    return act("refund")

@tool
async def close(runtime: ToolRuntime) -> Command:
    "Returns an update of the state."
    assert runtime.config["configurable"]["tenant"] == len(runtime.state["messages"]) == 2
    result = ToolMessage(act("close"), tool_call_id=runtime.tool_call_id)
    return Command(update={"messages": [result]})

def model(state):
    calls = [{"id": name, "name": name, "args": {}} for name in ("refund", "close")]
    return {"messages": [AIMessage("", tool_calls=calls)]}

def summary(state):
    results = sorted(each.content for each in state["messages"] if each.type == "tool")
    return {"messages": [("ai", "; ".join(results))]}

def build(tools):
    graph = StateGraph(MessagesState).add_sequence([model, ("tools", tools), summary])
    return graph.add_edge(START, "model")

tools = ToolNode([refund, close])
"""
PLAIN = """
@tool("refund")
def slow() -> str:
    "Takes longer when it is resumed."
    if has_asked.is_set():
        __import__("time").sleep(0.05)
    has_asked.set()
    return act("refund")

@tool("close")
def quick() -> str:
    "Asks at once."
    return act("close")
"""
BOTH = "close: no; refund: yes"


def support(ledger, code):
    flow = Flow()
    code = f"LEDGER = {str(ledger)!r}\n{GRAPH}\n{code}"
    graph = flow.add("langgraph", id="graph", code=code, configurable={"tenant": 2})
    flow.add("inject") >> graph >> flow.add("debug", id="out")
    return flow


def answer(run):
    """Approve the refund or refuse to close the account, whichever is asked first."""
    assert run.wait(PATIENCE_S)
    question = run.questions()[0]
    run.answer(question, "yes" if question["text"] == "refund" else "no")
    assert run.wait(PATIENCE_S)


@pytest.mark.parametrize(
    "code",
    [
        "graph = build(tools)",
        PLAIN + "graph = build(ToolNode([slow, quick]))",
        "graph = StateGraph(MessagesState).add_node('inner', build(tools).compile())\n"
        "graph.add_edge(START, 'inner')",
    ],
    ids=["async", "threads", "subgraph"],
)
def test_each_call_gets_its_own_answer_and_acts_once(tmp_path, code):
    flow = support(ledger := tmp_path / "ledger", code)
    with flow.run(state=tmp_path / "state.sqlite") as run:
        run.send("graph", "Please help.")
        answer(run)
        assert len(run.questions()) == 1
    with flow.run(state=tmp_path / "state.sqlite") as run:
        answer(run)
        assert (run.values("out"), list(run.questions())) == ([BOTH], [])
    assert sorted(ledger.read_text().splitlines()) == BOTH.split("; ")


@pytest.mark.exhaustive
def test_a_step_that_invokes_the_tools_itself_asks_in_order(tmp_path):
    code = PLAIN + "graph = build(lambda state: ToolNode([slow, quick]).invoke(state))"
    with support(tmp_path / "ledger", code).run() as run:
        run.send("graph", "Please help.")
        answer(run)
        answer(run)
        assert run.values("out") == [BOTH]


@pytest.mark.exhaustive
def test_a_fallback_still_gets_the_error_of_a_call(tmp_path):
    code = """
def act(name):
    raise KeyError(name)

fallback = RunnableLambda(lambda state: {"messages": [ToolMessage("failed", tool_call_id="1")]})
graph = build(tools.with_fallbacks([fallback]))
"""
    with support(tmp_path / "ledger", code).run() as run:
        assert run.call("Please help.", timeout_s=PATIENCE_S)["payload"] == "failed"


def test_parallel_calls_of_a_step_get_only_their_own_answers(tmp_path):
    code = """
from langgraph.types import RetryPolicy

names, faults = ["refund", "close", "notify"], [ConnectionError()]

async def ask(name):
    return f"{name}: {interrupt(name)}"

async def step(state):
    names.reverse()
    texts = await asyncio.gather(*map(ask, names))
    if faults:
        raise faults.pop()
    return {"messages": [("ai", "; ".join(sorted(texts)))]}

retry = RetryPolicy(initial_interval=0, jitter=False)
graph = StateGraph(MessagesState).add_node(step, retry_policy=retry).add_edge(START, "step")
"""
    with support(tmp_path / "ledger", code).run() as run:
        run.send("graph", "Please help.")
        for _ in range(3):
            answer(run)
        assert run.values("out") == ["close: no; notify: no; refund: yes"]


def test_a_question_that_has_changed_is_asked_again(tmp_path):
    code = """
names = ["close", "close", "refund"]
graph = build(lambda state: {"messages": [ToolMessage(act(names.pop()), tool_call_id="1")]})
"""
    with support(tmp_path / "ledger", code).run() as run:
        run.send("graph", "Please help.")
        answer(run)
        assert [each["text"] for each in run.questions()] == ["close"]
        answer(run)
        assert run.values("out") == ["close: no"]
