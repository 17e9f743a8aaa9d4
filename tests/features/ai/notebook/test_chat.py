"""`flow.chat()` from code, with the chat in and chat out nodes behind it."""

import base64
import threading
from pathlib import Path

import pytest
from model_server import Call, Refuse, Say

from vgd_kernel.model.errors import CallError, FlowError, UnknownNodeError

pytestmark = pytest.mark.integration

PNG = base64.b64decode(
    "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8DwHwAFBQIAX8jx0gAAAABJRU5ErkJggg=="
)


def ask(flow, question, /, **args):
    return flow.live.ask("chat-in", question, **args)


def until(flow, turn, is_reached):
    while not is_reached(turn):
        turn = ask(flow, "watch", turn=turn["id"], after=turn["revision"], wait_s=5)
    return turn


def test_a_lone_chat_node_is_wired_up_and_remembers_its_conversation(flow, model, server):
    flow.add("chat", model=model)
    server.script("Hello Ada", "Ada", "Who?")
    chat = flow.chat()
    reply = chat.ask("I am Ada")
    assert (reply.answer, reply.usage["output_tokens"]) == ("Hello Ada", 2)
    assert reply.usage["cost"] == pytest.approx(reply.usage["input_tokens"] / 1000 + 0.004)
    chat.ask("My name?")
    assert repr(chat) == "> I am Ada\nHello Ada\n\n> My name?\nAda"
    chat.new()
    chat.ask("My name?")
    assert [len(request["messages"]) for request in server.requests] == [1, 3, 1]
    assert list(chat.conversations()["title"]) == ["My name?", "I am Ada"]
    assert flow.check() == ()
    size = len(flow)
    flow.chat(), flow.chat("chat")
    assert len(flow) == size


def test_a_running_flow_gets_its_chat_in_front_of_the_prompt(flow, model):
    flow.add("prompt") >> flow.add("chat", model=model)
    run = flow.run()
    assert "Hi" in flow.chat().ask("Hi").answer
    assert flow.entry("chat-in")["wires"] == [["prompt"]]
    assert flow.live is run


def test_without_chat_out_the_answer_of_the_model_is_the_reply(flow, model):
    flow.add("chat in") >> flow.add("chat", model=model)
    assert flow.chat().ask("one two").answer == "one two"


def test_own_nodes_need_a_chat_out(flow):
    flow.add("chat in") >> flow.add("debug")
    with pytest.raises(FlowError, match="no chat out node"):
        flow.chat()


def test_a_flow_that_cannot_chat_says_what_to_add(flow, model):
    with pytest.raises(UnknownNodeError, match=r"Add a model with flow.chat_node\("):
        flow.chat()
    flow.add("chat", name="a", model=model), flow.add("chat", name="b", model=model)
    with pytest.raises(UnknownNodeError, match=r"Specify which one to use: flow.chat\('a'\)"):
        flow.chat()
    flow.add("chat in")
    with pytest.raises(FlowError, match="is not connected"):
        flow.chat()


@pytest.mark.parametrize("on_the_wire", [False, True])
def test_an_answer_is_seen_while_it_is_written_and_can_be_stopped(flow, model, server, on_the_wire):
    flow.add("chat", model=model, stream=on_the_wire)
    hold = threading.Event()
    server.script(Say("First and more", hold=hold), "Next one")
    chat = flow.chat()
    turn = until(flow, ask(flow, "say", text="Go"), lambda turn: turn["answer"])
    assert (turn["state"], turn["answer"].strip()) == ("working", "First")
    chat.conversation = turn["conversation"]
    with pytest.raises(FlowError, match="still being generated"):
        chat.ask("Another")
    assert ask(flow, "stop", turn=turn["id"])["state"] == "stopped"
    assert chat.ask("Another").answer == "Next one"  # the session's turn was given up
    hold.set()
    assert [(turn.state, turn.answer.strip()) for turn in chat.turns()] == [
        ("stopped", "First"),
        ("done", "Next one"),
    ]


def test_an_answer_that_is_filtered_is_not_shown_before(flow, model):
    start, gate = flow.add("chat in", stream=False), flow.add("ask a person", show="")
    start >> flow.add("chat", model=model) >> gate >> flow.add("chat out")
    waiting = flow.chat().ask("secret")
    assert (waiting.state, waiting.answer) == ("waiting", "")


