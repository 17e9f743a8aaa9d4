"""The page's first table is that of the committed results, and names losses as losses."""

from pathlib import Path

import overview
import pytest

HERE = Path(__file__).parent


def test_the_page_shows_the_committed_results():
    assert overview.table(HERE / "results") in (HERE / "README.md").read_text("utf-8")
    for name, chart in overview.charts(HERE / "results").items():
        assert (HERE / "results" / name).read_text("utf-8") == chart


@pytest.mark.parametrize(
    ("unit", "verdict"),
    [("hops/s", "4x faster"), ("ms", "**4x slower**"), ("MiB", "**4x larger**")],
)
def test_the_verdict_follows_the_unit(unit, verdict):
    assert overview.Comparison("task", "peer", 8, 2, unit, {}).verdict == verdict
