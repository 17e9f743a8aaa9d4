"""The benchmark of the cluster's planner runs."""

from cluster.planning import planning_rows


def test_the_planner_is_measured():
    assert [row.name for row in planning_rows(1, quick=True)] == [
        "place 1,000 partitions on 100 workers",
        "move the partitions of one lost worker",
    ]
