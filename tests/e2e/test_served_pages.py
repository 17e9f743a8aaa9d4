"""Pages in a browser: of a notebook's run, of a deployment, and on a hub."""

import os
import re
import time
from contextlib import closing
from urllib.parse import urlsplit

import nbformat
import pytest
from axe import AXE
from hub_driver import EXAMPLE, Hub, Person
from lab_driver import ARTIFACTS, code_cell, open_canvas, picture, use_tool, write_notebook
from page_site import document, node
from patience import PATIENCE_MS
from playwright.sync_api import expect
from ports import free_port
from processes import Processes
from servers import TOKEN, always_up
from waiting import wait_until

from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.client import Client

pytestmark = pytest.mark.timeout(600)

PASSWORD = "tulip-7-line"
CRASH = "import os, threading\nthreading.Timer(0.5, os._exit, [1]).start()"
BATCHES = [{f"measurement_{column}": f"batch {row}" for column in range(7)} for row in range(3)]
PLOTLY_BYTES = "performance.getEntries().find(each => /plotly/.test(each.name)).transferSize"
FIELDS = [
    {"name": "note", "required": False},
    {"name": "minimum", "type": "number"},
    {"name": "region", "type": "choice", "choices": ["North", "South"]},
    {"name": "day", "type": "date", "default": "2024-01-31"},
    {"name": "orders", "type": "table"},
]
QUERY = """SELECT item, sum(n) AS total, :note AS note, :day AS day FROM payload
WHERE region = :region AND n > :minimum GROUP BY item"""
ORDERS = b"item;region;n\n" + b"nut;South;2\nbolt;South;1\nnut;North;5\n" * 10_000  # two chunks


def plant(title):
    access = {"credentials": {"password": PASSWORD}}
    return document(
        node("oven", "change", "page", "chart", name="Oven", rules=[], y=1),
        node("chart", "plot", "page", title="Trend", y=2),
        node("alarm", "change", "page", name="Alarm", rules=[], y=3),
        node("batches", "change", "page", name="Batches", rules=[], y=4),
        node("page", "report", title=title, url="/line", units={"Oven": "°C"}, **access),
        node("form", "form", "select", title="Check orders", url="/orders", fields=FIELDS),
        node("select", "sql", "bars", "result", "file", name="Orders", query=QUERY),
        node("bars", "plot", "result", kind="bar", xColumn="item", yColumns="total"),
        node("result", "report", title="Your orders"),
        node("file", "write table", path="selected.csv"),
        node("crash", "python", code=CRASH),
    ).entries()


def deploy(client, title="Line 1"):
    """Deploy the plant, and return the URLs of its pages by kind."""
    client.deploy("plant", plant(title))
    status = client.settle("plant", timeout_s=PATIENCE_MS / 1000)
    assert status["state"] == "running", status
    return {each["kind"]: each["url"] for each in status["urls"]}


@pytest.fixture
def phone(browser):
    size = {"width": 375, "height": 740}
    with browser.new_context(viewport=size, is_mobile=True, has_touch=True) as context:
        context.set_default_timeout(PATIENCE_MS)
        yield context.new_page()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    variables = {**os.environ, "VGD_WORKERS": "1", "VGD_HTTP_PORT": str(free_port())}
    with (
        always_up(tmp_path_factory.mktemp("plant"), variables) as served,
        Client(served.api.partition("vgd/api")[0], TOKEN) as client,
    ):
        yield client


@pytest.fixture
def hub(tmp_path):
    config = tmp_path / "with_worker.py"
    worker = '\nc.JupyterHub.services[0]["environment"]["VGD_WORKERS"] = "1"\n'
    config.write_text(EXAMPLE.read_text() + worker)
    processes = Processes(tmp_path)
    try:
        yield Hub(tmp_path, processes, config)
    finally:
        processes.end()


def check_look(page, name):
    """Check that the page fits its screen and passes axe, in both themes."""
    page.evaluate(AXE.read_text())
    for theme in ("dark", "light"):
        page.emulate_media(color_scheme=theme)
        expect(page.locator("html")).to_have_attribute("data-theme", theme)
        violations = page.evaluate("axe.run()")["violations"]
        if os.environ.get("E2E_PICTURES"):
            page.screenshot(path=ARTIFACTS / f"page-{name}-{theme}.png", full_page=True)
        assert [(each["id"], each["nodes"][0]["html"]) for each in violations] == []
    assert page.evaluate("document.documentElement.scrollWidth") <= page.viewport_size["width"]


