"""New machines join by a token, over real sockets."""

import asyncio
import base64
import contextlib
import shutil
import time

import pytest
from ports import closed_port

from vgd_kernel.features.deployments.enrollment import SCHEDULER, EnrollmentEndpoint, join
from vgd_kernel.model.errors import PeerError, PlatformError
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.security.tls_contexts import peer_of

pytestmark = pytest.mark.integration


@pytest.fixture
def authority(tmp_path):
    return Authority.create(tmp_path / "authority")


@contextlib.asynccontextmanager
async def opened(authority, tmp_path, scheduler="tls://10.0.0.1:8786"):
    server = authority.issue("hub", "server", tmp_path / "hub")
    async with EnrollmentEndpoint(authority, server, lambda: scheduler).open(
        "127.0.0.1", 0
    ) as port:
        yield f"127.0.0.1:{port}", server


@pytest.mark.asyncio
async def test_a_machine_joins_once_by_a_token_and_is_believed(authority, tmp_path):
    async with opened(authority, tmp_path) as (address, server):
        invitation = f"{authority.invite('edge-1', 'worker')}@{address}"
        made = await join(invitation, tmp_path / "edge-1")
        assert made.peer.uri == "spiffe://vgd/worker/edge-1"
        assert (made.folder / SCHEDULER).read_text() == "tls://10.0.0.1:8786"
        assert server.check(made.certificate) == made.peer
        again = await join(invitation, tmp_path / "edge-1")
        assert again.peer == made.peer, "the same command line starts it again"
        with pytest.raises(PeerError, match="unknown, already used or expired"):
            await join(invitation, tmp_path / "thief")


@pytest.mark.asyncio
async def test_nobody_in_between_learns_the_secret_of_a_token(authority, tmp_path):
    token = authority.invite("edge-1", "worker")
    between = Authority.create(tmp_path / "between")
    async with opened(between, tmp_path) as (address, _):
        with pytest.raises(PeerError, match="not the server that issued the token"):
            await join(f"{token}@{address}", tmp_path / "edge-1")
    assert not (tmp_path / "edge-1").exists()


@pytest.mark.asyncio
async def test_a_worker_that_poses_as_the_server_learns_it_neither(authority, tmp_path):
    thief = authority.issue("edge-9", "worker", tmp_path / "edge-9")
    async with EnrollmentEndpoint(authority, thief, lambda: "tls://x:1").open(
        "127.0.0.1", 0
    ) as port:
        with pytest.raises(PeerError, match="is the worker edge-9, not a server"):
            await join(f"{authority.invite('a', 'worker')}@127.0.0.1:{port}", tmp_path / "a")


@pytest.mark.asyncio
async def test_a_token_is_not_used_up_while_the_cluster_is_being_started(authority, tmp_path):
    token = authority.invite("edge-1", "worker")
    async with opened(authority, tmp_path, scheduler="") as (address, _):
        with pytest.raises(PeerError, match="is starting; try again"):
            await join(f"{token}@{address}", tmp_path / "edge-1", retry_for_s=0)
    async with opened(authority, tmp_path) as (address, _):
        await join(f"{token}@{address}", tmp_path / "edge-1")


@pytest.mark.asyncio
async def test_wrong_invitations_are_refused_with_advice(authority, tmp_path):
    token = authority.invite("edge-1", "worker")
    for invitation in ("nonsense", "a@b:c", "@:"):
        with pytest.raises(PeerError, match="Use TOKEN@HOST:PORT"):
            await join(invitation, tmp_path / "x")
    with pytest.raises(PeerError, match="VGD_LISTEN"):
        await join(f"{token}@127.0.0.1:{closed_port()}", tmp_path / "x", retry_for_s=0)
    hub = authority.issue("hub", "server", tmp_path / "hub")
    with pytest.raises(PlatformError, match="already contains the identity of the server hub"):
        await join(f"{token}@127.0.0.1:{closed_port()}", hub.folder)


