"""What users are told about the engine of a function, and how they repair a stored context."""

import asyncio
import itertools
import json
import re
import urllib.request

import httpx
import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from ports import free_port
from waiting import until

from vgd_kernel.app import sandbox_warnings
from vgd_kernel.cli.main import main
from vgd_kernel.engine.debugging.buffers import ValueCache
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.engine.measurement.live_frames import LiveFrames
from vgd_kernel.engine.planning.islands import Guarantees, find_islands
from vgd_kernel.features.community.installation import Installation
from vgd_kernel.features.community.runtime_directory import RuntimeDirectory
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.errors import FlowInvalidError, ThrownError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.nodes.common.debug import TOGGLE
from vgd_kernel.services.contexts.persistence import FilePersister
from vgd_kernel.services.contexts.sqlite_store import SqliteStore
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.http_server import FlowHttpServer
from vgd_kernel.toolkit.js.inspection import inspect
from vgd_kernel.toolkit.js.kinds import ArrayValue, ObjectValue
from vgd_kernel.toolkit.js.mustache import compile_template
from vgd_kernel.toolkit.js.values import to_json_text
from vgd_kernel.toolkit.net.http import HttpServer
from vgd_kernel.toolkit.telemetry.events import DebugMessage, to_records

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]

CODE = """const seen = flow.get('seen') || new Map();
flow.set('seen', seen.set(seen.size, 0));
return {payload: [seen.size, flow.get('total'), this.msg.topic]};"""
FUNCTION = {"id": "f", "type": "function", "func": CODE, "wires": [["out"]]}


def test_check_names_the_engine_and_the_reason(tmp_path, capsys):
    entries = [{"id": "t", "type": "tab", "label": "Pumps"}, FUNCTION | {"z": "t", "wires": [[]]}]
    entries.append({"id": "go", "type": "inject", "z": "t", "wires": [["f"]]})
    (tmp_path / "a.json").write_text(json.dumps(entries))
    assert main(["check", "--strict", str(tmp_path / "a.json")]) == 0
    note = """The tab "Pumps" runs in Node-RED's runtime. The node "function (f)" uses `this`"""
    assert note in capsys.readouterr().out


@pytest.mark.parametrize(
    ("code", "note"),
    [
        ("return msg", "All JavaScript functions run on the Python engine."),
        ("msg.a = {toString: 1}", "uses `toString`"),
        ("msg.a = msg.a.match(/(?<b>.)/).groups", "of the type match"),
        ("msg.payload = 90n", "uses the BigInt `90n`."),
        ("msg.a = JSON.parse(msg.a, (k, v) => flow.get(k))", "with a reviver"),
        ("const s = []; s.mode = 1", "uses an assignment to `.mode`"),
        ("msg.at = Object.assign(new Date(0), {zone: 1})", "uses an assignment to"),
    ],
)
def test_check_explains_the_choice_of_engine(tmp_path, capsys, code, note):
    (tmp_path / "a.json").write_text(json.dumps([FUNCTION | {"func": code, "wires": [[]]}]))
    main(["check", str(tmp_path / "a.json")])
    assert note in capsys.readouterr().out


def test_a_sandboxed_deployment_has_warnings_of_its_own():
    document = FlowDocument([FUNCTION | {"wires": [[]]}])
    warning = sandbox_warnings(document, installed())[-1]
    assert "cannot run it in a sandbox" in str(warning)
    assert not sandbox_warnings(FlowDocument([FUNCTION | {"func": "return msg"}]), installed())


def test_a_sandbox_names_the_types_that_other_functions_do_not_get():
    document = FlowDocument([FUNCTION | {"func": "flow.set('m', new Map())", "wires": [[]]}])
    assert "as plain objects" in str(sandbox_warnings(document, installed())[-1])


def test_check_names_what_differs_only_in_a_deployment(tmp_path, capsys):
    entries = [
        {"id": "go", "type": "inject", "wires": [["f"]]},
        FUNCTION | {"wires": [["changed", "out"]]},
        {"id": "changed", "type": "rbe", "wires": [["out"]]},
        {"id": "out", "type": "debug"},
    ]
    (tmp_path / "a.json").write_text(json.dumps(entries))
    assert main(["check", "--strict", str(tmp_path / "a.json")]) == 0
    assert re.search("In a deployment: .*changed.* may pass or fall", capsys.readouterr().out)


@pytest.mark.asyncio
async def test_without_nodejs_the_function_runs_with_a_warning(make_palette):
    async with make_palette(node="no-such-node").run([FUNCTION]) as flow:
        (warning,) = [each for each in flow.run.problems if each.code == "engine"]
        assert (warning.severity, warning.node) == ("warning", "f")
        assert "lacks msg and env" in warning.finding
        assert "vgd palette runtime" in warning.finding
        assert flow.log == [warning.finding]


@pytest.mark.asyncio
@pytest.mark.parametrize(("prefix", "is_in_runtime"), [("", False), ("class Login {}", True)])
async def test_credentials_do_not_follow_a_redirect_to_another_host(
    make_palette, prefix, is_in_runtime
):
    seen = []

    async def answer(request):
        seen.append([request.headers.get(name) for name in ("Authorization", "Cookie")])
        if request.path == "/file":
            raise web.HTTPFound(f"http://localhost:{request.url.port}/copy")
        return web.Response(text="content")

    code = f"{prefix}\nreturn {{headers: {{Authorization: 'Bearer made-up', Cookie: 'a=1'}}}};"
    async with RawTestServer(answer) as server:
        url = str(server.make_url("/file"))
        request = {"id": "get", "type": "http request", "url": url, "wires": [["out"]]}
        entries = [FUNCTION | {"func": code, "wires": [["get"]]}, request]
        async with make_palette().run(entries) as flow:
            assert (await flow.ask("f"))[0]["payload"] == "content"
            assert bool(flow.engine_notes) == is_in_runtime
    assert seen == [["Bearer made-up", "a=1"], [None, None]]


@pytest.mark.asyncio
async def test_a_live_frame_has_the_reason_for_the_engine(make_palette):
    async with make_palette().run([FUNCTION]) as flow:
        assert LiveFrames(flow.run, ValueCache()).next_frame()["engines"]["f"]["reason"]


@pytest.mark.asyncio
@pytest.mark.parametrize("target", ["{}", "[]"])
async def test_a_proxy_is_left_out_of_the_saved_context(make_palette, tmp_path, caplog, target):
    proxy = f"new Proxy({target}, {{get: (all, key) => all[key] ?? 7}})"
    code = f"flow.set('limits', flow.get('limits') ?? {proxy}); return {{n: flow.get('limits').x}}"
    for _ in range(2):
        saved = FilePersister(tmp_path / "state")
        async with make_palette().run([FUNCTION | {"func": code}], persister=saved) as flow:
            assert (await flow.ask("f"))[0]["n"] == 7
    assert "'limits'" in caplog.text


@pytest.mark.asyncio
@pytest.mark.parametrize("path", ["payload.valueOf", "text.link", "list['values']"])
async def test_a_switch_sees_inherited_properties_of_a_functions_object(make_palette, path):
    rule = {"property": path, "rules": [{"t": "nnull"}], "wires": [["out"]]}
    function = FUNCTION | {"func": "return {payload: {}, text: 'a', list: []}", "wires": [["s"]]}
    async with make_palette().run([function, {"id": "s", "type": "switch", **rule}]) as flow:
        assert len(await flow.ask("f")) == 1


def test_a_run_with_a_state_file_names_all_that_it_restores(tmp_path, capsys):
    function = FUNCTION | {"func": "flow.set('busy', true); return msg", "z": "t"}
    filter = {"id": "out", "type": "rbe", "name": "changes", "z": "t"}
    entries = [{"id": "t", "type": "tab", "label": "Pumps"}, function, filter]
    (path := tmp_path / "a.json").write_text(json.dumps(entries))
    for is_restored in (False, True):
        main(["run", str(path), "--inject", "f=1", "--until-idle", "--state", str(tmp_path)])
        line = """Restored in "Pumps": "changes" (node), 'busy'."""
        assert (line in capsys.readouterr().err) == is_restored


@pytest.mark.asyncio
async def test_a_context_value_that_is_slow_to_copy_is_named_once(make_palette):
    code = "this.flow.set('rows', Array.from({length: 30000}, (_, i) => ({i}))); return msg"
    async with make_palette().run([FUNCTION | {"func": code}]) as flow:
        for _ in range(2):
            await flow.ask("f")
            flow.run.contexts.update()
    assert sum("'rows'" in line and "over 25,000 objects" in line for line in flow.log) == 1


@pytest.mark.asyncio
async def test_the_isolate_restores_types_and_leaves_out_timers(make_palette, tmp_path, caplog):
    code = """const kinds = flow.get('kinds') ??
        {map: new Map(), set: new Set(), i: new Int8Array(1)};
      for (let i = 0; i < 50; i++) kinds.map.set(kinds.map.size, new Date(0));
      kinds.set.add(kinds.i[0]++);
      flow.set('kinds', kinds);
      const had = typeof context.get('timer');
      context.set('timer', setTimeout(() => {}, 1));
      return {payload: [kinds.map.size, kinds.map.get(0).getTime(), kinds.set.size, had]};"""
    palette, entries = make_palette(node="no-such-node"), [FUNCTION | {"func": code}]
    for n in (1, 2, 3):
        async with palette.run(entries, persister=FilePersister(tmp_path / "state")) as flow:
            assert (await flow.ask("f"))[0]["payload"] == [50 * n, 0, n, "undefined"]
    assert "Could not save 'timer'" in caplog.text