def enter_password(page, password=PASSWORD):
    expect(page.get_by_label("Password")).to_be_focused()
    page.keyboard.type(f"{password}\n")


def show_readings(page, client):
    for value in (70, 74, 71.5):
        client.send("plant", "oven", {"payload": value})
    client.send("plant", "alarm", {"payload": "**Too hot** <img src=x>", "alarm": True})
    client.send("plant", "batches", {"payload": BATCHES})
    expect(page.locator(".number")).to_contain_text("71.5 °C")
    expect(page.locator(".alarm [role=alert]")).to_contain_text("Too hot <img src=x>")
    expect(page.get_by_role("table")).to_be_visible()
    expect(page.locator(".chart .js-line")).to_be_attached()


def check_restart_and_revision(page, client):
    page.evaluate("window.isSameDocument = true")
    expect(page.locator(".number .age")).to_have_text(re.compile(r"([4-9]|\d\d) s ago|min ago"))
    client.send("plant", "crash", {})
    expect(page.locator("#connection")).to_contain_text("No connection since")
    expect(page.locator("#connection")).to_be_empty()
    deploy(client, "Line 2")
    expect(page.get_by_role("heading", level=1)).to_have_text("Line 2")
    expect(page.locator(".number")).to_contain_text("71.5 °C")
    client.send("plant", "oven", {"payload": 68})
    expect(page.locator(".number")).to_contain_text("68 °C")
    page.wait_for_function("document.querySelector('.chart').data[0].y.join() == '70,74,71.5,68'")
    assert page.evaluate("window.isSameDocument")


@pytest.mark.long
def test_a_deployed_report_on_a_phone_survives_a_restart_and_a_revision(server, phone):
    url = deploy(server)["report"]
    phone.goto(url.rstrip("/"))
    enter_password(phone, "wrong")
    expect(phone.get_by_text("The password is wrong.")).to_be_visible()
    check_look(phone, "login")
    enter_password(phone)
    expect(phone.get_by_text("There is no data yet.")).to_be_visible()
    show_readings(phone, server)
    phone.keyboard.press("Tab")
    expect(phone.locator(".scrolled")).to_be_focused()
    check_look(phone, "report")
    check_restart_and_revision(phone, server)

    assert phone.evaluate(PLOTLY_BYTES) > 0
    phone.goto(url)
    expect(phone.locator(".chart .js-line")).to_be_attached()
    assert phone.evaluate(PLOTLY_BYTES) == 0

    server.stop("plant")
    expect(phone.locator("#connection")).to_contain_text("No connection since")
    check_look(phone, "offline")


def fill_form(page):
    expect(page.get_by_label("Minimum")).to_be_visible()
    for text in ("<i>urgent</i>", "1.5", "S"):
        page.keyboard.press("Tab")
        page.keyboard.type(text)


def submit(page, content):
    file = {"name": "orders.csv", "mimeType": "text/csv", "buffer": content}
    page.get_by_label("Orders (up to 20 MB)").set_input_files(file)
    page.get_by_role("button", name="Submit").press("Enter")


def check_results(page):
    expect(page.get_by_role("status")).to_have_text("Done.")
    expect(page.get_by_role("cell")).to_have_text(["nut", "20,000", "<i>urgent</i>", "2024-01-31"])
    expect(page.locator(".chart .bars")).to_be_attached()
    with page.expect_download() as download:
        page.get_by_role("button", name="Download selected.csv").press("Enter")
    assert download.value.suggested_filename == "selected.csv"
    assert "nut,20000," in download.value.path().read_text()


def test_a_deployed_form_works_on_a_phone_with_the_keyboard(server, phone, page):
    url = deploy(server)["form"]
    page.goto(url)
    phone.goto(url)
    fill_form(phone)
    submit(phone, b"PK\x03\x04 not a workbook")
    expect(phone.get_by_text("could not be read as a table")).to_be_visible()
    expect(phone.get_by_label("Orders")).to_be_focused()
    check_look(phone, "form-error")

    server.send("plant", "crash", {})  # the entries stay
    expect(phone.locator("#connection")).to_contain_text("No connection since")
    expect(phone.get_by_role("status")).to_contain_text("no longer available")
    submit(phone, ORDERS)
    check_results(phone)
    check_look(phone, "form")
    deploy(server, "Line 3")
    phone.reload()
    check_results(phone)
    expect(page.get_by_label("Minimum")).to_be_visible()
    expect(page.locator("#results")).to_be_empty()


def log_in(page, url, name):
    page.goto(url)
    page.locator("#username_input").fill(name)
    page.locator("#password_input").fill("tulip-time")
    page.locator("#login_submit").click()


