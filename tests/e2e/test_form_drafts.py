"""Forms keep what was typed."""

from __future__ import annotations

import pytest
from lab_driver import Lab, open_lab, stand_still
from playwright.sync_api import Page, expect
from test_document import open_flow, write_flow

pytestmark = [pytest.mark.e2e, pytest.mark.shared]


@pytest.mark.long("web/canvas/drafts.test.tsx")
def test_what_is_typed_into_a_form_outlives_the_page_and_runs_with_the_flow(
    lab: Lab, page: Page
) -> None:
    editor = open_flow(page, lab, write_flow(lab, "typed.flow.json"))
    payload = editor.get_by_test_id("field-props.0.v")
    editor.get_by_test_id("node-start").dblclick()
    payload.fill("7")

    # 1. The page is loaded anew; a notice leads back to what was typed.
    page.wait_for_function("localStorage.getItem('vgd.drafts')?.includes('7')")
    open_lab(page, lab, "typed.flow.json")
    editor.get_by_test_id("notice-offer").click()
    expect(payload).to_have_value("7")

    # 2. The flow runs with it, though the form is not done.
    editor.get_by_test_id("tool-run").click()
    expect(editor.get_by_test_id("run-state")).to_have_attribute("data-running", "true")
    stand_still(page)
    editor.get_by_test_id("press-start").click()
    expect(editor.get_by_test_id("count-out")).to_have_text("1")
    editor.get_by_test_id("tool-debug").click()
    expect(editor.get_by_test_id("debug-message")).to_contain_text("7")
