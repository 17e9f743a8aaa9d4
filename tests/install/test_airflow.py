"""An exported workflow on a real Airflow, in an environment that has nothing of ours."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from environments import call, install, make_environment
from sample_workflow import ODD, RESULTS, row, sample_flow, write_notebook

from vgd_kernel.features.jobs.running.results import notebook_results

pytestmark = [pytest.mark.install, pytest.mark.timeout(900)]

FAILS_ONCE = """\
from pathlib import Path
if not Path("tried").exists():
    Path("tried").touch()
    raise RuntimeError("the first try fails")
"""

# One process: each start of Airflow's command line costs five seconds.
DRIVER = """\
import functools, json, pathlib, pendulum
from airflow.utils import db
db.initdb()

from airflow.dag_processing.dagbag import DagBag
from airflow.serialization.encoders import coerce_to_core_timetable
from airflow.timetables.base import TimeRestriction

# no ports, which another process could take before a kernel binds them
from jupyter_client.manager import AsyncKernelManager as Kernels
sockets = {"transport": "ipc", "ip": str(pathlib.Path("kernel").absolute())}
Kernels.__init__ = functools.partialmethod(Kernels.__init__, **sockets)

bag = DagBag("dags")
assert not bag.import_errors, bag.import_errors
facts = {}
for name, dag in bag.dags.items():
    since = TimeRestriction(pendulum.datetime(2040, 1, 7), None, catchup=True)
    first = coerce_to_core_timetable(dag.timetable).next_dagrun_info(
        last_automated_data_interval=None, restriction=since
    )
    facts[name] = {"next": first and first.run_after.isoformat()}
dag = bag.dags["weekly_report"]
run = dag.test(run_conf={"site": "south", "note": None, "sizes": [3, 4.5], "tags": None})
facts["run"] = {
    "state": run.state,
    "tries": {each.task_id: each.try_number for each in run.get_task_instances()},
    "waits_for": {task.task_id: sorted(task.upstream_task_ids) for task in dag.tasks},
    "limits_s": [task.execution_timeout.total_seconds() for task in dag.tasks],
}
pathlib.Path("facts.json").write_text(json.dumps(facts))
"""


@pytest.mark.long("features/jobs/exporting/test_airflow_code.py")
def test_airflow_runs_the_notebooks_in_order_with_their_values_and_retries(tmp_path: Path) -> None:
    programs = make_environment(tmp_path / "environment")
    install(programs, "--no-deps", "-r", Path(__file__).with_name("airflow.lock"))
    dags = tmp_path / "dags"
    dags.mkdir()
    flow = sample_flow(dags, first_of_report=FAILS_ONCE)
    defaults = {"site": "north", "remark": ODD, "note": "", "sizes": [1, 2], "tags": []}
    rows = [{"name": k, "type": "json", "value": json.dumps(v)} for k, v in defaults.items()]
    flow.update("tab", {"env": rows})
    flow["count"].set(parameters=[row(name, name, "env") for name in ("note", "sizes", "tags")])
    write_notebook(
        dags / "count {x}.ipynb", "rows = 0\nnote = 'x'\nsizes = []\ntags = ['x']",
        {"total": "rows * 2"}, "assert (note, sizes, tags) == ('', [3, 4.5], [])\nimport os\n"
        "assert os.environ['VGD_DUE_TIME'].endswith(('+01:00', '+02:00'))",
    )  # fmt: skip
    codes = {
        "weekly": flow.to_airflow(
            "0 7 * * 1-5", timezone="Europe/Berlin", timeout_s=600,
            retries={"times": 1, "delay_s": 0, "factor": 1},
        ),
        "often": flow.to_airflow(900, name="often", catch_up="all", paused=True),
        "once": flow.to_airflow({"kind": "once", "at": "2040-01-07T01:00+01:00"}, name="once"),
        "asked": flow.to_airflow(name="asked"),
    }  # fmt: skip
    for name, code in codes.items():
        (dags / f"{name}.py").write_text(code, "utf-8")

    call(
        programs / "python", "-c", DRIVER, cwd=tmp_path,
        AIRFLOW_HOME=str(tmp_path), AIRFLOW__CORE__LOAD_EXAMPLES="false",
        JUPYTER_DATA_DIR=str(tmp_path / "jupyter"), IPYTHONDIR=str(tmp_path / "ipython"),
    )  # fmt: skip

    facts = json.loads((tmp_path / "facts.json").read_text("utf-8"))
    assert facts.pop("run") == {
        "state": "success",
        "tries": {"load_data": 1, "count": 1, "report": 2},
        "waits_for": {"load_data": [], "count": ["load_data"], "report": ["count", "load_data"]},
        "limits_s": [600, 600, 600],
    }
    assert {name: dag["next"] for name, dag in facts.items()} == {
        "weekly_report": "2040-01-09T06:00:00+00:00",  # Monday, 7:00 in Berlin
        "often": "2040-01-07T00:00:00+00:00",
        "once": "2040-01-07T00:00:00+00:00",
        "asked": None,
    }
    copy = json.loads((dags / "out/last.ipynb").read_text("utf-8"))
    assert notebook_results(copy) == {"summary": RESULTS["summary"]}
