"""jupyter-scheduler's own jobs run as ours: notebooks and flows, with typed parameters."""

import json
from functools import partial
from pathlib import Path

import nbformat
import pytest
from waiting import until_value

pytestmark = [
    pytest.mark.integration,
    # jupyter-scheduler, as it is today with its own dependencies
    pytest.mark.filterwarnings("ignore:The declarative_mixin decorator"),
    pytest.mark.filterwarnings("ignore::DeprecationWarning"),
]

FORMATS = ["ipynb", "html", "json"]


@pytest.fixture
def jp_server_config(jp_server_config, tmp_path):
    jp_server_config["ServerApp"]["jpserver_extensions"]["jupyter_scheduler"] = True
    jp_server_config["SchedulerApp"] = {"db_url": f"sqlite:///{tmp_path}/scheduler.sqlite"}
    return jp_server_config


@pytest.fixture
def finished(jp_fetch):
    """Make a job as the form of jupyter-scheduler does, and return it when it has ended."""
    fetch = partial(jp_fetch, request_timeout=120)

    async def run(path, parameters):
        body = {
            "input_uri": path, "name": path, "runtime_environment_name": "vgd",
            "parameters": parameters, "output_formats": FORMATS,
        }  # fmt: skip
        made = await fetch("scheduler/jobs", method="POST", body=json.dumps(body))
        id = json.loads(made.body)["job_id"]

        async def look():
            return json.loads((await fetch("scheduler/jobs", id)).body)

        return await until_value(look, lambda job: job["status"] in ("COMPLETED", "FAILED"))

    return run


def results_of(serverapp, job):
    """Return what a job recorded, from the file that the form calls Results."""
    scheduler = serverapp.web_app.settings["scheduler"]
    paths = scheduler.get_staging_paths(scheduler.get_job(job["job_id"], False))
    assert nbformat.read(paths["ipynb"], 4).cells
    assert "<html" in Path(paths["html"]).read_text("utf-8")
    return json.loads(Path(paths["json"]).read_text("utf-8"))


async def test_notebooks_and_flows_run_with_the_types_that_they_declare(
    jp_serverapp, jp_root_dir, finished
):
    (jp_root_dir / "vgd.toml").write_text("flows.heavy_workers = 3")
    cells = [
        nbformat.v4.new_code_cell("rows = 2", metadata={"tags": ["parameters"]}),
        nbformat.v4.new_code_cell("import vgd_kernel; vgd_kernel.result('twice', rows * 2)"),
        nbformat.v4.new_code_cell(
            "import pathlib, vgd_kernel.settings as settings\n"
            "assert settings.read_settings(pathlib.Path.cwd()).flows.heavy_workers == 3"
        ),
    ]
    notebook = nbformat.v4.new_notebook(cells=cells)
    notebook.metadata.update(
        kernelspec={"name": "python3", "display_name": "x"}, language_info={"name": "python"}
    )
    nbformat.write(notebook, jp_root_dir / "report.ipynb")
    job = await finished("report.ipynb", {"rows": "21"})
    assert (job["status"], job["status_message"]) == ("COMPLETED", None)
    assert results_of(jp_serverapp, job) == {"twice": 42}

    flow = [
        {"id": "tab", "type": "tab", "env": [{"name": "factor", "type": "num", "value": "2"}]},
        {"id": "go", "type": "inject", "z": "tab", "props": [], "wires": [["out"]]},
        {"id": "out", "type": "python", "z": "tab", "wires": [],
         "code": "import vgd_kernel; vgd_kernel.result('half', env.get('factor') / 2)"},
    ]  # fmt: skip
    (jp_root_dir / "plant.flow.json").write_text(json.dumps(flow))
    job = await finished("plant.flow.json", {"factor": "7"})
    assert (job["status"], job["status_message"]) == ("COMPLETED", None)
    assert results_of(jp_serverapp, job) == {"half": 3.5}

    job = await finished("plant.flow.json", {"factor": "many"})
    assert job["status"] == "FAILED"
    assert "expected float, like its default 2" in job["status_message"]
