"""Tabs that run whole in Node-RED's runtime, and what the run still knows and promises of them."""

import asyncio
import datetime
import os
import random
import signal
from functools import partial

import aiohttp
import pandas as pd
import pytest
from scripted_nodes import core, function, guest, python
from waiting import until

from vgd_kernel.engine.debugging.buffers import ValueCache
from vgd_kernel.engine.measurement.live_frames import LiveFrames
from vgd_kernel.engine.planning.compile import compile_flow
from vgd_kernel.engine.planning.islands import Guarantees, choose_engines, find_islands
from vgd_kernel.equipment import runtime_services
from vgd_kernel.model.catalog.community import EndsWhenIdle
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.services.confinement.config import SandboxSettings
from vgd_kernel.services.contexts.persistence import FilePersister
from vgd_kernel.services.inspection.retention import Retention
from vgd_kernel.toolkit.security.confinement import Policy

pytestmark = [pytest.mark.asyncio, pytest.mark.integration, pytest.mark.exhaustive]


def payloads(messages):
    return [msg["payload"] for msg in messages]


async def test_what_shares_with_an_island_joins_it_and_what_is_promised_stays(palette):
    tabs = ["home", "linked", "broker", "shares", "alone"]
    entries = [
        *({"id": id, "type": "tab", "label": id.title()} for id in tabs),
        {"id": "b", "type": "mqtt-broker", "broker": "127.0.0.1"},
        guest("g", "wait", "py", z="home"),
        core("wait", "delay", "away", z="home"),
        python("py", "", "behind", z="home"),
        core("behind", "json", z="home"),
        core("away", "link out", z="home", links=["here"]),
        core("here", "link in", z="linked"),
        core("pub", "mqtt out", z="linked", broker="b"),
        core("sub", "mqtt in", z="broker", broker="b", topic="a"),
        function("reads", "global.get('a')", z="shares"),
        function("apart", "flow.get('a')", z="alone"),
    ]
    plan = compile_flow(FlowDocument(entries), palette.registry, {})
    islands = find_islands(plan, Guarantees())
    assert islands.hosted == {"g", "wait", "away", "here", "pub", "sub", "reads"}
    engines = islands.engines(plan)
    assert [engines[id].engine for id in tabs] == [*["node-red"] * 4, "python"]
    assert 'a link with the tab "Home"' in engines["linked"].reason
    assert find_islands(plan, Guarantees(is_deployed=True)).hosted == {"g", "away", "here", "reads"}
    assert find_islands(plan, Guarantees(is_confined=True)).hosted == {"g"}
    assert "reads" not in find_islands(plan, Guarantees(guards_code=True)).hosted
    demanded = find_islands(plan, Guarantees(), lambda entry: "Why." * (entry["id"] == "apart"))
    assert demanded.reasons["alone"] == "Why."


async def test_code_network_applies_to_a_function_beside_a_community_node(palette, monkeypatch):
    settings = palette.settings.with_values({"flows": {"code_network": False}})
    monkeypatch.setattr(palette, "settings", settings)
    code = "net.createServer().listen(0, '127.0.0.1').close()"
    listens = function("listens", code, "out", libs=[{"var": "net", "module": "net"}])
    async with palette.run([guest("go", "listens"), listens]) as flow:
        (msg,) = await flow.ask("go")
    assert "code_network" in msg["error"]["message"]


async def test_a_step_in_python_waits_for_branches_in_node_red(palette):
    late = "setTimeout(() => node.send({...msg, late: true}), 100); return null"
    entries = [
        guest("go", "late", "drops", "last"),
        function("late", late, "last"),
        function("drops", "return null", "last"),
        function("last", "msg.payload = msg.late", "out", vgd={"wait": True}),
    ]
    async with palette.run(entries) as flow:
        assert payloads(await flow.ask("go")) == [True]


