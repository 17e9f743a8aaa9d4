"""Function nodes that name modules, in real Node.js; the recorded cases have its library."""

from __future__ import annotations

import asyncio
import json
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import psutil
import pytest

from vgd_kernel.engine import Run, RunOptions, start
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.services import FlowLimits
from vgd_kernel.nodes.function.function import Function
from vgd_kernel.services.nodejs.functions.factory import FunctionSidecarFactory
from vgd_kernel.services.nodejs.functions.sidecar import FunctionSidecar
from vgd_kernel.testing.engines import engines
from vgd_kernel.toolkit.js.sidecar import Sidecars

pytestmark = [pytest.mark.integration, pytest.mark.asyncio]

ROOT = Path(__file__).parents[3]
"""Its `node_modules` has real packages."""


def function(id: str, func: str, *modules: str, to: str = "out", **more: Any) -> dict[str, Any]:
    libs = [{"var": name.replace("-", "_"), "module": name} for name in modules]
    return {"id": id, "type": "function", "func": func, "libs": libs, "wires": [to.split()], **more}


def package(folder: Path, name: str, text: str, **facts: Any) -> None:
    home = folder / "node_modules" / name
    home.mkdir(parents=True)
    (home / "package.json").write_text(json.dumps(facts), "utf-8")
    (home / "index.js").write_text(text, "utf-8")


def document(*entries: dict[str, Any]) -> FlowDocument:
    ends = [
        {"id": "catch", "type": "catch", "wires": [["caught"]]},
        *({"id": id, "type": "debug", "wires": []} for id in ("out", "caught")),
    ]
    return FlowDocument([{"id": "t", "type": "tab"}, *({"z": "t"} | e for e in (*entries, *ends))])


@dataclass
class Flow:
    run: Run
    payloads: list[Any] = field(default_factory=list)
    errors: list[tuple[Any, str]] = field(default_factory=list)

    async def send(self, node: str, *payloads: Any) -> list[Any]:
        """Return the payloads that have come out when the run is idle again."""
        self.payloads.clear()
        for payload in payloads or (None,):
            self.run.send(node, {"payload": payload})
        assert await self.run.idle(60)
        return list(self.payloads)


@asynccontextmanager
async def running(
    *entries: dict[str, Any], folder: Path = ROOT, files: bool = True, **settings: Any
) -> AsyncIterator[Flow]:
    limits = FlowLimits(module_folder=str(folder), code_files=files)
    services = engines() | {FlowLimits: limits, Sidecars: FunctionSidecarFactory(**settings)}
    options = RunOptions(services=services, environment={"API_KEY": "secret"})
    flow = Flow(await start(document(*entries), installed(), options))
    flow.run.tap("out", lambda msg: flow.payloads.append(msg["payload"]))
    flow.run.tap("caught", lambda m: flow.errors.append((m.get("payload"), m["error"]["message"])))
    try:
        yield flow
    finally:
        await flow.run.stop()


def nodejs_processes() -> list[psutil.Process]:
    processes = []
    for child in psutil.Process().children():
        with suppress(psutil.NoSuchProcess):  # of another test, and ended
            if any("host.js" in part for part in child.cmdline()):
                processes.append(child)
    return processes


async def test_node_js_runs_only_while_a_function_needs_it() -> None:
    plain = function("plain", "return {payload: util2.format('%d', 1)};")
    plain["libs"] = [{"var": "util2", "module": "node:util"}]
    async with running(plain) as flow:
        assert await flow.send("plain") == ["1"]
        assert nodejs_processes() == []
        await flow.run.deploy(document(plain, function("f", "return msg;", "os")), "nodes")
        assert len(nodejs_processes()) == 1
        await flow.run.deploy(document(plain), "nodes")
        assert nodejs_processes() == []


