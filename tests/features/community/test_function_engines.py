"""What users are told about the engine of a function, and how they repair a stored context."""

import json

import pytest
from ports import free_port
from waiting import until

from vgd_kernel.cli.main import main
from vgd_kernel.engine.debugging.buffers import ValueCache
from vgd_kernel.engine.measurement.live_frames import LiveFrames
from vgd_kernel.model import FlowDocument
from vgd_kernel.model.errors import FlowInvalidError
from vgd_kernel.services.contexts.persistence import FilePersister
from vgd_kernel.services.inspection.contexts import context_questions

pytestmark = pytest.mark.integration

CODE = """const seen = flow.get('seen') || new Map();
flow.set('seen', seen.set(seen.size, 0));
return {payload: [seen.size, flow.get('total'), this.msg.topic]};"""
FUNCTION = {"id": "f", "type": "function", "func": CODE, "wires": [["out"]]}


def test_check_names_the_engine_and_the_reason(tmp_path, capsys):
    entries = [{"id": "t", "type": "tab", "label": "Pumps"}, FUNCTION | {"z": "t", "wires": [[]]}]
    (tmp_path / "a.json").write_text(json.dumps(entries))
    assert main(["check", str(tmp_path / "a.json")]) == 0
    note = """The tab "Pumps" runs in Node-RED's runtime. The node "function (f)" uses `this`"""
    assert note in capsys.readouterr().out


@pytest.mark.asyncio
async def test_without_nodejs_the_function_runs_with_a_warning(make_palette):
    async with make_palette(node="no-such-node").run([FUNCTION]) as flow:
        (warning,) = [each for each in flow.run.problems if each.code == "engine"]
        assert (warning.severity, warning.node) == ("warning", "f")
        assert "lacks msg, node and env" in warning.finding
        assert "vgd palette runtime" in warning.finding
        assert flow.log == [warning.finding]


@pytest.mark.asyncio
async def test_clearing_a_key_repairs_a_map_that_was_saved_as_an_object(make_palette):
    saved = {"version": 2, "contexts": {"memory": {"t": {"seen": {"0": 0}, "total": 7}}}}
    async with make_palette().run([FUNCTION], snapshot=saved) as flow:
        assert LiveFrames(flow.run, ValueCache()).next_frame()["engines"]["f"]["reason"]
        assert "is not a function" in (await flow.ask("f"))[0]["error"]["message"]
        clear = context_questions(lambda: flow.run, ValueCache())["context.clear"]
        assert clear(["seen"]) == ["seen"]
        assert (await flow.ask("f", topic="a"))[0]["payload"] == [1, 7, "a"]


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
async def test_the_log_names_what_saving_the_state_changes(make_palette, tmp_path):
    entries = joining(
        """context.count = 1;
        const plant = context.get('plant') || {};
        context.set('plant', plant);
        plant.n = 1;
        msg.payload = plant""",
        "each => 1",
    )
    async with make_palette().run(entries, persister=FilePersister(tmp_path / "state")) as flow:
        flow.run.send("f", {})
        await flow.ask("f")
        log = "\n".join(flow.log)
    assert "A restart does not restore context.count" in log
    assert "It holds copies" in log


RESTORED = """if (!flow.get('plant')) {
  const pump = {n: 0}, byId = new Map([['p', pump]]);
  flow.set('plant', {list: [pump], byId, error: new TypeError('x'), raw: new Int16Array(1)});
}
const {list, byId, error, raw} = flow.get('plant'), hadTimer = !!flow.get('timer');
flow.set('timer', setTimeout(() => {}, 1));
list[0].n++;
node.send({payload: `${byId.get('p').n} ${hadTimer} ${CHECK}`});"""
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


@pytest.mark.asyncio
async def test_a_strict_run_refuses_a_syntax_error_in_node_red_too(make_palette):
    with pytest.raises(FlowInvalidError, match="line 2: SyntaxError"):
        async with make_palette().run([FUNCTION | {"func": "this.a;\nreturn (;"}], strict=True):
            pass


@pytest.mark.asyncio
async def test_a_deploy_that_changes_the_engine_keeps_what_it_can(make_palette):
    code = """if (!flow.get('lib')) flow.set('lib', {next: () => 1});
      if (!flow.get('seen')) flow.set('seen', new Map());
      flow.get('seen').set(flow.get('seen').size, 0);
      const size = flow.get('seen').size * 1, one = flow.get('lib').next();
      msg.payload = size * one"""
    entries, edited = joining(code, "n => n"), FUNCTION | {"id": "edited", "func": "this"}
    entries[1]["count"], entries[2]["func"] = "3", "return msg"
    async with make_palette().run(entries) as flow:
        await flow.ask("f")
        assert not flow.run.engines()
        await flow.deploy([*entries, edited])
        await flow.ask("f")
        await flow.deploy(entries)
        assert (await flow.ask("f"))[0]["payload"] == [1, 2, 3]
        (restarted, deleted) = flow.log
    assert "Unmodified functions change their engine" in restarted
    assert "'lib' has a function" in deleted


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
        before = flow.run._world.plan.document
        deployed = await flow.run.deploy(FlowDocument([
            entry | {"func": "this"} if entry["id"] == "f" else entry for entry in before
        ]), "nodes")  # fmt: skip
        assert {"b", "m"} <= set(deployed.stopped)
