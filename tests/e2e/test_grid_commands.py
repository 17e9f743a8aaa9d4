"""The grid's commands on a file with decimal commas: notation, remedies, joins and the focus."""

import json
import re

import pytest
from lab_driver import Lab, listed, open_canvas, open_lab, picture, tidy, write_notebook
from playwright.sync_api import Page, expect
from test_cleaning import User
from test_docking import STORED_LAYOUT
from test_renamed_flow import FIRST_CELL
from waiting import wait_until

pytestmark = [pytest.mark.e2e, pytest.mark.shared]

ORDERS = """Item;Weight;Price;Status
P1;1,5;1.200;open
P2;2,25;2.500;sent
P2;1500,5;offen;sent
P3;3,5;980;open
P9;4,5;12.000;sent
"""


def open_orders(page: Page, lab: Lab, name: str) -> User:
    (lab.root / f"{name}.csv").write_text(ORDERS)
    page.set_viewport_size({"width": 1440, "height": 900})
    tidy(page, lab)
    open_lab(page, lab)
    listed(page, f"{name}.csv").click(button="right")
    page.get_by_role("menuitem", name="Open in a Flow").click()
    expect(page.get_by_test_id("data-size")).to_have_text("5 rows × 4 columns", timeout=120_000)
    return User(page)


def code_of(page: Page) -> str:
    return page.evaluate(f"{FIRST_CELL}.source")


def save(page: Page) -> None:
    """Press Ctrl+S, wherever the focus is, and wait until JupyterLab has made a checkpoint."""
    with (
        page.expect_console_message(lambda message: message.text == "saved by key"),
        page.expect_response(lambda answer: "/checkpoints" in answer.url and answer.status == 201),
    ):
        page.keyboard.press("ControlOrMeta+s")


def report_saves(page: Page) -> None:
    page.evaluate("""() => window.jupyterapp.commands.commandExecuted.connect((_, command) => {
        if (/:save/.test(command.id)) command.result.then(() => console.log('saved by key'));
    })""")


def miss_a_save(page: Page) -> None:
    """Make the page unaware of the collaboration server's last save, as it is for a moment."""
    page.evaluate("""() => {
        const tab = window.jupyterapp.shell.currentWidget;
        (tab.notebook ?? tab).context._contentsModel.hash = 'of the save before';
    }""")


def test_a_remedy_becomes_code(lab: Lab, page: Page) -> None:
    (lab.root / "grid-remedy.csv").write_text(ORDERS)
    cell = """from vgd_kernel import Flow

flow = Flow("remedy")
flow.read_table("grid-remedy.csv", types={"Price": "number"}, on_misfit="fail", id="read")
flow"""
    editor = open_canvas(page, lab, write_notebook(lab, "grid-remedy.ipynb", cell), "read")
    find = editor.get_by_test_id
    find("node-read").click()
    find("refused-rows").click()
    expect(find("data-size")).to_have_text("1 row × 4 columns")
    picture(page, "commands-remedies")
    page.get_by_role("button", name="Continue with a warning").click()
    expect(find("data-size")).to_have_text("5 rows × 4 columns")
    assert 'on_misfit="fail"' not in code_of(page)


def test_a_filter_takes_a_date_as_the_file_writes_it(lab: Lab, page: Page) -> None:
    days = "Name,Day\nMüller,15/01/2022\nLee,01/02/2022\nKim,25/02/2022\n"
    (lab.root / "grid-days.csv").write_text(days, "cp1252")
    cell = """from vgd_kernel import Flow

flow = Flow("days")
flow.read_table("grid-days.csv", id="read")
flow"""
    editor = open_canvas(page, lab, write_notebook(lab, "grid-days.ipynb", cell), "read")
    find = editor.get_by_test_id
    find("tool-run").click()
    find("node-read").click()
    expect(find("data-size")).to_have_text("3 rows × 2 columns")
    User(page).choose("Day", "Filter", "is at least…")
    find("field-rules.0.value").press_sequentially("01/02/2022")
    expect(find("table-size")).to_contain_text("2 of 3 rows")
    expect(find("node-form")).to_contain_text("Read as 2022-02-01")
    expect(find("field-rules.0.value")).to_have_value("01/02/2022")
    picture(page, "commands-date")
    find("form-done").click()
    wait_until(lambda: 'col("Day") >= "2022-02-01"' in code_of(page), "the filter's code")


