"""A rollout that a job has started is rolled back: its run, the alerts and its code show that."""

import nbformat
import pytest
from patience import PATIENCE_S
from servers import TOKEN, always_up
from waiting import wait_until

from vgd_kernel.services.client import Client

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]

DEPLOY = """
import vgd_kernel as vgd
from vgd_kernel.model.errors import RolloutError

def deploy(score, rollout={"strategy": "judged", "duration_s": 3600}):
    flow = vgd.Flow("quality")
    scored = flow.inject(repeat=0.02).python(f"import os\\nreturn {{'payload': {score}}}")
    scored.fitness("payload", measure="value", limit=0.9).debug()
    return flow.deploy("quality", rollout=rollout, wait_s=120)
"""

FOLLOWED = """
good = deploy(1, "at-once").follow(check=True)
bad = deploy(0).follow()
vgd.result("verdict", [bad.verdict()[key] for key in ("revision", "verdict")])
try:
    bad.follow(check=True)
except RolloutError as error:
    vgd.result("error", str(error))
"""


@pytest.fixture(autouse=True)
def settings(tmp_path, monkeypatch):
    monkeypatch.setenv("VGD_WORKERS", "1")
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))


def run_job(client, file, code):
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(DEPLOY + code)])
    notebook.metadata.kernelspec = {"name": "python3", "display_name": "", "language": "python"}
    nbformat.write(notebook, file)
    job = client.create_job(str(file))["id"]
    run = client.wait_run(job, client.run_job(job)["id"], timeout_s=3 * PATIENCE_S)
    assert (run["state"], run["error"], run["files"]) == ("succeeded", "", [])
    return run


def rejections(client):
    alerts = client.alerts()["alerts"]
    return [each["summary"] for each in alerts if each["name"] == "VgdRolloutRejected"]


def test_a_job_that_follows_its_rollout_gets_the_verdict_a_warning_and_an_alert(tmp_path):
    with always_up(tmp_path) as served, Client(served.api, TOKEN) as client:
        run = run_job(client, tmp_path / "nightly.ipynb", FOLLOWED)
        assert run["warning"].startswith('Deployment "quality": Revision 2 was rolled back')
        assert 'payload at the fitness node "fitness: value": 0 vs.' in run["warning"]
        assert run["results"] == {"verdict": [2, "rolled back"], "error": run["warning"]}
        alerts = wait_until(lambda: rejections(client))
        assert alerts == ["The rollout of quality has rolled back revision 2."]

        # a new revision ends the alert, and a later rollback by a user is no rejection
        assert not run_job(client, tmp_path / "fix.ipynb", 'deploy(2, "at-once")')["warning"]
        client.rollback("quality", 1)
        wait_until(lambda: not rejections(client))


def test_a_finished_run_gets_the_warning_also_from_the_next_server(tmp_path):
    code = 'deploy(1, "at-once")\ndeploy("-100 if os.path.exists(\'worse\') else 1")'
    with always_up(tmp_path) as served, Client(served.api, TOKEN) as client:
        run = run_job(client, tmp_path / "nightly.ipynb", code)
        assert not run["warning"]
    with always_up(tmp_path) as served, Client(served.api, TOKEN) as client:
        (tmp_path / "worse").touch()
        warning = wait_until(lambda: client.runs(run["job"])[0].get("warning"))
        assert warning.startswith('Deployment "quality": Revision 2 was rolled back')
        assert warning.endswith("Revision 1 is running again as revision 3.")
