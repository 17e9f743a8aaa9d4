"""The evaluate node on a table of answers, and scores that were not measured."""

from decimal import Decimal

import pandas as pd
import plotly.graph_objects as go
import pytest
from model_server import ModelServer

from vgd_kernel import Flow
from vgd_kernel.features.documents.nodes.evaluate import report
from vgd_kernel.model.errors import CallError, FlowError

TABLE = pd.DataFrame(
    {
        "label": ["bug", "bug", "bug", "billing", None],
        "a": ["bug", "billing", None, " Billing\n", "bug"],
        "b": ["bug", "bug", "spam", "billing", "billing"],
    }
)
USAGE = {"a": {"model": "small", "input_tokens": 50, "output_tokens": 5, "cost": 0.25}}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def evaluated(table, answers="a", **fields):
    flow = Flow()
    flow.inject().evaluate(expected="label", answers=answers, **fields).debug()
    assert not flow.check()
    return flow.call({"payload": table, "usage_by_column": USAGE})


def rows(table):
    return table.astype(object).where(table.notna(), None).to_numpy().tolist()


def test_two_columns_are_scored_side_by_side_with_their_cost(tmp_path):
    msg = evaluated(TABLE, ["a", "b"])
    assert rows(msg["payload"]) == [
        ["a", 0.5, 4, 2, 1, "small", 50, 5, 0.25],
        ["b", 0.75, 4, 3, 0, None, None, None, None],
    ]
    assert rows(msg["classes"])[:2] == [["a", "bug", 1 / 3, 3, 1], ["a", "billing", 1, 1, 1]]
    assert ["b", "bug", "spam", 1] in rows(msg["confusion"])
    assert rows(msg["differences"]) == [["bug", "billing", "bug"], ["bug", None, "spam"]]
    bars, matrix, other_bars, _ = go.Figure(msg["figure"]).data
    assert bars.name == "a: 50.0% correct, 1 unanswered, cost 0.25"
    assert other_bars.name == "b: 75.0% correct"
    assert (matrix.x, matrix.z) == (("bug", "billing", "(no answer)"), ([1, 1, 1], [0, 1, 0]))
    [totals] = go.Figure(msg["figure"]["layout"]["meta"]["thumbnail"]).data
    assert (totals.y, totals.x) == (("a", "b"), (0.5, 0.75))
    assert not (tmp_path / "vectors.db").exists()


def test_a_pipeline_returns_the_chosen_result():
    TABLE.to_csv("answers.csv", index=False)
    table = Flow().read_table("answers.csv")
    wrong = table.evaluate(expected="label", answers="b", result="differences")
    assert list(wrong.output()["b"]) == ["spam"]


def test_numbers_are_compared_by_value_and_codes_as_text():
    table = pd.DataFrame(
        {"label": [100, 3.0, Decimal("2.50"), True, "007"], "a": [100.0, "3", 2.5, "true", 7]}
    )
    assert rows(evaluated(table)["differences"]) == [["007", 7]]


@pytest.mark.exhaustive
@pytest.mark.parametrize("dtype", [bool, "boolean", object])
def test_true_is_one_and_false_is_zero(dtype):
    table = pd.DataFrame({"label": [1, 0, 0, 1], "a": [True, False, False, False]})
    msg = evaluated(table.astype({"a": dtype}))
    assert rows(msg["classes"]) == [["a", "1", 0.5, 2, 1], ["a", "0", 1, 2, 2]]
    assert "warnings" not in msg


@pytest.mark.exhaustive
def test_the_word_true_is_no_number_in_a_table_without_booleans():
    assert len(evaluated(pd.DataFrame({"label": [1], "a": ["true"]}))["differences"]) == 1


@pytest.mark.exhaustive
@pytest.mark.parametrize("column", ["a", "b"])
def test_the_classification_report_equals_that_of_scikit_learn(column):
    from sklearn.metrics import precision_recall_fscore_support

    table = pd.DataFrame({"label": [*"xxxyyz"], "a": [*"xyxyww"], "b": [None, *"xyyyx"]})
    scores = evaluated(table, column, result="classification_report")["payload"]
    answers = table[column].fillna("")
    labels = sorted({*table["label"], *answers} - {""})
    expected = precision_recall_fscore_support(
        table["label"], answers, labels=labels, average=None, zero_division=0
    )
    scores = scores.sort_values("class")
    assert list(scores["class"]) == labels
    for name, values in zip(["precision", "recall", "f1", "rows"], expected, strict=True):
        assert list(scores[name]) == pytest.approx(list(values))


@pytest.mark.exhaustive
def test_answers_that_share_no_value_with_the_labels_get_a_warning():
    table = pd.DataFrame({"label": ["ham", "ham", "spam"], "a": [0, 0, 1], "b": ["ham"] * 3})
    [warning] = evaluated(table, ["a", "b"])["warnings"]
    assert """"a" ('0', '1') and the expected values in "label" ('ham', 'spam')""" in warning


@pytest.mark.exhaustive
@pytest.mark.parametrize("answers", [["It is Paris.", "It is Rome."], [None, None]])
def test_free_text_and_missing_answers_get_no_warning(answers):
    assert "warnings" not in evaluated(pd.DataFrame({"label": ["Paris", "Rome"], "a": answers}))


@pytest.mark.exhaustive
@pytest.mark.parametrize("table", [TABLE.tail(1), TABLE.head(0)])
def test_a_table_without_expected_values_has_no_accuracy(table):
    msg = evaluated(table)
    assert rows(msg["payload"])[0][:3] == ["a", None, 0]
    assert msg["figure"]["data"][0]["y"] == []


def test_a_missing_column_is_named():
    with pytest.raises(CallError, match=r"'c' was not found\. Available columns: label, a, b"):
        evaluated(TABLE, "c")


@pytest.mark.parametrize(
    ("fields", "text"),
    [
        ({"expected": "label"}, "columns with the answers"),
        ({"answers": "a"}, "column with the expected values"),
        ({"expected": "label", "answers": "a", "k": 3}, "has no effect"),
    ],
)
def test_incomplete_and_conflicting_fields_are_refused(fields, text):
    with pytest.raises((FlowError, TypeError), match=text):
        Flow().evaluate(**fields)


@pytest.mark.exhaustive
def test_a_retrieval_score_that_was_not_measured_has_no_label():
    run = {"label": "", "k": 5, "questions": 1, "time": "", "recall": 1}
    cited = report("", [run | {"run": 1}, run | {"run": 2, "cited": 0}])["data"][1]
    assert (cited["y"], cited["texttemplate"]) == ([None, 0], ["", "%{y:.0%}"])


@pytest.mark.integration
def test_two_chained_model_steps_are_compared_with_their_own_usage():
    with ModelServer() as server:
        server.script('{"category": "bug"}', "billing")
        flow = Flow()
        model = flow.chat_model(provider="llamacpp", url=server.url, model="small")
        scores = (
            flow.inject([{"text": "It crashes.", "label": "bug"}])
            .classify(["bug", "billing"], model=model, column="text", answer_column="a")
            .chat("Name the topic.", model=model, column="text", answer_column="b")
            .evaluate(expected="label", answers=["a", "b"])
        )
        flow.run(wait=True)
        summary = scores.output()
    assert rows(summary[["accuracy", "model"]]) == [[1, "small"], [0, "small"]]
    assert all(summary["input_tokens"] > 0)
