"""The stored history of a shared document has no gaps, at which a browser would stop reading."""

import pytest
from pycrdt import Doc, Map, Text, get_update
from pycrdt.store import SQLiteYStore, YDocNotFound
from vgd_server.edit_history import without_gaps


async def sit(store_class):
    """Load and edit a document in the order of jupyter-collaboration's rooms."""
    room, updates = Doc(), []
    state = room.get("state", type=Map)
    state["path"] = "notes.txt"
    async with store_class("notes") as store:
        try:
            await store.apply_updates(room)
        except YDocNotFound:
            await store.encode_state_as_update(room)
        room.observe(lambda event: updates.append(event.update))
        for letter in "cba":
            room.get("source", type=Text).insert(0, letter)
            state["hash"] = letter
        for update in updates:
            await store.write(update)
    return room


def has_gap(room):
    clients_with_later_writes = get_update(room.get_update(), room.get_state())[0]
    return clients_with_later_writes > 0


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("interval", [2, 100])
async def test_the_gaps_of_several_sittings_are_closed_for_good(tmp_path, interval):
    class Store(SQLiteYStore):
        db_path = str(tmp_path / "history.db")
        checkpoint_interval = interval

    assert [has_gap(await sit(Store)) for _ in range(4)] == [False, False, True, True]
    assert not has_gap(await sit(without_gaps(Store)))
    room = await sit(Store)
    assert not has_gap(room)
    assert str(room.get("source", type=Text)) == "abc" * 6
