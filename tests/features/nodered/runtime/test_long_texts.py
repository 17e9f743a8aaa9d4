import io
import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from vgd_kernel.features.nodered.runtime.long_texts import (
    PIECE,
    common_ends,
    copy_with,
    few_changes,
    rewritten,
)
from vgd_kernel.services.json_text import write_json

A = {"id": "a", "type": "x", "y": 1}
B = {"id": "b", "type": "x"}


@given(st.binary(max_size=9), st.binary(max_size=9), st.binary(max_size=9), st.binary(max_size=9))
def test_what_two_texts_share_is_all_that_they_share(begin, end, first, second):
    old, new = begin + first + end, begin + second + end

    same, same_at_end = common_ends(old, new)

    assert same + same_at_end <= min(len(old), len(new))
    assert old[:same] == new[:same]
    assert old[len(old) - same_at_end :] == new[len(new) - same_at_end :]
    assert old[same : same + 1] != new[same : same + 1] or old == new


def test_long_texts_are_compared_to_the_byte():
    same = bytes(range(256)) * 1000
    for begin in (0, 1, PIECE - 1, PIECE, PIECE + 1, 3 * PIECE, len(same)):
        old, new = same[:begin] + b"\0\0" + same, same[:begin] + b"\1" + same
        assert common_ends(old, new) == (begin, len(same))


def test_an_entry_takes_the_place_of_the_old_one():
    old = [A, B, {**A, "id": "c"}]
    new = [old[0], {**B, "name": "new"}, old[2]]

    text = rewritten(write_json(old), few_changes(old, new), write_json)

    assert text == write_json(new)


def test_what_stands_twice_or_not_at_all_is_not_replaced():
    old = [{**A, "kept": [B]}, B]
    changes = few_changes(old, [old[0], {**B, "name": "new"}])
    assert rewritten(write_json(old), changes, write_json) is None
    assert rewritten(json.dumps(old).encode(), changes, write_json) is None


def test_many_changes_are_written_anew():
    old = [{"id": str(number), "type": "x"} for number in range(100)]
    assert few_changes(old, [dict(entry) for entry in old]) is None
    assert few_changes(old, old[1:]) is None
    assert few_changes(old, [{"id": "new", "type": "x"}, *old[1:]]) is None


@pytest.mark.parametrize("wrong", [5, {}, {"id": "b"}, {"id": "b", "type": ""}, A, dict(A)])
def test_what_is_wrong_is_no_change(wrong):
    assert few_changes([A, B], [A, dict(B)]) == [(1, B, B)]
    assert few_changes([A, B], [A, wrong]) is None
    assert few_changes([A, B], {0: A, 1: B}) is None


@given(
    st.lists(st.binary(max_size=PIECE // 2), min_size=1, max_size=9),
    st.lists(st.binary(min_size=1, max_size=99), min_size=8, max_size=8),
)
def test_a_file_is_copied_with_other_texts_in_place_of_some(between, new):
    old = [b"<<%d>>" % number for number in range(len(between) - 1)]
    olds, news = [*old, b""], [*new[: len(old)], b""]
    source = b"".join(map(b"".join, zip(between, olds, strict=True)))
    target = io.BytesIO()

    assert copy_with(io.BytesIO(source), target, zip(old, new, strict=False))

    assert target.getvalue() == b"".join(map(b"".join, zip(between, news, strict=True)))


def test_a_text_that_is_not_there_spoils_the_copy():
    source = io.BytesIO(b"a" * 3 * PIECE)
    assert not copy_with(source, io.BytesIO(), [(b"b", b"c")])
