"""Which functions leave the Python engine, and which stay."""

import pytest
from nodered import flow_files
from nodered.function_bodies import ORDINARY

from vgd_kernel.toolkit.js.fast_path import Analysis, differences, restart_losses

LOAD = {"type": "change", "rules": [{"t": "set", "p": "m", "pt": "msg", "to": "m", "tot": "flow"}]}
NESTED = {"type": "change", "rules": [{"t": "set", "p": "m.n", "to": "1", "tot": "num"}]}


def setting(expression):
    return {"type": "change", "rules": [{"p": "a", "to": expression, "tot": "jsonata"}]}


def routing(expression):
    return {"type": "switch", "rules": [{"t": "jsonata_exp", "v": expression, "vt": "jsonata"}]}


def tab(*nodes, z="t"):
    entries = [{"type": "function", "func": n} if isinstance(n, str) else n for n in nodes]
    return [{"id": f"{z}{number}", "z": z, **entry} for number, entry in enumerate(entries)]


@pytest.mark.exhaustive_after(5)
@pytest.mark.parametrize(
    "nodes",
    [
        list(ORDINARY),
        ["let n = context.get('n') || 0\nn += 1\ncontext.set('n', n)\nmsg.payload.n = n"],
        ["flow.set('last', msg.payload)", "msg.payload = flow.get('last'); return msg"],
        ["const all = flow.get('all'); all[msg.topic].seen++; flow.set('all', all); return msg"],
        ["if (msg.payload.t > flow.get('limit')) msg.payload.alarm = true; return msg"],
        ["// this class\nmsg.a = 'this' + `class ${msg.b.toString()}` + /this/.source"],
        ["const seen = new Set(msg.payload); msg.payload = [...seen]; return msg"],
        ["const {a, b: [c = 1], ...rest} = msg.payload\nreturn {payload: `${a}${`${c}`}`, rest}"],
        ["function half(n) { return n / 2 / 1 }\nfor (const n of msg.all) node.send({n: half(n)})"],
        ["try { msg.a = JSON.parse(msg.b) } catch (error) { node.error(error, msg) }"],
        ["switch (msg.a) { case 'x': return [msg, null]; default: break }"],
        ["msg.payload = msg.req.query.id; return msg", NESTED, {"type": "json"}],
        ["node.send({payload: 1}, false); msg.at = new Date(); return msg", {"type": "delay"}],
        ["return msg", setting("msg.t * 1.8 + 32 & ' °F'"), routing("a.b > 1 and topic = 'c'")],
        [
            "return msg",
            {"type": "switch", "property": "a % 2", "propertyType": "jsonata", "rules": []},
        ],
        ["await new Promise(done => setTimeout(done, 5)); return msg"],
        ["node.send({payload: {all: [1]}}, false)"],
        ["node.send({payload: {all: [1]}}, false)", "context.get('seen').n++"],
        ["setTimeout(() => node.status({}), 5); return msg"],
        ["setTimeout(() => node.send(msg), 5); return null"],
        ["msg.payload = {class: 1, at: new Date().toJSON()}; return msg"],
    ],
)
def test_code_that_cannot_tell_a_copy_from_the_original_stays(nodes):
    assert differences(tab(*nodes)) == {}


