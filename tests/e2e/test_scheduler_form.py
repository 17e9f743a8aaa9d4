"""The form and the list of jupyter-scheduler run our flows, where that extension is installed."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from lab_driver import Lab, listed, make_lab, open_lab
from playwright.sync_api import Page, expect
from waiting import wait_until

pytestmark = [
    pytest.mark.long("features/jobs/routes/test_scheduler_adapter.py"),
    pytest.mark.e2e,
    pytest.mark.timeout(300),
]

FLOW = [
    {"id": "tab", "type": "tab", "env": [{"name": "factor", "type": "num", "value": "2"}]},
    {"id": "go", "type": "inject", "z": "tab", "props": [], "wires": [["out"]]},
    {
        "id": "out",
        "type": "python",
        "z": "tab",
        "wires": [],
        "code": "assert env.get('factor') == 7",
    },
]


@pytest.fixture
def scheduler_lab(tmp_path: Path, end: Callable[[Lab], None]) -> Iterator[Lab]:
    """A JupyterLab with jupyter-scheduler, which the development environment has switched off."""
    server = make_lab(tmp_path, collaborative=False)
    server.environment["JUPYTER_NO_CONFIG"] = "1"
    server.extensions = dict.fromkeys(("jupyterlab", "vgd_server", "jupyter_scheduler"), True)
    server.options = (
        f"--LabApp.app_settings_dir={tmp_path}/config/labconfig",
        f"--SchedulerApp.db_url=sqlite:///{tmp_path}/scheduler.sqlite",
    )
    server.start()
    yield server
    end(server)


def test_the_form_of_jupyter_scheduler_runs_a_flow(scheduler_lab: Lab, page: Page) -> None:
    (scheduler_lab.root / "plant.flow.json").write_text(json.dumps(FLOW))
    open_lab(page, scheduler_lab)
    listed(page, "plant.flow.json").click(button="right")
    page.locator(".lm-Menu-itemLabel", has_text="Create Job").click()
    # the form is reset when it hears which formats there are
    expect(page.get_by_role("checkbox", name="Results")).to_be_checked()
    page.get_by_title("Add new parameter").click()
    page.get_by_placeholder("Name", exact=True).fill("factor")
    page.get_by_placeholder("Value", exact=True).fill("7")
    page.keyboard.press("Tab")  # a field is looked at when it is left
    page.get_by_role("button", name="Create", exact=True).click()
    row = page.get_by_role("row", name="plant.flow.json")
    expect(row).to_be_visible()

    def is_over() -> bool:
        [job] = scheduler_lab.fetch("scheduler/jobs")["jobs"]
        return job["status"] in ("COMPLETED", "FAILED")

    wait_until(is_over, "the end of the job")
    page.get_by_role("button", name="Reload").click()  # the list is as new as its last loading
    expect(row).to_contain_text("Completed")
