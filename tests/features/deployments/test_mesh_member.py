"""Workers and the leading server as members of the mesh."""

import contextlib
import socket

import pytest
from cryptography.hazmat.primitives.hashes import SHA256
from mesh.members import meshes
from ports import closed_port, free_port
from waiting import until

from vgd_kernel.features.deployments.control.cluster import MeshDirectory, lead_mesh
from vgd_kernel.features.deployments.mesh.mdns import find_join_ports
from vgd_kernel.features.deployments.mesh.startup import open_mesh
from vgd_kernel.features.deployments.worker.mesh_member import ClusterRecord, WorkerMesh
from vgd_kernel.model.errors import PeerError, PlatformError
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.cluster.mesh_config import MeshSettings

pytestmark = [pytest.mark.asyncio, pytest.mark.integration]

HERE = "127.0.0.1"
SETTINGS = MeshSettings(mesh="on", mesh_port=0, mesh_pace="wan")
CARD = WorkerCard("edge", HERE, closed_port(), closed_port(), "token", secure=True)


async def test_a_worker_without_an_address_follows_whichever_server_leads(tmp_path):
    async with meshes(tmp_path) as make:
        schedulers, cards = [], []
        worker = WorkerMesh(SETTINGS, make.identity("edge"), None, schedulers.append)
        await worker.start(CARD)
        try:
            for name in ("first", "second"):
                identity, scheduler = make.identity(name, "server"), f"tls://{name}:1"
                async with lead_mesh(SETTINGS, identity, HERE, 4711, scheduler, cards.extend):
                    await until(lambda at=scheduler: at in schedulers and cards)
                    assert cards[-1] == CARD
                    if name == "first":
                        fingerprint = identity.authority.fingerprint(SHA256())
                        assert await find_join_ports(fingerprint, HERE, limit_s=60) == [
                            f"{HERE}:4711"
                        ]
                cards.clear()
            other = await make("other", via=worker.mesh, mesh_pace="wan")
            await until(lambda: worker.mesh.id in other.roster.rumors and other.members())
            with pytest.raises(PeerError, match="does not have the required role server"):
                await other.request("edge", "card")
        finally:
            await worker.close()


async def test_the_servers_of_two_folders_share_an_identity_but_no_worker(tmp_path):
    settings = SETTINGS.model_copy(update={"mdns": False})
    async with meshes(tmp_path) as make, contextlib.AsyncExitStack() as stack:
        hub, edge, cards, schedulers = make.identity("hub", "server"), make.identity("edge"), {}, []
        own, other = [
            await stack.enter_async_context(
                lead_mesh(
                    settings, hub, HERE, 0, f"tls://{id}:1", cards.setdefault(id, []).extend, id
                )
            )
            for id in ("own", "other")
        ]
        worker = WorkerMesh(settings, edge, None, schedulers.append, "tls://by-name:1")
        await worker.start(CARD)
        stack.push_async_callback(worker.close)
        with pytest.raises(PeerError, match="no server has confirmed yet"):
            await worker.mesh.paths.connect_address(other.greeting.address)
        worker.join_cluster("own")
        with pytest.raises(PeerError, match="another cluster"):
            await other.paths.connect_address(worker.mesh.greeting.address)
        await worker.mesh.paths.connect_address(own.greeting.address)
        await until(lambda: schedulers and cards["own"])
        assert (schedulers, cards["other"], other.roster.members) == (["tls://own:1"], [], {})

        newcomer = await make("newcomer", via=worker.mesh, mesh_pace="wan")
        await until(lambda: newcomer.greeting.cluster == "own")
    for scheduler in ("", "tls://by-name:1", "tls://own:1"):
        assert ClusterRecord(edge.folder, scheduler).cluster == "own"
    assert ClusterRecord(edge.folder, "tls://other:1").cluster not in ("", "own")


async def test_a_card_with_another_name_than_the_certificate_is_not_taken(tmp_path):
    async with meshes(tmp_path) as make:
        hub = await make("hub", role="server", mesh_pace="wan")
        directory = MeshDirectory(hub)
        for name in ("edge", "liar"):
            worker = await make(name, via=hub, mesh_pace="wan")

            async def show(*_):
                return CARD.to_json()

            worker.handle("card", show)
        await make.acquainted()
        for member in hub.members():
            await directory._fetch((member.name, ""), member)
        assert list(directory._cards) == [("edge", "")]


async def test_a_mesh_of_another_name_is_left_alone(tmp_path):
    async with meshes(tmp_path) as make:
        a, b = await make("a", mesh_name="staging"), await make("b")
        with pytest.raises(PeerError, match="Use the same VGD_MESH_NAME"):
            await b.paths.connect_address(a.greeting.address)
        assert a.roster.members == b.roster.members == {}


@pytest.mark.parametrize("below", [0, 1])
async def test_a_port_that_is_taken_is_named_with_its_setting(tmp_path, below):
    async with meshes(tmp_path) as make:
        port = free_port(2) + 1
        with socket.create_server((HERE, port)):
            settings = MeshSettings(mesh="on", mdns=False, mesh_port=port - below)
            with pytest.raises(
                PlatformError, match=r"two consecutive free ports\. Change VGD_MESH_PORT"
            ):
                await open_mesh(settings, make.identity("a"), HERE)
