"""Predictions for tables, and their independence of the batch."""

from operator import itemgetter

import numpy as np
import pandas as pd
import pytest
import skops.io
from serving.graphs import network
from sklearn.calibration import CalibratedClassifierCV
from sklearn.compose import make_column_selector, make_column_transformer
from sklearn.ensemble import HistGradientBoostingClassifier, VotingClassifier
from sklearn.feature_extraction import DictVectorizer
from sklearn.feature_extraction.text import TfidfVectorizer
from sklearn.impute import SimpleImputer
from sklearn.linear_model import LogisticRegression
from sklearn.model_selection import GridSearchCV
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import FunctionTransformer, OneHotEncoder

from vgd_kernel.engine import RunOptions
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.serving.errors import DataError
from vgd_kernel.features.serving.model import Predictions
from vgd_kernel.features.serving.nodes.predict import Predict
from vgd_kernel.features.serving.onnx_model import OnnxModel
from vgd_kernel.features.serving.rows import plain
from vgd_kernel.features.serving.service import RegisteredModels
from vgd_kernel.features.serving.sklearn_model import SklearnModel, saved
from vgd_kernel.testing import run_node

pytestmark = pytest.mark.exhaustive

TABLE = pd.DataFrame({"plan": ["basic", "pro", np.nan, "pro"] * 5, "age": [1, 2, 3, np.nan] * 5})
LABELS = ["stays", "stays", "leaves", "stays"] * 5


def pipeline(*text_steps, numbers=None):
    texts = make_pipeline(*text_steps, OneHotEncoder(handle_unknown="ignore"))
    columns = make_column_transformer((texts, [0]), (SimpleImputer(), numbers or [1]))
    return make_pipeline(columns, LogisticRegression())


@pytest.mark.parametrize(
    ("estimator", "table"),
    [
        (pipeline(), TABLE),
        (make_pipeline("passthrough", pipeline()), TABLE),
        (GridSearchCV(make_pipeline(None, pipeline()), {}, cv=2), TABLE.to_numpy()),
        (pipeline(), TABLE.to_numpy()),
        (pipeline(SimpleImputer(strategy="constant", fill_value="none")), TABLE),
        (GridSearchCV(pipeline(SimpleImputer(strategy="most_frequent")), {}, cv=2), TABLE),
        (
            HistGradientBoostingClassifier(
                categorical_features=["plan"], max_iter=2, min_samples_leaf=1
            ),
            TABLE,
        ),
    ],
)
def test_a_row_gets_the_answer_of_scikit_learn_alone_and_in_a_batch(estimator, table):
    model = SklearnModel(*saved(estimator.fit(table, LABELS)), tuple(TABLE))
    rows, expected = plain(TABLE.head(4).convert_dtypes()), estimator.predict_proba(table)[:4]
    assert rows[2] == {"plan": None, "age": 3}
    np.testing.assert_allclose(model(rows)["probabilities"], expected, rtol=1e-12)
    alone = [model([row])["probabilities"][0] for row in rows]
    np.testing.assert_allclose(alone, expected, rtol=1e-12)


@pytest.mark.parametrize("is_array", [False, True])
@pytest.mark.parametrize(
    "wrap",
    [
        lambda inner: make_pipeline("passthrough", inner),
        lambda inner: GridSearchCV(inner, {}, cv=2),
        lambda inner: CalibratedClassifierCV(inner, cv=2),
        lambda inner: VotingClassifier([("only", inner)], voting="soft"),
    ],
)
def test_a_row_needs_only_the_columns_that_the_model_uses(wrap, is_array):
    table = TABLE.assign(customer="c1")
    data = table.to_numpy() if is_array else table
    estimator = wrap(pipeline()).fit(data, LABELS)
    model = SklearnModel(*saved(estimator), tuple(table))
    for rows in (plain(TABLE.head(4)), plain(table.head(4)), plain(table.head(4).to_numpy())):
        np.testing.assert_allclose(model(rows)["probabilities"], estimator.predict_proba(data)[:4])
    with pytest.raises(DataError, match=r"missing age; expected plan, age\."):
        model([{"plan": "pro"}])


@pytest.mark.parametrize("quantized", [False, True])
def test_an_onnx_row_does_not_depend_on_its_neighbors(quantized):
    model = OnnxModel(network([[1], [10]], quantized=quantized), ("a", "b"))
    rows = [{"x": [1, 2]}, [1, 2], [9000, 0.5], {"a": 3, "b": 4}]
    assert model(rows)["y"] == [model([row])["y"][0] for row in rows]


def test_an_ordinary_pipeline_needs_no_trust(models, registry):
    estimator = pipeline(numbers=make_column_selector(dtype_include=np.number))
    skops.io.dump(GridSearchCV(estimator, {}, cv=2).fit(TABLE, LABELS), "churn.skops")
    models.add("churn.skops", "churn")
    assert not registry.version("churn").recipe.is_code


@pytest.mark.asyncio
async def test_a_marker_in_a_numeric_feature_is_a_missing_value(models, registry):
    trained = TABLE.assign(plan=["1", "2", "3", "other"] * 5)
    estimator = pipeline().fit(trained, LABELS)
    models.add(estimator, "churn")
    table = trained.assign(age=["1,0", "2,0", "3,0", "n/a"] * 5)
    node = Predict(model="churn", column="churn")
    options = RunOptions(services={**runtime_services(), Predictions: RegisteredModels(registry)})
    [[msg]] = (await run_node(node, [{"payload": table}], options=options, timeout_s=120)).outputs
    assert msg["payload"].equals(table.assign(churn=estimator.predict(trained)))
    assert ['"age"' in each for each in msg["warnings"]] == [True]