async def test_packages_and_functions_share_live_objects_the_flow_and_hooks(palette):
    start = """const store = new (class { #n = 1; seen = []; read() { return this.#n++; } })();
      context.global.set('store', store);
      RED.hooks.add('preDeliver.mine', ({source, destination}) => {
        store.seen.push(`${source.id}>${destination.node.type}`); })"""
    facts = """const ids = []; RED.nodes.eachNode((each) => ids.push(each.id));
      msg.payload = [ids.slice(0, 4), node.wires[0], RED.nodes.getNode('out').type,
        process.cwd()]"""
    answer = "msg.res._res.write(msg.req.get('X-A')); msg.res._res.end(msg.payload + msg.twice(2))"
    entries = [
        guest("owner", "use", start=start, body="msg.twice = (n) => 2 * n"),
        function("use", "msg.payload = msg.twice(global.get('store').read())", "out"),
        guest("facts", "out", body=facts),
        python("peek", "msg['payload'] = list(global_.get('store')['seen'])", "out"),
        core("in", "http in", "lends", url="/:name", method="get"),
        function("lends", "msg.twice = (n) => 2 * n", "visit"),
        python("visit", "msg['payload'] = msg['req']['params']['name']", "answer"),
        guest("answer", body=answer),
        function("js", "flow.set('n', (flow.get('n') ?? 0) + 1)", "py"),
        python("py", "flow.set('n', flow.get('n') + 1)", "js2"),
        function("js2", "flow.set('n', flow.get('n') + 1)"),
        function("typed", "flow.get('list').push(3 as number)", "lists", language="typescript"),
        python("grows", "flow.get('list').append(2)", "lists"),
        function("begins", "flow.set('list', [1])", "grows"),
        function("lists", "msg.payload = [flow.keys().sort(), flow.get('list')]", "out"),
    ]
    state = palette.folder / "state.sqlite"
    async with (
        palette.run(entries, persister=FilePersister(state)) as flow,
        aiohttp.ClientSession() as http,
    ):
        assert payloads(await flow.ask("owner")) == [2]
        assert payloads(await flow.ask("peek")) == [["owner>function", "use>debug"]]
        assert payloads(await flow.ask("facts")) == [
            [["t", "owner", "use", "facts"], ["out"], "debug", os.getcwd()]  # noqa: PTH109
        ]
        assert payloads(await flow.ask("peek"))[0][-1] == "facts>debug"
        assert payloads(await flow.ask("owner")) == [4]
        async with http.get(f"http://127.0.0.1:{palette.port}/ann", headers={"X-A": "hi,"}) as got:
            assert await got.text() == "hi,ann4"
        for _ in range(200):
            flow.run.send("js", {})
            await asyncio.sleep(0)
        await flow.idle()
        assert flow.run.snapshot()["contexts"]["memory"]["t"] == {"n": 600}
        assert payloads(await flow.ask("begins")) == [[["list", "n"], [1, 2]]]
        for _ in range(2):
            await flow.ask("begins")
            assert payloads(await flow.ask("typed"))[0][1] == [1, 2, 3]
        await flow.ask("js2")
    async with palette.run([], persister=FilePersister(state)) as flow:
        assert flow.run.contexts.read("t") == {"n": 601, "list": [1, 2, 3]}


