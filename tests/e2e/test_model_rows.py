"""Labeling a table on the canvas: row mode, a trial, progress and canceling."""

import pytest
from axe import prepare, violations
from lab_driver import (
    begin_cell,
    code_cell,
    open_canvas,
    picture,
    source_of,
    wait_for_cell,
    write_notebook,
)
from model_server import ModelServer, Silence
from playwright.sync_api import expect
from test_table_report import Builder

pytestmark = [pytest.mark.e2e, pytest.mark.shared]

CELL = """from vgd_kernel import Flow

flow = Flow("labels")
model = flow.chat_model("test", url="{url}", at_once=1, input_price=100)
flow.read_table("notes.csv", id="read")
flow"""


@pytest.fixture
def server():
    with ModelServer() as server:
        server.otherwise = '{"category": "question"}'
        yield server


def test_a_classify_node_after_a_table_is_tried_canceled_and_resumed(lab, page, server):
    (lab.root / "notes.csv").write_text("id,note\n" + "".join(f"{n},note {n}\n" for n in range(9)))
    notebook = write_notebook(lab, "rows.ipynb", CELL.format(url=server.url), "flow.run(wait=True)")
    editor = open_canvas(page, lab, notebook, "read")
    user = Builder(page)
    node = user.add("classify", after=editor.locator('.react-flow__node[data-id="read"]'))
    expect(user.field("per_row")).to_be_checked()
    expect(node.locator(".react-flow__handle-right")).to_have_count(1)
    user.choose("model", "test")
    user.choose("column", "note")
    expect(user.form.get_by_test_id("table-preview")).to_contain_text("category_error")
    assert not server.requests

    user.form.get_by_test_id("table-try").click()
    expect(user.form.get_by_test_id("table-estimate")).to_contain_text("4 of 9 rows. Estimate:")
    expect(user.form.get_by_role("cell", name="question")).to_have_count(5)
    picture(page, "rows-trial")
    prepare(page)
    assert violations(page, "trial", ".vgd-sidebar") == []
    user.done()
    assert 'column="note"' in source_of(page, 0)

    server.script(server.otherwise, Silence(), server.otherwise, Silence())
    editor.get_by_test_id("tool-run").click()
    expect(editor).to_contain_text("6 of 9 rows · cost")
    picture(page, "rows-progress")
    editor.get_by_test_id("tool-stop").click()

    begin_cell(page, 1)
    expect(code_cell(page, 1)).to_contain_text("7/9")
    expect(code_cell(page, 1)).to_contain_text("cost")
    picture(page, "rows-cell")
    page.evaluate("void window.jupyterapp.commands.execute('notebook:interrupt-kernel')")
    wait_for_cell(page, 1)

    editor.get_by_test_id("tool-run").click()
    expect(editor).to_contain_text("9 of 9 rows · cost")
    assert len(server.requests) == 11
