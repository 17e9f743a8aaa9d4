"""What the tests in ``tests/formats`` share with the script that writes their fixtures."""

from pathlib import Path

import pytest

VERSIONS = {
    1: "0.1.0",
    2: "0.2.0",
    3: "0.3.0.dev0",
    4: "0.3.0.dev1",
    5: "0.3.0.dev2",
    6: "0.3.0.dev3",
    7: "0.3.0.dev4",
}
"""What `releases.unpack` calls the commit of each format."""

WRITTEN_IN = Path("/tmp/vgd-formats")
"""The folder that absolute paths in the fixtures name. No test may look at it."""

NOW = 1_790_000_000.0
"""The time of everything whose writer takes a time."""


def since(first: int, last: int = max(VERSIONS)) -> pytest.MarkDecorator:
    """Run a test with the fixture ``stored`` of this format and of later ones, up to ``last``.

    The unit tier has the oldest of them, which takes the most migrations.
    """
    later = [number for number in VERSIONS if first < number <= last]
    numbers = [first, *(pytest.param(number, marks=pytest.mark.exhaustive) for number in later)]
    return pytest.mark.parametrize("stored", numbers, indirect=True, ids="format-{}".format)
