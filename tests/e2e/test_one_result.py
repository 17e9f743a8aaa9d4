"""One flow gives one result from Run, a job and a deployment, whatever happens to its notebook."""

import json
import re

import httpx
import pytest
from dialing import served_at
from lab_driver import (
    make_lab,
    name_field,
    open_canvas,
    output,
    picture,
    read_whole,
    run_cell,
    stand_still,
    tidy,
    use_tool,
    write_notebook,
)
from playwright.sync_api import expect
from test_table_report import Builder
from waiting import wait_until

from vgd_kernel.services.client import Client

pytestmark = [
    pytest.mark.long("notebook/test_drawn_kernels.py"),
    pytest.mark.e2e,
    pytest.mark.timeout(600),
]

CODE = """from vgd_kernel import Flow, result

flow = Flow("revenue")
total = flow.add("python", name="total", code='''
import prices
msg["payload"] = int(msg["payload"]["units"].sum()) * prices.UNIT
return msg''')
total >> flow.add("http response", name="reply")
flow.canvas.widget.height = 620
flow"""

USE = 'result("revenue", flow.call({}, input="read", output="reply")["payload"])'

FILES = {
    "sales/march.csv": "city,units\nOslo,5\nLima,7\n",
    "sales/april.csv": "city,units\nOslo,100\n",
    "sales/prices.py": "UNIT = 3\n",
    # files of the same names in the server's folder must not be read
    "march.csv": "city,units\nOslo,1\n",
    "prices.py": "UNIT = 1000\n",
}
MARCH, APRIL = (5 + 7) * 3, 100 * 3

RUNS = re.compile("Listening|Failed|Degraded.*port 1880")
"""Another program of this machine may have the default port, which a run does not need here."""

CONTENTS = "window.jupyterapp.serviceManager.contents"
CONTEXT = "window.jupyterapp.shell.currentWidget.context"


@pytest.fixture
def default_lab(tmp_path, end):
    """JupyterLab as a plain install has it, with no setting of VisualGridDev changed."""
    lab = make_lab(tmp_path, collaborative=False)
    lab.environment = {k: v for k, v in lab.environment.items() if not k.startswith("VGD_")}
    lab.environment |= {"XDG_STATE_HOME": str(tmp_path / "state"), "VGD_MDNS": "false"}
    for name, text in FILES.items():
        (lab.root / name).parent.mkdir(exist_ok=True)
        (lab.root / name).write_text(text)
    lab.start()
    yield lab
    end(lab)


def save(page, file, text):
    def is_saved():
        page.evaluate(f"{CONTEXT}.save()")
        return text in json.dumps(read_whole(file)["cells"][0]["source"])

    wait_until(is_saved, f"{text} in {file.name}")


def expect_run(page, editor, revenue):
    editor.get_by_test_id("tool-run").click()
    expect(editor.get_by_test_id("run-state")).to_have_text(RUNS)
    run_cell(page, 1)
    expect(output(page, 1)).to_have_text(f"revenue = {revenue}")
    use_tool(editor, "close-run")


def answer_of(url):
    with served_at(url):
        return httpx.get(url, trust_env=False).json()


def job_results(lab):
    with Client(lab.url, lab.token) as client:
        [job] = client.jobs()
        run = client.wait_run(job["id"], client.run_job(job["id"])["id"], timeout_s=240)
    return job["target"], run["state"], run["results"]


def test_run_job_and_deployment_agree_after_copies_renames_and_a_restart(default_lab, page):
    lab, sales = default_lab, default_lab.root / "sales"
    editor = open_canvas(page, lab, write_notebook(lab, "sales/draft.ipynb", CODE, USE), "total")

    # 1. The webhook and the file are drawn.
    flow = Builder(page)
    hook = flow.add("http in")
    flow.field("url").fill("/revenue")
    flow.done()
    read = flow.add("read table", after=hook)
    name_field(flow.form).fill("read")
    flow.field("path").fill("march.csv")
    flow.done()
    editor.get_by_test_id("tool-fit").click()
    flow.pull_wire(read, editor.get_by_test_id("node-total"))
    expect_run(page, editor, MARCH)
    save(page, sales / "draft.ipynb", "march.csv")

    # 2. The notebook is copied. Then the original is changed, and the copy is renamed.
    copy = page.evaluate(f"{CONTENTS}.copy('sales/draft.ipynb', 'sales').then(file => file.path)")
    stand_still(page)
    read.dblclick()
    flow.field("path").fill("april.csv")
    flow.done()
    expect_run(page, editor, APRIL)
    save(page, sales / "draft.ipynb", "april.csv")
    tidy(page, lab)
    page.evaluate(f"{CONTENTS}.rename({copy!r}, 'sales/report.ipynb')")

    # 3. The copy is scheduled and renamed again; the original takes its old name.
    editor = open_canvas(page, lab, "sales/report.ipynb", "total")
    page.evaluate("window.jupyterapp.commands.execute('vgd:schedule-file')")
    form = page.get_by_test_id("job-form")
    expect(form.get_by_test_id("job-target")).to_have_value("sales/report.ipynb")
    form.get_by_test_id("job-trigger.kind").select_option("cron")
    form.get_by_test_id("job-trigger.cron").fill("0 6 29 2 *")  # never due while this test runs
    expect(form.get_by_test_id("job-next")).to_contain_text("February")
    form.get_by_test_id("job-save").click()
    expect(page.get_by_test_id("job-report")).to_be_visible()
    page.evaluate(f"{CONTEXT}.rename('final.ipynb')")
    page.evaluate(f"{CONTENTS}.rename('sales/draft.ipynb', 'sales/report.ipynb')")
    expect_run(page, editor, MARCH)

    # 4. It is deployed, and the canvas shows where it answers.
    editor.get_by_test_id("tool-deploy").click()
    editor.get_by_test_id("deploy-now").click()
    expect(editor.get_by_test_id("run-state")).to_have_text(re.compile("^Running · revision 1"))
    url = editor.get_by_test_id("urls").get_by_role("link").inner_text()
    assert answer_of(url) == MARCH
    picture(page, "one-result")

    # 5. After a restart of the server, the job and the webhook give the same number.
    page.goto("about:blank")
    lab.stop()
    lab.start()
    assert job_results(lab) == ("sales/final.ipynb", "succeeded", {"revenue": MARCH})

    def deployment():
        return lab.fetch("vgd/api/deployments/revenue")

    wait_until(lambda: deployment()["condition"]["state"] == "running", "the deployment")
    assert deployment()["source"] == "sales/final.ipynb"
    assert answer_of(deployment()["urls"][0]["url"]) == MARCH
