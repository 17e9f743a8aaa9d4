"""A notebook keeps its code and its job when it is closed, renamed and opened again."""

import pytest
from lab_driver import (
    ARTIFACTS,
    code_cell,
    make_lab,
    open_canvas,
    open_lab,
    picture,
    read_whole,
    run_cell,
    source_of,
    tidy,
    wait_for_kernel,
    write_notebook,
)
from playwright.sync_api import expect
from test_sources import drag_from_file_browser
from test_table_report import User
from waiting import wait_until

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(400)]

CONTEXT = "window.jupyterapp.shell.currentWidget.context"


@pytest.fixture
def installed(tmp_path, end):
    """A JupyterLab that is not started yet, in which only `make lab` turns collaboration off."""
    server = make_lab(tmp_path, collaborative=True)
    server.options = ("--YDocExtension.document_cleanup_delay=0.1",)
    write_notebook(server, "notes.ipynb", "#")
    yield server
    end(server)


def saved_code(lab):
    return "".join(read_whole(lab.root / "notes.ipynb")["cells"][0]["source"])


def sit(page, lab):
    """Open the notebook, and type and save twice. Return False if it differs from its file."""
    log = ARTIFACTS / f"jupyterlab-{lab.port}.log"
    closed_rooms = log.read_text().count("Deleting file notes.ipynb")
    open_lab(page, lab, "notes.ipynb")
    wait_for_kernel(page)
    is_shared = page.evaluate(f"{CONTEXT}.model.collaborative")
    assert is_shared == ("RTC" in lab.environment)
    code = saved_code(lab)
    is_whole = source_of(page, 0) == code
    for word in (" one", " two") if is_whole else ():
        code_cell(page, 0).locator(".cm-content").click()
        page.keyboard.press("Control+End")
        page.keyboard.type(word)
        # A room saves by itself, and JupyterLab takes that for a conflict if it saves meanwhile.
        if not is_shared:
            page.evaluate(f"{CONTEXT}.save()")
        code += word
        wait_until(lambda code=code: saved_code(lab) == code, "the saved text")
    tidy(page, lab)
    if is_shared:
        wait_until(lambda: log.read_text().count("Deleting file notes.ipynb") > closed_rooms)
    return is_whole


@pytest.mark.parametrize("has_rtc", [False, pytest.param(True, marks=pytest.mark.exhaustive)])
def test_a_notebook_keeps_its_code_over_four_sittings(installed, page, has_rtc):
    if not has_rtc:
        del installed.environment["RTC"]
    installed.start()
    assert [sit(page, installed) for _ in range(4)] == [True] * 4
    assert saved_code(installed) == "#" + " one two" * 4
    assert (installed.root.parent / ".jupyter_ystore.db").exists() == has_rtc


@pytest.mark.long
def test_a_history_with_gaps_is_repaired(installed, page, other_page):
    installed.extensions["vgd_server"] = False
    installed.start()
    is_whole = all(sit(other_page, installed) for _ in range(4))
    assert not is_whole, "jupyter-collaboration no longer leaves gaps"
    other_page.goto("about:blank")
    installed.stop()
    installed.extensions["vgd_server"] = True
    installed.start()
    assert [sit(page, installed) for _ in range(3)] == [True] * 3


def rename(page, old, new):
    page.evaluate("paths => jupyterapp.serviceManager.contents.rename(...paths)", [old, new])


def schedule_new_notebook(page, lab, table):
    """Build and schedule a flow that reads a table, and return the file of its job."""
    tidy(page, lab)
    open_lab(page, lab)
    user, dock = User(page), page.get_by_test_id("dock")
    page.evaluate("jupyterapp.shell.activateById('filebrowser')")
    page.locator(".jp-LauncherCard", has_text="Flow Notebook").click()
    expect(dock.get_by_test_id("drop-zone")).to_be_visible()
    drag_from_file_browser(page, f"{table}.csv", user.area)
    user.form.get_by_test_id("next-plot").click()
    dock.get_by_test_id("tool-schedule").click()
    expect(page.get_by_test_id("job-name")).to_have_value(table)
    picture(page, "proposed-name")
    page.get_by_test_id("job-save").click()
    expect(dock.get_by_test_id(f"copy-job-{table}")).to_contain_text("Up to date")
    expect(dock.locator("[data-testid^=copy-job-]")).to_have_count(1)
    page.evaluate("jupyterapp.commands.execute('docmanager:save-all')")
    wait_until(lambda: ".plot(" in (lab.root / "untitled.ipynb").read_text("utf-8"))
    return next(job["target"] for job in lab.fetch("vgd/api/jobs")["jobs"] if job["name"] == table)


@pytest.mark.long("integration/test_schedule_again.py", "e2e/test_renamed_flow.py")
def test_a_renamed_notebook_keeps_its_job_beside_a_new_one(plain_lab, page):
    lab = plain_lab
    (lab.root / "visits.csv").write_text("gate,visitors\nnorth,120\nsouth,85\n")
    first = lab.root / schedule_new_notebook(page, lab, "visits")
    flow = first.read_bytes()
    rename(page, "untitled.ipynb", "visits.ipynb")
    assert schedule_new_notebook(page, lab, "sales") == "untitled-2.flow.json"
    assert first.read_bytes() == flow
    tidy(page, lab)
    open_lab(page, lab, "visits.ipynb")
    wait_for_kernel(page)
    run_cell(page, 0)
    expect(page.get_by_test_id("copy-job-visits")).to_contain_text("Up to date")
    expect(page.get_by_test_id("copy-job-sales")).to_have_count(0)


@pytest.mark.long
def test_a_flow_of_the_same_name_takes_nothing_from_a_moved_notebook(plain_lab, page):
    lab = plain_lab
    build = 'from vgd_kernel import Flow\nflow = Flow("a")\nflow.inject().debug(name="out")\nflow'
    schedule = 'flow.schedule("0 6 29 2 *");'
    open_canvas(
        page, lab, write_notebook(lab, "a.ipynb", build, schedule + "flow.deploy();"), "out"
    )
    run_cell(page, 1)
    tidy(page, lab)
    (lab.root / "done").mkdir()
    rename(page, "a.ipynb", "done/a.ipynb")
    editor = open_canvas(page, lab, write_notebook(lab, "a.ipynb", build, schedule), "out")
    run_cell(page, 1)
    targets = {job["target"] for job in lab.fetch("vgd/api/jobs")["jobs"]}
    assert targets == {"a.flow.json", "a-2.flow.json"}
    editor.get_by_test_id("tool-deploy").click()
    editor.get_by_test_id("deploy-now").click()
    expect(editor.get_by_test_id("copy-deployment-a-2")).to_contain_text("Up to date")
    assert lab.fetch("vgd/api/deployments/a")["revision"] == 1
