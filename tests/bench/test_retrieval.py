"""The retrieval benchmark scores correctly, and the page shows its results."""

import json
from pathlib import Path

import pytest
from retrieval import datasets
from retrieval.command import PARTS, measure_retrieval, table

HERE = Path(__file__).parent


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
    monkeypatch.setitem(PARTS, "retrieval-tuning", {"English": "en"})
    monkeypatch.setattr(datasets, "CACHE", tmp_path)
    measure_retrieval(PARTS, quick=True, output=tmp_path / "rows.json", readme=None)
    (row,) = json.loads((tmp_path / "rows.json").read_text()).values()
    assert (row["bm25"], row["hybrid"], row["goal"]) == (1, 1, 0.98)


def test_the_page_shows_the_committed_results():
    rows = json.loads((HERE / "results/retrieval.json").read_text("utf-8"))
    assert table(rows) in (HERE / "RESULTS.md").read_text("utf-8")
