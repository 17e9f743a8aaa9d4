"""A recorded chat as a test case of its flow."""

from pathlib import Path

import pytest
from model_server import Call

from vgd_kernel.cli.main import main
from vgd_kernel.model.errors import FlowError

pytestmark = pytest.mark.exhaustive


@pytest.fixture
def chat(flow, model, server):
    """A conversation of two turns, with code before and behind the model."""
    before = flow.add("python", name="before", code='msg["payload"] += "?"\nreturn msg')
    behind = flow.add("python", name="behind", code='msg["payload"] += "!"\nreturn msg')
    flow.add("chat in") >> before >> flow.add("chat", model=model) >> behind >> flow.add("chat out")
    server.script("One", "Two")
    made = flow.chat()
    made.ask("first"), made.ask("second")
    return made


def failures(flow):
    return [line for result in flow.test() for line in result.failures]


def test_vgd_test_plays_a_recorded_chat_without_the_model(flow, chat, server, capsys):
    chat.add_case("it counts")
    assert main(["test", str(flow.save())]) == 0
    assert "✓ it counts" in capsys.readouterr().out
    assert len(server.requests) == 2
    assert len(chat.conversations()) == 1


@pytest.mark.parametrize(("node", "place"), [("before", "chat"), ("behind", "chat-out")])
def test_it_notices_a_change_on_either_side_of_the_model(flow, chat, node, place):
    chat.add_case("it counts")
    flow.update(node, {"code": "return msg"})
    assert [line.partition(":")[0] for line in failures(flow)] == [f'node "{place}"'] * 2


def test_a_live_case_asks_the_model_again(flow, chat, server):
    chat.add_case("it counts", live=True)
    server.script("One", "Two", "One", "Three")
    assert failures(flow) == []
    assert server.requests[3]["messages"] == server.requests[1]["messages"]
    assert "Two!" in failures(flow)[0]


def test_what_a_person_answered_is_played_again(flow):
    person = flow.add("ask a person", options=[], output="who.name")
    greet = flow.add("template", template="Hello {{who.name}}")
    flow.add("chat in") >> person >> greet >> flow.add("chat out")
    chat = flow.chat()
    chat.ask("Hi")
    with pytest.raises(FlowError, match="no completed response"):
        chat.add_case("it greets")
    assert chat.reply("Ada").answer == "Hello Ada"
    assert chat.add_case("it greets").stub == {person.id: ({"who": {"name": "Ada"}},)}
    assert failures(flow) == []


def test_an_agent_that_asked_for_approval_can_only_be_replayed(flow, agent, server):
    server.script(Call("book", city="Oslo"), "Done.")
    chat = flow.chat()
    chat.ask("Book Oslo"), chat.reply("yes")
    with pytest.raises(FlowError, match="not available in a test"):
        chat.add_case("it books", live=True)
    assert list(chat.add_case("it books").stub) == [agent.id]
    assert failures(flow) == []


@pytest.mark.integration
def test_a_chat_over_documents_cites_them_and_notices_other_passages(flow, model, server):
    Path("house.md").write_text("# Canteen\nLunch is at noon.\n# Parking\nCars go to level 2.")
    load = flow.add("load", path="house.md")
    flow.add("inject") >> load >> flow.add("chunk") >> flow.add("vector store") >> flow.add("debug")
    flow.add("retrieve") >> flow.add("answer", model=model)
    flow.call()
    server.script("At noon [1].")
    chat = flow.chat()
    (source,) = chat.ask("When is lunch?").sources
    assert (source["number"], "Canteen" in source["title"]) == (1, True)
    assert "score" not in str(chat.add_case("it knows lunch").expect)
    assert failures(flow) == []
    flow.update("retrieve", {"count": 1})
    assert 'node "answer"' in failures(flow)[0]


GRAPH = """
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import interrupt
graph = StateGraph(MessagesState)
graph.add_node("greet", lambda state: {"messages": [("ai", "Hello " + interrupt("Name?"))]})
graph.add_edge(START, "greet")
"""


def test_a_graph_that_interrupts_is_one_step_of_the_case(flow):
    flow.add("langgraph", source="code", code=GRAPH)
    chat = flow.chat("langgraph")
    assert chat.ask("Hi").questions[0]["text"] == "Name?"
    assert chat.reply("Ada").answer == "Hello Ada"
    chat.add_case("it greets")
    assert failures(flow) == []
