"""The Devices panel, with a real worker among the rows of a large fleet."""

import pytest
from axe import prepare, violations
from lab_driver import choose, open_lab, picture, set_theme
from playwright.sync_api import expect
from processes import VGD, Processes
from waiting import wait_until

from vgd_kernel.services.client import Client

pytestmark = [pytest.mark.e2e, pytest.mark.long("web/features/devices/model/devices.test.ts")]


def add_fleet(route, model):
    others = [
        model | {
            "name": f"meter-{n}", "backlog": n % 50 * n, "flows": ["readings"],
            "labels": {"role": "meter", "site": f"plant-{n % 12}"},
            "online": n % 40 > 0, "state": "online" if n % 40 else "offline",
            "last_seen": model["last_seen"] - n * 900,
            "clones": int(n == 7), "problem": "A clone was refused." * (n == 7),
        }
        for n in range(1, 200)
    ]  # fmt: skip
    route.fulfill(json={"devices": route.fetch().json()["devices"] + others})


def test_a_device_is_found_labeled_restarted_and_removed(plain_lab, page, tmp_path, request):
    processes = Processes(tmp_path)
    request.addfinalizer(processes.end)
    with Client(plain_lab.url, plain_lab.token) as client:
        scheduler = wait_until(lambda: client._call("GET", "workers")["scheduler"])
        worker = processes.start(*VGD, "worker", scheduler, "--name=gate", "--label=role=gate")
        (model,) = wait_until(lambda: [each for each in client.devices() if each["disk_bytes"]])
        page.route("**/vgd/api/devices?*", lambda route: add_fleet(route, model))
        open_lab(page, plain_lab)
        prepare(page)
        choose(page, "View", "Devices")
        panel = page.get_by_test_id("devices")
        rows, gate = panel.locator("tbody tr"), panel.get_by_test_id("device-gate")

        def click(name):
            panel.get_by_role("button", name=name, exact=True).click()

        expect(rows).to_have_count(200)
        click("gate")
        panel.get_by_role("textbox", name="Labels").fill("site=<b>north</b>")
        click("Save labels")
        expect(gate).to_contain_text("site=<b>north</b>")
        assert client.device("gate")["labels"] == {"site": "<b>north</b>"}
        click("Show log")
        expect(panel.get_by_role("log")).to_contain_text("Worker gate is listening")
        picture(page, "devices-light")

        click("Backlog"), click("Backlog")
        expect(rows.first).to_contain_text("meter-199")
        panel.get_by_label("Filter devices").fill("site=plant-4")
        expect(rows).to_have_count(17)
        assert violations(page, "devices", ".vgd-devices") == []
        set_theme(page, "Dark")
        picture(page, "devices-dark")
        panel.get_by_label("Filter devices").fill("north")

        first = client.device_log("gate")[0]
        click("Restart worker")
        wait_until(lambda: client.device_log("gate")[0] != first, despite=Exception)
        worker.terminate()
        click("Remove…"), click("Remove")
        expect(rows).to_have_count(0)
        page.unroute_all(behavior="ignoreErrors")
