"""How the logits of a Hugging Face classifier become its outputs."""

import json
import math

import numpy as np
import pytest
from tokenizers import Tokenizer
from tokenizers.models import WordLevel

from vgd_kernel.features.serving.huggingface_files import archive_of
from vgd_kernel.features.serving.huggingface_model import HubModel


def classifier(folder, logits, problem_type):
    """Return a BERT model without layers, which gives the same logits for every text."""
    config = {
        "architectures": ["BertForSequenceClassification"],
        "model_type": "bert",
        "hidden_act": "gelu",
        "num_hidden_layers": 0,
        "layer_norm_eps": 1e-12,
        "problem_type": problem_type,
    }
    weights = {
        "embeddings.word_embeddings.weight": [[0]],
        "embeddings.position_embeddings.weight": [[0]],
        "embeddings.token_type_embeddings.weight": [[0]],
        "embeddings.LayerNorm.weight": [0],
        "embeddings.LayerNorm.bias": [0],
        "pooler.dense.weight": [[0]],
        "pooler.dense.bias": [0],
        "classifier.weight": [[0]] * len(logits),
        "classifier.bias": logits,
    }
    entries, data = {}, b""
    for name, values in weights.items():
        array = np.array(values, "<f4")
        offsets = [len(data), len(data) + array.nbytes]
        entries[name] = {"dtype": "F32", "shape": array.shape, "data_offsets": offsets}
        data += array.tobytes()
    header = json.dumps(entries).encode()
    (folder / "model.safetensors").write_bytes(len(header).to_bytes(8, "little") + header + data)
    (folder / "config.json").write_text(json.dumps(config))
    Tokenizer(WordLevel({"a": 0}, unk_token="a")).save(str(folder / "tokenizer.json"))
    return HubModel(archive_of(str(folder)))


@pytest.mark.parametrize(
    ("problem_type", "probabilities"),
    [
        (None, [0.25, 0.75]),
        ("single_label_classification", [0.25, 0.75]),
        ("multi_label_classification", [0.75, 0.9]),
    ],
)
def test_only_exclusive_labels_add_up_to_one(tmp_path, problem_type, probabilities):
    model = classifier(tmp_path, [math.log(3), math.log(9)], problem_type)
    assert model(["a"]) == {"label": ["1"], "probabilities": [pytest.approx(probabilities)]}


@pytest.mark.parametrize(("problem_type", "score"), [(None, 0.9), ("regression", math.log(9))])
def test_a_score_is_a_probability_except_in_a_regression(tmp_path, problem_type, score):
    model = classifier(tmp_path, [math.log(9)], problem_type)
    assert model(["a"]) == {"score": [pytest.approx(score)]}
