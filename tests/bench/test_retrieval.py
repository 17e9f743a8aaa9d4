"""The retrieval benchmark scores correctly."""

import json

import pytest
from retrieval import command, datasets


def test_ndcg_matches_a_calculation_by_hand():
    dataset = datasets.Dataset([], [], [{7}, {1, 2}, {3}])
    expected = (0.5 + 1 / 1.6309 + 0) / 3
    assert dataset.ndcg([[0, 1, 7], [2], [*[0] * 10, 3]]) == pytest.approx(expected, abs=1e-4)


@pytest.mark.integration
def test_a_folder_in_the_format_of_xquad_is_measured(tmp_path, monkeypatch):
    pairs = {"Pumps are red.": "Which pumps?", "Lunch is at noon.": "When is lunch?"}
    paragraphs = [{"context": text, "qas": [{"question": pairs[text]}]} for text in pairs]
    (tmp_path / "xquad.en.json").write_text(json.dumps({"data": [{"paragraphs": paragraphs}]}))
    monkeypatch.setenv("XQUAD_FOLDER", str(tmp_path))
    monkeypatch.setattr(command, "TUNING", {"English": "en"})
    monkeypatch.setattr(datasets, "CACHE", tmp_path)
    *_, row = command.tuning_rows(1, quick=False)
    assert (row.name, row.value, row.peer_value, row.failure) == ("XQuAD English, hybrid", 1, 1, "")

    monkeypatch.setattr(command, "MARGIN", -0.1)
    *_, row = command.tuning_rows(1, quick=False)
    assert row.failure == "1.0 is below the minimum of 1.1"
