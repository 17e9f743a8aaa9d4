"""A merge of three flows: what holds for all of them."""

import copy

from hypothesis import given, settings
from hypothesis import strategies as st

from vgd_kernel.model.revisions.difference import differences
from vgd_kernel.model.revisions.lines import line_difference, merge_texts
from vgd_kernel.model.revisions.three_way import decide, merge

IDS = st.sampled_from("abcde")
ENTRIES = st.dictionaries(
    IDS,
    st.fixed_dictionaries(
        {"name": st.sampled_from(["", "one", "two"]), "wires": st.lists(st.lists(IDS, max_size=2))},
        optional={"x": st.integers(0, 3), "text": st.sampled_from(["1\n2\n3", "1\n3", "0\n1\n2"])},
    ),
    max_size=5,
).map(lambda found: [{"id": id, "type": "t", **entry} for id, entry in found.items()])
TEXTS = st.lists(st.sampled_from("abc"), max_size=8).map("\n".join)


def names(entries):
    wires = [id for entry in entries for port in entry["wires"] for id in port]
    return set(wires), {entry["id"] for entry in entries}


def sound(entries):
    """Without wires to entries that are not there, as an editor keeps a flow."""
    there = {entry["id"] for entry in entries}
    return [
        {**entry, "wires": [[id for id in port if id in there] for port in entry["wires"]]}
        for entry in entries
    ]


@settings(max_examples=40)
@given(ENTRIES, ENTRIES)
def test_who_alone_changed_something_gets_it(base, changed):
    base, changed = sound(base), sound(changed)
    for sides in ((base, changed, base), (base, base, changed)):
        merged = merge(*copy.deepcopy(sides))
        assert merged.conflicts == []
        assert differences(merged.entries, changed) == []


@settings(max_examples=40)
@given(ENTRIES, ENTRIES, ENTRIES)
def test_no_wire_leads_to_an_entry_that_is_gone(base, ours, theirs):
    merged = merge(sound(base), sound(ours), sound(theirs))
    wired, there = names(merged.entries)
    assert wired <= there


@settings(max_examples=40)
@given(ENTRIES, ENTRIES, ENTRIES)
def test_each_conflict_can_be_decided_for_either_side(base, ours, theirs):
    merged = merge(sound(base), sound(ours), sound(theirs))
    for side in ("ours", "theirs"):
        entries = merged.entries
        for conflict in merged.conflicts:
            entries = decide(entries, conflict, side)
        known = {entry["id"]: entry for entry in entries}
        for conflict in merged.conflicts:
            wanted = getattr(conflict, side)
            if conflict.field and conflict.id in known:
                assert known[conflict.id].get(conflict.field, wanted) == wanted
            elif not conflict.field:
                assert (conflict.id in known) == isinstance(wanted, dict)


@settings(max_examples=40)
@given(TEXTS, TEXTS)
def test_the_lines_that_stay_and_come_are_the_new_text(before, after):
    lines = line_difference(before, after)
    assert "\n".join(text for sign, text in lines if sign != "-") == after
    assert "\n".join(text for sign, text in lines if sign != "+") == before


@settings(max_examples=40)
@given(TEXTS, TEXTS)
def test_a_text_that_one_side_changed_is_that_side_s(base, changed):
    assert merge_texts(base, changed, base) == changed
    assert merge_texts(base, base, changed) == changed
    assert merge_texts(base, changed, changed) == changed
