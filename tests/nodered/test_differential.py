"""Generated flows give Node-RED's answers on every path: translated, V8, Node.js, deployed.

``python tests/nodered/test_differential.py`` records the answers anew, from a real Node-RED.
"""

import asyncio
import json
import random
import re
import sys
from pathlib import Path

import pytest

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.equipment import make_services
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.catalog.community import NodeRedDemand, NodeRedRuntime
from vgd_kernel.services.contexts.persistence import FilePersister
from vgd_kernel.settings import Settings, process_environment
from vgd_kernel.toolkit.telemetry.events import LogRecord

RECORDED = Path(__file__).with_name("differential.json")
SEEDS = range(108)

# An expression, what is asked of the value `v`, and a change to `msg.v` (None: it is a scalar).
DATA = [
    ("{kwh: 0}", "v", "msg.v.kwh += 1"),
    ("{a: {b: [1]}, u: undefined}", "v", "msg.v.a.b.push(2)"),
    ("[3, 1]", "v", "msg.v.unshift(0)"),
    ("[1, , 3]", "v", "delete msg.v[0]"),
    ("Object.assign([], {pump: 'on'})", "v", "msg.v.pump += '!'"),
    ("'t=21'.match(/t=(?<n>\\d+)/)", "[v.index, v.groups?.n, v[1]]", "msg.v[1] += 0"),
    ("new Date(86400000)", "v", "msg.v.setTime(msg.v.getTime() + 1)"),
    ("new Date('no time')", "[isNaN(v), v]", "msg.v.setTime(NaN)"),
    ("new Date(8e15)", "v", "msg.v.setTime(msg.v.getTime() + 1)"),
    ("new Map([[1, {a: 1}]])", "v", "msg.v.set(msg.v.size + 1, 0)"),
    ("{seen: new Set(['a'])}", "v", "msg.v.seen.add(msg.v.seen.size)"),
    ("Buffer.from('ab')", "[Buffer.isBuffer(v), ...v]", "msg.v[0]++"),
    ("new Float32Array([0.5])", "v", "msg.v[0]++"),
    (
        "Object.assign(new TypeError('busy'), {code: 6})",
        "[v.name, v.message, v.code]",
        "msg.v.code++",
    ),
    ("{b: 1, 7: 0}", "v", "msg.v[Object.keys(msg.v).length] = 1"),
    ("[1].map(() => ({n: 0})).flatMap(o => [o, o])", "v", "msg.v[0].n++"),
    ("[Buffer.alloc(1)].flatMap(b => [b, b])", "v.map(b => b[0])", "msg.v[0][0]++"),
    ("[{a: 0 / 0, b: undefined, c: 2 ** 53 + 4}]", "v", "msg.v[3] = 1"),
    ("0 * -1", "v", None),
    ("Math.round(-0.2)", "v", None),
    ("0 / 0", "v", None),
    ("'text'", "v", None),
]
# Values that do not outlive their process.
LIVE = [
    ("{raw: 5, toJSON() { return this.raw / 10; }}", "JSON.stringify(v)", "msg.v.raw++"),
    ("{n: 1, get twice() { return this.n * 2; }}", "v.twice", "msg.v.n++"),
    ("new (class Meter { n = 1; read() { return this.n; } })()", "v.read()", "msg.v.n++"),
    ("{f: x => x + 1, n: 1}", "v.f(v.n)", "msg.v.n++"),
    ("setTimeout(() => {}, 1)", "[clearTimeout(v), typeof v.hasRef()]", None),
]
SUBCLASSES = [
    *(
        f"new (class Own extends {base} {{}})()"
        for base in ("Array", "Map", "Set", "Date", "Error")
    ),
    *(
        f"{{in: [new (class Own extends {base} {{}})()]}}"
        for base in ("Array", "RegExp", "Int8Array")
    ),
    "Object.setPrototypeOf(Buffer.alloc(1), Object.create(Buffer.prototype))",
    "new Map([[1, Object.setPrototypeOf([], {__proto__: Array.prototype})]])",
]
BUILT_INS = ["[1]", "new Map()", "new Date(0)", "new TypeError()", "Buffer.alloc(1)", "/a/"]


def change(to, to_type, target="v", target_type="msg"):
    rule = {"t": "set", "p": target, "pt": target_type, "to": to, "tot": to_type}
    return {"type": "change", "rules": [rule]}


