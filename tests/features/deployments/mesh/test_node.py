"""Members find each other, ask each other, and believe certificates only."""

import asyncio

import pytest
from mesh.members import Cable, lay, meshes, names
from ports import free_port
from waiting import until

from vgd_kernel.features.deployments.mesh import discovery, node, paths
from vgd_kernel.features.deployments.mesh.connection import MAX_BYTES
from vgd_kernel.features.deployments.mesh.discovery import MEMBERS_FILE
from vgd_kernel.features.deployments.mesh.kinship_gossip import KinshipGossip
from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.security.authority import Authority

pytestmark = [pytest.mark.integration, pytest.mark.asyncio]


async def echo(sender, body):
    return [sender.name, body]


async def test_one_bootstrap_address_makes_all_known_and_a_crash_is_noticed(tmp_path):
    async with meshes(tmp_path) as make:
        a = await make("a")
        b, c = await make("b", via=a), await make("c", via=a)
        changes = []
        b.subscribe(lambda: changes.append(names(b)))
        await until(lambda: changes[-1:] == [["a", "c"]])
        await until(lambda: c.id in b.roster.rumors)
        await make.end(c)
        await until(lambda: changes[-1] == ["a"])
        with pytest.raises(PeerError, match="c is not a reachable member"):
            await b.request("c", "echo")


async def test_members_find_each_other_by_mdns_alone(tmp_path):
    async with meshes(tmp_path) as make:
        a, b = await make("a", mdns=True), await make("b", mdns=True)
        await until(lambda: (names(a), names(b)) == (["b"], ["a"]))


async def test_a_member_that_starts_anew_finds_those_that_it_has_noted(tmp_path):
    async with meshes(tmp_path) as make:
        a = await make("a")
        b = await make("b", via=a)
        await until((b.identity.folder / MEMBERS_FILE).exists)
        await make.end(b)
        b = await make("b", identity=b.identity)
        await until(lambda: names(b) == ["a"])


async def test_a_request_carries_the_name_of_the_certificate_and_errors_come_back(tmp_path):
    async with meshes(tmp_path) as make:
        a = await make("a", mesh_pace="wan")
        b = await make("b", via=a, mesh_pace="wan")
        a.handle("echo", echo)
        a.handle("secret", echo, roles=("server",))
        a.handle("never", lambda *_: asyncio.Event().wait())
        await until(lambda: a.id in b.roster.rumors and names(b))
        assert await b.request("a", "echo", {"x": b"\0"}) == ["b", {"x": b"\0"}]
        for topic, body, reason in (
            ("secret", None, "the worker b does not have the required role server"),
            ("other", None, "does not support that topic"),
            ("echo", bytes(MAX_BYTES), "limit of 16,777,216"),
            ("echo", object(), "cannot send this"),
        ):
            with pytest.raises(PeerError, match=reason):
                await b.request("a", topic, body)
        with pytest.raises(PeerError, match=r"did not respond to never within 0\.05 s"):
            await b.request("a", "never", timeout_s=0.05)


async def test_requests_go_through_a_third_member_until_the_direct_path_is_back(
    tmp_path, monkeypatch
):
    for module in (node, paths, discovery):
        monkeypatch.setattr(module, "DIAL_LIMIT_S", 3.0)  # a cut cable is known by it alone
    async with meshes(tmp_path) as make:
        c = await make("c", mesh_pace="wan")
        a, b = await make("a", via=c, mesh_pace="wan"), await make("b", via=c, mesh_pace="wan")
        b.handle("echo", echo)
        await until(lambda: b.id in a.roster.rumors and names(a) == ["b", "c"])
        async with Cable(b.greeting.address) as cable:
            cable.cut()
            lay(cable, a, b)
            await until(lambda: a.roster.members[b.id].via == "c")
            assert await a.request("b", "echo", 1, timeout_s=60) == ["a", 1]
            cable.mend()
            await until(lambda: a.roster.members[b.id].via == "")


async def test_a_certificate_of_another_authority_is_not_let_in(tmp_path):
    async with meshes(tmp_path) as make:
        a = await make("a")
        foreign = Authority.create(tmp_path / "other").issue("b", "worker", tmp_path / "foreign")
        b = await make("b", identity=foreign)
        with pytest.raises(PeerError, match="another authority"):
            await b.paths.connect_address(a.greeting.address)
        assert a.roster.members == b.roster.members == {}


async def test_a_member_with_an_old_version_is_named_and_gets_no_key(tmp_path):
    async with meshes(tmp_path) as make:
        a = await make("a")
        old = await make("old", says={"protocol": 1, "version": "0.1.0"})
        await old.paths.connect_address(a.greeting.address)
        assert (
            "runs VisualGridDev 0.1.0, which is too much older" in a.roster.members[old.id].problem
        )
        assert "Upgrade this machine" in old.roster.members[a.id].problem
        assert names(a) == names(old) == []
        assert old.roster.members[a.id].greeting.key is None


async def test_a_gossip_that_claims_to_be_another_gets_neither_name_nor_requests(tmp_path):
    async with meshes(tmp_path) as make:
        a = await make("a")
        b = await make("b", via=a, mesh_port=free_port(2))  # one of them is used again
        await make.acquainted()
        await make.end(b, leave=True)
        wrong = await make("wrong", via=a)
        asked = []
        wrong.handle("echo", lambda *request: asked.append(request))
        await until(lambda: "wrong" in names(a))
        claim = KinshipGossip()
        tags = {"address": wrong.greeting.address, "life": "other"}
        bind = f"127.0.0.1:{b.greeting.gossip_port}"
        await claim.start(b.id, bind, "127.0.0.1", a.greeting.key.secret, tags)
        try:
            while not await claim.join(f"127.0.0.1:{a.greeting.gossip_port}"):
                pass
            await until(lambda: b.id in a.scout.strangers)
            assert "the certificate there belongs to wrong" in a.scout.strangers[b.id]
            await until(lambda: names(a) == ["wrong"])
            with pytest.raises(PeerError):
                await a.request(a.roster.members[b.id], "echo")
            assert asked == []
        finally:
            await claim.close(leave=False)


async def test_a_revoked_member_is_dropped_and_the_gossip_gets_a_key_without_it(tmp_path):
    async with meshes(tmp_path) as make:
        hub = await make("hub", role="server")
        a, b = await make("a", via=hub), await make("b", via=hub)
        await make.acquainted()
        make.authority.revoke("b")
        for mesh in (hub, a):
            mesh.identity.take(revoked=make.authority.revoked)
        await until(lambda: a.greeting.key.generation == 1 and names(a) == ["hub"])
        assert b.greeting.key.generation == 0
        with pytest.raises(PeerError):
            await b.request(b.roster.members[a.id], "reach", hub.id)


async def test_of_two_servers_that_say_they_lead_the_later_one_is_followed(tmp_path):
    async with meshes(tmp_path) as make:
        first = await make("first", role="server", says={"leads_since": 1.0})
        worker = await make("worker", via=first)
        await make("boaster", via=first, says={"leads_since": 9.0})
        second = await make("second", role="server", via=first, says={"leads_since": 2.0})
        await until(lambda: len(names(worker)) == 3 and worker.leader().name == "second")
        second.announce(leads_since=0.0)
        await until(lambda: worker.leader() and worker.leader().name == "first")
