import asyncio
import os
import signal
import socket

import aiohttp
import psutil
import pytest

from vgd_kernel.model import Node, NodeSpec

pytestmark = [pytest.mark.asyncio, pytest.mark.integration, pytest.mark.exhaustive]


def node(id, code, wires=("out",), **more):
    return {"id": id, "type": "scripted", "code": code, "wires": [list(wires)], **more}


def on_input(id, body, wires=("out",), **more):
    return node(id, f"node.on('input', (msg, send, done) => {{ {body} }});", wires, **more)


def answers(id, expression, **more):
    return on_input(id, f"msg.payload = {expression}; send(msg); done();", **more)


def payloads(messages):
    return [msg["payload"] for msg in messages]


async def test_a_guest_has_the_wires_contexts_environment_and_listeners_of_the_run(palette):
    config = {"id": "c", "type": "scripted-config", "z": "", "code": "node.host = config.host"}
    facts = """[RED.nodes.getNode(config.server).host, node.credentials.token, node._wireCount,
      RED.util.evaluateNodeProperty('SITE', 'env', node), context.flow.get('seen'), node.id]"""
    inner = answers(
        "in",
        "[node.id, RED.util.getSetting(node, 'SITE'), context.flow.get('$parent.seen')]",
        z="s",
        wires=(),
    )
    entries = [
        {**config, "host": "plc.test", "name": "c"},
        answers("facts", facts, server="c", credentials={"token": "hush"}, g="g"),
        {"id": "g", "type": "group", "env": [{"name": "SITE", "value": "hall"}]},
        on_input(
            "keeps", "context.flow.set('seen', [1]); context.flow.get('seen').push(2); done()"
        ),
        on_input("fails", "done(Object.assign(new RangeError('far'), {code: 'E1'}))"),
        on_input(
            "late", "setTimeout(() => { node.status({text: 7}); send([null, msg]); done(); }, 20)"
        )
        | {"wires": [[], ["out"]]},
        node("old", "node.on('input', (msg) => setTimeout(() => node.send(msg), 20))"),
        {"id": "complete", "type": "complete", "scope": ["late"], "wires": [["out"]]},
        {"id": "status", "type": "status", "scope": ["late"], "wires": [["out"]]},
        {
            "id": "s",
            "type": "subflow",
            "in": [{"wires": [{"id": "in"}]}],
            "out": [{"wires": [{"id": "in", "port": 0}]}],
        },
        inner,
        {
            "id": "one",
            "type": "subflow:s",
            "wires": [["out"]],
            "env": [{"name": "SITE", "value": "inner"}],
        },
    ]
    async with palette.run(entries) as flow:
        await flow.ask("keeps")
        assert flow.run.contexts.read("t") == {"seen": [1, 2]}
        expected = ["plc.test", "hush", 1, "hall", [1, 2], "facts"]
        assert payloads(await flow.ask("facts")) == [expected]
        assert payloads(await flow.ask("one")) == [["one-in", "inner", [1, 2]]]
        (caught,) = await flow.ask("fails", 5)
        assert (caught["payload"], caught["error"]["source"]["id"]) == (5, "fails")
        assert (caught["error"]["message"], caught["error"]["code"]) == ("RangeError: far", "E1")
        late = await flow.ask("late", 1)
        assert [msg["status"]["text"] for msg in late if "status" in msg] == ["7"]
        assert [msg["payload"] for msg in late if "status" not in msg] == [1, 1]
        assert payloads(await flow.ask("old", 2)) == [2]


async def test_only_what_changed_restarts_and_the_process_ends_with_the_last_guest(palette):
    code = """let count = 0;
      node.on('input', (msg) => node.send({payload: [++count, process.pid]}));
      node.on('close', (removed, done) => { context.global.set(node.id, removed); done(); });"""
    first, second = node("a", code), node("b", code)
    async with palette.run([first, second]) as flow:
        ((_, pid),) = payloads(await flow.ask("a"))
        await flow.ask("b")
        palette.add_handler("later", "this.send(msg)")
        later = {"id": "c", "type": "later", "wires": [["out"]]}
        await flow.deploy([first | {"wires": [["c"]]}, second | {"name": "other"}, later])
        assert payloads(await flow.ask("a") + await flow.ask("b")) == [[2, pid], [1, pid]]
        assert flow.run.contexts.read("global") == {"b": False}
        palette.add_handler("later", "this.send({payload: 'updated'})", version="2.0.0")
        await flow.deploy([first | {"wires": [["c"]]}, second, later])
        assert payloads(await flow.ask("a")) == ["updated"]
        assert not psutil.pid_exists(pid)
        ((_, pid),) = payloads(await flow.ask("b"))
        await flow.deploy([])
        assert flow.run.contexts.read("global") == {"a": True, "b": True}
        assert not psutil.pid_exists(pid)
        await flow.deploy([first])
        assert payloads(await flow.ask("a"))[0][0] == 1
    assert flow.run.contexts.read("global")["a"] is False


