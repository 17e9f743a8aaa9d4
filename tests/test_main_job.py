"""The main job from end to end: the first notebook, a scheduled job and a deployment."""

import csv

import pytest
from guide_runs import NOTEBOOKS, Guide, running_guide
from patience import PATIENCE_S
from waiting import wait_until

from vgd_kernel import Flow

pytestmark = [pytest.mark.starts("python"), pytest.mark.timeout(600)]


@pytest.fixture(scope="module")
def guide(tmp_path_factory):
    with running_guide(tmp_path_factory.mktemp("guide")) as started:
        yield started


@pytest.fixture
def server_environment(guide, monkeypatch):
    monkeypatch.chdir(guide.folder / "1_start")
    monkeypatch.setenv("VGD_SERVER_URL", guide.server.place.url)
    monkeypatch.setenv("VGD_SERVER_TOKEN", guide.server.place.token)


def test_the_first_notebook_runs_schedules_and_deploys_flows(guide: Guide) -> None:
    results = guide.results("1_start/1_first_flow")
    revenue: dict[str, float] = {}
    rows = list(csv.DictReader((NOTEBOOKS / "1_start/sales.csv").read_text("utf-8").splitlines()))
    for row in rows:
        amount = int(row["units"]) * float(row["price"])
        revenue[row["region"]] = revenue.get(row["region"], 0) + amount
    assert results["revenue"] == revenue
    assert results["large_orders"] == sum(int(row["units"]) > 40 for row in rows)
    assert (results["deployment"], results["greeting"]) == ("running", "Hello, Ada")
    assert results["report"] == "succeeded"
    assert "morning report" in results["scheduled"]
    assert list((guide.folder / "1_start/runs").glob("*/daily-sales.report.html"))
    size = guide.begin("1_start/1_first_flow").result().output.stat().st_size
    assert size < 600_000, "the notebook holds the state of its widgets"


def test_the_flow_that_the_first_notebook_makes_is_the_one_in_the_folder(guide: Guide) -> None:
    guide.results("1_start/1_first_flow")
    made = (guide.folder / "1_start/first.flow.json").read_text("utf-8")
    assert made == (NOTEBOOKS / "1_start/first.flow.json").read_text("utf-8")


@pytest.mark.usefixtures("server_environment")
def test_a_job_runs_a_flow_and_records_its_result() -> None:
    flow = Flow("orders")
    flow.read_table("sales.csv").python("return {'payload': len(msg['payload'])}").debug(
        name="rows"
    )
    run = flow.schedule("0 6 29 2 *").run(timeout_s=PATIENCE_S)
    orders = len((NOTEBOOKS / "1_start/sales.csv").read_text("utf-8").splitlines()) - 1
    assert (run["state"], run["results"]) == ("succeeded", {"rows": orders})


@pytest.mark.usefixtures("server_environment")
def test_a_deployment_answers_from_a_dask_worker() -> None:
    flow = Flow("doubling")
    code = "import sys\nreturn {'payload': [2 * msg['payload'], sys.argv[1:2]]}"
    flow.add("python", code=code, name="double") >> flow.add("debug", name="out")
    deployment = flow.deploy(wait_s=PATIENCE_S)
    assert deployment.state == "running", deployment.status()
    deployment.send("double", 21)
    (message,) = wait_until(lambda: deployment.messages("out"))
    assert message["payload"] == [42, ["worker"]]
