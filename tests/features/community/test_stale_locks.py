"""A restart ends timers and calls, and must not restore the locks that they would release."""

import copy
import os
import signal

import pytest

from vgd_kernel.engine.planning.compile import compile_flow
from vgd_kernel.engine.state.contexts import Contexts
from vgd_kernel.engine.state.resumed_loops import loop_starts
from vgd_kernel.engine.state.stale_locks import release_stale_locks
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.services.contexts.persistence import FilePersister

pytestmark = pytest.mark.exhaustive

TAKE = "if (flow.get('k')) return; flow.set('k', true);"
FREE = "flow.set('k', false);"
TIMER = f"setTimeout(() => {{ {FREE} }}, 9);"
SLEEP = "await new Promise(r => setTimeout(r, 9));"
READ = {"type": "change", "rules": [{"t": "set", "p": "was", "to": "k", "tot": "flow"}]}
END = {"wires": [[]]}
REQUEST = {"type": "http request"}
SWITCH = {"type": "switch", "property": "k", "propertyType": "flow", "rules": [{"t": "null"}]}
FORMULA = SWITCH | {"property": "$flowContext('k')", "propertyType": "jsonata"}
COMPARE = {"type": "switch", "rules": [{"t": "neq", "v": "k", "vt": "flow"}]}
PREVIOUS = {"type": "switch", "property": "payload", "rules": [{"t": "neq", "v": "", "vt": "prev"}]}


def change(to):
    return {
        "type": "change",
        "rules": [{"t": "set", "p": "k", "pt": "flow", "to": to, "tot": "bool"}],
    }


def restore(values, *chain, holding=()):
    """Return the flow context of a chain of nodes after a restart, and the warnings."""
    entries = [
        {"id": f"n{n}", "z": "t", "type": "function", "wires": [[f"n{n + 1}"]]}
        | ({"func": node} if isinstance(node, str) else node)
        for n, node in enumerate(chain)
    ]
    entries[-1]["wires"] = [[]]
    plan = compile_flow(FlowDocument([{"id": "t", "type": "tab"}, *entries]), installed(), {})
    assert len(plan.nodes) == len(chain)
    contexts = Contexts(plan.flow, {}, {"contexts": {"memory": {"t": copy.deepcopy(values)}}})
    warnings = [text for _, text in release_stale_locks(contexts, plan.nodes, plan.nodes, holding)]
    return contexts.read("t"), warnings


