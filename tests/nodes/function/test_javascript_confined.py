"""JavaScript under a confining policy; the programs that overstep are in the sandbox's suite."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from vgd_kernel.engine import RunOptions
from vgd_kernel.model.errors import FlowInvalidError
from vgd_kernel.nodes.function.function import Function
from vgd_kernel.testing import run_node
from vgd_kernel.toolkit.security.confinement import Policy

pytestmark = [pytest.mark.integration, pytest.mark.asyncio]


async def confined(func, msgs, *modules, policy=None, advance_s=0, **fields):
    libs = [{"var": name, "module": name} for name in modules]
    options = RunOptions(services={Policy: Policy(confined=True, **(policy or {}))})
    node = Function(func=func, libs=libs, **fields)
    outcome = await run_node(node, msgs, options=options, advance_s=advance_s, timeout_s=120)
    return [msg["payload"] for msg in outcome.outputs[0]], outcome.errors


@pytest.mark.parametrize("modules", [(), ("os",)])
async def test_after_a_kill_the_next_message_finds_the_context_as_it_was(modules):
    code = """while (msg.payload === 'loop');
context.set('n', (context.get('n') ?? 0) + 1);
flow.set('text', (flow.get('text') ?? '') + Buffer.from(msg.payload).toString('hex'));
return { payload: [context.get('n'), flow.get('text')] };"""
    msgs = [{"payload": text} for text in ("a", "loop", "b")]
    payloads, (error,) = await confined(code, msgs, *modules, policy={"cpu_s": 0.3})
    assert payloads == [[1, "61"], [2, "6162"]]
    assert "used more than 0.3 s of CPU time" in error


async def test_waiting_counts_against_the_time_of_a_message():
    code = "await new Promise(done => setTimeout(done, msg.payload * 1000)); return msg;"
    payloads, (error,) = await confined(code, [{"payload": 1}, {"payload": 99}], advance_s=31)
    assert payloads == [1]
    assert "waited longer than 30 s" in error


async def test_code_has_a_scratch_folder_that_goes_with_it_and_no_variables(monkeypatch):
    monkeypatch.setenv("PLANT_SECRET", "x")
    code = """fs.writeFileSync('.tmp/note', 'kept');
return { payload: [fs.readFileSync('.tmp/note', 'utf8'), process.cwd(), { ...process.env }] };"""
    ((text, scratch, variables),), errors = await confined(code, [{}], "fs", "process")
    assert (text, errors, "PLANT_SECRET" in variables) == ("kept", [], False)
    assert not await asyncio.to_thread(Path(scratch).exists)


async def test_only_the_host_and_port_that_are_named_can_be_reached():
    def greet(reader, writer):
        writer.write(b"hello")
        writer.close()

    code = """const lookup = msg.lookup && ((name, how, tell) => tell(null, msg.lookup));
net.connect({ ...msg.to, lookup }).on('data', data => node.send({ payload: String(data) }));"""
    async with (
        await asyncio.start_server(greet, "127.0.0.1", 0) as named,
        await asyncio.start_server(greet, "127.0.0.1", 0) as other,
    ):
        port, other_port = (server.sockets[0].getsockname()[1] for server in (named, other))
        msgs = [
            {"to": {"host": "127.0.0.1", "port": port}},
            {"to": {"host": "localhost", "port": other_port}},
            {
                "to": {"host": "plant.test", "port": other_port},
                "lookup": [{"address": "127.0.0.1", "family": 4}],
            },
            {"to": {"host": "localhost", "port": port, "family": 4}},
        ]
        policy = {"network": (f"localhost:{port}", f"plant.test:{other_port}")}
        payloads, errors = await confined(code, msgs, "net", policy=policy)
    assert payloads == ["hello"]
    assert ["the sandbox does not let code connect" in error for error in errors] == [True] * 3


async def test_code_does_not_start_below_the_level_that_the_policy_demands():
    with pytest.raises(FlowInvalidError, match="JavaScript does not run inside it"):
        await confined("for (;;) return msg;", [{}], policy={"least_level": "namespaces"})


@pytest.mark.parametrize("modules", [(), ("os",)])
async def test_dates_have_the_time_zone_of_the_process(monkeypatch, modules):
    monkeypatch.setenv("TZ", "Asia/Tokyo")
    code = "return { payload: new Date(0).getHours() };"
    assert await confined(code, [{}], *modules) == ([9], [])


async def test_functions_beyond_the_first_start_at_their_first_message(monkeypatch):
    monkeypatch.setattr("vgd_kernel.nodes.function._javascript.confined.EAGER_PROCESSES", 0)
    code = "context.set('n', (context.get('n') ?? 0) + 1); return { payload: context.get('n') };"
    assert await confined(code, [{}, {}]) == ([1, 2], [])
    monkeypatch.delattr("vgd_kernel.services.nodejs.functions.sidecar.FunctionSidecar._start")
    assert await confined(code, []) == ([], [])


async def test_a_buffer_can_be_checked_for_its_encoding():
    code = "return { payload: [buffer.isAscii(msg.payload), buffer.isUtf8(msg.payload)] };"
    msgs = [{"payload": data} for data in (b"a", "é".encode(), b"\xff")]
    assert await confined(code, msgs, "buffer") == (
        [[True, True], [False, True], [False, False]],
        [],
    )


async def test_a_write_fails_unless_it_is_in_a_temporary_or_hidden_folder():
    code = "fs.mkdirSync('.cache', { recursive: true }); fs.writeFileSync(msg.to, '1'); return msg;"
    msgs = [{"payload": to, "to": to} for to in (".tmp/b", "a.csv", ".cache/c", ".tmp/../d.csv")]
    payloads, errors = await confined(code, msgs, "fs")
    assert payloads == [".tmp/b", ".cache/c"]
    assert ["a.csv" in errors[0], "d.csv" in errors[1], "write file" in errors[0]] == [True] * 3
