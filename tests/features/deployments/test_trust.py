"""The server hands out certificates and revocation lists over its links."""

import asyncio
import time

import pytest
from patience import PATIENCE_S
from ports import closed_port

from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.trust import Trust
from vgd_kernel.features.deployments.worker.worker import serve
from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.security.authority import Authority

HOUR_S = 3600.0


@pytest.fixture
def later_s():
    """Give what a test adds to the time."""
    return [0.0]


@pytest.fixture
def clock(later_s):
    return lambda: time.time() + sum(later_s)


@pytest.fixture
def authority(tmp_path, clock):
    return Authority.create(tmp_path / "authority", clock=clock)


@pytest.fixture
def trust(authority, tmp_path, clock):
    server = authority.issue("hub", "server", tmp_path / "hub", lifetime_s=HOUR_S)
    return Trust(server, authority, clock=clock)


async def start(identity):
    ready = asyncio.get_running_loop().create_future()
    options = WorkerOptions(f"tls://127.0.0.1:{closed_port()}", identity=identity)
    working = serve(options, Registry(), {}, {}, stop=asyncio.Event(), on_ready=ready.set_result)
    return asyncio.ensure_future(working), await ready


@pytest.mark.asyncio
async def test_certificates_are_renewed_at_half_time_while_the_link_goes_on(
    authority, trust, tmp_path, later_s
):
    worker = authority.issue("edge-1", "worker", tmp_path / "edge-1", lifetime_s=HOUR_S)
    working, card = await start(worker)
    link = await Link.connect(card, trust.identity)
    running = asyncio.ensure_future(link.run(lambda _: None, silent_after_s=PATIENCE_S))
    await trust.check_certificates([link])
    before = (worker.peer.serial, trust.identity.peer.serial)
    later_s.append(HOUR_S / 2)
    await trust.check_certificates([link])
    after = (worker.peer.serial, trust.identity.peer.serial)
    assert not set(before) & set(after), "both are new"
    await trust.check_certificates([link])
    assert (worker.peer.serial, trust.identity.peer.serial) == after, "and renewed once"
    await link.request("shutdown")
    await working
    await running


@pytest.mark.asyncio
async def test_a_revoked_worker_is_told_and_cut_off_without_a_restart(authority, trust, tmp_path):
    started = [
        await start(authority.issue(name, "worker", tmp_path / name)) for name in ("good", "bad")
    ]
    links = [await Link.connect(card, trust.identity) for _, card in started]
    running = [
        asyncio.ensure_future(link.run(lambda _: None, silent_after_s=PATIENCE_S)) for link in links
    ]
    authority.revoke("bad")
    await trust.check_certificates(links)
    with pytest.raises(PlatformError, match="the worker bad was revoked"):
        await started[1][0]
    await running[1]
    await links[0].request("shutdown")
    await started[0][0]
    await running[0]


def test_without_an_identity_there_is_no_trust_and_with_one_the_authority_is_found(
    authority, tmp_path
):
    folder = authority.issue("hub", "server", tmp_path / "hub").folder
    other = Authority.create(tmp_path / "other")
    assert other.issued() == ()
    assert Trust.open(tmp_path / "nowhere", tmp_path / "authority") is None
    assert Trust.open(folder, tmp_path / "authority").authority is not None
    elsewhere = Trust.open(folder, tmp_path / "other")
    assert elsewhere.authority is None
    with pytest.raises(PlatformError, match="VGD_WORKERS=0"):
        elsewhere.identity_for("local-1", tmp_path)