async def test_the_canvas_sees_wires_that_stay_in_node_js(palette):
    burst = "for (let i = 1; i < msg.payload; i++) node.send({payload: i})"
    entries = [
        core("press", "inject", "burst", repeat="3600", payload="3", payloadType="num"),
        function("burst", burst, "g"),
        guest("g", "last", body="msg.payload *= 2"),
        function("last", "node.status({text: msg.payload}); msg.payload += 1"),
    ]
    retention = Retention()
    retention.policy = "first"
    async with palette.run(entries, prepare=retention.prepare) as flow:
        run, tapped = flow.run, []
        frames = LiveFrames(run, ValueCache())
        assert frames.next_frame()["engines"]["t"]["engine"] == "node-red"
        untap = run.tap("last", tapped.append)
        run.inject("press", {})
        await flow.idle()
        untap()
        data = retention.node_data("last")
        assert payloads(tapped) == payloads(m.msg for m in data.inputs[0].messages) == [2, 4, 6]
        assert payloads(m.msg for m in data.outputs[0].messages) == [3, 5, 7]
        handled = run.handled
        run.inject("press", {"payload": 1000})
        await flow.idle()
        assert run.handled - handled == 1
        counts = run.counters()["last"]
        assert (counts.received, counts.sent, flow.statuses["last"]) == (1003, (1003,), "2000")
        run.debugger.add("last", source="g")
        await flow.ask("burst", 1)
        (held,) = run.debugger.held()
        run.debugger.edit(held.id, {"payload": 50})
        run.debugger.clear()
        await flow.idle()
        assert (run.counters()["last"].received, flow.statuses["last"]) == (1004, "50")


async def test_links_subflows_listeners_and_timers_work_and_keep_the_run_busy(palette):
    inner = "context.set('n', 1); msg.payload = [env.get('SITE'), flow.get('$parent.a'), node.path]"
    ends = {"in": [{"wires": [{"id": "in"}]}], "out": [{"wires": [{"id": "in", "port": 0}]}]}
    later = "setTimeout(() => node.send(msg), 30); return"
    entries = [
        guest("g", "call", body="context.flow.set('a', 7)"),
        core("call", "link call", "wait", links=["callee"]),
        core("callee", "link in", "one"),
        core("one", "subflow:s", "py", env=[{"name": "SITE", "value": "inner"}]),
        {"id": "s", "type": "subflow", **ends},
        function("in", inner, z="s"),
        python("py", "", "back"),
        core("back", "link out", mode="return"),
        core(
            "wait", "delay", "later", pauseType="delay", timeout="30", timeoutUnits="milliseconds"
        ),
        function("later", later, "trigger"),
        core("trigger", "trigger", "away", op1type="nul", op2type="pay", duration="30"),
        core("away", "link out", links=["here"]),
        core("here", "link in", "out"),
        guest("before", "throws", "broken", "lacks"),
        function("throws", "throw new RangeError('far')"),
        function("broken", "}{"),
        function("lacks", "", libs=[{"var": "x", "module": "not-there"}]),
        function("heard", "node.status({text: os.EOL})", libs=[{"var": "os", "module": "os"}]),
        core("complete", "complete", "out", scope=["heard"]),
        core("status", "status", "out", scope=["heard"]),
        core("half", "join", "out", mode="custom", build="array", count="2"),
        core("limit", "delay", "out", pauseType="rate", rate="1", rateUnits="hour"),
    ]
    async with palette.run(entries) as flow:
        expected = ["inner", 7, "t/one/in"]
        assert payloads(await flow.ask("g")) == [expected]
        assert flow.run.contexts.read("in:one") == {"n": 1}
        assert flow.run.counters()["callee"].received == 1
        answers = []
        flow.run.answer_calls("cell", lambda call, msg: answers.append((call, msg["payload"])))
        await flow.ask("callee", _linkSource=[{"id": "c1", "node": "cell"}])
        assert answers == [("c1", expected)]
        errors = {m["error"]["source"]["id"]: m["error"] for m in await flow.ask("before")}
        assert errors["throws"]["message"] == "RangeError: far"
        assert "Function node:throws" in errors["throws"]["stack"]
        assert "SyntaxError" in errors["broken"]["message"]
        assert "vgd palette add not-there" in errors["lacks"]["message"]
        assert {fault.node for fault in flow.run.start_failures()} == {"broken", "lacks"}
        status, complete = await flow.ask("heard", 5)
        assert (status["status"]["text"], complete["payload"]) == (os.linesep, 5)
        assert payloads(await flow.ask("half", 1) + await flow.ask("half", 2)) == [[1, 2]]
        assert payloads(await flow.ask("limit", "passes")) == ["passes"]
        flow.run.send("limit", {"payload": "waits"})
        assert not await flow.run.idle(0.6)
        assert "waits" not in payloads(await flow.ask("limit", reset=True))


