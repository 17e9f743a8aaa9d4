"""A version stores the notebook's functions and classes, and is tested in a fresh process."""

import io
import linecache
import os
import sys
import zipfile
from itertools import count
from pathlib import Path
from types import ModuleType

import cloudpickle
import msgspec
import numpy as np
import pandas as pd
import pytest
import skops.io
import yaml
from sklearn.tree import DecisionTreeClassifier

from vgd_kernel.engine import RunOptions
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.serving.loading import load
from vgd_kernel.features.serving.mlflow_files import _load_pyfunc
from vgd_kernel.features.serving.model import Predictions
from vgd_kernel.features.serving.nodes.predict import Predict
from vgd_kernel.features.serving.notebook import _saved
from vgd_kernel.features.serving.service import RegisteredModels
from vgd_kernel.features.serving.sklearn_model import saved
from vgd_kernel.features.serving.versions import Recipe
from vgd_kernel.model.errors import FlowError
from vgd_kernel.testing import run_node
from vgd_kernel.toolkit.security.confinement import Policy

TABLE = pd.DataFrame(
    {"tenure": [1, 70, 30, 65, 8, 50, 3, 40], "bill": [90, 30, 100, 20, 80, 25, 60, 110]}
)
LABELS = [1, 0, 1, 0, 1, 0, 1, 0]
ROWS = TABLE.to_dict("records")

FIRST_CELL = """
import dataclasses, functools, os, re
import numpy as np
from sklearn.base import BaseEstimator, RegressorMixin, TransformerMixin
from sklearn.compose import make_column_transformer
from sklearn.feature_extraction.text import TfidfVectorizer
from sklearn.linear_model import LogisticRegression
from sklearn.model_selection import GridSearchCV
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import FunctionTransformer

CAP = 60
state = {"floor": 5}

def clipped(values):
    return np.clip(values, state["floor"], CAP)

def tidy(rows):
    return rows.assign(tenure=clipped(rows.tenure))

@dataclasses.dataclass
class Logarithm:
    base: float = 2

class Ratio(BaseEstimator, TransformerMixin):
    def __init__(self, mode=Logarithm()):
        super().__init__()
        self.mode = mode

    def fit(self, rows, y=None):
        self.mean_ = rows.bill.mean()
        return self

    def transform(self, rows):
        ratio = rows.bill / clipped(rows.tenure) / self.mean_
        return rows.assign(ratio=np.log(ratio) if isinstance(self.mode, Logarithm) else ratio)

def classifier(*steps):
    return make_pipeline(*steps, LogisticRegression())
"""


@pytest.fixture
def cell(monkeypatch):
    """A function that runs a cell of a notebook, and returns its variable `model`."""
    notebook, numbers = ModuleType("__main__"), count()
    monkeypatch.setitem(sys.modules, "__main__", notebook)

    def run(code):
        file = f"<cell {next(numbers)}>"
        monkeypatch.setitem(linecache.cache, file, (0, None, code.splitlines(True), file))
        exec(compile(code, file, "exec"), vars(notebook))
        return getattr(notebook, "model", None)

    run(FIRST_CELL)
    return run


def reloaded(model, features=()):
    """Save a model, and load it without the notebook."""
    content, recipe, problem = _saved(model, batched=False)
    assert (problem, recipe.is_code) == ("", True)
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(sys.modules, "__main__", ModuleType("__main__"))
        return load(content, recipe, features)


def fitted(cell, steps="FunctionTransformer(tidy)"):
    return cell(f"model = classifier({steps})").fit(TABLE, LABELS)


