"""Model nodes that ask about each row of a table."""

import json
import re
from dataclasses import dataclass
from datetime import date
from enum import Enum
from typing import Literal, NotRequired, TypedDict

import pandas as pd
import pytest
from model_flows import ModelFlow
from model_server import Refuse, Say, Silence, text_of
from ports import closed_port
from pydantic import BaseModel
from waiting import wait_until

import vgd_kernel as vgd
from vgd_kernel.model.errors import CallError, FlowError

pytestmark = pytest.mark.integration


def asked(server):
    return [text_of(body["messages"][-1]) for body in server.requests]


def label(body):
    is_billing = "invoice" in text_of(body["messages"][-1])
    return json.dumps({"category": "billing" if is_billing else "shipping"})


def texts(count):
    return pd.DataFrame({"text": [f"row {number}" for number in range(count)]})


def ask(server, table, type="chat", *, model=None, **config):
    """Return the message from a new run. The server repeats each prompt, unless it has a script."""
    config = config if "prompt" in config else {"column": "text", **config}
    flow = ModelFlow(server.url, type, model={"at_once": 1, **(model or {})}, **config)
    with flow.run():
        return flow.ask(table, session="one")


def test_a_file_is_labeled_in_three_calls_and_equal_rows_are_asked_once(server, tmp_path):
    server.otherwise = label
    flow = vgd.Flow()
    model = flow.chat_model("test", url=server.url)
    labels = flow.read_table("notes.csv").classify(
        ["billing", "shipping"], column="text", model=model
    )
    labels.write_table("out.csv")
    flow.run(wait=True)
    assert (tmp_path / "out.csv").read_text("utf-8-sig").splitlines() == [
        "id,text,category,category_error",
        "1,late parcel,shipping,",
        "2,wrong invoice,billing,",
        "3,late parcel,shipping,",
    ]
    assert len(server.requests) == 2
    assert len(labels.entry["wires"]) == 1
    assert not flow.check()


def test_a_prompt_node_that_names_columns_makes_the_next_node_ask_per_row(server):
    flow = vgd.Flow()
    model = flow.chat_model("test", url=server.url, at_once=1)
    chat = flow.read_table("notes.csv").prompt("Is {{text}}", system="No. {{id}}").chat(model=model)
    chat.write_table("out.csv")
    assert chat.output()["answer"].tolist() == [
        "Is late parcel",
        "Is wrong invoice",
        "Is late parcel",
    ]
    assert [body["messages"][0]["content"] for body in server.requests] == [
        "No. 1",
        "No. 2",
        "No. 3",
    ]
    assert not flow.check()


def test_rows_keep_their_index_and_share_no_memory(server):
    days = pd.to_datetime(["2024-05-01", None, None])
    table = pd.DataFrame({"a.b": ["x & y", "z", None], "due day": days}, index=[7, 7, 2])
    result = ask(server, table, prompt="{{a.b}}/{{due day}}", max_failed=0)["payload"]
    pd.testing.assert_frame_equal(result[list(table)], table)
    assert result["answer"].fillna("").tolist() == ["x & y/2024-05-01", "z/", ""]
    assert result["answer_error"].fillna("").tolist() == ["", "", "The input is empty."]
    assert [len(body["messages"]) for body in server.requests] == [1, 1]


def test_lists_objects_and_empty_tables_keep_their_form(server):
    row = {"text": "a", "answer": "a", "answer_error": None}
    assert ask(server, [{"text": "a"}])["payload"] == [row]
    assert ask(server, {"text": "a"})["payload"] == row
    assert ask(server, [])["payload"] == []
    assert list(ask(server, texts(0))["payload"]) == list(row)


@pytest.mark.parametrize(
    ("config", "reason"),
    [
        ({"column": "txt"}, 'no column "txt". The columns are text.'),
        ({"prompt": "{text}"}, "names no column"),
        ({"prompt": "{{text}} {{titel}}"}, '"titel", which is not a column'),
        ({"answer_column": "text"}, 'already has a column "text"'),
        ({"error_column": "answer"}, "Set another error_column"),
    ],
)
def test_a_mistake_fails_before_the_first_request(server, config, reason):
    assert reason in ask(server, texts(2), **config)["error"]["message"]
    assert not server.requests


