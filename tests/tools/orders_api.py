"""A JSON API on loopback that serves its orders in every style of pagination."""

import contextlib
import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, urlencode, urlsplit


def order(id, updated_at="2026-03-01T08:00:00Z", **more):
    customer = {"name": f"customer {id}", "zip": str(10000 + id)}
    return {"id": id, "amount": id + 0.5, "updated_at": updated_at, "customer": customer, **more}


class OrdersApi:
    """``script`` maps a page number to the (status, headers, body) that it answers first."""

    def __init__(self, url):
        self.url, self.size = url, 2
        self.orders, self.requests, self.script = [], [], {}

    def answer(self, path, query):
        start = int(query.get("offset") or query.get("cursor") or 0)
        if "page" in query:
            start = (int(query["page"]) - 1) * self.size
        if scripted := self.script.get(start // self.size + 1):
            return scripted.pop(0)
        orders, end = self.orders, start + self.size
        if "since" in query:
            orders = [each for each in orders if each["updated_at"] >= query["since"]]
        rows, has_more = orders[start:end], end < len(orders)
        link = f"{path}?{urlencode(query | {'offset': end})}" if has_more else None
        if path == "/link":
            header = f'<{path}>; rel="first", <{self.url}{link}>; rel="next"'
            return 200, {"Link": header} if link else {}, rows
        envelopes = {
            "/next": {"links": {"next": link}},
            "/cursor": {"meta": {"next_cursor": str(end) if has_more else None}},
            "/total": {"total": len(orders)},
            "/flag": {"has_more": has_more},
        }
        return 200, {}, {"orders": rows, **envelopes.get(path, {})}


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        parts, api = urlsplit(self.path), self.server.api
        sent = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        query = dict(parse_qsl(parts.query)) | sent
        api.requests.append({"path": parts.path, "query": query, "headers": self.headers})
        status, headers, body = api.answer(parts.path, query)
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.send_response(status)
        for name, value in {"Content-Length": len(data), **headers}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(data)

    def do_POST(self):
        self.do_GET()

    def log_message(self, *arguments):
        pass


@contextlib.contextmanager
def orders_api():
    with ThreadingHTTPServer(("127.0.0.1", 0), _Handler) as server:
        server.api = OrdersApi(f"http://127.0.0.1:{server.server_port}")
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield server.api
        finally:
            server.shutdown()
            thread.join()
