"""The panel of open questions and threads, in a notebook."""

from __future__ import annotations

import pytest
from lab_driver import Lab, open_canvas, picture, stand_still, write_notebook
from playwright.sync_api import Page, expect

pytestmark = [pytest.mark.e2e, pytest.mark.shared]

FLOW = """from vgd_kernel import Flow
flow = Flow("letters")
graph = flow.add("inject", name="start") >> flow.add("langgraph", name="graph")
review = graph >> flow.add("ask a person", name="review", question="Send this <b>letter</b>?")
post = review >> flow.add("python", name="post", code='''
if msg.get("thread") == "ada" and not flow.get("tried"):
    flow.set("tried", True)
    raise ConnectionError("the post office is closed")
return {**msg, "payload": msg["answer"]}''')
out = post >> flow.add("debug", name="out")
flow.group(graph, review, post, name="write a letter")
remark = flow.add("ask a person", name="remark", question="Any remark?", options=[], x=330, y=260)
remark >> out
run = flow.run()
for number in range(60):
    run.send("graph", {"payload": f"Dear reader, this is letter {number}.", "thread": f"t{number}"})
for question in run.questions(count=60, timeout_s=120):
    run.answer(question, "no")
run.wait(120)
run.send("graph", {"payload": "Dear Ada, the engine is ready.", "thread": "ada"})
run.send("remark", {"payload": {"to": "Ada", "pages": 2}})
flow.canvas.widget.height = 720
flow"""


@pytest.mark.long("e2e/test_chat.py", "integration/test_graphs.py")
def test_people_answer_retry_and_go_back(lab: Lab, page: Page) -> None:
    editor = open_canvas(page, lab, write_notebook(lab, "letters.ipynb", FLOW), "review")
    editor.scroll_into_view_if_needed()
    sent, ada = editor.get_by_test_id("count-out"), editor.get_by_test_id("thread-ada")

    # 1. The status of the node that waits leads to its question, which stays text.
    editor.get_by_test_id("status-review").click()
    editor.get_by_test_id("tool-fit").click()
    stand_still(page)
    questions = editor.get_by_test_id("question")
    expect(questions).to_have_count(2)
    expect(questions.filter(has_text="Send this <b>letter</b>?")).to_contain_text("Dear Ada")
    picture(page, "questions-open")

    # 2. A free answer; what is no JSON is refused beside it.
    editor.get_by_test_id("answer-text").fill("well done")
    editor.get_by_test_id("answer-json").check()
    editor.get_by_test_id("answer-send").click()
    expect(questions.get_by_role("alert")).to_contain_text("JSON")
    editor.get_by_test_id("answer-json").uncheck()
    editor.get_by_test_id("answer-text").press("Enter")
    expect(sent).to_have_text("61")

    # 3. A choice; the next step fails, and is retried.
    editor.get_by_test_id("answer-yes").click()
    expect(ada).to_contain_text("the post office is closed")
    ada.get_by_role("button", name="post", exact=True).click()
    picture(page, "questions-failed")
    ada.get_by_test_id("thread-retry").click()
    expect(sent).to_have_text("62")

    # 4. Back to the question, for another answer.
    ada.get_by_role("button", name="ada").click()
    steps = ada.get_by_test_id("checkpoint")
    expect(steps).to_contain_text(["review", "review · question", "post", "End"])
    steps.nth(1).get_by_role("button").click()
    expect(ada.get_by_test_id("checkpoint-state")).to_contain_text("Dear Ada")
    ada.get_by_test_id("checkpoint-go-on").click()
    editor.get_by_test_id("answer-no").click()
    expect(sent).to_have_text("63")
    expect(ada.locator("[data-current=false]")).to_have_count(2)
    picture(page, "questions-steps")

    # 5. Forgetting asks once more; older threads come on demand.
    ada.get_by_role("button", name="Delete").click()
    ada.get_by_role("button", name="Delete permanently?").click()
    expect(ada).to_have_count(0)
    editor.get_by_test_id("questions-more").click()
    expect(editor.locator(".vgd-thread")).to_have_count(60)
