"""Viewers that keep a page's WebSocket open as a browser does, and count their chart's readings."""

from __future__ import annotations

import json
import threading
import time
from abc import ABC, abstractmethod
from contextlib import suppress

from nodered.runtimes import HOST, Runtime
from websockets.exceptions import ConnectionClosed
from websockets.sync.client import ClientConnection, connect

PING_S = 5


class Viewer(ABC):
    """Reads a socket in a thread until it is closed."""

    def __init__(self, socket: ClientConnection) -> None:
        self.readings = 0
        self._socket = socket
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        with suppress(ConnectionClosed):
            for frame in self._socket:
                self._receive(str(frame))

    @abstractmethod
    def _receive(self, frame: str) -> None: ...

    def close(self) -> None:
        self._socket.close()


class ReportViewer(Viewer):
    def __init__(self, runtime: Runtime) -> None:
        url = f"ws://{HOST}:{runtime.port}/line/socket"
        socket = connect(url, proxy=None, ping_interval=None)
        socket.send(json.dumps({"password": ""}))
        self._pinged_s = time.monotonic()
        super().__init__(socket)

    def _receive(self, frame: str) -> None:
        for change in json.loads(frame).get("changes", ()):
            if change["path"][-1] == "y":
                self.readings += len(change.get("append", ()))
        if time.monotonic() - self._pinged_s > PING_S:
            self._pinged_s = time.monotonic()
            self._socket.send("ping")


class DashboardViewer(Viewer):
    """Speaks Socket.IO, which upgrades a polling session to a WebSocket."""

    def __init__(self, runtime: Runtime) -> None:
        path = "/dashboard/socket.io/?EIO=4&transport="
        session = json.loads(runtime.request("GET", f"{path}polling")[1:])["sid"]
        url = f"ws://{HOST}:{runtime.port}{path}websocket&sid={session}"
        socket = connect(url, proxy=None, ping_interval=None)
        socket.send("2probe")
        socket.recv(60)
        socket.send("5")
        socket.send("40")
        super().__init__(socket)

    def _receive(self, frame: str) -> None:
        if frame == "2":  # a ping
            self._socket.send("3")
        elif "msg-input:chart" in frame:
            self.readings += 1
