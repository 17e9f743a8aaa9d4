"""Stored steps that calculated past an unreadable cell now fail, unless that was resolved."""

import pytest
from stored_formats import since

from vgd_kernel import Flow
from vgd_kernel.model.errors import RunFailedError


@since(7)
@pytest.mark.parametrize(
    ("case", "step", "advice", "chosen_rows"),
    [
        ("on-misfit", "default", 'on_misfit="warn"', [[1]]),
        ("text-among-numbers", "default", "na_values", [[440]]),
        ("unclear-decimal", "default", 'decimal=","', [[2150]]),
        ("merged-numbers", "default", "merged_once", None),
        ("formulas-without-results", "default", "Open and save", None),
        ("mixed-currencies", "result", "mixed_units=True", None),
    ],
)
def test_a_stored_flow_gives_no_wrong_number(stored, case, step, advice, chosen_rows):
    flow = Flow.load(f"defaults/{case}/case.flow.json")
    with pytest.raises(RunFailedError, match=advice):
        flow[step].output()
    if chosen_rows:
        assert flow["chosen"].output().to_numpy().tolist() == chosen_rows