@pytest.mark.asyncio
async def test_a_timer_that_a_change_node_reads_can_be_cleared(make_palette):
    start = "flow.set('t', setTimeout(() => {}, 1e6)); return msg"
    rule = {"t": "set", "p": "t", "pt": "msg", "to": "t", "tot": "flow"}
    entries = [
        FUNCTION | {"func": start, "wires": [["c"]]},
        {"id": "c", "type": "change", "rules": [rule], "wires": [["g"]]},
        FUNCTION | {"id": "g", "func": "clearTimeout(msg.t); return {payload: msg.t._destroyed}"},
    ]
    async with make_palette().run(entries) as flow:
        assert (await flow.ask("f"))[0]["payload"] is True


def joining(make, read):
    join = {"id": "j", "type": "join", "mode": "custom", "build": "array", "count": "2"}
    return [
        FUNCTION | {"func": f"{make}; return msg", "wires": [["j"]]},
        join | {"wires": [["g"]]},
        FUNCTION | {"id": "g", "func": f"return {{payload: msg.payload.map({read})}}"},
    ]


@pytest.mark.asyncio
async def test_a_waiting_message_keeps_its_types_over_a_restart(make_palette, tmp_path):
    entries = joining(
        "msg.payload = [new Map([[1, 2]]), new Uint16Array(1), new Error('x'), 10n ** 20n]",
        "all => all.map(each => each.constructor.name).join() + all[0].get(1)",
    )
    palette = make_palette(node="no-such-node")
    async with palette.run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        flow.run.send("f", {})
        await flow.run.idle(1)
    async with palette.run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        assert (await flow.ask("f"))[0]["payload"] == ["Map,Uint16Array,Error,BigInt2"] * 2


@pytest.mark.asyncio
async def test_an_error_keeps_its_stack_in_a_join_and_over_a_restart(make_palette, tmp_path):
    make = """const error = flow.get('e') ?? new Error('jam');
      flow.set('e', error);
      msg.payload = error"""
    entries = joining(make, "e => [e.stack.split('\\n')[1].trim(), Object.keys(e)]")
    palette = make_palette()
    async with palette.run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        flow.run.send("f", {})
        await flow.run.idle(1)
    async with palette.run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        assert (await flow.ask("f"))[0]["payload"] == [["at Function node:f:2:32", []]] * 2


@pytest.mark.asyncio
async def test_the_log_names_what_saving_the_state_changes(make_palette, tmp_path, caplog):
    entries = joining(
        """context.count = 1;
        const plant = context.get('plant') || {};
        context.set('plant', plant);
        plant.n = 1;
        msg.payload = plant""",
        "each => 1",
    )
    entries[0] |= {"name": "Plant", "initialize": "context.set('f', () => 1)"}
    entries[1]["build"], entries[2]["func"] = "merged", ""
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        flow.run.send("f", {})
        await flow.ask("f")
        log = "\n".join(flow.log)
    assert "A restart does not restore context.count" in log
    assert "It sends copies" in log
    assert """Could not save 'f' in the context of "Plant":""" in caplog.text


COUNTS = """const pump = flow.get(msg.topic) || {n: 0};
flow.set(msg.topic, pump);
pump.n += msg.payload;
return msg.quiet ? null : {topic: msg.topic, payload: pump}"""
JOIN = {"type": "join", "mode": "custom", "count": "2"}
DELAY = {"type": "delay", "pauseType": "delay", "timeout": "100", "timeoutUnits": "seconds"}


@pytest.mark.asyncio
@pytest.mark.parametrize("is_durable", [False, True])
async def test_nodes_that_hold_messages_in_python_send_current_objects(
    make_palette, tmp_path, is_durable
):
    holders = {
        "delay": DELAY,
        "array": JOIN | {"build": "array", "count": "3"},
        "object": JOIN | {"build": "object", "count": "3"},
    }
    entries = [
        FUNCTION | {"id": f"to {id}", "func": COUNTS, "wires": [[id, "late"]]} for id in holders
    ]
    entries += [fields | {"id": id, "wires": [["out"]]} for id, fields in holders.items()]
    entries += [DELAY | {"id": "late", "wires": [["out"]]}]
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        if is_durable:
            flow.run.custody.enable()

        async def payloads(id, count, **msg):
            flow.messages.clear()
            flow.run.send(id, msg)
            await flow.until(lambda: len(flow.messages) == count)
            return [each["payload"] for each in flow.messages]

        for id in holders:
            for topic, more, quiet in (("a", 0, False), ("b", 0, False), ("a", 5, True)):
                flow.run.send(f"to {id}", {"topic": id + topic, "payload": more, "quiet": quiet})
        await until(lambda: flow.run.contexts.read("t").get("objecta") == {"n": 5})
        await until(lambda: len([*flow.run.contexts.holders["late"][0]()]) == 6)
        assert await payloads("delay", 2, flush=True) == [{"n": 5}, {"n": 0}]
        assert await payloads("late", 6, flush=True) == [{"n": 0}] * 6  # a later wire gets clones
        assert await payloads("array", 1, payload=1) == [[{"n": 5}, {"n": 0}, 1]]
        joined = {"objecta": {"n": 5}, "objectb": {"n": 0}, "c": 1}
        assert await payloads("object", 1, payload=1, topic="c") == [joined]
        assert flow.log == []


@pytest.mark.asyncio
async def test_an_object_under_several_keys_is_one_object_after_a_restart(make_palette, tmp_path):
    code = """if (!flow.get('all')) {
        const pump = {n: 0};
        flow.set('all', new Map([['p', pump]]));
        context.set('current', pump);
        global.set('active', new Set([pump]));
        flow.set('equal', {n: 0});
      }
      context.get('current').n++;
      if (msg.payload) return {payload: [flow.get('all').get('p'), ...global.get('active'),
        flow.get('equal')].map(each => each.n)};"""
    palette, entries = make_palette(), [FUNCTION | {"func": code}]
    for n in (1, 2, 3):
        async with palette.run(entries, persister=FilePersister(tmp_path / "state")) as flow:
            answers = [each["payload"] for each in await flow.ask("f", n != 2)]
            assert (answers, flow.log) == ([[n, n, 0]] * (n != 2), [])


@pytest.mark.asyncio
async def test_a_link_between_keys_is_restored_or_named_in_the_log(make_palette, tmp_path):
    restored = ["[]", "new Map()", "new Set()", "new Error('x')", "/a/", "new Int16Array(2)"]
    named = ["new Date(0)", "new Date(NaN)", "Buffer.from('ab')"]
    code = f"""const all = [{", ".join(named + restored)}];
      if (!flow.get('a0')) {{
        all.forEach((each, n) => (flow.set('a' + n, each), flow.set('b' + n, {{each}})));
        const memory = new Uint16Array(4);
        flow.set('whole', memory);
        flow.set('x', memory.subarray(1, 2));
        flow.set('y', Buffer.from(memory.buffer, 6));
        flow.set('pooled', Buffer.from('cd'));
        flow.set('now', new Date());
      }}
      return {{payload: all.map((_, n) => flow.get('a' + n) === flow.get('b' + n).each)}};"""
    move = "flow.set('before', flow.get('now')); flow.set('now', new Date())"
    entries = [FUNCTION | {"func": code}, FUNCTION | {"id": "move", "func": move}]
    palette = make_palette()
    async with palette.run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        await flow.ask("f")
        flow.run.contexts.read("t")
        await flow.ask("move")
    pairs = re.findall(r"'(\w+)' and '(\w+)' share a date", "".join(flow.log))
    assert pairs == [("a0", "b0"), ("a1", "b1"), ("a2", "b2"), ("whole", "x"), ("whole", "y")]
    async with palette.run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        assert (await flow.ask("f"))[0]["payload"][len(named) :] == [True] * len(restored)


LINKS = """const [date, plain] = [new Date(), {}];
flow.set('a', date); flow.set('b', [date]); flow.set('c', plain); flow.set('d', [plain]);"""


@pytest.mark.asyncio
async def test_sqlite_advises_a_state_file_only_for_links_that_it_restores(make_palette, tmp_path):
    stores = {"s": SqliteStore("s", tmp_path / "db", flush_interval_s=60)}
    async with make_palette().run([FUNCTION | {"func": LINKS}], context_stores=stores) as flow:
        await flow.ask("f")
    await stores["s"].close()
    dates, objects = flow.log
    assert "'a' and 'b' share a date" in dates
    assert "values c, d share an object" in objects


@pytest.mark.asyncio
async def test_the_python_engine_names_the_keys_that_may_lose_links(make_palette, tmp_path):
    palette, persister = make_palette(node="no-such-node"), FilePersister(tmp_path / "state")
    async with palette.run([FUNCTION | {"func": LINKS}], persister=persister) as flow:
        assert "at most the data of these keys: a, b, c, d" in "".join(flow.log)


