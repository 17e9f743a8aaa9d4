"""Jobs that a script in git defines with ``vgd job add``, on a real server."""

import json
from pathlib import Path

import nbformat
import pytest
from waiting import wait_until

import vgd_kernel as vgd
from vgd_kernel.cli.main import main
from vgd_kernel.model.errors import FlowError, ServerError
from vgd_kernel.services.client import Client

pytestmark = pytest.mark.integration

FLOW = [
    {"id": "t", "type": "tab"},
    {"id": "in", "type": "inject", "z": "t", "wires": [["out"]]},
    {"id": "out", "type": "debug", "z": "t", "wires": []},
]


@pytest.fixture
def platform(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    home = tmp_path / "flows"
    home.mkdir()
    monkeypatch.chdir(home)
    for name in ("orders", "payments", "mart"):
        (home / f"{name}.flow.json").write_text(json.dumps(FLOW))
    with Client.embedded(home) as platform:
        monkeypatch.setenv("VGD_SERVER_URL", platform.place.url)
        monkeypatch.setenv("VGD_SERVER_TOKEN", platform.place.token)
        for module in ("job", "base_job"):
            connect = f"vgd_kernel.features.jobs.notebook.{module}.connect"
            monkeypatch.setattr(connect, lambda **_: platform)
        yield platform


@pytest.fixture
def job(platform, capsys):
    def command(line, code=0):
        assert main(["job", *line.split()]) == code
        return capsys.readouterr()

    return command


def define(job):
    for name in ("orders", "payments"):
        job(f"add {name}.flow.json --cron @daily --timezone UTC --replace")
    return job("add mart.flow.json --after orders --after payments --replace")


def test_a_definition_can_be_applied_again(platform, job):
    define(job)
    before = platform.jobs()
    assert define(job).err == ""
    assert platform.jobs() == before

    job("add orders.flow.json --every 6h --retries 2 --paused --replace")
    assert "lost these settings: retries" in job("add orders.flow.json --every 8h --replace").err
    job("add mart.flow.json --name orders --every 9h --replace")
    orders = platform.job(before[0]["id"])
    assert (orders["when"], orders["target"]) == ("every 9 h", "mart.flow.json")
    assert (orders["paused"], orders["retries"]["times"], len(platform.jobs())) == (True, 0, 3)
    assert "cycle" in job("add mart.flow.json --name orders --after mart --replace", 2).err

    assert "pass --replace" in job("add payments.flow.json").err
    third = job("add payments.flow.json --json")
    assert (third.err, "pass --replace" in json.loads(third.out)["warnings"][0]) == ("", True)
    assert "unclear which one" in job("add payments.flow.json --replace", 2).err
    assert "only with one" in job("add mart.flow.json --after a --after b --when end", 2).err


@pytest.mark.filterwarnings("ignore:The job has no parameter for the due time")
def test_lists_name_the_parents_and_a_backfill_reports_what_waits(platform, job, capsys):
    define(job)
    orders, payments, mart = vgd.jobs()
    report = vgd.schedule("mart.flow.json", [mart], name="report")
    assert report.status()["when"] == f"after success of {mart.id}"
    assert "after success of mart," in repr(report)
    with pytest.raises(FlowError, match="pass None"):
        vgd.schedule("mart.flow.json", [])

    waits = "mart is missing 2026-03-01 to 2026-03-02: It waits for payments, which has not run."
    assert waits in job("backfill orders --from 2026-03-01 --to 2026-03-02").out
    assert waits in job("backfill orders").out
    for listing in (job("list").out, job("show mart").out, repr(mart), mart._repr_html_()):
        assert "after success of orders and payments" in listing
        assert "waiting for payments (has not run for 2026-03-02 and earlier)" in listing

    nothing_to_run = orders.backfill("2026-03-01", "2026-03-02")
    assert (nothing_to_run.id, waits in capsys.readouterr().err) == ("", True)
    report.remove()
    assert payments.backfill("2026-03-01", "2026-03-01").missed() == []
    again = json.loads(job("backfill orders --from 2026-03-01 --to 2026-03-02 --json").out)
    assert [(each["name"], each["day"]) for each in again["missed"]] == [("mart", "2026-03-02")]


@pytest.mark.parametrize("engine", ["airflow", "argo"])
def test_an_export_says_that_it_does_not_follow_the_parents(platform, job, capsys, engine):
    define(job)
    kernel = {"kernelspec": {"name": "python3", "display_name": "Python 3", "language": "python"}}
    nbformat.write(nbformat.v4.new_notebook(metadata=kernel), "mart.ipynb")
    workflow = vgd.Flow("workflow")
    workflow.notebook("mart.ipynb")
    workflow.save("workflow.flow.json")
    assert main(["export", engine, "workflow.flow.json", "--like", "mart"]) == 0
    assert "only on demand, not after success of orders and payments" in capsys.readouterr().err


@pytest.mark.filterwarnings("ignore:The job has no parameter for the due time")
def test_a_day_is_appended_again_only_if_that_is_confirmed(job):
    Path("day.csv").write_text("id\n1\n")
    flow = vgd.Flow("load")
    flow.read_table("day.csv").write_table("history.csv", append=True)
    load = vgd.schedule(flow.save("load.flow.json"), "0 6 * * *")
    assert load.run(due_time="2026-03-02")["outside_files"] == ["history.csv"]
    with pytest.raises(ServerError, match=r"history\.csv for 2026-03-02") as refusal:
        load.run(due_time="2026-03-02")
    assert refusal.value.status == 409
    assert "--append-again" in job("run load --due 2026-03-02T09:00", 2).err
    assert "already appended" in job("backfill load --from 2026-03-02 --to 2026-03-02").out
    assert Path("history.csv").read_text().split() == ["id", "1"]
    job("run load --due 2026-03-02 --append-again")
    assert load.backfill("2026-03-02", "2026-03-02", append_again=True).status()["done"] == 1
    assert Path("history.csv").read_text().split() == ["id", "1", "1", "1"]


def test_a_drain_waits_for_running_jobs_and_names_those_that_a_restart_repeats(platform, job):
    flow = vgd.Flow("slow")
    code = "import os, time\nwhile not os.path.exists('end'):\n    time.sleep(0.05)"
    flow.inject().python(code=code)
    slow = vgd.schedule(flow.save("slow.flow.json"), None)
    for _ in range(2):
        slow.run(wait=False)
    wait_until(lambda: "running" in set(slow.runs()["state"]))
    lines = job("drain --wait 0.1", 1).err.splitlines()
    assert lines[0] == "Waiting up to 0.1 s for these jobs to finish: slow."
    assert lines[1].startswith("Job slow is still running")
    assert lines[1].endswith("A restart will repeat it.")
    Path("end").touch()
    assert "still running" not in job("drain").err
    assert list(slow.runs()["state"]) == ["queued", "succeeded"]