@pytest.mark.parametrize(
    ("value", "chain"),
    [
        (True, [TAKE + TIMER]),
        (True, [{"func": f"let a: number; {TAKE} {TIMER}", "language": "typescript"}]),
        (True, [f"{TAKE} try {{ {SLEEP} if (msg.a) return }} finally {{ {FREE} }}"]),
        (True, [f"{TAKE} fs.readFile(msg.path, () => {{ {FREE} }})"]),
        (True, [f"{TAKE} setInterval(() => flow.set('n', flow.get('n') + 1), 9)"]),
        (True, [f"{TAKE} tick(); function tick() {{ setTimeout(tick, 9) }}"]),
        (True, [f"{TAKE} while (msg.more) {{ {SLEEP} }}"]),
        (True, [f"{TAKE} flow.set('tools', {{twice(x) {{ return 2 * x }}}})"]),
        (True, [{"initialize": f"{TAKE} setInterval(tick, 9)"}]),
        (True, [f"let k = flow.get('k'); if (!k) {{ k = true; {TIMER} }} flow.set('k', k)"]),
        (True, [(TAKE + TIMER).replace("'k'", "msg.topic")]),
        (False, [f"{FREE} setTimeout(() => flow.set('k', true), 9)"]),
        ("open", ["flow.set('k', 'open'); setTimeout(() => flow.set('k', 'shut'), 9)"]),
        (17, ["if (!flow.get('k')) flow.set('k', +setInterval(tick, 9))"]),
        (17, [TAKE.replace("true", "Date.now()") + TIMER]),
        (3, [TAKE.replace("true", "9") + "setInterval(() => flow.set('k', flow.get('k') - 1), 9)"]),
        (2, [f"flow.set('k', flow.get('k') + 1); {SLEEP} flow.set('k', flow.get('k') - 1)"]),
        (True, [TAKE, REQUEST, FREE]),
        (True, [FORMULA, change("true"), "setInterval(tick, 9)"]),
        (True, [f"const on = {{false() {{ flow.set('k', true); {TIMER} }}}}; on[flow.get('k')]()"]),
        (True, [READ, change("true"), "if (!msg.was) setInterval(tick, 9)"]),
        (True, [TAKE + "return {action: 'subscribe', topic: 'a'}"]),
        (True, [TAKE + "msg.action = 'connect'; return msg"]),
        (True, [TAKE + "fs.watch('a', () => node.send({}))"]),
        (True, [TAKE, "setTimeout(() => node.send(msg), 9)", change("false")]),
        (True, [SWITCH, change("true"), REQUEST, change("false")]),
        (True, [SWITCH, change("true"), "setInterval(tick, 9)"]),
        (True, [SWITCH, "setInterval(tick, 9)", change("true")]),
        (True, [SWITCH | {"wires": [["n1", "n2"]]}, change("true") | END, "setInterval(tick, 9)"]),
    ],
)
def test_a_lock_is_left_out_and_data_stays(value, chain):
    values, warnings = restore({"k": value, "n": 5}, *chain)
    assert values == {"n": 5}
    assert [text.endswith("were reset: 'k'.") for text in warnings] == [True]


def test_a_lock_inside_an_object_is_reset_beside_its_data():
    code = """const all = flow.get('all') || {}, one = all[msg.topic] ??= {mode: 'idle', n: 0};
      one.n++;
      if (one.mode === 'idle') { one.mode = 'run'; setTimeout(() => { one.mode = 'idle' }, 9) }
      flow.set('all', all)"""
    values, [warning] = restore({"all": {"a": {"mode": "run", "n": 3}, "b": {"mode": "off"}}}, code)
    assert values == {"all": {"a": {"mode": "idle", "n": 3}, "b": {"mode": "off"}}}
    assert warning.endswith("'all.a.mode'.")


@pytest.mark.parametrize(
    "visit",
    ["light(all.find(r => r.id === msg.id))", "all.forEach(light)", "for (let r of all) light(r)"],
)
def test_a_lock_in_an_item_of_an_array_is_reset(visit):
    code = f"""const all = flow.get('all'), off = room => {{ room.on = false }};
      function light(r) {{ if (!r.on) {{ r.on = true; setTimeout(off, 9, r) }} }} {visit}"""
    assert restore({"all": [{"id": 1, "on": True}]}, code)[0] == {"all": [{"id": 1, "on": False}]}


@pytest.mark.parametrize(
    ("default", "guard", "free"),
    [
        ("{m: 'idle'}", "if (s.m === 'idle') {", {"m": "idle"}),
        ("{m: null}", "if (s.m === null) {", {"m": None}),
        ("load()", "if (false === s.m) {", {"m": False}),
        ("{m: 0}", "switch (s.m) { case 2: break; case 0:", {"m": 0}),
        ("{}", "if (!s.m) {", {}),
        ("{m: -1}", "if (s.m < 0) {", {"m": "on"}),
    ],
)
def test_a_flag_inside_an_object_gets_its_initial_value_or_stays(default, guard, free):
    code = f"const s = flow.get('s') || {default}; {guard} s.m = 'on'; setInterval(tick, 9) }}"
    values, [warning] = restore({"s": {"m": "on", "n": 3}}, code)
    assert values == {"s": {**free, "n": 3}}
    assert ("were reset" in warning) == (free != {"m": "on"})


