"""The chart beside a real JupyterHub that has the values for Zero to JupyterHub: spaces as pods."""

from __future__ import annotations

import contextlib
import json
import time
from collections.abc import Iterator
from pathlib import Path

import httpx
from figures import Row
from ports import free_port
from processes import Processes
from servers import start_hub
from waiting import wait_until

from kube.control_plane import NAMESPACE, ROOT, ControlPlane
from kube.flows import holder
from kube.scaling import installed
from vgd_kernel.features.hub.web_service.chart_values import hub_values

SERVICE_TOKEN, KEEPER_TOKEN = "token-of-the-service", "token-of-who-keeps-users"

TICKS = [
    {"id": "t", "type": "tab"},
    {"id": "tick", "type": "inject", "z": "t", "repeat": "1", "wires": [["log"]]},
    {"id": "log", "type": "debug", "z": "t"},
]


def space_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Spaces as pods.

    A user of a real JupyterHub deploys a flow, the service is replaced, and the user is deleted.
    The API server is real, and local processes stand in for pods.
    """
    port = free_port()
    values = ("hub.enabled=true", f"hub.apiUrl=http://127.0.0.1:{port}/hub/api")
    with (
        installed(*values, "hub.env.VGD_HUB_LOOK_EVERY_S=1") as kubelet,
        running_hub(kubelet.plane, port) as hub,
    ):
        plane = kubelet.plane
        plane.apply(holder("Secret", "hub", {"hub.services.vgd.apiToken": SERVICE_TOKEN}))
        token = hub.post("hub/api/users/ada@plant.org/tokens").raise_for_status().json()["token"]
        headers = {"Authorization": f"token {token}"}
        flow = "services/vgd/spaces/ada@plant.org/vgd/api/deployments/ticks"

        def is_running() -> bool:
            answer = hub.get(flow, headers=headers)
            return answer.is_success and answer.json()["state"] == "running"

        wait_until(lambda: hub.get("services/vgd/", headers=headers).is_success, "the service")
        began_s = time.monotonic()
        hub.put(flow, json={"flow": TICKS}, headers=headers).raise_for_status()
        wait_until(is_running, "her flow")
        yield Row("a new space: from request to running flow", "s", time.monotonic() - began_s)

        space = kubelet.named("space-ada-plant-org---")
        process, service = space.process, kubelet.pods["vgd-spaces-0"]
        plane.http.delete(plane.path("pods", service.name))
        wait_until(lambda: service.process is None, "the service's end")
        began_s = time.monotonic()
        wait_until(is_running, "her flow")
        assert space.process is process, "the space has not outlived the service"
        yield Row("the service is replaced: answers again", "s", time.monotonic() - began_s)

        hub.delete("hub/api/users/ada@plant.org").raise_for_status()
        began_s = time.monotonic()
        wait_until(lambda: space.process is None, "the space's end")
        assert plane.get("persistentvolumeclaims", f"home-{space.name}") is not None
        yield Row("its owner leaves: the pod is gone", "s", time.monotonic() - began_s)


@contextlib.contextmanager
def running_hub(plane: ControlPlane, port: int) -> Iterator[httpx.Client]:
    """Configure a hub as the chart of Zero to JupyterHub does with its values."""
    values = hub_values("vgd", NAMESPACE, ["ada@plant.org"])["hub"]
    service = values["services"]["vgd"]
    address = plane.get("services", "vgd-spaces")["spec"]["clusterIP"]
    url = service["url"].replace(f"vgd-spaces.{NAMESPACE}.svc", address)
    public, config = f"http://127.0.0.1:{free_port()}", values["config"]
    keeper = {"name": "keeper", "scopes": ["admin:users", "tokens"], "services": ["keeper"]}
    config["JupyterHub"] |= {
        "bind_url": public,
        "hub_bind_url": f"http://{plane.host}:{port}",
        "authenticator_class": "null",
        "services": [
            {**service, "name": "vgd", "url": url, "api_token": SERVICE_TOKEN},
            {"name": "keeper", "api_token": KEEPER_TOKEN},
        ],
        "load_roles": [keeper, *({"name": k, **role} for k, role in values["loadRoles"].items())],
    }
    config["ConfigurableHTTPProxy"] = {
        "command": [str(ROOT / "node_modules/.bin/configurable-http-proxy")],
        "api_url": f"http://127.0.0.1:{free_port()}",
    }
    folder = Path(plane.folder, "hub")
    folder.mkdir()
    (folder / "hub.json").write_text(json.dumps(config))
    processes, headers = Processes(folder), {"Authorization": f"token {KEEPER_TOKEN}"}
    try:
        with httpx.Client(base_url=public, headers=headers, timeout=120, trust_env=False) as hub:
            start_hub(processes, "hub.json", lambda: hub.get("hub/health").is_success)
            yield hub
    finally:
        processes.end()
