"""Jobs and their runs as a notebook shows them."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from vgd_kernel.features.jobs.notebook import base_job, flow_methods
from vgd_kernel.features.jobs.notebook import job as job_module
from vgd_kernel.features.jobs.notebook.job import Job
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.flow import Flow
from vgd_kernel.services.software import software


def ran(id: str, state: str = "succeeded", **more: Any) -> dict[str, Any]:
    return {
        "id": id, "state": state, "cause": "schedule", "scheduled": 1000.0, "started": 1000.0,
        "finished": 1002.5, "parameters": {"n": 1}, "results": {}, "error": "", **more,
    }  # fmt: skip


RUNS = [
    ran("r4", "running", started=4000.0, finished=None),
    ran("r3", started=3000.0, finished=3004.0, parameters={"n": 2},
        results={"score": 0.9, "rows": 10, "best": "tree"}),
    ran("r2", "failed", started=2000.0, finished=2001.0, error="cell 3: <no> data"),
    ran("r1", results={"score": 0.7, "best": "line"}),
]  # fmt: skip


class FakeClient:
    """A server with one job."""

    def __init__(self) -> None:
        self.made: dict[str, Any] = {}

    def software(self) -> dict[str, Any]:
        return software()

    def jobs(self) -> list[dict[str, Any]]:
        return []

    def job(self, id: str) -> dict[str, Any]:
        return {
            "id": id, "name": "nightly", "target": "a.ipynb", "paused": False, "last_run": RUNS[0],
            "trigger": {"kind": "cron", "cron": "0 6 * * *", "timezone": "UTC"},
            "parameters": {"n": 1}, "next_run": 1e9,
        }  # fmt: skip

    def runs(self, id: str) -> list[dict[str, Any]]:
        return RUNS

    def run_job(self, id: str, parameters: object, resume: str, due_time: str) -> dict[str, Any]:
        return {**RUNS[2], "output": "runs/a/a.ipynb", "files": ["runs/a/table.csv"]}

    def retry_warnings(self, id: str, run: str, due_time: str) -> list[str]:
        return []

    def run_log(self, id: str, run: str) -> dict[str, Any]:
        return {"text": f"printed by {run}", "next": 1}

    def create_job(self, target: str, **fields: Any) -> dict[str, Any]:
        self.made = {"target": target, **fields}
        return {"id": "j1"}


@pytest.fixture
def client(monkeypatch: pytest.MonkeyPatch) -> FakeClient:
    client = FakeClient()
    for module in (base_job, flow_methods, job_module):
        monkeypatch.setattr(module, "connect", lambda **_: client)
    return client


@pytest.mark.usefixtures("client")
def test_the_runs_are_a_table_with_times_and_durations() -> None:
    table = Job("j1").runs()
    assert list(table.columns[:3]) == ["id", "state", "cause"]
    assert list(table["duration_s"])[1:] == [4.0, 1.0, 2.5]
    assert str(table["started"][3]) == "1970-01-01 00:16:40+00:00"


@pytest.mark.usefixtures("client")
def test_two_runs_are_compared_value_by_value() -> None:
    table = Job("j1").compare()
    assert list(table.loc[("result", "score")])[:3] == [0.7, 0.9, True]
    assert table.loc[("result", "score"), "difference"] == pytest.approx(0.2)
    assert list(table.loc[("result", "rows")])[:3] == [None, 10, True]
    assert list(table.loc[("parameter", "n")]) == [1, 2, True, 1]
    assert not table.loc[("run", "state"), "changed"]
    assert Job("j1").compare("r2", "r1").loc[("run", "state"), "before"] == "failed"
    with pytest.raises(FlowError, match="Its runs: r4, r3"):
        Job("j1").compare("r9")


@pytest.mark.usefixtures("client")
def test_results_that_are_numbers_are_drawn_over_the_runs() -> None:
    score, rows, took = Job("j1").figure().data
    assert (score.y, score.text) == ((0.7, 0.9), ("n = 1", "n = 2"))
    assert rows.y == (10,)
    assert took.y == (2.5, 1.0, 4.0)
    assert len(Job("j1").figure("score").data) == 2


@pytest.mark.usefixtures("client")
def test_a_job_shows_its_schedule_and_last_runs() -> None:
    html = Job("j1")._repr_html_()
    assert "cell 3: &lt;no&gt; data" in html
    assert "0 6 * * *" in html
    assert Job("j1").log() == "printed by r4"


@pytest.mark.usefixtures("client")
def test_a_run_is_a_dict_that_shows_itself() -> None:
    run = Job("j1").run(wait=False)
    assert run["state"] == "failed"
    html = run._repr_html_()
    for text in ("1.0 s", "runs/a/table.csv", "cell 3: &lt;no&gt; data", "<td>n</td><td>1</td>"):
        assert text in html


def halved(payload: float) -> float:
    return payload / 2


def test_a_flow_is_saved_and_scheduled(client: FakeClient, tmp_path: Path) -> None:
    flow = Flow("plant", [{"id": "tab", "type": "tab", "env": []}])
    flow.path = tmp_path / "plant.flow.json"
    job = flow.schedule(
        "0 6 * * *", parameters={"city": "Oslo"}, timezone="Europe/Berlin", timeout_s=60
    )
    assert job.id == "j1"
    assert json.loads(flow.path.read_text())[0]["id"] == "tab"
    assert client.made == {
        "target": str(flow.path), "name": "plant", "parameters": {"city": "Oslo"}, "timeout_s": 60,
        "trigger": {"kind": "cron", "cron": "0 6 * * *", "timezone": "Europe/Berlin"},
    }  # fmt: skip

    flow.node(halved)
    flow.add("halved", z="tab")
    flow.schedule(60)
    assert client.made["target"] == str(tmp_path / "plant.scheduled.flow.json")
    assert '"type": "python"' in (tmp_path / "plant.scheduled.flow.json").read_text()
    assert '"type": "halved"' in flow.path.read_text(), "what a person drew stays"

    flow.insert({"id": "a", "type": "unheard of", "z": "tab", "wires": []})
    flow.schedule(60)
    assert "unheard of" in (tmp_path / "plant.scheduled.flow.json").read_text()
