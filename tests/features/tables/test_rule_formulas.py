"""The formula that the form of *filter rows* writes selects the same rows as its rules."""

import json
from pathlib import Path

import pandas as pd
import pytest

from vgd_kernel.features.tables.columns import Column
from vgd_kernel.features.tables.nodes.filter_rows import FilterRows
from vgd_kernel.toolkit.builder.signatures import signature_of

FIXTURE = Path(__file__).parents[2] / "web" / "fixtures" / "rule-formulas.json"
CASES = [case for case in json.loads(FIXTURE.read_text("utf-8"))["cases"] if case["formula"]]
TABLE = pd.DataFrame(
    {
        "price": [4, 5, 6.5, None],
        "zip": ["05", "5", "10", None],
        "shop name": ['this or "that"', "b", None, "B and c"],
        "day": pd.to_datetime(["2024-01-01 00:00", "2024-01-02 10:00", "2025-01-01 00:00", None]),
        "paid": pd.array([True, False, True, None], "boolean"),
    }
)


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["formula"])
def test_a_formula_selects_the_rows_of_its_rules_and_is_written_with_col(case):
    by_rules = FilterRows(rules=case["rules"], match=case.get("match", "all"))
    by_formula = FilterRows(mode="expression", expression=case["formula"])
    expected = by_rules.apply(TABLE)[0]
    assert 0 < len(expected) < len(TABLE)
    pd.testing.assert_frame_equal(by_formula.apply(TABLE)[0], expected)
    assert isinstance(signature_of(FilterRows).arguments(by_formula.to_raw())["expression"], Column)