def assert_same(version, estimator, data=TABLE, rows=ROWS):
    outputs = version(rows)
    assert outputs["prediction"] == estimator.predict(data.copy()).tolist()
    np.testing.assert_allclose(outputs["probabilities"], estimator.predict_proba(data.copy()))


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "code",
    [
        "model = classifier(FunctionTransformer(tidy))",
        "model = classifier(Ratio(), FunctionTransformer(functools.partial(tidy)))",
        "model = classifier(*map(FunctionTransformer, [lambda x: clipped(x), lambda x: x / CAP]))",
        "model = classifier(*[FunctionTransformer(lambda x, n=n: x % n) for n in (50, 7)])",
        "def below(n): return FunctionTransformer(lambda x: x % n)\n"
        "model = classifier(below(50), below(7))",
        "def double(rows): rows['bill'] *= 2; return rows\n"
        "model = classifier(FunctionTransformer(double))",
        "columns = make_column_transformer((Ratio(), ['tenure', 'bill']))\n"
        "model = GridSearchCV(classifier(columns), {'logisticregression__tol': [0.1, 1]}, cv=2)",
        "earlier = FunctionTransformer(tidy)\n"
        "def tidy(rows): return rows * 2\n"
        "model = classifier(earlier, FunctionTransformer(tidy))",
    ],
    ids=["def", "class", "lambdas", "defaults", "closures", "in place", "nested", "same name"],
)
def test_a_pipeline_predicts_the_same_without_its_notebook(cell, code):
    estimator = cell(code).fit(TABLE.copy(), LABELS)
    assert_same(reloaded(estimator), estimator)


def test_a_vectorizer_keeps_its_tokenizer(cell):
    estimator = cell(
        "PAIR = re.compile('..')\n"
        "def pairs(text): return PAIR.findall(text)\n"
        "model = classifier(TfidfVectorizer(tokenizer=pairs, token_pattern=None))"
    )
    texts = ["good day", "bad night"]
    assert_same(reloaded(estimator.fit(texts, [1, 0])), estimator, texts, texts)


@pytest.mark.exhaustive
def test_features_name_the_columns_of_a_custom_first_step(cell):
    estimator = fitted(cell, "Ratio()")
    rows = [{"id": "a", **dict(reversed(row.items()))} for row in ROWS]
    assert_same(reloaded(estimator, ("tenure", "bill")), estimator, rows=rows)
    with pytest.raises(FlowError, match="has no attribute 'bill'"):
        reloaded(estimator)([{"tenure": 1}])


@pytest.mark.exhaustive
def test_versions_with_different_bodies_of_one_name_live_side_by_side(cell):
    first = fitted(cell, "Ratio(), FunctionTransformer(tidy)")
    expected, before = first.predict_proba(TABLE), reloaded(first)
    cell(FIRST_CELL.replace("CAP = 60", "CAP = 9").replace("np.log", "np.sqrt"))
    second = fitted(cell, "Ratio(), FunctionTransformer(tidy)")
    assert_same(reloaded(second), second)
    np.testing.assert_allclose(before(ROWS)["probabilities"], expected)


def test_an_estimator_keeps_the_class_that_it_was_fitted_with(cell):
    estimator = fitted(cell, "Ratio()")
    cell("class Ratio(BaseEstimator):\n    def transform(self, rows): return rows")
    assert_same(reloaded(estimator), estimator)


def test_joblib_can_send_the_code_to_its_processes(cell):
    estimator = reloaded(fitted(cell, "Ratio()"))._estimator
    assert b"clipped" in cloudpickle.dumps(estimator)


def test_stored_code_runs_only_if_that_very_code_is_trusted(cell):
    content, recipe, _ = _saved(fitted(cell), batched=False)
    with pytest.raises(FlowError, match=r"--trust vgd_code_\w+\.tidy"):
        load(content, Recipe("sklearn"))
    edited = io.BytesIO()
    with zipfile.ZipFile(io.BytesIO(content)) as old, zipfile.ZipFile(edited, "w") as new:
        for name in old.namelist():
            new.writestr(name, old.read(name).replace(b"CAP = 60", b"CAP = 1 / 0"))
    with pytest.raises(FlowError, match="has been modified"):
        load(edited.getvalue(), recipe)


