"""What VGD_TABLE_CLUSTER does without a cluster, and in a sandbox."""

from unittest.mock import Mock

import pandas as pd
import pytest

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.tables.plan.planner import LazyPlanner
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.features.tables.steps.planning import Planner
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.services import HeavyWork
from vgd_kernel.services.heavy.cluster_tasks import ClusterTasks
from vgd_kernel.services.heavy.heavy import Heavy
from vgd_kernel.services.heavy.pool import Pool
from vgd_kernel.toolkit.security.confinement import FOLDER, Policy
from vgd_kernel.toolkit.telemetry.events import LogRecord

pytestmark = pytest.mark.asyncio

FLOW = [
    {"id": "t", "type": "tab"},
    {"id": "read", "z": "t", "type": "read table", "wires": [["sum"]]},
    {
        "id": "sum",
        "z": "t",
        "type": "group rows",
        "summaries": [{"column": "n"}],
        "wires": [["out"]],
    },
    {"id": "out", "z": "t", "type": "junction"},
]


async def summed(folder, policy):
    """Return the results, the log, and whether the flow has looked for a cluster."""
    pd.DataFrame({"n": range(2000)}).to_parquet(folder / "t.parquet")
    find, events, results = Mock(return_value=""), [], []
    services = {
        **runtime_services(),
        Policy: policy,
        Planner: LazyPlanner(TableSettings(table_lazy_rows=1000, table_cluster=True)),
        HeavyWork: Heavy(Pool(1), ClusterTasks(find, folder / "identity")),
    }
    options = RunOptions(services=services, folder=RunFolder(folder), observer=events.append)
    run = await start(FlowDocument(FLOW), installed(), options)
    try:
        run.tap("out", lambda msg: results.extend(msg["payload"]["n_sum"]))
        run.send("read", {"filename": "t.parquet"})
        await run.idle()
    finally:
        await run.stop()
    return results, " ".join(x.text for x in events if isinstance(x, LogRecord)), find.called


async def test_a_missing_cluster_is_an_error(tmp_path):
    results, log, has_looked = await summed(tmp_path, Policy())
    assert "VGD_TABLE_CLUSTER is on, but there is no Dask cluster" in log
    assert "turn off VGD_TABLE_CLUSTER" in log
    assert (results, has_looked) == ([], True)


@pytest.mark.integration
async def test_a_job_without_a_cluster_stays_on_its_machine_and_says_so(tmp_path, monkeypatch):
    expected, _, _ = await summed(tmp_path, Policy(confined=True, read=(FOLDER,)))
    monkeypatch.setenv("VGD_SERVER_FOLDER", str(tmp_path))
    results, log, _ = await summed(tmp_path, Policy())
    assert "does not run on the cluster. The job has no cluster" in log
    assert results == expected != []


@pytest.mark.integration
async def test_a_sandboxed_flow_stays_on_its_machine_and_says_so(tmp_path):
    results, log, has_looked = await summed(tmp_path, Policy(confined=True, read=(FOLDER,)))
    assert "does not run on the cluster. The flow's sandbox" in log
    assert (results, has_looked) == ([sum(range(2000))], False)
