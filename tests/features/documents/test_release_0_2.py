"""Chat records, sessions and search scores that release 0.2 itself has produced."""

import json
import os
import subprocess
import sys

import pytest
from model_server import ModelServer
from releases import unpack

from vgd_kernel import Flow, VectorStore

pytestmark = pytest.mark.integration

SCRIPT = """
import json, sys
from vgd_kernel import Flow, VectorStore

flow = Flow("support")
flow.add("chat model", id="m", url=sys.argv[1], model="test")
bot = flow.add("chat", id="bot", model="m")
flow.add("chat in", file="chats.db") >> bot >> flow.add("chat out")
flow.add("inject", id="in") >> bot >> flow.add("debug", id="out")
flow.save("support.flow.json")
with flow.run(state="state") as run:
    run.call({"payload": "I am Ada", "session": "s"}, input="in", output="out")
    chat = flow.chat()
    chat.ask("I am Bob")
    chat.rate(1)
with VectorStore("v.db") as store:
    store.add(["The pump is red.", "Service the pump every year.", "Lunch is at noon.",
               "Cars go to level 2.", "Error E417 means no paper.", "The fan is quiet."])
    scores = [
        (question, mode, [each["score"] for each in store.search(question, mode=mode)])
        for question in ("When is the pump serviced?", "E417", "yearly pump service plan", "moon")
        for mode in ("words", "vectors", "hybrid")
    ]
with open("result.json", "w") as file:
    json.dump({"conversation": chat.conversation, "scores": scores}, file)
"""


@pytest.fixture(scope="module")
def old(tmp_path_factory):
    folder = tmp_path_factory.mktemp("old")
    env = {**os.environ, "PYTHONPATH": unpack("0.2.0", tmp_path_factory.mktemp("release"))}
    with ModelServer() as server:
        server.script("Hello, Ada.", "Hello, Bob.")
        subprocess.run([sys.executable, "-c", SCRIPT, server.url], cwd=folder, env=env, check=True)
        yield folder, server, json.loads((folder / "result.json").read_text())


def test_chat_records_and_sessions_open_and_continue(old, monkeypatch):
    folder, server, result = old
    monkeypatch.chdir(folder)
    flow = Flow.load("support.flow.json")
    with flow.run(state="state") as run:
        run.call({"payload": "Who am I?", "session": "s"}, input="in", output="out")
        chat = flow.chat()
        chat.conversation = result["conversation"]
        assert [turn.answer for turn in chat.turns()] == ["Hello, Bob."]
        assert list(chat.ratings()["rating"]) == [1]
        chat.ask("Who am I?")
    assert [[turn["content"] for turn in each["messages"]] for each in server.requests[-2:]] == [
        [f"I am {name}", f"Hello, {name}.", "Who am I?"] for name in ("Ada", "Bob")
    ]


def test_a_threshold_on_scores_passes_as_many_passages_as_before(old):
    folder, _, result = old
    with VectorStore(folder / "v.db") as store:
        for question, mode, expected in result["scores"]:
            scores = [each["score"] for each in store.search(question, mode=mode)]
            assert scores == pytest.approx(expected, abs=1e-4), (question, mode)
