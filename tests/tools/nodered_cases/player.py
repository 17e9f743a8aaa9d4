"""Runs a Node-RED conformance case on the engine, and records its messages, logs and statuses.

It also converts values to and from the JSON format of case files.
"""

import asyncio
import datetime
import math
import os
import re
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any

from nodered_cases.actions import FILE_ACTIONS, NETWORK_ACTIONS, read_file, write_file
from nodered_cases.case import Case, refuses
from nodered_cases.fixtures import prepared
from vgd_kernel.engine import DeployKind, Run, RunOptions, start
from vgd_kernel.engine.state.contexts import GLOBAL, Contexts
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.message import UNDEFINED, Message, clone
from vgd_kernel.model.registry import Registry
from vgd_kernel.nodes.common.debug import TOGGLE
from vgd_kernel.services.editor_actions import accepted, press_node, switch_node
from vgd_kernel.services.network import network_services
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.settings import whole_environment
from vgd_kernel.testing.engines import engines
from vgd_kernel.toolkit.js.debug_encoding import encode as encode_value
from vgd_kernel.toolkit.js.kinds import BigInt, ErrorValue, Lent, ObjectValue
from vgd_kernel.toolkit.js.values import in_order, number_text, to_iso, to_text, type_name
from vgd_kernel.toolkit.net.http import HttpServer
from vgd_kernel.toolkit.telemetry.events import DebugMessage, Event, LogRecord, StatusChanged
from vgd_kernel.toolkit.values.paths import get

GLOBALS = {"seeded": "from-settings"}
"""The initial global context of every case."""

PROCESS = whole_environment()
"""Environment of this process before any case changed it."""

USER_AGENT = "got (https://github.com/sindresorhus/got)"
"""The user agent of the recorder's requests."""

ADMIN_ROOT = "/admin"
"""The recorder's ``httpAdminRoot``, outside of which a malformed body gets 500 instead of 400."""

WAIT_MS = 120
"""The default pause before the result is checked."""


_ID_PARENTS = frozenset({"parts", "_session", "_linkSource"})
_OPEN = frozenset({"req", "res"})


def searchable_path(environment: Mapping[str, str]) -> str:
    """Return ``PATH`` without the folders that this user may not search.

    With such a folder, a missing command fails with ``EACCES`` instead of the recorded ``ENOENT``.
    """
    folders = []
    for folder in os.get_exec_path(environment):
        try:
            Path(folder, "no-such-command").stat()
        except PermissionError:
            continue
        except OSError:
            pass  # this is how a search fails in an ordinary folder
        folders.append(folder)
    return os.pathsep.join(folders)