@pytest.mark.parametrize("steps", [(), (SimpleImputer(strategy="most_frequent"),)])
def test_a_numeric_category_that_arrives_as_text_is_still_known(steps):
    table = pd.DataFrame({"shop": [1, 2, 3, 1] * 5, "age": [1, 2, 3, 4] * 5})
    estimator = pipeline(*steps).fit(table, LABELS)
    model = SklearnModel(*saved(estimator), ())
    rows = table.astype({"shop": str}).to_dict("records")
    assert np.allclose(model(rows)["probabilities"], estimator.predict_proba(table))


@pytest.mark.parametrize("steps", [(), (SimpleImputer(strategy="constant", fill_value="none"),)])
def test_a_text_category_that_arrives_as_a_number_is_still_known(steps):
    table = pd.DataFrame({"zip": ["01067", "80331", np.nan, "7"] * 5, "age": [1, 2, 3, 4] * 5})
    estimator = GridSearchCV(pipeline(*steps), {}, cv=2).fit(table, LABELS)
    model = SklearnModel(*saved(estimator), ())
    for type in ("float", "Int64"):
        rows = plain(table.assign(zip=pd.to_numeric(table.zip).astype(type)))
        assert np.allclose(model(rows)["probabilities"], estimator.predict_proba(table))


@pytest.mark.parametrize("type", [object, "date32[pyarrow]"])
def test_a_model_that_was_fitted_with_days_as_text_takes_dates(type):
    table = pd.DataFrame({"day": ["2026-03-01", "2026-03-02"] * 10, "age": [1, 2, 3, 4] * 5})
    estimator = pipeline().fit(table, LABELS)
    rows = plain(table.assign(day=pd.to_datetime(table.day).dt.date.astype(type)))
    model = SklearnModel(*saved(estimator), ())
    assert np.allclose(model(rows)["probabilities"], estimator.predict_proba(table))


@pytest.mark.parametrize("convert", [lambda days: days.dt.date, lambda days: days.astype(str)])
def test_a_model_that_was_fitted_with_timestamps_takes_days(convert):
    days = pd.to_datetime(["2026-03-01", "2026-03-02"] * 10)
    table = pd.DataFrame({"day": days, "age": [1, 2, 3, 4] * 5})
    encoder = make_column_transformer((OneHotEncoder(handle_unknown="ignore"), ["day"]))
    estimator = make_pipeline(encoder, LogisticRegression()).fit(table, [0, 1] * 10)
    model = SklearnModel(*saved(estimator), ())
    rows = plain(table.assign(day=convert(table.day)))
    assert np.allclose(model(rows)["probabilities"], estimator.predict_proba(table))


@pytest.mark.parametrize("cells", [[1, 0, None, 1], ["true", "False", None, "TRUE"]])
def test_a_model_that_was_fitted_with_booleans_takes_numbers_and_text(cells):
    vip = pd.Series([True, False, np.nan, True] * 5, dtype=object)
    table = pd.DataFrame({"vip": vip, "age": [1, 2, 3, 4] * 5})
    estimator = pipeline().fit(table, LABELS)
    rows = plain(table.assign(vip=pd.Series(cells * 5).convert_dtypes()))
    model = SklearnModel(*saved(estimator), ())
    assert np.allclose(model(rows)["probabilities"], estimator.predict_proba(table))


@pytest.mark.parametrize("cells", [[True, False, None, True], ["a", "b", None, "a"]])
@pytest.mark.parametrize(
    "steps", [(), (SimpleImputer(missing_values=None, strategy="most_frequent"),)]
)
def test_a_model_that_was_fitted_with_none_gets_none(cells, steps):
    table = pd.DataFrame({"vip": pd.Series(cells * 5, dtype=object), "age": [1, 2, 3, 4] * 5})
    estimator = pipeline(*steps).fit(table, LABELS)
    model = SklearnModel(*saved(estimator), ())
    assert np.allclose(model(plain(table))["probabilities"], estimator.predict_proba(table))


REVIEWS = pd.Series(["late and broken", "great and quick"])


def lowercase(texts):
    return texts.str.lower()


@pytest.mark.parametrize("steps", [(), (FunctionTransformer(lowercase),)])
def test_a_text_pipeline_reads_the_column_text_or_the_only_column(steps):
    estimator = make_pipeline(*steps, TfidfVectorizer(), LogisticRegression())
    model = SklearnModel(*saved(estimator.fit(REVIEWS, ["bad", "good"])), ())
    rows = ["late", {"review": "great"}, {"id": 1, "text": "broken"}]
    assert model(rows)["prediction"] == ["bad", "good", "bad"]
    assert model.classes == ("bad", "good")
    with pytest.raises(DataError, match=r"It has: id, review\. .* input_column"):
        model([{"id": 1, "review": "late"}])
    with pytest.raises(DataError, match="input is empty"):
        model([{"review": np.nan}])


@pytest.mark.parametrize(
    "vectorizer", [DictVectorizer(), TfidfVectorizer(preprocessor=itemgetter("review"))]
)
def test_a_pipeline_that_takes_objects_still_gets_them(vectorizer):
    rows = [{"review": text} for text in REVIEWS]
    estimator = make_pipeline(vectorizer, LogisticRegression()).fit(rows, ["bad", "good"])
    assert SklearnModel(*saved(estimator), ())(rows)["prediction"] == ["bad", "good"]
