"""A conversation continues with every kind of responder, through every entrance."""

import asyncio
from itertools import product

import httpx
import pytest
from a2a import types
from counterparts import calling, error_of, result_of, serving
from mcp import Client
from model_flows import ModelFlow
from model_server import Call, ModelServer, text_of
from starlette.applications import Starlette
from starlette.responses import JSONResponse
from starlette.routing import Route

from vgd_kernel import Flow
from vgd_kernel.features.agents.calling.a2a_task import TaskView

KEY = "a key for these tests"
QUESTIONS = ["My order is 17.", "Where is it?", "Thanks."]
WRITTEN = """
from langchain.agents import create_agent
from langchain_openai import ChatOpenAI

async def graph():
    return create_agent(ChatOpenAI(base_url=URL, api_key="none", default_headers=HEADERS))

HEADERS = {"Connection": "close"}
"""


@pytest.fixture
def server():
    with ModelServer() as server:
        yield server


def add_responder(flow, kind, url):
    """Return its first and its last node."""
    if kind == "written":
        node = flow.add("langgraph", code=f"{WRITTEN}URL = {url!r}")
        return node, node
    model = flow.add("chat model", url=url, model="test")
    if kind == "router":
        switch = flow.add(
            "switch", rules=[{"t": "eq", "v": QUESTIONS[1], "vt": "str"}, {"t": "else"}]
        )
        end = flow.add("change", rules=[])
        for output in (0, 1):
            switch[output] >> flow.add("chat", model=model.id) >> end
        return switch, end
    node = flow.add("agent" if kind == "agent" else "chat", model=model.id)
    if kind != "drawn":
        return node, node
    graph = flow.add("langgraph")
    graph >> node
    flow.group(graph, node)
    return graph, node


def by_page(client):
    conversation = ""

    def ask(operation, **arguments):
        body, headers = {"name": operation, "args": arguments}, {"X-Chat-Visitor": "a" * 32}
        return client.post("/chat", json=body, headers=headers).raise_for_status().json()["value"]

    for text in QUESTIONS:
        turn = ask("say", text=text, conversation=conversation)
        conversation = turn["conversation"]
        while turn["state"] == "working":
            turn = ask("watch", turn=turn["id"], after=turn["revision"], wait_s=5)
        yield turn["answer"]


def by_v1(client):
    messages = [{"role": "system", "content": "Be brief."}]
    for text in QUESTIONS:
        messages.append({"role": "user", "content": text})
        body, headers = {"model": "desk", "messages": messages}, {"Authorization": f"Bearer {KEY}"}
        reply = client.post("/v1/chat/completions", json=body, headers=headers).raise_for_status()
        messages.append(reply.json()["choices"][0]["message"])
        yield messages[-1]["content"]


def by_mcp(client, query=""):
    async def talk():
        async with Client(str(client.base_url.join(f"/offers/desk/mcp{query}"))) as mcp:
            (name,) = (await mcp.list_tools()).tools[0].input_schema["properties"]
            meta = None if query else {"session": "s"}
            return [await mcp.call_tool("ask", {name: text}, meta=meta) for text in QUESTIONS]

    return [result.content[0].text for result in asyncio.run(talk())]


def by_mcp_url(client):
    return by_mcp(client, "?session=s")


def by_a2a(client):
    for text in QUESTIONS:
        parts = [{"text": text}]
        message = {"messageId": text, "role": "ROLE_USER", "contextId": "c", "parts": parts}
        body = {"jsonrpc": "2.0", "id": 1, "method": "SendMessage", "params": {"message": message}}
        reply = client.post("/offers/desk/a2a", json=body, headers={"A2A-Version": "1.0"}).json()
        assert "result" in reply, reply
        yield reply["result"]["task"]["artifacts"][0]["parts"][0]["text"]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("kind", "entrance"),
    [
        *product(["chat", "agent", "drawn", "written", "router"], [by_page, by_v1, by_mcp, by_a2a]),
        ("chat", by_mcp_url),
    ],
)
def test_three_turns_reach_the_model_once_each(server, flows_port, tmp_path, kind, entrance):
    flow = Flow("desk")
    first, last = add_responder(flow, kind, server.url)
    if entrance in (by_page, by_v1):
        file = str(tmp_path / "chats.sqlite")
        flow.add("chat in", page="/chat", api="/v1", key=KEY, file=file) >> first
        last >> flow.add("chat out")
    else:
        tool = flow.add("tool", name="ask", any_payload=True)
        tool >> first
        last >> flow.add("link out", mode="return")
        flow.add("offer", name="desk", tools=[tool.id], a2a=True)
    server.script("One", "Two", "Three")
    base_url = f"http://127.0.0.1:{flows_port}"
    with flow.run(), httpx.Client(base_url=base_url, trust_env=False, timeout=60) as client:
        assert list(entrance(client)) == ["One", "Two", "Three"]
    system = [("system", "Be brief.")] * (entrance is by_v1)
    assert [(turn["role"], text_of(turn)) for turn in server.requests[-1]["messages"]] == [
        *system,
        ("user", QUESTIONS[0]),
        ("assistant", "One"),
        ("user", QUESTIONS[1]),
        ("assistant", "Two"),
        ("user", QUESTIONS[2]),
    ]


def cite(msg):
    facts = [len(msg.get("history", [])), msg.get("untrusted")]
    return {**msg, "payload": str(facts), "sources": [{"citation": "a.md", "text": "Two years"}]}


