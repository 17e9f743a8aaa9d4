"""A deployment outlives the kernel, and the canvas answers while the kernel is busy."""

from __future__ import annotations

import pytest
from lab_driver import (
    Lab,
    choose,
    open_lab,
    output,
    picture,
    restart_kernel,
    run_cell,
    wait_for_cell,
    wait_for_kernel,
    write_notebook,
)
from playwright.sync_api import Page, expect

pytestmark = [pytest.mark.e2e, pytest.mark.shared, pytest.mark.timeout(600)]


@pytest.mark.long("integration/test_scripts.py", "features/deployments/notebook")
def test_a_deployment_goes_on_when_the_kernel_is_restarted(lab: Lab, page: Page) -> None:
    # 1. A flow that ticks is deployed from a notebook.
    name = write_notebook(
        lab,
        "deploy.ipynb",
        """from vgd_kernel import Flow
flow = Flow("ticking")
flow.add("inject", name="tick", repeat="0.2") >> flow.add("debug", name="ticks")
flow.deploy()""",
        """from vgd_kernel import Deployment
d = Deployment("ticking")
before = len(d.messages())
ticks = len(d.messages(count=before + 2, timeout_s=60)) >= before + 2
state = d.state
d.send("ticks", "by hand")
while "by hand" not in (values := d.values("ticks")):
    d.messages(count=len(values) + 1)
print(state, ticks, d.stop().state)""",
    )
    open_lab(page, lab, name)
    wait_for_kernel(page)
    run_cell(page, 0)

    # 2. The kernel is restarted.
    restart_kernel(page)

    # 3. The deployment is still there, its messages go on, it takes messages, it stops.
    run_cell(page, 1)
    expect(output(page, 1)).to_have_text("running True stopped")
    picture(page, "deployment-after-restart")


def test_the_canvas_answers_while_a_cell_runs(lab: Lab, page: Page) -> None:
    # 1. A cell that waits for a person follows the one that shows the flow.
    shown = (
        "from vgd_kernel import Flow\nflow = Flow('busy')\nflow.add('inject', name='start')\nflow"
    )
    waits = "import time\nwhile len(flow) < 3:\n    time.sleep(0.1)\nprint('a node more')"
    name = write_notebook(lab, "busy.ipynb", shown, waits)
    open_lab(page, lab, name)
    wait_for_kernel(page)
    choose(page, "Run", "Run All Cells")

    # 2. The flow is there, though the kernel is busy.
    expect(page.locator(".react-flow__node")).to_have_count(1)
    expect(output(page, 1)).to_have_count(0)

    # 3. What is added on the canvas reaches the running cell.
    page.get_by_test_id("palette-debug").press("Enter")
    wait_for_cell(page, 1)
    expect(output(page, 1)).to_have_text("a node more")
