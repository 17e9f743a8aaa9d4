"""Servers that the router calls in tests and benchmarks, and a flow around one calling node."""

from __future__ import annotations

import asyncio
import contextlib
import socket
import threading
from collections.abc import Callable, Iterator
from typing import Any

import uvicorn
from waiting import wait_until

from vgd_kernel import Flow
from vgd_kernel.toolkit.telemetry.events import StatusChanged


@contextlib.contextmanager
def serving(make_app: Callable[[str], Any], port: int = 0) -> Iterator[str]:
    """Serve the ASGI application for a URL on a thread; give that URL."""
    with socket.create_server(("127.0.0.1", port)) as listener:
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        config = uvicorn.Config(
            make_app(url),
            log_config=None,
            log_level="critical",
            ws="none",
            timeout_graceful_shutdown=0,
        )
        server = uvicorn.Server(config)
        thread = threading.Thread(target=lambda: asyncio.run(server.serve([listener])))
        thread.start()
        try:
            wait_until(lambda: server.started)
            yield url
        finally:
            server.should_exit = True
            thread.join()


def calling(
    node: str, config: tuple[str, str, dict[str, Any]] | None = None, **fields: Any
) -> Flow:
    """Return a flow with the node ``node``; ``out`` gets its answers and ``caught`` its errors.

    Args:
        node: Its type.
        config: Its field for a config node, and the type and fields of that.
        fields: Its own.
    """
    entries: list[dict[str, Any]] = [{"id": "tab", "type": "tab"}]
    if config is not None:
        field, kind, values = config
        values = {"backoff": 0, **values}
        secret = {"credentials": {"secret": values.pop("secret")}} if "secret" in values else {}
        entries.append({"id": "config", "type": kind, **values, **secret})
        fields[field] = "config"
    wires = [["out"], ["asks"]] if node == "a2a send" else [["out"]]
    placed = [
        {"id": "node", "type": node, **fields, "wires": wires},
        {"id": "catch", "type": "catch", "wires": [["caught"]]},
        *({"id": id, "type": "debug", "wires": []} for id in ("out", "asks", "caught")),
    ]
    return Flow(entries=[*entries, *({**entry, "z": "tab"} for entry in placed)])


def result_of(run: Any, payload: Any = None, **properties: Any) -> dict[str, Any]:
    """Send a message to the node of `calling`; return the answer, or what was caught."""
    ends = ("out", "asks", "caught")
    before = [len(run.messages(end)) for end in ends]
    run.send("node", {"payload": payload, **properties})

    def arrived() -> list[dict[str, Any]]:
        new = [
            msg
            for end, count in zip(ends, before, strict=True)
            for msg in run.messages(end)[count:]
        ]
        return [msg for msg in new if msg.get("piece", {}).get("kind", "end") == "end"]

    return wait_until(arrived)[0]


def status_of(run: Any, node: str) -> str:
    """Return the text beside a node."""
    changes = [event for event in run.events() if isinstance(event, StatusChanged)]
    return next((change.text for change in reversed(changes) if change.node == node), "")


def error_of(run: Any, payload: Any = None, **properties: Any) -> dict[str, Any]:
    """Return the error that a message ends in."""
    result = result_of(run, payload, **properties)
    assert "error" in result, result
    return result["error"]
