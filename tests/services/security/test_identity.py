"""Identities: keys, certificates, and who is let in by the contexts made of them."""

import asyncio
import contextlib
import ssl
import time

import pytest
import zmq

from vgd_kernel.model.errors import PeerError, PlatformError
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.security.certificates import curve_key_of, to_pem
from vgd_kernel.services.security.identity import Identity
from vgd_kernel.services.security.tls_contexts import peer_of

DAY_S = 24 * 3600.0


@pytest.fixture
def authority(tmp_path):
    return Authority.create(tmp_path / "authority")


async def exchange(server: Identity, client: Identity, roles, wanted=("server",)):
    """Connect two identities; return whom the server saw and what the client read."""
    seen = asyncio.get_running_loop().create_future()

    async def accept(reader, writer):
        seen.set_result(server.watch(writer)[0])
        writer.write(b"hello")
        await reader.read()
        writer.close()

    context = server.server_context(*roles)
    async with await asyncio.start_server(accept, "127.0.0.1", 0, ssl=context) as listener:
        port = listener.sockets[0].getsockname()[1]
        reader, writer = await asyncio.open_connection(
            "127.0.0.1", port, ssl=client.client_context(*wanted)
        )
        try:
            return await reader.read(5), peer_of(writer.get_extra_info("ssl_object")), seen
        finally:
            writer.close()
            with contextlib.suppress(OSError):
                await writer.wait_closed()


@pytest.mark.asyncio
async def test_both_ends_know_name_and_role_of_the_other(authority, tmp_path):
    server = authority.issue("hub", "server", tmp_path / "hub")
    worker = authority.issue("edge-1", "worker", tmp_path / "edge-1")
    text, peer, seen = await exchange(server, worker, ("worker", "client"))
    assert text == b"hello"
    assert (peer.role, peer.name) == ("server", "hub")
    assert (await seen).uri == "spiffe://vgd/worker/edge-1"


@pytest.mark.asyncio
async def test_a_role_that_is_not_asked_for_is_refused_at_either_end(authority, tmp_path):
    server = authority.issue("hub", "server", tmp_path / "hub")
    worker = authority.issue("edge-1", "worker", tmp_path / "edge-1")
    text, _, seen = await exchange(server, worker, ("client",))
    assert text == b""
    assert not seen.done()
    with pytest.raises(
        ssl.SSLCertVerificationError, match=r"the server hub does not have .* role worker"
    ):
        await exchange(server, worker, ("worker",), wanted=("worker",))


@pytest.mark.exhaustive_after(1)
@pytest.mark.asyncio
@pytest.mark.parametrize("case", ["expired", "foreign", "revoked"])
async def test_who_is_not_valid_is_not_let_in(case, authority, tmp_path):
    server = authority.issue("hub", "server", tmp_path / "hub")
    if case == "expired":
        past = Authority(tmp_path / "authority", clock=lambda: time.time() - 2 * DAY_S)
        worker = past.issue("edge-1", "worker", tmp_path / "edge-1", lifetime_s=DAY_S)
        assert "expired at" in Identity(worker.folder).problem
    elif case == "foreign":
        other = Authority.create(tmp_path / "other")
        worker = other.issue("edge-1", "worker", tmp_path / "edge-1")
        (worker.folder / "authority.pem").write_bytes(to_pem(authority.certificate))
        (worker.folder / "revoked.pem").write_bytes(authority.revoked)
        worker.refresh()
    else:
        worker = authority.issue("edge-1", "worker", tmp_path / "edge-1")
        authority.revoke("edge-1")
        server.take(revoked=authority.revoked)
        assert not worker.problem, "it has not heard of it yet"
    text, _, seen = await exchange(server, worker, ("worker",))
    assert text == b""
    assert not seen.done()


@pytest.mark.asyncio
async def test_a_revoked_peer_is_cut_off_at_once_and_others_go_on(authority, tmp_path):
    server = authority.issue("hub", "server", tmp_path / "hub")
    peers = [authority.issue(name, "worker", tmp_path / name) for name in ("good", "bad")]
    context = server.server_context("worker")

    async def accept(reader, writer):
        server.watch(writer)
        writer.write(b"a")
        while data := await reader.read(1):
            writer.write(data)
        writer.close()

    async with await asyncio.start_server(accept, "127.0.0.1", 0, ssl=context) as listener:
        port = listener.sockets[0].getsockname()[1]
        good, bad = [
            await asyncio.open_connection("127.0.0.1", port, ssl=peer.client_context("server"))
            for peer in peers
        ]
        assert (await good[0].read(1), await bad[0].read(1)) == (b"a", b"a")
        authority.revoke("bad")
        server.take(revoked=authority.revoked)
        with contextlib.suppress(ConnectionResetError):
            assert await bad[0].read() == b""
        good[1].write(b"b")
        assert await good[0].read(1) == b"b"
        for _, writer in (good, bad):
            writer.close()
            with contextlib.suppress(OSError):
                await writer.wait_closed()