@pytest.mark.asyncio
async def test_the_log_names_each_value_that_is_more_than_its_data(make_palette, tmp_path):
    inexact = {
        "getter": "{in: [{get a() { return 1 }}]}",
        "frozen": "Object.freeze({})",
        "bare": "Object.create(null)",
        "hidden": "Object.defineProperty({}, 'a', {value: 1})",
        "tagged": "Object.assign(new Set(), {a: 1})",
        "regexp": "Object.assign(/a/g, {lastIndex: 1})",
        "twice": "[bytes, bytes]",
        "dates": "Array(2).fill(new Date())",
        "views": "[bytes, bytes.subarray(1)]",
        "apart": "[bytes.subarray(0, 1), bytes.subarray(2), bytes.subarray(0, 1)]",
        "length": "Object.defineProperty({}, 'length', {value: 1})",
    }
    kinds = ["Buffer.alloc(1)", "Buffer.alloc(9000)", "new Int16Array(9000)", "new Date()", "/a/"]
    changes = ["o.a = 1", "o[Symbol()] = 1", "Object.defineProperty(o, 'a', {})"]
    changes += ["Object.preventExtensions(o)"]
    for n, (kind, change) in enumerate(itertools.product(kinds, changes)):
        inexact[f"changed{n}"] = f"(o => ({change}, o))({kind})"
    exact = "[new Date(), /a/g, new Error('x'), new Map(), new Set([{}]), bytes, Buffer.from('b')]"
    exact += f".concat([{', '.join(kinds)}], Array(2).fill(new Int8Array(1)))"
    sets = "".join(f"flow.set('{key}', {code});" for key, code in inexact.items())
    code = f"const bytes = Buffer.from('abc'); {sets} flow.set('exact', {exact})"
    persister = FilePersister(tmp_path / "state")
    async with make_palette().run([FUNCTION | {"func": code}], persister=persister) as flow:
        await flow.ask("f")
    assert re.findall(r"only the data of '(\w+)'", "".join(flow.log)) == list(inexact)


@pytest.mark.asyncio
async def test_sorting_an_array_of_the_context_sorts_the_stored_array(make_palette, tmp_path):
    code = """if (!flow.get('a')) flow.set('a', [2, 1]);
      return {payload: flow.get('a'), was: flow.get('a')[0]}"""
    sort = {"id": "s", "type": "sort", "targetType": "msg", "wires": [["out"]]}
    entries = [FUNCTION | {"func": code, "wires": [["s"]]}, sort]
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        assert [(await flow.ask("f"))[0]["was"] for _ in range(2)] == [2, 1]


@pytest.mark.asyncio
@pytest.mark.parametrize("keeps_state", [False, True])
async def test_a_rate_limit_and_a_trigger_send_clones(make_palette, tmp_path, keeps_state):
    holders = [
        {"id": "rate", "type": "delay", "pauseType": "rate", "rate": "1000"},
        {"id": "last", "type": "trigger", "op1type": "nul", "op2type": "payl", "duration": "1"},
    ]
    entries = [FUNCTION | {"id": "g", "func": "msg.payload.n += 100; return msg"}]
    for holder in holders:
        sender = {"id": f"to {holder['id']}", "func": COUNTS, "wires": [[holder["id"]]]}
        entries += [FUNCTION | sender, holder | {"wires": [["g"]]}]
    persister = FilePersister(tmp_path / "state") if keeps_state else None
    async with make_palette().run(entries, persister=persister) as flow:
        assert ("rate" in flow.run._starter.hosts.islands.hosted) != keeps_state
        for id, n in itertools.product(("rate", "last"), (101, 102)):
            assert (await flow.ask(f"to {id}", 1, topic=id))[0]["payload"] == {"n": n}


@pytest.mark.asyncio
async def test_a_python_node_sees_an_object_as_it_is_on_delivery(make_palette):
    burst = "return [[1, 1, 1].map(payload => ({topic: 'pump', payload}))]"
    entries = [
        FUNCTION | {"func": burst, "wires": [["count"]]},
        FUNCTION | {"id": "count", "func": COUNTS},
    ]
    async with make_palette().run(entries) as flow:
        assert [msg["payload"] for msg in await flow.ask("f")] == [{"n": 3}] * 3


@pytest.mark.asyncio
async def test_a_function_gets_a_new_copy_of_a_json_variable(make_palette):
    env = [{"name": "CFG", "type": "json", "value": '{"n": 0}'}]
    code = "return {payload: ++env.get('CFG').n}"
    entries = [
        {"id": "group", "type": "group", "env": env},
        FUNCTION | {"func": code, "g": "group"},
    ]
    async with make_palette().run(entries) as flow:
        assert [(await flow.ask("f"))[0]["payload"] for _ in range(2)] == [1, 1]


@pytest.mark.asyncio
async def test_a_debug_node_that_is_off_counts_and_can_be_switched_on(make_palette):
    getter = "return {get payload() { flow.set('reads', -~flow.get('reads')) }}"
    quiet = {"id": "quiet", "type": "debug", "active": False}
    entries = [FUNCTION | {"func": getter, "wires": [["quiet"]]}, quiet]
    async with make_palette().run(entries) as flow:
        assert (await flow.ask("f"), flow.run.contexts.read("t")) == ([], {})  # nothing crossed
        assert flow.run._components.nodes["f"].sent == (1,)
        flow.run.send("quiet", {TOGGLE: True})
        assert len(await flow.ask("f")) == 1


@pytest.mark.asyncio
@pytest.mark.parametrize("more", ["", "this"])
async def test_a_restart_keeps_causes_and_reserved_keys(make_palette, tmp_path, more):
    code = """if (!flow.get('e')) flow.set('e', new Error('x', {cause: 'c'}));
      if (!flow.get('m')) flow.set('m', Object.assign(new Map([[1, 2]]), {at: 5}));
      if (!flow.get('o')) flow.set('o', {$vgd: 'x', in: [{$vgd: 'u'}]});
      return {payload: flow.get('e').cause + JSON.stringify([flow.get('e'), flow.get('m')]),
        o: flow.get('o')};"""
    palette, entries = make_palette(), [FUNCTION | {"func": code + more}]
    for _ in range(2):
        async with palette.run(entries, persister=FilePersister(tmp_path / "state")) as flow:
            (msg,) = await flow.ask("f")
            assert msg["payload"] == 'c[{},{"at":5}]'
            assert msg["o"] == {"$vgd": "x", "in": [{"$vgd": "u"}]}


@pytest.mark.asyncio
async def test_a_message_that_waits_over_a_restart_keeps_its_own_links(make_palette, tmp_path):
    make = "const o = flow.get('o') || {}; flow.set('o', o); o.n = 1; msg.payload = [o, o]"
    palette, entries = make_palette(), joining(make, "([a, b]) => a === b")
    async with palette.run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        await flow.ask("f")
    async with palette.run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        assert (await flow.ask("f"))[0]["payload"] == [True, True]
        assert ["waited over a restart" in line for line in flow.log] == [True]


@pytest.mark.asyncio
async def test_properties_of_the_global_context_outlast_their_function(make_palette):
    entries = [FUNCTION | {"func": "return {payload: context.global.k = -~context.global.k}"}]
    async with make_palette().run(entries) as flow:
        await flow.ask("f")
        await flow.deploy([])
        await flow.deploy(entries)
        assert (await flow.ask("f"))[0]["payload"] == 2


RESTORED = """if (!flow.get('plant')) {
  const pump = {n: 0}, byId = new Map([['p', pump]]);
  flow.set('plant', {list: [pump], byId, error: new TypeError('x'), raw: new Int16Array(1)});
}
const {list, byId, error, raw} = flow.get('plant'), hadTimer = !!flow.get('timer');
flow.set('timer', setTimeout(() => {}, 1));
list[0].n++;
node.send({payload: `${byId.get('p').n} ${hadTimer} ${CHECK}`});"""
TESTS_CLASS = "return {payload: flow.get('seen') instanceof Array}"
CLASSES = """list instanceof Array && list[0] instanceof Object && byId instanceof Map &&
  error instanceof Error && raw instanceof Int16Array && !(list instanceof Map)"""


@pytest.mark.asyncio
@pytest.mark.parametrize("in_node_red", [False, True])
async def test_a_restart_keeps_classes_and_shared_objects(make_palette, tmp_path, in_node_red):
    entries = [FUNCTION | {"func": RESTORED.replace("CHECK", CLASSES if in_node_red else "true")}]
    palette = make_palette() if in_node_red else make_palette(node="no-such-node")
    for n in (1, 2):
        async with palette.run(entries, persister=FilePersister(tmp_path / "state")) as flow:
            assert (await flow.ask("f"))[0]["payload"] == f"{n} false true"
            snapshot = flow.run.snapshot()
    async with palette.run(entries, snapshot=snapshot) as flow:
        assert (await flow.ask("f"))[0]["payload"] == "3 false true"


ORDERED = """for (const step of msg.payload) flow.set(step[0], step[1] === '-' ? undefined : 1);
return {payload: flow.keys().join('')};"""


@pytest.mark.long
@pytest.mark.asyncio
@pytest.mark.parametrize("in_node_red", [False, True])
async def test_a_restart_keeps_the_order_of_keys(make_palette, tmp_path, in_node_red):
    entries = [in_runtime("f", ORDERED, "out") if in_node_red else FUNCTION | {"func": ORDERED}]
    palette = make_palette()
    for steps, keys in [
        ("k b c", "kbc"), ("", "kbc"), ("a k- k b", "bcak"), ("", "bcak"),
        ("z c- y z- z", "bakyz"), ("", "bakyz"),
    ]:  # fmt: skip
        async with palette.run(entries, persister=FilePersister(tmp_path / "state")) as flow:
            assert bool(flow.run.engines()) == in_node_red
            assert (await flow.ask("f", steps.split()))[0]["payload"] == keys


