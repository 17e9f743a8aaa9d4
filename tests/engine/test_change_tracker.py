"""What changed of a run, look by look."""

import json

import pytest

from vgd_kernel.engine.state.change_tracker import (
    ENTRIES,
    MAX_BYTES,
    STATES,
    ChangeTracker,
    to_snapshot,
)
from vgd_kernel.engine.state.contexts import Contexts
from vgd_kernel.engine.state.snapshot import HELD
from vgd_kernel.model.document.expand import expand

FLOW = expand([{"id": "tab", "type": "tab"}, {"id": "n", "type": "x", "z": "tab", "rule": 1}])


def encode(value):
    try:
        return json.dumps(value).encode()
    except TypeError as error:
        raise ValueError(str(error)) from None


@pytest.fixture
def contexts():
    return Contexts(FLOW, {}, None, backends={"fast": None, "kept": None}, default="kept")


@pytest.fixture
def ledger(contexts):
    return ChangeTracker(contexts, encode, {}, volatile=["fast"])


def test_a_look_finds_what_changed_since_the_last_one(contexts, ledger):
    flow = contexts.store("flow", "n", "tab")
    flow.set("a", 1)
    flow.set("b.c", 2)
    flow.set("volatile", 3, "fast")
    contexts.state("n")["seen"] = 1
    mark = contexts.fingerprint("n").encode()
    assert dict(ledger.changes()) == {
        ("kept", "tab", "a"): b"1",
        ("kept", "tab", "b"): b'{"c": 2}',
        (STATES, "n", "seen"): b"1",
        (ENTRIES, "n", ""): b'"' + mark + b'"',
    }
    assert dict(ledger.changes()) == {}
    flow.set("a", 1)
    contexts.state("n")["seen"] = 2
    assert dict(ledger.changes()) == {(STATES, "n", "seen"): b"2"}


@pytest.mark.parametrize("is_linked_later", [False, True])
def test_keys_that_share_an_object_are_named_once(contexts, ledger, caplog, is_linked_later):
    flow, meter = contexts.store("flow", "n", "tab"), {"kwh": 0}
    flow.set("a", meter)
    flow.set("equal", [dict(meter)] * 2)
    flow.set("volatile", meter, "fast")
    if is_linked_later:
        dict(ledger.changes())
    flow.set("b", {"all": [meter]})
    dict(ledger.changes(whole=is_linked_later))
    assert "values 'a' (tab), 'b' (tab) share an object" in caplog.text
    dict(ledger.changes(whole=True))
    assert len(caplog.messages) == 1


def test_a_container_that_is_changed_in_place_is_found_when_it_was_handed_out(contexts, ledger):
    flow = contexts.store("flow", "n", "tab")
    items = []
    flow.set("items", items)
    dict(ledger.changes())
    flow.get("items").append(1)
    assert dict(ledger.changes()) == {("kept", "tab", "items"): b"[1]"}
    items.append(2)
    assert dict(ledger.changes()) == {}
    assert dict(ledger.changes(whole=True)) == {("kept", "tab", "items"): b"[1, 2]"}


def test_what_is_gone_is_told_once(contexts, ledger):
    flow = contexts.store("flow", "n", "tab")
    flow.set("a", 1)
    contexts.state("n").update(seen=1, more=2)
    dict(ledger.changes())
    contexts.stores["kept"].remove("tab")
    del contexts.state("n")["more"]
    assert dict(ledger.changes()) == {("kept", "tab", "a"): None, (STATES, "n", "more"): None}
    contexts.forget_node("n", "tab")
    assert dict(ledger.changes()) == {(STATES, "n", "seen"): None, (ENTRIES, "n", ""): None}
    assert dict(ledger.changes()) == {}


def test_changes_that_could_not_be_kept_come_again(contexts, ledger):
    contexts.store("flow", "n", "tab").set("a", 1)
    contexts.state("n")["seen"] = 1
    first = dict(ledger.changes())
    ledger.undo(first)
    assert dict(ledger.changes()) == first


