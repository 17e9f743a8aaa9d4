"""The part that measures a backfill and a loop of notebooks works."""

import pytest
from jobs import series


def test_the_peers_further_runs_count_as_the_mean_of_its_later_ones():
    assert [series._extended([7.0, 11.0, 17.0], runs) for runs in (2, 3, 5)] == [11, 17, 27]


@pytest.mark.long
def test_all_three_ways_write_the_totals_and_are_measured():
    rows = list(series.scaled_rows(0, 1))
    assert [row.goal_value for row in rows if row.goal] == [0.4, 0.3]
    assert all(row.value > 0 for row in rows)