@pytest.mark.asyncio
async def test_keys_are_in_order_whichever_a_function_reads_first(make_palette):
    reader = {"id": "r", "type": "function", "func": "flow.set('d', flow.get('c')); return msg"}
    entries = [reader | {"wires": [["f"]]}, FUNCTION | {"func": ORDERED}]
    snapshot = {"contexts": {"memory": {"t": dict.fromkeys("kbc", 1)}}}
    async with make_palette().run(entries, snapshot=snapshot) as flow:
        assert (await flow.ask("r", []))[0]["payload"] == "kbcd"


@pytest.mark.asyncio
async def test_both_engines_name_the_node_in_a_stack_and_refuse_bad_bodies(make_palette):
    inner = "function check() { throw new Error('boom'); }\ncheck();"
    entries = [
        FUNCTION | {"name": "Pump", "func": inner},
        {"id": "short", "type": "function", "func": "msg.payload = msg.a.b; return msg"},
        {"id": "log", "type": "function", "func": "node.error(new Error('boom'), msg)"},
        {"id": "read", "type": "file in", "filename": "/no/such/file", "sendError": False},
        {"id": "in", "type": "http in", "method": "post", "url": "/p", "wires": [["short"]]},
    ]
    stacks = {
        "f": ["at check (Function node:f [Pump]:2:26)", "at Function node:f [Pump]:3:1"],
        "short": ["at Function node:short:2:21"],
        "log": ["at Function node:log:2:12"],
        "read": [],
    }
    bodies = [
        ("{bad", "", 400), ("5", "", 400), ("{}", "; charset=koi8-r", 415),
        (" " * 6_000_000, "", 413),
    ]  # fmt: skip
    for more in ([], [in_runtime("other", "")]):
        palette = make_palette()
        async with palette.run(entries + more) as flow:
            assert bool(flow.run.engines()) == bool(more)
            for id, frames in stacks.items():
                _, *lines = (await flow.ask(id))[0]["error"]["stack"].split("\n    ")
                assert (lines[: len(frames)] if more else lines) == frames
            async with httpx.AsyncClient(trust_env=False, timeout=60) as client:
                for body, charset, status in bodies:
                    headers = {"content-type": f"application/json{charset}"}
                    url = f"http://127.0.0.1:{palette.port}/p"
                    response = await client.post(url, content=body, headers=headers)
                    assert response.status_code == status


@pytest.mark.asyncio
async def test_a_strict_run_refuses_a_syntax_error_in_node_red_too(make_palette):
    with pytest.raises(FlowInvalidError, match="line 2: SyntaxError"):
        async with make_palette().run([FUNCTION | {"func": "this.a;\nreturn (;"}], strict=True):
            pass


@pytest.mark.asyncio
async def test_a_deploy_that_changes_the_engine_keeps_what_it_can(make_palette, monkeypatch):
    code = """if (!flow.get('lib')) flow.set('lib', {next: () => 1});
      if (!flow.get('seen')) flow.set('seen', new Map());
      flow.get('seen').set(flow.get('seen').size, 0);
      const size = flow.get('seen').size * 1, one = flow.get('lib').next();
      msg.payload = size * one"""
    entries, edited = joining(code, "n => n"), FUNCTION | {"id": "edited", "func": "this"}
    entries[1]["count"], entries[2]["func"] = "3", "return msg"
    is_ready = False
    monkeypatch.setattr(Installation, "is_ready", lambda self: is_ready)
    async with make_palette().run(entries) as flow:
        await flow.ask("f")
        assert not flow.run.engines()
        is_ready = True
        flow.log.clear()
        await flow.deploy([*entries, edited])
        await flow.ask("f")
        await flow.deploy(entries)
        assert (await flow.ask("f"))[0]["payload"] == [1, 2, 3]
        (restarted, deleted) = flow.log
    assert "Unmodified nodes change their engine" in restarted
    assert "'lib' has a function" in deleted


@pytest.mark.asyncio
async def test_a_function_that_a_deploy_moves_has_new_classes(make_palette):
    async with make_palette().run([FUNCTION | {"func": "flow.set('seen', [])"}]) as flow:
        await flow.ask("f")
        await flow.deploy([FUNCTION | {"func": TESTS_CLASS}])
        assert (await flow.ask("f"))[0]["payload"] is False


@pytest.mark.asyncio
async def test_a_change_without_a_get_is_saved_and_keys_keep_their_order(make_palette):
    code = """const state = flow.get('b');
      setTimeout(() => state.n++, 2500).unref();
      return {payload: flow.keys().join() + typeof this}"""
    saved = {"version": 2, "contexts": {"memory": {"t": {"b": {"n": 0}, "a": 1}}}}
    async with make_palette().run([FUNCTION | {"func": code}], snapshot=saved) as flow:
        assert (await flow.ask("f"))[0]["payload"] == "b,aobject"
        store = flow.run.contexts.stores["memory"]
        await until(lambda: store.last_known["t"]["b"] == {"n": 1})


@pytest.mark.asyncio
async def test_a_broker_restarts_when_its_nodes_change_their_engine(make_palette):
    broker = {"id": "b", "type": "mqtt-broker", "broker": "127.0.0.1", "port": str(free_port())}
    entries = [broker | {"autoConnect": False}, {"id": "m", "type": "mqtt out", "broker": "b"}]
    async with make_palette().run([*entries, FUNCTION | {"func": ""}]) as flow:
        before = flow.run._components.plan.document
        deployed = await flow.run.deploy(FlowDocument([
            entry | {"func": "this"} if entry["id"] == "f" else entry for entry in before
        ]), "nodes")  # fmt: skip
        assert {"b", "m"} <= set(deployed.stopped)
        assert any("mqtt" in line and "Connections close" in line for line in flow.log)


@pytest.mark.asyncio
async def test_a_join_in_python_collects_the_same_object_twice(make_palette, tmp_path):
    make = "const o = flow.get('o') || {}; flow.set('o', o); msg.payload = o"
    entries = joining(make, "(each, _, all) => each === all[0]")
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        await flow.ask("f")
        assert ((await flow.ask("f"))[0]["payload"], flow.log) == ([True, True], [])


@pytest.mark.asyncio
@pytest.mark.parametrize(
    "node",
    [
        {"type": "split", "property": "payload.list", "stream": True},
        {"type": "csv", "hdrout": "once"},
        {"type": "batch", "mode": "count", "count": 2, "overlap": 1},
        {"type": "switch", "property": "payload", "rules": [{"t": "eq", "vt": "prev"}]},
    ],
)
async def test_a_python_node_that_needs_the_originals_warns(make_palette, tmp_path, node):
    entries = [FUNCTION | {"func": COUNTS, "wires": [["n"]]}, node | {"id": "n", "wires": [[]]}]
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        assert [each.node for each in flow.run.problems if each.code == "engine"] == ["n"]


@pytest.mark.long
@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("value", "node", "wires", "warns"),
    [
        ("Buffer.alloc(1)", {"type": "join", "mode": "auto"}, ["g"], True),
        ("Buffer.alloc(1)", {"type": "split", "stream": True}, ["g"], True),
        ("Buffer.alloc(1)", {"type": "delay", "pauseType": "delay"}, ["out", "g"], True),
        ("Buffer.alloc(1)", {"type": "delay", "pauseType": "delay"}, ["g", "out"], False),
        ("Buffer.alloc(1)", {"type": "join", "mode": "custom", "build": "buffer"}, ["g"], False),
        ("Buffer.alloc(1)", {"type": "join", "mode": "auto"}, ["out"], False),
        ("[0]", {"type": "join", "mode": "auto"}, ["g"], False),
    ],
)
async def test_a_python_node_that_copies_a_stored_buffer_warns(
    make_palette, tmp_path, value, node, wires, warns
):
    entries = [
        in_runtime("f", f"flow.set('b', {value}); return {{payload: [flow.get('b')]}}", "n"),
        node | {"id": "n", "wires": [wires]},
        in_runtime("g", "msg.payload[0][0]++"),
    ]
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        copying = [each.node for each in flow.run.problems if "sends copies" in each.finding]
        assert copying == ["n"] * warns


@pytest.mark.asyncio
async def test_inject_sends_the_object_of_the_context(make_palette):
    inject = {"id": "i", "type": "inject", "props": [{"p": "s", "v": "s", "vt": "flow"}]}
    counts = {"initialize": "flow.set('s', {n: 0})", "func": "return {payload: ++msg.s.n}"}
    async with make_palette().run([inject | {"wires": [["f"]]}, FUNCTION | counts]) as flow:
        await flow.run.idle(30)
        assert [(await flow.ask("i"))[0]["payload"] for _ in range(2)] == [1, 2]


@pytest.mark.asyncio
async def test_a_change_node_behind_a_file_node_changes_the_original(make_palette, tmp_path):
    file = {"type": "file", "filename": str(tmp_path / "out"), "wires": [["c"]]}
    rule = {"t": "set", "p": "payload.n", "pt": "msg", "to": "5", "tot": "num"}
    entries = [
        FUNCTION | {"func": COUNTS, "wires": [["file"]]},
        file | {"id": "file"},
        {"id": "c", "type": "change", "rules": [rule], "wires": [["out"]]},
    ]
    async with make_palette().run(entries) as flow:
        islands = find_islands(
            flow.run._components.plan, Guarantees(has_folder=True), lambda e: "Why."
        )
    assert ("file" in islands.hosted, "c" in islands.hosted) == (False, True)


