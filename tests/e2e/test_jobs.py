"""Jobs in JupyterLab: scheduled from a file's menu, watched, compared, changed and removed."""

from __future__ import annotations

import nbformat
import pytest
from axe import prepare
from lab_driver import Lab, listed, open_lab
from playwright.sync_api import Locator, Page, expect
from test_cluster import violations_of_panel

from vgd_kernel.services.client import Client

pytestmark = [pytest.mark.e2e, pytest.mark.shared, pytest.mark.timeout(300)]

RUN_S = 120
LONG_ID = 2**53 + 1


def write_report(lab: Lab) -> str:
    """Write a notebook with parameters that records a result, and fails when it is told to."""
    cells = [
        nbformat.v4.new_code_cell(
            'region = "north"\nrows = 20\nfail = False', metadata={"tags": ["parameters"]}
        ),
        nbformat.v4.new_code_cell(
            "import time\nfrom pathlib import Path\nfrom vgd_kernel import result\n"
            "while Path('hold').exists():\n    time.sleep(0.05)\n"
            "print('rows of', region)\nassert not fail, 'no data'\n"
            "result('mean', rows / 4); result('rows', rows)"
        ),
    ]
    notebook = nbformat.v4.new_notebook(cells=cells)
    notebook.metadata["kernelspec"] = {"name": "python3", "display_name": "Python 3"}
    notebook.metadata["language_info"] = {"name": "python"}
    nbformat.write(notebook, lab.root / "regions.ipynb")
    return "regions.ipynb"


def test_a_notebook_is_scheduled_watched_compared_changed_and_removed(lab: Lab, page: Page) -> None:
    with Client(lab.url, lab.token) as client:
        for other in client.jobs():  # of tests that had this server before
            client.remove_job(other["id"])
    write_report(lab)
    open_lab(page, lab)
    prepare(page)

    # 1. "Schedule…" in the menu of the file opens the form with its parameters.
    listed(page, "regions.ipynb").click(button="right")
    page.locator(".lm-Menu-itemLabel", has_text="Schedule…").click()
    panel = page.get_by_test_id("jobs")
    form = panel.get_by_test_id("job-form")
    expect(form.get_by_test_id("job-target")).to_have_value("regions.ipynb")
    expect(form.get_by_test_id("job-parameters.rows")).to_have_value("20")
    expect(form.get_by_test_id("job-next")).to_contain_text("at 08:00 every day")
    found = violations_of_panel(page, "jobs-form")

    # 2. What is wrong stands at its field, in the server's words.
    form.get_by_test_id("job-parameters.rows").fill("many")
    expect(form).to_contain_text("its default 20 has the type int")
    form.get_by_test_id("job-trigger.kind").select_option("cron")
    form.get_by_test_id("job-trigger.cron").fill("99 * * * *")
    expect(form).to_contain_text("Invalid cron expression '99 * * * *'")
    found += violations_of_panel(page, "jobs-wrong")
    form.get_by_test_id("job-parameters.rows").fill(str(LONG_ID))
    form.get_by_test_id("job-further-add").click()
    form.get_by_test_id("job-further-0-1").fill(f"[{LONG_ID}]")
    form.get_by_test_id("job-trigger.cron").fill("30 6 29 2 *")  # never due while this test runs
    expect(form.get_by_test_id("job-next")).to_contain_text("February")
    form.get_by_test_id("job-save").press("Enter")

    # 3. It runs when it is asked; the run tells its progress, its results, its log.
    job = panel.get_by_test_id("job-regions")
    job.get_by_test_id("job-regions-open").press("Enter")
    run_now(job, 1)
    first = job.get_by_test_id("run").first
    expect(first).to_contain_text("succeeded", timeout=RUN_S * 1000)
    first.get_by_test_id("run-open").click()
    expect(first).to_contain_text("mean")
    expect(first.get_by_text(str(LONG_ID), exact=True)).to_have_count(2)  # parameter and result
    first.get_by_test_id("run-log-open").click()
    expect(first.get_by_test_id("run-log")).to_contain_text("rows of north")
    found += violations_of_panel(page, "jobs-run")

    # 4. With other parameters it fails; two runs are compared, results are drawn.
    job.get_by_test_id("change").click()
    form.get_by_test_id("job-parameters.fail").check()
    form.get_by_test_id("job-save").click()
    job.get_by_test_id("job-regions-open").click()
    run_now(job, 2)
    expect(job).to_contain_text("no data", timeout=RUN_S * 1000)
    job.get_by_test_id("page-compare").click()
    expect(job.get_by_test_id("comparison")).to_contain_text("fail")
    found += violations_of_panel(page, "jobs-compare")
    job.get_by_test_id("page-results").click()
    expect(job.get_by_test_id("results").get_by_test_id("chart")).to_have_count(3)

    # 5. It runs again with what a run got, and ends when it is cancelled.
    job.get_by_test_id("page-runs").click()
    (lab.root / "hold").touch()
    job.get_by_test_id("run").first.get_by_test_id("run-open").click()
    job.get_by_test_id("run-again").click()
    expect(job.get_by_test_id("run")).to_have_count(3)
    last = job.get_by_test_id("run").first
    expect(last).to_contain_text("running", timeout=RUN_S * 1000)
    last.get_by_test_id("run-open").click()
    expect(last).to_contain_text(f"rows{LONG_ID}")
    expect(last).to_contain_text(f"[{LONG_ID}]")
    found += violations_of_panel(page, "jobs-going")
    last.get_by_test_id("run-cancel").click()
    expect(last.get_by_test_id("run-error")).to_contain_text("cancelled by")
    found += violations_of_panel(page, "jobs-cancelled")

    # 6. A past range is previewed, started and cancelled.
    job.get_by_test_id("page-backfill").click()
    job.get_by_test_id("backfill-start").fill("2016-01-01")
    job.get_by_test_id("backfill-end").fill("2024-12-31")
    expect(job.get_by_test_id("backfill-times")).to_contain_text("Feb 29, 2020 06:30")
    job.get_by_test_id("backfill-run").click()
    expect(job.get_by_test_id("backfill-status")).to_contain_text("0 of 3")
    expect(job.get_by_test_id("backfill-times")).to_contain_text("already queued")
    found += violations_of_panel(page, "jobs-backfill")
    job.get_by_test_id("backfill-cancel").click()
    expect(job.get_by_test_id("backfill-status")).to_contain_text("3 cancelled")
    job.get_by_test_id("page-runs").click()

    # 7. The executed copy opens; the job goes when that is confirmed.
    job.get_by_test_id("run-open").last.click()
    job.get_by_test_id("open-output").last.click()
    expect(page.locator(".jp-Notebook")).to_contain_text("rows of north")
    job.get_by_test_id("remove").click()
    job.get_by_test_id("remove-yes").click()
    expect(panel.get_by_test_id("no-jobs")).to_be_visible()
    assert found == [], "\n".join(found)