@pytest.mark.parametrize("arguments", [{"prompt": "{{a}}"}, {"stream": True}, {"memory": 3}])
def test_an_option_without_effect_is_refused(arguments):
    with pytest.raises(FlowError, match=r"either a column or a prompt|no effect"):
        vgd.Flow().inject().chat(column="a", **arguments)


def test_a_whole_table_as_one_prompt_is_a_warning(server):
    server.script('{"summary": "all"}')
    with (flow := ModelFlow(server.url, "structured output")).run() as run:
        assert flow.ask(texts(3))["payload"] == {"summary": "all"}
        assert "3 rows became one prompt" in run.logs()[0].text


def test_a_failed_row_has_its_reason_and_is_the_only_one_asked_again(server):
    server.script("a", Refuse(400, "maximum context length"), Say("b", finish="length"))
    first = ask(server, texts(4), max_failed=0.5)["payload"]
    assert first["answer"].fillna("").tolist() == ["a", "", "", "row 3"]
    assert "context window" in first["answer_error"][1]
    assert "token limit" in first["answer_error"][2]
    assert ask(server, texts(4))["payload"]["answer"].tolist() == ["a", "row 1", "row 2", "row 3"]
    assert asked(server)[4:] == ["row 1", "row 2"]


@pytest.mark.parametrize(
    ("status", "code", "requests"), [(401, "key", 1), (404, "model", 1), (400, "rows", 3)]
)
def test_a_step_stops_as_soon_as_it_cannot_succeed(server, status, code, requests):
    server.otherwise = Refuse(status)
    assert ask(server, texts(20))["error"]["code"] == code
    assert len(server.requests) == requests


def test_failures_lead_the_status_and_the_warning_counts_their_causes(server):
    server.script(*(Refuse(400, f"cause {letter}") for letter in "abbcd"))
    model = {"at_once": 1, "input_price": 12_345}
    flow = ModelFlow(server.url, model=model, column="text", max_failed=1)
    with flow.run():
        [warning] = flow.ask(texts(6))["warnings"]
        wait_until(lambda: "5 failed · 6 rows · cost 0.025 · 4 tokens" in flow.statuses(), "status")
    assert re.search("Row 2 and 1 more: .*cause b.*Row 1: .*cause a.*Row 4: .*cause c", warning)
    assert warning.endswith("Rows with other errors: 1.")


def test_a_server_that_rejects_every_row_alike_fails_the_step(server):
    server.otherwise = Refuse(400, "tset is not served in your region")
    assert "not served in your region" in ask(server, texts(50), max_failed=1)["error"]["message"]
    assert len(server.requests) == 10


def test_an_unreachable_server_fails_the_step(server):
    server.url = f"http://127.0.0.1:{closed_port()}/v1"
    assert (
        ask(server, texts(3), model={"retries": 0}, max_failed=1)["error"]["code"] == "unreachable"
    )


@pytest.mark.parametrize("provider", ["compatible", "openai"])
def test_a_row_is_asked_like_a_message_but_without_a_stream(server, provider):
    server.key, server.otherwise = "row-test-key", '<think>Hm.</think> {"summary": "one two"}'
    model = {"provider": provider, "key": server.key, "max_tokens": 50, "options": {"top_p": 0.5}}
    model |= {"headers": {"X-Team": "support-desk"}}
    message = ask(server, "Hello", "structured output", model=model, column="")
    row = ask(server, {"text": "Hello"}, "structured output", model=model)
    streamed, plain = server.requests
    assert not plain["stream"]
    assert streamed == plain | {"stream": True, "stream_options": {"include_usage": True}}
    assert server.headers["x-team"] == "support-desk"
    assert row["payload"]["summary"] == message["payload"]["summary"] == "one two"
    assert row["usage"] | {"seconds": 0} == message["usage"] | {"seconds": 0}


def test_a_budget_stops_the_step_and_the_next_run_continues(server):
    assert ask(server, texts(5), model={"budget_tokens": 8})["error"]["code"] == "budget"
    assert len(server.requests) == 2
    assert ask(server, texts(5))["usage"]["requests"] == 3


def test_the_items_of_a_loop_share_one_budget(server):
    flow = vgd.Flow()
    model = flow.chat_model("test", url=server.url, budget_tokens=8)
    each = flow.add(texts(5)).for_each()
    each.chat(column="text", model=model).collect(max_failed=3)
    assert flow.run(wait=True).items()["state"].tolist() == ["done"] * 2 + ["failed"] * 3
    each.configure(run_in="process")
    with pytest.raises(FlowError, match="cannot count against the budget"):
        flow.run(wait=True)
    assert len(server.requests) == 2


