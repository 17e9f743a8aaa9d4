"""Every HTTP route of a server is closed to other accounts and machines, except those listed."""

import json
import os
import re
import subprocess
import sys
from urllib.parse import urlsplit

import httpx
import pytest
from patience import PATIENCE_S
from ports import closed_port
from servers import Served
from vgd_server.routes import server_routes, templates
from waiting import wait_until

from vgd_kernel import Flow
from vgd_kernel.features.deployments.gateway.route_table import _TYPES, PAGE_TYPES
from vgd_kernel.features.nodered.admin.editor_page import SOCKET, EditorPage
from vgd_kernel.features.nodered.admin.route_table import METRICS, ROUTES, WELCOME
from vgd_kernel.services.server_discovery import place_of_holder
from vgd_kernel.settings import Settings, read_settings, state_folder

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(os.name != "posix" or os.geteuid() != 0, reason="os.geteuid() is not 0"),
]

PUBLIC = {
    "GET /hook",  # webhooks
    "SOCKET /live",
    "GET /open",  # a report with public=True
    "SOCKET /open/socket",
    "GET /api",  # Jupyter's health route
}

STRANGER = 54321

GRAPH = """
from langgraph.graph import START, MessagesState, StateGraph
graph = StateGraph(MessagesState).add_node("echo", lambda state: {}).add_edge(START, "echo")
"""

VISIT = """
import encodings.idna, json, os, socket, sys
user_id, more, requests = json.load(sys.stdin)
os.setuid(user_id)
for port, method, path in requests:
    head = f"{method.replace('SOCKET', 'GET')} {path} HTTP/1.1\\r\\nHost: 127.0.0.1:{port}\\r\\n"
    head += "Cookie: _xsrf=00\\r\\nX-XSRFToken: 00\\r\\n"  # so that only the login refuses it
    if method == "SOCKET":
        head += "Connection: Upgrade\\r\\nUpgrade: websocket\\r\\nSec-WebSocket-Version: 13\\r\\n"
        head += "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\\r\\n"
    with socket.create_connection(("127.0.0.1", port)) as connection:
        connection.sendall(f"{head}{more}Content-Length: 0\\r\\n\\r\\n".encode())
        print(int(connection.makefile("rb").readline().split()[1]))
"""


def serving_flow():
    """Return a flow with every node type that serves HTTP."""
    flow = Flow("all")
    flow.http_in("/hook").http_response()
    flow.websocket_in(server=flow.add("websocket-listener", path="/live").id)
    start = flow.inject()
    start.report("Closed", url="/report")
    start.report("Open", url="/open", public=True)
    start.ask_a_person("Pay?", url="/ask")
    flow.form(url="/form").debug()
    flow.chat_in(page="/chat", api="/v1", key="a-key-of-the-chat").chat_out()
    model = flow.chat_model("m", url=f"http://127.0.0.1:{closed_port()}/v1")
    start.agent(model=model, url="/agent")
    start.langgraph("./graph.py:graph", url="/graph")
    flow.tool(name="echo", any_payload=True).link_out(mode="return")
    flow.offer(name="tools")
    assert {entry["type"] for entry in flow} >= {*_TYPES, *PAGE_TYPES}
    return flow


def example(pattern):
    """Return a path that matches a pattern of Express, OpenAPI or Tornado."""
    pattern = re.sub(r":\w+\((\w+)[\w|]*\)", r"\1", pattern).replace("(/.*)", "/x")
    return re.sub(r":\w+(\(.*?\))?|{\w+}|\*|\(.*?\)", "x", pattern)


def flow_requests(claims):
    for kind, method, path in claims:
        if kind == "http":
            yield method, example(path)
        elif kind == "websocket" or path.endswith("/socket"):
            yield "SOCKET", path
        elif not path.startswith("/@"):
            yield from (("GET", path), ("SOCKET", f"{path}/socket"))


def admin_requests():
    for route in (*ROUTES, METRICS, WELCOME, *EditorPage(Settings()).routes):
        yield route.method, example(route.url)
    yield from (("SOCKET", "/comms"), ("SOCKET", SOCKET))


def rest_requests():
    yield "GET", "/api"
    rest = [(f"/vgd/api{template}", handler) for template, handler in templates()]
    for pattern, handler in (*rest, *server_routes()):
        for method in ("get", "post", "put", "patch", "delete"):
            if not getattr(handler, method).__name__.startswith("_unimplemented"):
                yield method.upper(), example(pattern)


def statuses(requests, user_id, header=""):
    visit = json.dumps([user_id, header and f"{header}\r\n", requests])
    command = sys.executable, "-I", "-c", VISIT
    output = subprocess.check_output(command, input=visit, text=True, timeout=PATIENCE_S)
    return dict(zip(requests, map(int, output.split()), strict=True))


def test_every_route_refuses_other_accounts_and_machines_unless_it_is_public(tmp_path):
    (tmp_path / "graph.py").write_text(GRAPH)
    with Served(tmp_path, environment={**os.environ, "VGD_HTTP_PORT": "0"}) as served:
        rest_port, port = urlsplit(served.api).port, urlsplit(served.url).port
        state = state_folder(read_settings(tmp_path), tmp_path)
        place = wait_until(lambda: place_of_holder(state), "the server")
        login = {"Authorization": f"token {place.token}"}
        with httpx.Client(
            base_url=f"{place.url}vgd/api/", headers=login, timeout=PATIENCE_S
        ) as api:
            body = {"flow": serving_flow().entries(), "folder": str(tmp_path)}
            answer = api.put("deployments/all", json=body)
            assert answer.is_success, answer.text
            wait_until(lambda: api.get("deployments/all").json()["state"] == "running", "the flow")
            urls = api.get("deployments/all").json()["urls"]
        claims = json.loads((state / "forwarded-routes.json").read_bytes())
        of_flows = list(flow_requests(claims))
        assert {example(urlsplit(each["url"]).path).rstrip("/") for each in urls} <= {
            path for _, path in of_flows
        }
        requests = [(port, *each) for each in (*of_flows, *admin_requests())]
        requests += [(rest_port, *each) for each in rest_requests()]

        for user_id, header in ((STRANGER, ""), (0, "X-Forwarded-For: 192.0.2.7")):
            admitted = {
                f"{method} {path}"
                for (_, method, path), status in statuses(requests, user_id, header).items()
                # a ticket is the login of the page proxy, which knows no other answer than 404
                if status not in (401, 403) and not (status == 404 and "/pages/x/" in path)
            }
            assert admitted == PUBLIC

        # so the refusals are not those of routes that do not work
        pages = [(port, "GET", path) for path in ("/report", "/form", "/ask", "/chat", "/flows")]
        pages += [(port, "GET", path) for path in ("/agent", "/graph", "/offers/tools")]
        assert set(statuses(pages, 0).values()) == {200}