CORE = [
    {"type": "switch", "property": "v", "propertyType": "msg", "rules": [{"t": "else"}]},
    change("x", "str", "topic"),
    {"type": "delay", "pauseType": "delay", "timeout": "1", "timeoutUnits": "milliseconds"},
    {"type": "template", "field": "text", "syntax": "mustache", "template": "{{{v}}}"},
    change("$type(v) & $count(v)", "jsonata", "text"),
    change("v", "msg", "alias"),
    {
        "type": "delay",
        "pauseType": "rate",
        "rate": "1000",
        "nbRateUnits": "1",
        "rateUnits": "second",
    },
]
AS_JSON = [change("v", "msg", "json"), {"type": "json", "property": "json", "action": "str"}]


def steps_of(seed):
    """Return the functions and core nodes of a chain, and whether its value survives a restart."""
    rng = random.Random(seed)
    value = (DATA + LIVE)[seed % len(DATA + LIVE)]
    make, ask, mutate = value
    scope = rng.choice(["flow", "global"])
    get, put = f"{scope}.get('k{seed}')", f"{scope}.set('k{seed}', "
    fill = f"if ({get} === undefined) {put}{make});"
    steps, read = rng.choice([
        ([f"msg.v = {make};"], "msg.v"),
        ([f"msg.v = {make};"], "msg.v"),
        ([f"{fill} msg.v = {get};"], get),
        ([fill, change(f"k{seed}", scope)], get),
        ([f"msg.v = {make}; {put}msg.v);"], get),
        ([f"msg.v = {make};", change("v", "msg", f"k{seed}", scope)], get),
        ([f"{fill} const held = {{v: {get}}}; {(mutate or '').replace('msg', 'held')};"], get),
    ])  # fmt: skip
    if "held" not in str(steps):
        steps += rng.sample(CORE, rng.randint(1, 2))
        steps += [f"{mutate};", rng.choice(CORE)] if mutate and rng.random() < 0.7 else []
        if mutate and rng.random() < 0.2:
            steps += [change("v", "msg", "w"), f"{mutate.replace('msg.v', 'msg.w')};"]
        steps += AS_JSON if "Timeout" not in make and rng.random() < 0.3 else []
    is_local = "Timeout" in make or "Date(8" in make  # the text has an ID, or the time zone
    text = "typeof msg.text" if is_local else "msg.text"
    shown = f"util.inspect([{ask}, {text}, msg.json], {{depth: 5}})"
    report = f"const v = {read}; node.warn('={seed} ' + {shown}.replace(/\\s+/g, ' '));"
    return [*steps, report], value in DATA


SPLIT = {"type": "split", "splt": ",", "spltType": "str", "arraySplt": 1, "arraySpltType": "len"}
BURSTS = [
    ["msg.payload = [1, 2, 3];", SPLIT],
    ["return [[1, 2, 3].map(payload => ({payload}))];"],
    ["node.send({payload: 1}); node.send({payload: 2}); msg.payload = 3;"],
    ["flow.set('job', msg.v = {n: 0}); node.send({payload: 1}); msg.payload = 2;"],
    ["flow.set('job', msg.v = {n: 0}); msg.payload = [1, 2];", SPLIT],
]
IS_FREE = {"type": "switch", "property": "busy", "propertyType": "flow", "rules": [{"t": "null"}]}
RACERS = [
    [IS_FREE, change("true", "bool", "busy", "flow")],
    ["if (flow.get('busy')) return; flow.set('busy', true);"],
    ["flow.set('busy', undefined);"],
    [change("payload", "msg", "last", "flow")],
    [change("last", "flow", "topic")],
    ["flow.set('n', msg.n = (flow.get('n') ?? 0) + 1);"],
    ["(flow.get('job') ?? {}).n++;"],
    ["node.send({payload: -msg.payload});"],
    ["await null;"],
    [{"type": "junction", "is_fork": True}, CORE[1]],
    [{"type": "junction", "is_fork": True}, CORE[0]],
    [{"type": "junction", "is_fork": True}, {"type": "rbe", "func": "rbe", "property": "payload"}],
    [change("J", "env", "env"), "msg.env.n++;"],
    *([node] for node in CORE if node["type"] != "delay"),
    [{"type": "rbe", "func": "rbe", "property": "payload"}],
    [{"type": "batch", "mode": "count", "count": 1, "overlap": 0}],
]


