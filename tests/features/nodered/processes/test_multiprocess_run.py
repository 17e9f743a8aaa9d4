"""One flows file on real processes, seen only through its port."""

import asyncio
import json
import os
import signal
import sys

import aiohttp
import pytest
from waiting import until_value

from vgd_kernel.features.nodered.flows_file import open_runtime
from vgd_kernel.features.nodered.runtime import RuntimeFiles
from vgd_kernel.model import installed
from vgd_kernel.settings import read_settings

ORIGIN = "https://plant.example"
COUNT = """
for store, key in ((flow, "flow"), (context, "node")):
    store.set(key, (store.get(key) or 0) + 1)
node.status({"text": "counted"})
msg["payload"] = [flow.get("flow"), context.get("node")]
return msg
"""


def tab(id, code=COUNT):
    """Return a tab that counts requests and presses, and echoes on a WebSocket."""
    nodes = [
        {"id": "in", "type": "http in", "url": f"/{id}/count", "method": "get",
         "wires": [[f"{id}-count"]]},
        {"id": "count", "type": "python", "code": code, "wires": [[f"{id}-out"]]},
        {"id": "body", "type": "http in", "url": f"/{id}/body", "method": "post",
         "wires": [[f"{id}-out"]]},
        {"id": "out", "type": "http response", "wires": []},
        {"id": "press", "type": "inject", "payloadType": "bin", "payload": "[1,2]",
         "wires": [[f"{id}-debug"]]},
        {"id": "debug", "type": "debug", "wires": []},
        {"id": "hear", "type": "websocket in", "server": f"{id}-ws", "wires": [[f"{id}-echo"]]},
        {"id": "echo", "type": "websocket out", "server": f"{id}-ws", "wires": []},
    ]  # fmt: skip
    return [
        {"id": id, "type": "tab", "label": id.upper()},
        {"id": f"{id}-ws", "type": "websocket-listener", "path": f"/{id}/ws"},
        *({**node, "id": f"{id}-{node['id']}", "z": id} for node in nodes),
    ]


LINKS = [
    {"id": "from", "type": "link out", "z": "a", "links": ["to"], "wires": []},
    {"id": "to", "type": "link in", "z": "b", "wires": []},
]
GLOBAL = {"id": "g", "type": "change", "z": "a", "rules": [{"p": "n", "pt": "global"}], "wires": []}


class Served:
    def __init__(self, session):
        self.session = session

    async def get(self, path):
        async with self.session.get(path) as answer:
            return await answer.json() if answer.status == 200 else answer.status

    async def post(self, path, body=None, kind="nodes"):
        headers = {"Node-RED-Deployment-Type": kind}
        async with self.session.post(path, json=body, headers=headers) as answer:
            assert answer.ok, await answer.text()

    async def counts(self):
        return [await self.get(f"/{id}/count") for id in "ab"]

    async def processes(self):
        further = (await self.get("/diagnostics"))["processes"]["further"]
        return {"".join(process["tabs"]): process for process in further}

    async def echoes(self, id):
        async with self.session.ws_connect(f"/{id}/ws") as socket:
            texts = [str(number) for number in range(150)]
            for text in texts:
                await socket.send_str(text)
            return [await socket.receive_str() for _ in texts] == texts


async def hear(socket, topic):
    while True:
        for message in await socket.receive_json():
            if message["topic"] == topic:
                return message["data"]


@pytest.mark.integration
@pytest.mark.skipif(sys.platform == "win32", reason="Windows runs all tabs in one process")
@pytest.mark.asyncio
async def test_tabs_on_several_processes_behave_as_on_one(tmp_path):
    flows = [*tab("a"), *tab("b")]
    (tmp_path / "flows.json").write_text(json.dumps(flows), "utf-8")
    network = {"http_port": 0, "http_body_limit_bytes": 1000, "http_node_cors": ORIGIN}
    values = {"network": network, "serve": {"processes": 2, "state": "state.sqlite"}}
    settings = read_settings(tmp_path, {}).with_values(values)
    runtime = await open_runtime(settings, RuntimeFiles(tmp_path), installed())
    try:
        async with asyncio.timeout(240), aiohttp.ClientSession(runtime.url) as session:
            await scenario(Served(session), flows)
    finally:
        await runtime.close()

    # 6. what the processes left is kept where one process finds it
    settings = settings.with_values({"serve": {"processes": 1}})
    runtime = await open_runtime(settings, RuntimeFiles(tmp_path), installed())
    try:
        async with aiohttp.ClientSession(runtime.url) as session:
            assert await Served(session).counts() == [[6, 2], [7, 2]]
    finally:
        await runtime.close()


