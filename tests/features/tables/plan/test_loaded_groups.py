"""Groups that are sorted after loading are in the order that pandas gives them."""

import numpy as np
import pandas as pd
import pytest

from vgd_kernel.features.tables.plan.lowering.loaded_groups import argsort_distinct, in_group_order


@pytest.mark.parametrize("limit", [1, 5000, 2**52, 2**63 - 1])
def test_numbers_that_differ_only_in_their_lowest_bits_are_sorted(limit):
    rng = np.random.default_rng(0)
    centers = np.append(rng.integers(limit, size=50), limit - 1)
    near = (rng.choice(centers, 4000) - rng.integers(300, size=4000)).clip(0)
    numbers = rng.permutation(np.unique([*near, *centers, *rng.integers(limit, size=500)]))
    assert argsort_distinct(numbers, limit).tolist() == numbers.argsort().tolist()


@pytest.mark.parametrize("seed", range(12))
def test_any_keys_come_back_unchanged_and_in_order(seed):
    rng = np.random.default_rng(seed)
    words = [None, "", *(f"w{number}" for number in range(255))]
    values = {
        "text": pd.array(words, "string[pyarrow]"),
        "objects": pd.array(words, "string[python]"),
        "empty": pd.array([None], "string[pyarrow]"),
        "lowest": np.arange(257) + -(2**63),
        "highest": 2**63 - 1 - np.arange(256),
        "sparse": rng.integers(-(2**63), 2**63 - 1, 2000),
        "gaps": pd.array([None, *range(-500, 500)], "Int64"),
        "floats": np.append(rng.normal(size=900), np.nan),
    }
    table = pd.DataFrame({n: x.take(rng.integers(len(x), size=3000)) for n, x in values.items()})
    keys = rng.permutation(list(values))[: seed + 1].tolist()
    table = table.drop_duplicates(keys)
    chunked = pd.concat([table[:7], table[7:]], ignore_index=True)
    expected = table.sort_values(keys, ignore_index=True)
    pd.testing.assert_frame_equal(in_group_order(chunked, keys), expected, check_exact=True)
