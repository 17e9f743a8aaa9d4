"""A worker that was away for weeks comes back through a server's door, over real sockets."""

import asyncio
import contextlib
import time

import pytest
from patience import PATIENCE_S
from ports import closed_port

from vgd_kernel.features.deployments.enrollment import EnrollmentEndpoint, join
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.worker import offline_tasks
from vgd_kernel.features.deployments.worker.data_directory import DataDirectory
from vgd_kernel.features.deployments.worker.order import Order
from vgd_kernel.features.deployments.worker.renewal import request_renewal
from vgd_kernel.features.deployments.worker.worker import serve
from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions
from vgd_kernel.model.errors import PeerError, PlatformError
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.security.certificates import to_pem
from vgd_kernel.services.security.identity import Identity

pytestmark = pytest.mark.asyncio

DAY_S = 86400.0


class Site:
    """An authority that is a year old, and its server."""

    def __init__(self, folder):
        self.folder = folder
        self.scheduler = f"tls://127.0.0.1:{closed_port()}"
        Authority.create(folder / "authority", clock=lambda: time.time() - 365 * DAY_S)
        self.authority = self.at(0)
        self.server = self.authority.issue("hub", "server", folder / "hub")

    def at(self, off_s):
        """Return the authority with a clock that is off."""
        return Authority(self.folder / "authority", clock=lambda: time.time() + off_s)

    def worker(self, away_days, name="edge", folder="edge"):
        self.at(-away_days * DAY_S).issue(name, "worker", self.folder / folder)
        self.authority.issue("other", "client", self.folder / "other")  # the ledger is tidied
        return Identity(self.folder / folder)

    @contextlib.asynccontextmanager
    async def door(self, *workers, authority=None):
        door = EnrollmentEndpoint(authority or self.authority, self.server, lambda: self.scheduler)
        async with door.open("127.0.0.1", 0) as port:
            for worker in workers:
                worker.record_endpoints([f"127.0.0.1:{port}"])
            yield f"127.0.0.1:{port}"


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


async def test_after_30_days_any_server_that_answers_renews_the_certificate(site):
    worker = site.worker(away_days=30)
    assert "expired" in worker.problem
    async with site.door(worker):
        worker.record_endpoints([f"127.0.0.1:{closed_port()}"])  # one that is down is asked first
        assert (await request_renewal(worker)).scheduler == site.scheduler
        assert site.server.check(worker.certificate).name == "edge"
        serial = worker.peer.serial
        await request_renewal(worker)
    assert worker.peer.serial == serial, "a young one is left as it is"


async def test_an_answer_that_was_lost_does_not_lock_the_worker_out(site):
    worker = site.worker(away_days=30)
    site.at(-20 * DAY_S).renew_absent(to_pem(worker.certificate), worker.request())
    site.worker(0, "another", "another")
    async with site.door(worker):
        await request_renewal(worker)
    assert not worker.problem


@pytest.mark.exhaustive
async def test_after_the_grace_a_person_is_needed(site):
    worker = site.worker(away_days=98)
    async with site.door(worker):
        assert "more than 90 days ago. Run `vgd ca token" in (await request_renewal(worker)).problem


@pytest.mark.exhaustive
async def test_a_device_that_was_replaced_under_its_name_is_not_renewed(site):
    old = site.worker(away_days=30)
    site.authority.revoke("edge")
    site.worker(away_days=0, folder="new")
    site.authority.issue("other", "client", site.folder / "other")
    async with site.door(old):
        assert "now belongs to another key" in (await request_renewal(old)).problem


async def test_a_certificate_without_its_key_or_of_another_role_is_not_renewed(site):
    worker, other = site.worker(away_days=30), site.worker(0, "another", "another")
    for owner, asker in ((worker, other), (site.server, site.server)):
        with pytest.raises(PeerError, match="a worker certificate from this authority"):
            site.authority.renew_absent(to_pem(owner.certificate), asker.request())


async def test_a_worker_that_was_revoked_while_away_ends_and_forgets_its_flows(site, monkeypatch):
    monkeypatch.setattr(offline_tasks, "BACKOFF_S", (0.01, 0.01))
    worker = site.worker(away_days=30)
    assert site.authority.revoke("edge") == 1
    with contextlib.closing(DataDirectory.open(site.folder / "home", site.folder / "key")) as home:
        await home.flow("f").begin({})
        await home.flow("f").save(Order("f", 1, 1, [], {}, when_alone="here"))
        options = WorkerOptions(site.scheduler, identity=worker, home=home)
        async with site.door(worker), asyncio.timeout(60):
            with pytest.raises(PlatformError, match="the worker edge was revoked"):
                await serve(options, Registry(), {}, {}, stop=asyncio.Event())
        assert home.orders() == []


@pytest.mark.exhaustive
async def test_the_same_token_starts_an_expired_worker_without_asking_anybody(site):
    past = site.at(-30 * DAY_S)
    async with site.door(authority=past) as address:
        invitation = f"{past.invite('edge', 'worker')}@{address}"
        first = await join(invitation, site.folder / "edge")
    again = await join(invitation, site.folder / "edge")
    assert (again.peer, again.endpoints) == (first.peer, [address])
    assert "It will be renewed as soon as a server is reachable" in again.problem


async def test_of_machines_that_show_one_token_at_once_one_gets_in(site):
    async with site.door() as address:
        invitation = f"{site.authority.invite('edge', 'worker')}@{address}"
        joining = (join(invitation, site.folder / str(number)) for number in range(4))
        outcomes = await asyncio.gather(*joining, return_exceptions=True)
    assert sum("unknown, already used or expired" in str(outcome) for outcome in outcomes) == 3
    assert [entry.name for entry in site.authority.issued()] == ["hub", "edge"]


@pytest.mark.exhaustive
@pytest.mark.parametrize("off_s", [600, -600])
async def test_certificates_of_a_clock_that_is_ten_minutes_off_are_believed_at_once(
    tmp_path, off_s
):
    authority = Authority.create(tmp_path / "authority", clock=lambda: time.time() + off_s)
    server = authority.issue("hub", "server", tmp_path / "hub")
    worker = authority.issue("edge", "worker", tmp_path / "edge")
    ready, stop = asyncio.get_running_loop().create_future(), asyncio.Event()
    options = WorkerOptions(f"tls://127.0.0.1:{closed_port()}", identity=worker)
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(serve(options, Registry(), {}, {}, stop=stop, on_ready=ready.set_result))
        link = await Link.connect(await ready, server)
        assert link.peer.name == "edge"
        tasks.create_task(link.run(lambda _: None, silent_after_s=PATIENCE_S))
        stop.set()
