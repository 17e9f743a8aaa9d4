"""A held log stores exactly the pieces of a node, in order, however they change."""

import json
from collections import deque

from hypothesis import given, settings
from hypothesis import strategies as st

from vgd_kernel.engine.state.change_tracker import HeldLog, pieces_of
from vgd_kernel.toolkit.runtime.buffering import Backlog

STEPS = st.tuples(
    st.sampled_from(["add", "add", "take", "front", "pick", "look", "fail"]), st.integers(0, 9)
)


@settings(max_examples=150, deadline=None)
@given(steps=st.lists(STEPS, max_size=40), is_backlog=st.booleans())
def test_the_stored_pieces_are_the_held_ones(steps, is_backlog):
    items, stored, log = deque(), {}, HeldLog()
    held = Backlog(lambda: items) if is_backlog else lambda: items
    for step, number in (*steps, ("look", 0)):
        if step in ("add", "front"):
            (items.append if step == "add" else items.appendleft)([number])
        elif step in ("take", "pick") and items:
            del items[number % len(items) if step == "pick" else 0]
        elif step == "fail":
            log.invalidate(log.changes(held, lambda piece: json.dumps(piece).encode()))
        elif step == "look":
            stored |= log.changes(held, lambda piece: json.dumps(piece).encode())
            values = {key: json.loads(data) for key, data in stored.items() if data is not None}
            assert pieces_of(values) == list(items)


def test_a_queue_encodes_only_its_new_items():
    items, log, encoded = deque([number] for number in range(100)), HeldLog(), []
    backlog = Backlog(lambda: items)
    log.changes(backlog, lambda piece: b"x")
    items.popleft()
    items.append([100])
    changes = log.changes(backlog, lambda piece: encoded.append(piece) or b"x")
    assert (encoded, list(changes.values())) == ([[100]], [None, b"x"])
