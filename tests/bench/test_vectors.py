"""The benchmark of vectors runs, above the size where the side index takes over."""

import pytest
from vectors.command import store_rows

pytestmark = pytest.mark.exhaustive


def test_the_store_finds_the_true_neighbours_with_and_without_filters():
    recalls = [row.value for row in store_rows(1, quick=True) if row.unit == "recall@10"]
    assert len(recalls) == 3
    assert min(recalls) >= 0.99
