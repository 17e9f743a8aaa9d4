"""The real models, by name from Hugging Face and from a folder."""

from __future__ import annotations

import shutil

import pytest

from vgd_kernel import VectorStore
from vgd_kernel.features.documents.model import (
    DEFAULT_EMBEDDINGS,
    DEFAULT_RERANKER,
    EmbeddingChoice,
)
from vgd_kernel.features.documents.vectors.encoders import CrossEncoder, LocalEmbedder, model_files
from vgd_kernel.model.errors import FlowError

pytestmark = pytest.mark.integration

TEXTS = ["Pumps are serviced every 2000 hours.", "The canteen opens at noon."]


@pytest.fixture(scope="module")
def embedder():
    return LocalEmbedder(EmbeddingChoice())


def test_texts_of_like_meaning_lie_close_together(embedder):
    pump, canteen = embedder.passages(TEXTS)
    lunch = embedder.question("Where can I get lunch?")
    assert lunch.shape == (384,)
    assert lunch @ lunch == pytest.approx(1, abs=1e-5)
    assert lunch @ canteen > lunch @ pump + 0.2


def test_a_vector_does_not_depend_on_the_other_texts(embedder):
    first, *_ = embedder.passages([TEXTS[0], "very long " * 100_000, "", "\ud83d"])
    assert first.tolist() == embedder.question(TEXTS[0]).tolist()


def test_a_copy_in_a_folder_is_the_same_model_and_another_recipe_is_not(embedder, tmp_path):
    folder = shutil.copytree(model_files(DEFAULT_EMBEDDINGS).folder, tmp_path / "model")
    with VectorStore(tmp_path / "v.db") as store:
        store.add(TEXTS)
    with VectorStore(tmp_path / "v.db", embeddings=folder) as store:
        assert store.search("When is maintenance due?")[0]["text"] == TEXTS[0]
    assert LocalEmbedder(EmbeddingChoice(pooling="first")).model != embedder.model


def test_a_folder_without_a_sound_model_is_named(tmp_path):
    with pytest.raises(FlowError, match="expected a folder or a Hugging Face name"):
        LocalEmbedder(EmbeddingChoice(model=str(tmp_path / "gone")))
    with pytest.raises(FlowError, match=r"does not contain a model; expected tokenizer\.json"):
        LocalEmbedder(EmbeddingChoice(model=str(tmp_path)))
    shutil.copy(model_files(DEFAULT_EMBEDDINGS).folder / "tokenizer.json", tmp_path)
    (tmp_path / "model.onnx").write_text("torn")
    with pytest.raises(FlowError, match="Could not load the model"):
        LocalEmbedder(EmbeddingChoice(model=str(tmp_path)))


def test_the_cross_encoder_knows_which_passage_answers(embedder):
    passages = ["Berlin has 3,520,031 registered inhabitants.", "Berlin is known for its museums."]
    answering, other = CrossEncoder(DEFAULT_RERANKER).scores(
        "How many people live in Berlin?", passages
    )
    assert answering > 0.99 > 0.1 > other
    with pytest.raises(FlowError, match="Use a cross-encoder"):
        CrossEncoder(DEFAULT_EMBEDDINGS).scores("Why?", passages)


def test_hybrid_search_finds_a_code_and_is_not_misled_by_a_common_word(embedder):
    faults = [f"Fault E-{n}: the motor has stopped." for n in range(4700, 4760)]
    with VectorStore() as store:
        store.add([*faults, *TEXTS, "Where the spare seals are kept is a matter of time."])
        for code in ("E-4711", "E-4733", "E-4758"):
            assert code in store.search(f"What is {code}?")[0]["text"]
        assert store.search("Where is lunch served, and at what time?")[0]["text"] == TEXTS[1]
