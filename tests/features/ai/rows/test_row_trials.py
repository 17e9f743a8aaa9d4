"""What the canvas may ask a model: five rows in a trial, and nothing in a preview or an update."""

import pandas as pd
import pytest

import vgd_kernel as vgd
from vgd_kernel.model.errors import VgdError
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.notebook.updates import plan_update

pytestmark = pytest.mark.exhaustive


@pytest.fixture
def flow(server):
    pd.DataFrame({"text": [f"row {n}" for n in range(10, 30)]}).to_csv("in.csv", index=False)
    flow = vgd.Flow()
    model = flow.chat_model("test", url=server.url, input_price=1e6, output_price=2e6)
    chat = flow.read_table("in.csv", id="read").chat(column="text", model=model, id="ask")
    chat.sort_rows("answer", id="sort").write_table("out.csv")
    return flow


def request(flow, question, id):
    flow.canvas  # noqa: B018 - creates the backend
    arguments = {"flow": flow.entries(), "entry": dict(flow.entry(id))}
    return engine_loop().wait(flow._backend.questions.answer(question, arguments))


def test_a_trial_asks_five_rows_and_estimates_what_the_run_then_costs(flow, server, tmp_path):
    trial = request(flow, "table.try", "ask")
    assert [row[1] for row in trial["result"]["head"]] == [f"row {n}" for n in range(10, 15)]
    assert trial["estimate"] == "Still to ask: 15 of 20 rows. Estimate: 60 tokens, cost 90.00."
    assert len(server.requests) == 5
    assert not (tmp_path / "out.csv").exists()
    assert flow.output("ask", message=True)["usage"]["cost"] == 90


def test_a_trial_takes_the_retained_output_of_a_step_without_a_preview(flow):
    flow["ask"].chat(
        prompt="Is {{answer}}", answer_column="b", model=flow.entry("ask")["model"], id="b"
    )
    flow.canvas  # noqa: B018 - creates the backend
    flow.output("ask")
    trial = request(flow, "table.try", "b")
    assert trial["result"]["head"][0][3] == "Is row 10"
    assert "earlier step" not in trial["estimate"]


def test_a_trial_passes_five_rows_through_earlier_row_steps(flow, server):
    model = flow.entry("ask")["model"]
    second = flow["ask"].chat(prompt="Is {{answer}}", answer_column="b", model=model, name="second")
    second.chat(column="b", system="Be", answer_column="c", model=model, id="c")
    assert request(flow, "table.preview", "c")["result"]["width"] == 7
    assert not server.requests
    trial = request(flow, "table.try", "c")
    assert [row[5] for row in trial["result"]["head"]] == [f"Is row {n}" for n in range(10, 15)]
    assert len(server.requests) == 15
    assert (
        "“second” was tried too. Still to ask: up to 15 of 20 rows. "
        "Estimate: 90 tokens, cost 135.00."
    ) in trial["estimate"]
    assert second.output(message=True)["usage"]["cost"] == 135


def test_a_trial_obeys_the_sandbox(flow, server):
    flow.sandbox(scope="flow", nodes=["read table"])
    with pytest.raises(VgdError, match=r"127\.0\.0\.1"):
        request(flow, "table.try", "ask")
    assert not server.requests


def test_previews_and_automatic_updates_ask_nothing(flow, server):
    columns = request(flow, "table.preview", "ask")["result"]["columns"]
    assert [each["name"] for each in columns] == ["text", "answer", "answer_error"]
    assert request(flow, "table.preview", "sort")["needs"] == "run"
    data = flow.inspection.retention
    update = plan_update(flow, flow.registry, {"read", "ask", "sort"}, data, data)
    assert update.document.entry("ask")["d"]
    assert not server.requests