async def test_a_killed_companion_comes_back_and_loses_no_message(palette):
    slow = on_input(
        "slow", "setTimeout(() => { msg.pid = process.pid; send(msg); done(); }, msg.payload)"
    )
    async with palette.run([slow]) as flow:
        for number in range(300):
            flow.run.send("slow", {"payload": number})
        await flow.until(lambda: flow.messages)
        os.kill(flow.messages[0]["pid"], signal.SIGKILL)
        flow.run.send("slow", {"payload": 300})
        await flow.idle()
        assert set(payloads(flow.messages)) == set(range(301))
        assert len({msg["pid"] for msg in flow.messages}) == 2


async def test_a_bad_package_shows_its_reason_and_the_others_go_on(palette):
    palette.add("syntax", "module.exports = (")
    palette.add("future", "require('node:not-yet')", engines={"node": ">=99"})
    palette.add("native", "require('./build/Release/addon.node')")
    palette.add("quits", "process.exit(3)")
    with socket.create_server(("127.0.0.1", 0)) as taken:
        listen = f"require('net').createServer().listen({taken.getsockname()[1]}, '127.0.0.1')"
        entries = [
            *({"id": name, "type": name} for name in ("syntax", "future", "native", "quits")),
            {"id": "c", "type": "scripted-config", "z": "", "code": listen},
            node("port", "", server="c"),
            node("secret", "node.credentials.token.trim()"),
            node("timer", "setImmediate(() => { throw new Error('later'); })"),
            on_input("exits", "setImmediate(() => process.exit(1))"),
            on_input("deep", "for (let i = 0; i < 300; i++) msg = {msg}; send(msg); done();"),
            answers("good", "(console.log('noise'), process.stdout.write('\\0\\n'), 1)"),
        ]
        async with palette.run(entries) as flow:
            await flow.until(lambda: {"port", "timer"} <= flow.statuses.keys())
            for id, reason in {
                "syntax": "syntax does not load: SyntaxError",
                "future": "future asks for Node.js >=99",
                "native": "C++ compiler",
                "quits": "process.exit(3)",
                "port": "EADDRINUSE",
                "secret": "It is missing the credentials token",
                "timer": "Error: later",
            }.items():
                assert reason in flow.statuses[id]
            for id, reason in {"syntax": "load", "exits": "exit(1)", "deep": "200 levels"}.items():
                assert reason in (await flow.ask(id))[0]["error"]["message"]
            assert payloads(await flow.ask("good")) == [1]
            await flow.until(lambda: "noise" in flow.log)
            assert not any("is restarting" in line for line in flow.log)


async def test_a_message_that_ends_the_process_is_given_up_and_those_behind_it_are_not(palette):
    body = "if (msg.payload === 'bad') process.reallyExit(9); send(msg); done();"
    async with palette.run([on_input("a", body)]) as flow:
        flow.run.send("a", {"payload": "bad"})
        messages = await flow.ask("a", "good")
        assert payloads(messages) == ["bad", "good"]
        assert "Node.js exited with code 9" in messages[0]["error"]["message"]


async def test_a_package_that_loops_for_ever_is_left_out_and_the_others_go_on(make_palette):
    palette = make_palette(node_silence_s=3)
    palette.add_scripted()
    palette.add_handler("spins", "setImmediate(() => { for (;;); })")
    async with palette.run([{"id": "spins", "type": "spins"}, answers("good", "1")]) as flow:
        flow.run.send("spins", {"payload": 0})
        await flow.until(lambda: flow.statuses.get("spins"))
        assert "did not respond" in flow.statuses["spins"]
        assert payloads(await flow.ask("good"))[-1] == 1


async def test_a_node_that_ends_the_process_when_it_starts_is_left_out(palette):
    async with palette.run([node("bad", "process.reallyExit(4)"), answers("good", "1")]) as flow:
        assert "Node.js exited with code 4" in flow.statuses["bad"]
        assert payloads(await flow.ask("good")) == [1]


