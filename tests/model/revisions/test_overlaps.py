"""Nodes that two sides have put in one place; `tests/web/model/room.test.ts` has the same case."""

from vgd_kernel.model.revisions.overlaps import separated
from vgd_kernel.model.revisions.three_way import merge


def node(id, x, y):
    return {"id": id, "type": "debug", "z": "t", "x": x, "y": y}


def test_their_row_moves_below_ours_and_lower_rows_follow():
    base = [node("start", 100, 100), node("low", 100, 300)]
    ours = [*base, node("mine", 300, 100)]
    theirs = [*base, node("one", 300, 100), node("two", 600, 100)]
    entries = separated(merge(base, ours, theirs).entries, ours, theirs)
    assert {entry["id"]: entry["y"] for entry in entries} == {
        "start": 100,
        "low": 380,
        "mine": 100,
        "one": 180,
        "two": 180,
    }
    assert separated(theirs, base, theirs) == theirs