async def test_packages_of_every_kind_load_and_the_others_say_why_not(tmp_path: Path) -> None:
    package(tmp_path, "old", "exports.key = process.env.API_KEY; process.env.ADDED = 'new';")
    late = "export default await Promise.resolve('late');"
    package(tmp_path, "modern", late, type="module", exports={"import": "./index.js"})
    package(tmp_path, "broken", "throw new Error('needs a licence');")
    package(tmp_path, "quitter", "process.exit(3);")
    good = function("f", "return {payload: [old.key, modern, env.get('ADDED')]};", "old", "modern")
    bad = [function(name, "return msg;", name) for name in ("absent", "broken", "quitter")]
    async with running(*bad, good, folder=tmp_path) as flow:
        assert await flow.send("f") == [["secret", "late", "new"]]
        problems = {problem.node: str(problem) for problem in flow.run.problems}
    assert "vgd palette add absent" in problems["absent"]
    assert "needs a licence" in problems["broken"]
    assert "cannot end the process" in problems["quitter"]


async def test_branches_take_their_turns_as_in_the_isolate() -> None:
    note = "flow.set('n', (flow.get('n') || 0) + 1); return {payload: '%s' + flow.get('n')};"
    fork = function("fork", "return msg;", to="a b c")
    branches = [function("a", note % "a", "os"), function("b", note % "b")]
    async with running(fork, *branches, function("c", note % "c", "os")) as flow:
        assert await flow.send("fork", 1, 2) == ["a1", "b2", "c3", "a4", "b5", "c6"]


async def test_callbacks_and_other_nodes_lose_no_change_of_a_context() -> None:
    count = "global.set('n', (global.get('n') || 0) + 1);"
    later = function("later", f"fs.stat('.', () => {{ {count} }});", "fs")
    fork = function("fork", "return msg;", to="later now")
    read = function("read", "return {payload: global.get('n')};")
    async with running(fork, later, function("now", count), read) as flow:
        await flow.send("fork", *range(300))
        assert await flow.send("read") == [600]


async def test_functions_without_modules_use_what_a_package_has_made() -> None:
    share = function("share", "", "moment", initialize="global.set('moment', moment);")
    year = function("year", "return {payload: global.get('moment').utc(0).year()};")
    make = function("make", "return {payload: moment.utc(0)};", "moment", to="use")
    use = function(
        "use",
        "return {payload: msg.payload.add(context.get('days').get('n'), 'd').format('D MMM')};",
        initialize="context.set('days', new Map([['n', 2]]));",
    )
    async with running(share, year, make, use) as flow:
        assert await flow.send("year", 1, 2) == [1970, 1970]
        assert await flow.send("make", 1, 2) == ["3 Jan", "3 Jan"]


async def test_functions_with_modules_use_what_the_isolate_holds() -> None:
    share = function(
        "share",
        "return {payload: [...flow.get('seen')]};",
        initialize="const k = 3; global.set('tools', {times: x => k * x}); "
        "flow.set('seen', new Set());",
    )
    code = "flow.get('seen').add(1); return {payload: global.get('tools').times(msg.payload)};"
    async with running(share, function("f", code, "os")) as flow:
        assert await flow.send("f", 2, 3) == [6, 9]
        assert await flow.send("share") == [[1]]


async def test_a_loop_with_a_timeout_costs_its_message_and_no_more(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("vgd_kernel.services.nodejs.functions.sidecar.GRACE_S", 30)
    code = "while (msg.payload === 0); return {payload: process.pid};"
    async with running(function("f", code, "process", timeout=1)) as flow:
        before, after = await flow.send("f", 1, 0, 2)
        assert before == after
        assert flow.errors == [(0, "Error: Script execution timed out after 1000ms")]


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        ("process.kill(process.pid, 'SIGKILL');", "Node.js ended"),
        ("await 0; for (;;);", "ran longer than 1 s"),
        ("await 0; for (const all = []; ;) all.push(Buffer.alloc(1e6, 1));", "more than 256 MiB"),
    ],
)
async def test_a_process_that_ends_is_started_again(fault: str, reason: str) -> None:
    code = f"if (msg.payload === 'bad') {{ {fault} }} return {{payload: context.get('starts')}};"
    begin = "context.set('starts', (context.get('starts') || 0) + 1);"
    timeout = 1 if "1 s" in reason else 0
    entry = function("f", code, "process", initialize=begin, timeout=timeout)
    async with running(entry, memory_mib=128) as flow:
        assert await flow.send("f", "bad") == []
        assert await flow.send("f") == [2]
        [(payload, text)] = flow.errors
    assert payload == "bad"
    assert reason in text


