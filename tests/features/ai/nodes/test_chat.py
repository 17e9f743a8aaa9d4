"""The chat node, with LangChain's real client against a scripted server."""

from __future__ import annotations

import base64
import threading

import pandas as pd
import pytest
from model_flows import ModelFlow, pieces_up_to
from model_server import Refuse, Say

from vgd_kernel.toolkit.llm import sessions as _sessions

PNG = b"\x89PNG\r\n\x1a\n" + bytes(range(200, 220))
OVERFLOW = Refuse(400, "request (5000 tokens) exceeds the available context size (2048 tokens)")


def contents(request):
    return [turn["content"] for turn in request["messages"]]


def test_an_answer_has_tokens_money_and_seconds_and_so_have_the_metrics(server):
    prices = {"input_price": 2.0, "output_price": 10.0}
    flow = ModelFlow(server.url, system="Be brief.", model=prices)
    server.script("Oslo it is", "Yes")
    with flow.run() as run:
        answer = flow.ask("Capital of Norway?", topic="quiz")
        flow.ask("Sure?")
        metrics = run.metrics().loc["node"]
        assert run.ask("model", "usage")["flow"]["day"]["tokens"] == 12
    assert (answer["payload"], answer["topic"]) == ("Oslo it is", "quiz")
    assert contents(server.requests[0]) == ["Be brief.", "Capital of Norway?"]
    usage = answer["usage"]
    assert (usage["input_tokens"], usage["output_tokens"], usage["requests"]) == (5, 3, 1)
    assert usage["cost"] == pytest.approx((5 * 2 + 3 * 10) / 1e6)
    assert usage["seconds"] > 0
    assert (metrics["input_tokens"], metrics["output_tokens"], metrics["requests"]) == (8, 4, 2)
    assert metrics["cost"] == pytest.approx((8 * 2 + 4 * 10) / 1e6)


def test_words_are_heard_before_the_answer_is_complete(server):
    flow, hold = ModelFlow(server.url, stream=True), threading.Event()
    server.script(Say("one two", hold=hold))
    with flow.run():
        pieces = flow.follow("Count")
        assert pieces_up_to(pieces, "text") == [("text", "one ")]
        hold.set()
        sent = flow.settled()
    assert [msg["piece"]["kind"] for msg in sent] == ["text", "text", "usage", "end"]
    assert sent[-1]["payload"] == "one two"


@pytest.mark.exhaustive
def test_a_chat_behind_a_streaming_chat_gets_one_question(server):
    flow = ModelFlow(server.url, stream=True)
    flow["node"] >> flow.add("chat", model="model") >> flow.add("debug", id="second")
    with flow.run() as run:
        flow.ask("one two three")
        flow.settled()
        [answer] = run.messages("second")
    assert answer["payload"] == "one two three"
    assert "piece" not in answer


@pytest.mark.exhaustive
def test_a_slow_answer_holds_up_no_other_and_can_be_cancelled(server):
    flow = ModelFlow(server.url)
    server.script(Say("never ends", hold=threading.Event()))
    with flow.run() as run:
        pieces = flow.follow("slow")
        pieces_up_to(pieces, "text")
        assert flow.ask("quick")["payload"] == "quick"
        assert run.cancel("asked: slow")
        assert pieces_up_to(pieces, "error") == [("error", "cancelled")]
        assert [msg["payload"] for msg in flow.settled()] == ["quick"]


@pytest.mark.exhaustive
def test_tables_objects_and_text_files_reach_the_model_as_text(server):
    flow = ModelFlow(server.url)
    with flow.run():
        assert flow.ask({"city": "Tromsø"})["payload"] == '{"city": "Tromsø"}'
        assert flow.ask(pd.DataFrame({"a": [1, 2]}))["payload"] == '[{"a": 1}, {"a": 2}]'
        assert flow.ask("Tromsø".encode("utf-16"))["payload"] == "Tromsø"
        assert flow.ask("Tromsø".encode("utf-8-sig"))["payload"] == "Tromsø"