@pytest.mark.exhaustive_after(12)
@pytest.mark.parametrize(
    "nodes",
    [
        [LOAD, "try { msg.m.kwh += 1 } catch (e) {}"],
        [LOAD, "const {m} = msg; m['kwh']++"],
        [LOAD, "delete msg.m.kwh"],
        ["flow.set('m', setTimeout(() => node.send({late: 1}), 900)); return msg", LOAD],
        ["const timer = setInterval(tick, 5)\nflow.set('m', timer)", LOAD],
        ["flow.set('m', value => value + 1)", LOAD],
        [LOAD, "msg.same = msg.m === flow.get('m')"],
        ["msg.m = flow.get('m') || {}", NESTED],
        ["const m = context.get('m')\nconst out = {\n  payload: m\n}\nm.n = 1\nreturn out"],
        ["flow.set('x', msg.payload)", "msg.payload.n = 1", "msg.n = flow.get('x').n + 1"],
        ["flow.set('x', msg.payload)", "msg.payload.n = 1", "node.warn(flow.get('x.n'))"],
        ["flow.set('x', msg.payload)", "msg.payload.n = 1", "msg.n = flow.get('x.n') + 1"],
        ["flow.set('x', msg); return msg", "msg.n = 1", "msg.n = `${flow.get('x').n}`"],
        ["flow.get('all').forEach(each => {\n  node.send({each}, false)\n})", "msg.each.n--"],
        ["flow.get('m', (error, m) => { msg.m = m })", "Object.assign(msg.m, {})"],
        ["const o = msg.payload; setTimeout(() => o.n++, 1); return msg"],
        ["setTimeout(() => node.send({payload: 'later ' + msg.payload.t}), 200); return msg"],
        ["const {payload} = msg; ready.then(() => node.warn(payload.t + 1)); return msg"],
        ["node.send(msg, false)\nawait sleep(1)\nreturn {payload: 'flag ' + msg.flag}"],
        ["global.get('log')(this)"],
        ["global.get('log')(msg)"],
        ["msg.payload.methodOfTomorrow()"],
        ["msg.payload = GlobalOfTomorrow"],
        ["msg.payload = 1n"],
        ["msg.payload = Math.sin(26 / 3)"],
        ["const o = {}; flow.set('a', o); flow.set('b', o)"],
        ["const o = {}; node.send({o}, false); o.n = 1"],
        ["const o = {}; node.send({o}, false); node.send({o}, false)", "msg.o.n = 1"],
        ["node.send({o: msg.o}, false); return msg", "flow.set('o', msg.o)", "flow.get('o').n++"],
        ["node.send({inner: msg}, false); return msg", "msg.n = 1; return msg"],
        ["flow.get('current').n++; return {payload: flow.get('all')[0].n * 1}"],
        ["return msg", {"type": "switch", "rules": [{"t": "regex", "v": "^.$"}]}],
        ["msg.payload[0] = 1; return msg"],
        ["msg.res.locals.a = 1"],
        ["context.set('timer', setInterval(() => node.send({}), 5)); return null"],
        ["const s = flow.get('s'); await 1; msg.payload = s.n * 1"],
        ["const get = () => flow.get('s'), put = o => ({o}); return put(get())", "msg.o.n++"],
        ["msg.a = msg.b = Buffer.alloc(1); return msg", "msg.a[0] = 1"],
        ["msg.payload = new Date(); return msg", {"type": "template"}],
        ["return msg", {"type": "xml"}],
        ["return msg", setting("b")],
        ["return msg", setting("b ? c : 1")],
        ["return msg", routing("$length(b) > 1")],
        ["msg.b = new Date(); return msg", setting("b & ''")],
        ["return flow.get('s')"],
        ["const s = flow.get('s') || {}; flow.set('s', s); return [s, null]"],
        ["return {payload: flow.get('s')}", {"type": "yaml", "property": "payload.v"}],
        ["flow.set('m', new Set())", {"type": "switch", "property": "m", "propertyType": "flow"}],
        ["flow.set('m', new Set())", {"type": "change", "rules": [{"p": "m", "pt": "flow"}]}],
        ["return {payload: flow.get('s')}", {"type": "template", "field": "payload.v"}],
        ["if (typeof st === 'undefined') st = {n: 0}; msg.payload = st", "msg.payload.n++"],
        [{"type": "function", "initialize": "st = {}", "func": "msg.a = st"}, "msg.a.n = 1"],
        ["msg.head = msg.frame.slice(0, 2)", "msg.head.swap16()"],
        [
            "const b = new ArrayBuffer(4); flow.set('o', [new Int8Array(b)])",
            "flow.get('o')[0][0]++",
        ],
        ["msg.payload = flow.get('all'); node.warn(flow.get('all')[0])", {"type": "sort"}],
        ["context.global.k = (context.global.k || 0) + 1"],
        ["if (!(flow.get('all') instanceof Array)) flow.set('all', [])"],
        ["msg.payload = {toJSON() { return 1 }}"],
        ["msg.payload = {get n() { return 1 }}"],
        ["msg.payload = Object.freeze({})"],
        ["msg.url = new URL(msg.url)"],
        [{"type": "function", "func": "msg.t = m()", "libs": [{"var": "m", "module": "moment"}]}],
    ],
)
def test_identity_behavior_and_the_sandbox_are_differences(nodes):
    assert differences(tab(*nodes))