@pytest.mark.parametrize("visit", ["idle.forEach(poll)", "for (const each of idle) poll(each)"])
def test_a_flag_that_a_filter_tests_is_reset(visit):
    code = f"""const idle = flow.get('all').filter(t => !t.on);
      function poll(t) {{ t.on = true; setInterval(tick, 9) }} {visit}"""
    assert restore({"all": [{"id": 1, "on": True}]}, code)[0] == {"all": [{"id": 1}]}


def test_a_flag_that_a_logical_assignment_tests_is_named():
    code = "function start() { setInterval(tick, 9); return true } flow.get('s').on ??= start()"
    assert "'s.on'" in restore({"s": {"on": True}}, code)[1][0]


@pytest.mark.parametrize("number", ["msg.n + 1", "msg.n - 1", "1 + msg.n"])
def test_a_key_with_a_calculated_number_matches_all_numbers(number):
    code = (TAKE + TIMER).replace("'k'", f"'pump' + ({number})")
    assert restore({"pump1": True, "pump2": True, "fan": True}, code)[0] == {"fan": True}


def test_a_computed_key_does_not_match_the_keys_of_other_code():
    code = (TAKE + TIMER).replace("'k'", "`${msg.topic}`")
    assert restore({"pump": True, "k": True}, code, change("true"))[0] == {"k": True}


@pytest.mark.parametrize(
    ("value", "chain"),
    [
        (4, ["flow.set('k', flow.get('k') + 1); setTimeout(() => node.send(msg), 9)"]),
        (True, ["flow.set('k', !flow.get('k')); setTimeout(() => node.status({}), 9)"]),
        (True, ["if (flow.get('k')) setInterval(tick, 9)"]),
        (True, [{"initialize": "setInterval(() => { if (cold()) flow.set('k', true) }, 9)"}]),
        (7, ["if (!flow.get('k')) flow.set('k', 0); flow.set('k', flow.get('k') + 1)"]),
        (True, [f"{TAKE} msg.items.forEach(() => {{ {FREE} }})"]),
        (False, [TAKE + TIMER]),
    ],
)
def test_data_beside_a_timer_stays_without_a_warning(value, chain):
    assert restore({"k": value}, *chain) == ({"k": value}, [])


@pytest.mark.parametrize(
    ("value", "chain"),
    [
        ([1], ["const k = flow.get('k'); if (k.push(1) === 1) setTimeout(() => k.pop(), 9)"]),
        (7, ["const k = flow.get('k') + 1; flow.set('k', k); if (k < 2) setInterval(tick, 9)"]),
        (7, [f"flow.set('k', flow.get('k') + 1); {SLEEP} if (a) flow.set('k', flow.get('k') - 1)"]),
        (True, [f"if (msg.manual) flow.set('k', true); else {{ {TAKE} {TIMER} }}"]),
        (True, [{"func": TAKE + TIMER, "initialize": "if (flow.get('k')) setTimeout(stop, 9)"}]),
        (True, [{"func": TAKE + TIMER, "initialize": f"if (flow.get('k')) {TIMER}"}]),
        (True, [{"initialize": f"flow.set('lock', () => {{ flow.set('k', true); {TIMER} }})"}]),
        ([1], ["const r = pick(flow.get('k')); r.on = 1; setTimeout(() => { r.on = 0 }, 9)"]),
        (True, [change("true") | END, REQUEST, FREE]),
        (9, [TAKE.replace("true", "msg.payload.kwh") + "setInterval(tick, 9)"]),
        (True, [TAKE, REQUEST]),
        (True, [{"func": "msg.off = flow.get('k')", "finalize": "flow.set('k', true)"}]),
        ([1], [f"flow.get('k').push(1); {SLEEP} flow.set('k', flow.get('k').filter(x => x > 1))"]),
        ("day", [COMPARE, "flow.set('k', msg.payload)", "setInterval(tick, 9)"]),
        (1, ["if (!flow.keys().length) { flow.set('k', 1); setInterval(tick, 9) }"]),
        (True, [TAKE + "Number.prototype.pad = String"]),
        (7, [{"initialize": "if (!flow.get('k')) { flow.set('k', 0); toF = c => c * 1.8 + 32 }"}]),
        (True, [f"if (msg.on) {{ {TAKE} }} else {TIMER}"]),
        (9, [SWITCH, "setInterval(tick, 9)", "flow.set('k', Date.now())"]),
        (False, [f"{FREE} setTimeout(() => msg.ok && flow.set('k', true), 9)"]),
        (0, [f"flow.set('k', flow.get('k') - 1); {SLEEP} flow.set('k', flow.get('k') + 1)"]),
        (True, [TAKE, REQUEST, f"if (msg.statusCode > 299) {FREE}"]),
    ],
)
def test_a_value_that_could_be_data_stays_with_a_warning(value, chain):
    values, [warning] = restore({"k": value}, *chain)
    assert values == {"k": value}
    assert "kept these context values: 'k'." in warning