def test_a_version_without_stored_code_still_uses_the_notebook(cell):
    estimator = fitted(cell)
    content, types = saved(estimator)  # as earlier releases did
    assert_same(load(content, Recipe("sklearn", trusted=types)), estimator)
    cell("del tidy")
    with pytest.raises(FlowError, match="pass the estimator to ModelRegistry"):
        load(content, Recipe("sklearn", trusted=types))


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("variable", "cause"),
    [("stemmer = object()", "stemmer, which is a"), ("API_KEY = 'k-123'", "in plain text")],
)
def test_code_that_cannot_be_stored_is_added_with_a_warning(
    cell, models, registry, caplog, variable, cause
):
    name = variable.split()[0]
    cell(f"{variable}\ndef tidy(rows): return rows if {name} else None")
    version = models.add(fitted(cell), "churn")
    (warning,) = caplog.messages
    assert "Version 1 of churn was added" in warning
    assert cause in warning
    assert b"k-123" not in registry.read(version)
    with pytest.raises(FlowError, match=cause):  # no process could load this one
        models.add(fitted(cell, "FunctionTransformer(lambda rows: tidy(rows))"), "churn")


@pytest.mark.exhaustive
def test_a_model_that_can_need_no_other_module_starts_no_process(models, caplog):
    models.add(DecisionTreeClassifier().fit(TABLE, LABELS), "tree")  # a unit test may start none
    assert not caplog.messages


@pytest.mark.exhaustive
@pytest.mark.starts("python")
def test_a_module_beside_the_notebook_is_a_warning(cell, models, monkeypatch, caplog):
    Path("own_rates.py").write_text("RATE = 2")
    monkeypatch.syspath_prepend(Path.cwd())
    function = cell("import own_rates\ndef model(row): return own_rates.RATE")
    del sys.modules["own_rates"]
    assert models.add(function, "rate").version == 1
    Path("rate.py").write_text("import own_rates, numpy\nopen('ran', 'w')\ndef predict(row): ...")
    assert models.add("rate.py", "rate").version == 2
    first, second = caplog.messages
    assert "No module named 'own_rates'" in first
    assert "It imports own_rates, which is not installed" in second
    assert "install the module as a package" in second


@pytest.mark.exhaustive
@pytest.mark.integration
def test_an_estimator_is_tested_in_a_fresh_process(cell, models, caplog):
    models.add(estimator := fitted(cell), "churn")
    assert not caplog.messages
    skops.io.dump(estimator, "churn.skops")
    assert models.add("churn.skops", "churn", trust=["__main__.tidy"]).version == 2
    assert "needs code from the notebook or script that saved it" in caplog.text


@pytest.mark.integration
def test_mlflow_gets_the_code_but_an_import_needs_trust(cell, models, registry):
    version = models.add(estimator := fitted(cell), "churn")
    folder = models.to_mlflow("churn", "exported")
    flavors = yaml.safe_load(Path(folder, "MLmodel").read_text())["flavors"]
    assert flavors["python_function"]["loader_module"] == _load_pyfunc.__module__
    assert _load_pyfunc(folder).predict(TABLE) == estimator.predict(TABLE).tolist()
    with pytest.raises(FlowError, match="does not trust"):
        models.from_mlflow(folder)
    assert models.from_mlflow(folder, trust=version.recipe.trusted).sha256 == version.sha256


@pytest.mark.integration
@pytest.mark.asyncio
async def test_a_sandboxed_flow_runs_the_code_in_the_sandbox(cell, models, registry):
    estimator = cell(
        "class Where(RegressorMixin, BaseEstimator):\n"
        "    def fit(self, rows): self.is_fitted_ = True; return self\n"
        "    def predict(self, rows): return [os.getpid()] * len(rows)\n"
        "model = Where().fit([])"
    )
    version = models.add(estimator, "where")

    async def outcome_of(policy, **fields):
        node = Predict.load({"id": "node", "type": "predict", "model": "where", **fields})
        services = {**runtime_services(), Predictions: RegisteredModels(registry), Policy: policy}
        options = RunOptions(services=services)
        return await run_node(node, [{"payload": "a"}], options=options, timeout_s=120)

    confined = Policy(confined=True, time_s=60)
    assert (await outcome_of(Policy())).outputs[0][0]["payload"] == os.getpid()
    assert (await outcome_of(confined)).outputs[0][0]["payload"] != os.getpid()
    as_data = msgspec.to_builtins(msgspec.structs.replace(version, recipe=Recipe("sklearn")))
    shipped = {"registry": "other", "versions": [as_data], "shares": [[1, 1.0]]}
    assert "does not trust" in str((await outcome_of(confined, shipped=shipped)).errors)
