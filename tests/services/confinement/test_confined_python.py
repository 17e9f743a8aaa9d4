"""A confined Python node does what a trusted one does, in real workers."""

from __future__ import annotations

import asyncio
import datetime
from collections.abc import AsyncIterator
from contextlib import ExitStack, asynccontextmanager
from pathlib import Path
from types import SimpleNamespace

import pandas as pd
import pytest

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.equipment import make_services
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.errors import ExpressionError, FlowInvalidError
from vgd_kernel.services.confinement.service import ForkedSandboxes
from vgd_kernel.settings import Settings
from vgd_kernel.toolkit.security.confinement import CodeError, Policy, SandboxError, Sandboxes
from vgd_kernel.toolkit.telemetry.events import LogRecord, StatusChanged

pytestmark = [pytest.mark.integration, pytest.mark.asyncio]

VARIABLES = {"TOKEN": "hidden", "PLANT": "7"}
SANDBOX = {"id": "box", "type": "sandbox"}
PID = "import os\nreturn {'payload': os.getpid()}"


def python(code, id="code", **fields):
    return {"id": id, "type": "python", "code": code, "wires": [["out"]], **fields}


def document(*entries):
    rest = [
        {"id": "catch", "type": "catch", "wires": [["caught"]]},
        *({"id": id, "type": "junction"} for id in ("out", "caught")),
    ]
    return FlowDocument([{"id": "t", "type": "tab"}, *({**e, "z": "t"} for e in (*entries, *rest))])


@asynccontextmanager
async def running(*entries, policy=None, machine=()) -> AsyncIterator[SimpleNamespace]:
    seen = SimpleNamespace(out=[], caught=[], events=[])
    services = {Sandboxes: ForkedSandboxes(VARIABLES, bubblewrap=False), Policy: policy or Policy()}
    services.update(machine)
    options = RunOptions(services=services, environment=VARIABLES, observer=seen.events.append)
    run = seen.run = await start(document(*entries), installed(), options)
    run.tap("out", seen.out.append)
    run.tap("caught", seen.caught.append)

    async def send(*payloads, to=("code",)):
        for payload in payloads:
            for id in to:
                run.send(id, {"payload": payload})
        await run.idle()
        return [msg["payload"] for msg in seen.out]

    seen.send = send
    try:
        yield seen
    finally:
        await run.stop()


EVERYTHING = """
node.on("close", lambda: node.warn("closed"))
def handle(msg):
    state["count"] = state.get("count", 0) + 1
    if "seen" not in flow:
        flow.set("seen", [])
    flow.get("seen").append(msg["payload"])
    global_.set("a.b", state["count"])
    node.status({"fill": "green", "text": state["count"]})
    node.send({"payload": [list(flow.get("seen")), global_.get("a"), context.get("x", "none")]})
    return {"payload": 6 / msg["payload"]}
"""


@pytest.mark.parametrize("confined", [False, True])
async def test_contexts_state_status_and_errors_are_those_of_a_trusted_node(confined) -> None:
    async with running(python(EVERYTHING), policy=Policy(confined=confined)) as flow:
        assert await flow.send(3, 0) == [[[3], {"b": 1}, "none"], 2, [[3, 0], {"b": 2}, "none"]]
        (failed,) = flow.caught
    assert failed["payload"] == 0
    assert failed["error"]["message"] == "ZeroDivisionError: division by zero (line 11)"
    assert "line 11" in failed["error"]["stack"]
    texts = [each.text for each in flow.events if isinstance(each, StatusChanged) and each.text]
    assert texts == ["sandboxed: kernel"] * confined + ["1", "2"]
    assert "closed" in [each.text for each in flow.events if isinstance(each, LogRecord)]


async def test_timers_tasks_and_await_keep_the_run_busy() -> None:
    code = """import asyncio
async def later():
    await asyncio.sleep(0)
    node.after(0.01, node.send, {"payload": "timer"})
node.spawn(later())
await asyncio.sleep(0)
return msg"""
    async with running(SANDBOX, python(code)) as flow:
        assert set(await flow.send("own")) == {"own", "timer"}