def burst_of(seed):
    """Return a chain in which several messages of one input race for the context."""
    rng = random.Random(seed)
    steps = [step for racer in rng.choices(RACERS, k=rng.randint(2, 5)) for step in racer]
    seen = "msg.payload, msg.topic, msg.n, msg.v, msg.env, flow.get('n'), flow.get('last')"
    report = f"this; node.warn('={seed} ' + JSON.stringify([{seen}])); flow.set('busy', undefined);"
    return [*rng.choice(BURSTS), *steps, report], True


def move(source, to):
    return {"type": "change", "rules": [{"t": "move", "p": source, "to": to, "tot": "msg"}]}


def switch(name, test, **operands):
    return {"type": "switch", "property": name, "rules": [{"t": test, **operands}]}


NAMES = [
    "a",
    "payload",
    "topic",
    "complete",
    "reset",
    "parts",
    "delay",
    "flush",
    "template",
    "schema",
    "key",
]
PAYLOADS = ["1", "'a,b'", "[1, undefined]", "{t: undefined, u: 1}", "{t: {}}", "[undefined]"]


def gaps_of(seed):
    """Return a chain whose messages have properties that are present but undefined."""
    rng = random.Random(seed)
    gaps = rng.sample(NAMES, rng.randint(1, 2))
    paths = [*gaps, *gaps, "b", "payload", "payload.t", "payload.t.x", "complete"]
    one, other = rng.choice(paths), rng.choice(paths)
    join = {"type": "join", "mode": "custom", "count": rng.choice("12"), "key": "topic"}
    search = {"t": "change", "p": one, "from": "a", "fromt": "str", "to": other, "tot": "msg"}
    scale = {"minin": "0", "maxin": "1", "minout": "0", "maxout": "9", "action": "scale"}
    once = {"op1type": "pay", "op2type": "nul", "duration": "0", "reset": rng.choice(["", "1"])}
    nodes = [
        move(one, other),
        move(gaps[0], rng.choice(NAMES)),
        change(one, "msg", other),
        change(one, "jsonata", other),
        {"type": "change", "rules": [search]},
        {"type": "change", "rules": [{"t": "delete", "p": one}]},
        switch(one, rng.choice(["null", "nnull", "empty", "nempty", "else"])),
        switch(one, rng.choice(["eq", "neq", "cont", "hask"]), v=other, vt="msg"),
        switch("payload", "hask", v="t", vt="str"),
        SPLIT,
        {"type": "join", "mode": "auto"},
        join | {"build": rng.choice(["array", "string", "object", "merged"]), "joiner": ","},
        {"type": "batch", "mode": "count", "count": 1, "overlap": 0, "honourParts": seed % 2 > 0},
        {"type": "json", "property": one},
        {"type": "range", "property": one, **scale},
        {"type": "rbe", "func": "rbe", "property": one, "topi": "topic"},
        {"type": "template", "field": one, "template": rng.choice(["", "{{" + other + "}}"])},
        {"type": "trigger", **once},
    ]
    fill = f"msg.payload = {rng.choice(PAYLOADS)}; msg.topic = 'a';"
    fill += "".join(f" msg.{name} = undefined;" for name in gaps)
    shown = "JSON.stringify(msg, (key, v) => key === '_msgid' || key === 'id' ? 0 : v ?? `${v}`)"
    return [fill, *rng.sample(nodes, rng.randint(1, 2)), f"node.warn('={seed} ' + {shown});"], True


def flow_of(seeds, *, translated=True, grammar=steps_of):
    entries, env = [], [{"name": "J", "type": "json", "value": '{"n": 0}'}]
    for seed in seeds:
        entries.append({"id": f"t{seed}", "type": "tab", "label": str(seed), "env": env})
        steps = [{"type": "inject", "props": []}, *grammar(seed)[0]]
        for number, step in enumerate(steps):
            if isinstance(step, str):
                code = step if translated else f"try {{ {step} }} finally {{}}"
                step = {"type": "function", "func": f"{code}\nreturn msg;", "outputs": 1}
            wires = [[f"n{seed}-{number + 1}"] if number + 1 < len(steps) else []]
            wires[0] += [f"n{seed}-{number + 2}"] if step.get("is_fork") else []
            place = {"id": f"n{seed}-{number}", "z": f"t{seed}", "x": 0, "y": 0, "wires": wires}
            entries.append(place | step)
    return entries


def answers_in(lines, seeds):
    answers = {str(seed): [] for seed in seeds}
    for match in filter(None, (re.search(r"(?:^| )=(\d+) (.*)", line) for line in lines)):
        answers[match[1]].append(match[2])
    return answers


