"""A DataFrame in a JavaScript function."""

import pandas as pd
import pytest

from vgd_kernel import Flow


@pytest.mark.parametrize(
    ("code", "warnings"),
    [
        ("msg.n = msg.payload.length", 1),
        ("msg.n = msg.payload[0]", 1),
        ("msg = RED.util.cloneMessage(msg); node.log(msg)", 0),
    ],
)
def test_it_passes_through_and_reading_it_is_reported_once(code, warnings):
    flow, table = Flow("table"), pd.DataFrame({"a": [1, 2]})
    flow.inject(name="in").function(f"{code}; return msg").debug()
    with flow.run() as run:
        for _ in range(2):
            run.send("in", {"payload": table})
        assert run.wait(60)
        assert [value.equals(table) for value in run.values()] == [True, True]
        assert sum("cannot read a DataFrame" in str(line) for line in run.logs()) == warnings
