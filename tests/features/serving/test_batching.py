"""Batches, the limit of the queue, jobs that are cancelled, and replicas that come and go."""

import asyncio

import pytest
from waiting import until

from vgd_kernel.features.serving import predictor as following
from vgd_kernel.features.serving.batching import MAX_WAITING_ROWS, Batcher, Capacity
from vgd_kernel.features.serving.dask_replicas import DaskReplicas
from vgd_kernel.features.serving.errors import BusyError
from vgd_kernel.features.serving.jobs import MAX_RUNNING, Jobs
from vgd_kernel.features.serving.predictor import Predictor
from vgd_kernel.features.serving.replicas import ThreadReplica
from vgd_kernel.features.serving.scaling import Scaler
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.cluster.dask_import import import_distributed
from vgd_kernel.services.heavy.cluster_tasks import ClusterTasks


class Held:
    """A replica that answers once it is let go."""

    classes = ()

    def __init__(self):
        self.go, self.sizes = asyncio.Event(), []

    async def run(self, rows):
        self.sizes.append(len(rows))
        await self.go.wait()
        return {"prediction": [10 // row for row in rows]}

    async def close(self):
        """Nothing is loaded."""


@pytest.mark.asyncio
async def test_requests_are_joined_and_a_bad_one_fails_alone(registry):
    replica = Held()
    replica.go.set()
    batcher = Batcher(registry.version("sum"), replica, None, Capacity(batch_rows=4))
    requests = [1], [2, 5], [10], [5], [0], [2]
    *good, bad, last = await asyncio.gather(*map(batcher.run, requests), return_exceptions=True)
    assert [each["prediction"] for each in (*good, last)] == [[10], [5, 2], [1], [2], [5]]
    assert (type(bad), replica.sizes[:2]) == (FlowError, [4, 3])
    await batcher.close()


@pytest.mark.asyncio
async def test_a_full_queue_refuses_and_jobs_can_be_cancelled(registry):
    replica, jobs = Held(), Jobs()
    batcher = Batcher(registry.version("sum"), replica, None, Capacity(batch_rows=1))
    started = [jobs.start(batcher, [1], node_id="", is_single=True) for _ in range(MAX_RUNNING)]
    with pytest.raises(BusyError, match="running jobs"):
        jobs.start(batcher, [1], node_id="", is_single=True)
    await until(lambda: batcher.waiting_rows == MAX_RUNNING - 1)
    with pytest.raises(BusyError, match="rows are queued"):
        await batcher.run([1] * MAX_WAITING_ROWS)
    assert (await jobs.remove(started[1].id)).state == "cancelled"
    replica.go.set()
    await until(lambda: not jobs.running)
    assert (len(replica.sizes), batcher.users) == (MAX_RUNNING - 1, 0)
    await batcher.close()


def test_replicas_follow_a_queue_that_lasts_and_end_when_they_are_spare():
    scaler = Scaler(1, 2)
    looks = [
        (0.0, 1, 1, 9, 1), (0.4, 1, 1, 0, 1), (0.6, 1, 1, 9, 1),  # a burst
        (1.2, 1, 1, 9, 2), (2, 2, 2, 9, 2), (9, 2, 2, 9, 2),  # no more than the most
        (10, 2, 1, 0, 2), (30, 2, 2, 0, 2), (45, 2, 1, 0, 2),  # both were needed in between
        (76, 2, 0, 0, 1), (77, 1, 0, 0, 1), (999, 1, 0, 0, 1),
    ]  # fmt: skip
    for now_s, replicas, busy, waiting, count in looks:
        assert scaler.desired(now_s, replicas=replicas, busy=busy, waiting=waiting) == count, now_s


@pytest.mark.asyncio
async def test_a_change_in_the_registry_is_followed_and_the_old_version_unloaded(
    models, registry, monkeypatch
):
    monkeypatch.setattr(following, "POLL_EVERY_S", 0.02)
    monkeypatch.setattr(following, "UNLOAD_AFTER_S", 0)
    predictor = Predictor("sum", registry, lambda v: ThreadReplica.start(registry, v), Capacity())
    assert (await predictor.predict([1, 0])).prediction == [1]
    models.add("double.onnx", "sum")
    await until(lambda: predictor.batchers.keys() == {2})
    assert (await predictor.predict([1, 0])).prediction == [2]
    await predictor.close()


def where(row):
    from distributed import get_worker

    return get_worker().address


@pytest.mark.exhaustive
@pytest.mark.asyncio
@pytest.mark.starts("python")
async def test_replicas_on_dask_grow_with_the_queue_and_outlive_a_worker(
    models, registry, tmp_path
):
    distributed = import_distributed()
    models.add(where, "where")
    local = {"host": "127.0.0.1", "dashboard_address": "127.0.0.1:0"}
    async with (
        distributed.Scheduler(port=0, dashboard=False, **local) as scheduler,
        distributed.Worker(scheduler.address, nthreads=1, **local) as one,
        distributed.Worker(scheduler.address, nthreads=1, **local) as other,
    ):
        tasks = ClusterTasks(lambda: scheduler.address, tmp_path, own=True)
        tasks.open()
        start = DaskReplicas(tasks, registry).start
        predictor = Predictor("where", registry, start, Capacity(1, 2, batch_rows=1))
        workers = set()

        async def ask():
            while len(workers) < 2:
                workers.add((await predictor.predict(1)).prediction)

        await asyncio.gather(*(ask() for _ in range(6)))
        assert workers == {one.address, other.address}
        await one.close()
        await until(lambda: len(scheduler.workers) == 1)
        answers = await asyncio.gather(*(predictor.predict(1) for _ in range(6)))
        assert {answer.prediction for answer in answers} == {other.address}
        await predictor.close()
        await tasks.release()
