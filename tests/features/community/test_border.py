import asyncio
import datetime
import gc
import json
import math
import os
import signal
import socket
import sys
import threading
from multiprocessing.connection import Client, Listener

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from waiting import until

from vgd_kernel.model.errors import ThrownError
from vgd_kernel.model.message import UNDEFINED, clone_value
from vgd_kernel.services.nodejs.channel import join
from vgd_kernel.services.nodejs.executable import find_nodejs
from vgd_kernel.services.nodejs.process import SCRIPTS, Launch, NodeProcess
from vgd_kernel.toolkit.js.kinds import BigInt, ErrorValue, FunctionValue, ObjectValue
from vgd_kernel.toolkit.net.http import HttpRequest

SCRIPT = f"""
const border = require({json.dumps(str(SCRIPTS / "border.js"))});
const world = require("vm").createContext({{ Buffer, URL, process, require }});
border.listen({{
  run(code, value) {{
    world.value = value;
    try {{ border.notify("result", require("vm").runInContext(code, world)); }}
    catch (error) {{ border.notify("result", "threw " + error.message); }}
  }},
}});
"""


class Peer:
    """A real Node.js that evaluates code in another realm."""

    def __init__(self, folder, **options):
        script = folder / "peer.js"
        script.write_text(SCRIPT)
        self.results, self.lines = [], []
        handlers = {"result": self.results.append}
        launch = Launch(find_nodejs(), script, **options)
        self.process = NodeProcess(launch, handlers, self.lines.append)

    def run(self, code, value=None):
        self.process.notify("run", code, value)
        while not self.results:
            assert self.process.pump(60)
        return self.results.pop()


@pytest.fixture(scope="module")
def peer(tmp_path_factory):
    async def start():
        return Peer(tmp_path_factory.mktemp("peer"))

    loop = asyncio.new_event_loop()
    started = loop.run_until_complete(start())
    yield started
    loop.run_until_complete(started.process.stop())
    loop.close()


def collection(kind, held):
    value = ObjectValue(kind)
    value.held = held
    return value


def shape(value, seen):
    """Return what must survive of a value: kinds, contents, and which parts are one object."""
    if isinstance(value, float):
        return (
            repr(value) if not value.is_integer() or math.copysign(1, value) < 0 == value else value
        )
    if not isinstance(value, (dict, list)):
        return value if type(value) is int else (type(value), value)
    if id(value) in seen:
        return "again", seen[id(value)]
    seen[id(value)] = len(seen)
    if isinstance(value, list):
        return [shape(item, seen) for item in value]
    extra = (value.kind, shape(value.held, seen)) if isinstance(value, ObjectValue) else ()
    return type(value), extra, [(key, shape(value[key], seen)) for key in sorted(value)]