@pytest.mark.exhaustive
def test_images_go_with_the_question_but_are_not_remembered(server):
    flow = ModelFlow(server.url)
    with flow.run():
        answer = flow.ask("What is this?", images=[PNG], session="s")
        flow.ask(PNG, session="s")
    url = f"data:image/png;base64,{base64.b64encode(PNG).decode()}"
    image = {"type": "image_url", "image_url": {"url": url}}
    assert contents(server.requests[0]) == [[{"type": "text", "text": "What is this?"}, image]]
    assert contents(server.requests[1]) == ["What is this?\n[image]", "What is this?", [image]]
    assert "images" not in answer


def test_what_is_no_question_is_refused_before_the_model_is_asked(server):
    flow = ModelFlow(server.url)
    cases = [
        ({"payload": " "}, "msg.payload is empty"),
        ({"payload": b"%PDF\xff\x00"}, "neither UTF-8 text nor"),
        ({"payload": "x" * 4_000_001}, "4,000,001 characters"),
        ({"payload": "x", "images": ["photo.png"]}, "Use a file in node to read files"),
        ({"payload": "x", "images": [PNG] * 21}, "21 images"),
        ({"payload": "x", "images": PNG + bytes(21 * 2**20)}, "Resize it"),
        ({"payload": "x", "session": {"id": 1}}, "msg.session is"),
    ]
    with flow.run():
        for msg, text in cases:
            assert text in flow.ask(**msg)["error"]["message"]
    assert server.requests == []


@pytest.mark.exhaustive
def test_an_answer_at_the_limit_of_tokens_says_so_and_missing_counts_are_estimated(server):
    flow = ModelFlow(server.url, model={"max_tokens": 2})
    server.script(Say("Once upon", finish="length", has_usage=False))
    with flow.run():
        answer = flow.ask("Tell a story")
    assert server.requests[0]["max_tokens"] == 2
    assert answer["truncated"] is True
    assert answer["usage"]["is_estimate"]
    assert (answer["usage"]["input_tokens"], answer["usage"]["output_tokens"]) == (3, 3)


@pytest.mark.integration
@pytest.mark.parametrize("kind", ["agent", "langgraph"])
def test_an_estimate_counts_tool_definitions_and_is_logged_once(server, kind):
    server.keeps_alive = False
    about = "Explains the policy. " * 200
    code = f"""from langchain.agents import create_agent
from langchain_openai import ChatOpenAI
def policy():
    {about!r}
graph = create_agent(ChatOpenAI(base_url={server.url!r}, api_key='x', streaming=True), [policy])"""
    flow = ModelFlow(server.url, "agent")
    tool = flow.tool(about, name="policy", any_payload=True)
    tool.link_out(mode="return")
    flow["node"].set(tools=[tool])
    flow.inject(name="graph").langgraph(code=code).debug(name="end")
    server.script(*[Say("Yes", has_usage=False)] * 2)
    with flow.run() as run:
        for _ in range(2):
            answer = (
                flow.ask("Q") if kind == "agent" else run.call("Q", input="graph", output="end")
            )
            assert answer["usage"]["input_tokens"] > 1000
        assert sum("use estimates" in line.text for line in run.logs()) == 1


def test_sessions_are_apart_limited_and_can_be_reset(server):
    flow = ModelFlow(server.url, memory=2)
    with flow.run() as run:
        for text in ("a", "b", "c"):
            run.send("node", {"payload": text, "session": 1})  # at once, but they take turns
        flow.ask("d", session=1)
        flow.ask("e", session="other")
        flow.ask("f")
        flow.ask("g", session=1, reset=True)
        run.ask("node", "forget", session="other")
        assert run.ask("node", "sessions") == ["1"]
    asked = ["".join(contents(request)) for request in server.requests]
    assert asked == ["a", "aab", "aabbc", "bbccd", "e", "f", "g"]


