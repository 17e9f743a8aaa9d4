"""Community nodes and functions among the rest: core config nodes, libraries, sudden ends."""

import asyncio
import json
import os
import signal
import ssl
import sys
from contextlib import suppress
from pathlib import Path

import aiohttp
import psutil
import pytest
from nodered_cases.fixtures import Broker, make_certificate
from ports import free_port
from waiting import until

from vgd_kernel.model.errors import FlowInvalidError

pytestmark = [pytest.mark.asyncio, pytest.mark.integration, pytest.mark.exhaustive]


def node(id, code, **more):
    return {"id": id, "type": "scripted", "code": code, "wires": [["out"]], **more}


def function(id, func, module):
    libs = [{"var": module, "module": module}]
    return {"id": id, "type": "function", "func": func, "libs": libs, "wires": [["out"]]}


def payloads(messages):
    return [msg["payload"] for msg in messages]


@pytest.mark.needs("mosquitto")
async def test_traffic_goes_through_the_config_nodes_of_the_core(palette, tmp_path):
    async def greet(reader, writer):
        writer.write(b"secure")
        writer.close()

    await make_certificate(tmp_path)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "cert.pem", tmp_path / "key.pem")
    server = await asyncio.start_server(greet, "127.0.0.1", 0, ssl=context)
    mqtt_port = free_port()
    secure = """node.on('input', (msg, send, done) => require('tls')
      .connect(RED.nodes.getNode(config.tls).addTLSOptions({host: '127.0.0.1', port: msg.payload}))
      .on('data', (data) => { send({payload: String(data)}); done(); }).on('error', done));"""
    proxy = """const { url, noproxy, credentials } = RED.nodes.getNode(config.proxy);
      node.on('input', () => node.send({payload: [url, noproxy, credentials.username]}));"""
    echo = """const broker = RED.nodes.getNode(config.broker);
      broker.register(node);
      broker.subscribe('ping', 1, (topic, data) =>
        broker.publish({topic: 'pong', payload: `${data}!`, qos: 1, retain: true}), node.id);
      node.on('close', (done) => broker.deregister(node, done));"""
    tls = {"ca": str(tmp_path / "cert.pem"), "servername": "localhost", "verifyservercert": True}
    through = {"url": "http://127.0.0.1:1", "noproxy": ["a"], "credentials": {"username": "ann"}}
    broker = {"broker": "127.0.0.1", "port": mqtt_port, "clientid": "me"}
    entries = [
        {"id": "tls", "type": "tls-config", "z": "", **tls},
        {"id": "p", "type": "http proxy", "z": "", **through},
        {"id": "b", "type": "mqtt-broker", "z": "", **broker},
        node("secure", secure, tls="tls"),
        node("proxy", proxy, proxy="p"),
        node("echo", echo, broker="b"),
        {"id": "ask", "type": "mqtt out", "broker": "b", "topic": "ping", "retain": "true"},
        {"id": "hear", "type": "mqtt in", "broker": "b", "topic": "pong", "wires": [["out"]]},
    ]
    async with server, Broker(mqtt_port, tmp_path), palette.run(entries) as flow:
        port = server.sockets[0].getsockname()[1]
        assert payloads(await flow.ask("secure", port)) == ["secure"]
        assert payloads(await flow.ask("proxy")) == [["http://127.0.0.1:1", ["a"], "ann"]]
        await flow.until(lambda: flow.statuses.get("echo") == "connected")
        await flow.until(lambda: flow.statuses.get("ask", "").rpartition(".")[2] == "connected")
        await flow.ask("ask", "hello")
        await flow.until(lambda: flow.messages)
        assert flow.messages[0]["payload"] == "hello!"


async def test_a_status_is_shown_in_words_and_heard_as_its_key(palette):
    body = "this.status({text: msg.payload || RED._('node-red:common.status.not-connected')});"
    words = json.dumps({"mail": {"sending": "sending mail"}})
    palette.add_handler("mail", body, files={"locales/en-US/main.json": words})
    entries = [{"id": "m", "type": "mail"}, {"id": "s", "type": "status", "wires": [["out"]]}]
    async with palette.run(entries) as flow:
        for text, shown in {"mail.sending": "sending mail", "plc.test": "plc.test"}.items():
            (heard,) = await flow.ask("m", text)
            assert (heard["status"]["text"], flow.statuses["m"]) == (text, shown)
        await flow.ask("m")
        assert flow.statuses["m"] == "not connected"