async def test_a_full_flow_holds_a_source_in_node_up(palette):
    # The flood starts after the input is confirmed; until then, Python reads whatever arrives.
    flood = """node.on('input', async () => {
      node.send({payload: -1});
      for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate);
      for (let i = 0; i < 3000; i++) node.send({payload: i, pad: 'x'.repeat(2000)});
    })"""
    waits = {"id": "waits", "type": "gate", "wires": [["out"]]}
    opened, arrived = asyncio.Event(), []

    class Gate(Node):
        spec = NodeSpec(type="gate", category="test", color="#FFFFFF", icon="function")

        def start(self, ctx):
            ctx.on_room(lambda has_room: ctx.status(text="room" if has_room else "full"))

            async def receive(msg):
                arrived.append(msg["payload"])
                await opened.wait()
                if msg["payload"] == 2999:
                    ctx.send(msg)

            return receive

    palette.registry.add(Gate)
    async with palette.run([node("flood", flood, ["waits"]), waits], queue_limit=100) as flow:
        flow.run.send("flood", {})
        await flow.until(lambda: flow.statuses.get("waits") == "full")
        assert not await flow.run.idle(0.3)
        assert len(arrived) < 500
        opened.set()
        await flow.until(lambda: flow.messages)
        assert arrived == list(range(-1, 3000))


async def test_routes_and_websockets_of_guests_are_on_the_port_of_the_flows(palette):
    routes = """
      RED.httpNode.post('/own/echo', (req, res) => req.pipe(res.set('X-Seen', req.query.a)));
      RED.httpNode.get('/own/flow/:name', (req, res) => node.send({req, res: {_res: res}}));
      RED.httpAdmin.get('/ports', (req, res) => res.json(['a']));
      const runtime = Object.keys(require.cache).find((file) => file.includes('@node-red'));
      const { Server } = require('module').createRequire(runtime)('ws');
      new Server({server: RED.server, path: '/own/ws'})
        .on('connection', (ws) => ws.on('message', (data) => ws.send(data)));"""
    guard = (
        "if (msg.req.get('X-Key')) send(msg); else msg.res._res.status(401).json({no: 1}); done();"
    )
    name = {"t": "set", "p": "payload", "pt": "msg", "to": "req.params.name", "tot": "msg"}
    entries = [
        node("routes", routes, ["name"]),
        {
            "id": "in",
            "type": "http in",
            "method": "get",
            "url": "/core/:name",
            "wires": [["guard"]],
        },
        on_input("guard", guard, ["name"]),
        {"id": "name", "type": "change", "rules": [name], "wires": [["response"]]},
        {"id": "response", "type": "http response"},
    ]
    base = f"http://127.0.0.1:{palette.port}"
    async with palette.run(entries) as flow, aiohttp.ClientSession(base) as http:

        async def get(path, **headers):
            async with http.get(path, headers=headers) as response:
                return response.status, await response.text()

        async with http.post("/own/echo?a=b%20c", data=b"x" * 900_000) as response:
            assert (response.headers["X-Seen"], len(await response.read())) == ("b c", 900_000)
        assert await get("/own/flow/ann") == (200, "ann")
        assert await get("/core/bob", **{"X-Key": "1"}) == (200, "bob")
        assert await get("/core/bob") == (401, '{"no":1}')
        assert (await get("/ports"))[0] == 404
        answer = await flow.run.shared_state.offered("routes", "admin").answer("GET", "ports")
        assert (answer["status"], answer["body"]) == (200, "WyJhIl0=")
        async with http.ws_connect("/own/ws") as ws:
            await ws.send_str("hello")
            await ws.send_bytes(b"\0")
            assert (await ws.receive_str(), await ws.receive_bytes()) == ("hello", b"\0")
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.1", palette.port))


async def test_guests_use_config_nodes_of_the_core(palette):
    facts = """[RED.nodes.getNode(config.tls).addTLSOptions({}).rejectUnauthorized,
      RED.nodes.getNode(config.broker).clientid, RED.nodes.getNode(config.broker).username]"""
    broker = {"broker": "127.0.0.1", "port": palette.port, "clientid": "me", "autoConnect": False}
    entries = [
        {"id": "tls", "type": "tls-config", "z": "", "verifyservercert": False},
        {"id": "b", "type": "mqtt-broker", "z": "", "credentials": {"user": "ann"}, **broker},
        {"id": "publish", "type": "mqtt out", "broker": "b", "topic": "a"},
        answers("facts", facts, tls="tls", broker="b"),
    ]
    async with palette.run(entries) as flow:
        assert payloads(await flow.ask("facts")) == [[False, "me", "ann"]]  # one connection for all


async def test_a_type_that_is_registered_late_runs(palette):
    script = """module.exports = RED => setTimeout(() => {
      RED.nodes.registerType("late", function (config) {
        RED.nodes.createNode(this, config);
        this.on("input", () => this.send({ payload: config.zoom }));
      });
    }, 100);"""
    form = """<script type="text/html" data-template-name="late"></script>
    <script>$.get("is-there", answer => {
      if (answer === "true")
        RED.nodes.registerType("late",
          { defaults: { zoom: { value: ":)" } }, inputs: 1, outputs: 1 });
    });</script>"""
    palette.add("late", script, form)
    async with palette.run([{"id": "n", "type": "late", "zoom": "4", "wires": [["out"]]}]) as flow:
        assert payloads(await flow.ask("n")) == ["4"]