def ask_node_red(seeds):
    from nodered.install import install
    from nodered.runtimes import NodeRed

    with NodeRed(flow_of(seeds), install()) as runtime:
        for seed in [*seeds, *seeds]:
            runtime.logs(f"={seed} ", after=lambda seed=seed: runtime.inject(f"n{seed}-0"))
        return answers_in(runtime.lines(), seeds)


async def play(seeds, services=(), *, presses=2, state=None, is_deployed=False, **flow):
    """Return the log of a run, and the seeds whose nodes have a warning."""
    log = []

    def prepare(run):
        run.custody.is_available = is_deployed

    options = RunOptions(
        services={**make_services(Settings()), **dict(services)},
        observer=lambda event: isinstance(event, LogRecord) and log.append(event.text),
        environment=process_environment(),
        persister=state and FilePersister(state),
        prepare=prepare,
    )
    run = await start(FlowDocument(flow_of(seeds, **flow)), installed(), options)
    if is_deployed:
        run.custody.enable()
    try:
        for _ in range(presses):
            for seed in seeds:
                run.inject(f"n{seed}-0", {})
            assert await run.idle(120)
        warnings = [each for each in run.problems if not each.finding.startswith("A restart")]
        return log, {problem.node[1:].partition("-")[0] for problem in warnings}
    finally:
        await run.stop()


def compare(answers, expected, grammar=steps_of):
    wrong = {
        seed: (grammar(int(seed))[0], answers[seed], expected[seed])
        for seed in answers
        if answers[seed] != expected[seed]
    }
    assert not wrong, "\n".join(f"{seed}: {each}" for seed, each in wrong.items())


async def as_written(seeds, expected, folder, caplog):
    compare(answers_in((await play(seeds))[0], seeds), expected)


async def untranslated(seeds, expected, folder, caplog):
    compare(answers_in((await play(seeds, translated=False))[0], seeds), expected)


async def all_in_node_red(seeds, expected, folder, caplog):
    log, _ = await play(seeds, ALL_IN_RUNTIME)
    compare(answers_in(log, seeds), expected)


async def without_nodejs(seeds, expected, folder, caplog):
    """A function gives the right answer, or has a warning."""
    for translated in (True, False):
        log, warned = await play(seeds, NO_RUNTIME, translated=translated)
        answers = answers_in(log, seeds)
        assert 0 < len(warned) < len(seeds)
        compare({seed: answers[seed] for seed in answers.keys() - warned}, expected)


async def restarted(seeds, expected, folder, caplog):
    """Data continues where it was. Anything else starts anew, and the log names its key."""
    flattened = re.compile(r"get twice|\[b, b\]")  # only their data is saved, which the log says
    seeds = [seed for seed in seeds if not flattened.search(str(steps_of(seed)))]
    log = []
    for _ in range(2):
        log += (await play(seeds, presses=1, state=folder / "state.sqlite"))[0]
    expected = dict(expected)
    for seed in seeds:
        steps, survives = steps_of(seed)
        if not survives and f"k{seed}" in str(steps):
            expected[str(seed)] = expected[str(seed)][:1] * 2
            assert f"Could not save 'k{seed}'" in caplog.text
    compare(answers_in(log, seeds), expected)


async def deployed(seeds, expected, folder, caplog, grammar=steps_of):
    """With acknowledged messages, a flow gives the right answer, or has a warning."""
    log, warned = await play(seeds, state=folder / "deployed", is_deployed=True, grammar=grammar)
    answers = answers_in(log, seeds)
    assert len(warned) < len(seeds) / 2
    compare({seed: answers[seed] for seed in answers.keys() - warned}, expected, grammar)


PATHS = [as_written, untranslated, all_in_node_red, without_nodejs, restarted, deployed]


@pytest.mark.long
@pytest.mark.integration
def test_a_deployment_keeps_the_order_of_node_reds_runtime(tmp_path, caplog):
    seeds = range(200)
    expected = answers_in(asyncio.run(play(seeds, grammar=burst_of))[0], seeds)
    assert sum(map(bool, expected.values())) > 0.9 * len(seeds)
    asyncio.run(deployed(seeds, expected, tmp_path, caplog, burst_of))


@pytest.mark.integration
@pytest.mark.parametrize("path", PATHS)
def test_every_path_gives_the_recorded_answers(path, tmp_path, caplog):
    asyncio.run(path(SEEDS, json.loads(RECORDED.read_text("utf-8")), tmp_path, caplog))