def test_a_lock_that_travels_with_the_message_is_named():
    take = "const pump = flow.get('pump'); pump.busy = true; msg.pump = pump; return msg"
    _, [warning] = restore({"pump": {"busy": True, "n": 2}}, take, REQUEST, "msg.pump.busy = false")
    assert "kept these context values: 'pump.busy'." in warning
    assert not restore({"pump": {"n": 2}}, take, REQUEST, "msg.pump.n += 1")[1]


def test_a_flag_stays_if_its_code_would_erase_a_total():
    start = f"{TAKE} flow.set('kwh', 0); setInterval(tick, 9)"
    node = {"initialize": start, "func": "flow.set('kwh', flow.get('kwh') + msg.payload)"}
    values, [warning] = restore({"k": True, "kwh": 7}, node)
    assert values == {"k": True, "kwh": 7}
    assert "kept these context values: 'k'." in warning


def test_a_flag_is_reset_if_only_its_interval_resets_a_total():
    start = "if (!flow.get('k')) { flow.set('k', true); setInterval(() => flow.set('n', 0), 9) }"
    assert restore({"k": True, "n": 7}, f"{start} flow.set('n', flow.get('n') + 1)")[0] == {"n": 7}


def test_a_lock_stays_for_a_message_that_is_delivered_again():
    assert restore({"k": True}, TAKE, REQUEST, FREE, holding={"n1"}) == ({"k": True}, [])
    assert restore({"k": True}, TAKE, REQUEST, FREE, holding={"n0"})[0] == {}


def test_a_lock_stays_while_a_link_call_has_its_message():
    caller = TAKE, {"type": "link call", "links": ["n3"]}, {"func": FREE} | END
    called = {"type": "link in"}, REQUEST, {"type": "link out", "mode": "return"}
    assert restore({"k": True}, *caller, *called, holding={"n4"})[0] == {"k": True}
    assert restore({"k": True}, *caller, *called)[0] == {}


@pytest.mark.parametrize("take", [[TAKE], [SWITCH, change("true")]])
@pytest.mark.parametrize("kind", ["http request", "mqtt out", "udp out"])
def test_a_lock_that_a_reply_releases_is_named_while_it_is_taken(take, kind):
    chain = *take, {"type": kind} | END, FREE
    values, [warning] = restore({"k": True}, *chain)
    assert values == {"k": True}
    assert "kept these context values: 'k'" in warning
    assert restore({"k": False}, *chain)[1] == []


def test_a_lock_beside_a_request_is_named_if_a_reply_computes_it():
    source, reply = {"type": "inject", "wires": [["n1", "n2"]]}, "flow.set('k', msg.payload > 0)"
    chain = source, {"func": TAKE} | END, {"type": "mqtt out"} | END, reply
    assert "kept these context values: 'k'" in restore({"k": True}, *chain)[1][0]


def test_code_that_is_too_complex_gets_a_warning():
    calls = "".join(f"function f{n}() {{ f{n + 1}(); f{n + 1}() }}" for n in range(25))
    values, [warning] = restore({"k": True}, f"{calls} f0(); {TAKE} {TIMER}")
    assert values == {"k": True}
    assert "too complex" in warning