def test_a_hub_shows_pages_only_while_they_are_shared(hub, page):
    url = f"{hub.url}/services/vgd/pages/ada/plant"
    with (
        closing(Person(hub, "ada")) as ada,
        closing(Person(hub, "ben")) as ben,
        ada.space() as owner,
        ben.space("ada") as guest,
    ):
        deploy(owner)
        log_in(page, f"{url}/line", "ben")
        expect(page.get_by_text("not shared with you (ben)")).to_be_visible()

        owner.share("page", "plant", "ben")
        with pytest.raises(VgdError, match="has not shared this"):
            guest.revision("plant", 1)
        page.reload()
        show_readings(page, owner)
        assert page.evaluate("window.origin") == "null"
        check_look(page, "hub")
        check_restart_and_revision(page, owner)

        page.goto(url)
        page.get_by_role("link", name="/orders").click()
        expect(page.get_by_text("may not submit this form")).to_be_visible()
        owner.share("page", "plant", "ben", "run")
        page.reload()
        fill_form(page)
        submit(page, ORDERS)
        check_results(page)
        check_look(page, "hub-form")

        owner.withdraw(["page"], "plant")
        expect(page.get_by_text("not shared with you (ben)")).to_be_visible()


ALARM = {"pump": "<b>P-4</b>", "vibration_mm_s": 11.4, "manual": "Replace the seal.\n" + "x" * 80}


def deploy_repairs(client, name="repairs", **fields):
    """Deploy a graph that asks, and then asks for a comment on the answer."""
    ask = node("ask", "ask a person", name="Repairs", url="/approvals", outputs=2, **fields)
    ask |= {"question": "Order a new seal for {{payload.pump}}?", "wires": [["note"], ["links"]]}
    comment = {"question": "Why {{answer}}? ({{answered_by}})", "options": [], "show": ""}
    flow = document(
        node("alarm", "langgraph", "ask"),
        ask,
        node("note", "ask a person", url="/notes", **comment),
        node("links", "ask a person", question="{{link}}"),  # keeps the links for the test
        node("crash", "python", code=CRASH),
    )
    client.deploy(name, flow.entries())
    status = client.settle(name, timeout_s=PATIENCE_MS / 1000)
    assert status["state"] == "running", status
    return status


def raise_alarm(client, name="repairs", pump=ALARM["pump"]):
    """Send an alarm, and return the link to its question."""

    def links():
        questions = client.ask(name, "", "person.questions", {})
        return [each["text"] for each in questions if each["node"] == "links"]

    before = len(links())
    client.send(name, "alarm", {"payload": ALARM | {"pump": pump}})
    return wait_until(lambda: links()[before:])[0]


@pytest.mark.exhaustive
def test_a_technician_answers_on_a_phone_after_a_restart(server, phone, page):
    status = deploy_repairs(server, credentials={"token": PASSWORD})
    assert [each["method"] for each in status["urls"]] == ["GET", "POST"] * 2
    raise_alarm(server, pump="P-1")
    link = raise_alarm(server)
    assert link.startswith(status["urls"][0]["url"] + "?question=")
    wait_until(lambda: server.deployment("repairs")["partitions"][0].get("questions") == 4)
    for each in (phone, page):
        each.goto(link)
        each.get_by_label("Token").fill(PASSWORD)
        each.keyboard.press("Enter")
        expect(each.get_by_text("2 questions are waiting.")).to_be_visible()
    card = phone.get_by_role("form").first
    expect(card.get_by_role("heading")).to_have_text("Order a new seal for <b>P-4</b>?")
    expect(card.get_by_role("definition").first).to_have_text("<b>P-4</b>")
    check_look(phone, "questions-phone")

    server.send("repairs", "crash", {})
    expect(phone.locator("#connection")).to_contain_text("No connection since")
    expect(phone.locator("#connection")).to_be_empty()
    card.get_by_role("button", name="yes").tap()
    expect(card.get_by_role("status")).to_have_text("You answered: yes")
    expect(page.get_by_text("This question is no longer open.")).to_be_visible()
    expect(page.get_by_role("button", name="yes").first).to_be_disabled()
    check_look(page, "questions-desktop")
    page.reload()
    expect(page.get_by_text("The question of this link is no longer open.")).to_be_visible()

    phone.goto(status["urls"][2]["url"])
    phone.get_by_label("Your answer").fill("<i>It leaks.</i>")
    page.get_by_role("button", name="no").click()
    expect(phone.get_by_text("2 questions are waiting.")).to_be_visible()
    check_look(phone, "questions-text")
    phone.get_by_role("button", name="Send answer").first.tap()
    expect(phone.get_by_text("You answered: <i>It leaks.</i>")).to_be_visible()
    expect(phone.get_by_text("1 question is waiting.")).to_be_visible()
    phone.clock.set_fixed_time(time.time() + 60)
    expect(phone.get_by_role("heading", level=2)).to_have_text(["Why no? ()"])

    deploy_repairs(server, "repairs.test")  # a second stage has its own page at the same path
    link = raise_alarm(server, "repairs.test", "P-9")
    assert "/@repairs.test/approvals?" in link
    page.goto(link)
    expect(page.get_by_role("heading", level=2)).to_have_text("Order a new seal for P-9?")