def test_errors_of_models_and_of_other_nodes_end_the_turn(flow, model, server):
    check = flow.add("python", name="check", code='assert msg["payload"] != "bad"\nreturn msg')
    flow.add("chat in") >> check >> flow.add("chat", model=model) >> flow.add("chat out")
    server.script(Refuse(401))
    chat = flow.chat()
    with pytest.raises(CallError, match=r'node "check" \(python\): AssertionError'):
        chat.ask("bad")
    with pytest.raises(CallError, match="key"):
        chat.ask("good")
    assert chat.ask("good").answer == "good"


def test_a_catch_node_may_lead_to_chat_out(flow, between):
    between('raise ValueError("no luck")')
    flow.add("catch") >> flow["chat-out"]
    with pytest.raises(CallError, match="no luck"):
        flow.chat().ask("Hi")


def test_a_message_that_is_dropped_ends_in_a_time_out(between):
    with pytest.raises(CallError, match="the message reaches a chat out"):
        between("return None", timeout_s=0.05).ask("Hi")


def test_a_new_message_with_data_and_sources_is_shown(between):
    source = '{"citation": "a.pdf, p. 3", "text": "T", "metadata": {"source": "javascript:x"}}'
    reply = between(f'msg = {{"payload": {{"a": 1}}, "sources": [{source}]}}').ask("Hi")
    assert reply.answer == '```json\n{\n  "a": 1\n}\n```'
    assert reply.sources == [{"number": 1, "title": "a.pdf, p. 3", "text": "T", "url": ""}]


def test_history_and_the_mark_of_retrieved_text_follow_a_conversation(between):
    chat = between(
        'msg["payload"] = str([len(msg["history"]), msg.get("untrusted")])\nmsg["sources"] = ["a"]'
    )
    assert [chat.ask("a").answer, chat.ask("b").answer] == ["[0, None]", "[2, True]"]


def test_a_tool_is_approved_in_the_chat_also_after_a_restart(flow, agent, server):
    server.script(Call("book", city="Oslo"), "Done.")
    chat = flow.chat()
    flow.run(state="state")
    waiting = chat.ask("Book Oslo")
    assert waiting.state == "waiting"
    assert "Oslo" in waiting.questions[0]["details"]
    flow.run(state="state")
    with pytest.raises(FlowError, match="expected one of 'yes', 'no'"):
        chat.reply("perhaps")
    reply = chat.reply("Yes")
    assert reply.answer == "Done."
    assert [(call["name"], call["result"]) for call in reply.tools] == [("book", "booked")]
    assert reply.questions[0]["answer"] == "yes"
    assert reply.usage["input_tokens"] > waiting.usage["input_tokens"] * 2 > 0


def test_stop_withdraws_an_approval(flow, agent, server):
    server.script(Call("book", city="Oslo"))
    waiting = flow.chat().ask("Book Oslo")
    ask(flow, "stop", turn=waiting.id)
    assert flow.live.wait()
    assert list(flow.live.questions()) == []


def test_a_question_may_be_answered_outside_of_the_chat(flow):
    flow.add("chat in") >> flow.add("ask a person") >> flow.add("chat out")
    chat = flow.chat()
    waiting = chat.ask("Hi")
    flow.live.answer(waiting.questions[0]["id"], "yes")
    assert flow.live.wait()
    (turn,) = chat.turns()
    assert (turn.state, turn.questions[0]["answer"]) == ("done", "(outside this chat)")


def test_conversations_and_thumbs_outlive_the_run(flow, between):
    chat = between('if msg["payload"] == "lost": return None')
    assert list(Path().iterdir()) == []
    chat.ask("good")
    chat.rate(1)
    chat.ask("bad")
    chat.rate(-1)
    ask(flow, "say", text="lost", conversation=chat.conversation)
    flow.run()
    assert [turn.state for turn in chat.turns()] == ["done", "done", "failed"]
    assert chat.ratings()[["text", "rating"]].to_numpy().tolist() == [["good", 1], ["bad", -1]]
    ask(flow, "delete", conversation=chat.conversation)
    assert chat.ratings().empty
    assert b"good" not in Path("help-desk.chats.sqlite").read_bytes()