@pytest.mark.asyncio
async def test_who_joins_is_given_the_newest_certificate_of_the_server(authority, tmp_path):
    async with opened(authority, tmp_path) as (address, server):
        server.take(certificate=authority.renew(server.request(), server.peer))
        made = await join(f"{authority.invite('a', 'client')}@{address}", tmp_path / "a")
        host, port = address.split(":")
        _, writer = await asyncio.open_connection(host, port, ssl=made.client_context("server"))
        assert peer_of(writer.get_extra_info("ssl_object")).serial == server.peer.serial
        writer.close()
        await writer.wait_closed()
        assert len(base64.urlsafe_b64decode(authority.invite("b", "client"))) == 48


@pytest.mark.asyncio
async def test_a_shared_token_admits_exactly_its_limit_across_restarts(authority, tmp_path):
    token, outcomes = authority.invite("meter", "worker", uses=7), []
    for batch in (range(3), range(3, 12)):
        async with (
            opened(Authority(tmp_path / "authority"), tmp_path / "a") as (one, _),
            opened(Authority(tmp_path / "authority"), tmp_path / "b") as (other, _),
        ):
            joins = (join(f"{token}@{(one, other)[n % 2]}", tmp_path / str(n)) for n in batch)
            outcomes += await asyncio.gather(*joins, return_exceptions=True)
    assert len({each.name for each in outcomes if not isinstance(each, Exception)}) == 7
    assert sum("its limit of 7" in str(each) for each in outcomes) == 5


@pytest.mark.asyncio
async def test_a_shared_token_takes_over_no_name(authority, tmp_path):
    token = authority.invite("meter", "worker", uses=2)
    authority.invite("meter-invited", "worker")
    authority.issue("meter-revoked", "worker", tmp_path / "revoked")
    authority.revoke("meter-revoked")
    authority.known_names = lambda: ["meter-shelved"]
    async with opened(authority, tmp_path) as (address, _):
        invitation = f"{token}@{address}"
        assert (await join(invitation, tmp_path / "a", name="meter-a")).name == "meter-a"
        for name in ("a", "A", "invited", "revoked", "shelved"):
            with pytest.raises(PeerError, match="belongs to another machine"):
                await join(invitation, tmp_path / "b", name=f"meter-{name}")
        with pytest.raises(PeerError, match="only names that start with meter-"):
            await join(invitation, tmp_path / "b", name="local-9")
        assert not (tmp_path / "b").exists()
        await join(invitation, tmp_path / "b")  # the refusals have used nothing


@pytest.mark.asyncio
async def test_a_shared_token_expires_and_can_be_revoked(authority, tmp_path):
    revoked = authority.invite("a", "worker", uses=5)
    authority.revoke_invitation(authority.invitations()[0].id)
    past = Authority(tmp_path / "authority", clock=lambda: time.time() - 7200)
    async with opened(authority, tmp_path) as (address, _):
        for token in (revoked, past.invite("b", "worker", uses=5)):
            with pytest.raises(PeerError, match="expired, or was revoked"):
                await join(f"{token}@{address}", tmp_path / "x")


@pytest.mark.asyncio
@pytest.mark.parametrize("uses", [None, 1])
async def test_a_retry_after_a_lost_answer_is_no_second_use(authority, tmp_path, monkeypatch, uses):
    answer, losses = EnrollmentEndpoint._answer, [True, False, True, False]

    async def lossy(self, request, writer):
        result = await answer(self, request, writer)
        if losses.pop(0):
            writer.transport.abort()
        return result

    monkeypatch.setattr(EnrollmentEndpoint, "_answer", lossy)
    async with opened(authority, tmp_path) as (address, _):
        invitation = f"{authority.invite('meter', 'worker', uses=uses)}@{address}"
        with pytest.raises(PeerError, match="closed the connection"):
            await join(invitation, tmp_path / "a", retry_for_s=0)
        with pytest.raises(PeerError, match="Create a new one"):  # a copy has another key
            await join(invitation, shutil.copytree(tmp_path / "a", tmp_path / "copy"))
        joined = await join(invitation, tmp_path / "a")
    assert {entry.name for entry in authority.issued()} == {"hub", joined.name}
    authority.revoke(joined.name)
    with pytest.raises(PeerError, match="was revoked"):
        authority.redeem(base64.urlsafe_b64decode(invitation[:64])[:16], joined.request())