@pytest.mark.integration
def test_callers_get_sources_and_only_the_history_of_their_tool_and_session(server):
    flow = Flow("desk")
    add_responder(flow, "chat", server.url)
    for name in ("ask", "other"):
        flow.tool("Asks.", name=name, any_payload=True).python(cite).link_out(mode="return")
    url = flow.offer("mcp", "a2a").url

    async def talk():
        async with Client(f"{url}/mcp") as mcp:
            (name,) = (await mcp.list_tools()).tools[0].input_schema["properties"]
            calls = [("ask", "a"), ("ask", "b"), ("other", "a"), ("ask", ""), ("ask", "a")]
            return [await mcp.call_tool(t, {name: "Hi"}, meta={"session": s}) for t, s in calls]

    message = {"messageId": "m", "role": "ROLE_USER", "parts": [{"text": "Hi"}]}
    body = {"jsonrpc": "2.0", "id": 1, "method": "SendMessage", "params": {"message": message}}
    try:
        results = asyncio.run(talk())
        reply = httpx.post(f"{url}/a2a", json=body, headers={"A2A-Version": "1.0"}, trust_env=False)
    finally:
        flow.stop()
    assert [result.content[0].text for result in results] == [*["[0, None]"] * 4, "[2, True]"]
    assert results[0].content[1].text == "Source [1]: a.md"
    (part,) = reply.json()["result"]["task"]["artifacts"][0]["parts"]
    for metadata in (results[0].meta, part["metadata"]):
        assert metadata["visualgriddev/sources"] == [
            {"number": 1, "title": "a.md", "text": "Two years", "url": ""}
        ]


@pytest.mark.integration
def test_an_agent_answers_a_remote_agents_question_in_its_task(server, tmp_path):
    hotel = Flow("Hotel")
    (
        hotel.tool("Books a room.", name="book", any_payload=True)
        .ask_the_caller(needs=[{"name": "night", "text": "Which night?"}])
        .template("{{payload}} for {{answer.night}}")
        .link_out(mode="return")
    )
    desk = ModelFlow(server.url, "agent")
    remote = desk.a2a_agent(hotel.offer("a2a").url, name="hotel")
    desk["node"].set(tools=[remote])

    def say(session, *texts, reset=False, **arguments):
        server.script(*(Call("hotel", message=text, **arguments) for text in texts), "Done")
        with desk.run(state=tmp_path) as run:
            desk.follow("Go", session=session, reset=reset)
            while run.wait(60) and (questions := run.questions()):
                run.answer(questions[0], "yes")
            return desk.settled()[-1]["tools"][-1]["result"]

    try:
        assert say("ada", "a suite") == "Which night?"
        assert "is waiting for an answer" in text_of(server.requests[-1]["messages"][-1])
        assert say("bob", "a single") == say("bob", "a double", new_task=True) == "Which night?"
        assert say("ada", "Friday") == "a suite for Friday"
        assert say("bob", "Monday") == "a double for Monday"
        assert say("ada", "a cot") == "Which night?"
        assert say("ada", "a loft", reset=True) == "Which night?"
        assert say("ada", "Monday") == "a loft for Monday"
        assert say(None, "a tent", "Sunday") == "a tent for Sunday"
    finally:
        hotel.stop()


@pytest.mark.integration
@pytest.mark.parametrize("texts", [["The total is 42."], []])
def test_a_task_without_artifacts_is_read_from_its_history_or_fails(texts):
    async def rpc(request):
        body = await request.json()
        turns = [("agent", "Earlier"), ("user", "Sum?"), *(("agent", text) for text in texts)]
        history = [
            {"messageId": text, "role": role, "parts": [{"kind": "text", "text": text}]}
            for role, text in turns * (body["method"] == "tasks/get")
        ]
        task = {"kind": "task", "id": "t", "contextId": "c", "status": {"state": "completed"}}
        return JSONResponse(
            {"jsonrpc": "2.0", "id": body["id"], "result": task | {"history": history}}
        )

    def app(url):
        card = JSONResponse({"name": "sum", "url": url, "protocolVersion": "0.3.0"})
        routes = [Route("/.well-known/agent-card.json", card), Route("/", rpc, methods=["POST"])]
        return Starlette(routes=routes)

    with (
        serving(app) as url,
        calling("a2a send", ("agent", "a2a agent", {"url": url})).run() as run,
    ):
        if texts:
            assert result_of(run, "Sum?")["payload"] == texts[0]
        else:
            assert "sent no answer" in error_of(run, "Sum?")["message"]


@pytest.mark.parametrize(
    ("texts", "answer"),
    [
        (["It", " is", " 4", "2"], "It is 42"),
        (["It is", "It is 42"], "It is 42"),
        (["Adding", "It is 42"], "Adding\nIt is 42"),
    ],
)
def test_text_in_working_statuses_is_the_answer_of_a_bare_completion(texts, answer):
    view = TaskView()
    statuses = [{"state": "TASK_STATE_WORKING", "message": {"parts": [{"text": t}]}} for t in texts]
    for status in [*statuses, {"state": "TASK_STATE_COMPLETED"}]:
        view.take(types.StreamResponse(status_update={"task_id": "t", "status": status}))
    assert view.answer() == answer


@pytest.mark.parametrize(
    ("state", "names", "whole"),
    [
        ("COMPLETED", ["Ada"], ["12 days", "2025?"]),
        ("COMPLETED", ["Ada", "Bob"], ["[Ada]", "12 days", "[Bob]", "12 days", "2025?"]),
        ("INPUT_REQUIRED", ["Ada"], ["2025?", "[Its results so far]", "12 days"]),
    ],
)
def test_a_model_gets_both_the_artifacts_and_the_status_message(state, names, whole):
    status = {"state": f"TASK_STATE_{state}", "message": {"parts": [{"text": "2025?"}]}}
    artifacts = [{"name": name, "parts": [{"text": "12 days"}]} for name in names]
    view = TaskView()
    view.take_task(types.Task(status=status, artifacts=artifacts))
    assert view.whole() == whole
