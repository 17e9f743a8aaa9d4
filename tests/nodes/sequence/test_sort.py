"""The sort node."""

from __future__ import annotations

from itertools import pairwise
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from vgd_kernel.model.errors import NodeConfigError
from vgd_kernel.nodes.sequence.sort import Sort, ordered
from vgd_kernel.testing import run_node


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("config", "items", "expected"),
    [
        ({}, [3, 1, 2], [1, 2, 3]),
        ({"order": "descending"}, [3, 1, 2], [3, 2, 1]),
        ({}, ["10", "9", "1"], ["1", "10", "9"]),
        ({"as_num": True}, ["10", "9", "1"], ["1", "9", "10"]),
        ({}, [], []),
        (
            {"msgKey": "age", "msgKeyType": "jsonata"},
            [{"age": 3, "n": 0}, {"age": 1}, {"age": 3, "n": 1}],
            [{"age": 1}, {"age": 3, "n": 0}, {"age": 3, "n": 1}],
        ),
    ],
)
async def test_a_list_is_sorted(config: dict[str, Any], items: list[Any], expected: Any) -> None:
    outcome = await run_node(Sort.parse({"targetType": "msg", **config}), [{"payload": items}])
    assert [msg["payload"] for msg in outcome.outputs[0]] == [expected]


@pytest.mark.asyncio
async def test_what_is_no_list_is_dropped() -> None:
    outcome = await run_node(Sort(), [{"payload": "b,a"}, {}])
    assert outcome.outputs == [[]]
    assert outcome.errors == []


@pytest.mark.asyncio
async def test_a_list_may_stand_in_another_property() -> None:
    outcome = await run_node(
        Sort.parse({"targetType": "msg", "target": "a.b"}), [{"a": {"b": [2, 1]}}]
    )
    assert outcome.outputs[0][0]["a"] == {"b": [1, 2]}


def sequence(values: list[Any], **extra: Any) -> list[dict[str, Any]]:
    count = len(values)
    return [
        {"payload": value, "parts": {"id": "s", "index": index, "count": count}, **extra}
        for index, value in enumerate(values)
    ]


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("config", "expected"),
    [
        ({"targetType": "seq"}, [1, 2, 3]),
        ({"targetType": "seq", "order": "descending"}, [3, 2, 1]),
        ({"targetType": "seq", "seqKey": "-payload", "seqKeyType": "jsonata"}, [3, 2, 1]),
        ({"targetType": "seq", "seqKey": "topic"}, [3, 1, 2]),
    ],
)
async def test_a_sequence_is_sent_in_order(config: dict[str, Any], expected: list[int]) -> None:
    outcome = await run_node(
        Sort.parse({"targetType": "msg", **config}), sequence([3, 1, 2], topic="same")
    )
    assert [msg["payload"] for msg in outcome.outputs[0]] == expected
    assert [msg["parts"]["index"] for msg in outcome.outputs[0]] == [0, 1, 2]


@pytest.mark.asyncio
async def test_an_unfinished_sequence_waits_and_others_are_dropped() -> None:
    outcome = await run_node(Sort.parse({"targetType": "seq"}), [*sequence([1, 2])[:1], {}])
    assert outcome.outputs == [[]]


@pytest.mark.asyncio
async def test_a_failing_expression_is_an_error() -> None:
    config = {"msgKey": "$number(payload)", "msgKeyType": "jsonata"}
    outcome = await run_node(
        Sort.parse({"targetType": "msg", **config}), [{"payload": [{"payload": "x"}]}]
    )
    assert outcome.outputs == [[]]
    assert outcome.errors[0].startswith("Invalid JSONata expression in sort node")


@pytest.mark.asyncio
async def test_a_broken_expression_is_a_problem_of_the_field() -> None:
    with pytest.raises(NodeConfigError, match="msgKey"):
        Sort.parse({"targetType": "msg", "msgKey": "((", "msgKeyType": "jsonata"})


@given(
    st.lists(st.integers() | st.floats(allow_nan=False)) | st.lists(st.text(max_size=2)),
    st.booleans(),
)
def test_plain_values_are_in_order_and_equal_ones_stay_as_they_were(
    values: list[Any], descending: bool
) -> None:
    items = list(enumerate(values))
    found = ordered(items, lambda item: item[1], descending=descending, numbers=False)
    assert sorted(found) == items
    for (place, value), (next_place, next_value) in pairwise(found):
        assert value >= next_value if descending else value <= next_value
        assert value != next_value or place < next_place


@pytest.mark.asyncio
async def test_a_list_is_sorted_in_place() -> None:
    items = [2, 1]
    outcome = await run_node(Sort.parse({"targetType": "msg"}), [{"payload": items, "raw": items}])
    assert outcome.outputs[0][0]["raw"] == [1, 2]