class Player:
    """Runs one case whose placeholders have been filled in."""

    def __init__(self, case: Case, registry: Registry, folder: Path, http_port: str) -> None:
        self._case = case
        self._variables = {"PATH": searchable_path(whole_environment()), **case.get("env", {})}
        self._http_port = http_port
        settings = NetworkSettings(
            http_port=int(http_port),
            socket_reconnect_s=0.3,
            mqtt_reconnect_s=1.0,
            http_user_agent=USER_AGENT,
        )
        self._services = {**engines(), **network_services(settings)}
        self._services[HttpServer].routes.admin_root = ADMIN_ROOT
        self._background: list[asyncio.Task[None]] = []
        self._registry = registry
        self._folder = folder
        self._active = True
        self._run: Run | None = None
        self._documents: dict[str, Mapping[str, Any]] = {}
        self.record: dict[str, Any] = {
            "name": case["name"], "started": True, "got": [], "results": [], "statuses": [],
            "logs": [], "debugs": [],
        }  # fmt: skip

    async def play(self) -> None:
        """Deploy the flow, run the steps on schedule, wait, and collect the results."""
        case = self._case
        os.environ.update(self._variables)  # commands see them
        for file in case.get("files", []):
            write_file(file, self._folder)
        await self._deploy(case["flow"], "full")
        await asyncio.sleep(case.get("after_deploy_ms", 0) / 1000)
        loop = asyncio.get_running_loop()
        begun, moment, before = loop.time(), 0, 0
        for number, step in enumerate(case.get("inject", [])):
            moment, before = step.get("after_ms", 0), max(moment, before)
            if moment > before:  # steps of one moment are one turn, as in the recorder
                await asyncio.sleep(begun + moment / 1000 - loop.time())
            if step.get("background"):
                self._background.append(asyncio.create_task(self._do(number, step)))
            elif "do" in step:
                await self._do(number, step)
            else:
                self._send(step["node"], decode(step.get("msg", {})))
        await asyncio.gather(*self._background)
        await asyncio.sleep(case.get("wait_ms", WAIT_MS) / 1000)
        self._read()
        self._active = False
        if self._run is not None:
            await self._run.stop()

    def _send(self, node: str, msg: Message) -> bool:
        assert self._run is not None
        if self._run.plan_of(node) is None:
            return False
        self._run.send(node, msg)
        return True

    async def _deploy(self, flow: list[dict[str, Any]], kind: DeployKind) -> None:
        if refuses(flow, self._registry):
            self.record["started"] = self.record["started"] and self._run is not None
            flow = []
        flow = accepted(flow)
        self._documents = {entry["id"]: entry for entry in flow}
        before = set() if self._run is None else self._run.counters().keys()
        if self._run is None:
            self._run = await start(FlowDocument(flow), self._registry, self._options())
        else:
            await self._run.deploy(FlowDocument(flow), kind)
        running = self._run.counters()
        for sink in self._case.get("sinks", []):
            if sink in running and sink not in before:
                self._run.tap(sink, partial(self._arrived, sink))

    def _options(self) -> RunOptions:
        return RunOptions(
            name=self._case["name"],
            services=self._services,
            environment=PROCESS | self._variables,
            global_context=GLOBALS,
            observer=self._observe,
        )

    def _arrived(self, sink: str, msg: Message) -> None:
        if self._active and TOGGLE not in msg:
            self.record["got"].append({"sink": sink, "msg": encode(clone(msg))})

    def _observe(self, event: Event) -> None:
        if not self._active:
            return
        case = self._case
        if isinstance(event, StatusChanged) and event.node in case.get("watch_status", []):
            self.record["statuses"].append(status_record(event))
        elif isinstance(event, LogRecord) and event.level in case.get("watch_log", []):
            if event.node:
                self.record["logs"].append(log_record(event))
        elif isinstance(event, DebugMessage) and case.get("watch_debug"):
            assert self._run is not None, "nothing is shown before the first message"
            plan = self._run.plan_of(event.node)
            assert plan is not None, "a node that shows something runs"
            path = "/".join(self._containers(plan.container))
            self.record["debugs"].append(debug_record(event, plan.entry, path))

    def _containers(self, id: str) -> list[str]:
        """Return the tab and the subflow instances around a container, including itself."""
        plan = self._run.plan_of(id) if self._run is not None else None
        if plan is None:
            return [id]
        return [*self._containers(plan.container), id.removeprefix(f"{plan.container}-")]

    async def _do(self, number: int, step: Mapping[str, Any]) -> None:
        result = await self._act(step)
        if result is not None:
            self.record["results"].append({"step": number, **result})

    async def _act(self, step: Mapping[str, Any]) -> dict[str, Any] | None:
        match step["do"]:
            case "deploy":
                await self._deploy(step["flow"], step.get("type", "full"))
            case "press":
                body = decode(step.get("body", {}))
                return {"status": press_node(self._run, step["node"], body)}
            case "debug-state":
                return {"status": switch_node(self._run, step["node"], step["state"])}
            case name if name in FILE_ACTIONS:
                await FILE_ACTIONS[name](step, self._folder)
            case name:
                return await NETWORK_ACTIONS[name](step, self._http_port)
        return None

    def _read(self) -> None:
        case = self._case
        if "read_context" in case:
            assert self._run is not None
            contexts = self._run.contexts
            self.record["context"] = [_context(query, contexts) for query in case["read_context"]]
        if "read_files" in case:
            self.record["files"] = [read_file(path, self._folder) for path in case["read_files"]]


def _context(query: Mapping[str, Any], contexts: Contexts) -> dict[str, Any]:
    match query["scope"]:
        case "global":
            scope = GLOBAL
        case "node":
            scope = ":".join(query[key] for key in ("id", "flow") if query.get(key))
        case _:
            scope = query["id"]
    values = contexts.read(scope)
    value = get(values, query["key"])
    return {**query, "value": encode(value, ("x",))}


async def play(case: Case, registry: Registry) -> dict[str, Any]:
    """Play a case and return its record; an exception of the player becomes ``error`` in it."""
    async with prepared(case) as (filled, fixtures):
        player = Player(filled, registry, fixtures.folder, fixtures.ports["HTTP"])
        await player.play()
    return player.record | fixtures.record()


