"""Every port of a server and its workers is in the manual, and Dask's refuse other accounts."""

import asyncio
import json
import os
import re
import subprocess
import sys
from pathlib import Path
from urllib.parse import urlsplit

import psutil
import pytest
from distributed import Client
from patience import PATIENCE_S
from servers import run_platform
from waiting import until

pytestmark = [
    pytest.mark.integration,
    pytest.mark.asyncio,
    pytest.mark.skipif(os.name != "posix" or os.geteuid() != 0, reason="os.geteuid() is not 0"),
]

MANUAL = Path(__file__).parents[2] / "notebooks/reference/administration.md"
STRANGER, COLLEAGUE = 54321, 54322
WEBHOOK = [
    {"id": "tab", "type": "tab"},
    {"id": "in", "type": "http in", "z": "tab", "url": "/a", "method": "get", "wires": [["out"]]},
    {"id": "out", "type": "http response", "z": "tab", "wires": []},
]

VISIT = """
import contextlib, encodings.idna, json, os, socket, sys
user_id, requests = json.loads(sys.argv[1])
os.setuid(user_id)
for port, request in requests:
    with socket.create_connection(("127.0.0.1", port)) as connection:
        with contextlib.suppress(ConnectionError):
            connection.sendall(request.encode())
            if connection.recv(1):
                print(port)
"""

GREET = """
import encodings.idna, os, socket, sys
os.setuid(int(sys.argv[1]))
listener, connections = socket.create_server(("127.0.0.1", int(sys.argv[2]))), []
while True:
    connections.append(listener.accept()[0])
    connections[-1].send(b".")
"""


async def answering(user_id, *, dask=(), http=()):
    """Return the ports that send anything to a process of an account; Dask's speak first."""
    get = "GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n"
    requests = [(port, "") for port in dask] + [(port, get) for port in http]
    command = sys.executable, "-c", VISIT, json.dumps([user_id, requests])
    output = await asyncio.to_thread(subprocess.check_output, command, timeout=PATIENCE_S)
    return set(map(int, output.split()))


def listening_ports():
    processes = psutil.Process(), *psutil.Process().children(recursive=True)
    sockets = (each for process in processes for each in process.net_connections())
    return {each.laddr.port for each in sockets if not each.raddr}


async def dask_ports(service, *, workers):
    """Return the ports of Dask's protocol and of its HTTP pages, once the workers have joined."""
    service.ensure_cluster()
    await until(lambda: service.cluster.scheduler)
    identity = service.cluster._embedded.identity
    await until(lambda: len(identity()["workers"]) == workers)
    servers = {identity()["address"]: identity(), **identity()["workers"]}
    pages = {server["services"]["dashboard"] for server in servers.values()}
    return {urlsplit(address).port for address in servers}, pages


async def test_every_listening_port_is_in_the_manual_and_dask_s_refuse_other_accounts(
    tmp_path, port
):
    unrelated = listening_ports()
    async with run_platform(tmp_path, network={"http_port": port}) as platform:
        service = platform.deployments
        await service.put("hook", WEBHOOK)
        await until(lambda: service.describe("hook")["state"] == "running")
        dask, pages = await dask_ports(service, workers=2)
        await until(lambda: len(service.controller.machine.workers) == 2)

        scheduler = urlsplit(service.cluster.scheduler).port
        of_workers = dask - {scheduler}
        for card in service.controller.machine.workers.values():
            of_workers |= {card.port, card.pulse_port, urlsplit(card.wires_address).port}
        rows = {
            "`VGD_HTTP_PORT`": {port},
            "`VGD_SCHEDULER_PORT`": {scheduler},
            "Four from `VGD_WORKER_PORT`": of_workers,
            "A free loopback port for the scheduler and for each worker": pages,
            "A free loopback port for each replica with HTTP routes": {
                (await service.ask("hook", "run.http", {}))["port"]
            },
        }
        assert listening_ports() - unrelated == set().union(*rows.values())
        for row in rows:
            assert re.search(rf"^\| {row}", MANUAL.read_text("utf-8"), re.MULTILINE), row

        assert await answering(STRANGER, dask=dask, http=[*pages, port]) == {port}
        assert await answering(os.getuid(), dask=dask, http=pages) == dask | pages


async def test_a_worker_that_joins_admits_the_server_s_accounts_and_no_stranger_s_scheduler(
    tmp_path, processes, port
):
    cluster = {"workers": 1, "scheduler_port": port, "cluster_accounts": f"nobody, {COLLEAGUE}"}
    processes.worker(port, "extra")
    async with run_platform(tmp_path, cluster=cluster) as platform:
        dask, pages = await dask_ports(platform.deployments, workers=2)
        assert await answering(COLLEAGUE, dask=dask, http=pages) == dask | pages
        assert await answering(STRANGER, dask=dask, http=pages) == set()
    processes.start(sys.executable, "-c", GREET, str(STRANGER + 2), str(port))
    await until(lambda: f"user ID {STRANGER + 2}" in (tmp_path / "process-0.log").read_text())


async def test_the_pages_of_a_cluster_with_certificates_refuse_other_accounts(secured):
    async with secured(workers=1) as server:
        _, pages = await dask_ports(server.service, workers=1)
        assert await answering(STRANGER, http=pages) == set()
        assert await answering(os.getuid(), http=pages) == pages


async def test_a_worker_of_an_existing_cluster_stays_open(processes, port):
    processes.scheduler(port)
    processes.worker(port, "extra")
    async with Client(f"tcp://127.0.0.1:{port}", asynchronous=True, set_as_default=False) as client:
        await client.wait_for_workers(1)
        ports = {urlsplit(address).port for address in await client.nthreads()}
        assert await answering(STRANGER, dask=ports) == ports


async def test_the_cluster_uses_certificates_where_it_cannot_check_accounts(tmp_path, monkeypatch):
    monkeypatch.setattr("vgd_kernel.features.deployments.server.can_check_accounts", lambda: False)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "home"))  # it creates an authority there
    async with run_platform(tmp_path, cluster={"workers": 1}) as platform:
        service = platform.deployments
        await service.put("tab", WEBHOOK[:1])
        await until(lambda: service.describe("tab")["state"] == "running")
        assert service.cluster.scheduler.startswith("tls://")