async def test_a_run_stops_only_when_a_lost_process_is_gone_too(monkeypatch) -> None:
    processes, start_process = [], FunctionSidecar._start

    def record(sidecar):
        processes.append(start_process(sidecar))
        return processes[-1]

    monkeypatch.setattr(FunctionSidecar, "_start", record)
    code = "if (msg.payload === 'bad') process.kill(process.pid, 'SIGKILL'); return msg;"
    async with running(function("f", code, "process")) as flow:
        processes[0].cleanups.append(lambda: time.sleep(2))  # it outlasts its successor
        assert await flow.send("f", "bad") == []
        assert await flow.send("f", "good") == ["good"]
    assert [process.ended.done() for process in processes] == [True, True]


async def test_what_a_callback_throws_is_an_error_of_its_own_node() -> None:
    throws = function("f", "fs.stat('.', () => { throw new Error('late'); });", "fs")
    async with running(throws, function("other", "return msg;", "os")) as flow:
        sources: list[str] = []
        flow.run.tap("caught", lambda msg: sources.append(msg["error"]["source"]["id"]))
        await flow.send("f")
        assert (sources, await flow.send("other", 1)) == (["f"], [1])


async def test_the_port_of_a_function_is_free_when_it_is_deployed_anew() -> None:
    code = """
      const server = net.createServer().on('error', error => node.send({payload: error.code}));
      server.listen(msg.payload, '127.0.0.1', () => node.send({payload: server.address().port}));
    """
    other = function("other", "return msg;", "os")
    async with running(function("f", code, "net"), other) as flow:
        [port] = await flow.send("f", 0)
        await flow.run.deploy(document(function("f", f"{code};", "net"), other), "nodes")
        assert await flow.send("f", port) == [port]


PROBE = """
  const { readFileSync } = require('fs'), net = require('net');
  const attempt = async work => { try { await work(); return 'ok'; } catch (error) {
    return error.cause?.code ?? error.code; } };
  module.exports = ({ file, port }) => Promise.all([
    () => readFileSync(file),
    () => require('child_process').execFileSync(process.execPath, ['--version']),
    () => new Promise((done, fail) => net.connect(port, '127.0.0.1').on('error', fail)
      .on('close', done).resume()),
  ].map(attempt));
"""
DENIED = "ERR_ACCESS_DENIED"


@pytest.mark.parametrize(
    ("files", "network", "outcomes"),
    [
        (True, True, ["ok", "ok", "ok"]),
        (False, True, [DENIED, DENIED, "ok"]),
        (True, False, ["ok", DENIED, DENIED]),
    ],
)
async def test_packages_have_the_rights_that_the_settings_give(
    tmp_path: Path, files: bool, network: bool, outcomes: list[str]
) -> None:
    package(tmp_path, "probe", PROBE)
    (tmp_path / "note").write_text("private")
    entry = function("f", "return {payload: await probe(msg.payload)};", "probe")
    server = await asyncio.start_server(lambda _, writer: writer.close(), "127.0.0.1", 0)
    targets = {"file": str(tmp_path / "note"), "port": server.sockets[0].getsockname()[1]}
    async with (
        server,
        running(entry, folder=tmp_path, files=files, may_use_network=network) as flow,
    ):
        assert await flow.send("f", targets) == [outcomes]


async def test_without_node_js_the_node_says_how_to_get_it_and_the_others_run() -> None:
    entry = function("f", "return msg;", "http")
    async with running(entry, function("g", "return msg;"), node="no-such-node") as flow:
        assert await flow.send("g", 1) == [1]
        assert "Node.js 26 or newer is required" in str(flow.run.problems[0])
        assert flow.run.problems[0].action == "Correct or unset VGD_NODE."
    services = engines() | {Sidecars: FunctionSidecarFactory(node="no-such-node")}
    [(place, error)] = Function.parse(entry).examine(services.__getitem__)
    assert (place, "Node.js 26" in str(error)) == ("libs", True)