def test_the_cache_depends_on_what_can_change_an_answer(server):
    def requests(**config):
        return ask(server, texts(1), **config)["usage"]["requests"]

    assert requests() == 1
    assert requests(model={"retries": 1}, answer_column="other") == 0
    assert requests(model={"temperature": 0}) == requests(model={"model": "test-large"}) == 1
    assert requests(system="Be brief.") == requests(cache=False) == 1
    assert vgd.clear_answer_cache() == 4
    assert requests() == 1


def test_each_column_has_its_cost_also_when_it_is_cached(server):
    flow = vgd.Flow()
    model = flow.chat_model("test", url=server.url, input_price=1e6, output_price=2e6)
    first = flow.read_table("notes.csv").chat(column="text", answer_column="a", model=model)
    second = first.chat(prompt="Is {{text}}", answer_column="b", model=model)
    for spent in (18, 0):
        flow.run(wait=True)
        msg = second.output(message=True)
        assert msg["usage"]["cost"] == spent
        assert msg["usage_by_column"] == {
            "a": {"model": "test", "input_tokens": 4, "output_tokens": 4, "cost": 12},
            "b": {"model": "test", "input_tokens": 6, "output_tokens": 6, "cost": 18},
        }


def test_progress_is_shown_and_a_canceled_run_keeps_its_answers(server):
    server.script("a", Silence())
    flow = ModelFlow(server.url, model={"at_once": 1, "input_price": 1e6}, column="text")
    shown = []
    with flow.run() as run:
        run.send("node", texts(3))
        wait_until(lambda: len(server.requests) == 2, "the second request")
        wait_until(lambda: "1 of 3 rows · cost 2.00 · 3 tokens" in flow.statuses(), "progress")
        run._show_progress(lambda done, **facts: shown.append((done, facts)))
    assert shown == [(1, {"of": 3, "text": "cost 2.00 · 3 tokens", "unit": "rows"})]
    assert ask(server, texts(3))["payload"]["answer"].tolist() == ["a", "row 1", "row 2"]


class Size(Enum):
    SMALL = "S"
    MEDIUM = "M"


class Part(TypedDict):
    name: str


class OrderModel(BaseModel):
    size: Size
    count: int
    due: date
    is_gift: bool | None = None
    parts: list[dict]


@dataclass
class OrderClass:
    size: Size
    count: int
    due: date
    is_gift: bool | None
    parts: list[dict]


class OrderDict(TypedDict):
    size: Literal["S", "M"]
    count: int
    due: date
    is_gift: NotRequired[bool]
    parts: list[Part] | None


@pytest.mark.parametrize("kind", [OrderModel, OrderClass, OrderDict])
def test_a_class_gives_typed_columns(server, kind):
    order = {"size": "M", "count": 2**53 + 1, "due": "2024-05-01", "is_gift": True, "parts": []}
    rows = [order, order | {"size": "XL"}, order | {"due": "soon"}]
    flow = vgd.Flow()
    model = flow.chat_model("test", url=server.url)
    flow.inject().structured_output(kind, column="text", max_failed=1, model=model).debug()
    table = flow.call(pd.DataFrame({"text": map(json.dumps, rows)}))["payload"]
    assert table.loc[0, list(order)].to_dict() == order | {"due": pd.Timestamp("2024-05-01")}
    assert [str(table[name].dtype) for name in ("count", "is_gift")] == ["Int64", "boolean"]
    assert table.loc[1:, list(order)].isna().all(axis=None)
    assert table["error"].notna().tolist() == [False, True, True]


@pytest.mark.parametrize("choices", [["S", "M"], Literal["S", "M"], Size])
def test_choices_are_a_list_a_literal_or_an_enum(choices):
    flow = vgd.Flow()
    node = flow.structured_output([{"name": "size", "type": "choice", "choices": choices}])
    assert node.entry["properties"][0]["choices"] == "S, M"
    assert [each["name"] for each in flow.classify(choices).entry["categories"]] == ["S", "M"]