@pytest.mark.exhaustive
def test_a_hub_records_who_answered(hub, page):
    with closing(Person(hub, "ada")) as ada, ada.space() as owner:
        deploy_repairs(owner)
        # the driver moves the hub to a free port after its configuration has named the public one
        link = hub.url + re.sub(r"^http://[^/]+", "", raise_alarm(owner))
        assert link.startswith(f"{hub.url}/services/vgd/pages/ada/repairs/approvals?question=")
        own_port = owner.deployment("repairs")["urls"][0]["url"]
        assert page.request.get(own_port).status == 403
        owner.share("page", "repairs", "ben")
        log_in(page, link, "ben")
        expect(page.get_by_text("may not answer these questions")).to_be_visible()
        owner.share("page", "repairs", "ben", "run")
        page.reload()
        expect(page.locator(".linked")).to_be_visible()
        page.get_by_role("button", name="no").click()
        expect(page.get_by_text("You answered: no")).to_be_visible()
        page.goto(f"{hub.url}/services/vgd/pages/ada/repairs/notes")
        expect(page.get_by_role("heading", level=2)).to_have_text("Why no? (ben)")


def test_the_canvas_opens_the_questions_of_its_run(lab, page):
    code = f"""import os
os.environ["VGD_HTTP_PORT"] = "{free_port()}"
from vgd_kernel import Flow
flow = Flow("approved")
ask = flow.inject("Pump 4", once=True).ask_a_person("Repair?", url="/ok", outputs=2, id="ask")
ask.ask_a_person("Thank {{{{answered_by}}}}?", id="next")
ask[1].debug()
flow"""
    editor = open_canvas(page, lab, write_notebook(lab, "served_questions.ipynb", code), "ask")
    editor.get_by_test_id("node-ask").dblclick()
    expect(editor.get_by_label("Link to each question")).to_be_visible()
    picture(page, "question-form")
    editor.get_by_test_id("form-done").click()
    use_tool(editor, "run")
    expect(editor.get_by_text("1 waiting")).to_be_visible()
    use_tool(editor, "open-page")
    frame = page.frame_locator(".vgd-page iframe[title='/ok']")
    frame.get_by_role("button", name="yes").click()
    expect(frame.get_by_text("You answered: yes")).to_be_visible()
    picture(page, "open-questions")


def test_the_canvas_opens_the_page_of_its_run(lab, page):
    code = f"""import os
os.environ["VGD_HTTP_PORT"] = "{free_port()}"
from vgd_kernel import Flow
flow = Flow("served")
sales = flow.read_table("sales.csv")
sales.plot().report("Sales", url="/sales", password="{PASSWORD}", id="page")
flow"""
    editor = open_canvas(page, lab, write_notebook(lab, "served_page.ipynb", code), "page")
    use_tool(editor, "run")
    expect(editor.get_by_text("/sales on port")).to_be_visible()
    editor.get_by_role("button", name="Open page").click()
    frame = page.frame_locator(".vgd-page iframe[title='Sales']")
    expect(frame.locator(".chart .js-line").first).to_be_attached()
    picture(page, "open-page")


def test_a_form_is_edited_and_tried_on_the_canvas(lab, page):
    code = f"""import os
os.environ["VGD_HTTP_PORT"] = "{free_port()}"
from vgd_kernel import Flow
flow = Flow("asked")
flow.form("Ask", fields={{"region": ["North", "South"]}}, id="ask").report("Answer")
flow"""
    editor = open_canvas(page, lab, write_notebook(lab, "served_form.ipynb", code), "ask")
    editor.get_by_test_id("node-ask").dblclick()
    editor.get_by_label("Label", exact=True).fill("Area")
    picture(page, "form-editor")
    editor.get_by_test_id("form-done").click()
    expect(code_cell(page, 0)).to_contain_text('"label": "Area"')
    use_tool(editor, "run")
    expect(editor.get_by_text("/form on port")).to_be_visible()
    use_tool(editor, "open-page")
    frame = page.frame_locator(".vgd-page iframe[title='Ask']")
    frame.get_by_label("Area").select_option("South")
    frame.get_by_role("button", name="Submit").click()
    expect(frame.get_by_role("cell")).to_have_text("South")
    picture(page, "open-form")