async def test_two_confined_nodes_lose_no_update_of_a_context(monkeypatch) -> None:
    monkeypatch.setattr("vgd_kernel.services.confinement.confined_node.MAX_HOLD_S", 600)
    code = "flow.set('n', flow.get('n', 0) + 1)\nreturn {'payload': flow.get('n')}"
    async with running(SANDBOX, python(code, "a"), python(code, "b")) as flow:
        assert sorted(await flow.send(*range(100), to=("a", "b"))) == [*range(1, 201)]


async def test_only_the_message_that_oversteps_is_lost_and_the_state_survives() -> None:
    code = """while msg["payload"] == "loop": pass
state["n"] = state.get("n", 0) + 1
return {"payload": [msg["payload"], state["n"]]}"""
    async with running({**SANDBOX, "cpu_s": 0.2}, python(code)) as flow:
        assert await flow.send("a", "loop", "b", "c") == [["a", 1], ["b", 2], ["c", 3]]
    assert [(m["payload"], m["error"]["code"]) for m in flow.caught] == [("loop", "sandbox-cpu")]
    assert any("0.2 s of CPU" in e.text for e in flow.events if isinstance(e, StatusChanged))


async def test_lone_messages_end_at_once_and_their_times_do_not_add_up(monkeypatch) -> None:
    monkeypatch.setattr("vgd_kernel.services.confinement.busy_poll.POLL_S", 60)  # always in time
    monkeypatch.setattr("vgd_kernel.services.confinement.supervisor.IDLE_CHECK_S", 0.06)
    code = """import time
until = time.process_time() + 0.01
while time.process_time() < until: pass
if msg["payload"] < 2: return {"payload": 6 / msg["payload"]}"""
    async with running({**SANDBOX, "cpu_s": 0.2}, python(code)) as flow:
        for number in range(35, -1, -1):
            results = await flow.send(number)
    assert results == [6]
    assert [(m["payload"], m["error"]["message"][:8]) for m in flow.caught] == [(0, "ZeroDivi")]


async def test_tables_cross_and_the_temporary_folder_takes_files() -> None:
    code = """import numpy, pandas, tempfile
msg["payload"].to_parquet(file := tempfile.gettempdir() + "/t.parquet")
table = pandas.read_parquet(file)
return {"payload": table.assign(root=numpy.sqrt(table["n"]))}"""
    table = pd.DataFrame({"n": [4, 9], "name": ["a", None], "at": datetime.datetime(2024, 1, 2)})  # noqa: DTZ001
    async with running(SANDBOX, python(code)) as flow:
        results = await flow.send(table)
    assert flow.caught == []
    pd.testing.assert_frame_equal(results[0], table.assign(root=[2.0, 3.0]))


async def test_a_value_that_cannot_cross_is_named() -> None:
    async with running(SANDBOX, python("return {'payload': object()}")) as flow:
        assert await flow.send(1, object()) == []
    assert ["msg.payload cannot be passed" in m["error"]["message"] for m in flow.caught] == [
        True
    ] * 2