@pytest.mark.asyncio
async def test_the_log_says_once_why_a_tab_runs_in_node_red(make_palette):
    async with make_palette().run([FUNCTION]) as flow:
        await flow.deploy([FUNCTION, {"id": "more", "type": "junction"}])
        (note,) = flow.engine_notes
    assert note.startswith('The tab "T" runs in')
    assert "uses `this`" in note


def test_run_prints_the_warning_of_a_missing_runtime_once(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(Installation, "is_ready", lambda self: False)
    (tmp_path / "a.json").write_text(json.dumps([FUNCTION | {"wires": [[]]}]))
    main(["run", str(tmp_path / "a.json"), "--until-idle"])
    assert capsys.readouterr().err.count("vgd palette runtime") == 1


@pytest.mark.asyncio
async def test_python_nodes_convert_an_object_with_its_own_methods(make_palette, tmp_path):
    make = """class Meter {
        toJSON() { return flow.get('unit') ?? 'C' }
        toString() { node.status({text: 'read'}); return 'meter' }
      }
      msg.payload = [new Meter(), {toJSON: () => 5}, new URL('mqtt://plant'), {toString: () => 'x'}]
      msg.payload.push(new ArrayBuffer(1))
      return msg"""
    join = JOIN | {"id": "j", "build": "string", "count": "1", "wires": [["out"]]}
    entries = [FUNCTION | {"func": make, "wires": [["out", "j"]]}, join]
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        objects, joined = [msg["payload"] for msg in await flow.ask("f")]
    assert to_json_text(objects) == '["C",5,"mqtt://plant",{},{}]'
    assert joined == "meter,[object Object],mqtt://plant,x,[object ArrayBuffer]"


@pytest.mark.asyncio
async def test_a_delay_in_python_sends_the_message_itself(make_palette, tmp_path):
    entries = [
        FUNCTION | {"func": "flow.set('m', msg); return msg", "wires": [["d"]]},
        FUNCTION | {"id": "cancel", "func": "flow.get('m').payload = 'canceled'; return msg"},
        DELAY | {"id": "d", "wires": [["g"]]},
        FUNCTION | {"id": "g", "func": "return {payload: [msg.payload, msg === flow.get('m')]}"},
    ]
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        flow.run.send("f", {"payload": "order"})
        flow.run.send("cancel", {})
        await flow.until(lambda: flow.messages)
        assert (await flow.ask("d", flush=True))[0]["payload"] == ["canceled", True]


@pytest.mark.asyncio
@pytest.mark.parametrize("more", ["", "this"])
async def test_a_get_request_has_an_empty_body(make_palette, more):
    code = f"{more}; msg.payload = [msg.req.body]; return msg"
    entries = [
        {"id": "in", "type": "http in", "method": "get", "url": "/a", "wires": [["f"]]},
        FUNCTION | {"func": code, "wires": [["answer"]]},
        {"id": "answer", "type": "http response"},
    ]
    palette = make_palette()
    async with palette.run(entries):
        url = f"http://127.0.0.1:{palette.port}/a"
        with await asyncio.to_thread(urllib.request.urlopen, url) as response:
            assert response.read() == b"[{}]"


@pytest.mark.asyncio
async def test_a_request_without_cookies_has_an_object_without_methods(make_palette):
    code = """try { msg.payload = [msg.req.cookies.hasOwnProperty('a')] }
      catch (error) { msg.payload = error.message }
      return msg"""
    entries = [
        {"id": "in", "type": "http in", "method": "get", "url": "/a", "wires": [["f"]]},
        FUNCTION | {"func": code, "wires": [["answer"]]},
        {"id": "answer", "type": "http response"},
    ]
    palette = make_palette()
    async with palette.run(entries), httpx.AsyncClient(trust_env=False, timeout=60) as client:
        response = await client.get(f"http://127.0.0.1:{palette.port}/a")
    assert response.text == "msg.req.cookies.hasOwnProperty is not a function"


@pytest.mark.asyncio
@pytest.mark.parametrize("prefix", ["", "(1).toLocaleString();"], ids=["python", "node-red"])
async def test_a_status_keeps_its_order_and_env_needs_a_string(make_palette, prefix):
    code = "node.status({text: 5, level: 1, fill: 'red'}); env.get(msg.payload)"
    entries = [
        FUNCTION | {"func": prefix + code},
        {"id": "s", "type": "status", "scope": ["f"], "wires": [["out"]]},
    ]
    async with make_palette().run(entries) as flow:
        assert bool(flow.engine_notes) == bool(prefix)
        heard, caught = sorted(await flow.ask("f", 1), key=lambda msg: "error" in msg)
    assert list(heard["status"].items())[:-1] == [("text", "5"), ("level", 1), ("fill", "red")]
    assert caught["error"]["message"] == "TypeError: key.startsWith is not a function"


@pytest.mark.asyncio
async def test_a_timer_that_overflows_in_nodejs_waits_with_a_warning(make_palette):
    code = "clearTimeout(setTimeout(() => node.send(msg), 2 ** 31))"
    async with make_palette().run([FUNCTION | {"func": code}]) as flow:
        assert await flow.ask("f") == []
        assert ["fires at once" in line for line in flow.log] == [True]


@pytest.mark.asyncio
async def test_a_compiled_function_keeps_its_globals_error_lines_and_timeout(make_palette):
    code = "n = -~this.n\nif (msg.payload === 1) missing()\nwhile (msg.payload); return {n}"
    entries = [FUNCTION | {"func": code}, FUNCTION | {"id": "g", "func": code, "timeout": 0.2}]
    async with make_palette().run(entries) as flow:
        assert [(await flow.ask("f"))[0]["n"] for _ in range(2)] == [1, 2]
        assert "(line 2, col 24)" in (await flow.ask("f", 1))[0]["error"]["message"]
        assert "timed out" in (await flow.ask("g", 2))[0]["error"]["message"]


@pytest.mark.asyncio
async def test_the_log_names_a_timer_inside_a_map(make_palette, tmp_path, caplog):
    entries = [FUNCTION | {"func": "flow.set('m', new Map([['t', setTimeout(() => {}, 1)]]))"}]
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        await flow.ask("f")
    assert re.search(r"Could not save 'm' .*\(Timeout\)", caplog.text)


@pytest.mark.asyncio
async def test_debug_shows_changes_to_a_message_that_was_sent_without_a_clone(make_palette):
    code = "node.send(msg, false); node.send(msg); msg.payload = 2; return {payload: 3}"
    async with make_palette().run([FUNCTION | {"func": code}]) as flow:
        assert [msg["payload"] for msg in await flow.ask("f", 1)] == [2, 1, 3]


@pytest.mark.long
@pytest.mark.asyncio
@pytest.mark.parametrize(("qos", "failures"), [("0", 0), ("1", 1)])
async def test_a_message_waits_for_a_broker_that_is_connecting(make_palette, qos, failures):
    clients = asyncio.Queue()
    server = await asyncio.start_server(lambda *pair: clients.put_nowait(pair), "127.0.0.1", 0)
    port = server.sockets[0].getsockname()[1]
    entries = [
        {"id": "b", "type": "mqtt-broker", "broker": "127.0.0.1", "port": str(port)},
        FUNCTION | {"func": "this; return msg", "wires": [["m", "g"]]},
        FUNCTION | {"id": "g", "func": "return msg"},
        {"id": "m", "type": "mqtt out", "broker": "b", "topic": "a", "qos": qos},
    ]
    async with asyncio.timeout(120), server, make_palette().run(entries) as flow:
        flow.run.send("f", {"payload": "online"})
        await flow.until(lambda: flow.messages)
        for _ in range(failures):
            (await clients.get())[1].close()
        reader, writer = await clients.get()
        writer.write(b"\x20\x02\x00\x00")  # CONNACK
        await reader.readuntil(b"online")
        writer.close()


def in_runtime(id, code, *wires, **more):
    func = f"(1).toLocaleString(); {code}"
    return {"id": id, "type": "function", "func": func, "wires": [list(wires)], **more}


def listening_flow(kind, report, **scope):
    """A function makes a report, and three nodes later a flag shows whether it was heard."""
    return [
        in_runtime("f", f"flow.set('heard', 0); {report}; return msg;", "a"),
        in_runtime("a", "return msg;", "b"),
        in_runtime("b", "return {payload: flow.get('heard')};", "out"),
        {"id": "listener", "type": kind, "wires": [["count"]], "scope": ["f"], **scope},
        in_runtime("count", "flow.set('heard', flow.get('heard') + 1);"),
    ]


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("kind", "report"),
    [("catch", "node.error('x', msg)"), ("status", "node.status('x')"), ("complete", "")],
)
async def test_listeners_hear_once_and_in_node_reds_order(make_palette, kind, report):
    async with make_palette().run(listening_flow(kind, report)) as flow:
        for _ in range(3):
            assert [m["payload"] for m in await flow.ask("f") if "error" not in m] == [1]
        assert (await flow.ask("b"))[0]["payload"] == 1
        assert not flow.log


@pytest.mark.asyncio
async def test_catch_keeps_identity_and_groups_and_hears_python(make_palette):
    fails = "flow.set('e', msg.fault = new Error('jam')); node.error('x', msg);"
    entries = [
        {"id": "outer", "type": "group"},
        {"id": "inner", "type": "group", "g": "outer"},
        in_runtime("f", fails, g="inner"),
        in_runtime("apart", fails),
        {"id": "py", "type": "function", "language": "python", "func": "1 / 0", "g": "inner"},
        {"id": "near", "type": "catch", "scope": "group", "g": "outer", "wires": [["same"]]},
        in_runtime("same", "return {payload: msg.fault === flow.get('e')};", "out"),
    ]
    async with make_palette().run(entries) as flow:
        for id, expected in {"f": [True], "apart": [], "py": [False]}.items():
            messages = await flow.ask(id)
            assert [m["payload"] for m in messages if "error" not in m] == expected
            assert [m["error"]["source"]["id"] for m in messages if "error" in m] == [id]


