"""Two visitors ask follow-up questions about their own documents, beside a shared index."""

from __future__ import annotations

import json
import re

import pytest
from lab_driver import Lab, open_canvas, picture, write_notebook
from model_server import ModelServer
from patience import PATIENCE_S
from playwright.sync_api import Browser, Locator, Page, expect
from ports import free_port
from sample_documents import pdf

pytestmark = [
    pytest.mark.long("e2e/test_chat.py", "features/documents/nodes/test_conversations.py"),
    pytest.mark.e2e,
    pytest.mark.shared,
    pytest.mark.timeout(300),
]

FLOW = """import os
os.environ["VGD_HTTP_PORT"] = "{port}"
import vgd_kernel as vgd
with vgd.VectorStore("products.db") as store:
    store.add([
        {{"text": "The Finch fan is quiet. It weighs 2 kg.", "metadata": {{"source": "finch.md"}}}},
        {{"text": "Lunch is at noon.", "metadata": {{"source": "<b>house</b>.md"}}}},
    ])
flow = vgd.Flow("Product desk")
model = flow.add("chat model", url="{url}", model="test")
page = flow.add("chat in", page="/chat", documents="always")
search = page >> flow.add("retrieve", file="products.db")
search >> flow.add("answer", model=model.id) >> flow.add("chat out")
flow.add("inject") >> flow.add("vector store", id="store", file="products.db")
flow.run()
flow"""

WEIGHT = "How much does it weigh?"


def first_source(request: dict) -> str:
    """Answer with the text of the best passage."""
    return re.findall(r"<source>\n.*\n(.*)", request["messages"][-1]["content"])[0] + " [1]"


def ask(page: Page, text: str) -> Locator:
    page.get_by_test_id("chat-message").fill(text)
    page.get_by_test_id("chat-send").click()
    turn = page.get_by_test_id("chat-turn").filter(has_text=text)
    expect(turn).to_have_attribute("data-state", "done")
    return turn


def attach(page: Page, *pages: str) -> None:
    with page.expect_file_chooser() as chooser:
        page.get_by_label("Attach file").click()
    file = {"name": "manual.pdf", "mimeType": "application/pdf", "buffer": pdf(*pages)}
    chooser.value.set_files(file)
    expect(page.get_by_label("Remove document")).to_be_visible()


def test_two_users_ask_follow_up_questions_about_their_own_documents(
    lab: Lab, page: Page, other_page: Page, browser: Browser
) -> None:
    port = free_port()
    with ModelServer() as server, browser.new_context(color_scheme="dark") as context:
        context.set_default_timeout(PATIENCE_S * 1000)
        server.script(*[first_source] * 6)
        notebook = write_notebook(lab, "documents.ipynb", FLOW.format(url=server.url, port=port))
        editor = open_canvas(page, lab, notebook, "store")
        ada, bob = other_page, context.new_page()
        for visitor in (ada, bob):
            visitor.goto(f"http://127.0.0.1:{port}/chat")

        # 1. The files have the same name, and the follow-up questions the same words.
        attach(ada, "The Heron pump is for salt water.", "The Heron pump weighs 14 kg.")
        attach(bob, "The Otter valve is for steam.", "The Otter valve weighs 5 kg.")
        expect(ask(ada, "What is the Heron pump for?")).to_contain_text("salt water")
        expect(ask(bob, "What is the Otter valve for?")).to_contain_text("steam")
        ada.reload()
        expect(ada.get_by_test_id("chat-document")).to_have_text("manual.pdf")
        for visitor, weight in ((ada, "14 kg"), (bob, "5 kg")):
            turn = ask(visitor, WEIGHT)
            expect(turn).to_contain_text(weight)
            expect(turn.get_by_test_id("chat-source")).to_contain_text("manual.pdf, page 2")

        # 2. Asking for the other's product reveals nothing, on the page or to the model.
        ask(ada, "Describe the Otter valve.")
        ask(bob, "Describe the Heron pump.")
        assert server.requests[2]["messages"][1]["content"] == "What is the Heron pump for?"
        for index, (visitor, secrets) in enumerate(((ada, "steam|5 kg"), (bob, "salt|14 kg"))):
            assert not re.search(secrets, json.dumps(server.requests[index::2]))
            expect(visitor.get_by_test_id("chat")).not_to_contain_text(re.compile(secrets))
            attach(visitor, "Not sent.")
            picture(visitor, f"attachment-{index}")
            visitor.get_by_test_id("chat-earlier").click()
            expect(visitor.get_by_test_id("chat-conversation")).to_have_count(1)

        # 3. The store's form shows what is indexed, and no attachment is among it.
        editor.get_by_test_id("node-store").dblclick()
        indexed = editor.get_by_test_id("indexed")
        expect(indexed).to_contain_text("2 passages from 2 sources, embedded with Xenova/")
        sources = ["<b>house</b>.md 1 passage", "finch.md 1 passage"]
        expect(indexed.get_by_role("listitem")).to_have_text(sources)
        picture(page, "indexed")
        editor.get_by_test_id("field-collection").fill("other")
        expect(indexed).to_have_text('Nothing is indexed in "other" of products.db yet.')
        editor.get_by_test_id("form-cancel").click()
