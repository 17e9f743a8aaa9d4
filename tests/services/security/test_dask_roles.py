"""Dask with identities: real schedulers, workers and clients; who may do what."""

import contextlib

import cloudpickle
import dask
import distributed
import pytest
from distributed.comm.core import connect
from distributed.protocol.serialize import ToPickle
from waiting import until

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.heavy.cluster_tasks import ClusterTasks
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.security.dask_roles import dask_security, may_ask
from vgd_kernel.services.security.handshake_errors import tls_reason

pytestmark = pytest.mark.integration

LOCAL = {"host": "127.0.0.1", "dashboard": False, "dashboard_address": "127.0.0.1:0"}


class Trap:
    """Runs code where it is unpickled."""

    sprung = False

    def __reduce__(self):
        return setattr, (Trap, "sprung", True)


@pytest.fixture
def identities(tmp_path):
    authority = Authority.create(tmp_path / "authority")
    names = {"hub": "server", "edge-1": "worker", "edge-2": "worker", "me": "client"}
    made = {name: authority.issue(name, role, tmp_path / name) for name, role in names.items()}
    return made | {"authority": authority}


@pytest.fixture
def cluster(identities):
    @contextlib.asynccontextmanager
    async def start(*workers):
        security = dask_security(identities["hub"])
        async with contextlib.AsyncExitStack() as stack:
            scheduler = await stack.enter_async_context(
                distributed.Scheduler(protocol="tls", security=security, **LOCAL)
            )
            for name in workers:
                await stack.enter_async_context(worker(scheduler, identities[name]))
            yield scheduler

    return start


def worker(scheduler, identity):
    security = dask_security(identity)
    return distributed.Worker(
        scheduler.address, name=identity.name, nthreads=1, security=security, **LOCAL
    )


def client(scheduler, identity):
    return distributed.Client(
        scheduler.address, security=dask_security(identity), asynchronous=True, timeout=60
    )


@pytest.mark.asyncio
async def test_a_client_computes_on_workers_that_exchange_results(cluster, identities):
    async with (
        cluster("edge-1", "edge-2") as scheduler,
        client(scheduler, identities["me"]) as dask,
    ):
        numbers = dask.submit(list, range(10), workers="edge-1")
        assert await dask.submit(sum, numbers, workers="edge-2") == 45
        with pytest.raises(ZeroDivisionError):
            await dask.submit(divmod, 1, 0)


@pytest.mark.asyncio
async def test_a_worker_cannot_act_as_a_client_nor_a_client_as_a_worker(
    cluster, identities, caplog
):
    async with cluster("edge-1") as scheduler:
        with pytest.raises(
            ImportError, match=r"edge-2 is not allowed to register-client.*role client"
        ):
            await client(scheduler, identities["edge-2"])
        with pytest.raises(RuntimeError, match="Worker failed to start"):
            await worker(scheduler, identities["me"])
        assert "the client me is not allowed to register-worker" in caplog.text
        assert [state.name for state in scheduler.workers.values()] == ["edge-1"]


@pytest.mark.asyncio
@pytest.mark.parametrize("op", ["run_function", "update_graph", "broadcast", "terminate"])
async def test_a_workers_certificate_gets_no_code_run_by_the_scheduler(op, cluster, identities):
    arguments = dask_security(identities["edge-2"]).get_connection_args("client")
    async with cluster() as scheduler:
        comm = await connect(scheduler.address, **arguments)
        await comm.write({"op": op, "function": b"", "reply": True})
        assert (await comm.read())["status"] == "uncaught-error"
        with pytest.raises(OSError, match="closed"):
            await comm.read()


@pytest.mark.asyncio
async def test_the_scheduler_unpickles_nothing_that_a_worker_sends(cluster, identities):
    arguments = dask_security(identities["edge-2"]).get_connection_args("worker")
    async with cluster() as scheduler:
        comm = await connect(scheduler.address, **arguments)
        await comm.write({"op": "heartbeat_worker", "address": ToPickle(Trap())})
        assert (await comm.read())["status"] == "uncaught-error"
    assert not Trap.sprung


@pytest.mark.asyncio
async def test_a_worker_runs_nothing_for_another_worker(cluster, identities):
    arguments = dask_security(identities["edge-2"]).get_connection_args("client")
    async with cluster("edge-1") as scheduler:
        (address,) = scheduler.workers
        comm = await connect(address, **arguments)
        await comm.write({"op": "run", "function": b""})
        answer = await comm.read()
        assert "worker edge-2 is not allowed to run" in str(answer["exception"])


@pytest.mark.asyncio
async def test_nodes_on_a_worker_send_tasks_only_by_an_identity_for_clients(cluster, identities):
    work = cloudpickle.dumps(lambda numbers: dask.delayed(sum)(numbers))
    async with cluster("edge-1") as scheduler:

        async def total(name):
            tasks = ClusterTasks(lambda: "", identities[name].folder)
            tasks = tasks.of(lambda: scheduler.address, None)
            tasks.open()
            try:
                return await tasks.perform(work, {}, "node", print, [1, 2])
            finally:
                await tasks.release()

        with pytest.raises(
            PlatformError, match=r"worker edge-2 is not allowed to .*VGD_CLIENT_IDENTITY"
        ):
            await total("edge-2")
        assert await total("me") == 3


@pytest.mark.asyncio
async def test_a_revoked_worker_leaves_at_once_and_is_told_when_it_comes_again(cluster, identities):
    async with cluster("edge-1", "edge-2") as scheduler:
        authority = identities["authority"]
        authority.revoke("edge-1")
        identities["hub"].take(revoked=authority.revoked)
        await until(lambda: len(scheduler.workers) <= 1)
        assert [state.name for state in scheduler.workers.values()] == ["edge-2"]
        arguments = dask_security(identities["edge-1"]).get_connection_args("worker")
        with pytest.raises(OSError, match=r"(?i)revoked") as refused:
            await connect(scheduler.address, **arguments)
        assert tls_reason(refused.value) == "it reports that our certificate was revoked"


def test_who_poses_as_a_scheduler_gets_no_work_done():
    for op in ("compute-task", "run", "update_data", "plugin-add"):
        assert may_ask("server", "worker", op)
        assert not may_ask("worker", "worker", op)
