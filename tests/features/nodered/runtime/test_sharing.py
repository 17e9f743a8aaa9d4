import copy
import sys
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from vgd_kernel.features.nodered.runtime.entries import MAX_SHARED_BYTES, SharedValues


def shared(*entries: Any) -> list[Any]:
    return list(map(SharedValues().share, entries))


def long(text: str) -> str:
    return "".join([text, "y" * 20])  # not one object by itself


def node(id: str, **fields: Any) -> dict[str, Any]:
    return {"id": long(id), "type": long("debug"), "wires": [[long("x")]], **fields}


def test_equal_texts_lists_and_ids_are_one_object():
    rules = [{"t": "set"}]
    a, b, x = shared(node("a", rules=list(rules)), node("b", rules=list(rules)), node("x"))
    assert a["type"] is b["type"]
    assert a["rules"] is b["rules"]
    assert a["wires"] is b["wires"]
    assert a["wires"][0][0] is x["id"]


@pytest.mark.parametrize(("one", "other"), [([1], [True]), ([1], [1.0]), ([0], [False]), ([], {})])
def test_values_that_python_takes_for_equal_stay_what_they_are(one, other):
    a, b = shared(node("a", value=one), node("b", value=other))
    assert (repr(a["value"]), repr(b["value"])) == (repr(one), repr(other))


def test_large_values_are_left_alone():
    large = ["z" * MAX_SHARED_BYTES]
    a, b = shared(node("a", value=large), node("b", value=list(large)))
    assert a["value"] is large
    assert b["value"] is not large


def test_entries_with_the_same_keys_have_them_once():
    names = [f"field {number}" for number in range(12)]
    plain = [dict.fromkeys(names, number) for number in range(5)]
    assert sys.getsizeof(shared(*plain)[-1]) < 0.7 * sys.getsizeof(plain[-1])


LEAVES = st.none() | st.booleans() | st.integers(-5, 5) | st.floats(allow_nan=False)
TEXTS = st.text(max_size=3)


def nested(inner: st.SearchStrategy[Any]) -> st.SearchStrategy[Any]:
    return st.lists(inner, max_size=3) | st.dictionaries(TEXTS, inner, max_size=3)


JSON = st.recursive(LEAVES | TEXTS, nested, max_leaves=10)


KEYS = st.sampled_from(["id", "wires", "a", "", "é", "__class__", "__dict__"])


@settings(max_examples=50)
@given(st.lists(st.dictionaries(KEYS, JSON), max_size=5))
def test_what_the_entries_say_stays_the_same(entries):
    before = copy.deepcopy(entries)
    assert repr(shared(*entries)) == repr(before)