@pytest.mark.asyncio
async def test_a_subflow_reports_as_its_instance_in_order(make_palette):
    def port(id):
        return {"wires": [{"id": id, "port": 0}]}

    entries = [
        {"id": "s", "type": "subflow", "in": [port("i")], "out": [port("i")], "status": port("i")},
        in_runtime("i", "flow.set('$parent.heard', 0); node.error('x', msg); return msg;", z="s"),
        {"id": "f", "type": "subflow:s", "wires": [["wait"]]},
        in_runtime("wait", "return msg;", "a"),
        *listening_flow("status", "")[1:],
        {"id": "errors", "type": "catch", "scope": ["f"], "wires": [["count"]]},
    ]
    async with make_palette().run(entries) as flow:
        assert [m["payload"] for m in await flow.ask("f", "busy") if "error" not in m] == [2]
        assert flow.statuses["f"] == "busy"


@pytest.mark.asyncio
async def test_on_start_reaches_only_earlier_nodes_and_start_delays_keep_their_order(make_palette):
    start = "node.send({payload: node.id});"
    once = {"type": "inject", "once": True, "payloadType": "str", "wires": [["early"]]}
    entries = [
        in_runtime("early", "return msg;", "out"),
        in_runtime("heard", "", "early", initialize=start),
        in_runtime("lost", "", "out", initialize=start),
        {"id": "i1", "payload": "first", "onceDelay": 0.01, "repeat": "1000", **once},
        {"id": "i2", "payload": "second", "onceDelay": 0.1, **once},
        in_runtime("keys", "return {payload: Object.keys(this)};", "out"),
    ]
    async with make_palette().run(entries) as flow:
        assert [msg["payload"] for msg in flow.messages] == ["heard", "first", "second"]
        names = (await flow.ask("keys"))[0]["payload"]
        assert {"Date", "console", "gc"}.intersection(names) == {"Date", "console"}


@pytest.mark.asyncio
@pytest.mark.parametrize("prefix", ["", "(1).toLocaleString();"], ids=["python", "node-red"])
async def test_logged_objects_reach_the_canvas_as_values(make_palette, prefix):
    code = "const o = {t: [21]}; node.warn(o); o.t = 0; node.error([1]); node.warn('text');"
    async with make_palette().run([FUNCTION | {"func": prefix + code}]) as flow:
        assert bool(flow.engine_notes) == bool(prefix)
        frames = LiveFrames(flow.run, ValueCache())
        await flow.ask("f")
        events = frames.next_frame()["events"]
        assert [event.get("value") for event in events] == [{"t": [21]}, [1], None]


@pytest.mark.asyncio
async def test_the_delay_of_a_python_inject_counts_from_the_start_of_the_runtime(make_palette):
    entries = [
        in_runtime("f", "", initialize="node.warn('runtime')"),
        {"id": "other", "type": "tab", "z": ""},
        {"id": "i", "type": "inject", "z": "other", "once": True, "wires": [["g"]]},
        {"id": "g", "type": "function", "z": "other", "func": "node.warn('python')"},
    ]
    async with make_palette().run(entries) as flow:
        assert flow.run.engines()["other"].engine == "python"
        assert flow.log == ["runtime", "python"]
        flow.log.clear()
        for _ in range(2):  # the first inject stops while it waits
            await flow.run.deploy(flow.run._components.plan.document, "full")
        await flow.idle()
        assert flow.log.count("python") == 1


@pytest.mark.asyncio
async def test_only_a_full_deploy_restarts_an_unchanged_broker_in_the_runtime(make_palette):
    heard = []

    async def serve(reader, writer):
        writer.write(b"\x20\x02\x00\x00")  # CONNACK
        while data := await reader.read(4096):
            heard.extend(re.findall(b"born|closed|sent", data))
        writer.close()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    broker = {"id": "b", "type": "mqtt-broker", "z": "", "broker": "127.0.0.1"}
    broker |= {"port": str(server.sockets[0].getsockname()[1])}
    broker |= {"birthTopic": "life", "birthPayload": "born"}
    broker |= {"closeTopic": "life", "closePayload": "closed"}
    entries = [broker, {"id": "m", "type": "mqtt out", "broker": "b"}, in_runtime("f", "", "m")]
    async with server, make_palette().run(entries) as flow:
        await until(lambda: heard)
        await flow.deploy([*entries[:2], in_runtime("f", "return msg", "m")])
        await flow.ask("f", "sent", topic="a")
        await flow.run.deploy(flow.run._components.plan.document, "full")
        await until(lambda: heard.count(b"born") == 2)
        assert heard == [b"born", b"sent", b"closed", b"born"]


@pytest.mark.asyncio
async def test_a_full_deploy_returns_a_tab_to_python_with_its_context(make_palette):
    code = "flow.set('n', (flow.get('n') || 0) + 1); return {payload: flow.get('n')}"
    async with make_palette().run([in_runtime("f", code, "out")]) as flow:
        await flow.ask("f")
        await flow.deploy([FUNCTION | {"func": code}])
        assert "Full deploy" in flow.run.engines()["t"].reason
        await flow.run.deploy(flow.run._components.plan.document, "full")
        assert not flow.run.engines()
        assert (await flow.ask("f"))[0]["payload"] == 2
        assert flow.log == []
    assert flow.engine_notes[-1].startswith('The tab "T" moves back')


@pytest.mark.asyncio
@pytest.mark.parametrize("scope", ["flow", "global"])
@pytest.mark.parametrize(
    "value",
    ["{w: 2, get n() { return this.w }}", "new (class { w = 2; get n() { return this.w } })()"],
)
async def test_a_full_deploy_leaves_live_values_in_the_runtime(make_palette, scope, value):
    code = f"const a = {scope}.get('a'); a.w++; return {{payload: +a.n}}"
    setup = FUNCTION | {"func": f"{scope}.set('a', {value}); return msg"}
    async with make_palette().run([setup]) as flow:
        await flow.ask("f")
        await flow.deploy([FUNCTION | {"id": "g", "func": code}], "full")
        assert [(await flow.ask("g"))[0]["payload"] for _ in range(2)] == [3, 4]
        assert flow.log == []


@pytest.mark.asyncio
async def test_the_colors_of_a_notebook_stay_out_of_error_messages(make_palette, monkeypatch):
    monkeypatch.setenv("FORCE_COLOR", "1")
    code = "try { assert.deepStrictEqual([1], [2]) } catch (e) { return {payload: e.message} }"
    node = FUNCTION | {"func": code, "libs": [{"var": "assert", "module": "assert"}]}
    async with make_palette().run([node]) as flow:
        assert "+ actual - expected" in (await flow.ask("f"))[0]["payload"]


@pytest.mark.asyncio
@pytest.mark.parametrize(("stored", "key", "count"), [("m1", "m1", 1), (3, "0", 0), (3, "3", 1)])
async def test_has_key_sees_the_names_and_holes_of_an_array(make_palette, stored, key, count):
    code = "const a = []; a[msg.payload] = 5; msg.payload = a; return msg"
    rules = [{"t": "hask", "v": key, "vt": "str"}, {"t": "else"}]
    switch = {"id": "s", "type": "switch", "property": "payload", "rules": rules, "outputs": 2}
    miss = {"id": "m", "type": "change", "rules": [{"t": "delete", "p": "payload"}]}
    entries = [
        FUNCTION | {"func": code, "wires": [["s"]]},
        switch | {"wires": [["out"], ["m"]]},
        miss | {"wires": [["out"]]},
    ]
    async with make_palette().run(entries) as flow:
        assert sum("payload" in msg for msg in await flow.ask("f", stored)) == count


@pytest.mark.asyncio
@pytest.mark.parametrize("delay", ["0", "1000 / 0", "-5", "'x'"])
async def test_a_delay_that_is_no_positive_number_is_one_millisecond(make_palette, delay):
    code = f"""let order = 'a';
      setTimeout(() => {{ order += 'b' }}, 1);
      setTimeout(() => {{ node.send({{payload: order}}) }}, {delay})"""
    async with make_palette().run([FUNCTION | {"func": code}]) as flow:
        assert not flow.run.engines()
        assert (await flow.ask("f"))[0]["payload"] == "ab"


def test_an_invalid_date_is_displayed_by_its_text():
    date = ObjectValue("date")
    date.held = [None, "Invalid Date", None]
    assert (date.for_display(), date.for_json()) == ("Invalid Date", None)


@pytest.mark.asyncio
async def test_a_route_that_moves_to_python_is_not_taken_by_another_flow(make_palette):
    route = {"id": "h", "type": "http in", "method": "get", "url": "/a", "wires": [["f"]]}
    server = FlowHttpServer(NetworkSettings(http_port=free_port()))
    entries = [route, in_runtime("f", "return msg", "out")]
    async with make_palette().run(entries, services={HttpServer: server}) as flow:
        await flow.ask("f")
        await flow.deploy([route, FUNCTION | {"func": "return msg"}], "full")
        assert not flow.run.engines()
        assert flow.log == []