SALES = """import vgd_kernel as vgd
assert region != "Atlantis", "private_code"
vgd.output("sales.csv").write_text(f"{region},{weeks}")
print(region, weeks * 7, detailed, day)"""


def write_sales(folder):
    source = 'region = "North"\nweeks: int = 1\ndetailed = False\nday = "2024-01-31"'
    parameters = nbformat.v4.new_code_cell(source, metadata={"tags": ["parameters"]})
    kernel = {"name": "python3", "display_name": "Python", "language": "python"}
    cells = [parameters, nbformat.v4.new_code_cell(SALES)]
    file = folder / "sales_form.ipynb"
    nbformat.write(nbformat.v4.new_notebook(cells=cells, metadata={"kernelspec": kernel}), file)
    return file


def run_sales(page):
    page.get_by_label("Region").fill("<b>South</b>")
    page.get_by_label("Detailed").select_option("Yes")
    page.get_by_label("Weeks").fill("2.5")
    page.keyboard.press("Enter")
    expect(page.get_by_text("Enter an integer.")).to_be_visible()
    page.get_by_label("Weeks").fill("2")
    page.keyboard.press("Enter")
    expect(page.get_by_role("progressbar")).to_be_visible()
    expect(page).to_have_url(re.compile(r"#\w+"))
    page.reload()
    expect(page.get_by_role("status")).to_have_text("Done.")
    expect(page.get_by_label("Weeks")).to_have_value("2")
    report = page.frame_locator("iframe").locator("main")
    expect(report).to_have_text("<b>South</b> 14 True 2024-01-31")
    assert report.evaluate("() => window.origin") == "null"
    assert "token" not in report.evaluate("() => document.baseURI + document.referrer")
    with page.expect_download() as download:
        page.get_by_role("button", name="sales.csv").press("Enter")
    assert download.value.path().read_text() == "<b>South</b>,2"


def test_a_job_has_a_form_that_shows_its_report_or_a_plain_error(lab, phone):
    with Client(lab.url, lab.token) as client:
        job = client.create_job(write_sales(lab.root).name)["id"]
        phone.goto(f"{client.form_url(job)}?token={lab.token}")
        run_sales(phone)
        check_look(phone, "job-form")
        phone.get_by_label("Region").fill("Atlantis")
        phone.keyboard.press("Enter")
        failure = re.compile(r"^The run failed. Ask the owner of this job. Reference: \w{16}$")
        expect(phone.get_by_role("status")).to_have_text(failure)
        expect(phone.locator("iframe")).to_have_count(0)
        client.remove_job(job)


@pytest.mark.long
def test_a_hub_shows_the_form_of_a_notebook_to_those_who_may_run_it(hub, page):
    with closing(Person(hub, "ada")) as ada, ada.space() as owner:
        owner.jobs()  # starts the space, which creates its folder
        job = owner.create_job(write_sales(hub.folder / "homes" / "ada").name)["id"]
        url = hub.url + urlsplit(owner.form_url(job)).path  # the example names another port
        log_in(page, url, "ben")
        expect(page.get_by_text("not shared with you (ben)")).to_be_visible()
        owner.share("job", job, "ben")
        page.reload()
        expect(page.get_by_text("requires the jobs:run permission")).to_be_visible()

        owner.share("job", job, "ben", "run")
        page.goto(f"{hub.url}/services/vgd/")
        page.get_by_role("link", name="Open its form").click()
        run_sales(page)
        assert page.evaluate("window.origin") == "null"
        check_look(page, "hub-job-form")

        # neither a cookie nor the ticket of another job starts a run
        body = {"entries": {}}
        headers = {"X-VGD-Ticket": page.locator("body").get_attribute("data-ticket")}
        assert page.request.post(f"{url}/form", data=body).status == 401
        assert page.request.post(f"{url}0/form", data=body, headers=headers).status == 401
        owner.withdraw(["job"], job)
        page.get_by_role("button", name="Submit").click()
        expect(page.get_by_role("status")).to_contain_text("not shared with you (ben)")
        assert [run["cause"] for run in owner.runs(job)] == ["asked by ben"]
