"""Context values that V8, Node.js and Python share: all see the same, and only changes cross."""

from __future__ import annotations

import copy
import json
import random
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from vgd_kernel.engine import Run, RunOptions, start
from vgd_kernel.engine.state.change_tracker import ChangeTracker
from vgd_kernel.model import UNDEFINED, FlowDocument, installed
from vgd_kernel.model.services import JavaScriptFactory
from vgd_kernel.nodes.function._javascript.bridge import Bridge
from vgd_kernel.nodes.function._javascript.replicas import Replicas
from vgd_kernel.nodes.function._javascript.sidecar import _SHARED
from vgd_kernel.services.contexts.encoding import decode, encode_context
from vgd_kernel.services.contexts.local_files import LocalFiles
from vgd_kernel.services.javascript import MiniRacerFactory
from vgd_kernel.testing.engines import engines
from vgd_kernel.toolkit.js.kinds import ObjectValue

pytestmark = pytest.mark.asyncio


def function(id: str, func: str, *modules: str, **more: Any) -> dict[str, Any]:
    libs = [{"var": name, "module": name} for name in modules]
    return {"id": id, "type": "function", "func": func, "libs": libs, **more}


def jsonata(id: str, expression: str) -> dict[str, Any]:
    rule = {"t": "set", "p": "payload", "pt": "msg", "to": expression, "tot": "jsonata"}
    return {"id": id, "type": "change", "rules": [rule]}


def document(*entries: dict[str, Any]) -> FlowDocument:
    ends = [{"id": "catch", "type": "catch"}, {"id": "out", "type": "junction", "wires": []}]
    nodes = ({"z": "t", "wires": [["out"]]} | entry for entry in (*entries, *ends))
    return FlowDocument([{"id": "t", "type": "tab"}, *nodes])


class Flow:
    def __init__(self, run: Run) -> None:
        self.run, self.context = run, run.contexts.store("flow", "", "t")
        self._results: list[Any] = []
        run.tap("out", lambda msg: self._results.append(msg.get("error") or msg.get("payload")))

    async def ask(self, node: str, payload: Any = None) -> Any:
        """Return the payload, or the error, that comes of a message."""
        self.run.send(node, {"payload": copy.deepcopy(payload)})
        assert await self.run.idle(60)
        [result], self._results[:] = self._results, []
        return result


@asynccontextmanager
async def running(*entries: dict[str, Any], **options: Any) -> AsyncIterator[Flow]:
    services = engines() | {JavaScriptFactory: MiniRacerFactory(64 * 2**20)}
    run = await start(document(*entries), installed(), RunOptions(services=services, **options))
    try:
        assert run.problems == ()
        yield Flow(run)
    finally:
        await run.stop()


def table(size: int) -> dict[str, Any]:
    return {
        "count": 0,
        "devices": {f"d{i}": {"n": 0, "tags": {"n": i}} for i in range(size)},
        "readings": [{"n": i} for i in range(size)],
    }


ACTOR = """
const {scope, key, store, steps, sets, whole, maps} = msg.payload;
const place = scope === 'flow' ? flow : global;
if (whole) {
  if (maps) whole.devices = new Map(Object.entries(whole.devices));
  place.set(key, whole, store);
}
const all = place.get(key, store), {devices, readings} = all, isMap = !!devices.has;
const get = id => isMap ? devices.get(id) : devices[id];
const put = (id, entry) => isMap ? devices.set(id, entry) : devices[id] = entry;
const remove = id => isMap ? devices.delete(id) : delete devices[id];
for (const [kind, id, n] of steps) {
  let entry = get(id);
  const last = readings.at(-1);
  if (kind === 'insert') put(id, entry = {n: 0, tags: {n: 0}});
  PAUSE
  if (kind === 'insert' || (kind === 'write' && entry)) entry.tags.n = n;
  if (kind === 'remove') remove(id);
  if (kind === 'rename' && entry) { remove(id); put('d' + n % 50, entry); entry.n++; }
  if (kind === 'push') { readings.push({n}); readings.shift(); last.n++; }
  if (kind === 'splice') readings.splice(1, 1, {n}, {n: -n});
  if (kind === 'sort') readings.sort((a, b) => a.n - b.n);
  if (kind === 'each') for (const reading of readings) reading.n += reading.n % 2 ? 1 : 0;
  if (kind === 'path') place.set(key + '.count', n, store);
}
if (sets) place.set(key, all, store);
const shown = {...all, devices: isMap ? Object.fromEntries(devices) : devices};
return {payload: steps.length ? 'done' : JSON.stringify(shown)};
"""
KINDS = ("write", "write", "insert", "remove", "rename", "push", "splice", "sort", "each", "path")