@pytest.mark.asyncio
async def test_a_move_to_python_names_the_keys_that_become_plain_data(make_palette):
    code = """const [linked, date] = [{}, new Date()];
      Object.entries({
        instance: [new (class { get price() { return 1 } })()], getter: {get n() { return 1 }},
        derived: Object.create({n: 1}), url: new URL('http://localhost'), a: linked, b: [linked],
        c: date, d: date, exact: [{n: 1}, new Map(), new Date()],
      }).forEach(([key, value]) => flow.set(key, value));
      return msg"""
    async with make_palette().run([FUNCTION | {"func": code}]) as flow:
        await flow.ask("f")
        await flow.deploy([{"id": "c", "type": "change", "rules": []}])
        (warning,) = flow.log
    assert re.findall(r"'(\w+)'", warning) == [*"abcd", "derived", "getter", "instance", "url"]


@pytest.mark.asyncio
async def test_a_move_to_the_runtime_names_the_keys_that_lose_a_link(make_palette):
    rules = [
        {"t": "set", "p": key, "pt": "flow", "to": "payload", "tot": "msg", "dc": key == "copy"}
        for key in ("meter", "active.now", "copy")
    ]
    change = {"id": "c", "type": "change", "rules": rules, "wires": [["out"]]}
    async with make_palette().run([change]) as flow:
        await flow.ask("c", {"kwh": 0})
        await flow.deploy([change, FUNCTION])
        assert """values 'active' ("T"), 'meter' ("T") share an object""" in flow.log[-1]


@pytest.mark.asyncio
@pytest.mark.parametrize("prefix", ["", "this;"])
async def test_an_unknown_store_is_the_default_with_one_warning(make_palette, prefix):
    code = f"{prefix} flow.set('a', 1, 'file'); return {{payload: flow.get('a')}}"
    async with make_palette().run([FUNCTION | {"func": code}]) as flow:
        for _ in range(2):
            assert (await flow.ask("f"))[0]["payload"] == 1
        assert ["Unknown context store" in line for line in flow.log] == [True]


@pytest.mark.asyncio
async def test_a_python_inject_fires_although_the_runtime_cannot_start(make_palette, monkeypatch):
    def refuse(self, environment):
        raise OSError("no runtime")

    monkeypatch.setattr(RuntimeDirectory, "launch", refuse)
    inject = {"id": "i", "type": "inject", "once": True, "payload": "up", "payloadType": "str"}
    async with make_palette().run([in_runtime("f", ""), inject | {"wires": [["out"]]}]) as flow:
        assert "no runtime" in flow.statuses["f"]
        assert "up" in [msg.get("payload") for msg in flow.messages]


@pytest.mark.asyncio
async def test_boxed_values_have_their_json_in_python(make_palette):
    code = (
        "return {payload: [new String('s'), new Number(0), new Boolean(false), Object(Symbol())]}"
    )
    async with make_palette().run([FUNCTION | {"func": code}]) as flow:
        assert to_json_text((await flow.ask("f"))[0]["payload"]) == '["s",0,false,{}]'


@pytest.mark.asyncio
async def test_a_debug_record_shows_a_function_without_an_error(make_palette):
    async with make_palette().run([FUNCTION | {"func": "return {payload: {f() {}}}"}]) as flow:
        (msg,) = await flow.ask("f")
    event = DebugMessage(
        node="d", name="", msg=msg, value=msg["payload"], property="payload", time_s=0
    )
    assert [record["value"] for record in to_records(event)] == [{"f": "[function]"}]


@pytest.mark.asyncio
async def test_a_join_in_python_keeps_the_digits_of_big_integers(make_palette, tmp_path):
    make = "return [[0n, 1n].map(n => ({topic: 81985529216486895n + n, payload: Number(n)}))]"
    join = JOIN | {"id": "j", "build": "object", "key": "topic", "count": "2", "wires": [["out"]]}
    entries = [FUNCTION | {"func": make, "wires": [["j"]]}, join]
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        [msg] = await flow.ask("f")
    assert msg["payload"] == {"81985529216486895": 0, "81985529216486896": 1}


@pytest.mark.asyncio
@pytest.mark.parametrize("template", ["{{payload.kw}}", "{{#payload}}{{kw}}{{/payload}}"])
async def test_a_python_node_refuses_to_read_the_getter_of_a_class(make_palette, template):
    make = "class Meter { get kw() { return 2 } }; return {payload: new (class extends Meter {})()}"
    async with make_palette().run([FUNCTION | {"func": make, "wires": [["out"]]}]) as flow:
        [msg] = await flow.ask("f")
    with pytest.raises(ThrownError, match='"kw" is a getter'):
        compile_template(template, lambda name: UNDEFINED)(msg)


@pytest.mark.asyncio
@pytest.mark.parametrize(("format", "stored"), [("utf8", [True, "read"]), ("lines", [False, 1])])
async def test_a_stored_message_gets_the_changes_of_a_python_node(
    palette, tmp_path, format, stored
):
    (tmp_path / "a.txt").write_text("read")
    compare = "return {payload: [flow.get('sent') === msg, flow.get('sent').payload]}"
    entries = [
        FUNCTION | {"func": "flow.set('sent', msg); return msg", "wires": [["read"]]},
        {"id": "read", "type": "file in", "filename": "a.txt", "format": format, "wires": [["g"]]},
        FUNCTION | {"id": "g", "func": compare},
    ]
    async with palette.run(entries, folder=RunFolder(tmp_path)) as flow:
        assert [msg["payload"] for msg in await flow.ask("f", 1)] == [stored]


@pytest.mark.asyncio
async def test_a_redelivered_message_is_reported_as_a_copy(palette, tmp_path):
    (tmp_path / "a.txt").write_text("read")
    entries = [
        FUNCTION | {"func": "msg.meter = flow.get('meter'); return msg", "wires": [["read"]]},
        {"id": "read", "type": "file in", "filename": "a.txt", "wires": [["g"]]},
        FUNCTION | {"id": "g", "func": "msg.meter.kwh++; return {payload: flow.get('meter').kwh}"},
    ]
    pending = {"node": "read", "msg": {"_msgid": "a", "meter": {"kwh": 0}}, "crashes": -1}
    saved = {"contexts": {"memory": {"t": {"meter": {"kwh": 0}}}}, "logs": {":pending": [pending]}}
    async with palette.run(entries, folder=RunFolder(tmp_path), snapshot=saved) as flow:
        assert any("their objects are now copies" in line for line in flow.log)


@pytest.mark.asyncio
async def test_timers_that_end_with_unsent_messages_are_reported(palette):
    code = "setTimeout(() => node.send(this.msg), 1e6); return msg"
    entries = [FUNCTION | {"func": code}, {"id": "idle", "type": "trigger", "wires": [["f"]]}]
    async with palette.run(entries, persister=FilePersister(palette.folder / "state")) as flow:
        flow.run.custody.accept(lambda: flow.run.send("f", {}), lambda: None)
        await flow.until(lambda: flow.messages)
    assert any("stops with pending timers" in line for line in flow.log)
    assert not any("TypeError" in line for line in flow.log)


@pytest.mark.asyncio
@pytest.mark.parametrize("receiver", ["out", "g"])
async def test_a_delayed_message_gets_later_changes(palette, tmp_path, receiver):
    code = """const old = flow.get('pending');
      if (old) { old.payload = {canceled: true}; delete old.topic }
      flow.set('pending', msg);
      v8.setFlagsFromString('--expose-gc');
      setTimeout(() => { vm.runInNewContext('gc')(); node.warn('collected') }, 1);
      return msg"""
    libs = [{"var": name, "module": name} for name in ("v8", "vm")]
    delay = {"type": "delay", "pauseType": "delay", "timeout": "1", "timeoutUnits": "hours"}
    entries = [
        FUNCTION | {"func": code, "libs": libs, "wires": [["wait"]]},
        delay | {"id": "wait", "wires": [[receiver]]},
        FUNCTION | {"id": "g", "func": "return msg"},
    ]
    async with palette.run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        for n in (1, 2):
            flow.run.send("f", {"payload": n, "topic": "a"})
            await until(lambda n=n: flow.statuses.get("wait") == str(n))
            await until(lambda n=n: flow.log.count("collected") == n)
        flow.run.send("wait", {"flush": True})
        await flow.idle()
        results = [(msg["payload"], msg.get("topic")) for msg in flow.messages]
        assert results == [({"canceled": True}, None), (2, "a")]


def test_an_array_with_named_keys_prints_as_in_nodejs():
    match = ArrayValue()
    match.fill(1, {"0": "b", "index": 1, "input": "ab", "groups": UNDEFINED})
    assert inspect(match) == "[ 'b', index: 1, input: 'ab', groups: undefined ]"


@pytest.mark.asyncio
@pytest.mark.parametrize(("overlap", "stored"), [(0, 2), (1, 1)])
async def test_a_batch_sends_clones_only_if_it_overlaps(make_palette, tmp_path, overlap, stored):
    store = "flow.set('last', msg.payload); return msg"
    change = "msg.payload.n++; return {payload: flow.get('last').n}"
    entries = [
        FUNCTION | {"func": store, "wires": [["b"]]},
        {"id": "b", "type": "batch", "count": 2, "overlap": overlap, "wires": [["g"]]},
        FUNCTION | {"id": "g", "func": change},
    ]
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "s")) as flow:
        await flow.ask("f", {"n": 5})
        assert (await flow.ask("f", {"n": 1}))[-1]["payload"] == stored