@pytest.mark.exhaustive
@pytest.mark.integration
def test_a_rate_limiter_in_python_clones_instances(tmp_path):
    answers = {
        312306: "[ 2, '[object Object]', undefined ]",
        312520: "[ '0.5', undefined, undefined ]",
    }
    log, _ = asyncio.run(play(answers, presses=1, state=tmp_path / "state.sqlite"))
    assert answers_in(log, answers) == {str(seed): [text] for seed, text in answers.items()}


@pytest.mark.exhaustive
@pytest.mark.integration
def test_a_rate_limiter_in_node_reds_runtime_clones_a_running_timer():
    chains = {seed: str(steps_of(seed)) for seed in range(626_000, 636_000)}
    seeds = [seed for seed, steps in chains.items() if "Timeout" in steps and "'rate'" in steps]
    seeds = seeds[:60]  # timers of the same length are linked, so a clone of one reaches all
    log, _ = asyncio.run(play(seeds))
    assert [len(answers) for answers in answers_in(log, seeds).values()] == [2] * 60


NO_RUNTIME = {NodeRedRuntime: NodeRedRuntime(lambda: "No Node.js.")}
ALL_IN_RUNTIME = {NodeRedDemand: NodeRedDemand(lambda entry: "Asked for.")}


@pytest.mark.exhaustive
@pytest.mark.integration
def test_undefined_properties_give_the_answers_of_node_reds_runtime():
    seeds = range(300)
    expected = answers_in(asyncio.run(play(seeds, ALL_IN_RUNTIME, grammar=gaps_of))[0], seeds)
    log, warned = asyncio.run(play(seeds, NO_RUNTIME, grammar=gaps_of))
    answers = answers_in(log, seeds)
    assert len(warned) < len(seeds) / 5
    compare({seed: answers[seed] for seed in answers.keys() - warned}, expected, gaps_of)


@pytest.mark.exhaustive
@pytest.mark.integration
@pytest.mark.parametrize("services", [NO_RUNTIME, ALL_IN_RUNTIME], ids=["python", "node-red"])
def test_a_restart_leaves_out_subclasses_of_built_in_types(services, tmp_path, caplog):
    values = SUBCLASSES + BUILT_INS
    seeds = range(len(values))

    def grammar(seed):
        report = f"node.warn('={seed} ' + typeof flow.get('k{seed}'));"
        return [f"{report} flow.set('k{seed}', {values[seed]});"], True

    for _ in range(2):
        log, _ = asyncio.run(
            play(seeds, services, presses=1, state=tmp_path / "s", grammar=grammar)
        )
    for value, (seed, answers) in zip(values, answers_in(log, seeds).items(), strict=True):
        assert answers == ["undefined" if value in SUBCLASSES else "object"], value
        assert (f"Could not save 'k{seed}'" in caplog.text) == (value in SUBCLASSES), value


@pytest.mark.exhaustive
@pytest.mark.integration
@pytest.mark.parametrize("services", [{}, ALL_IN_RUNTIME], ids=["python", "node-red"])
def test_a_status_without_text_throws_if_a_status_node_listens(services):
    code = "try { node.status({text: msg.no}); } catch (error) { msg.a = error.message; }"

    def grammar(seed):
        report = f"node.warn(`={seed} ${{node.name}} ${{msg.a}}`); return;"
        return [code + report, *[{"type": "status"}] * seed], True

    log, _ = asyncio.run(play([0, 1], services, presses=1, grammar=grammar))
    thrown = "undefined Cannot read properties of undefined (reading 'toString')"
    assert answers_in(log, [0, 1]) == {"0": ["undefined undefined"], "1": [thrown]}


@pytest.mark.long
@pytest.mark.timeout(1200)
def test_every_path_agrees_with_node_red_on_new_seeds(tmp_path, caplog):
    first = random.SystemRandom().randrange(10**6)
    seeds = range(first, first + 500)
    expected = ask_node_red(seeds)
    for path in PATHS:
        asyncio.run(path(seeds, expected, tmp_path, caplog))


if __name__ == "__main__":
    sys.path += [str(Path(__file__).parents[1] / name) for name in ("bench", "tools")]
    rows = (f"{json.dumps(k)}: {json.dumps(v)}" for k, v in ask_node_red(SEEDS).items())
    RECORDED.write_text("{\n" + ",\n".join(rows) + "\n}\n", "utf-8")
