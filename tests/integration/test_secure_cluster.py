"""A cluster over more than one machine: real processes, all connections TLS."""

import asyncio
import sys

import pytest
from patience import PATIENCE_S
from waiting import until

from vgd_kernel.services.security.authority import Authority
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.usefixtures("no_leak")]


async def test_a_machine_joins_hosts_a_flow_is_revoked_and_joins_again(
    tmp_path, ticks, processes, port, secured
):
    async with secured(listen="0.0.0.0", join_port=port, workers=1) as server:
        service, authority = server.service, server.authority

        async def join(folder):
            invitation = f"{authority.invite('edge-1', 'worker')}@{authority.address}"
            process = processes.vgd(
                "worker", "--join", invitation, "--identity", str(folder), "--label", "site=edge"
            )
            await until(lambda: "edge-1" in server.names())
            return process

        # 1. the own worker has an identity of its own, and so has the one that joins
        await until(lambda: server.names() == ["local-1"] and bool(authority.address))
        process = await join(tmp_path / "edge")
        await service.put("plant", ticks, placement=Placement(labels={"site": "edge"}))
        await until(lambda: service.describe("plant")["state"] == "running")

        # 2. revoked, it ends and says why; the deployment waits
        authority.revoke("edge-1")
        assert await asyncio.to_thread(process.wait, PATIENCE_S) == 2
        log = (tmp_path / "process-0.log").read_text()
        assert "vgd: The certificate of the worker edge-1 was revoked" in log
        await until(lambda: server.names() == ["local-1"])
        assert service.describe("plant")["state"] == "waiting"
        lines = [record.body["text"] for record in service.journal("plant").read("log")]
        assert any("worker edge-1 was lost: its certificate was revoked" in it for it in lines)

        # 3. with a new token it is believed again, and the flow goes on
        await join(tmp_path / "edge-again")
        await until(lambda: service.describe("plant")["state"] == "running")


@pytest.mark.exhaustive
async def test_a_plain_scheduler_with_our_certificates_is_joined_and_others_are_not(
    tmp_path, processes, port
):
    authority = Authority.create(tmp_path / "authority")
    server = authority.issue("hub", "server", tmp_path / "hub")
    worker = authority.issue("edge-1", "worker", tmp_path / "edge-1")
    stranger = Authority.create(tmp_path / "other").issue("edge-2", "worker", tmp_path / "edge-2")
    address = f"tls://127.0.0.1:{port}"
    processes.start(
        sys.executable, "-m", "dask", "scheduler", "--protocol", "tls", "--host", "127.0.0.1",
        "--port", str(port), "--no-dashboard", "--dashboard-address", "127.0.0.1:0",
        "--tls-ca-file", str(server.folder / "authority.pem"),
        "--tls-cert", str(server.folder / "certificate.pem"),
        "--tls-key", str(server.folder / "key.pem"),
    )  # fmt: skip
    for identity in (worker, stranger):
        processes.vgd("worker", "--scheduler", address, "--identity", str(identity.folder))

    def log(number):
        return (tmp_path / f"process-{number}.log").read_text()

    joined, refused = f"Joined the scheduler {address}", "its certificate is from another authority"
    await until(lambda: joined in log(1))
    await until(lambda: refused in log(2))
    assert joined not in log(2)
