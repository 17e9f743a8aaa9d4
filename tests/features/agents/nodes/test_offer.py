"""A flow is called by the official clients of MCP and A2A, by HTTP, and by other flows."""

import asyncio
import contextlib
import json
import queue
import subprocess
import sys
import threading
from http.client import HTTPConnection
from pathlib import Path

import httpx
import pytest
from counterparts import calling, result_of, serving
from mcp import Client, MCPError, types
from model_server import ModelServer
from starlette.responses import Response
from waiting import wait_until

from vgd_kernel import Flow
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.telemetry.events import LogRecord

pytestmark = pytest.mark.integration

KEY = "a key for these tests"
TRACE = "4bf92f3577b34da6a3ce929d0e0e4736"


def add(a: int, b: int) -> dict:
    """Adds two numbers."""
    return {"sum": a + b}


def desk(**fields):
    """Return a flow with tools for all that a call can do, and its offer."""
    flow = Flow("Order desk")
    back = flow.add("link out", mode="return")

    def tool(name, *steps, **config):
        node = flow.add("tool", name=name, **{"any_payload": True, "effect": "reads", **config})
        for step in (*steps, back):
            node = node >> step

    def code(text):
        return flow.add("python", code=f"{text}\nreturn msg")

    def tell(kind, text):
        return flow.add("tell the caller", kind=kind, text=text)

    tool("add", flow.node(add))
    tool("who", code("msg['payload'] = [msg['caller'], msg.get('session'), msg['traceparent']]"))
    tool("huge", code("msg['payload'] = 'x' * 20_000_000"))
    tool("broken", code("raise ValueError('out of paper')"))
    tool("late", flow.add("python", code="return None"), timeout_s=0.01)
    tool("endless", tell("progress", "begun"), flow.add("python", id="silence", code="return None"))
    tool("picture", code("msg['payload'] = b'\\x89PNG....'"))
    tool("words", tell("text", "one "), tell("text", "two"), code("msg['payload'] = 'one two'"))
    tool("refund", code("msg['payload'] = 'paid'"), effect="asks")
    town = flow.add("ask the caller", needs=[{"name": "town", "text": "Where is {{payload}}?"}])
    tool("ask", town, code("msg['payload'] = msg['answer']['town'].upper()"))
    order = flow.add("offered resource", uri="orders://{number}")
    order >> flow.add("template", template="order {{payload.number}}") >> back
    tone = {"name": "tone", "type": "choice", "choices": "firm, friendly, kind"}
    prompt = flow.add("offered prompt", name="reply", parameters=[tone])
    prompt >> flow.add("template", template="Be {{payload.tone}}.") >> back
    flow.add("catch") >> flow.add("debug", id="caught")
    offer = flow.offer(**fields)
    flow.update("catch", {"scope": [offer.id]})
    return flow, offer


@pytest.fixture
def offered():
    flows = []

    def start(**fields):
        flow, offer = desk(**{"questions": "caller", **fields})
        flows.append(flow)
        client = httpx.Client(base_url=offer.url, trust_env=False, timeout=60)
        flows.append(client)
        return flow, offer, client

    yield start
    for each in reversed(flows):
        each.stop() if isinstance(each, Flow) else each.close()


def rpc(client, method, headers=None, **params):
    body = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
    reply = client.post("/a2a", json=body, headers={"A2A-Version": "1.0", **(headers or {})}).json()
    result = reply.get("result") or reply["error"]
    return result.get("task", result)


def send(client, text, skill=None, configuration=None, headers=None, **ids):
    message = {"messageId": "m", "role": "ROLE_USER", "parts": [{"text": text}], **ids}
    message["metadata"] = {"skill": skill} if skill else {}
    return rpc(client, "SendMessage", headers, message=message, configuration=configuration or {})


def outcomes(offer):
    return [row["outcome"] for row in offer.calls()]