def test_what_is_kept_already_does_not_change_and_what_went_meanwhile_is_deleted(contexts):
    contexts.store("flow", "n", "tab").set("a", 1)
    contexts.state("n")["seen"] = 1
    known = dict(ChangeTracker(contexts, encode, {}).changes(whole=True))
    stale = {("kept", "old", "x"): b"1", (STATES, "old", "x"): b"1", ("other", "tab", "x"): b"1"}
    again = ChangeTracker(contexts, encode, {**known, **stale})
    assert dict(again.changes()) == dict.fromkeys(stale)


def test_what_cannot_be_kept_is_named_once_and_takes_the_old_value_away(contexts, ledger, caplog):
    state = contexts.state("n")
    state["a"] = 1
    dict(ledger.changes())
    state.update({"a": object(), 5: "no text", "large": "x" * MAX_BYTES})
    assert dict(ledger.changes()) == {(STATES, "n", "a"): None}
    assert dict(ledger.changes()) == {}
    assert caplog.text.count("in the state of n: ") == 3


def test_everything_is_what_a_new_keeper_needs(contexts, ledger):
    contexts.store("flow", "n", "tab").set("a", [1])
    contexts.state("n")["seen"] = 1
    dict(ledger.changes())
    values = {key: json.loads(data) for key, data in ledger.everything().items()}
    snapshot = to_snapshot(values)
    again = Contexts(FLOW, {}, snapshot, backends={"kept": None})
    assert again.states == {"n": {"seen": 1}}
    assert again.read("tab") == {"a": [1]}
    assert dict(ledger.changes(whole=True)) == {}


def test_a_state_is_not_restored_into_a_node_that_was_changed(contexts):
    contexts.state("n")["seen"] = 1
    contexts.store("node", "n", "tab").set("mine", 1)
    snapshot = contexts.snapshot()
    entry = {"id": "n", "type": "x", "z": "tab", "rule": 1}
    tab = {"id": "tab", "type": "tab"}
    moved = Contexts(expand([tab, {**entry, "x": 5, "wires": [[]]}]), {}, snapshot)
    assert moved.states == {"n": {"seen": 1}}
    changed = Contexts(expand([tab, {**entry, "rule": 2}]), {}, snapshot)
    assert changed.states == {}
    assert changed.read("n:tab") == {"mine": 1}
    removed = Contexts(expand([tab]), {}, snapshot)
    assert (removed.states, removed.read("n:tab")) == ({}, {})


def test_what_nodes_hold_is_asked_for_at_each_look_and_gone_when_nothing_is_held(contexts, ledger):
    held = [{"msg": 1}]
    assert contexts.hold("n", lambda: held) == []
    first = dict(ledger.changes())
    assert first[STATES, "n", HELD] == b'[{"msg": 1}]'
    assert (ENTRIES, "n", "") in first
    assert dict(ledger.changes()) == {}
    held.append({"msg": 2})
    assert dict(ledger.changes()) == {(STATES, "n", HELD): b'[{"msg": 1}, {"msg": 2}]'}
    held.clear()
    assert dict(ledger.changes()) == {(STATES, "n", HELD): None, (ENTRIES, "n", ""): None}


def test_a_held_message_that_cannot_be_kept_is_left_out_and_told_once(contexts, ledger, caplog):
    contexts.hold("n", lambda: [{"msg": 1}, {"msg": object()}, {"msg": 2}])
    assert dict(ledger.changes())[STATES, "n", HELD] == b'[{"msg": 1}, {"msg": 2}]'
    dict(ledger.changes(whole=True))
    assert (
        caplog.text.count("Could not save the buffered data in the state of n: for some messages")
        == 1
    )


def test_pieces_go_back_to_their_node_and_to_no_changed_one(contexts, ledger):
    contexts.hold("n", lambda: [{"msg": 1}])
    values = {key: json.loads(data) for key, data in ledger.everything().items()}
    again = Contexts(FLOW, {}, to_snapshot(values))
    assert again.hold("n", list) == [{"msg": 1}]
    assert again.all_states() == {"n": {}}
    changed = expand(
        [{"id": "tab", "type": "tab"}, {"id": "n", "type": "x", "z": "tab", "rule": 2}]
    )
    assert Contexts(changed, {}, to_snapshot(values)).hold("n", list) == []
