"""Servers on loopback that stand for the devices and services of community nodes."""

from __future__ import annotations

import itertools
import json
import socketserver
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from websockets.exceptions import ConnectionClosed
from websockets.sync.server import ServerConnection, serve


@contextmanager
def _serving(server: Any) -> Iterator[int]:
    threading.Thread(target=server.serve_forever, daemon=True).start()
    with server:
        try:
            yield server.socket.getsockname()[1]
        finally:
            server.shutdown()


@contextmanager
def web_server(answer: Callable[[str, bytes], Any]) -> Iterator[int]:
    """Answer each path and body with JSON, a feed (text) or nothing (None); give the port."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            while "Transfer-Encoding" in self.headers and (size := int(self.rfile.readline(), 16)):
                body += self.rfile.read(size + 2)[:-2]
            value = answer(self.path, body)
            is_feed = isinstance(value, str)
            content = b"" if value is None else (value if is_feed else json.dumps(value)).encode()
            with suppress(ConnectionError):
                self.send_response(204 if value is None else 200)
                self.send_header("Content-Type", f"application/{'rss+xml' if is_feed else 'json'}")
                self.send_header("Content-Length", str(len(content)))
                self.end_headers()
                self.wfile.write(content)

        do_POST = do_GET  # noqa: N815 - named by http.server

        def log_message(self, *arguments: Any) -> None:
            pass

    with _serving(ThreadingHTTPServer(("127.0.0.1", 0), Handler)) as port:
        yield port


@contextmanager
def mail_server(mails: list[str]) -> Iterator[int]:
    """Take mail by SMTP into a list; give the port."""

    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            self.wfile.write(b"220 mock\r\n")
            for line in self.rfile:
                if line.upper().startswith(b"DATA"):
                    self.wfile.write(b"354 go on\r\n")
                    mails.append(b"".join(iter(self.rfile.readline, b".\r\n")).decode())
                self.wfile.write(b"250 ok\r\n")

    server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler)
    server.daemon_threads = True
    with _serving(server) as port:
        yield port


@contextmanager
def home_assistant(
    calls: list[dict[str, Any]],
    sensors: int = 0,
    on_subscribe: Callable[[Callable[[int], None]], None] = lambda feed: None,
) -> Iterator[int]:
    """Be a Home Assistant with the light ``light.hall``; service calls go into a list.

    ``on_subscribe`` gets a function that changes a number of sensor values, 200 a second.
    """
    when, version = "2026-01-01T00:00:00Z", "2026.1.0"
    light = {"entity_id": "light.hall", "state": "off", "attributes": {}, "last_changed": when}
    attributes = {"unit_of_measurement": "W", "device_class": "power", "friendly_name": "Meter"}
    light["last_updated"] = when
    meters = [
        light | {"entity_id": f"sensor.s{n}", "attributes": attributes} for n in range(sensors)
    ]
    subscriptions: dict[str, Any] = {}
    values = itertools.count()
    results = {
        "auth/current_user": {"id": "u", "name": "Ada", "is_owner": True, "is_admin": True},
        "get_config": {"state": "RUNNING", "version": version, "components": []},
        "get_services": {"light": {"turn_on": {"fields": {}}}},
        "get_states": [light, *meters],
    }

    def replies(request: dict[str, Any]) -> Iterator[dict[str, Any]]:
        kind, id = request["type"], request.get("id")
        if kind == "call_service":
            calls.append(request)
        if kind in ("auth", "ping"):
            yield {"type": "auth_ok" if kind == "auth" else "pong", "id": id, "ha_version": version}
            return
        result = results.get(kind, [] if "list" in kind else None)
        yield {"id": id, "type": "result", "success": True, "result": result}
        if kind == "subscribe_entities":
            states = {
                each["entity_id"]: {"s": "off", "a": each["attributes"], "c": "c", "lc": 1.0}
                for each in (light, *meters)
            }
            subscriptions["entities"] = id
            yield {"id": id, "type": "event", "event": {"a": states}}

    def feed(socket: ServerConnection, id: int, count: int) -> None:
        for value in itertools.islice(values, count):
            old = meters[value % sensors]
            name, new = old["entity_id"], old | {"state": str(value)}
            data = {"entity_id": name, "old_state": old, "new_state": new}
            events: dict[int, Any] = {id: {"event_type": "state_changed", "data": data}}
            if "entities" in subscriptions:
                events[subscriptions["entities"]] = {"c": {name: {"+": {"s": str(value)}}}}
            for subscription, event in events.items():
                socket.send(json.dumps({"id": subscription, "type": "event", "event": event}))
            time.sleep(0.005)

    def session(socket: ServerConnection) -> None:
        with suppress(ConnectionClosed):
            socket.send(json.dumps({"type": "auth_required", "ha_version": version}))
            for text in socket:
                for reply in replies(request := json.loads(text)):
                    socket.send(json.dumps(reply))
                if request.get("event_type") == "state_changed":
                    on_subscribe(partial(feed, socket, request["id"]))

    with _serving(serve(session, "127.0.0.1", 0)) as port:
        yield port