@pytest.mark.parametrize("mode", ["auto", "legacy"])
def test_an_mcp_client_gets_tools_resources_prompts_progress_and_questions(offered, mode):
    _, offer, _ = offered()
    url, said = f"{offer.url}/mcp", []

    async def person(context, params):
        if params.message.startswith("Run refund?"):
            return types.ElicitResult(action="decline")
        return types.ElicitResult(action="accept", content={"answer": f"{params.message} Oslo"})

    async def progress(done, total, text):
        said.append(text)

    async def talk():
        async with Client(url, mode=mode, elicitation_callback=person) as client:
            tools = {tool.name: tool for tool in (await client.list_tools()).tools}
            assert tools["add"].description == "Adds two numbers."
            assert tools["add"].input_schema["required"] == ["a", "b"]
            total = await client.call_tool("add", {"a": 1, "b": 2})
            assert total.structured_content == {"sum": 3}
            wrong = await client.call_tool("add", {"a": "x", "b": 2})
            assert wrong.is_error
            assert "a: 'x' is not of type 'integer'" in wrong.content[0].text
            assert (await client.call_tool("picture")).content[0].mime_type == "image/png"
            await client.call_tool("words", progress_callback=progress)
            asked = await client.call_tool("ask", {"payload": "Ada"})
            assert asked.content[0].text == "WHERE IS ADA? OSLO"
            assert "was declined" in (await client.call_tool("refund")).content[0].text
            assert (await client.read_resource("orders://7")).contents[0].text == "order 7"
            prompt = await client.get_prompt("reply", {"tone": "kind"})
            assert prompt.messages[0].content.text == "Be kind."
            ref = types.PromptReference(name="reply")
            completed = await client.complete(ref, {"name": "tone", "value": "F"})
            assert completed.completion.values == ["firm", "friendly"]
        async with Client(url, mode=mode) as client:
            with pytest.raises(MCPError, match="requires a client that supports elicitation"):
                await client.call_tool("ask")

    asyncio.run(talk())
    assert said == ["one ", "two"]


def test_an_mcp_client_hears_that_an_edit_has_changed_the_tools(offered, monkeypatch):
    monkeypatch.setattr("vgd_kernel.features.agents.offering.mcp_server.POLL_S", 0.01)
    flow, offer, _ = offered()
    url = f"{offer.url}/mcp"

    async def talk():
        async with Client(url) as client, client.listen(tools_list_changed=True) as changes:
            await client.list_tools()
            flow["who"].set(description="Names the caller.")
            await asyncio.to_thread(flow.live.deploy, flow)
            await anext(aiter(changes))
            return [tool.description for tool in (await client.list_tools()).tools]

    assert "Names the caller." in asyncio.run(talk())


def test_a_cut_stream_of_mcp_is_resumed_with_the_answers_of_its_own_session_only(offered):
    _, _, client = offered()
    client.headers["Accept"] = "application/json, text/event-stream"
    version, about = "2025-11-25", {"name": "test", "version": "1"}

    def post(method, headers, **params):
        body = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
        return client.post("/mcp", json=body, headers=headers)

    def call(a):
        begun = post("initialize", {}, protocolVersion=version, capabilities={}, clientInfo=about)
        own = {"Mcp-Session-Id": begun.headers["mcp-session-id"], "MCP-Protocol-Version": version}
        text = post("tools/call", own, name="add", arguments={"a": a, "b": 0}).text
        return {**own, "Last-Event-ID": text.split()[1]}

    first, _ = call(1), call(2)
    with client.stream("GET", "/mcp", headers=first) as reply:
        data = (line[5:].strip() for line in reply.iter_lines() if line.startswith("data:"))
        assert json.loads(next(data))["result"]["structuredContent"] == {"sum": 1}
        assert next(data, "") == ""


def test_the_tools_of_another_server_are_offered_on(offered):
    _, inner, _ = offered()
    flow = Flow("gateway")
    server = flow.add("mcp server", url=f"{inner.url}/mcp")
    outer = flow.offer("http", tools=[server.id])
    try:
        reply = httpx.post(
            f"{outer.url}/tools/add", json={"a": 1, "b": 2}, trust_env=False, timeout=60
        )
    finally:
        flow.stop()
    assert reply.json() == {"sum": 3}


def test_a_model_streams_through_an_agent_and_remembers_the_conversation():
    with ModelServer() as model:
        model.script("Hi", "Hello there Ada", "You are Ada")
        flow = Flow("talker")
        flow.add("chat", model=flow.add("chat model", url=model.url, model="m").id)
        agent = ("agent", "a2a agent", {"url": flow.offer("a2a").url})
        with flow.live, calling("a2a send", agent, stream=True).run() as run:
            # The first answer waits for the model's libraries to load. On a busy machine, that
            # outlasts one stream, and the client then fetches the whole text at once.
            result_of(run, "Hi", session="first")
            earlier = len(run.messages("out"))
            assert result_of(run, "I am Ada", session="s")["payload"] == "Hello there Ada"
            pieces = run.messages("out")[earlier:]
            texts = [msg["payload"] for msg in pieces if msg["piece"]["kind"] == "text"]
            assert (len(texts), "".join(texts)) == (3, "Hello there Ada")
            result_of(run, "Who am I?", session="s")
    said = [turn["content"] for turn in model.requests[-1]["messages"]]
    assert said == ["I am Ada", "Hello there Ada", "Who am I?"]


