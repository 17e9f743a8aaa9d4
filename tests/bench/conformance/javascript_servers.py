"""Flows against servers that are made with the JavaScript SDKs of MCP and A2A."""

from __future__ import annotations

import contextlib
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from counterparts import calling, result_of
from figures import Row, fault_count
from ports import free_port
from processes import listens
from waiting import wait_until

from conformance.kits import node, npm_kit, on_loopback
from vgd_kernel.equipment import runtime_services

PACKAGES = (
    "@a2a-js/sdk@1.3.0",
    "@modelcontextprotocol/server-everything@2026.8.31",
    "express@5",
)


@contextlib.contextmanager
def listening(port: int, *command: Any) -> Iterator[str]:
    """Run a server until the block ends; give its URL."""

    environment = {**os.environ, "PORT": str(port)}
    with subprocess.Popen(
        command, env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    ) as process:
        try:
            wait_until(lambda: listens(port))
            yield f"http://127.0.0.1:{port}"
        finally:
            process.kill()


def _mcp(modules: Path) -> Iterator[tuple[Any, Any]]:
    program, port = modules / "@modelcontextprotocol/server-everything/dist/index.js", free_port()
    command = {"command": f"'{node()}' '{program}' stdio"}
    with calling("mcp tool", ("server", "mcp server", command), tool="echo").run() as run:
        yield result_of(run, "hi")["payload"], "Echo: hi"
    url = {"url": f"http://127.0.0.1:{port}/mcp"}
    with calling("mcp tool", ("server", "mcp server", url)).run() as run:
        for _ in range(2):  # the second server does not know the session
            with listening(port, *on_loopback(program), "streamableHttp"):
                total = result_of(run, {"a": 1, "b": 2}, tool="get-sum")
                yield total.get("error", total["payload"]), "The sum of 1 and 2 is 3."


def _a2a(modules: Path) -> Iterator[tuple[Any, Any]]:
    script, port = Path(__file__).with_name("javascript_agent.mjs"), free_port()
    with listening(port, node(), script, modules, str(port)) as url:
        for path in ("rpc", "rest", "plain"):
            agent = {"url": f"{url}/{path}", "push": True, "look_every": 3600}
            with calling("a2a send", ("agent", "a2a agent", agent), stream=True).run() as run:
                yield result_of(run, "hear ye")["payload"], "HEAR YE"
                texts = [msg for msg in run.messages("out") if msg["piece"]["kind"] == "text"]
                yield "".join(msg["payload"] for msg in texts), "HEAR YE"
                question = result_of(run, "ask")
                yield question["payload"], "Which town?"
                yield result_of(run, "oslo", task=question["task"])["payload"], "OSLO"
            with calling("a2a send", ("agent", "a2a agent", agent)).run() as run:
                yield result_of(run, "wait")["payload"], "WAIT"  # in time only by a notification


def javascript_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Servers of the JavaScript SDKs.

    Flows call MCP and A2A servers that are built with the JavaScript SDKs. An unexpected answer
    fails the run.
    """
    modules = npm_kit("javascript-servers", *PACKAGES)
    os.environ["VGD_HTTP_PORT"] = str(free_port())
    runtime_services.cache_clear()
    for name, talk in (("MCP", _mcp), ("A2A", _a2a)):
        pairs = list(talk(modules))
        wrong = [(seen, expected) for seen, expected in pairs if seen != expected]
        for seen, expected in wrong:
            print(f"  saw {seen!r}; expected {expected!r}")
        title = f"{name} server of the JavaScript SDK: wrong answers"
        yield fault_count(title, "answers", len(wrong), len(pairs))
