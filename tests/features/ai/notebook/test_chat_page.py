"""The page of a chat in node, as its visitors reach it over HTTP."""

import json

import httpx
import pytest

from vgd_kernel import app
from vgd_kernel.features.ai.nodes import _chat_store
from vgd_kernel.features.ai.nodes._chat_page import VISITOR_PER_MINUTE
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.http_server import FlowHttpServer
from vgd_kernel.toolkit.net.http import HttpServer

pytestmark = pytest.mark.integration

ADA, BOB = "a" * 32, "b" * 32


@pytest.fixture(autouse=True)
def free_port(monkeypatch):
    services = {**app.runtime_services(), HttpServer: FlowHttpServer(NetworkSettings(http_port=0))}
    monkeypatch.setattr(app, "runtime_services", lambda: services)


@pytest.fixture(scope="module")
def client():
    with httpx.Client(trust_env=False, headers={"Connection": "close"}) as made:
        yield made


@pytest.fixture
def post(client, flow):
    def ask(visitor, question, /, **args):
        asked = {"name": question, "args": args}
        return client.post(flow.chat().url, json=asked, headers={"X-Chat-Visitor": visitor})

    return ask


def say(post, visitor, text):
    turn = post(visitor, "say", text=text).json()["value"]
    while turn["state"] == "working":
        looked = post(visitor, "watch", turn=turn["id"], after=turn["revision"], wait_s=5)
        turn = looked.json()["value"]
    return turn


def test_the_page_is_one_document_that_may_load_nothing(between, client):
    url = between(page="help/").url
    page = client.get(url)
    policy = page.headers["content-security-policy"]
    assert policy.startswith("default-src 'none'; script-src 'sha256-")
    assert "unsafe" not in policy
    assert "img-src data:;" in policy
    assert page.text.count("</script") == 1
    assert client.get(f"{url}/").text == page.text
    assert client.get(f"{url}/other").status_code == 404


def test_a_visitor_reaches_no_conversation_but_their_own(between, post):
    chat = between(page="/chat")
    own = chat.ask("of the owner")
    turn = say(post, ADA, "of Ada")
    assert turn["answer"] == "OF ADA"
    assert post(BOB, "conversations").json()["value"] == []
    for id, conversation in [(turn["id"], turn["conversation"]), (own.id, chat.conversation)]:
        assert post(BOB, "turns", conversation=conversation).json()["value"] == []
        post(BOB, "delete", conversation=conversation)
        refused = [
            post(BOB, "say", text="Hi", conversation=conversation),
            post(BOB, "rate", turn=id, rating=-1),
            post(BOB, "reply", turn=id, question="a", answer="yes"),
            *(post(BOB, question, turn=id) for question in ("watch", "image", "stop")),
        ]
        assert all("was not found" in answer.json()["error"] for answer in refused)
    post(ADA, "rate", turn=turn["id"], rating=1)
    assert post(ADA, "ratings").status_code == 400
    assert [each["title"] for each in post(ADA, "conversations").json()["value"]] == ["of Ada"]
    assert list(chat.conversations()["of_visitor"]) == [True, False]
    assert list(chat.ratings()["text"]) == ["of Ada"]


@pytest.mark.parametrize("fields", [{}, {"documents": "always"}])
def test_visitors_attach_documents_only_if_that_is_enabled(flow, post, fields):
    start = flow.add("chat in", page="/chat", **fields)
    start >> flow.add("retrieve", mode="words") >> flow.add("chat out")
    answer = post(ADA, "say", text="Hi", document="data:;base64,SGk=", filename="a.txt")
    assert answer.is_success == bool(fields)
    assert fields or "does not accept documents" in answer.text


def test_visitors_do_not_approve_and_can_be_kept_from_details(flow, post):
    start = flow.add("chat in", page="/chat", visitors_details=False)
    broken = flow.add("python", code='raise OSError("/srv/secret")')
    start >> flow.add("ask a person") >> broken >> flow.add("chat out")
    turn = say(post, ADA, "Hi")
    assert (turn["state"], turn["questions"]) == ("waiting", [])
    (question,) = flow.live.questions()
    assert post(ADA, "reply", turn=turn["id"], question=question["id"], answer="yes").is_error
    flow.live.answer(question, "yes")
    assert flow.live.wait()
    failed = post(ADA, "watch", turn=turn["id"])
    assert failed.json()["value"]["state"] == "failed"
    assert "secret" not in failed.text


def test_bad_requests_are_refused_with_a_status_and_a_cause(between, client):
    url = between(page="/chat", images=False, most_characters=100).url
    known = {"X-Chat-Visitor": ADA}

    def status(content, headers=known):
        answer = client.post(url, content=content, headers=headers)
        assert answer.json()["error"]
        return answer.status_code

    assert status("{}", {}) == status("{}", {"X-Chat-Visitor": "guessable"}) == 401
    assert status("x" * 6000) == status(iter([b"x" * 3000] * 2)) == 413
    for body in ["{", "[" * 5000, b"\xff", '{"name": "question", "args": {"name": "case"}}']:
        assert status(body) == 400
    for args in [{}, {"text": ["a"]}, {"text": "a", "self": 1}, {"text": "a", "image": "a"}]:
        assert status(json.dumps({"name": "say", "args": args})) == 400
    assert "access-control-allow-origin" not in client.options(url).headers


def test_a_visitor_cannot_flood_the_flow_or_the_disk(between, post, monkeypatch):
    monkeypatch.setattr(_chat_store, "MAX_VISITOR_CONVERSATIONS", 3)
    chat = between(page="/chat")
    chat.ask("of the owner")
    post(BOB, "rate", turn=say(post, BOB, "rated")["id"], rating=1)
    statuses = [post(ADA, "say", text=str(n)).status_code for n in range(VISITOR_PER_MINUTE + 1)]
    assert statuses == [200] * VISITOR_PER_MINUTE + [429]
    assert list(chat.conversations()["title"]) == ["19", "18", "rated", "of the owner"]
    assert say(post, BOB, "still here")["state"] == "done"


def test_cases_pass_beside_the_run_that_has_the_page(flow, between, post):
    chat = between(page="/chat")
    chat.ask("Hi")
    chat.add_case("it shouts")
    assert [result.failures for result in flow.test()] == [()]
    assert say(post, ADA, "still here")["answer"] == "STILL HERE"