async def test_a_package_can_use_a_core_config_node(palette):
    form = """<script>RED.nodes.registerType("pushes", {
      category: "test", inputs: 1, defaults: { server: { type: "websocket-listener" } }
    });</script>"""
    script = """module.exports = (RED) => RED.nodes.registerType("pushes", function (config) {
      RED.nodes.createNode(this, config);
      RED.nodes.getNode(config.server).on("opened", () => {});
    });"""
    palette.add("pushes", script, form)
    entries = [
        {"id": "ws", "type": "websocket-listener", "z": "", "path": "/ws"},
        {"id": "pushes", "type": "pushes", "server": "ws"},
    ]
    async with palette.run(entries) as flow:
        assert "pushes" not in [fault.node for fault in flow.run.faults()]


@pytest.mark.long
async def test_a_package_that_is_never_ready_does_not_hold_up_the_others(make_palette):
    palette = make_palette(node_silence_s=2)
    palette.add("waits", "module.exports = () => new Promise(() => {});")
    palette.add_handler("works", "this.send(msg)")
    entries = [
        {"id": "waits", "type": "waits"},
        {"id": "works", "type": "works", "wires": [["out"]]},
    ]
    async with palette.run(entries) as flow:
        assert "waits does not load: it was not ready after 6 s" in flow.statuses["waits"]
        assert payloads(await flow.ask("works", 1)) == [1]


async def test_a_node_that_ignores_done_gets_no_message_again_after_a_kill(palette):
    code = """node.on('input', function (msg, send, done) {
      node.send({payload: [msg.payload, process.pid]});
    });"""
    async with palette.run([node("a", code)]) as flow:
        flow.run.send("a", {"payload": "first"})
        flow.run.send("a", {"payload": "second"})
        await flow.until(lambda: len(flow.messages) == 2)
        os.kill(flow.messages[0]["payload"][1], signal.SIGKILL)
        await flow.until(lambda: any("is restarting" in line for line in flow.log))
        flow.run.send("a", {"payload": "third"})
        await flow.idle()
        assert [name for name, _ in payloads(flow.messages)] == ["first", "second", "third"]


async def test_a_function_finds_a_library_of_the_palette_and_answers_a_request(palette):
    answer = """msg.res._res.status(201).set('X-Name', msg.req.params.name).send(greeting);"""
    request = {"id": "in", "type": "http in", "method": "get", "url": "/:name", "wires": [["f"]]}
    entries = [request, function("keeps", "", "os"), function("f", answer, "greeting")]
    base = f"http://127.0.0.1:{palette.port}"
    async with palette.run(entries) as flow, aiohttp.ClientSession(base) as http:
        assert "vgd palette add greeting" in str(flow.run.problems[0])
        palette.add("greeting", "module.exports = 'hello';", main="main.js", **{"node-red": None})
        await flow.deploy(entries)
        assert not flow.run.problems
        async with http.get("/ann") as response:
            assert (response.status, response.headers["X-Name"]) == (201, "ann")
            assert await response.text() == "hello"


async def test_a_strict_run_refuses_a_missing_library_in_node_red_too(palette):
    with pytest.raises(FlowInvalidError, match="vgd palette add absent"):
        async with palette.run([function("f", "return {payload: absent};", "absent")], strict=True):
            pass


@pytest.mark.skipif(sys.platform == "win32", reason="needs process groups")
async def test_a_killed_python_takes_a_busy_node_js_and_its_children_along(tmp_path):
    func = """const child = child_process.spawn('sleep', ['600']);
      fs.writeFileSync(msg.payload, String(child.pid));
      for (;;);"""
    entry = function("f", func, "child_process") | {"wires": []}
    entry["libs"].append({"var": "fs", "module": "fs"})
    (tmp_path / "flow.json").write_text(json.dumps([entry]))
    (note := tmp_path / "pid").touch()
    python = await asyncio.create_subprocess_exec(
        *(Path(sys.executable).with_name("vgd"), "run", "flow.json"),
        *("--inject", f"f={json.dumps(str(note))}"),
        cwd=tmp_path,
    )
    try:
        await until(lambda: note.read_text() or python.returncode is not None)
        child = psutil.Process(int(note.read_text()))
        left = [child, child.parent()]
    finally:
        python.kill()
        await python.wait()
    async with asyncio.timeout(60):
        for process in left:
            with suppress(psutil.NoSuchProcess):
                await until(lambda process=process: process.status() == psutil.STATUS_ZOMBIE)