TEXTS = st.text() | st.sampled_from(["\ud800", "a\udfffb", "__proto__", "0", "constructor"])
ATOMS = st.one_of(
    st.sampled_from([None, UNDEFINED, True, False]),
    st.integers(-(2**53) + 1, 2**53 - 1),
    st.floats(),
    TEXTS,
    st.binary(),
    st.integers().map(BigInt),
    st.datetimes(timezones=st.just(datetime.UTC)).map(
        lambda at: at.replace(microsecond=at.microsecond // 1000 * 1000)
    ),
    st.lists(st.integers(-128, 127)).map(lambda items: ObjectValue.array("Int8Array", items)),
    st.builds(collection, st.just("regexp"), st.just(["a+", "gi"]).map(list)),
)
VALUES = st.recursive(
    ATOMS,
    lambda inner: st.one_of(
        st.lists(inner),
        st.dictionaries(TEXTS, inner),
        st.builds(lambda text, cause: ErrorValue(text, name="TypeError", why=cause), TEXTS, inner),
        st.builds(lambda item: collection("set", [[item], "other"]), inner),
        st.builds(lambda key, item: collection("map", [[[key], item]]), inner, inner),
    ),
)


@pytest.mark.integration
@settings(deadline=None, max_examples=80)
@given(VALUES)
def test_every_value_comes_back_as_it_went(peer, value):
    assert shape(peer.run("value", value), {}) == shape(value, {})


@pytest.mark.integration
@settings(deadline=None, max_examples=50)
@given(st.lists(st.sampled_from([list, dict, ErrorValue]), min_size=1, max_size=6), st.data())
def test_circles_and_shared_parts_keep_their_shape(peer, kinds, data):
    parts = [kind("e") if kind is ErrorValue else kind() for kind in kinds]
    index = st.integers(0, len(parts) - 1)
    for number, (start, end) in enumerate(data.draw(st.lists(st.tuples(index, index)))):
        if isinstance(parts[start], list):
            parts[start].append(parts[end])
        else:
            parts[start][str(20 - number)] = parts[end]  # JavaScript reorders such keys
    assert shape(peer.run("value", parts), {}) == shape(parts, {})


@pytest.mark.integration
@pytest.mark.parametrize(
    "code",
    [
        "new Date(NaN)", "new Date(8e15)", "new Date(-1)", "-0", "-(2n ** 70n)", "'\\ud800'",
        "new Map([[{}, new Set([1, undefined])]])", "new BigInt64Array([-1n])", "/x/gu",
        "new Float32Array([1.5, NaN])", "Symbol('s')", "() => 5", "new URL('http://a.test/b')",
        "new (class Point { x = 1; #y = 2; })()", "Promise.resolve()", "new ArrayBuffer(3)",
        "Object.assign(new RangeError('far'), { code: 7 })", "process.stdout",
        "(() => { const set = new Set(); return set.add(set); })()",
    ],
)  # fmt: skip
def test_values_of_another_realm_survive_a_clone_in_python(peer, code):
    there = clone_value(peer.run(f"globalThis.sent = {code}"))
    check = """{
      const show = (one) => require('util').inspect(one).replace(/\\n +at .*[^{\\n]/g, '');
      [show(value), show(sent)].map((text) => text.replace(/ +{/, '{'));
    }"""
    back, sent = peer.run(check, there)
    assert back == sent


@pytest.mark.integration
def test_python_sees_dates_buffers_errors_and_functions_as_such(peer):
    values = peer.run("[new Date(5), Buffer.from('a'), new TypeError('no'), undefined, () => 1]")
    moment = datetime.datetime(1970, 1, 1, 0, 0, 0, 5000, datetime.UTC)
    assert values[:4] == [moment, b"a", {"name": "TypeError", "message": "no"}, UNDEFINED]
    assert isinstance(values[2], ErrorValue)
    assert isinstance(values[4], FunctionValue)


@pytest.mark.integration
def test_an_instance_that_python_changed_keeps_its_class(peer):
    point = peer.run("new (class { x = 1; twice() { return 2 * this.x; } })()")
    point["x"] = 4
    assert peer.run("value.twice()", point) == 8


@pytest.mark.integration
def test_objects_of_python_come_back_as_themselves(peer):
    request, response = HttpRequest({"url": "/a"}), object()
    back = peer.run("value.req.url += 'b'; value", {"req": request, "res": response})
    assert back["req"] is request
    assert back["res"] is response
    assert request == {"url": "/ab"}


@pytest.mark.integration
def test_what_python_lets_go_of_is_named_to_node(peer):
    peer.run("() => 1")
    gc.collect()
    assert peer.process._codec.let_go


@pytest.mark.integration
def test_a_value_that_is_too_deep_is_refused_and_the_next_one_crosses(peer):
    deep = []
    for _ in range(300):
        deep = [deep]
    with pytest.raises(ThrownError, match="200 levels"):
        peer.run("1", deep)
    code = "{ let deep = []; for (let i = 0; i < 300; i++) deep = [deep]; deep }"
    assert "200 levels" in peer.run(code)
    assert peer.run("value.length", b"x" * 5_000_000) == 5_000_000


@pytest.mark.integration
@pytest.mark.asyncio
@pytest.mark.skipif(sys.platform == "win32", reason="needs signals")
@pytest.mark.parametrize("gets_a_turn", [True, False])
async def test_a_process_that_loops_is_ended_and_says_where_it_was_if_it_can(
    tmp_path, monkeypatch, gets_a_turn
):
    looping = Peer(tmp_path, silence_s=60)
    process = looping.process
    looping.run("0")
    process.notify(
        "run", "(function spin() { process.stdout.write('hello\\n'); for (;;); })()", None
    )
    await until(lambda: looping.lines and process._has_answered)
    os.kill(process.pid, signal.SIGSTOP)  # as on a busy machine
    process.silence_s = 0.2
    await until(lambda: process._hung_s > process.silence_s)
    if gets_a_turn:
        os.kill(process.pid, signal.SIGCONT)
    else:
        monkeypatch.setattr("vgd_kernel.services.nodejs.process.TRACE_S", 0)
    ending = await process.ended
    assert (ending.is_hung, ending.reason) == (True, "did not respond for 0.2 s")
    assert looping.lines[0] == "hello"
    assert any("spin" in line for line in ending.output) == gets_a_turn


def test_a_pipe_is_joined_to_a_socket_until_it_closes():
    near, far = socket.socketpair()
    listener = Listener()  # a named pipe on Windows
    address = listener.address
    joining = threading.Thread(target=join, args=(listener, far))
    joining.start()
    with near:
        with Client(address) as pipe:
            pipe.send_bytes(b"up")
            near.sendall(b"down")
            assert (near.recv(9), pipe.recv_bytes()) == (b"up", b"down")
        joining.join()