def act(value: dict[str, Any], kind: str, id: str, n: int) -> None:
    """Do what `ACTOR` does."""
    devices, readings = value["devices"], value["readings"]
    if kind == "insert":
        devices[id] = {"n": 0, "tags": {"n": n}}
    elif kind == "write" and id in devices:
        devices[id]["tags"]["n"] = n
    elif kind == "remove":
        devices.pop(id, None)
    elif kind == "rename" and id in devices:
        devices[f"d{n % 50}"] = entry = devices.pop(id)
        entry["n"] += 1
    elif kind == "push":
        readings[-1]["n"] += 1
        readings[:] = [*readings[1:], {"n": n}]
    elif kind == "splice":
        readings[1:2] = [{"n": n}, {"n": -n}]
    elif kind == "sort":
        readings.sort(key=lambda reading: reading["n"])
    elif kind == "each":
        for reading in readings:
            reading["n"] += reading["n"] % 2
    elif kind == "path":
        value["count"] = n


@pytest.mark.long
@pytest.mark.integration
@pytest.mark.parametrize("seed", range(4))
async def test_every_reader_sees_every_change_of_every_writer(seed: int, tmp_path: Path) -> None:
    chance, has_nodejs = random.Random(seed), seed % 2
    now = ACTOR.replace("PAUSE", "")
    later = ACTOR.replace("PAUSE", "await new Promise(done => setTimeout(done, 0));")
    actors = [function("v8", now), function("v8 later", later)]
    if has_nodejs:
        later = ACTOR.replace("PAUSE", "await fs.promises.stat('.');")
        actors += [function("nodejs", now, "fs"), function("nodejs later", later, "fs")]
    translated = function("translated", "const a = flow.get('a'); a.count++; return msg;")
    stores = {"memory": None, "file": LocalFiles(tmp_path)}
    places = [("flow", "a", "memory"), ("global", "b", "memory"), ("flow", "c", "file")]
    models = {place: table(40) for place in places}
    async with running(*actors, translated, context_stores=stores) as flow:
        contexts, saved = flow.run.contexts, {}
        ledger = ChangeTracker(contexts, encode_context, {})
        for scope, key, store in places:
            contexts.store(scope, "", "t").set(key, table(40), store)
        for number in range(700):
            scope, key, store = place = chance.choice(places)
            context, model = contexts.store(scope, "", "t"), models[place]
            scope_id = "t" if scope == "flow" else scope
            actor = chance.choice(actors)["id"]
            reading = {"scope": scope, "key": key, "store": store, "steps": []}
            steps = [
                (chance.choice(KINDS), f"d{chance.randrange(8)}", chance.randrange(1000))
                for _ in range(chance.randint(1, 3))
            ]
            _, id, n = steps[0]
            path, where = f"{key}.devices.{id}", f"step {number}, {place}, {actor}"
            match chance.randrange(20):
                case 0:
                    whole = models[place] = table(chance.choice((2, 40, 40, 40)))
                    maps = seed % 4 > 1 and chance.random() < 0.5
                    await flow.ask(actor, reading | {"whole": whole, "maps": maps})
                case 1:
                    act(context.get(key, store), *steps[0])
                    act(model, *steps[0])
                case 2:
                    context.set(path, {"n": 0, "tags": {"n": n}}, store)
                    act(model, "insert", id, n)
                case 3:
                    context.set(path, UNDEFINED, store)
                    act(model, "remove", id, n)
                case 4 | 5 if id in model["devices"]:  # a message holds a part while others read
                    held = context.get(path, store)["tags"]
                    if chance.random() < 0.7:
                        await flow.ask(actor, reading)
                    context.get(chance.choice((key, path, f"{path}.tags", f"{key}.devices")), store)
                    held["n"] = model["devices"][id]["tags"]["n"] = n
                case 6 | 7:
                    assert context.get(path, store) == model["devices"].get(id, UNDEFINED), where
                    assert context.get(f"{key}.readings[1].n", store) == model["readings"][1]["n"]
                case 8:
                    assert contexts.read(scope_id, store)[key] == model, where
                case 9 if store == "file":
                    context.set(f"{key}.count", model["count"], store)
                    await contexts.flush()
                    assert LocalFiles(tmp_path).values["t"][key] == model, where
                case 9:
                    saved.update(ledger.changes())
                    if (data := saved.get((store, scope_id, key))) is None:
                        assert has_nodejs, where  # which cannot hand over a Map
                        continue
                    value = decode(data)
                    if isinstance(value["devices"], ObjectValue):
                        value["devices"] = dict(value["devices"].held)
                    assert value == model, where
                case 10:
                    assert await flow.ask("translated", "done") == "done"
                    models[places[0]]["count"] += 1
                case 11 | 12:
                    assert json.loads(await flow.ask(actor, reading)) == model, where
                case _:
                    order = reading | {"steps": steps, "sets": chance.random() < 0.5}
                    assert await flow.ask(actor, order) == "done", where
                    for step in steps:
                        act(model, *step)
    assert flow.run.snapshot()["contexts"]["memory"]["t"]["a"] == models[places[0]]
    assert contexts.read("t", "file")["c"] == models[places[2]]


