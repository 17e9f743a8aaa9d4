"""Table queries on a real Dask cluster."""

import os
import re
import sys
import uuid
from itertools import pairwise

import numpy as np
import pandas as pd
import polars as pl
import psutil
import pytest
from patience import PATIENCE_S
from servers import start_platform
from table_chains import assert_as_reference, query_of, random_chain, run
from waiting import until, wait_until

import vgd_kernel as vgd
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.tables.formats.sources import Source
from vgd_kernel.features.tables.nodes.add_column import AddColumn
from vgd_kernel.features.tables.nodes.group_rows import GroupRows
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.plan import lowering
from vgd_kernel.features.tables.plan.cluster import batches, partitions
from vgd_kernel.features.tables.plan.cluster.distribution import distribute
from vgd_kernel.features.tables.plan.cluster.tasks import ClusterError
from vgd_kernel.features.tables.plan.files import File
from vgd_kernel.features.tables.plan.query_resources import CancelledError, Work
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.services.cluster.dask_import import import_distributed

pytestmark = pytest.mark.integration

NUMBERS = np.arange(60_000)
SALES = pd.DataFrame({"item": NUMBERS * 7 % 9000, "shop": NUMBERS % 7, "price": NUMBERS / 100})
ITEMS = pd.DataFrame({"item": NUMBERS[:8000], "units": NUMBERS[:8000] % 5})
REPORT = [
    (JoinTables(), [ITEMS]),
    (AddColumn(column="paid", left="price", right="units"), []),
    (
        GroupRows(
            by="shop", summaries=[{"column": "paid"}, {"function": "last", "column": "item"}]
        ),
        [],
    ),
]