@pytest.mark.integration
@pytest.mark.asyncio
@pytest.mark.parametrize("nodejs", [{}, {"node": "no-such-node"}])
async def test_timers_start_again_after_each_restart(make_palette, tmp_path, nodejs):
    code = """const polled = context.get('polled') ?? new Set();
      context.set('polled', polled);
      if (polled.has(msg.topic)) return null;
      polled.add(msg.topic);
      setInterval(() => {}, 1e6);
      flow.set('starts', (flow.get('starts') ?? 0) + 1);
      return {payload: flow.get('starts')}"""
    palette = make_palette(**nodejs)
    entries = [{"id": "f", "type": "function", "func": code, "wires": [["out"]]}]
    for starts in (1, 2, 3):
        async with palette.run(entries, persister=FilePersister(tmp_path / "state")) as flow:
            assert [msg["payload"] for msg in await flow.ask("f", topic="a")] == [starts]
            assert await flow.ask("f", topic="a") == []
            assert any("were reset: 'polled.a'" in line for line in flow.log) == (starts > 1)


@pytest.mark.integration
@pytest.mark.asyncio
async def test_a_timer_starts_again_after_nodejs_has_crashed(make_palette):
    code = f"{TAKE} setInterval(() => {{}}, 1e6); return {{payload: process.pid}}"
    libs = [{"var": "process", "module": "process"}]
    entries = [{"id": "f", "type": "function", "func": code, "libs": libs, "wires": [["out"]]}]
    async with make_palette().run(entries) as flow:
        [first] = await flow.ask("f")
        os.kill(first["payload"], signal.SIGKILL)
        await flow.until(lambda: any("were reset: 'k'" in line for line in flow.log))
        [second] = await flow.ask("f")
        assert second["payload"] != first["payload"]


@pytest.mark.integration
@pytest.mark.asyncio
@pytest.mark.parametrize(("timer", "passed"), [("setInterval", [1, 1]), ("setTimeout", [1, 0])])
@pytest.mark.parametrize("node", [{"type": "rbe"}, PREVIOUS])
async def test_a_filter_lets_an_interval_start_again(make_palette, tmp_path, node, timer, passed):
    code = f"{timer}(() => {{}}, 50); return msg"
    entries = [
        {"id": "changed", **node, "wires": [["f"]]},
        {"id": "f", "type": "function", "func": code, "wires": [["out"]]},
    ]
    for count in passed:
        async with make_palette().run(entries, persister=FilePersister(tmp_path / "s")) as flow:
            assert len(await flow.ask("changed", "on")) == count


@pytest.mark.integration
@pytest.mark.asyncio
async def test_a_timer_starts_again_after_its_tab_has_changed_engines(make_palette):
    code = f"{TAKE} setInterval(() => {{}}, 1e6); return msg"
    poller = {"id": "f", "type": "function", "func": code, "wires": [["out"]]}
    async with make_palette().run([poller]) as flow:
        assert [len(await flow.ask("f")) for _ in range(2)] == [1, 0]
        await flow.deploy([poller, poller | {"id": "g", "func": "return this.msg"}])
        assert [len(await flow.ask("f")) for _ in range(2)] == [1, 0]


@pytest.mark.integration
@pytest.mark.asyncio
@pytest.mark.parametrize("mode", ["delay", "queue", "timed"])
async def test_the_saved_message_of_a_delay_counts_as_held(make_palette, tmp_path, mode):
    delay = {"type": "delay", "pauseType": mode, "timeoutUnits": "hours", "rateUnits": "hour"}
    entries = [
        {"id": "f", "type": "function", "func": f"{TAKE} return msg", "wires": [["wait", "out"]]},
        delay | {"id": "wait", "wires": [[]]},
    ]
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "s")) as flow:
        flow.run.send("f", {})
        await flow.until(lambda: flow.messages)
    saved = FilePersister(tmp_path / "s")
    assert Contexts(flow.run.contexts.flow, {}, saved.snapshot).nodes_with_messages() == {"wait"}
    await saved.end()


