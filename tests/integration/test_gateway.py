"""Nodes compute on a Dask cluster of the person's own, which a real dask-gateway gives them."""

import asyncio
import os
import re
import sys
from pathlib import Path

import dask.config
import httpx
import pytest
from hub_driver import EXAMPLE, ROOT, Hub, Person
from ports import free_port
from waiting import wait_until

from vgd_kernel.app import make_services
from vgd_kernel.engine import RunOptions
from vgd_kernel.model import installed
from vgd_kernel.services.cluster.config import ClusterSettings
from vgd_kernel.settings import Settings
from vgd_kernel.testing import run_node

pytestmark = [pytest.mark.integration, pytest.mark.timeout(600)]

BIN = Path(sys.executable).parent

CONFIG = f"""
c.DaskGateway.address = "127.0.0.1:{{own}}"
c.DaskGateway.backend_class = "dask_gateway_server.backends.local.UnsafeLocalBackend"
c.DaskGateway.authenticator_class = "dask_gateway_server.auth.SimpleAuthenticator"
c.SimpleAuthenticator.password = "tulip"
c.LocalClusterConfig.scheduler_cmd = ["{BIN}/dask", "scheduler"]  # its defaults are long gone
c.LocalClusterConfig.worker_cmd = ["{BIN}/dask", "worker"]
c.Proxy.address = "127.0.0.1:{{public}}"
"""


def known_as(name):
    """Be somebody for the gateway, by Dask's own configuration."""
    who = {"username": name, "password": "tulip"}
    return dask.config.set({"gateway.auth.type": "basic", "gateway.auth.kwargs": who})


@pytest.mark.long  # the test below has a gateway too
@pytest.mark.asyncio
async def test_a_node_computes_on_the_persons_own_cluster(processes, tmp_path):
    own, public = free_port(), free_port()
    (tmp_path / "gateway.py").write_text(CONFIG.format(own=own, public=public))
    processes.start(f"{BIN}/dask-gateway-server", "-f", str(tmp_path / "gateway.py"))
    address = f"http://127.0.0.1:{public}"

    def clusters(name):
        answer = httpx.get(f"{address}/api/v1/clusters/", auth=(name, "tulip"))
        return [*answer.raise_for_status().json()]

    def answers():
        try:
            return clusters("ada") == []
        except httpx.HTTPError:
            return False

    settings = Settings(cluster=ClusterSettings(tasks=f"gateway+{address}"))
    code = "import os\nmsg['payload'] = os.getpid()\nreturn msg"
    node = installed().get("python").parse({"id": "node", "code": code, "run_in": "dask"})
    await asyncio.to_thread(wait_until, answers)
    with known_as("ada"):
        options = RunOptions(services=make_services(settings))
        outcome = await run_node(node, [{"payload": 0}], options=options, timeout_s=120)
        assert outcome.errors == []
        assert outcome.outputs[0][0]["payload"] != os.getpid()
    assert len(clusters("ada")) == 1
    assert clusters("ben") == []


FLOW = [
    {"id": "tab", "type": "tab"},
    {"id": "in", "type": "inject", "z": "tab", "once": True, "onceDelay": 0, "wires": [["who"]]},
    {"id": "who", "type": "python", "z": "tab", "run_in": "dask", "wires": [["out"]],
     "code": "import os\nmsg['payload'] = os.environ['DASK_GATEWAY_CLUSTER_NAME']\nreturn msg"},
    {"id": "out", "type": "debug", "z": "tab", "wires": []},
]  # fmt: skip


@pytest.mark.defaults("hub")
def test_the_spaces_of_a_hub_compute_on_clusters_of_their_owners(processes, tmp_path):
    """A configuration of release 0.1.0, with what it says of dask-gateway taken in."""
    public, own = free_port(), free_port()
    text = re.sub(r"# (gateway=|command = |c\.JupyterHub\.services\.)", r"\1", EXAMPLE.read_text())
    text = text.replace("environment={", 'environment={"VGD_WORKERS": "1",')
    text = text.replace("8815", str(public)).replace('["dask-', f'["{BIN}/dask-')
    (tmp_path / "with_gateway.py").write_text(text)
    gateway = (ROOT / "notebooks/5_administration/hub/dask_gateway_config.py").read_text()
    gateway = gateway.replace("8815", str(public)).replace("8816", str(own))
    (tmp_path / "dask_gateway_config.py").write_text(gateway)
    hub = Hub(tmp_path, processes, tmp_path / "with_gateway.py")
    ada, ben, eve = (Person(hub, name) for name in ("ada", "ben", "eve"))

    def clusters(person):
        headers = {"Authorization": f"jupyterhub {person.token}"}
        return httpx.get(f"http://127.0.0.1:{public}/api/v1/clusters/", headers=headers)

    def tokens():
        notes = [token["note"] for token in ada.ask_hub("GET", "users/ada/tokens")["api_tokens"]]
        return sum("VisualGridDev" in note for note in notes)

    with ada.space() as space, ada.space("@plant") as of_group:
        space.deploy("who", FLOW)
        (message,) = space.messages("who", wait_s=120)["messages"]
        of_group.deploy("who", FLOW)
        wait_until(lambda: "group spaces do not" in str(of_group.logs("who")))
    (cluster,) = clusters(ada).json()
    assert message["value"] == cluster
    assert clusters(ben).json() == {}
    assert clusters(eve).status_code == 401  # a viewer runs nothing
    assert tokens() == 1
    for person in (ada, ben, eve):
        person.close()
