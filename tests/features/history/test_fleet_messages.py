"""The history of a group costs the same for each device, however many there are."""

from types import SimpleNamespace

from vgd_kernel.features.history.messages import _lookups, _newest


def part(id, started=0, state="succeeded"):
    return {"id": id, "index": {"started": started, "state": state}}


def test_a_device_is_not_asked_for_the_messages_of_other_devices():
    copies = [SimpleNamespace(device=name) for name in ("", "a", "b", "b")]
    answers = [[part("central")], [part("a1")], [part("b1")], []]
    central, a, _, b = (ids for _, ids in _lookups(copies, answers))
    assert (central, a, b) == (["a1", "b1", "central"], ["central"], ["b1", "central"])


def test_all_parts_of_failed_messages_and_of_the_newest_are_stored():
    old, new, start, end = part("old", 2), part("new", 3), part("bad"), part("bad", 1, "failed")
    assert _newest([[old, start], [new, end]], 1) == [[start], [new, end]]