@pytest.mark.integration
@pytest.mark.asyncio
async def test_a_parents_flag_is_reset_and_a_blocking_trigger_is_named(make_palette, tmp_path):
    code = TAKE.replace("'k'", "'$parent.k'") + "setInterval(() => {}, 1e6); return msg"
    entries = [
        {"id": "once", "type": "trigger", "duration": "0", "wires": [["f"]]},
        {"id": "f", "type": "function", "func": code, "wires": [["out"]]},
    ]
    for node in ("once", "f"):
        async with make_palette().run(entries, persister=FilePersister(tmp_path / "s")) as flow:
            assert len(await flow.ask(node)) == 1
    assert any("send it msg.reset" in line for line in flow.log)


@pytest.mark.integration
@pytest.mark.asyncio
async def test_a_trigger_that_waits_for_a_timers_reset_is_named(make_palette, tmp_path):
    code = "setTimeout(() => node.send([null, {reset: true}]), 1e6); return msg"
    entries = [
        {"id": "gate", "type": "trigger", "duration": "0", "wires": [["f"]]},
        {"id": "f", "type": "function", "func": code, "outputs": 2, "wires": [["out"], ["gate"]]},
    ]
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "s")) as flow:
        flow.run.send("gate", {})
        await flow.until(lambda: flow.messages)
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "s")) as flow:
        assert any("send it msg.reset" in line for line in flow.log)


@pytest.mark.integration
@pytest.mark.asyncio
@pytest.mark.parametrize(("setup", "is_skipped"), [("", True), ("flow.set('a', 1);", False)])
async def test_a_restart_adds_no_message_to_a_loop(make_palette, tmp_path, setup, is_skipped):
    entries = [
        {"id": "start", "type": "inject", "once": True, "wires": [["setup"]]},
        {"id": "setup", "type": "function", "func": f"{setup} return msg", "wires": [["poll"]]},
        {"id": "poll", "type": "function", "func": "return msg", "wires": [["wait", "out"]]},
        {"id": "wait", "type": "delay", "pauseType": "delay", "timeoutUnits": "hours"}
        | {"wires": [["poll"]]},
        {"id": "end", "type": "inject", "once": True, "onceDelay": 0.3, "wires": [["out"]]}
        | {"props": [{"p": "end", "v": "1"}]},
    ]

    def start():
        return make_palette().run(entries, settles=False, persister=FilePersister(tmp_path / "s"))

    for count in (2, 2 - is_skipped):
        async with start() as flow:
            await flow.until(lambda n=count: len(flow.messages) >= n)
            assert ["end" in msg for msg in flow.messages].count(False) == count - 1
    assert any("get a new one" in line for line in flow.log) != is_skipped
    async with start() as flow:
        await flow.run.deploy(flow.run.document, "full")
        await flow.until(lambda: any("end" not in msg for msg in flow.messages))


@pytest.mark.integration
@pytest.mark.asyncio
async def test_a_lock_that_no_analysis_finds_is_still_logged(make_palette, tmp_path):
    code = "if (Reflect.apply(flow.get, flow, ['k'])) return; flow.set('k', 1); setInterval(f, 1e6)"
    entries = [{"id": "f", "type": "function", "func": f"{code}; function f() {{}}"}]
    for count in (0, 1):
        async with make_palette().run(entries, persister=FilePersister(tmp_path / "s")) as flow:
            await flow.ask("f")
        assert flow.engine_notes.count("""Restored in "T": 'k'.""") == count


def wired(id, type, *receivers, **fields):
    return {"id": id, "z": "t", "type": type, "wires": [list(receivers)], **fields}


CALLED = [wired("in", "link in", "wait"), wired("next", "link out", mode="return")]
BACK = wired("next", "junction", "poll")