@pytest.mark.parametrize("engine", ["", "class A {}"])
@pytest.mark.parametrize("end", ["if (n == 3) clearInterval(t)", ""])
def test_a_run_waits_for_an_interval_or_warns_that_it_is_cut_off(tmp_path, capsys, engine, end):
    tick = f"() => {{ node.send({{payload: ++n}}); {end} }}"
    code = f"{engine}; let n = 0; const t = setInterval({tick}, {300 if end else 10**6})"
    entries = [FUNCTION | {"func": code}, {"id": "out", "type": "debug"}]
    (path := tmp_path / "a.json").write_text(json.dumps(entries))
    assert main(["run", str(path), "--inject", "f=1", "--until-idle"]) == 0
    printed = capsys.readouterr()
    assert re.findall(r"payload: (\d)", printed.out) == ["1", "2", "3"] * bool(end)
    assert ("an interval is running" in printed.err) != bool(end)


@pytest.mark.asyncio
async def test_restored_values_pass_the_same_type_checks(make_palette, tmp_path):
    code = """Array.prototype.last = function () { return this.at(-1) };
      if (!flow.get('s'))
        flow.set('s', {at: new Date(0), raw: Buffer.alloc(4, 7), list: [2], map: new Map()});
      const s = flow.get('s');
      return {payload: [
        !(s.at instanceof Object), !(s.raw instanceof Uint8Array), s.constructor === Object,
        s.map.constructor === Map, util.isDeepStrictEqual(s.list, [2]), s.list.last() === 2,
        new Uint8Array(s.raw.buffer).join('') === '7777']}"""
    for _ in range(2):
        saved = FilePersister(tmp_path / "state")
        async with make_palette().run([FUNCTION | {"func": code}], persister=saved) as flow:
            assert (await flow.ask("f"))[0]["payload"] == [True] * 7


@pytest.mark.asyncio
@pytest.mark.parametrize("engine", ["", "this.x;"])
async def test_a_switch_passes_a_burst_in_step_with_another_branch(make_palette, engine):
    entries = [
        FUNCTION | {"func": engine + "return [[{n: 1}, {n: 2}]]", "wires": [["s", "a"]]},
        {"id": "s", "type": "switch", "property": "n", "rules": [{"t": "nnull"}], "wires": [["c"]]},
        FUNCTION | {"id": "a", "func": "msg.n *= 10; return msg", "wires": [["b"]]},
        FUNCTION | {"id": "b", "func": "return msg", "wires": [["c"]]},
        FUNCTION | {"id": "c", "func": "return msg"},
    ]
    async with make_palette().run(entries) as flow:
        assert [msg["n"] for msg in await flow.ask("f")] == [1, 2, 10, 20]


@pytest.mark.asyncio
@pytest.mark.parametrize("value", ["new Date(0)", "new Float64Array(2)"])
@pytest.mark.parametrize("added", ["", "at: 1"])
async def test_a_saving_join_warns_once_of_added_properties(make_palette, tmp_path, value, added):
    entries = joining(f"msg.payload = Object.assign({value}, {{{added}}})", "each => each.at")
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        await flow.ask("f")
        await flow.ask("f")
    assert sum("only the data of messages" in line for line in flow.log) == bool(added)


@pytest.mark.asyncio
@pytest.mark.parametrize("engine", ["", "this.x;"])
@pytest.mark.parametrize("index", [61_234_567, 1_700_000_000])
async def test_an_array_may_be_indexed_by_serial_numbers(
    make_palette, tmp_path, caplog, engine, index
):
    code = f"""{engine} const a = flow.get('a') || []; a[{index}] = (a[{index}] || 0) + 1;
      flow.set('a', a); return {{payload: `${{a[{index}]}} ${{a.length}}`}}"""
    for _ in range(2):
        saved = FilePersister(tmp_path / "state")
        async with make_palette().run([FUNCTION | {"func": code}], persister=saved) as flow:
            for count in (1, 2):
                assert (await flow.ask("f"))[0]["payload"] == f"{count} {index + 1}"
    assert "Could not save 'a'" in caplog.text


@pytest.mark.asyncio
@pytest.mark.parametrize(
    "node", [{"type": "delay", "pauseType": "delayv"}, {"type": "trigger", "overrideDelay": True}]
)
async def test_a_wait_that_overflows_in_node_red_gets_a_warning(make_palette, node):
    async with make_palette().run([node | {"id": "n"}]) as flow:
        flow.run.send("n", {"delay": float("inf")})
        await flow.until(lambda: flow.log)
        assert "24.8 days" in flow.log[0]


@pytest.mark.asyncio
@pytest.mark.parametrize("value", ["Object.assign(new Error(text), {code: 1})", "{f: String}"])
async def test_a_saving_filter_passes_errors_and_warns_of_functions(make_palette, tmp_path, value):
    code = f"return [['a', 'b', 'c'].map(text => ({{payload: {value}}}))]; this.x"
    entries = [
        FUNCTION | {"func": code, "wires": [["r"]]},
        {"id": "r", "type": "rbe", "wires": [["out"]]},
    ]
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        assert len(await flow.ask("f")) == 3
    assert sum("two functions" in line for line in flow.log) == ("String" in value)


@pytest.mark.asyncio
@pytest.mark.parametrize("name", ["pathname", "own"])
@pytest.mark.parametrize("type", ["rbe", "trigger"])
async def test_a_saving_node_names_an_inherited_property(make_palette, tmp_path, type, name):
    path = f"payload.{name}"
    fields = {"property": path} if type == "rbe" else {"op1": "{{" + path + "}}", "op1type": "str"}
    code = "return {payload: Object.assign(Object.create({pathname: 1}), {own: 1})}"
    node = {"id": "n", "type": type, "wires": [["out"]], **fields}
    entries = [FUNCTION | {"func": code, "wires": [["n"]]}, node]
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        await flow.ask("f")
    assert sum(f'inherited property "{name}"' in line for line in flow.log) == (name != "own")


@pytest.mark.asyncio
async def test_a_template_calls_the_methods_of_a_functions_values(make_palette):
    template = {"id": "n", "type": "template", "template": "{{#payload}}{{join}};{{/payload}}"}
    function = FUNCTION | {"func": "return {payload: [[1, 2], [3]]}", "wires": [["n"]]}
    async with make_palette().run([function, template | {"wires": [["out"]]}]) as flow:
        assert (await flow.ask("f"))[0]["payload"] == "1,2;3;"


@pytest.mark.asyncio
async def test_both_engines_sort_alike_with_inconsistent_comparisons(make_palette):
    code = """let seed = 1; const all = [];
      const next = () => (seed = seed * 16807 % 2147483647) % 9;
      for (let n = 0; n < 3000; n++) {
        const item = () => [NaN, undefined, next(), next()][next() % 4];
        const items = Array.from({length: n % 100}, item);
        all.push([...items].sort((a, b) => a - b).join());
        all.push(items.sort((a, b) => a > b ? 1 : -1).join());
      }
      return {payload: all};"""
    results = []
    for engine in ("", "this.x"):
        async with make_palette().run([FUNCTION | {"func": code + engine}]) as flow:
            results.append((await flow.ask("f"))[0]["payload"])
    assert {a.count(",") + 1 for a, b in zip(*results, strict=True) if a != b} == set()


@pytest.mark.asyncio
async def test_fractions_of_a_millisecond_do_not_reorder_timers(make_palette):
    code = "for (const n of [10.9, 10.1]) setTimeout(() => node.send({n}), n)"
    async with make_palette().run([FUNCTION | {"func": code}]) as flow:
        assert [msg["n"] for msg in await flow.ask("f")] == [10.9, 10.1]


@pytest.mark.long
@pytest.mark.asyncio
@pytest.mark.parametrize("engine", ["", "this.x;"])
async def test_an_array_with_a_million_holes_is_restored(make_palette, tmp_path, engine):
    code = f"""{engine} const a = flow.get('a') || []; a[11e5] = (a[11e5] || 0) + 1;
      flow.set('a', a); return {{payload: a[11e5] + 0}}"""
    for count in (1, 2):
        saved = FilePersister(tmp_path / "state")
        async with make_palette().run([FUNCTION | {"func": code}], persister=saved) as flow:
            assert (await flow.ask("f"))[0]["payload"] == count


@pytest.mark.long
@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("holder", "release"),
    [
        ({"type": "delay", "pauseType": "delay", "timeout": "600"}, {"flush": True}),
        ({"type": "join", "mode": "custom", "build": "array"}, {"complete": True}),
        ({"type": "batch", "mode": "count", "count": 2}, {"payload": 0}),
    ],
)
async def test_a_held_message_is_saved_with_later_changes(make_palette, tmp_path, holder, release):
    code = "flow.set('alarm', msg.payload = {state: 'raised'}); return msg"
    entries = [
        FUNCTION | {"func": code, "wires": [["h", "out"]]},
        FUNCTION | {"id": "g", "func": "flow.get('alarm').state = 'cleared'; return msg"},
        holder | {"id": "h", "wires": [["out"]]},
    ]
    for steps in ([("f", {}), ("g", {})], [("h", dict(release))]):
        saved = FilePersister(tmp_path / "state")
        async with make_palette().run(entries, persister=saved, settles=False) as flow:
            for step in steps:
                flow.messages.clear()
                flow.run.send(*step)
                await flow.until(lambda: flow.messages)
                await saved.flush()
    assert "cleared" in str(flow.messages[0]["payload"])
