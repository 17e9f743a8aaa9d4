"""The mesh where ``kinship`` is not installed."""

import sys

import pytest
from mesh.members import meshes, names
from waiting import until

from vgd_kernel.features.deployments.mesh.startup import open_mesh
from vgd_kernel.services.cluster.mesh_config import MeshSettings

pytestmark = pytest.mark.integration


@pytest.mark.asyncio
async def test_members_join_by_address_relay_and_notice_a_death(tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "kinship", None)
    async with meshes(tmp_path) as make:
        for name in "abc":
            bootstrap = [mesh.greeting.address for mesh in make.running[:1]]
            settings = MeshSettings(mesh="on", mdns=False, mesh_port=0, bootstrap=bootstrap)
            make.running.append(await open_mesh(settings, make.identity(name), "127.0.0.1"))
        a, b, c = make.running
        assert a.greeting.gossip_port == 0
        await make.acquainted()
        assert (await until(lambda: b.paths.choose_relay(c.id))).name == "a"
        await make.end(c)
        await until(lambda: (names(a), names(b)) == (["b"], ["a"]))
