"""A bad revision under load: the person sees what happened, why, and what was done."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from axe import prepare, violations
from lab_driver import Lab, choose, make_lab, open_lab
from playwright.sync_api import Page, expect
from waiting import wait_until

from vgd_kernel.services.client import Client

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(400)]

GOOD = "return msg"
BAD = 'return {"payload": msg["price"]}'


def shop(code: str) -> list[dict[str, Any]]:
    return [
        {"id": "tab", "type": "tab", "label": "Main"},
        {"id": "orders", "type": "inject", "z": "tab", "repeat": "0.01", "wires": [["price"]]},
        {"id": "price", "type": "python", "z": "tab", "name": "look up <price>", "code": code,
         "wires": [[]]},
    ]  # fmt: skip


@pytest.fixture
def watchful_lab(tmp_path: Path, end: Callable[[Lab], None]) -> Iterator[Lab]:
    """A JupyterLab whose healing looks ten times as often as usual."""
    server = make_lab(tmp_path, collaborative=False)
    server.environment |= {
        "VGD_METRICS_INTERVAL_S": "0.5",
        "VGD_WORKERS": "1",
        "VGD_HEAL_PER_HOUR": "20",  # a busy machine may call for other remedies first
    }
    server.start()
    yield server
    end(server)


@pytest.mark.long("web/features/monitoring/lab/operations.test.tsx")
def test_the_person_sees_what_happened_why_and_what_was_done(watchful_lab: Lab, page: Page) -> None:
    with Client(watchful_lab.url, watchful_lab.token) as client:
        client.deploy("shop", shop(GOOD))
        open_lab(page, watchful_lab)
        prepare(page)
        choose(page, "View", "Operations")
        panel = page.get_by_test_id("operations")
        row = panel.get_by_test_id("flow-shop")

        # 1. The flow works, for long enough that healing knows what is normal.
        def has_record() -> bool:
            series = client.series("vgd_flow_inputs_per_second", flow="shop", span_s=120)
            return sum(value > 10 for it in series for value in it["values"]) >= 10

        wait_until(has_record, "ten rounds with messages")
        expect(row).to_contain_text("healthy, revision 1")
        client.deploy("shop", shop(BAD))

        # 2. What happened, why, and what was done.
        incident = panel.get_by_test_id("incident").filter(has_text="revision 2").last
        expect(incident).to_contain_text(re.compile(r'"look up <price>" fails on .*KeyError'))
        remedy = incident.get_by_test_id("remedy").first
        expect(remedy).to_contain_text("from revision 2 to revision 1")
        expect(panel.get_by_test_id("revision").nth(1)).to_contain_text("rolled back")
        expect(row).to_contain_text("revision 3")
        expect(panel.get_by_test_id("tiles")).to_contain_text(re.compile(r"1 of \d deployments"))

        # 3. The time line has it too, and names the node when it is that of the flow.
        row.get_by_role("button").click()
        time_line = panel.get_by_test_id("time-line")
        expect(time_line).to_contain_text("Errors per second, in look up <price>")
        assert violations(page, "operations", ".vgd-ops") == []

        # 4. The person has a say.
        remedy.get_by_role("button", name="Disable").click()
        expect(panel.get_by_test_id("rule")).to_contain_text("Disabled: roll back for shop")

        # 5. Time is turned back to before it all, and forward again.
        panel.get_by_role("button", name="Earlier").click()
        expect(panel).to_contain_text("No data for this time range.")
        panel.get_by_test_id("live").click()
        expect(incident).to_be_visible()