@pytest.mark.exhaustive
def test_the_form_opens_empty_and_tags_the_cell_of_a_parameter(lab: Lab, page: Page) -> None:
    cells = [nbformat.v4.new_code_cell(code) for code in ('town = "Oslo"', "print(town)")]
    notebook = nbformat.v4.new_notebook(cells=cells)
    notebook.metadata["kernelspec"] = {"name": "python3", "display_name": "Python 3"}
    nbformat.write(notebook, file := lab.root / "towns.ipynb")
    open_lab(page, lab)
    if not page.get_by_test_id("jobs").is_visible():
        page.locator(".jp-SideBar").get_by_role("tab", name="VisualGridDev: jobs").click()
    page.get_by_test_id("new-job").click()
    form = page.get_by_test_id("job-form")
    expect(form.get_by_test_id("job-next")).to_contain_text("every day")
    form.get_by_test_id("job-target").fill(file.name)
    form.get_by_test_id("job-further-add").click()
    form.get_by_test_id("job-further-0-0").fill("town")
    form.get_by_test_id("job-further-0-1").fill("Rome")
    expect(form).to_contain_text("would ignore the value for 'town'")
    form.get_by_test_id("job-tag-cell").click()
    expect(form.get_by_test_id("job-parameters.town")).to_have_value("Rome")
    expect(form).not_to_contain_text("would ignore")
    assert nbformat.read(file, 4).cells[0].metadata["tags"] == ["parameters"]
    form.get_by_test_id("job-cancel").click()


def run_now(job: Locator, count: int) -> None:
    """Run a job and wait until it has so many runs."""
    job.get_by_test_id("run-now").click()
    expect(job.get_by_test_id("run")).to_have_count(count)
