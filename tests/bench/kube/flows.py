"""Resources to try, and how a person sees what has become of them."""

from __future__ import annotations

import base64
import contextlib
from typing import Any

import httpx
from patience import PATIENCE_S
from waiting import wait_until

from kube.control_plane import ControlPlane

Json = dict[str, Any]

FLOWS = "visualgriddevflows"


def resource(name: str, **spec: Any) -> Json:
    head = {"apiVersion": "visualgriddev.io/v1", "kind": "VisualGridDevflow"}
    return {**head, "metadata": {"name": name}, "spec": spec}


def holder(kind: str, name: str, data: dict[str, str]) -> Json:
    """Return a ConfigMap or a Secret."""
    field = "data" if kind == "ConfigMap" else "stringData"
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, field: data}


def greeter(greeting: str) -> Json:
    """Return the spec of a flow that answers ``GET /hello`` with a greeting and a count."""
    rules = [
        {"t": "set", "p": "count", "pt": "flow", "to": "($flowContext('count') ?? 0) + 1"},
        {"t": "set", "p": "payload", "pt": "msg", "to": f"[{greeting}, $flowContext('count')]"},
    ]
    rules = [{**rule, "tot": "jsonata"} for rule in rules]
    return {
        "nodes": [
            {"type": "http in", "config": {"name": "ask", "url": "/hello", "method": "get"}},
            {"type": "change", "config": {"name": "greet", "rules": rules}},
            {"type": "http response", "config": {"name": "answer"}},
        ],
        "public": True,
        "connections": [{"from": "ask", "to": "greet"}, {"from": "greet", "to": "answer"}],
    }


def ask(address: str) -> Any:
    """Return what the greeter on a pod answers; None while it does not."""
    with contextlib.suppress(httpx.TransportError):
        url = f"http://{address}:1880/hello"
        answer = httpx.get(url, timeout=PATIENCE_S, verify=False, trust_env=False)
        return answer.json() if answer.is_success else None
    return None


def ready(plane: ControlPlane, name: str) -> Json:
    """Return the condition ``Ready`` with the status around it; empty while it is an old one."""
    flow = plane.get(FLOWS, name)
    status = flow.get("status", {})
    condition = next((c for c in status.get("conditions", ()) if c["type"] == "Ready"), {})
    is_current = condition.get("observedGeneration") == flow["metadata"]["generation"]
    return {**status, **condition} if is_current else {}


def status_when(plane: ControlPlane, name: str, reason: str, **fields: Any) -> Json:
    """Return the status of a flow when it has a reason and some fields."""
    expected = {"reason": reason, **fields}

    def look() -> Json | None:
        status = ready(plane, name)
        return status if all(status.get(key) == expected[key] for key in expected) else None

    try:
        return wait_until(look, f"{name} to be {expected}")
    except AssertionError as error:
        error.add_note(f"it is {ready(plane, name)}")
        raise


def events(plane: ControlPlane, name: str) -> list[tuple[str, str, str]]:
    """Return type, reason and message of the events about an object."""
    about = [e for e in plane.get("events")["items"] if e["involvedObject"]["name"] == name]
    return [(event["type"], event["reason"], event["message"]) for event in about]


def server(plane: ControlPlane, release: str = "vgd") -> httpx.Client:
    """Return a client of the release's REST API."""
    address = plane.get("services", f"{release}-server")["spec"]["clusterIP"]
    token = base64.b64decode(plane.get("secrets", f"{release}-server")["data"]["token"]).decode()
    return httpx.Client(
        base_url=f"http://{address}:1881/vgd/api/",
        headers={"Authorization": f"token {token}", "Connection": "close"},
        timeout=60,
        trust_env=False,
    )