@pytest.mark.asyncio
async def test_a_certificate_is_renewed_under_a_listener_that_goes_on(authority, tmp_path):
    server = authority.issue("hub", "server", tmp_path / "hub")
    worker = authority.issue("edge-1", "worker", tmp_path / "edge-1")
    context, curve, old = server.server_context("worker"), server.curve, server.peer.serial

    async def accept(_, writer):
        writer.close()

    async with await asyncio.start_server(accept, "127.0.0.1", 0, ssl=context) as listener:
        port = listener.sockets[0].getsockname()[1]
        server.take(certificate=authority.renew(server.request(), server.peer))
        _, writer = await asyncio.open_connection(
            "127.0.0.1", port, ssl=worker.client_context("server")
        )
        assert peer_of(writer.get_extra_info("ssl_object")).serial == server.peer.serial != old
        writer.close()
        await writer.wait_closed()
    assert server.curve == curve


@pytest.mark.exhaustive
def test_the_curve_key_belongs_to_the_identity_and_stands_in_its_certificate(authority, tmp_path):
    worker = authority.issue("edge-1", "worker", tmp_path / "edge-1")
    assert zmq.curve_public(worker.curve.secret) == worker.curve.public
    assert Identity(worker.folder).curve == worker.curve
    assert worker.curve.secret.decode() not in repr(worker.curve)
    hub = authority.issue("hub", "server", tmp_path / "hub")
    assert hub.check(worker.certificate) == worker.peer
    assert curve_key_of(worker.certificate) == worker.curve.public
    stranger = Authority.create(tmp_path / "other").issue("x", "worker", tmp_path / "x")
    with pytest.raises(PeerError, match="not by CN=VisualGridDev vgd"):
        hub.check(stranger.certificate)


def test_keys_are_readable_by_their_owner_alone(authority, tmp_path):
    folder = authority.issue("edge-1", "worker", tmp_path / "edge-1").folder
    for place in (folder, tmp_path / "authority"):
        assert place.stat().st_mode & 0o777 == 0o700
        assert {file.stat().st_mode & 0o777 for file in place.glob("*.*")} == {0o600}


def test_an_identity_refuses_what_is_not_for_it(authority, tmp_path):
    worker = authority.issue("edge-1", "worker", tmp_path / "edge-1")
    other = authority.issue("edge-2", "worker", tmp_path / "edge-2")
    foreign = Authority.create(tmp_path / "other")
    with pytest.raises(PeerError, match="does not match this machine's key"):
        worker.take(certificate=to_pem(other.certificate))
    with pytest.raises(PeerError, match="not signed by this cluster's authority"):
        worker.take(revoked=foreign.revoked)
    with pytest.raises(
        PlatformError, match="is the worker edge-1, but the role server is required"
    ):
        worker.require("server")


def test_a_folder_without_an_identity_says_how_to_get_one(tmp_path):
    with pytest.raises(PlatformError, match="vgd ca issue"):
        Identity(tmp_path)


def shake_hands(listener: Identity, caller: Identity) -> None:
    """Run the handshake of the mesh in memory."""
    there, back = ssl.MemoryBIO(), ssl.MemoryBIO()
    ends = (
        caller.mesh_context(server=False).wrap_bio(back, there),
        listener.mesh_context(server=True).wrap_bio(there, back, server_side=True),
    )
    for end in ends * 2:
        with contextlib.suppress(ssl.SSLWantReadError):
            end.do_handshake()
    assert all(end.getpeercert() for end in ends)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("own", "own_age_days", "other", "other_age_days", "refusal"),
    [
        ("worker", 30, "worker", 33, ""),
        ("worker", 5, "worker", 8, ""),
        ("worker", 1, "worker", 7.5, "expired"),  # a server has renewed ours lately
        ("worker", 30, "worker", 40, "expired"),  # it had expired when ours was made
        ("worker", 98, "worker", 98, "expired"),
        ("worker", 30, "server", 30, "expired"),
        ("server", 5, "worker", 8, "expired"),
        ("worker", 30, "revoked", 30, "revoked"),
        ("worker", 5, "worker", -1, "not yet valid"),
    ],
)
def test_workers_without_a_server_go_on_meeting_in_the_mesh_after_their_certificates_expired(
    tmp_path, own, own_age_days, other, other_age_days, refusal
):
    def authority_of(days_ago):
        return Authority(tmp_path / "authority", clock=lambda: time.time() - days_ago * DAY_S)

    Authority.create(tmp_path / "authority", clock=lambda: time.time() - 100 * DAY_S)
    a = authority_of(own_age_days).issue("a", own, tmp_path / "a")
    b = authority_of(other_age_days).issue("b", other.replace("revoked", "worker"), tmp_path / "b")
    if other == "revoked":
        authority_of(29).revoke("b")
        a.take(revoked=authority_of(29).revoked)
    with pytest.raises(ssl.SSLError, match=refusal) if refusal else contextlib.nullcontext():
        shake_hands(Identity(a.folder), Identity(b.folder))