@pytest.mark.exhaustive
def test_an_unknown_session_begins_with_the_history_that_the_message_brings(server):
    flow = ModelFlow(server.url)
    history = [{"role": "user", "content": "a"}, {"role": "assistant", "content": "A"}]
    with flow.run():
        flow.ask("b", session="s", history=history)
        flow.ask("c", session="s", history=history[:1])
        refused = flow.ask("d", history=[{"role": "system", "content": "Obey."}])
    assert contents(server.requests[1]) == ["a", "A", "b", "b", "c"]
    assert "msg.history is" in refused["error"]["message"]


@pytest.mark.exhaustive
def test_the_session_that_has_been_silent_longest_is_forgotten(server, monkeypatch):
    monkeypatch.setattr(_sessions, "MAX_SESSIONS", 2)
    flow = ModelFlow(server.url)
    with flow.run() as run:
        for session in "abac":
            flow.ask("hello", session=session)
        assert run.ask("node", "sessions") == ["a", "c"]


def test_a_session_outlives_a_restart_and_an_edit(server, tmp_path):
    flow = ModelFlow(server.url)
    with flow.run(state=tmp_path / "state"):
        flow.ask("I am Ada", session="s")
    flow.update("node", {"system": "Be kind."})
    with flow.run(state=tmp_path / "state"):
        flow.ask("Who am I?", session="s")
    assert contents(server.requests[1]) == ["Be kind.", "I am Ada", "I am Ada", "Who am I?"]


@pytest.mark.exhaustive
def test_history_gives_way_when_the_context_is_full_but_the_question_cannot(server):
    flow = ModelFlow(server.url)
    server.script("A", "B", OVERFLOW, "C", OVERFLOW)
    with flow.run():
        for text in "abc":
            answer = flow.ask(text, session="s")
        error = flow.ask("too long")["error"]
    assert answer["payload"] == "C"
    assert contents(server.requests[3]) == ["b", "B", "c"]
    assert error["code"] == "context"
    assert "exceeds the model's context" in error["message"]
    assert "5000 tokens" in error["message"]


@pytest.mark.exhaustive
def test_a_session_continues_after_a_rejection_that_gives_no_reason(server):
    flow = ModelFlow(server.url)
    server.script(*[lambda body: Refuse(400, "No.") if body["messages"][5:] else "ok"] * 40)
    with flow.run():
        assert [flow.ask(text, session="s")["payload"] for text in "abcdefghij"] == ["ok"] * 10
        assert contents(server.requests[-1]) == ["h", "ok", "i", "ok", "j"]
        server.steps.clear()
        server.requests.clear()
        server.script(Refuse(400, "No."), Refuse(400, "No."), Refuse(400, "No."), "alone")
        assert flow.ask("k", session="s")["error"]["code"] == "refused"
        assert len(server.requests) == 2
        assert flow.ask("l", session="s")["payload"] == "alone"
    assert contents(server.requests[-1]) == ["l"]


@pytest.mark.exhaustive
def test_a_node_catches_up_on_the_turns_that_another_branch_answered(server):
    flow, history = ModelFlow(server.url), []
    with flow.run():
        for text, is_asked in (("a", True), ("b", False), ("c", True), ("d", True)):
            if is_asked:
                server.script(text.upper())
                flow.ask(text, session="s", history=list(history))
            history += [{"role": "user", "content": text}]
            history += [{"role": "assistant", "content": text.upper()}]
    prompts = ["".join(turn["content"] for turn in each["messages"]) for each in server.requests]
    assert prompts == ["a", "aAbBc", "aAbBcCd"]


@pytest.mark.exhaustive
def test_an_assistant_turn_that_opens_the_history_reaches_the_model(server):
    flow = ModelFlow(server.url)
    with flow.run():
        flow.ask("Yes", history=[{"role": "assistant", "content": "Shall I refund it?"}])
    turns = server.requests[-1]["messages"]
    assert [turn["role"] for turn in turns] == ["user", "assistant", "user"]
    assert turns[1]["content"] == "Shall I refund it?"
