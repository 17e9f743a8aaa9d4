"""Packages of npm that ask the network, and name servers, in JavaScript functions."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from pathlib import Path
from typing import Any

import pytest
from ports import closed_port

pytestmark = pytest.mark.integration

OpenFlow = Callable[..., AbstractAsyncContextManager[Any]]
ROOT = Path(__file__).parents[3]
"""Its `node_modules` has the packages."""

SERVED = """
  if (msg.req.path === '/away') { msg.statusCode = 302; msg.headers = { location: '/there' }; }
  if (msg.req.path === '/bad') msg.statusCode = 418;
  msg.payload = { method: msg.req.method, path: msg.req.path, body: msg.payload };
  return msg;
"""
AXIOS = """
  const found = await axios.get(msg.at + '/away', { params: { a: 1 } });
  const sent = await axios.post(msg.at + '/new', { x: [1] });
  const bad = await axios.get(msg.at + '/bad').catch(error => error);
  const none = await axios.get(msg.none).catch(error => error.code);
  msg.payload = [found.data.path, sent.data, bad.response.status, none];
  return msg;
"""
FETCH = """
  const found = await fetch(msg.at + '/away'), bad = await fetch(msg.at + '/bad');
  const sent = await fetch(msg.at + '/new', { method: 'PUT', body: 'text' });
  msg.payload = [new URL(found.url).pathname, (await sent.json()).body, bad.ok, bad.statusText];
  return msg;
"""


def function(code: str, **libs: str) -> dict[str, Any]:
    libraries = [{"var": var, "module": module} for var, module in libs.items()]
    return {"id": "f", "type": "function", "func": code, "libs": libraries, "wires": [["out"]]}


def served() -> list[dict[str, Any]]:
    """Return what answers requests of every method."""
    methods = [
        {"id": method, "type": "http in", "method": method, "url": "/*", "wires": [["answer"]]}
        for method in ("get", "post", "put")
    ]
    answer = {"id": "answer", "type": "function", "func": SERVED, "wires": [["back"]]}
    return [*methods, answer, {"id": "back", "type": "http response", "wires": []}]


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("code", "libs", "wanted"),
    [
        (
            AXIOS,
            {"axios": "axios"},
            ["/there", {"method": "POST", "path": "/new", "body": {"x": [1]}}, 418, "ECONNREFUSED"],
        ),
        (FETCH, {"fetch": "node-fetch"}, ["/there", "text", False, "I'm a Teapot"]),
    ],
)
async def test_packages_that_ask_the_web_work(
    open_flow: OpenFlow, code: str, libs: dict[str, str], wanted: list[Any]
) -> None:
    async with open_flow(*served(), function(code, **libs), modules=str(ROOT)) as flow:
        at, none = (f"http://127.0.0.1:{port}" for port in (flow.http_port, closed_port()))
        flow.run.send("f", {"at": at, "none": none})
        assert (await flow.received())[0]["payload"] == wanted


@pytest.mark.asyncio
async def test_packages_have_fetch_and_functions_have_not(
    open_flow: OpenFlow, tmp_path: Path
) -> None:
    (tmp_path / "node_modules/asking").mkdir(parents=True)
    (tmp_path / "node_modules/asking/index.js").write_text("""
      exports.ask = async at => {
        const form = new FormData(); form.append('a', new Blob(['text']), 'a.txt');
        const found = await fetch(at + '/away');
        const sent = await fetch(at + '/new', { method: 'POST', body: form });
        const late = await fetch(at, { signal: AbortSignal.abort() }).catch(error => error.name);
        return [found.redirected, found.headers.get('content-type'), await sent.json(), late];
      };
    """)
    code = "msg.payload = [...await lib.ask(msg.at), typeof fetch]; return msg;"
    async with open_flow(*served(), function(code, lib="asking"), modules=str(tmp_path)) as flow:
        flow.run.send("f", {"at": f"http://127.0.0.1:{flow.http_port}"})
        payload = (await flow.received())[0]["payload"]
    form = {"method": "POST", "path": "/new", "body": payload[2]["body"]}
    assert payload == [True, "application/json; charset=utf-8", form, "AbortError", "undefined"]
