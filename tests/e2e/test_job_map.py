"""The map of jobs and datasets in JupyterLab: a stale result is found and brought up to date."""

from __future__ import annotations

import pandas as pd
import pytest
from axe import prepare, violations
from lab_driver import Lab, choose_command, open_lab
from playwright.sync_api import Page, expect

from vgd_kernel import Flow
from vgd_kernel.services.client import Client

pytestmark = [pytest.mark.e2e, pytest.mark.shared, pytest.mark.timeout(300)]

RUN_MS = 120_000


def test_a_stale_result_is_found_and_brought_up_to_date(lab: Lab, page: Page) -> None:
    (lab.root / "export.csv").write_text("region,amount\nnorth,3\nsouth,4\n")
    load, mart = Flow("load"), Flow("mart")
    load.read_table("export.csv").sql(table="orders", if_exists="replace", file="shop.db")
    mart.read_table("shop.db", sheet="orders").write_table("history.csv", append=True)
    with Client(lab.url, lab.token) as client:
        for other in client.jobs():  # of tests that had this server before
            client.remove_job(other["id"])
        for flow, name in ((load, "load"), (mart, "mart")):
            flow.save(lab.root / f"{name}.flow.json")
            job = client.create_job(f"{name}.flow.json")["id"]
            assert client.wait_run(job, client.run_job(job)["id"])["state"] == "succeeded"
    open_lab(page, lab)
    prepare(page)

    # 1. The Jobs panel opens the map, with the datasets that the runs have recorded.
    choose_command(page, "Show Jobs")
    page.get_by_test_id("show-map").click()
    details, history = (
        page.get_by_test_id("map-details"),
        page.get_by_test_id("map-dataset-history.csv"),
    )
    expect(history).to_contain_text("2 rows")
    expect(history).to_have_attribute("data-state", "fresh")
    expect(page.get_by_test_id("map-stage").locator(".react-flow__edge")).to_have_count(4)
    expect(page.get_by_test_id("map-note")).to_contain_text("local files")

    # 2. A changed input makes it stale. A click says why, and shows the run that wrote it.
    (lab.root / "export.csv").write_text("region,amount\nwest,5\n")
    expect(history).to_have_attribute("data-state", "stale")
    history.click()
    expect(details.get_by_test_id("map-reason")).to_contain_text("orders")
    expect(details.get_by_test_id("run")).to_have_attribute("data-state", "succeeded")
    problems = violations(page, "job-map", ".vgd-jobmap")

    # 3. The plan comes first, and the job that appends needs confirmation.
    page.get_by_test_id("map-refresh").click()
    expect(details.get_by_test_id("refresh-start")).to_be_disabled()
    problems += violations(page, "job-map-plan", ".vgd-jobmap")
    details.get_by_test_id("refresh-step-mart").get_by_role("checkbox").check()
    details.get_by_test_id("refresh-start").click()
    expect(details).to_contain_text("All runs succeeded", timeout=RUN_MS)
    expect(history).to_have_attribute("data-state", "fresh")
    assert list(pd.read_csv(lab.root / "history.csv")["amount"]) == [3, 4, 5]

    # 4. The view moves to show added jobs.
    with Client(lab.url, lab.token) as client:
        for number in range(12):
            client.create_job("load.flow.json", name=f"more-{number}")
    expect(page.get_by_test_id("map-job-more-11")).to_be_attached()
    for box in page.get_by_test_id("map-stage").locator(".vgd-jobmap-node").all():
        expect(box).to_be_in_viewport(ratio=0.9)
    with Client(lab.url, lab.token) as client:
        for job in client.jobs():
            if job["name"].startswith("more-"):
                client.remove_job(job["id"])

    # 5. A job leads to its file.
    page.get_by_test_id("map-job-load").press("Enter")
    details.get_by_test_id("map-open-target").click()
    expect(page.locator(".lm-TabBar-tab.lm-mod-current", has_text="load.flow.json")).to_be_visible()
    assert problems == []
