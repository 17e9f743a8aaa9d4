"""Follow-up questions, and documents that are attached to a chat."""

import json
import sqlite3
from contextlib import closing
from email.message import EmailMessage
from pathlib import Path

import pytest
from model_server import ModelServer

from vgd_kernel import VectorStore
from vgd_kernel.features.ai.nodes import _chat_store
from vgd_kernel.model.errors import FlowError

pytestmark = pytest.mark.integration

FACTS = {
    "Heron pump": ("It is for salt water.", "It weighs 14 kg.", "The price is 900 euros."),
    "Finch fan": ("It is for cooling offices.", "It weighs 2 kg.", "The price is 40 euros."),
    "Canteen": ("Lunch is at noon.",),
    "Pumpe Reiher": ("Sie fördert Salzwasser.", "Sie wiegt 15 Kilo."),
    "Lüfter Fink": ("Er kühlt Büros.", "Er wiegt 3 Kilo."),
    "苍鹭水泵": ("用于输送海水。", "重量是十四公斤。"),
    "麻雀风扇": ("用于办公室降温。", "重量是两公斤。"),
}
HERON, FINCH = "What is the Heron pump for?", "What is the Finch fan for?"
WEIGHT = "How much does it weigh?"
CONVERSATIONS = {
    (HERON, WEIGHT): "14 kg",
    (FINCH, WEIGHT): "2 kg",
    (HERON, "What is the price?"): "900",
    (FINCH, "What is the price?"): "40",
    (HERON, "Why?", "Is it loud?", WEIGHT, "And its price?"): "900",
    (HERON, "Thanks a lot!", WEIGHT): "14 kg",
    (FINCH, "ok, thank you", WEIGHT): "2 kg",
    (HERON, "And the price?", WEIGHT): "14 kg",
    (FINCH, "And the price?", WEIGHT): "2 kg",
    (HERON, "What about lunch?"): "noon",
    (HERON, FINCH, WEIGHT): "2 kg",
    (FINCH, HERON, WEIGHT): "14 kg",
    (HERON, "How much does the Finch fan weigh?"): "2 kg",
    ("How much does the Heron pump weigh?", "And the Finch fan?"): "2 kg",
    (HERON, "When is lunch?"): "noon",
    (HERON, "Is it time for lunch?"): "noon",
    ("Wofür ist die Pumpe Reiher?", "Wie viel wiegt sie?"): "15 Kilo",
    ("Wofür ist der Lüfter Fink?", "Wie viel wiegt er?"): "3 Kilo",
    ("苍鹭水泵有什么用途？", "它的重量是多少？"): "十四",
    ("麻雀风扇有什么用途？", "重量是多少？"): "两公斤",
}


@pytest.fixture
def products(folder):
    with VectorStore("vectors.db") as store:
        store.add([
            {"text": text, "metadata": {"source": name, "heading": name}}
            for name, texts in FACTS.items() for text in texts
        ])  # fmt: skip


@pytest.fixture
def server():
    with ModelServer() as server:
        yield server


@pytest.fixture
def model(server):
    return "chat model", {"url": server.url, "model": "test"}


def history(*texts):
    return [{"role": ("user", "assistant")[n % 2], "content": text} for n, text in enumerate(texts)]


@pytest.mark.parametrize("mode", ["hybrid", "words"])
def test_a_question_is_searched_as_its_session_means_it(products, chain, mode):
    wrong = {}
    with chain(("retrieve", {"count": 1, "mode": mode})).run() as run:
        for session, (questions, expected) in enumerate(CONVERSATIONS.items()):
            for question in questions:
                msg = run.call({"payload": question, "session": session})
            if expected not in (text := msg["payload"][0]["text"]):
                wrong[questions] = text
        assert "search_query" not in run.call({"payload": WEIGHT, "session": 0, "reset": True})
        assert run.call({"payload": WEIGHT, "history": "something else"})["payload"]
    assert wrong == {}


@pytest.mark.parametrize("rerank", [(), (("rerank", {"count": 1}),)])
def test_the_model_sees_the_conversation_and_its_passage(products, chain, server, model, rerank):
    retrieve = "retrieve", {"count": 4 if rerank else 1}
    flow = chain(retrieve, *rerank, ("answer", {"model": "m"}), m=model)
    conversation = {"history": history(HERON, "Salt water [1]."), "system": "Be brief."}
    flow.call({"payload": WEIGHT, **conversation}, timeout_s=250)
    system, *earlier, last = server.requests[0]["messages"]
    assert system["content"].endswith("stand in them.\n\nBe brief.")
    assert earlier == history(HERON, "Salt water.")
    assert last["content"].endswith(f"14 kg.\n</source>\n\nQuestion: {WEIGHT}")


