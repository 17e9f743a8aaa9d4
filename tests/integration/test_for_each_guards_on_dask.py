"""Items on the workers get the run's secrets, sandbox and models, and end with their job."""

from pathlib import Path

import nbformat
import pandas as pd
import pytest
from processes import is_alive, whole_lines
from test_for_each_on_dask import server, site  # noqa: F401 - fixtures
from waiting import wait_until

import vgd_kernel as vgd
from vgd_kernel import Flow, equipment
from vgd_kernel.model.errors import RunFailedError

pytestmark = [pytest.mark.long("integration/test_for_each_on_dask.py"), pytest.mark.timeout(600)]

SECRET = "blue-horse-staple-42"


def test_a_notebook_gets_a_secret_that_only_the_run_has_and_its_copy_masks_it(monkeypatch):
    monkeypatch.setenv("VGD_SECRET_VALUE_PHRASE", SECRET)  # it is never passed on as a variable
    code = "import vgd_kernel as vgd\nprint('got', word)\nvgd.result('backwards', word[::-1])"
    cells = [
        nbformat.v4.new_code_cell("word = ''", metadata={"tags": ["parameters"]}),
        nbformat.v4.new_code_cell(code),
    ]
    kernel = {"name": "python3", "display_name": "Python 3", "language": "python"}
    notebook = nbformat.v4.new_notebook(cells=cells, metadata={"kernelspec": kernel})
    nbformat.write(notebook, "load.ipynb")
    each = Flow().for_each(n=[1], run_in="dask")
    table = each.notebook("load.ipynb", parameters={"word": "${secret:phrase}"}).collect().output()
    assert table["backwards"].tolist() == [SECRET[::-1]]
    assert "got [secret]" in Path(table["notebook"][0]).read_text()
    files = [path for path in Path().rglob("*") if path.is_file()]
    assert [path for path in files if SECRET.encode() in path.read_bytes()] == []


def test_a_sandbox_confines_the_code_and_the_steps_of_the_items():
    def peek(df, name):
        if name == "b":
            Path("private.csv").read_text()
        return df

    for name in ("a", "b", "private"):
        Path(f"{name}.csv").write_text("km\n1\n")
    flow = Flow()
    flow.sandbox(read=["a.csv", "b.csv"])
    each = flow.for_each({"name": ["a", "b", "private"]}, run_in="dask")
    each.read_table("${name}.csv", name="read").pipe(peek).collect(max_failed=2)
    items = flow.run(wait=True).items()
    assert items["state"].tolist() == ["done", "failed", "failed"]
    for step, error in zip(("peek", "read"), items["error"][1:], strict=True):
        assert f'step "{step}"' in error
        assert "private.csv" in error
        assert "sandbox" in error.lower()


def test_canceling_a_job_ends_its_items_on_the_workers(server):  # noqa: F811 - the fixture
    def wait(n):
        import os
        import time

        import loop_helpers

        loop_helpers.note("pids", os.getpid())
        time.sleep(600)

    flow = Flow("waits")
    flow.for_each(n=[1, 2, 3], at_once=2, run_in="dask").pipe(wait).collect()
    job = flow.schedule(None)
    run = job.run(wait=False)
    wait_until(lambda: len(whole_lines(Path("pids"))) == 2, "two items")
    server.cancel_run(job.id, run["id"])
    pids = [int(pid) for pid in whole_lines(Path("pids"))]
    wait_until(lambda: not any(map(is_alive, pids)), "their end")
    assert server.wait_run(job.id, run["id"])["state"] == "cancelled"
    assert len(whole_lines(Path("pids"))) == 2


def test_a_worker_uses_the_runs_model_and_never_its_own_of_that_name(monkeypatch, tmp_path):
    Path("theirs.py").write_text("def predict(row):\n    return 0\n")
    Path("ours.py").write_text("def predict(row):\n    return 2 * row['n']\n")
    of_workers = vgd.ModelRegistry()
    of_workers.add("theirs.py", "twice", function="predict")
    with monkeypatch.context() as patch:
        patch.setenv("VGD_STATE_DIR", str(tmp_path))
        vgd.ModelRegistry().add("ours.py", "twice", function="predict")
    own = tmp_path / "models"
    monkeypatch.setattr("vgd_kernel.features.serving.run_services.models_folder", lambda _: own)
    monkeypatch.setattr("vgd_kernel.app.runtime_services", equipment.runtime_services.__wrapped__)

    flow = Flow()
    rows = flow.add(pd.DataFrame({"n": [4]})).for_each(run_in="dask")
    end = rows.predict("twice", column="y").collect()
    with pytest.raises(RunFailedError, match=r"version 1 of twice\) is missing"):
        flow.run(wait=True)
    of_workers.add("ours.py", "other-name", function="predict")
    assert flow.run(wait=True).output(end)["y"].tolist() == [8]
