"""The yaml node."""

from __future__ import annotations

import datetime
from typing import Any

import numpy as np
import pandas as pd
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from vgd_kernel.engine import start
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.nodes.parser.yaml import Yaml
from vgd_kernel.testing import FakeContext, NodeOutcome, run_node
from vgd_kernel.toolkit.js.libraries import yaml_reader, yaml_writer

parse_yaml, dump_yaml = yaml_reader(FakeContext()), yaml_writer(FakeContext())

SHARED = {"x": 1}
LONG = "many words make a line that is longer than what a terminal of old could show at once"


async def run(value: Any) -> NodeOutcome:
    return await run_node(Yaml(), [{"payload": value}])


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("value", "expected"),
    [
        ("a: [1, yes, 0o17]", {"a": [1, "yes", 15]}),
        ("- 1\n- b: ~\n", [1, {"b": None}]),
        ({"a": {"b": [1, "two", {"c": None}]}}, "a:\n  b:\n    - 1\n    - two\n    - c: null\n"),
        ([[1], [], {}], "- - 1\n- []\n- {}\n"),
        (
            {"s": ["yes", "12", "a: b", "it's", ""]},
            "s:\n  - 'yes'\n  - '12'\n  - 'a: b'\n  - it's\n  - ''\n",
        ),
        ({"t": "a\nb\n"}, "t: |\n  a\n  b\n"),
        ({"t": "\ta"}, 't: "\\ta"\n'),
        ({"l": LONG}, "l: >-\n  " + LONG.replace(" at", "\n  at") + "\n"),
        ([SHARED, SHARED], "- &ref_0\n  x: 1\n- *ref_0\n"),
        ({"b": b"hi"}, "b: !!binary aGk=\n"),
        (
            {"d": datetime.datetime(2026, 1, 1, tzinfo=datetime.UTC)},
            "d: 2026-01-01T00:00:00.000Z\n",
        ),
        (None, "null\n"),
        ({"__proto__": [-0.0, 0, float("inf")]}, "__proto__:\n  - -0.0\n  - 0\n  - .inf\n"),
        (pd.DataFrame({"day": ["mo"], "price": [1.5]}), "- day: mo\n  price: 1.5\n"),
        ({"count": np.int64(3), "all": np.array([1, 2])}, "count: 3\nall:\n  - 1\n  - 2\n"),
    ],
)
async def test_a_value_is_converted(value: Any, expected: Any) -> None:
    outcome = await run(value)
    assert [msg["payload"] for msg in outcome.outputs[0]] == [expected]


@pytest.mark.asyncio
async def test_an_empty_text_is_no_value() -> None:
    [msg] = (await run("")).outputs[0]
    assert "payload" not in msg


@pytest.mark.asyncio
async def test_bad_text_is_an_error() -> None:
    outcome = await run("a: [1")
    assert outcome.outputs == [[]]
    assert outcome.errors[0].startswith("unexpected end of the stream within a flow collection")


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("value", "text"),
    [(5, "Ignored unsupported payload type"), (b"a: 1", "Ignored non-object payload")],
)
async def test_other_values_are_dropped_with_a_warning(value: Any, text: str) -> None:
    outcome = await run(value)
    assert outcome.outputs == [[]]
    assert [event.to_json()["text"] for event in outcome.events] == [text]


@pytest.mark.asyncio
async def test_what_cannot_be_written_is_an_error() -> None:
    assert (await run({"a": {1, 2}})).errors == ["Failed to convert payload"]


TEXTS = st.text(st.characters(exclude_categories=["Cs"]), max_size=60) | st.sampled_from(
    ["yes", "1e3", "a: b", "- x", "a #b", " a", "a ", "a\n\nb\n\n", "x " * 60, "  a\nb", "\n"]
)
VALUES = st.recursive(
    st.none() | st.booleans() | st.integers(-(2**53), 2**53) | TEXTS,
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(TEXTS, inner, max_size=4),
    max_leaves=12,
)


@settings(deadline=None)
@given(VALUES)
def test_what_is_written_reads_back_the_same(value: Any) -> None:
    # js-yaml cannot read back a text alone that begins with a line break or a space; below a key.
    assert parse_yaml(dump_yaml({"key": value})) == {"key": value}


@pytest.mark.asyncio
async def test_yaml_is_read_in_a_run_that_was_started_without_services():
    entries = [
        {"id": "read", "type": "yaml", "wires": [["out"]]},
        {"id": "out", "type": "debug", "wires": []},
    ]
    run, arrived = await start(FlowDocument(entries), installed()), []
    run.tap("out", arrived.append)
    run.send("read", {"payload": "on: [010, yes]"})
    await run.idle()
    await run.stop()
    assert [msg["payload"] for msg in arrived] == [{"on": [10, "yes"]}]
