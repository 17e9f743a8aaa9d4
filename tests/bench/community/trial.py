"""A small flow of community nodes: built from their defaults, run, and looked at."""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from contextlib import ExitStack
from typing import Any

import httpx
from waiting import wait_until
from websockets.exceptions import InvalidHandshake
from websockets.sync.client import ClientConnection, connect

from vgd_kernel.app import secret_store
from vgd_kernel.equipment import runtime_services
from vgd_kernel.model import installed
from vgd_kernel.model.catalog.palette import describe
from vgd_kernel.notebook.flow import Flow
from vgd_kernel.toolkit.net.http import HttpServer

LIMIT_S = 40.0


class Trial(ExitStack):
    """The first output of each node leads through a core node to the debug node ``out``."""

    def __init__(self) -> None:
        super().__init__()
        self._entries: list[dict[str, Any]] = [
            {"id": "tab", "type": "tab"},
            {"id": "out", "type": "debug", "z": "tab", "x": 9, "y": 9, "complete": "true"},
            {"id": "core", "type": "change", "z": "tab", "x": 5, "y": 9, "wires": [["out"]],
             "rules": [{"t": "set", "p": "seen", "pt": "msg", "to": "true", "tot": "bool"}]},
        ]  # fmt: skip

    def add(self, id: str, type: str, secrets: dict[str, str] | None = None, **fields: Any) -> None:
        """Add a node as the palette makes it, with other values in some fields."""
        cls = installed().get(type)
        assert cls is not None, f"no node type {type}"
        entry = {**describe(cls)["defaults"], "id": id, "type": type, **fields}
        if not cls.spec.config:
            wires = [["core"]] if entry.get("outputs", cls.spec.outputs) else []
            entry |= {"z": "tab", "x": 1, "y": 1, "wires": wires}
        if secrets:
            secret_store(installed()).set(id, secrets)
            entry["vgd"] = {"secrets": sorted(secrets)}
        self._entries.append(entry)

    def start(self) -> None:
        """Run the flow until the trial ends."""
        self.started_s = time.monotonic()
        self.run = self.enter_context(Flow("trial", self._entries).run(strict=True))

    def until(self, condition: Callable[[], Any], again: Callable[[], Any] | None = None) -> Any:
        """Wait until a condition holds; something may be done again every second until then."""

        def look() -> Any:
            if not (value := condition()) and again is not None:
                again()
            return value

        try:
            return wait_until(look, within_s=LIMIT_S, every_s=1 if again else None)
        except AssertionError as error:
            raise AssertionError(f"{error}; the run says {self.run.events()[-6:]}") from None

    def gives(self, payload: Any, again: Callable[[], Any] | None = None) -> None:
        """Wait for a payload at the debug node, or for a message that a function accepts."""
        fits = payload if callable(payload) else lambda msg: msg.get("payload") == payload
        self.until(lambda: any(map(fits, self.run.messages("out"))), again)

    def answers(self, node: str, msg: Any, payload: Any) -> None:
        """Run the flow, hand a node a message and wait; see `gives`."""
        self.start()
        self.run.send(node, msg)
        self.gives(payload)

    @property
    def port(self) -> int:
        """Of the flows; 0 while nothing is served."""
        return runtime_services()[HttpServer].port

    def socket(self, path: str) -> ClientConnection:
        """Open a WebSocket on the flows' port, as a dashboard's page does."""

        def opened() -> ClientConnection | None:
            port = self.port
            try:
                return connect(f"ws://127.0.0.1:{port}{path}", proxy=None) if port else None
            except OSError, InvalidHandshake:
                return None

        return self.enter_context(self.until(opened))

    def dashboard(self, path: str, first: str) -> ClientConnection:
        """Join a dashboard by Socket.IO and read up to its first event of a name."""

        def session() -> str:  # the older dashboard refuses who begins with a WebSocket
            if not self.port:
                return ""
            url = f"http://127.0.0.1:{self.port}{path}/socket.io/?EIO=4&transport=polling"
            answer = httpx.get(url, trust_env=False, timeout=LIMIT_S)
            return json.loads(answer.text[1:])["sid"] if answer.is_success else ""

        socket = self.socket(
            f"{path}/socket.io/?EIO=4&transport=websocket&sid={self.until(session)}"
        )
        socket.send("2probe")
        self.hears(socket, "3probe")
        socket.send("5")
        socket.send("40")
        self.hears(socket, first)
        return socket

    def emit(self, socket: ClientConnection, *event: Any) -> None:
        """Send an event of Socket.IO."""
        socket.send(f"42{json.dumps(event)}")

    def hears(self, socket: ClientConnection, text: str) -> None:
        """Read frames until one has a text in it."""
        self.until(lambda: text in str(socket.recv(LIMIT_S)))
