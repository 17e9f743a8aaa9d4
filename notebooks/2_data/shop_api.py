"""A small JSON API for the guide to daily loads. It listens on this machine only."""

import json
import threading
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, urlencode, urlsplit

PAGE_SIZE = 10
CITIES = ("Lisbon", "Oslo", "Turin")


class Shop(ThreadingHTTPServer):
    """Serves 25 orders at `url`. While `is_down` is set, it answers with HTTP 503."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/orders"
        self.is_down = False
        self.orders = {}
        self._time = datetime(2026, 3, 1, tzinfo=UTC)
        for id in range(1, 26):
            self.save_order(id, amount=id * 2.5)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def save_order(self, id: int, amount: float) -> None:
        """Add an order, or correct the one with this ID."""
        self._time += timedelta(hours=1)
        self.orders[id] = {
            "id": id,
            "amount": amount,
            "updated_at": self._time.isoformat(),
            "customer": {"city": CITIES[id % len(CITIES)]},
        }

    def page(self, query: dict[str, str]) -> dict[str, object]:
        """Return one page of the orders, with the URL of the next one."""
        since = query.get("updated_since", "")
        orders = [order for order in self.orders.values() if order["updated_at"] >= since]
        start = int(query.get("offset", 0))
        end = start + PAGE_SIZE
        next_url = f"{self.url}?{urlencode(query | {'offset': end})}"
        return {"data": orders[start:end], "next": next_url if end < len(orders) else None}

    def stop(self) -> None:
        self.shutdown()
        self.server_close()


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        if self.server.is_down:
            self.send_response(503)
            self.send_header("Retry-After", "1")
            body = {"error": "down for maintenance"}
        else:
            self.send_response(200)
            body = self.server.page(dict(parse_qsl(urlsplit(self.path).query)))
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def log_message(self, *arguments: object) -> None:
        """Keep the requests out of the notebook's output."""
