"""The part that measures loops works."""

import pytest
from tables import loops


@pytest.mark.exhaustive
def test_items_are_measured_alone_and_beside_pandas(tmp_path):
    alone, whole = loops.measured_rows(tmp_path, (5,), 2)
    assert (alone.name, whole.peer) == ("5 items: the loop's cost for each", "A loop in pandas")