async def test_python_values_pass_through_an_island_and_nodes_move_with_their_contexts(palette):
    count = "context.set('n', msg.payload = (context.get('n') ?? 0) + 1)"
    plain = [function("count", count, "out")]
    table, moment = pd.DataFrame({"a": [1, 2]}), datetime.datetime(2020, 1, 1, microsecond=7)  # noqa: DTZ001
    topic = [{"t": "set", "p": "topic", "pt": "msg", "to": "x", "tot": "str"}]
    island = [
        guest("g", "change"),
        core("change", "change", "same", "split", rules=topic),
        function("same", "", "out"),
        core("split", "split", "out"),
        python("py", "", "behind"),
        core("behind", "change", "out", rules=topic),
    ]
    async with palette.run(plain) as flow:
        assert (payloads(await flow.ask("count")), flow.run.engines()) == ([1], {})
        await flow.deploy(plain + island)
        assert payloads(await flow.ask("count")) == [2]
        got = payloads(await flow.ask("g", table))
        assert [each for each in got if isinstance(each, dict)] == [{"a": 1}, {"a": 2}]
        assert [each.equals(table) for each in got if not isinstance(each, dict)] == [True]
        assert payloads(await flow.ask("py", moment)) == [moment]
        await flow.deploy(plain + island[:4])
        assert payloads(await flow.ask("count")) == [3]
        plain[0] |= {"name": "changed"}
        await flow.deploy(plain + island)
        assert payloads(await flow.ask("count")) == [1]
        await flow.deploy(plain)
        assert (payloads(await flow.ask("count")), flow.run.engines()) == ([2], {})


async def test_a_crash_loses_neither_contexts_nor_unacknowledged_messages(palette):
    gate = """node.on('input', (msg, send, done) => {
      node.status({text: process.pid});
      if (context.global.get('open')?.pid === process.pid) return;
      send(msg); done(); })"""
    entries = [
        guest("close", body="context.global.set('open', {pid: process.pid})"),
        function("count", "flow.set('n', (flow.get('n') ?? 0) + 1)", "gate"),
        core("gate", "scripted", "out", code=gate),
    ]
    async with palette.run(entries) as flow:
        run, acknowledged = flow.run, []

        async def hold(send):
            await flow.ask("close")
            flow.statuses.clear()
            send()
            await flow.until(lambda: flow.statuses.get("gate"))

        async def crash():
            os.kill(int(flow.statuses["gate"]), signal.SIGKILL)
            await flow.until(lambda: flow.messages)
            await flow.idle()
            return payloads(flow.messages), run.contexts.read("t")["n"]

        def send():
            run.send("count", {"payload": "a"})

        def acknowledge():
            acknowledged.append(dict(run.contexts.stores["memory"].values["t"]))

        await hold(send)
        assert await crash() == (["a"], 2)  # it is repeated from where it entered Node.js
        await hold(lambda: run.custody.accept(send, acknowledge))
        await until(lambda: [piece["node"] for piece in run.custody.pending()[0]] == ["count"])
        assert not acknowledged
        assert await crash() == (["a"], 4)  # also in custody
        await until(lambda: acknowledged)
        assert acknowledged == [{"n": 4}]


