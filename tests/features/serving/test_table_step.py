"""The predict node on tables: an input column, an error column and probabilities."""

from contextlib import ExitStack
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from serving.graphs import classifier
from sklearn.compose import make_column_transformer
from sklearn.feature_extraction.text import TfidfVectorizer
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline

from vgd_kernel.engine import RunOptions
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.serving.model import Predictions
from vgd_kernel.features.serving.nodes.predict import Predict
from vgd_kernel.features.serving.service import RegisteredModels
from vgd_kernel.features.serving.table_step import CHUNK_ROWS
from vgd_kernel.testing import run_node

pytestmark = [pytest.mark.asyncio, pytest.mark.exhaustive]

REVIEWS = pd.DataFrame({"id": [1, 2, 3], "review": ["it came late", None, "great value"]})
NUMBERS = pd.DataFrame({"a": [0.0, 1, 2, 3], "b": [1.0, 0, 1, 0]})
BOTH = {"error_column": "why", "probabilities": True}
PLACES = ["auto", *(pytest.param(x, marks=pytest.mark.integration) for x in ("sandbox", "service"))]


@pytest.fixture
def predict(models, registry):
    """Return a function that gives one payload to the model "m"; it returns a message or error."""
    options = RunOptions(services={**runtime_services(), Predictions: RegisteredModels(registry)})

    async def predict(payload, **fields):
        with ExitStack() as stack:
            if fields.get("run_in") == "service" and "url" not in fields:
                fields["url"] = stack.enter_context(models.serve("m")).url
            node = Predict(**{"model": "m"} | fields)
            outcome = await run_node(node, [{"payload": payload}], options=options, timeout_s=120)
        (result,) = [*outcome.outputs[0], *outcome.errors]
        return result

    return predict


@pytest.fixture
def tone(models):
    estimator = make_pipeline(TfidfVectorizer(), LogisticRegression())
    models.add(estimator.fit(["late and broken", "great and quick"], ["bad", "good"]), "m")
    return estimator


@pytest.fixture
def churn(models):
    estimator = LogisticRegression().fit(NUMBERS, [0, 0, 1, 1])
    models.add(estimator, "m")
    return estimator


@pytest.mark.parametrize("run_in", PLACES)
@pytest.mark.parametrize("is_chosen", [True, False])
async def test_a_text_column_gets_the_result_of_the_library(predict, tone, run_in, is_chosen):
    table = REVIEWS if is_chosen else REVIEWS[["review"]]
    fields = {"input_column": "review" if is_chosen else "", "column": "tone", "run_in": run_in}
    msg = await predict(table, **fields, **BOTH)
    result, texts = msg["payload"], REVIEWS.review.dropna()
    assert list(result) == [*table, "tone", "tone_bad", "tone_good", "why"]
    assert list(result.tone.dropna()) == list(tone.predict(texts))
    assert np.allclose(result[["tone_bad", "tone_good"]].dropna(), tone.predict_proba(texts))
    assert result.why.dropna().to_dict() == {1: "The input is empty."}
    assert "warnings" not in msg


@pytest.mark.parametrize(
    ("fields", "error"),
    [
        ({"column": "tone"}, "It has: id, review. In a predict node, choose it with input_column."),
        (BOTH, "choose it with input_column"),
        ({"column": "review"}, 'set input_column="review"'),
        ({"input_column": "Review"}, 'no column "Review". The columns are id, review.'),
        ({"input_column": "review"}, "Row 2: The input is empty. To keep the other rows, set err"),
        ({"error_column": "id"}, 'already a column "id"'),
        ({**BOTH, "error_column": "prediction_bad"}, 'already a column "prediction_bad"'),
        ({"model": "sum", "probabilities": True}, "has no probabilities"),
    ],
)
async def test_an_error_says_what_to_change(predict, tone, fields, error):
    assert error in await predict(REVIEWS, **fields)