async def test_only_the_hosts_and_variables_that_both_allow_are_reached() -> None:
    async def greet(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.0 200 OK\r\n\r\nhello")
        writer.close()

    code = """from urllib.request import urlopen
return {"payload": [urlopen(msg["payload"]).read(), env("PLANT"), env("TOKEN")]}"""
    async with await asyncio.start_server(greet, "127.0.0.1", 0) as server:
        port = server.sockets[0].getsockname()[1]
        policy = Policy(confined=True, network=(f"127.0.0.1:{port}",), variables=("PLANT",))
        greedy = {**SANDBOX, "network": "*", "variables": "*", "nodes": "*"}
        command = {"id": "exec", "type": "exec", "command": "true"}
        async with running(greedy, python(code), command, policy=policy) as flow:
            urls = (f"http://{host}:{port}" for host in ("127.0.0.1", "localhost"))
            assert await flow.send(*urls) == [[b"hello", "7", None]]
            assert "starts commands" in flow.run.reasons("exec")[0].seen
            with pytest.raises(ExpressionError, match="outside this flow's sandbox"):
                flow.run.debugger.add("code", condition="msg.payload > 1", language="python")
    assert [msg["error"]["code"] for msg in flow.caught] == ["sandbox-network"]


async def test_a_node_can_ask_for_itself_and_a_new_sandbox_restarts_the_others() -> None:
    nodes = python(PID, "own", sandbox="box"), python(PID)
    async with running({**SANDBOX, "scope": "nodes"}, *nodes) as flow:
        trusted, confined = await flow.send(1, to=("code", "own"))
        assert trusted != confined
        await flow.run.deploy(document(SANDBOX, *nodes), kind="nodes")
        assert (await flow.send(1))[-1] != trusted


async def test_code_does_not_start_below_the_lowest_level() -> None:
    async with running({**SANDBOX, "least_level": "namespaces"}, python("return msg")) as flow:
        assert await flow.send(1, 2) == []
    assert [msg["error"]["code"] for msg in flow.caught] == ["sandbox-refused"] * 2
    assert "bubblewrap: it is disabled" in flow.caught[0]["error"]["message"]


@pytest.mark.parametrize("scope", ["flow", "nodes"])
async def test_the_minimum_level_of_the_settings_applies_to_a_flows_own_sandbox(scope) -> None:
    sandbox = {"sandbox_least_level": "namespaces", "sandbox_bubblewrap": False}
    machine = make_services(Settings().with_values({"sandbox": sandbox}))
    box = {**SANDBOX, "scope": scope}
    selected = "box" if scope == "nodes" else ""
    async with running(box, python("return msg", sandbox=selected), machine=machine) as flow:
        assert await flow.send(1) == []
    assert flow.caught[0]["error"]["code"] == "sandbox-refused"

    script = {"id": "code", "type": "function", "func": "for (;;) return msg;", "sandbox": selected}
    with pytest.raises(FlowInvalidError, match="at least namespaces"):
        await start(document(box, script), installed(), RunOptions(services=machine, strict=True))

    worker = machine[Sandboxes].open(Policy(), list)
    with pytest.raises(SandboxError, match="at least namespaces"):
        await worker.call(len)
    await worker.close()


async def test_a_service_keeps_a_thing_in_a_worker_until_it_closes_it() -> None:
    place = ForkedSandboxes(bubblewrap=False).open(Policy(), list, [1, 2])
    assert await place.call(sum, 4) == 7
    with pytest.raises(CodeError, match="TypeError"):
        await place.call(sum, "text")
    process = place.fork.process
    await place.close()
    assert not process.is_running()
    with pytest.raises(SandboxError, match="closed"):
        await place.call(len)


@pytest.fixture
def _many_open_files():
    """The zygote's control socket then gets a high number."""
    with ExitStack() as files:
        for _ in range(100):
            files.enter_context(Path(__file__).open("rb"))
        yield


async def test_a_thread_can_read_its_priority() -> None:
    """V8's mutexes do that when they have to wait, and print an error to the log if it fails."""
    code = "import os\nos.sched_getscheduler(0)\nreturn {'payload': os.sched_getparam(0)[0]}"
    async with running(SANDBOX, python(code)) as flow:
        assert await flow.send(1) == [0]


@pytest.mark.usefixtures("_many_open_files")
async def test_workers_share_nothing_that_their_zygote_has_prepared() -> None:
    code = """import os, random, tempfile
os.kill(os.getpid(), 0)  # the filter knows the id of this worker
assert os.getcwd() == os.environ["HOME"]
assert os.getcwd() + "/.tmp" == os.environ["TMPDIR"] == tempfile.gettempdir()
def is_open(descriptor):
    try: return bool(os.fstat(descriptor))
    except OSError: return False
return {"payload": [os.getcwd(), random.random(), sum(map(is_open, range(3, 4096)))]}"""
    async with running(SANDBOX, python(code, "a"), python(code, "b")) as flow:
        results = await flow.send(1, to=("a", "b"))
    assert flow.caught == []
    folders, numbers, descriptors = map(set, zip(*results, strict=True))
    assert (len(folders), len(numbers), descriptors) == (2, 2, {2})