class Cluster:
    def __init__(self, client, workers, folder):
        self.client, self.workers, self.folder, self.sources = client, workers, folder, {}

    def scan(self, table):
        """Write a table as two files, or a very small one as one."""
        frame, scans = pl.from_pandas(table), []
        for part in frame.iter_slices(max(3, len(table) // 2)):
            part.write_parquet(path := self.folder / f"{uuid.uuid4()}.parquet")
            scans.append((File.of(Source(path.name, path, "")), pl.scan_parquet(path)))
        query = lowering.scan(pl.concat(scan for _, scan in scans), table)
        self.sources[query] = batches.Source(scans)
        return query

    def collect(self, query, midway=lambda work: None):
        class Watched(Work):
            def progress(self, activity=""):
                done, total = map(int, re.findall(r"\d+", activity))
                if total > 20 and 3 <= done < total / 2:
                    midway(self)
                super().progress(activity)

        work = Watched(TableSettings())
        return lowering.collect(
            distribute(query, self.sources, self.client, self.folder, work), run
        )


@pytest.fixture
def cluster(tmp_path, processes, port):
    processes.scheduler(port)
    address = f"tcp://127.0.0.1:{port}"
    options = (
        "--no-nanny --nthreads 1 --host 127.0.0.1 --no-dashboard --dashboard-address 127.0.0.1:0"
    )
    command = sys.executable, "-m", "dask", "worker", address, *options.split()
    workers = {name: processes.start(*command, "--name", name) for name in "ab"}
    with import_distributed().Client(address, set_as_default=False) as client:
        client.wait_for_workers(2, PATIENCE_S)
        yield Cluster(client, workers, tmp_path)


@pytest.mark.long
def test_random_chains_equal_the_reference(cluster, monkeypatch):
    monkeypatch.setattr(partitions, "PARTITION_ROWS", 10)
    refused, failures = 0, []
    for seed in range(40):
        table, links = random_chain(seed)
        try:
            assert_as_reference(cluster.collect(query_of(table, links, cluster.scan)), table, links)
        except lowering.NotLowered:
            refused += 1
        except Exception as error:  # noqa: BLE001 - all are reported below
            steps = [getattr(step, "how", step.spec.type) for step, _ in links]
            failures.append(f"seed {seed}, {steps}: {error!r:.300}")
    assert not failures, "\n".join(failures)
    assert refused < 12


@pytest.mark.long
def test_cancelling_a_killed_worker_and_missing_files(cluster, monkeypatch):
    monkeypatch.setattr(partitions, "PARTITION_ROWS", 6000)
    query, client = query_of(SALES, REPORT, cluster.scan), cluster.client

    # 1. a cancelled query leaves nothing on the cluster
    with pytest.raises(CancelledError):
        cluster.collect(query, lambda work: setattr(work, "is_cancelled", True))
    wait_until(
        lambda: not client.run_on_scheduler(lambda dask_scheduler: len(dask_scheduler.tasks)),
        "no tasks",
    )

    # 2. the other worker repeats the work of a killed one
    def have_both_worked():
        counts = client.run(lambda dask_worker: dask_worker.state.executed_count)
        return len(counts) == 2 and all(counts.values())

    def kill(_):
        if cluster.workers["a"].poll() is None:
            wait_until(have_both_worked, "a finished task on each worker")
            cluster.workers["a"].kill()
            cluster.workers["a"].wait()

    assert_as_reference(cluster.collect(query, kill), SALES, REPORT)
    assert cluster.workers["a"].poll() == -9

    # 3. a worker names the file that it does not have
    path = next(iter(cluster.sources.values())).files[0][0].path
    path.write_bytes(path.read_bytes())
    with pytest.raises(ClusterError, match='Worker "b" has a different version of'):
        cluster.collect(query)
    path.unlink()
    with pytest.raises(ClusterError, match=f'Worker "b" cannot read .*{path.name}.*same path'):
        cluster.collect(query)


@pytest.mark.long("integration/test_table_workers.py")
@pytest.mark.timeout(1200)  # its shuffles have thousands of tasks
def test_a_table_of_five_times_the_workers_memory_survives_a_killed_worker(tmp_path, monkeypatch):
    limit_bytes, file_rows, file_count = 500e6, 100_000, 50
    numbers, note = np.arange(file_rows), "x" * 1000
    assert file_count * file_rows * len(note) >= 5 * 2 * limit_bytes
    monkeypatch.chdir(tmp_path)
    notes = pl.when(pl.col("id") % 4 > 0).then(pl.lit(f"{note} paid")).otherwise(pl.lit(note))
    for at in range(file_count):
        ids = pl.DataFrame({"id": at * file_rows + numbers})
        ids.with_columns(note=notes, units=pl.col("id") % 5).write_parquet(f"orders-{at}.parquet")
        payments = ids.select(id=file_count * file_rows - 1 - pl.col("id"))
        payments.with_columns(bank=pl.col("id") % 9).write_parquet(f"payments-{at}.parquet")
    flow = vgd.Flow("orders")
    paid = flow.read_table("orders-*.parquet", run_in="dask")
    paid = paid.filter_rows(vgd.col("note").str.ends_with("paid"))
    paid = paid.join_tables(flow.read_table("payments-*.parquet", run_in="dask"), on="id")
    paid.group_rows("bank", units=vgd.col("units").sum()).write_table("banks.parquet")

    options = {"host": "127.0.0.1", "dashboard_address": "127.0.0.1:0", "threads_per_worker": 1}
    with import_distributed().Client(n_workers=2, memory_limit=limit_bytes, **options) as client:
        victim = psutil.Process(next(iter(client.run(os.getpid).values())))
        progress = Work.progress

        def kill_midway(work, activity=""):
            counts = [*map(int, re.findall(r"\d+", activity))] if "tasks" in activity else ()
            if counts and counts[0] >= counts[-1] / 3 >= 10 and not killed:
                victim.kill()
                killed.append(activity)
            progress(work, activity)

        killed = []
        monkeypatch.setattr(Work, "progress", kill_midway)
        statuses = str(flow.run(wait=True).engine.statuses())
    assert killed
    assert statuses.count("(cluster)") == 3, statuses
    ids = pd.Series(np.arange(file_count * file_rows))[lambda ids: ids % 4 > 0]
    assert list(pd.read_parquet("banks.parquet")["units"]) == list((ids % 5).groupby(ids % 9).sum())


@pytest.mark.asyncio
@pytest.mark.usefixtures("no_leak")
async def test_a_deployment_uses_its_cluster(tmp_path, monkeypatch):
    monkeypatch.setenv("VGD_TABLE_CLUSTER", "1")
    monkeypatch.setenv("VGD_TABLE_LAZY_ROWS", "1000")
    for number in range(3):
        SALES.to_parquet(tmp_path / f"sales-{number}.parquet")
    nodes = [
        {"id": "read", "type": "read table", "path": str(tmp_path / "sales-*.parquet")},
        {"id": "keep", "type": "filter rows", "mode": "expression", "expression": "shop = 3"},
        {"id": "sort", "type": "sort rows", "by": [{"column": "price"}], "limit": 4},
        {"id": "list", "type": "python", "code": "return {'payload': list(msg['payload'].price)}"},
        {"id": "out", "type": "debug"},
    ]
    for node, following in pairwise(nodes):
        node["wires"] = [[following["id"]]]
    nodes += [
        {"id": "status", "type": "status", "wires": [["texts"]]},
        {"id": "texts", "type": "debug", "complete": "status.text"},
    ]
    platform = await start_platform(tmp_path, cluster={"workers": 2})
    service = platform.deployments

    def values(node):
        return [each.body["value"] for each in service.journal("sales").read("debug", node=node)]

    try:
        await service.put("sales", [{"id": "t", "type": "tab"}, *(x | {"z": "t"} for x in nodes)])
        await until(lambda: service.describe("sales")["state"] == "running")
        await service.send("sales", "read", {})
        await until(lambda: values("out") and any(x.startswith("4 rows") for x in values("texts")))
        assert values("out")[0] == [0.03, 0.03, 0.03, 0.1]
        assert {"ran in query (cluster)", "4 rows (not distributed)"} <= {*values("texts")}
    finally:
        await platform.stop()


@pytest.mark.exhaustive
def test_a_query_without_a_worker_says_so_until_one_joins(tmp_path, monkeypatch):
    # the cached services of this process have other settings
    monkeypatch.setattr("vgd_kernel.app.runtime_services", runtime_services.__wrapped__)
    monkeypatch.setenv("VGD_TABLE_CLUSTER", "1")
    monkeypatch.setenv("VGD_TABLE_LAZY_ROWS", "1000")
    for number in range(3):
        SALES.to_parquet(tmp_path / f"sales-{number}.parquet")
    flow, result = vgd.Flow("sales"), tmp_path / "shop.parquet"
    sales = flow.read_table(str(tmp_path / "sales-*.parquet"))
    sales.filter_rows(vgd.col("shop") == 3).write_table(str(result))
    options = {"n_workers": 0, "host": "127.0.0.1", "dashboard_address": "127.0.0.1:0"}
    with import_distributed().Client(**options) as client, flow.run(wait=False) as live:
        wait_until(lambda: "has no Dask worker" in str(live.engine.faults()), "the fault")
        assert "waiting for a Dask worker" in str(live.engine.statuses())
        client.cluster.scale(1)
        wait_until(lambda: result.exists() and not live.engine.faults(), "the result")
    assert len(pd.read_parquet(result)) == 3 * (SALES.shop == 3).sum()