@pytest.mark.parametrize(
    ("code", "names"),
    [
        ("context.n = (context.n || 0) + 1; flow.total++", "context.n, flow.total"),
        ("context.global.a ??= []; context[msg.topic] = 1", "context.global.a, context[msg.topic]"),
        ("if (typeof sum === 'undefined') sum = 0; globalThis.n++", "globalThis.n, sum"),
        ("let n = flow.get('n'); if (typeof n === 'undefined') n = 0", ""),
        ("context['a'] = 1; Object.assign(flow, {b: 1})", "context.a, flow"),
        ("flow.set('n', flow.get('n') + 1); setTimeout(() => node.send({payload: 0}), 5)", ""),
        ("if (context.n === 1) msg.flow.rate = 'context.a = 1'; flow.set('a', msg.a)", ""),
    ],
)
def test_what_a_restart_loses_is_named(code, names):
    losses = list(restart_losses(tab(code)[0]))
    assert [names in text for text, _ in losses] == [True] * bool(names)


def test_the_reason_for_a_timer_in_an_object_names_it():
    code = """const r = flow.get('r') || {}; const x = r[msg.topic] = r[msg.topic] || {};
      clearTimeout(x.t); x.t = setTimeout(() => node.send({}), 5); flow.set('r', r)"""
    [difference] = differences(tab(code)).values()
    assert "timer handle" in difference.cause


def test_tabs_count_together_only_if_something_connects_them():
    loads, changes = tab(LOAD, z="a"), tab("msg.m.n++", z="b")
    assert differences(loads + changes) == {}
    links = [
        {"id": "out", "z": "a", "type": "link out", "links": ["in"]},
        {"id": "in", "z": "b", "type": "link in"},
    ]
    assert list(differences(loads + changes + links)) == ["b0"]


@pytest.mark.parametrize(
    ("first", "expected"),
    [
        ({"type": "inject"}, []),
        ({"type": "inject", "payload": "options", "payloadType": "flow"}, ["csv"]),
        ({"type": "http in"}, []),
        ({"type": "function", "func": "return msg"}, ["csv"]),
        ({"type": "catch"}, ["csv"]),
        ({"type": "link in"}, ["csv"]),
    ],
)
def test_a_parser_is_exact_if_no_value_of_a_function_reaches_it(first, expected):
    entries = [
        {"id": "first", "wires": [["file"]], **first},
        {"id": "file", "type": "file in", "wires": [["csv"]]},
        {"id": "csv", "type": "csv", "wires": [["last"]]},
        {"id": "last", "type": "function", "func": "return msg", "wires": []},
    ]
    assert list(differences(entry | {"z": "tab"} for entry in entries)) == expected


@pytest.mark.parametrize(("first", "expected"), [("debug", []), ("junction", ["reads"])])
def test_branches_share_the_body_of_a_request(first, expected):
    entries = [
        {"id": "in", "type": "http in", "wires": [["first", "reads"]]},
        {"id": "first", "type": first, "wires": [["changes"]]},
        {"id": "changes", "type": "function", "func": "msg.payload.n = 1"},
        {"id": "reads", "type": "function", "func": "return {payload: msg.req.body.n}"},
    ]
    assert list(differences(entry | {"z": "tab"} for entry in entries)) == expected


