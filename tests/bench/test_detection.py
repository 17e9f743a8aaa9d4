"""A few seeds of what the benchmark of detection plays in full."""

import pytest
from operations import traces
from operations.detection import alarms, lead

pytestmark = pytest.mark.exhaustive


def test_two_days_of_normal_life_raise_no_alarm():
    assert alarms(traces.generate(2000)) == []


@pytest.mark.parametrize(("fault", "kind"), [("leak", "memory"), ("disk", "disk")])
def test_a_resource_that_fills_up_is_seen_two_hours_ahead(fault, kind):
    assert lead(traces.generate(3000, fault), {kind}) >= 120