@pytest.mark.parametrize("run_in", PLACES)
async def test_rejected_rows_get_a_reason_and_a_warning(predict, churn, run_in):
    table = pd.DataFrame({"a": np.linspace(0, 3, CHUNK_ROWS + 2), "b": 1.0}).iloc[::-1]
    table.iloc[[4, CHUNK_ROWS], 0] = np.nan
    msg = await predict(table, run_in=run_in, **BOTH)
    result = msg["payload"]
    assert list(result.why.notna()) == list(result.prediction.isna()) == list(table.a.isna())
    assert result.prediction.dtype == "Int64"
    assert np.allclose(result.prediction_1.dropna(), churn.predict_proba(table.dropna())[:, 1])
    (warning,) = msg["warnings"]
    assert warning.startswith('2 of 2,002 rows failed; see the column "why". Row 5 and 1 more: ')
    assert "Row 5: The model rejected" in await predict(table, run_in=run_in, column="p")


@pytest.mark.parametrize("run_in", PLACES)
async def test_a_missing_feature_fails_the_table_and_not_each_row(predict, churn, run_in):
    error = await predict(NUMBERS[["a"]], run_in=run_in, **BOTH)
    assert "The row is missing b" in error
    assert "Row 1" not in error


async def test_the_status_counts_the_rows_with_an_empty_input(registry, tone):
    options = RunOptions(services={**runtime_services(), Predictions: RegisteredModels(registry)})
    node = Predict(model="m", input_column="review", error_column="why")
    outcome = await run_node(node, [{"payload": REVIEWS}], options=options, timeout_s=120)
    assert outcome.statuses[-1].text == "1 empty · version 1"


async def test_a_table_of_only_rejected_rows_fails(predict, churn):
    error = await predict(NUMBERS.assign(a=np.nan), **BOTH)
    assert "The model accepted no row. Row 1 and 3 more" in error


async def test_numbers_with_commas_are_converted_also_with_an_error_column(predict, churn):
    table = NUMBERS.assign(a=["0", "1,0", "2,0", "3"])
    result = (await predict(table, **BOTH))["payload"]
    assert list(result.prediction) == list(churn.predict(NUMBERS))
    assert result.a.equals(table.a)


@pytest.mark.parametrize("rows", [[], [1]])
async def test_a_table_without_input_has_all_columns(predict, tone, rows):
    result = (await predict(REVIEWS.iloc[rows], input_column="review", **BOTH))["payload"]
    assert list(result)[2:] == ["prediction", "prediction_bad", "prediction_good", "why"]
    assert result.prediction_good.dtype == float


def inverse(number):
    return 1 / number


@pytest.mark.integration
async def test_a_function_gets_each_cell_and_may_raise(predict, models):
    models.add(inverse, "m")
    fields = {"input_column": "n", "error_column": "why", "probabilities": "auto"}
    good, bad = (await predict([{"n": 4}, {"n": 0}], **fields))["payload"]
    assert good == {"n": 4, "prediction": 0.25, "why": None}
    assert bad["prediction"] is None
    assert "ZeroDivisionError" in bad["why"]
    assert (await predict({"n": 0}, **fields))["payload"] == bad


async def test_the_input_column_feeds_the_only_feature_that_a_pipeline_uses(predict, models):
    words = make_column_transformer((TfidfVectorizer(), "review"))
    estimator = make_pipeline(words, LogisticRegression()).fit(REVIEWS.dropna(), ["bad", "good"])
    models.add(estimator, "m")
    msg = await predict([{"note": "great"}, {"note": "late"}], input_column="note")
    assert [row["prediction"] for row in msg["payload"]] == ["good", "bad"]


@pytest.mark.parametrize("as_maps", [False, True])
@pytest.mark.parametrize("labels", [["stays", "leaves", "pauses"], [300, -1, 0]])
async def test_the_classes_of_an_onnx_classifier_name_its_columns(predict, models, labels, as_maps):
    Path("m.onnx").write_bytes(classifier(labels, as_maps=as_maps))
    models.add("m.onnx", "m")
    row = {"vector": [0.25, 0.75, 0]}
    msg = await predict(row, input_column="vector", column="p", probabilities=True)
    by_class = dict(zip((f"p_{label}" for label in labels), row["vector"], strict=True))
    assert msg["payload"] == {**row, "p": labels[1], **by_class}