def test_a_join_starts_from_its_column_and_a_reload_hides_no_change(lab: Lab, page: Page) -> None:
    (lab.root / "grid-items.csv").write_text("SKU,Status\nP1,new\nP2,old\nP3,new\n")
    user, find = open_orders(page, lab, "grid-orders"), page.get_by_test_id
    expect(page.get_by_role("gridcell", name="1,500.50")).to_be_visible()

    # 1. The join starts from the clicked column, and ignores the common one.
    listed(page, "grid-items.csv").hover()
    page.mouse.down()
    stage = find("stage").bounding_box()
    assert stage
    page.mouse.move(stage["x"] + stage["width"] - 100, stage["y"] + 100, steps=10)
    page.mouse.up()
    expect(find("data-size")).to_have_text("3 rows × 2 columns")
    find("form-done").click()
    page.locator(".vgd-node", has_text="grid-orders.csv").click()
    expect(find("data-size")).to_have_text("5 rows × 4 columns")
    user.choose("Item", "Join with", "grid-items.csv")
    expect(find("table-size")).to_contain_text("5 rows, 1 without a match")
    picture(page, "commands-join")
    find("form-done").click()
    find("tool-run").click()
    expect(find("highlighted-nodes")).to_have_text("1 without a match")
    picture(page, "commands-counts")
    assert 'on={"Item": "SKU"}' in code_of(page)
    find("highlighted-nodes").click()
    expect(find("data-size")).to_contain_text("1 row ×")
    report_saves(page)
    miss_a_save(page)
    save(page)
    assert "SKU" in (lab.root / ".ipynb_checkpoints/grid-orders-checkpoint.ipynb").read_text()

    # 2. After a reload, the canvas still says that the code has changed.
    page.evaluate(f"{FIRST_CELL}.updateSource(0, 0, '1\\n')")
    expect(find("banner")).to_contain_text("behind the code")
    wait_until(lambda: "vgd-dock:grid-orders" in page.evaluate(STORED_LAYOUT), "the stored layout")
    page.reload()
    expect(find("banner")).to_contain_text("behind the code")


def test_a_flow_file_has_remedies_and_asks_for_a_doubtful_notation(lab: Lab, page: Page) -> None:
    (lab.root / "grid-doubt.csv").write_text("Item;Qty;Price\nA;1;1.200\nB;x;offen\nC;3;12.000\n")
    read = {"id": "read", "type": "read table", "path": "grid-doubt.csv", "wires": [[]]}
    read |= {"types": [{"column": "Qty", "type": "number"}], "onMisfit": "fail"}
    flow = [{"id": "t", "type": "tab"}, read | {"z": "t", "x": 160, "y": 80}]
    (lab.root / "grid-doubt.flow.json").write_text(json.dumps(flow))
    open_lab(page, lab, "grid-doubt.flow.json")
    user, find = User(page), page.get_by_test_id
    report_saves(page)
    find("tool-run").click()
    find("failed-nodes").click(timeout=120_000)
    expect(find("refused-rows")).to_have_text("Show 1 row")
    picture(page, "commands-file-remedies")
    page.get_by_role("button", name="Continue with a warning").click()
    user.choose("Price", "Change type", "To number")
    comma = page.get_by_role("button", name="Decimal comma: 1.200 is 1200, 12.000 is 12000")
    expect(comma).to_be_enabled()
    picture(page, "commands-readings")
    comma.click()
    page.get_by_role("gridcell", name=re.compile(r"^12,?000")).click()
    miss_a_save(page)
    save(page)


@pytest.mark.exhaustive
def test_save_undo_and_redo_work_after_every_command(lab: Lab, page: Page) -> None:
    user, find = open_orders(page, lab, "grid-keys"), page.get_by_test_id
    report_saves(page)
    before = code_of(page)
    nodes = page.locator(".react-flow__node")
    nodes.click()  # the canvas becomes the active tab
    user.choose("Status")
    items = find("column-menu").get_by_role("menuitem")
    labels = [text.strip() for text in items.all_inner_texts()]
    page.keyboard.press("Escape")
    assert len(labels) > 15
    of_cells = ["Keep only “open”", "Exclude “open”", "Replace “open”…"]
    for label in labels[: labels.index("Statistics")] + of_cells:
        if label in of_cells:
            page.get_by_role("gridcell", name="open").first.click(button="right")
            page.get_by_role("menuitem", name=label).click()
        else:
            user.choose("Price" if label == "Change type" else "Status", label)
        if items.count():
            items.and_(page.locator("[role=menu] [role=menu] *")).first.click()
        expect(nodes).to_have_count(2)
        if find("form-cancel").count():
            find("form-cancel").click()
        else:
            expect(find("data-stale")).to_have_count(0)
            save(page)
            for key, count in (("z", 1), ("Shift+z", 2), ("z", 1)):
                page.keyboard.press(f"ControlOrMeta+{key}")
                expect(nodes).to_have_count(count)
        expect(find("data-size")).to_have_text("5 rows × 4 columns")
        expect(page.locator(".vgd-editor:focus-within"), label).to_have_count(1)
        save(page)
        wait_until(lambda: code_of(page) == before, f"the undo of {label}")

    user.choose("Status", "Change type", "To number")  # it fails, so its form opens
    find("form-cancel").click()
    expect(nodes).to_have_count(1)
    user.choose("Price", "Change type", "To number")
    expect(page.get_by_role("gridcell", name=re.compile(r"^12,?000"))).to_be_visible()
    assert 'rule.to_number("Price", decimal=",")' in code_of(page)
    listed(page, "grid-keys.csv").click()  # as for a document, the focus may be in a sidebar
    save(page)