def test_a_flow_talks_to_a_flow_that_is_an_agent(offered):
    _, offer, _ = offered(tools=["add", "ask"])
    with calling("a2a send", ("agent", "a2a agent", {"url": offer.url})).run() as run:
        assert result_of(run, {"a": 1, "b": 2})["payload"] == {"sum": 3}
        question = result_of(run, "Ada")
        assert question["payload"] == "Where is Ada?"
        assert result_of(run, "Oslo", task=question["task"])["payload"] == "OSLO"


def test_http_answers_streams_asks_and_describes_itself(offered):
    _, offer, client = offered()
    assert client.post("/tools/add", json={"a": 1, "b": 2}).json() == {"sum": 3}
    assert client.post("/tools/picture").headers["content-type"] == "image/png"
    stream = client.post("/tools/words", headers={"Accept": "text/event-stream"}).text
    assert stream.split("\n\n")[1:3] == ['event: text\ndata: "two"', 'event: end\ndata: "one two"']
    asked = client.post("/tools/refund")
    assert (asked.status_code, asked.json()["choices"]) == (202, ["yes", "no"])
    assert client.post(asked.json()["url"], json={"answer": "maybe"}).status_code == 400
    assert client.post(asked.json()["url"], json={"answer": "Yes"}).json() == "paid"
    assert client.get(asked.json()["url"]).status_code == 404
    described = client.get("/openapi.json").json()
    assert described["servers"] == [{"url": offer.url}]
    assert described["components"]["schemas"]["add"]["properties"]["a"] == {"type": "integer"}
    assert "/tools/add" in described["paths"]


def test_bad_calls_are_named_caught_and_leave_nothing_open(offered):
    flow, offer, client = offered(at_once=1)
    for tool, body, status, text in [
        ("add", b'{"a": 1}', 400, "'b' is a required property"),
        ("add", b"{", 400, "not valid JSON"),
        ("who", b'{"payload": %s}' % (b"[" * 100_000), 400, "not valid JSON"),
        ("add", b" " * 5_000_000, 413, "the limit is 4 MB"),
        ("nothing", b"", 404, "expected one of add"),
        ("broken", b"", 500, "out of paper"),
        ("huge", b"", 500, "20.0 MB; the limit is 16 MB"),
        ("late", b"", 504, "did not respond within 0.01 s"),
    ]:
        reply = client.post(f"/tools/{tool}", content=body)
        assert (reply.status_code, text in reply.json()["error"]) == (status, True), reply.text
    caught = wait_until(lambda: (msgs := flow.live.messages("caught"))[1:] and msgs)
    assert [msg["error"]["code"] for msg in caught] == ["ETOOLARGE", "ETIMEDOUT"]

    with client.stream("POST", "/tools/endless", headers={"Accept": "text/event-stream"}) as reply:
        lines = reply.iter_lines()
        assert next(lines) == "event: progress"
        assert client.post("/tools/who").status_code == 503
    wait_until(lambda: outcomes(offer).count("ECANCELED") == 1)
    url = client.base_url
    with contextlib.closing(HTTPConnection(url.host, url.port)) as impatient:  # gets no stream
        impatient.request("POST", f"{url.path}tools/endless")
        wait_until(lambda: flow.live.counters()["silence"].received == 2)
    wait_until(lambda: outcomes(offer).count("ECANCELED") == 2)
    assert client.post("/tools/who").status_code == 200


def test_one_key_one_limit_and_one_log_for_all_protocols(offered):
    flow, offer, client = offered(key=KEY, per_minute=3)

    def bearer(token):
        return {"Authorization": f"Bearer {token}"}

    old = offer.token("bob", days=-1)
    for path in ("/mcp", "/a2a", "/tools/who"):
        for headers, text in [
            ({}, "No token"),
            (bearer("x"), "not valid"),
            (bearer(old), "expired"),
        ]:
            reply = client.post(path, headers=headers)
            assert (reply.status_code, text in reply.json()["error"]) == (401, True)
    for base in ("", "/a2a"):
        assert "securitySchemes" in client.get(f"{base}/.well-known/agent-card.json").json()
    ada = {**bearer(offer.token("ada")), "traceparent": f"00-{TRACE}-00f067aa0ba902b7-01"}
    caller, session, parent = client.post("/tools/who?session=s", headers=ada).json()
    assert (caller, session, parent) == ("ada", "'ada':s", ada["traceparent"])
    task = send(client, "Ada", "ask", headers=ada)
    assert "not found" in rpc(client, "GetTask", bearer(KEY), id=task["id"])["message"].lower()
    replies = [client.post("/mcp", headers=ada) for _ in range(10)]
    assert (replies[-1].status_code, "retry-after" in replies[-1].headers) == (429, True)
    assert client.post("/tools/who", headers=bearer(KEY)).status_code == 200
    lines = [event.text for event in flow.live.events() if isinstance(event, LogRecord)]
    assert any(line.startswith("ada called who over http: ok") and TRACE in line for line in lines)
    assert any(line.startswith("rejected") for line in lines)