def encode(value: Any, path: tuple[Any, ...] = ()) -> Any:
    """Return a value as a record holds it.

    Buffer ``{"$t": "buffer", "hex"}``, Date ``{"$t": "date", "v"}``, NaN and infinities ``{"$t":
    "number", "v"}``, requests ``{"$t": "req"}``; generated ids ``{"$id"}``.

    Args:
        value: A message, or a part of one.
        path: Keys that led to the value; empty for a message itself.
    """
    if value is None or isinstance(value, (bool, str)):
        return value
    if isinstance(value, BigInt):
        return {"$t": "bigint", "v": str(value)}
    if isinstance(value, (int, float)):
        if isinstance(value, float) and not math.isfinite(value):
            if math.isnan(value):
                return {"$t": "number", "v": "NaN"}
            return {"$t": "number", "v": "Infinity" if value > 0 else "-Infinity"}
        text = number_text(value)
        return int(text) if text.lstrip("-").isdecimal() else value
    if value is UNDEFINED:
        return {"$t": "undefined"}
    if isinstance(value, (bytes, bytearray)):
        return {"$t": "buffer", "hex": bytes(value).hex()}
    if isinstance(value, datetime.datetime):
        return {"$t": "date", "v": to_iso(value)}
    if isinstance(value, ErrorValue):
        return {"$t": "error", **value.summary()}
    if isinstance(value, BaseException):
        return {"$t": "error", "name": type(value).__name__, "message": str(value)}
    if isinstance(value, (list, tuple)):
        return [
            None if item is UNDEFINED else encode(item, (*path, index))
            for index, item in enumerate(value)
        ]
    if isinstance(value, ObjectValue) and value.is_array:
        return {"$t": value.kind, "v": [encode(item, path) for item in value.values()]}
    if isinstance(value, ObjectValue) and value.kind in ("map", "set"):
        return {"$t": value.kind, "v": [encode(item, path) for item in value.held]}
    if isinstance(value, Lent):
        return {"$t": type_name(value)}
    if isinstance(value, Mapping):
        return _encode_object(value, path)
    if isinstance(value, re.Pattern):
        return {}  # an object without keys
    return {"$t": type(value).__name__}


def _encode_object(value: Mapping[str, Any], path: tuple[Any, ...]) -> dict[str, Any]:
    parents = [str(key) for key in path if not isinstance(key, int)]
    encoded: dict[str, Any] = {}
    for key, item in value.items():
        if item is UNDEFINED or key == "stack" or (not path and key == "_event"):
            continue
        is_id = key == "_msgid" or (key == "id" and parents[-1:] and parents[-1] in _ID_PARENTS)
        if not path and key in _OPEN:
            encoded[key] = {"$t": key}
        elif is_id and isinstance(item, str):
            encoded[key] = {"$id": item}
        else:
            encoded[key] = encode(item, (*path, key))
    return encoded


def decode(value: Any) -> Any:
    """Decode a value from a case file."""
    if isinstance(value, list):
        return [decode(item) for item in value]
    if not isinstance(value, dict):
        return value
    match value.get("$t"):
        case "undefined":
            return UNDEFINED
        case "buffer":
            return bytes.fromhex(value["hex"])
        case "number":
            return float(value["v"].replace("Infinity", "inf"))
        case "date":
            return datetime.datetime.fromisoformat(value["v"])
        case "error":
            return ErrorValue(value.get("message", ""))
    return {key: decode(item) for key, item in in_order(value).items()}


_UNSTEADY = frozenset({"_session", "ip", "port"})
"""Details of a status that differ from run to run; the recorder of the cases drops them too."""


def status_record(event: StatusChanged) -> dict[str, Any]:
    """Return a status in Node-RED's event format, without unset fields."""
    status = {"fill": event.fill, "shape": event.shape, "text": event.text}
    shown = {key: value for key, value in status.items() if value}
    details = {key: value for key, value in event.details.items() if key not in _UNSTEADY}
    return {"id": event.node, "status": {**shown, **encode(details, ("status",))}}


def log_record(event: LogRecord) -> dict[str, Any]:
    """Return a line of the log."""
    return {"level": event.level, "id": event.node, "msg": event.text}


def debug_record(event: DebugMessage, entry: Mapping[str, Any], path: str) -> dict[str, Any]:
    """Return a debug panel entry. ``path`` has the IDs of the enclosing tab and instances."""
    record: dict[str, Any] = {"id": event.node, "path": path, **encode_value(event.value)}
    if "name" in entry:
        record["name"] = event.name
    if "topic" in event.msg:
        record["topic"] = encode(event.msg["topic"], ("topic",))
    if entry.get("targetType") == "jsonata":
        if not entry.get("complete"):
            record["property"] = None
    elif to_text(entry.get("complete")) != "true":
        record["property"] = event.property
    return record