async def test_parts_have_distinct_ids_that_a_redelivery_reproduces(palette):
    parts = "send({...msg, payload: 1}); send({payload: 2}); msg.payload = 3"
    held = "node.on('input', (msg, send, done) => { node.status({text: 'held'}); %s })"
    later = "process.finish = () => { send({...msg, payload: 'old'}); done(); }"
    entries = [
        guest("g", "out", body=parts),
        function("f", parts.replace("send", "node.send"), "out"),
        core("slow", "scripted", "out", code=held % later),
    ]
    async with palette.run(entries) as flow:
        flow.run.custody.enable()
        for id in ("g", "f"):
            flow.run.send(id, {"_msgid": "same"})
            got = [(m["payload"], m["_msgid"]) for m in await flow.ask(id, _msgid="same")]
            assert (len(got), len(set(got)), len({msgid for _, msgid in got})) == (6, 3, 3), id
        flow.messages.clear()
        flow.run.send("slow", {"_msgid": "once", "payload": "new"})
        await flow.until(lambda: flow.statuses.get("slow"))
        await flow.deploy([*entries[:2], guest("slow", "out", body="process.finish()")])
        assert [(m["payload"], m["_msgid"]) for m in flow.messages] == [("new", "once")]


async def test_a_node_behind_another_hands_its_unfinished_messages_to_its_successor(palette):
    held = """node.on('input', (msg, send, done) => {
      node.status({text: msg.payload});
      msg.payload = 'late';
      (process.unfinished ??= []).push(() => { send(msg); done(); }); })"""
    first, slow = guest("first", "slow"), core("slow", "scripted", "out", code=held)
    successor = guest("slow", "out", body="process.unfinished.shift()()")
    async with palette.run([first, slow]) as flow:
        acknowledged = []

        async def hold(*texts):
            for text in texts:
                send = partial(flow.run.send, "first", {"payload": text})
                flow.run.custody.accept(send, partial(acknowledged.append, text))
            await flow.until(lambda: flow.statuses.get("slow") == texts[-1])

        await hold("a", "b")
        await flow.deploy([first, successor])
        assert (payloads(flow.messages), acknowledged) == (["a", "b"], ["a", "b"])
        await flow.deploy([first, slow])
        await hold("c")
        await flow.run.deploy(
            FlowDocument(e for e in flow.run.document if e["id"] != "slow"), "nodes"
        )
        await flow.until(lambda: any("removed or disabled" in line for line in flow.log))


async def test_messages_that_wait_in_a_switch_are_not_acknowledged(palette):
    entries = [
        function("many", "return [Array.from({length: 50}, (_, payload) => ({payload}))]", "if"),
        core("if", "switch", "g", property="payload", rules=[{"t": "else"}]),
        guest("g", "out"),
    ]
    async with palette.run(entries) as flow:
        seen = []
        send = partial(flow.run.send, "many", {})
        flow.run.custody.accept(send, lambda: seen.append(len(flow.messages)))
        await until(lambda: seen)
        assert (seen, len({msg["_msgid"] for msg in flow.messages})) == ([50], 50)


async def test_a_table_in_the_context_follows_its_users_between_v8_and_node_js(palette):
    fill = (
        "flow.set('all', Object.fromEntries([...Array(3000).keys()].map(i => ['d' + i, {n: 0}])))"
    )
    bump = "msg.payload = ++context.flow.get('all').d7.n"
    plain = [
        function("fill", fill),
        function("moves", bump, "out"),
        function("stays", bump, "out", language="typescript"),
        python(
            "py", "flow.set('all.d7.n', n := flow.get('all.d7.n') + 1)\nmsg['payload'] = n", "out"
        ),
    ]
    state, total, rng = palette.folder / "state.sqlite", 0, random.Random(1)
    async with palette.run(plain, persister=FilePersister(state)) as flow:
        await flow.ask("fill")
        for entries in (plain, [*plain, guest("g", "out", body=bump)], plain):
            await flow.deploy(entries)
            for entry in [*rng.choices(entries[1:], k=15), entries[1]]:
                total += 1
                assert payloads(await flow.ask(entry["id"])) == [total], entry["id"]
    async with palette.run([], persister=FilePersister(state)) as flow:
        table = flow.run.contexts.read("t")["all"]
        assert (len(table), table["d7"]) == (3000, {"n": total})


