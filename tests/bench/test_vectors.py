"""The benchmark of vectors runs, above the size where the side index takes over."""

import json

import pytest
from vectors.command import measure_vectors

pytestmark = pytest.mark.exhaustive


def test_the_store_finds_the_true_neighbours_with_and_without_filters(tmp_path, capsys):
    measure_vectors({"vectors-store"}, quick=True, output=tmp_path / "vectors.json", readme=None)
    figures = json.loads((tmp_path / "vectors.json").read_text("utf-8"))["searches"]["11,000 x 384"]
    assert min(figures["VGD"][share]["recall"] for share in ("all", "10 %", "1 %")) >= 0.99
    printed = capsys.readouterr().out
    assert "| 11,000 x 384 | VGD |" in printed
    assert printed.count("| not measured |") == 3
