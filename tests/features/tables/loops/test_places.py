"""What the places of a loop share, and what happens without a cluster."""

from pathlib import Path

import pandas as pd
import pytest

import vgd_kernel as vgd
from vgd_kernel import Flow, col, equipment
from vgd_kernel.features.serving import replicas
from vgd_kernel.model.errors import RunFailedError

pytestmark = pytest.mark.usefixtures("in_empty_folder")


def test_the_threads_of_a_loop_share_one_model(monkeypatch, tmp_path):
    # The cached services of this process may have another test's models.
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.setattr("vgd_kernel.app.runtime_services", equipment.runtime_services.__wrapped__)
    loads, load = [], replicas.load
    Path("double.py").write_text("def predict(row):\n    return 2 * row['n']\n")
    vgd.ModelRegistry().add("double.py", "double", function="predict")
    monkeypatch.setattr(replicas, "load", lambda *x: loads.append(x) or load(*x))
    rows = Flow().add(pd.DataFrame({"n": range(6)})).for_each(at_once=3)
    table = rows.predict(model="double", column="twice").collect().output()
    assert (table["twice"].tolist(), len(loads)) == ([0, 2, 4, 6, 8, 10], 1)


@pytest.mark.exhaustive
def test_a_loop_fails_without_the_cluster_that_it_asks_for():
    flow = Flow()
    flow.add(pd.DataFrame({"n": [1]})).for_each(run_in="dask").write_table("${n}.csv")
    with pytest.raises(RunFailedError, match=r"none is available. Start `vgd serve`"):
        flow.run(wait=True)
    assert not Path("1.csv").exists()


@pytest.mark.exhaustive
def test_the_cluster_can_be_turned_on_after_a_first_run(monkeypatch):
    pd.DataFrame({"v": [1] * 1_000_000}).to_csv("t.csv", index=False)
    flow = Flow()
    flow.read_table("t.csv").filter_rows(col("v") > 1).write_table("none.csv")
    flow.run(wait=True)
    monkeypatch.setenv("VGD_TABLE_CLUSTER", "1")
    with pytest.raises(RunFailedError, match="there is no Dask cluster"):
        flow.run(wait=True)