async def scenario(served, flows):
    # 1. requests, WebSockets, inject, debug, status and contexts reach the further processes
    assert (await served.processes()).keys() == {"a", "b"}
    async with served.session.ws_connect("/comms") as comms:
        assert await served.counts() == [[1, 1], [1, 1]]
        await comms.send_json({"subscribe": "status/#"})
        assert await hear(comms, "status/b-count") == {"text": "counted"}
        await served.post("/inject/b-press")
        shown = await hear(comms, "debug")
    assert (shown["z"], shown["msg"], shown["format"]) == ("b", "0102", "buffer[2]")
    assert await served.echoes("b")
    assert await served.get("/context/node/a-count/node") == {"msg": "1", "format": "number"}
    assert await served.get("/a/nothing") == 404
    for body, status in ((b'{"n": 1}', 200), (b" " * 2000, 413)):
        headers = {"Content-Type": "application/json", "Origin": ORIGIN}
        async with served.session.post("/b/body", data=body, headers=headers) as answer:
            assert answer.status == status
            assert answer.headers.getall("Access-Control-Allow-Origin") == [ORIGIN]
            assert status != 200 or await answer.json() == {"n": 1}
    async with served.session.get("/metrics") as metrics:
        assert 'node="b-count"' in await metrics.text()

    # 2. a process that is killed comes back with its contexts; the other one never noticed
    before = await served.processes()
    async with served.session.ws_connect("/a/ws") as socket:
        await socket.send_bytes(b"\0")
        assert await socket.receive_bytes() == b"\0"
        os.kill(before["a"]["pid"], signal.SIGSTOP)
        waiting = asyncio.ensure_future(served.get("/a/count"))
        assert await served.get("/a/nothing") == 404
        os.kill(before["a"]["pid"], signal.SIGKILL)
        assert await waiting == 503
        assert (await socket.receive()).data == 1000
    await until_value(served.processes, lambda now: now["a"]["pid"] not in (0, before["a"]["pid"]))
    assert await until_value(lambda: served.get("/a/count"), lambda it: it != 503) == [2, 2]
    assert await served.get("/b/count") == [2, 2]
    assert (await served.processes())["b"] == before["b"]

    # 3. a link brings two tabs together: no node has changed, so all contexts go on
    await served.post("/flows", [*flows, *LINKS])
    assert (await served.processes()).keys() == {"ab"}
    assert await served.counts() == [[3, 3], [3, 3]]
    assert [await served.echoes(id) for id in "ab"] == [True, True]

    # 4. the global context takes both into the main process; a changed node forgets its own
    await served.post("/flows", [*tab("a"), *tab("b", COUNT + "# changed"), *LINKS, GLOBAL])
    assert await served.processes() == {}
    assert await served.counts() == [[4, 4], [4, 1]]
    assert await served.get("/b/count") == [5, 2]

    # 5. a full deployment lets "B" go again; as always it forgets contexts of nodes, not of flows
    await served.post("/flows", [*flows, GLOBAL], "full")
    assert (await served.processes()).keys() == {"b"}
    assert await served.counts() == [[5, 1], [6, 1]]
    assert [await served.echoes(id) for id in "ab"] == [True, True]


@pytest.mark.long("features/community/test_function_engines.py")
@pytest.mark.skipif(sys.platform == "win32", reason="Windows runs all tabs in one process")
@pytest.mark.asyncio
@pytest.mark.parametrize("allows_runtime", [False, True])
async def test_a_map_outlives_its_process_and_a_function_does_not(tmp_path, allows_runtime):
    code = """const seen = flow.get('seen') || new Map(), had = typeof flow.get('helper');
      flow.set('seen', seen.set(seen.size, 0));
      flow.set('helper', () => {});
      msg.payload = `${seen.size} ${had}`;
      return msg;"""
    flows = [
        entry | {"type": "function", "func": code} if entry["type"] == "python" else entry
        for entry in (*tab("a"), *tab("b"))
    ]
    (tmp_path / "flows.json").write_text(json.dumps(flows), "utf-8")
    values = {"network": {"http_port": 0}, "serve": {"processes": 2, "state": "state.sqlite"}}
    values["flows"] = {"code_network": allows_runtime}  # the runtime belongs to the main process
    settings = read_settings(tmp_path, {}).with_values(values)
    for size in (1, 2):
        runtime = await open_runtime(settings, RuntimeFiles(tmp_path), installed())
        try:
            async with aiohttp.ClientSession(runtime.url) as session:
                assert allows_runtime or await Served(session).processes()
                async with session.get("/b/count") as answer:
                    assert await answer.text() == f"{size} undefined"
        finally:
            await runtime.close()