def test_the_model_knows_an_earlier_conversation_after_a_restart(flow, model, server):
    flow.add("chat", model=model)
    chat = flow.chat()
    chat.ask("I am Ada")
    flow.run()
    chat.ask("My name?")
    sent = [turn["content"] for turn in server.requests[-1]["messages"]]
    assert sent == ["I am Ada", "I am Ada", "My name?"]


def test_a_damaged_file_is_named_and_left_alone(between):
    Path("own.db").write_text("no database, but somebody's text")
    with pytest.raises(FlowError, match=r"own\.db: file is not a database"):
        between(file="own.db").ask("Hi")
    assert Path("own.db").read_text() == "no database, but somebody's text"


def test_an_image_reaches_the_model_and_is_kept(flow, model, server):
    flow.add("chat", model=model)
    Path("dot.PNG").write_bytes(PNG)
    reply = flow.chat().ask("What is it?", image="dot.PNG")
    url = f"data:image/png;base64,{base64.b64encode(PNG).decode()}"
    assert url in str(server.requests[0]["messages"])
    assert ask(flow, "image", turn=reply.id) == url


def test_bad_messages_are_refused_with_their_cause(flow, between):
    between(most_characters=5)
    for args, cause in [
        ({"text": " "}, "empty"),
        ({"text": "abcdef"}, "has 6 characters; the limit is 5"),
        ({"text": 5}, "text is 5; expected a str"),
        ({"text": "a", "conversation": "made up"}, "conversation was not found"),
        ({"text": "a", "image": "http://localhost/a.png"}, "Use a PNG"),
        ({"text": "a", "image": "data:image/png;base64,PHN2Zz4="}, "Use a PNG"),
        ({"text": "a", "image": "data:image/png;base64," + "A" * 6_000_000}, "4.5 MB"),
    ]:
        with pytest.raises(FlowError, match=cause):
            ask(flow, "say", **args)
    assert flow.chat().ask("a\ud83d").answer == "A\ufffd"


def test_an_estimated_usage_is_marked(flow, model, server):
    flow.add("chat", model=model)
    server.script("Counted", Say("Guessed", has_usage=False))
    chat = flow.chat()
    assert [chat.ask(text).usage.get("is_estimate") for text in "ab"] == [None, True]


def report(msg):
    import pandas as pd

    tables = {"counts": pd.Series({"open": 2}), "long": {"all": pd.DataFrame({"i": range(500)})}}
    return {**msg, "payload": tables.get(msg["payload"])}


def test_an_answer_keeps_row_labels_and_says_what_is_missing(flow):
    flow.chat_in().python(report).chat_out()
    chat = flow.chat()
    assert '"open"' in chat.ask("counts").answer
    assert chat.ask("long").answer.endswith("Only the first 200 of 500 rows are shown.")
    with pytest.raises(CallError, match="empty answer"):
        chat.ask("nothing")
    assert sum("empty answer" in log.text for log in flow.live.logs()) == 1


def test_the_models_of_a_drawn_graph_and_its_tools_are_counted_once(flow, model, server):
    tool = flow.add("tool", name="ask", parameters=[{"name": "message"}])
    tool.change(payload="Total?").chat(model=model).link_out(mode="return")
    graph, agent = flow.add("langgraph"), flow.add("agent", model=model, tools=[tool.id])
    second = flow.add("chat", model=model)
    flow.add("chat in") >> graph >> agent >> second
    flow.group(graph, agent, second)
    second.chat(model=model).chat_out()
    server.script([Say("Wait"), Call("ask", message="?")], "a", Say("b", finish="length"), "c", "d")
    reply = flow.chat().ask("Go")
    assert (reply.answer, reply.is_truncated) == ("d", True)
    assert reply.usage["output_tokens"] == 6


def test_a_cut_answer_on_a_side_branch_does_not_mark_the_answer(flow, model, server):
    start = flow.add("chat in")
    start.chat(model=model).debug()
    start >> flow.add("ask a person") >> flow.add("chat out")
    server.script(Say("half", finish="length"))
    chat = flow.chat()
    chat.ask("Hi")
    assert flow.live.wait()
    reply = chat.reply("yes")
    assert (reply.state, reply.is_truncated, reply.usage["output_tokens"]) == ("done", False, 1)
