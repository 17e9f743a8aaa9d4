"""Packages of npm that speak to databases, in JavaScript functions, with a real Redis."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from pathlib import Path
from typing import Any

import programs
import pytest
from ports import closed_port, free_port

OpenFlow = Callable[..., AbstractAsyncContextManager[Any]]
ROOT = Path(__file__).parents[3]
"""Its `node_modules` has the packages."""

CODE = """
  const client = redis.createClient({ url: msg.url }); client.on('error', () => {});
  await client.connect();
  await Promise.all(Array.from({ length: 500 }, (_, i) => client.set('k' + i, 'ü' + i)));
  const large = 'x'.repeat(1000000); await client.set('large', large);
  const other = client.duplicate(); await other.connect();
  const heard = new Promise(good => { other.subscribe('news', good); }).then(String);
  while (!await client.publish('news', 'hello'));
  const wrong = await client.incr('k1').catch(error => error.message);
  const both = await client.multi().set('a', '1').incr('a').exec();
  const same = await client.get('large') === large;
  msg.payload = [await client.get('k499'), same, await heard, wrong, both];
  await client.close(); other.destroy();
  msg.none = await redis.createClient({ url: msg.none, socket: { reconnectStrategy: false } })
    .on('error', () => {}).connect().catch(error => error.code);
  return msg;
"""


@asynccontextmanager
async def redis_server(folder: Path) -> AsyncIterator[int]:
    """Run a server that keeps nothing; yield its port."""
    programs.require("redis")
    port = free_port()
    process = await asyncio.create_subprocess_exec(
        "redis-server", "--port", str(port), "--bind", "127.0.0.1", "--save", "",
        cwd=folder, stdout=asyncio.subprocess.PIPE,
    )  # fmt: skip
    assert process.stdout is not None
    try:
        while b"eady to accept" not in await process.stdout.readline():
            assert process.returncode is None, "redis-server ended"
        yield port
    finally:
        process.kill()
        await process.communicate()


@pytest.mark.integration
@pytest.mark.asyncio
async def test_the_client_of_redis_works(open_flow: OpenFlow, tmp_path: Path) -> None:
    function = {
        "id": "f", "type": "function", "func": CODE, "wires": [["out"]],
        "libs": [{"var": "redis", "module": "redis"}],
    }  # fmt: skip
    async with redis_server(tmp_path) as port, open_flow(function, modules=str(ROOT)) as flow:
        url, none = f"redis://127.0.0.1:{port}", f"redis://127.0.0.1:{closed_port()}"
        flow.run.send("f", {"url": url, "none": none})
        msg = (await flow.received())[0]
    wrong = "ERR value is not an integer or out of range"
    assert msg["payload"] == ["ü499", True, "hello", wrong, ["OK", 2]]
    assert msg["none"] == "ECONNREFUSED"
