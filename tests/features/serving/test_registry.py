"""Models are added, refused, listed and exchanged with MLflow, by `vgd model` and from Python."""

import getpass
import hashlib
import json
import math
import pickle
import re
import struct
from pathlib import Path

import pandas as pd
import pytest
import skops.io
from serving.graphs import network
from sklearn.linear_model import LogisticRegression
from sklearn.tree import DecisionTreeClassifier

from vgd_kernel.cli.main import main
from vgd_kernel.features.serving.loading import load
from vgd_kernel.model.errors import FlowError

TABLE = pd.DataFrame({"months": [1, 2, 30, 40], "calls": [9, 8, 1, 0]})
LABELS = ["leaves", "leaves", "stays", "stays"]


@pytest.fixture
def vgd(models, capsys):
    def run(line):
        code = main(["model", *line.split(), "--json"])
        out, err = capsys.readouterr()
        return json.loads(err)["error"] if code else [json.loads(row) for row in out.splitlines()]

    return run


def loaded(registry, name):
    version = registry.version(name)
    return load(registry.read(version), version.recipe, version.signature.features)


def test_a_version_has_its_hash_author_time_and_metrics(vgd, models):
    (added,) = vgd("add double.onnx --name sum --metric r2=0.75")
    assert added["sha256"] == hashlib.sha256(Path("double.onnx").read_bytes()).hexdigest()
    assert (added["version"], added["added_by"]) == (2, getpass.getuser())
    assert vgd("add double.onnx --name sum --metric r2=0.75") == [added]
    assert added["added_at"] >= vgd("list")[0]["added_at"] > 0
    assert models.versions("sum")[["version", "share", "metrics.r2"]].values.tolist() == [
        [1, 0, 0.5],
        [2, 1, 0.75],
    ]


def test_the_newest_version_is_in_use_until_others_are_chosen(vgd, registry):
    vgd("add double.onnx --name sum")
    assert [row["traffic"] for row in vgd("use sum 1=90 2=10")] == ["90%", "10%"]
    vgd("add sum.onnx")
    assert registry.traffic("sum") == {1: 0.9, 2: 0.1}
    assert [row["version"] for row in vgd("use sum latest")] == [3]


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("add model.PKL", "is a pickle.*skops.io.dump"),
        ("add pickled.onnx", "is a pickle"),
        ("add torn.onnx", "Could not load the ONNX model"),
        ("add torn.skops", "Could not load the scikit-learn model"),
        ("add three.onnx", "dynamic axis"),
        ("add torn.py", "not valid Python"),
        ("add other.py", "it defines: score"),
        ("add torn.txt", "format of torn.txt is not recognized"),
        ("add absent.onnx", "No such file"),
        ("add sum.onnx --name ../sum", "Invalid model name"),
        ("add sum.onnx --metric auc=high", "expected a number"),
        ("add sum.onnx --features a,b,c", "one name per column"),
        ("use sum 7", "no version 7"),
        ("use sum 0", "no version 0"),
        ("use sum 1=0", "at least one above 0"),
        ("use sum best", "1=90 2=10"),
        ("list churn", "Available models: sum"),
        ("serve sum --replicas 3-1", "minimum first"),
        ("serve sum --token-file torn.txt", "at least 16 are required"),
        ("export sum --to .", "not empty"),
    ],
)
def test_what_is_wrong_is_refused_with_what_to_do(vgd, registry, line, reason):
    files = {
        **dict.fromkeys(("model.PKL", "pickled.onnx"), pickle.dumps([1])),
        **dict.fromkeys(("torn.onnx", "torn.skops", "torn.py", "torn.txt"), b"torn ("),
        "three.onnx": network([[1]], rows=3),
        "other.py": b"def score(row): ...",
    }
    for name, content in files.items():
        Path(name).write_bytes(content)
    assert re.search(reason, vgd(line))
    assert (registry.names(), len(registry.versions("sum"))) == (["sum"], 1)