def test_a_model_rewrites_only_follow_ups_and_sessions_stay_apart(products, chain, server, model):
    server.script("Salt water.", "Weight of the Heron pump", "14 kg.", "Noon.")
    flow = chain(("retrieve", {"model": "m"}), ("answer", {"model": "m"}), m=model)
    with flow.run() as run:
        run.call({"payload": HERON, "session": "a"})
        msg = run.call({"payload": WEIGHT, "session": "a"})
        run.call({"payload": "When is lunch?", "session": "b"})
    assert (msg["question"], msg["search_query"]) == (WEIGHT, "Weight of the Heron pump")
    assert (msg["passages"][0]["text"], msg["usage"]["requests"]) == ("It weighs 14 kg.", 2)
    assert [HERON in json.dumps(each) for each in server.requests] == [True, True, True, False]


@pytest.fixture
def chat_with(chain):
    flows = []

    def start(*nodes, documents="auto", **configs):
        flows.append(flow := chain(*nodes, **configs))
        chat = flow.chat()
        start = next(entry["id"] for entry in flow if entry["type"] == "chat in")
        flow.update(start, {"documents": documents, "file": "chats.db"})
        flow.run()
        return flow, chat

    yield start
    for flow in flows:
        flow.stop()


@pytest.mark.parametrize("mode", ["hybrid", "words"])
def test_an_attachment_stays_with_its_conversation(products, chat_with, mode):
    flow, chat = chat_with(("retrieve", {"mode": mode}), "answer")
    file = Path("otter.md")
    file.write_text("# Otter valve\nThe Otter valve is for steam. It weighs 5 kg.")
    assert "steam" in chat.ask("Summarize this.", document=file).answer
    assert chat.ask("What is the Otter valve for?").sources[0]["title"] == "otter.md, Otter valve"
    flow.stop()
    flow.run()
    assert "5 kg" in chat.ask(WEIGHT).sources[0]["text"]
    assert "noon" in chat.ask("When is lunch?").sources[0]["text"]
    file.write_text("The Otter valve weighs 6 kg.")
    assert "5 kg" not in chat.ask("What does the Otter valve weigh?", document=file).answer
    first = chat.conversation
    chat.new()
    assert "Otter" not in chat.ask("What is the Otter valve for?").answer
    start = next(entry["id"] for entry in flow if entry["type"] == "chat in")
    flow.live.ask(start, "delete", conversation=first)
    with closing(sqlite3.connect("chats.db")) as chats, VectorStore("vectors.db") as store:
        assert chats.execute("SELECT * FROM documents").fetchall() == []
        assert store.search("Otter", mode="words") == []


def test_an_attachment_needs_no_store_and_a_bad_one_is_named(folder, chat_with, monkeypatch):
    flow, chat = chat_with("retrieve", "answer")
    refusals = {
        "torn.pdf": (b"torn", "Could not read torn.pdf"),
        "empty.txt": (b"", "empty.txt contains no text"),
        "large.txt": (b"a" * 5_000_001, "the limit is 5 MB"),
        "long.txt": (b"Some words.\n\n" * 40_000, "takes 500,000 characters"),
    }
    for name, (data, reason) in refusals.items():
        Path(name).write_bytes(data)
        with pytest.raises(FlowError, match=reason):
            chat.ask("What is this?", document=name)
    assert chat.conversations().empty
    reply = chat.ask("When is service due?", document=folder / "pump.pdf")
    assert (reply.document, reply.sources[0]["title"]) == ("pump.pdf", "pump.pdf, page 2")
    chat.add_case("cites the attachment")
    assert [result.passed for result in flow.test()] == [True]
    monkeypatch.setattr(_chat_store, "MAX_IMAGE_BYTES", 1)
    chat.ask("When is lunch?", document=folder / "house.md")
    with pytest.raises(FlowError, match=r"pump\.pdf is no longer stored"):
        chat.ask("Why?")


def test_what_could_not_be_read_is_reported_with_the_message(folder, chat_with):
    mail = EmailMessage()
    mail["Subject"] = "Order"
    mail.set_content("Please send two pumps.")
    mail.add_attachment(b"torn", "application", "pdf", filename="terms.pdf")
    Path("order.eml").write_bytes(bytes(mail))
    reply = chat_with("retrieve", "answer")[1].ask("How many pumps?", document="order.eml")
    assert "two pumps" in reply.answer
    assert "terms.pdf" in reply.gaps


def test_a_chat_model_reads_an_attachment_whole_if_that_is_enabled(
    folder, chat_with, server, model
):
    flow, chat = chat_with(("chat", {"model": "m"}), m=model)
    with pytest.raises(FlowError, match="does not accept documents"):
        chat.ask("When is lunch?", document=folder / "house.md")
    flow.stop()
    _, chat = chat_with(("chat", {"model": "m"}), documents="always", m=model)
    chat.ask("When is lunch?", document=folder / "house.md")
    chat.ask("Where do I park?")
    assert [json.dumps(each).count("level 2") for each in server.requests] == [1, 1]


def test_a_chat_counts_the_rewrite_whichever_model_follows(products, chat_with, server, model):
    server.script("Salt water.", "Weight of Heron", "14 kg.")
    _, chat = chat_with(("retrieve", {"model": "m"}), ("chat", {"model": "m"}), m=model)
    assert [chat.ask(text).usage["output_tokens"] for text in (HERON, WEIGHT)] == [2, 5]