async def test_a_package_answers_the_request_of_a_sandboxed_flow(palette):
    answer = "msg.res._res.status(201).set('X-B', 'b').json([msg.req.get('X-A')])"
    entries = [core("in", "http in", "g", url="/a", method="get"), guest("g", body=answer)]
    sandbox = SandboxSettings(confine="deployments", sandbox_nodes=["npm:scripted", "http in"])
    async with (
        palette.run(entries, {Policy: sandbox.policy("deployments")}) as flow,
        aiohttp.ClientSession() as http,
        http.get(f"http://127.0.0.1:{palette.port}/a", headers={"X-A": "a"}) as got,
    ):
        assert "sandbox" in flow.run.engines()["t"].reason
        assert (got.status, got.headers["X-B"], await got.json()) == (201, "b", ["a"])


@pytest.mark.long
async def test_a_run_that_ends_when_idle_waits_for_nodes_that_never_call_done(palette):
    async def slow(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        await asyncio.sleep(2)
        writer.write(b"HTTP/1.1 204 No Content\r\n\r\n")
        writer.close()

    async with await asyncio.start_server(slow, "127.0.0.1", 0) as server:
        url = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        starts = {
            "timer": "setTimeout(reply, 2000); setTimeout(() => {}, 1e7); setInterval(() => {}, 9)",
            "program": "require('child_process').exec('sleep 2', reply)",
            "request": f"fetch('{url}').then(reply)",
        }
        handler = "node.on('input', msg => { const reply = () => node.send(msg); %s })"
        entries = [core(id, "scripted", "out", code=handler % code) for id, code in starts.items()]
        async with palette.run(entries, {EndsWhenIdle: EndsWhenIdle()}) as flow:
            for id in starts:
                assert payloads(await flow.ask(id, id)) == [id]


@pytest.mark.long
async def test_a_function_that_hangs_fails_its_message_and_a_package_has_time_to_close(
    make_palette,
):
    palette = make_palette(node_silence_s=3)
    palette.add_scripted()
    closes = """node.on('close', (done) =>
      setTimeout(() => { context.global.set('closed', true); done(); }, 3200))"""
    entries = [guest("g", "f", start=closes), function("f", "while (msg.payload);", "out")]
    async with palette.run(entries) as flow:
        flow.run.send("g", {"payload": True})
        await flow.until(lambda: flow.messages)
        assert '"function (f)" was processing' in flow.messages[0]["error"]["message"]
        assert payloads(await flow.ask("g", False)) == [False]
    assert flow.run.contexts.read("global") == {"closed": True}


async def test_a_stop_keeps_the_debug_messages_that_node_js_has_batched(palette):
    done = palette.folder / "done"
    body = """setTimeout(() => {
      for (let n = 0; n < 5; n++) this.send({payload: n});
      setTimeout(() => require("fs").writeFileSync(msg.payload, ""), 5);
    }, 300); this.send({payload: "first"})"""
    palette.add_handler("late", body)
    async with palette.run([core("late", "late", "out")]) as flow:
        flow.run.send("late", {"payload": str(done)})
        await until(done.exists)
    assert payloads(flow.messages) == ["first", 0, 1, 2, 3, 4]


@pytest.mark.parametrize("broker", ["a", "b"])
async def test_branches_that_meet_in_a_connection_get_a_warning_about_order(palette, broker):
    entries = [
        *({"id": id, "type": "mqtt-broker", "broker": "127.0.0.1"} for id in "ab"),
        guest("g") | {"wires": [["filter", "pump"]]},
        core("filter", "rbe", "valve"),
        core("valve", "mqtt out", broker="a"),
        core("pump", "mqtt out", broker=broker),
    ]
    plan = compile_flow(FlowDocument(entries), palette.registry, {})
    warnings = choose_engines(plan, Guarantees(is_deployed=True), runtime_services()).warnings
    assert [x.node for x in warnings if "order matters" in str(x)] == ["filter"] * (broker == "a")
