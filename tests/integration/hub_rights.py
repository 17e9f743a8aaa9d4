"""What people of a running hub may do and may not, asked as they would ask it."""

from __future__ import annotations

import json
import re
from http.client import HTTPConnection
from pathlib import Path

import httpx
import pytest
from hub_driver import Person
from vgd_server import openapi
from waiting import wait_until
from websockets.sync.client import connect

from vgd_kernel.model.errors import ServerError
from vgd_kernel.model.rights import ROLES

FLOW = [
    {"id": "tab", "type": "tab"},
    {"id": "in", "type": "inject", "z": "tab", "once": True, "onceDelay": 0,
     "props": [{"p": "payload"}], "payload": "1", "payloadType": "num", "wires": [["out"]]},
    {"id": "out", "type": "debug", "z": "tab", "wires": []},
]  # fmt: skip


def noted(folder: Path, **fields: object) -> bool:
    """Tell whether the service's audit log has an entry with these fields."""
    lines = (folder / "spaces/audit.jsonl").read_text().split("\n")[:-1]
    return any(fields.items() <= json.loads(line).items() for line in lines)


def may_do_what_the_role_says(person: Person, role: str, space: str) -> None:
    spec = openapi.document()
    with person.space(space) as client:
        assert (client.me()["permissions"], client.me()["space"]) == (sorted(ROLES[role]), space)
        headers = {"Authorization": f"token {person.token}"}
        with httpx.Client(headers=headers, base_url=f"{client.url}vgd/api", timeout=120) as http:
            for template, item in spec["paths"].items():
                for method in item.keys() & {"get", "put", "post", "patch", "delete"}:
                    body = None if method in ("get", "delete") else b"{}"
                    answer = http.request(method, re.sub(r"{\w+}", "x1", template), content=body)
                    is_allowed = item[method]["x-permission"] in ROLES[role]
                    assert (answer.status_code != 403) is is_allowed, (role, method, template)


def spaces_are_apart(folder: Path, ada: Person, eve: Person) -> None:
    """Ada is in the groups plant and shared; Eve, a viewer, in none."""
    with ada.space("@shared") as catalogue:
        catalogue.save_flow("pumps.flow.json", FLOW)
    with eve.space("@shared") as catalogue:
        assert [flow["path"] for flow in catalogue.flows()] == ["pumps.flow.json"]
        with pytest.raises(ServerError, match="flows:change"):
            catalogue.save_flow("more.flow.json", FLOW)
    for name in ("@plant", "ada"):
        with (
            eve.space(name) as space,
            pytest.raises(ServerError, match="does not exist, or you do not have access"),
        ):
            space.save_flow("mine.flow.json", FLOW)
    attempt = f"PUT {eve.base}/services/vgd/spaces/ada/vgd/api/flows/mine.flow.json"
    wait_until(lambda: noted(folder, who="eve", space="ada", what=attempt, result=404))
    names = [space["name"] for space in ada.look("/services/vgd/")["spaces"]]
    assert sorted(names) == ["@plant", "@shared", "ada"]
    assert "Your role: operator" in ada.open("/services/vgd/")
    # the server of a space could start kernels for who has its token, as the service does
    for climb in ("../..", "%2e%2e/%2e%2e", "..%2f.."):
        connection = HTTPConnection(httpx.URL(ada.hub.url).netloc.decode(), timeout=120)
        path = f"{ada.base}/services/vgd/spaces/ada/vgd/api/{climb}/api/kernels"
        connection.request("GET", path, headers={"Authorization": f"token {ada.token}"})
        assert connection.getresponse().status in (400, 404)
        connection.close()


def a_cookie_changes_nothing(folder: Path, person: Person, deployment: str) -> None:
    """Every page of the hub's host can open such a socket, and the browser adds the cookie."""
    person.open("/services/vgd/")  # logs in at the service
    path = f"/services/vgd/spaces/{person.name}/vgd/api/deployments/{deployment}/stream"
    url, cookie = person.hub.url.replace("http", "ws") + path, {"Cookie": person.cookies(path)}
    with connect(url, additional_headers=cookie, open_timeout=120) as socket:
        assert json.loads(socket.recv())["kind"] == "state"
        socket.send(json.dumps({"kind": "command", "command": "stop"}))
        refused = next(frame for frame in map(json.loads, socket) if frame["kind"] == "notice")
        assert refused["reason"] == "Forbidden"
    wait_until(lambda: noted(folder, who=person.name, what=f"stop {person.base}{path}", result=403))


__all__ = (
    "FLOW",
    "a_cookie_changes_nothing",
    "may_do_what_the_role_says",
    "noted",
    "spaces_are_apart",
)
