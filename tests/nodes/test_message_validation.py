"""Messages that no flow should send: a node reports them as an error of the flow, and goes on."""

from __future__ import annotations

import asyncio
import datetime
import math
from pathlib import Path
from typing import Any

import pytest
from ports import free_port
from waiting import until

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.model import FlowDocument
from vgd_kernel.model.message import UNDEFINED, clone
from vgd_kernel.model.registry import installed
from vgd_kernel.model.services import JavaScriptFactory
from vgd_kernel.services.javascript import MiniRacerFactory
from vgd_kernel.services.network import network_services
from vgd_kernel.services.network.config import NetworkSettings

pytestmark = pytest.mark.exhaustive

VALUES: tuple[Any, ...] = (
    None, True, 0, 1.5, -1, 2.0**70, math.nan, math.inf, "", "text", "{bad", "\ud800", "a\0b",
    b"", b"\xff\x00", [], [1, None, "a"], {}, {"a": {"b": [None]}}, {"length": 3},
    datetime.datetime.now(datetime.UTC), UNDEFINED,
)  # fmt: skip
FIELDS = (
    "payload", "topic", "parts", "headers", "cookies", "method", "url", "statusCode", "res", "req",
    "filename", "encoding", "delay", "rate", "reset", "flush", "toFront", "select", "schema",
    "template", "target", "kill", "host", "port", "ip", "qos", "retain", "action", "_session",
    "complete", "columns", "options", "requestTimeout", "followRedirects", "_linkSource", "error",
    "restartTimeout", "userProperties", "correlationData", "status", "rejectUnauthorized",
)  # fmt: skip

FIELDS_OF_EXEC = ("payload", "kill")
"""Those that it reads: each message costs a process."""
COPY = {"t": "set", "p": "a.b", "to": "payload", "tot": "msg"}
CONFIGS: dict[str, dict[str, Any]] = {
    "batch": {"count": 2},
    "catch": {},
    "change": {"rules": [COPY]},
    "complete": {},
    "csv": {"temp": "a,b"},
    "debug": {"complete": "true"},
    "delay": {"pauseType": "delayv", "timeout": "1", "timeoutUnits": "milliseconds"},
    "exec": {"command": "true", "addpay": ""},
    "file": {"filename": "DIR/a", "filenameType": "str"},
    "file in": {"filename": "filename", "filenameType": "msg"},
    "function": {"func": "return msg;"},
    "html": {"tag": "p"},
    "http request": {"url": "http://127.0.0.1:PORT/", "method": "POST"},
    "http response": {},
    "join": {"mode": "custom", "build": "object", "key": "topic", "count": "2"},
    "json": {},
    "link call": {"linkType": "dynamic", "timeout": "0.01"},
    "link out": {"mode": "return"},
    "mqtt in": {"broker": "broker", "inputs": 1},
    "mqtt out": {"broker": "broker"},
    "range": {},
    "rbe": {},
    "sort": {},
    "split": {},
    "switch": {"rules": [{"t": "lt", "v": "a", "vt": "str"}]},
    "tcp out": {"beserver": "client", "host": "127.0.0.1", "port": "PORT"},
    "tcp request": {"server": "127.0.0.1", "port": "PORT"},
    "template": {"template": "{{payload}}"},
    "trigger": {"duration": "1"},
    "udp out": {"addr": "127.0.0.1", "port": "PORT"},
    "websocket out": {"server": "sockets"},
    "xml": {},
    "yaml": {},
}


def filled(value: Any, port: int, folder: Path) -> Any:
    if isinstance(value, str):
        return value.replace("PORT", str(port)).replace("DIR", str(folder))
    return value


@pytest.mark.starts("sh")
@pytest.mark.asyncio
@pytest.mark.parametrize("type_name", sorted(CONFIGS))
async def test_a_node_with_any_message_goes_on(type_name: str, tmp_path: Path) -> None:
    port = free_port()
    config = {key: filled(value, port, tmp_path) for key, value in CONFIGS[type_name].items()}
    entries = [
        {"id": "t", "type": "tab"},
        {"id": "broker", "type": "mqtt-broker", "broker": "127.0.0.1", "port": port},
        {"id": "sockets", "type": "websocket-listener", "path": "/ws"},
        {"id": "odd", "type": type_name, "z": "t", "wires": [[]], **config},
        {"id": "beside", "type": "junction", "z": "t", "wires": [["end"]]},
        {"id": "end", "type": "comment", "z": "t", "wires": []},
        {"id": "hears", "type": "catch", "z": "t", "wires": [["told"]]},
        {"id": "told", "type": "comment", "z": "t", "wires": []},
    ]
    settings = NetworkSettings(http_port=free_port())
    services = {JavaScriptFactory: MiniRacerFactory(), **network_services(settings)}
    run = await start(FlowDocument(entries), installed(), RunOptions(services=services))
    caught: list[dict[str, Any]] = []
    run.tap("told", lambda msg: caught.append(clone(msg["error"])))
    try:
        for field in FIELDS_OF_EXEC if type_name == "exec" else FIELDS:
            for value in VALUES:
                msg = {"payload": "p", "topic": "t", field: value}
                run.send("odd", {k: v for k, v in msg.items() if v is not UNDEFINED})
            await asyncio.sleep(0)
        run.send("beside", {"payload": 1})
        await until(lambda: run.counters()["end"].received)
        await run.idle(2)
        assert run.counters()["end"].received == 1
    finally:
        await run.stop()
    foreseen = ("RequestError: ", "TimeoutError: ")  # the other side's
    bugs = {error["message"] for error in caught if "Traceback" in error.get("stack", "")}
    assert {text for text in bugs if not text.startswith(foreseen)} == set()