@pytest.mark.exhaustive_after(6)
@pytest.mark.parametrize("name", sorted({*flow_files.names("")} - {"lat3"}))  # it has a module
def test_the_ordinary_flows_of_the_benchmarks_stay(name):
    assert differences(flow_files.read(name)) == {}


def test_a_shared_object_is_named_by_its_context_key():
    (difference,) = differences(tab("flow.get('readings').push(msg.a)")).values()
    assert 'the context key "readings"' in difference.cause


def test_parts_that_may_be_undefined_matter_only_to_nodes_that_read_them():
    clear, fill = "msg.parts = undefined; return msg", "msg.parts = {id: 1}; return msg"
    assert differences(tab(clear, {"type": "switch"}))
    assert not differences(tab(clear))
    assert not differences(tab(fill, {"type": "join"}))


@pytest.mark.parametrize(
    ("node", "code", "expected"),
    [
        ({"type": "change", "rules": [{"t": "set", "p": "a[2]", "to": "1"}]}, "return msg", ["t1"]),
        ({"type": "change", "rules": [{"t": "move", "p": "a", "to": "b.2"}]}, "return msg", ["t1"]),
        (setting("payload.rows.watts"), "msg.n = Object.values(msg.a).length; return msg", ["t2"]),
        (setting("payload.rows.watts"), "msg.n = msg.a.length; return msg", []),
        (setting("payload.watts * 2"), "msg.n = Object.keys(msg.b).length; return msg", []),
        ({"type": "link call"}, "msg.payload = Object.keys(msg); return msg", ["t2"]),
        ({"type": "http in"}, "msg.payload = JSON.stringify(msg); return msg", ["t2"]),
        ({"type": "http in"}, "msg.payload = Object.keys(msg.res); return msg", ["t2"]),
        ({"type": "http in"}, "msg.payload = JSON.stringify(msg.payload); return msg", []),
        ({"type": "delay"}, "msg.payload = JSON.stringify(msg); return msg", []),
    ],
)
def test_a_core_node_before_a_function_can_differ_too(node, code, expected):
    source = {"type": "mqtt in", "wires": [["t1"]]}
    assert list(differences(tab(source, node | {"wires": [["t2"]]}, code))) == expected


@pytest.mark.parametrize(
    ("code", "is_lost"),
    [
        ("this.n = (this.n || 0) + 1", True),
        ("if (msg.on) { this.n++ }", True),
        ("return this.n === 1 ? msg : null", False),
        ("class A { constructor() { this.n = 1 } }", False),
        ("const a = {add(x) { this.n += x }}", False),
    ],
)
def test_a_property_of_the_sandbox_is_named_as_lost_in_a_restart(code, is_lost):
    texts = [text for text, _ in restart_losses({"id": "f", "type": "function", "func": code})]
    assert texts == ["A restart does not restore this.n"] * is_lost


def test_a_property_that_is_set_through_an_alias_of_a_context_is_named():
    ((text, _),) = restart_losses(tab("const c = context; c.n++; msg.c.m = 1")[0])
    assert text == "A restart does not restore context.n"


def test_an_edit_on_another_tab_changes_the_result_of_an_unchanged_one():
    reader = {"id": "r", "z": "a", "type": "function", "func": "msg.m = global.get('m')"}
    analysis = Analysis()
    for scope, is_shared in (("flow", False), ("global", True), ("flow", False)):
        writer = {"id": "w", "z": "b", "type": "function", "func": f"{scope}.get('m').n++"}
        result = analysis.differences([reader, writer])
        assert result == differences([reader, writer])
        assert ("r" in result) == is_shared