@pytest.mark.parametrize(
    ("nodes", "expected"),
    [
        ([wired("poll", "link call", "poll", links=["in"]), *CALLED], [True]),
        ([wired("poll", "link call", links=["in"]), *CALLED], []),
        ([wired("poll", "change"), wired("c", "complete", "wait", scope=["poll"]), BACK], [True]),
        ([wired("poll", "change"), wired("c", "catch", "wait"), BACK], [True]),
        ([wired("poll", "change"), wired("c", "catch", "wait")], []),
        ([wired("poll", "function", "wait", func="msg.a = new Map(); return msg"), BACK], [False]),
        ([wired("poll", "function", "wait", initialize="flow.set('a', 1)"), BACK], [False]),
        ([wired("poll", "change", "wait"), wired("i", "inject", "poll", repeat=1), BACK], [False]),
    ],
)
def test_a_loop_is_found_through_calls_and_listeners(nodes, expected):
    own = [wired("start", "inject", "poll", once=True), wired("wait", "delay", "next"), *nodes]
    plan = compile_flow(FlowDocument([{"id": "t", "type": "tab"}, *own]), installed(), {})
    assert len(plan.nodes) == len(own)
    assert [each.is_redundant for each in loop_starts(plan.nodes, {"wait"})] == expected


@pytest.mark.integration
@pytest.mark.asyncio
@pytest.mark.parametrize(("others", "count"), [([], 1), ([wired("in", "link in", "wait")], 2)])
async def test_a_deploy_keeps_a_loops_message_only_if_it_may_be_other_work(
    make_palette, tmp_path, others, count
):
    entries = [
        wired("start", "inject", "wait", "out", once=True),
        wired("wait", "delay", "wait", pauseType="delay", timeoutUnits="hours"),
        *others,
    ]
    saved = FilePersister(tmp_path / "s")
    async with make_palette().run(entries, settles=False, persister=saved) as flow:
        flow.run.custody.enable()
        await flow.until(lambda: flow.messages)
        await flow.run.deploy(flow.run.document, "full")
        await flow.until(lambda: len(flow.messages) == 2)
        held, _ = flow.run.contexts.holders["wait"]
        assert len(list(held())) == count
        assert any("get a new one" in line for line in flow.log) == (count == 2)


def test_a_status_node_may_start_a_loop_again():
    own = [wired("up", "status", "wait", scope=[]), wired("wait", "delay", "wait")]
    plan = compile_flow(FlowDocument([{"id": "t", "type": "tab"}, *own]), installed(), {})
    assert list(loop_starts(plan.nodes, {"wait"})) == [("up", False, ())]


@pytest.mark.integration
@pytest.mark.asyncio
async def test_restored_copies_are_named_on_a_tab_without_functions(make_palette, tmp_path):
    rule = {"t": "set", "p": "job", "pt": "flow", "to": "payload", "tot": "msg"}
    entries = [
        wired("store", "change", "wait", "out", rules=[rule]),
        wired("wait", "delay", pauseType="delay", timeoutUnits="hours"),
    ]
    for count in (0, 1):
        saved = FilePersister(tmp_path / "s")
        async with make_palette().run(entries, settles=False, persister=saved) as flow:
            flow.run.send("store", {"payload": {}})
            await flow.until(lambda: flow.messages)
        assert sum("are now copies" in line for line in flow.log) == count


@pytest.mark.parametrize(
    ("start", "is_kept"),
    [
        (f"if (flow.get('k')) {{ close(); {FREE} }}", True),
        (f"const was = flow.get('k'); {FREE} if (was === true) close()", True),
        (f"if (flow.get('k') === undefined) {FREE}", False),
        (f"if (!flow.get('k')) {FREE}", False),
    ],
)
def test_on_start_sees_a_flag_from_which_it_recovers(start, is_kept):
    values, _ = restore({"k": True}, {"func": TAKE + TIMER, "initialize": start})
    assert values == ({"k": True} if is_kept else {})
