"""Agents on real workers call each other at the server's address; one worker is killed."""

import asyncio
import os
import signal

import httpx
import pytest
from mcp import Client as McpClient
from mcp import types
from mcp.client.streamable_http import streamable_http_client
from waiting import wait_until

from vgd_kernel import Flow
from vgd_kernel.services.client import Client

pytestmark = pytest.mark.integration

WORK = """import asyncio, os, pathlib
if msg["payload"] == "slow" and not pathlib.Path("killed").exists():
    await asyncio.Event().wait()
return {**msg, "payload": f"{msg['payload']} for {msg['caller']} by {os.getpid()}"}"""


def desk() -> Flow:
    flow = Flow("desk")
    switch = flow.add("switch", rules=[{"t": "eq", "v": "ask", "vt": "str"}, {"t": "else"}])
    work = switch[1] >> flow.add("python", code=WORK)
    town = switch[0] >> flow.add("ask the caller", needs=[{"text": "Which town?"}])
    town >> flow.add("template", template="{{answer.answer}}") >> work
    flow.offer(key="not known to the server", input=switch.id)
    return flow


@pytest.mark.long("integration/test_calls_deployment.py")
def test_tasks_and_questions_outlive_the_worker_that_holds_them(tmp_path, monkeypatch):
    for name, value in {"WORKERS": 2, "HTTP_PORT": 0, "STATE_DIR": tmp_path / "state"}.items():
        monkeypatch.setenv(f"VGD_{name}", str(value))
    with (
        Client.embedded(tmp_path) as server,
        httpx.Client(trust_env=False, timeout=120, base_url=f"{server.url}vgd/api") as http,
    ):
        login, url = (
            {"Authorization": f"Bearer {server.place.token}"},
            f"{http.base_url}offers/d/desk",
        )

        def pid(name):
            status, workers = (http.get(p).json() for p in (f"/deployments/{name}", "/workers"))
            pids = {worker["name"]: worker["pid"] for worker in workers["workers"]}
            return pids.get(status["worker"]) if status["state"] == "running" else None

        def rpc(method, **params):
            body = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
            return http.post(f"{url}/a2a", json=body).json().get("result", {})

        def shown(node):
            return wait_until(lambda: server.messages("front", node)["messages"])[0]["msg"]

        assert http.post(f"{url}/mcp").status_code == 403
        http.headers.update({**login, "A2A-Version": "1.0"})
        wait_until(lambda: len(http.get("/workers").json()["workers"]) == 2)
        front = Flow("front")
        agent = front.add("a2a agent", url=url, login="token", look_every=0.2)
        front.update(agent.id, {"credentials": {"secret": server.place.token}})
        send = front.add("a2a send", id="send", agent=agent.id)
        send[0] >> front.add("debug", id="out", complete="true")
        send[1] >> front.add("debug", id="asks", complete="true")
        for name, flow in (("d", desk()), ("front", front)):
            http.put(f"/deployments/{name}", json={"flow": flow.entries()}).raise_for_status()
            wait_until(lambda name=name: pid(name))
        victim = pid("d")
        assert victim != pid("front")
        assert http.post("/offers/d/nothing/mcp").status_code == 404

        server.send("front", "send", {"payload": "ask"})
        question = shown("asks")
        assert question["payload"] == "Which town?"
        message = {"messageId": "m", "role": "ROLE_USER", "parts": [{"text": "slow"}]}
        slow = rpc("SendMessage", message=message, configuration={"returnImmediately": True})
        by_http = http.post(f"{url}/tools/desk", json={"payload": "ask"}).json()

        async def person(context, params):
            (tmp_path / "killed").touch()
            os.kill(victim, signal.SIGKILL)
            await asyncio.to_thread(wait_until, lambda: pid("d") not in (None, victim))
            return types.ElicitResult(action="accept", content={"answer": "Rome"})

        async def by_mcp():
            import httpx2

            async with httpx2.AsyncClient(headers=login, trust_env=False, timeout=120) as own:
                transport = streamable_http_client(f"{url}/mcp", http_client=own)
                async with McpClient(transport, elicitation_callback=person) as client:
                    return (await client.call_tool("desk", {"payload": "ask"})).content[0].text

        answer = asyncio.run(by_mcp())
        signed = f"for {http.get('/me').json()['username']} by {pid('d')}"
        assert answer == f"Rome {signed}"
        assert http.post(by_http["url"], json={"answer": "Bern"}).json() == f"Bern {signed}"
        artifacts = wait_until(lambda: rpc("GetTask", id=slow["task"]["id"]).get("artifacts"))
        assert artifacts[0]["parts"] == [{"text": f"slow {signed}"}]
        server.send("front", "send", {"payload": "Oslo", "task": question["task"]})
        assert shown("out")["payload"] == f"Oslo {signed}"
        assert any("/offers/d/desk/mcp" in str(row) for row in server.audit())
        http.post("/deployments/d/stop").raise_for_status()
        away = wait_until(lambda: (reply := http.get(url)).status_code == 503 and reply)
        assert away.headers["retry-after"] == "1"