def test_embed_finds_the_row_that_fails_a_batch_and_caches_the_others(server, monkeypatch):
    from langchain_core.embeddings import FakeEmbeddings

    from vgd_kernel.features.ai.models.failures import StatusError

    batches = []

    def embed(self, batch):
        batches.append(batch)
        if "row 1" in batch:
            raise StatusError(400, "input is too long")
        return [[float(text[-1]), 1.0] for text in batch]

    monkeypatch.setattr(FakeEmbeddings, "embed_documents", embed)
    flow = vgd.Flow()
    name = "langchain_core.embeddings:FakeEmbeddings"
    model = flow.embedding_model(model=name, kind="class", options='{"size": 2}')
    flow.inject().embed(column="text", embeddings=model, max_failed=0.5).debug()
    for _ in range(2):
        table = flow.call(texts(3))["payload"]
        assert table["vector"].tolist() == [[0, 1], None, [2, 1]]
        assert "too long" in table["vector_error"][1]
    assert batches[4:] == [["row 1"]]


def embedding_flow(server, budget, **fields):
    flow = vgd.Flow()
    flow.chat_model("test", url=server.url, input_price=1, budget=budget)
    name = "langchain_core.embeddings:FakeEmbeddings"
    model = flow.embedding_model(model=name, kind="class", options='{"size": 2}', **fields)
    flow.inject().embed(column="text", embeddings=model).debug()
    return flow


def test_embed_reports_its_cost_and_stops_at_the_budget(server):
    flow = embedding_flow(server, budget=50, input_price=1e6)
    with pytest.raises(CallError, match="spent 64 of 50"):
        flow.call(texts(40))
    usage = embedding_flow(server, budget=50, input_price=2e6).call(texts(40))["usage"]
    expected = {"input_tokens": 16, "cost": 32, "requests": 1, "cached": 32, "is_estimate": True}
    assert expected.items() <= usage.items()


def test_embed_needs_a_price_only_for_a_cost_budget(server):
    with pytest.raises(CallError, match="is unknown, but the flow has a cost budget"):
        embedding_flow(server, budget=1).call(texts(1))
    assert embedding_flow(server, budget=0).call(texts(1))["usage"]["cost"] is None


def test_embed_knows_the_list_price_of_a_hosted_model(server, monkeypatch):
    from langchain_core.embeddings import FakeEmbeddings

    embeddings = FakeEmbeddings(size=2)
    monkeypatch.setattr("langchain.embeddings.init_embeddings", lambda name, **options: embeddings)
    flow = vgd.Flow()
    model = flow.embedding_model(model="openai:text-embedding-3-small", kind="provider")
    flow.inject().embed(column="text", embeddings=model).debug()
    assert flow.call(texts(5))["usage"]["cost"] == pytest.approx(10 * 0.02 / 1e6)


@pytest.mark.parametrize(
    ("refusal", "text"),
    [
        (Refuse(429, "Limit on requests per day (RPD)", "1"), "The daily quota at"),
        (Refuse(429, retry_after="65205"), "asked to retry after 65205 s"),
        (Refuse(503, retry_after="3600"), "asked to retry after 3600 s"),
    ],
)
def test_a_long_wait_stops_the_step_and_the_next_run_continues(server, refusal, text):
    server.script("First", refusal)
    message = ask(server, texts(40))["error"]["message"]
    assert text in message
    assert "cached for the next run" in message
    assert "concurrent" not in message
    assert len(server.requests) == 2
    assert ask(server, texts(40))["usage"]["cached"] == 1


def test_a_choice_may_differ_in_case_from_exactly_one_category(server):
    answers = ["Late Delivery", "it", "It", "It"]
    server.script(*(json.dumps({"category": each}) for each in answers))
    categories = ["Late delivery", "it", "IT"]
    table = ask(server, texts(3), "classify", categories=categories, max_failed=1)["payload"]
    assert table["category"].fillna("").tolist() == ["Late delivery", "it", ""]


def test_nested_and_optional_choices_may_differ_in_case(server):
    class Order(BaseModel):
        kind: Literal["order"]
        sizes: list[Literal["S", "XL"] | None]
        note: str = ""

    server.script('{"kind": "Order", "sizes": ["xl", null], "note": null}')
    schema = json.dumps(Order.model_json_schema())
    row = ask(server, {"text": "Hello"}, "structured output", json_schema=schema)["payload"]
    assert (row["kind"], row["sizes"]) == ("order", ["XL", None])