def test_without_a_key_other_sites_and_names_are_kept_out(offered):
    _, offer, client = offered()
    for headers in ({"Host": "shop.test"}, {"Origin": "http://shop.test"}, {"Origin": "null"}):
        assert client.post("/tools/who", headers=headers).status_code == 403
    with pytest.raises(FlowError, match="has no key"):
        offer.token("ada")


def test_without_a_key_a_request_that_a_proxy_forwards_is_kept_out(offered):
    _, _, client = offered()
    assert client.post("/tools/who").status_code == 200
    for headers in ({"X-Forwarded-For": "192.0.2.7"}, {"Forwarded": "for=192.0.2.7"}):
        assert client.post("/tools/who", headers=headers).status_code == 403


def test_a_client_of_a2a_0_3_gets_its_card_final_events_and_tasks_as_notifications(offered):
    notes = queue.Queue()

    async def receiver(scope, receive, send):
        if scope["type"] == "http":
            notes.put(json.loads((await receive())["body"]))
            await Response(None, 204)(scope, receive, send)

    def post(method, text, configuration, **fields):
        message = {"messageId": "m", "role": "user", "parts": [{"kind": "text", "text": text}]}
        params = {"message": message | fields, "configuration": configuration}
        return client.post(
            "/a2a", json={"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
        )

    _, offer, client = offered(push_hosts=["127.0.0.1"])
    card = "/.well-known/agent-card.json"
    assert client.get(card).json()["url"] == f"{offer.url}/a2a"
    strict = client.get(card, headers={"A2A-Version": "1.0"}).json()
    assert "url" not in strict
    assert client.get(f"/a2a{card}").json() == strict
    stream = post("message/stream", "Ada", {}, metadata={"skill": "ask"}).text
    last = json.loads(stream.rpartition("data: ")[2].splitlines()[0])["result"]
    assert (last["status"]["state"], last["final"]) == ("input-required", True)
    with serving(lambda _: receiver) as url:
        push = {"pushNotificationConfig": {"url": url}}
        task = post("message/send", "Oslo", push, taskId=last["taskId"]).json()["result"]
        while (note := notes.get(timeout=60))["status"]["state"] != "completed":
            pass
    assert task["artifacts"][0]["parts"] == [{"kind": "text", "text": "OSLO"}]
    assert note["artifacts"] == task["artifacts"]


@pytest.mark.long
def test_the_official_client_of_a2a_0_3_uses_both_transports(offered, tmp_path):
    uv, python = Path(sys.executable).with_name("uv"), tmp_path / "env/bin/python"
    subprocess.run([uv, "venv", "-q", "--python", sys.executable, tmp_path / "env"], check=True)
    subprocess.run([uv, "pip", "install", "-q", "--python", python, "a2a-sdk==0.3.26"], check=True)
    _, offer, _ = offered(key=KEY)
    script = Path(__file__).with_name("a2a_0_3_client.py")
    subprocess.run([python, "-I", script, offer.url, KEY], check=True, timeout=120)


def test_push_addresses_in_the_own_network_need_the_owners_leave(offered):
    notes = queue.Queue()

    async def receiver(scope, receive, send):
        if scope["type"] == "http":
            notes.put((scope["path"], json.loads((await receive())["body"])))
            moved = scope["path"] == "/moved"
            await Response(None, 307 if moved else 204, {"Location": "/x"})(scope, receive, send)

    with serving(lambda _: receiver) as url:
        flow, offer, client = offered()
        port = url.rpartition(":")[2]
        for host in ("127.0.0.1", "localhost", "2130706433", "[::ffff:127.0.0.1]"):
            push = {"taskPushNotificationConfig": {"url": f"http://{host}:{port}"}}
            assert "private network" in send(client, "", "who", push)["message"]
        assert notes.empty()

        assert flow.offer(push_hosts=["127.0.0.1"]).url == offer.url
        send(client, "", "words", {"taskPushNotificationConfig": {"url": url}})
        events = [notes.get(timeout=60)[1] for _ in range(3)]
        assert events[1]["artifactUpdate"]["artifact"]["parts"] == [{"text": "one two"}]
        assert events[2]["statusUpdate"]["status"]["state"] == "TASK_STATE_COMPLETED"
        send(client, "", "words", {"taskPushNotificationConfig": {"url": f"{url}/moved"}})
        caught = wait_until(lambda: (msgs := flow.live.messages("caught"))[2:] and msgs)
        assert "status 307" in caught[0]["error"]["message"]
        assert {notes.get()[0] for _ in range(notes.qsize())} == {"/moved"}


@pytest.mark.asyncio
async def test_a_name_is_refused_by_the_numbers_that_it_has():
    from vgd_kernel.features.agents.offering.a2a_push import PushGuard

    with pytest.raises(FlowError, match="private network"):
        await PushGuard([]).resolve("localhost")
    assert await PushGuard(["127.0.0.0/8"]).resolve("localhost")


def test_questions_and_tasks_outlive_a_restart(tmp_path):
    flow, offer = desk()
    with flow.run(state=tmp_path / "state.db"), httpx.Client(trust_env=False) as client:
        client.base_url = url = offer.url
        task, asked = send(client, "Ada", "ask"), client.post("/tools/ask").json()
        refund = send(client, "", "refund", {"returnImmediately": True})
        done = send(client, "", "words")
        flow.live.questions(count=3)
    with flow.run(state=tmp_path / "state.db") as run, httpx.Client(trust_env=False) as client:
        client.base_url = url
        assert rpc(client, "GetTask", id=done["id"])["artifacts"] == done["artifacts"]
        assert client.post(asked["url"], json={"answer": "Rome"}).json() == "ROME"
        answer = send(client, "Oslo", taskId=task["id"])
        assert answer["artifacts"][0]["parts"] == [{"text": "OSLO"}]
        assert "is not waiting for input" in send(client, "yes", taskId=refund["id"])["message"]
        run.answer(run.questions(count=1)[0], "yes")
        wait_until(lambda: rpc(client, "GetTask", id=refund["id"]).get("artifacts"))


def test_a_flow_that_stops_answers_those_who_wait(offered):
    flow, _, client = offered()
    with client.stream("POST", "/tools/endless", headers={"Accept": "text/event-stream"}) as reply:
        lines = reply.iter_lines()
        next(lines)
        stopping = threading.Thread(target=flow.stop)
        stopping.start()
        assert "The flow has stopped" in "".join(lines)
        stopping.join()


def test_a_tab_and_a_subflow_become_langchain_tools():
    flow = Flow("Sums")
    flow.add("inject") >> flow.node(add) >> flow.add("debug")
    ports = {"in": [{"wires": [{"id": "t"}]}], "out": [{"wires": [{"id": "t", "port": 0}]}]}
    flow.insert({"id": "s", "type": "subflow", "name": "Greet", "info": "Says hello.", **ports})
    flow.insert(
        {"id": "t", "type": "template", "z": "s", "template": "Hi {{payload}}", "wires": [[]]}
    )
    sums, greet = flow.offer("langchain"), flow.offer("langchain", of="Greet")
    try:
        (tool,), (greeter,) = sums.langchain_tools(), greet.langchain_tools()
        assert (tool.name, tool.description, list(tool.args)) == ("Sums", add.__doc__, ["a", "b"])
        assert tool.invoke({"a": 1, "b": 2}) == {"sum": 3}
        assert "'b' is a required property" in tool.invoke({"a": 1})
        assert asyncio.run(greeter.ainvoke({"payload": "Ada"})) == "Hi Ada"
    finally:
        flow.stop()
    unclear = Flow()
    unclear.add("change"), unclear.add("template")
    with pytest.raises(FlowError, match=r"'change', 'template'\).*input=NODE"):
        unclear.offer()


def test_the_http_api_and_a_langchain_tool_say_that_an_answer_was_cut_off():
    flow = Flow()
    tool = flow.tool("Adds.", name="total", any_payload=True)
    tool.change(payload="It is 12", truncated=True).link_out(mode="return")
    offer = flow.offer("http", "langchain")
    try:
        response = httpx.post(f"{offer.url}/tools/total", json={"payload": "q"}, timeout=120)
        assert (response.json(), response.headers["x-truncated"]) == ("It is 12", "true")
        text = offer.langchain_tools()[0].invoke({"payload": "q"})
        assert text.startswith("It is 12\n[This answer is incomplete")
    finally:
        flow.stop()