ENABLED = """() => {
  const { commands } = window.jupyterapp;
  const ids = commands.listCommands().filter(id => id.startsWith('vgd:'));
  return ids.filter(id => commands.label(id).startsWith('Flow: ') && commands.isEnabled(id));
}"""
DIALOGS = {"deploy", "deploy-to", "export-flow", "import-flow", "manage-palette"}
"""The commands whose dialogs appear a moment later."""
RENDERED = "new Promise(done => requestAnimationFrame(() => setTimeout(done)))"
FOCUS_FIRST = "elements => { elements[0]?.focus(); return elements.length; }"
CONTENT = "window.jupyterapp.shell.currentWidget.context.model.toString()"


@pytest.mark.long
@pytest.mark.timeout(1800)
def test_save_undo_and_redo_work_after_every_command_of_the_canvas(lab: Lab, page: Page) -> None:
    nodes = [
        {"id": "a", "type": "change", "x": 200, "y": 100, "wires": [["b"]]},
        {"id": "b", "type": "change", "x": 400, "y": 160, "wires": [["c"]]},
        {"id": "c", "type": "debug", "x": 650, "y": 240, "wires": []},
    ]
    flow = [{"id": "t", "type": "tab"}, *(node | {"z": "t"} for node in nodes)]
    (lab.root / "grid-commands.flow.json").write_text(json.dumps(flow))
    tidy(page, lab)
    open_lab(page, lab, "grid-commands.flow.json")
    report_saves(page)
    editor, press = page.get_by_test_id("flow-editor"), page.keyboard.press
    tried = {"vgd:undo", "vgd:redo", "vgd:schedule"}  # the last leads away, to the Jobs panel

    def call(method: str, command: str) -> object:
        return page.evaluate(f"id => window.jupyterapp.commands.{method}(id)", command)

    def content() -> list[dict]:
        return json.loads(page.evaluate(CONTENT))

    def select(kind: str) -> None:
        press("Escape")
        page.evaluate(RENDERED)  # an undo or a redo may show another tab
        if kind == "all":
            press("ControlOrMeta+a")
        elif editor.locator(f".react-flow__{kind}").evaluate_all(FOCUS_FIRST):
            press("Space")

    def try_commands() -> None:
        """Try the enabled commands, and after each edit those that it enables."""
        for kind in ("node", "all", "edge"):
            select(kind)
            for command in page.evaluate(ENABLED):
                if command in tried:
                    continue
                select(kind)
                if call("isEnabled", command):  # the last command may have changed the tab
                    tried.add(command)
                    try_command(command)

    def try_command(command: str) -> None:
        before, was_on = content(), call("isToggled", command)
        call("execute", command)
        if command.removeprefix("vgd:") in DIALOGS:
            expect(editor.locator(".vgd-dialog")).to_be_visible()
        elif command == "vgd:paste":
            wait_until(lambda: content() != before, "the pasted nodes")
        page.evaluate(RENDERED)
        press("Escape")  # closes what it has opened
        save(page)
        after = content()
        press("ControlOrMeta+z")
        assert content() != after, f"undo after {command}"
        press("ControlOrMeta+Shift+z")
        assert content() == after, f"redo after {command}"
        if after != before:
            if command != "vgd:lock":  # it would keep the others from editing
                try_commands()
            press("ControlOrMeta+z")
            assert content() == before, f"undo of {command}"
        elif call("isToggled", command) != was_on:
            call("execute", command)

    expect(editor.get_by_test_id("tool-run")).to_be_enabled(timeout=120_000)
    expect(editor.get_by_text("Loading node types")).to_have_count(0)
    editor.get_by_test_id("node-a").click()
    press("ArrowDown")  # an edit to undo after the commands that make none
    try_commands()
    assert {"vgd:ungroup", "vgd:delete-tab", "vgd:leave-subflow", "vgd:insert-junction"} < tried
    assert {"vgd:import-flow", "vgd:offer-http"} < tried