def test_types_that_skops_does_not_trust_need_a_word_and_make_the_model_code(vgd, registry):
    skops.io.dump(DecisionTreeClassifier().fit(TABLE, LABELS), "tree.skops")
    assert "--trust sklearn.tree._tree.Tree" in vgd("add tree.skops")
    vgd("add tree.skops --trust sklearn.tree._tree.Tree")
    assert registry.version("tree").recipe.is_code
    vgd("export tree --to exported")
    assert "does not trust" in vgd("import exported"), "a file cannot vouch for itself"


def test_an_estimator_takes_rows_by_name_or_in_order(models, registry):
    estimator = LogisticRegression().fit(TABLE, LABELS)
    assert not models.add(estimator, "churn").recipe.is_code
    outputs = loaded(registry, "churn")([{"id": 7, "calls": 9, "months": 1}, [40, 0]])
    assert outputs["prediction"] == ["leaves", "stays"]
    assert outputs["probabilities"][0] == pytest.approx(estimator.predict_proba(TABLE)[0])
    with pytest.raises(FlowError, match="not fitted"):
        models.add(LogisticRegression(), "churn")


@pytest.mark.exhaustive
@pytest.mark.starts("python")
def test_a_function_takes_along_what_it_uses(models, registry):
    factor = 3

    def area(row):
        return math.prod(row) * factor

    models.add(area, "area")
    assert loaded(registry, "area")([[2, 5]]) == {"prediction": [30]}


def test_a_python_file_is_not_run_when_it_is_added(vgd):
    Path("f.py").write_text("open('ran', 'w').close()\ndef predict(row): ...", "utf-8-sig")
    assert vgd("add f.py")[0]["kind"] == "python"
    assert not Path("ran").exists()


@pytest.mark.integration
def test_a_model_of_hugging_face_is_kept_with_its_files(models, registry):
    models.add("Xenova/all-MiniLM-L6-v2", "meaning")
    cat, kitten, tax = loaded(registry, "meaning")(["a cat", "a kitten", "tax law"])["embedding"]
    assert math.dist(cat, kitten) < math.dist(cat, tax)


@pytest.mark.exhaustive
def test_weights_beside_a_graph_become_part_of_the_version(models, registry):
    Path("apart.onnx").write_bytes(network([[0], [0]], weights_in="apart.data"))
    Path("apart.data").write_bytes(struct.pack("<2f", 3, 30))
    with pytest.raises(FlowError, match="Could not load the ONNX model"):
        load(Path("apart.onnx").read_bytes(), registry.version("sum").recipe)
    models.add("apart.onnx", "apart")
    Path("apart.data").unlink()
    assert loaded(registry, "apart")([[1, 1]]) == {"y": [[33]]}


def test_a_file_that_has_changed_is_not_loaded(registry):
    registry.file(registry.version("sum").sha256).write_bytes(network([[0], [0]]))
    with pytest.raises(FlowError, match="missing or has been modified"):
        loaded(registry, "sum")


@pytest.mark.exhaustive
def test_a_version_comes_back_from_a_folder_of_mlflow_as_it_was(models, registry):
    before, after = registry.version("sum"), models.from_mlflow(models.to_mlflow("sum", "back"))
    for field in ("sha256", "recipe", "signature", "metrics"):
        assert getattr(after, field) == getattr(before, field)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("flavors", "reason"),
    [
        ("{sklearn: {pickled_model: model.pkl, serialization_format: cloudpickle}}", "a pickle"),
        ("{onnx: {data: ../sum.onnx}}", "in the model's folder"),
        ("[", "not a valid MLflow file"),
    ],
)
def test_a_model_of_mlflow_is_refused_like_any_other(vgd, flavors, reason):
    Path("theirs").mkdir()
    Path("theirs/MLmodel").write_text(f"flavors: {flavors}")
    assert reason in vgd("import theirs")