@pytest.fixture
def crossed(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """The sizes of what crosses; values are not fetched on a timer."""
    sizes, pack, unpack = [], Bridge.pack_value, Bridge.unpack

    def counted(text: bytes) -> bytes:
        sizes.append(len(text))
        return text

    monkeypatch.setattr(Bridge, "pack_value", lambda self, value: counted(pack(self, value)))
    monkeypatch.setattr(Bridge, "unpack", lambda self, text: unpack(self, counted(text)))
    monkeypatch.setattr(Replicas, "fetch_later", lambda self: None)
    return sizes


TOUCH = """
const all = flow.get('all');
all.devices['d' + msg.payload].n++;
all.readings.push({n: msg.payload});
all.readings.shift();
"""


@pytest.mark.integration
@pytest.mark.parametrize("modules", [(), ("fs",)])
async def test_only_what_a_message_touches_crosses(
    modules: tuple[str, ...], crossed: list[int]
) -> None:
    rules = [
        {"t": "set", "p": "all.devices.d1.tags.n", "pt": "flow", "to": "payload", "tot": "msg"},
        {"t": "set", "p": "payload", "pt": "msg", "to": "all.devices[msg.id]", "tot": "flow"},
    ]
    rules.insert(0, {"t": "set", "p": "id", "pt": "msg", "to": "d1", "tot": "str"})
    nodes = (
        function("sets", f"{TOUCH} flow.set('all', all); return msg;", *modules),
        function("changes", f"{TOUCH} return msg;"),
        function("translated", "const all = flow.get('all'); all.count++; return msg;"),
        jsonata("name", "$flowContext('all').devices.d1.n + $flowContext('all').readings[-1].n"),
        jsonata("lookup", "$lookup($flowContext('all').devices, 'd' & payload).n"),
        jsonata("absent", "$exists($flowContext('all').devices.none)"),
        {"id": "change", "type": "change", "rules": rules},
    )
    async with running(*nodes) as flow:
        flow.context.set("all", table(500))
        for _ in range(8):
            crossed.clear()
            results = [await flow.ask(node["id"], 1) for node in nodes]
        assert 0 < sum(crossed) < 3000
        assert results[3:] == [17, 16, False, {"n": 16, "tags": {"n": 1}}]
        assert flow.context.get("all.count") == 8


@pytest.mark.integration
@pytest.mark.parametrize(
    ("fault", "modules", "reason"),
    [
        ("for (;;);", (), "timed out"),
        ("for (const junk = []; ;) junk.push(Array(1e5).fill(1));", (), "memory"),
        pytest.param(
            "for (let i = 0; ; i++) all.devices['x' + i] = Array(1e5).fill(1);",
            (),
            "memory",
            id="adds_arrays",
        ),
        (
            "for (let i = 0; ; i++) all.devices['x' + i] = ('x'.repeat(1e6) + i).trim();",
            (),
            "memory",
        ),
        ("for (let i = 0; ; i++) all.devices['x' + i] = new Uint8Array(1e7);", (), "memory"),
        ("process.kill(process.pid, 'SIGKILL');", ("process",), "Node.js ended"),
    ],
)
async def test_code_that_is_stopped_loses_no_stored_value(
    fault: str, modules: tuple[str, ...], reason: str
) -> None:
    timeout = 0.05 if reason == "timed out" else 0
    nodes = (
        function("touch", f"{TOUCH} return {{payload: all.devices.d1.n}};", *modules),
        function("bad", f"const all = flow.get('all'); {fault}", *modules, timeout=timeout),
    )
    async with running(*nodes) as flow:
        flow.context.set("all", table(100))
        assert [await flow.ask("touch", 1) for _ in range(3)] == [1, 2, 3]
        flow.context.set("all.count", 1)
        assert reason in (await flow.ask("bad"))["message"]
        assert await flow.ask("touch", 1) == 4
        devices = flow.context.get("all")["devices"]
        assert (devices["d1"]["n"], len(devices)) == (4, 100)


async def test_changes_in_place_outlast_a_deploy_and_reach_the_disk(tmp_path: Path) -> None:
    node = function("f", f"{TOUCH} return {{payload: all.devices.d1.n}};")
    async with running(node, context_stores={"file": LocalFiles(tmp_path)}) as flow:
        flow.context.set("all", table(100))
        await flow.run.contexts.flush()
        assert await flow.ask("f", 1) == 1
        await flow.run.deploy(document(node | {"name": "changed"}), "nodes")
        assert await flow.ask("f", 1) == 2
    assert LocalFiles(tmp_path).values["t"]["all"]["devices"]["d1"]["n"] == 2


async def test_python_keeps_its_own_types_in_what_javascript_does_not_change() -> None:
    own = {"by_number": {1: "a"}, "pair": (1, 2), "nanoseconds": 2**60 + 1}
    async with running(function("f", f"{TOUCH} return msg;")) as flow:
        flow.context.set("all", table(100) | own)
        await flow.ask("f", 1)
        stored = flow.context.get("all")
        assert ({key: stored[key] for key in own}, stored["devices"]["d1"]["n"]) == (own, 1)


@pytest.mark.integration
@pytest.mark.parametrize("modules", [(), ("fs",)])
@pytest.mark.parametrize(
    ("add", "path"),
    [
        ("all.readings.push(all.devices.d1)", "all.readings[100].n"),
        ("all.devices.d0.tags = all.devices.d1.tags", "all.devices.d0.tags.n"),
    ],
)
async def test_an_entry_in_two_collections_changes_in_both(
    add: str, path: str, modules: tuple[str, ...]
) -> None:
    code = """
      const all = flow.get('all');
      if (msg.payload === 'add') ADD;
      else all.devices['d' + msg.payload].tags.n = all.devices.d1.n += 1;
      return msg;
    """
    async with running(function("f", code.replace("ADD", add), *modules)) as flow:
        flow.context.set("all", table(100))
        for payload in ("add", 1, 1):
            await flow.ask("f", payload)
        assert flow.context.get(path) == 2


@pytest.mark.exhaustive
async def test_jsonata_reads_a_context_value_with_dates_buffers_and_cycles() -> None:
    code = "const a = {at: new Date(0), data: Buffer.from('x'), u: undefined}; flow.set('a', a);"
    nodes = (
        function("sets", f"{code} if (msg.payload) a.self = a; return msg;"),
        jsonata("reads", "($a := $flowContext('a'); [$a.at, $a.data, $exists($a.u)])"),
    )
    async with running(*nodes) as flow:
        for has_cycle in (False, True):
            await flow.ask("sets", has_cycle)
            at, *others = await flow.ask("reads")
            assert (at.year, others) == (1970, [b"x", False])


@pytest.mark.exhaustive
async def test_a_large_value_outlasts_the_memory_error_of_other_code() -> None:
    nodes = (
        function("adds", "flow.get('all').image = Buffer.alloc(9e6); return msg;"),
        function("bad", "for (const junk = []; ;) junk.push(Array(1e5).fill(1));"),
        function("reads", "return {payload: flow.get('all').image?.length};"),
    )
    async with running(*nodes) as flow:
        flow.context.set("all", table(100))
        await flow.ask("adds")
        assert "memory" in (await flow.ask("bad"))["message"]
        assert await flow.ask("reads") == 9e6


@pytest.mark.integration
@pytest.mark.parametrize("modules", [(), ("fs",)])
@pytest.mark.parametrize("scope", ["flow", "context"])
async def test_maps_and_methods_outlast_deploys_and_writes_to_a_path(
    scope: str, modules: tuple[str, ...]
) -> None:
    code = f"""
      class Counter {{ n = 0; by = new Map([[1, 2]]); up() {{ return this.n += this.by.get(1) }} }}
      if (!{scope}.get('counter')) {scope}.set('counter', new Counter());
      return {{payload: {scope}.get('counter').up()}};
    """
    node = function("f", code, *modules)
    async with running(node, context_stores={"a": None, "b": None}) as flow:
        assert await flow.ask("f") == 2
        await flow.run.deploy(document(node | {"name": "changed"}), "nodes")
        assert await flow.ask("f") == 4
        await flow.run.deploy(document(node), "full")
        context = flow.run.contexts.store("flow" if scope == "flow" else "node", "f", "t")
        context.set("counter.list[0]", 1)
        context.set("counter.n", 10)
        assert await flow.ask("f") == 12
        assert context.get("counter.list") == [1]
    assert flow.run.id not in _SHARED


@pytest.mark.integration
@pytest.mark.parametrize("modules", [(), ("fs",)])
async def test_python_pays_only_for_the_entries_that_it_looks_up(
    modules: tuple[str, ...], crossed: list[int]
) -> None:
    code = (
        "devices = flow.get('devices') or {}\n"
        "devices['d1']['n'] += 10\n"
        "last = flow.get('readings')[-1]\n"
        "return {'payload': [devices.get('d1')['n'], 'x' in devices, devices.get('x', 5), last]}"
    )
    touch = "flow.get('readings').push({n: ++flow.get('devices').d1.n}); return msg;"
    whole = "devices = flow.get('devices')\nreturn {'payload': [len(devices), devices['d1']['n']]}"
    nodes = (
        function("touch", touch, *modules),
        function("entries", code, language="python"),
        function("whole", whole, language="python"),
    )
    async with running(*nodes) as flow:
        for key in ("devices", "readings"):
            flow.context.set(key, table(500)[key])
        for number in (11, 22, 33):
            crossed.clear()
            await flow.ask("touch")
            assert await flow.ask("entries") == [number, False, 5, {"n": number - 10}]
        assert sum(crossed) < 2000
        assert await flow.ask("whole") == [500, 33]


async def test_jsonata_selects_from_a_context_value_as_from_a_variable() -> None:
    odd = {"007": 1, "7": 2, "length": 3, "a.b": 4, "a]'[": 5, "null": None, "rows": [[1, 2], [3]]}
    steps = (
        *(".devices.d1.tags", ".devices.d1[n=0].tags.n", ".devices.none.n", ".count.n", ".length"),
        *(".readings.n", ".readings[1]", ".readings[-2].n", ".readings[99]", ".readings.n[2]"),
        *(".readings.length", ".readings.`1`", ".rows[0]", ".devices[0].d2", ".devices.*.n"),
        *(".`a.b`", ".`null`", ".devices.d1.$keys()", ".readings[1][]", ".readings[0].length"),
    )
    keys = (*map(json.dumps, odd), "payload", "'cou' & 'nt'")
    forms = [*(f"ALL{step}" for step in steps), *(f"$lookup(ALL, {key})" for key in keys)]
    forms += ["$lookup(ALL.readings, 'n')", "['d1', 'd2'].$lookup(ALL.devices, $).tags"]
    nodes = [function("touch", f"{TOUCH} return msg;")]
    for number, form in enumerate(forms):
        nodes += (
            jsonata(f"a{number}", form.replace("ALL", "$flowContext('all')")),
            jsonata(f"b{number}", f"($a := $flowContext('all'); {form.replace('ALL', '$a')})"),
        )
    async with running(*nodes) as flow:
        flow.context.set("all", table(9) | odd)
        for number, form in enumerate(forms):
            await flow.ask("touch", 1)
            results = [await flow.ask(f"{kind}{number}", "count") for kind in "aba"]
            assert results[0] == results[1] == results[2], form


@pytest.mark.integration
@pytest.mark.parametrize("modules", [(), ("os",)])
async def test_a_change_through_another_key_or_a_closure_is_seen(modules: tuple[str, ...]) -> None:
    steps = [  # code, and what other nodes then read in Node-RED
        ("let o = {v: 1}; flow.set('a', o); flow.set('b', o)", "b.v", 1),
        ("[flow.get('a')].forEach(a => a.v++)", "b.v", 2),
        ("flow.get('b').v += 1", "a.v", 3),
        ("flow.set('b', {v: 0}); flow.get('a').v++", "b.v", 0),
        ("flow.set('one', flow.get('all').devices.d9)", "one.n", 0),
        ("flow.get('one').n = 4", "all.devices.d9.n", 4),
        ("flow.get('all').devices.d9.tags.n = 5", "one.tags.n", 5),
        ("flow.set('one', flow.get('all').devices.added = {n: 1})", "one.n", 1),
        ("flow.get('all').devices.added.n++", "one.n", 2),
        ("flow.get('one').n++; flow.set('one', null)", "all.devices.added.n", 3),
        ("let s = {v: 1}; flow.set('s', s); flow.set('up', () => ++s.v)", "s.v", 1),
        ("flow.get('up')()", "s.v", 2),
        ("let t = [0]; flow.set('t', t); global.set('lib', {add: n => t.push(n)})", "t", [0]),
        ("global.get('lib.add')(7)", "t", [0, 7]),
        ("flow.set('m', new Map([[1, {}], [2, {}]]))", "m.size", 2),
        ("flow.get('m').delete(2)", "m.size", 1),
        ("", "m.1.size", UNDEFINED),
        ("flow.set('m', new Set(Array(900).keys()))", "m.size", 900),
        ("flow.get('m').add('more')", "m.size", 901),
        ("flow.set('m', {f() {}})", "m.size", UNDEFINED),
    ]
    nodes = {
        code: function(f"n{i}", f"{code};return msg", *modules)
        for i, (code, *_) in enumerate(steps)
    }
    async with running(*nodes.values()) as flow:
        flow.context.set("all", table(100))
        for code, path, expected in steps:
            assert await flow.ask(nodes[code]["id"], "done") == "done"
            assert flow.context.get(path) == expected, code
        flow.context.set("s.note", "kept")
        await flow.ask(nodes["flow.get('up')()"]["id"])
        assert flow.context.get("s") == {"v": 3, "note": "kept"}


@pytest.mark.exhaustive
async def test_other_nodes_read_the_size_of_a_collection() -> None:
    fill = """flow.set('room', {guests: new Set('abc')});
    return {map: new Map([[1, 2]]), samples: new Int16Array(4)};"""
    text = "{{flow.room.guests.size}} {{map.size}} {{samples.length}}"
    show = {"id": "show", "type": "template", "template": text}
    async with running(function("fill", fill, wires=[["show"]]), show) as flow:
        assert await flow.ask("fill") == "3 1 4"
