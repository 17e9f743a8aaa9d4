"""Which node is which: edits follow their nodes through changes of the program that builds them."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from vgd_kernel import Flow
from vgd_kernel.notebook.drawn.identity import Fingerprint, follow

pytestmark = pytest.mark.integration

TYPES = ("debug", "delay", "function", "comment")

quick = settings(max_examples=50, derandomize=True, deadline=None)


def build(program):
    """Return a cell that adds a node per line: type, name, a setting of its own."""

    def cell():
        flow = Flow("first")
        last = None
        for type, name, setting in program:
            node = flow.add(type, **({"name": name} if name else {}), **({"own": setting}))
            if last is not None and type != "comment":
                last >> node
            last = node if type in ("delay", "function") else last
        return flow

    return cell


@st.composite
def changed_programs(draw):
    """A program, and the same one after nodes were added, renamed and put in another order."""

    def nodes(names):
        one = st.tuples(st.sampled_from(TYPES), st.sampled_from(["", "", *names]))
        return draw(st.lists(one, min_size=1, max_size=8))

    before = [(type, name, number) for number, (type, name) in enumerate(nodes("abc"))]
    after = draw(st.permutations(before))
    for at in draw(st.sets(st.integers(0, len(after) - 1))):
        after[at] = (after[at][0], draw(st.sampled_from(["", "x", "y"])), after[at][2])
    for number, (type, name) in enumerate(nodes("pq")):
        after.insert(draw(st.integers(0, len(after))), (type, name, 100 + number))
    return before, after


@quick
@given(changed_programs(), st.data())
def test_edits_follow_their_nodes(kernel, programs, data):
    before, after = programs
    kernel.restart()
    for file in kernel.folder.glob("*.json"):
        file.unlink()
    flow = kernel.cell(build(before), "a", show=False)
    edited = data.draw(st.sets(st.sampled_from([own for _, _, own in before])))
    with flow.drawing():
        for entry in list(flow):
            if entry.get("own") in edited:
                flow.update(entry["id"], {"info": f"drawn {entry['own']}"})
        flow.insert({"id": "new", "type": "debug", "z": "tab", "x": 0, "y": 0, "wires": []})
        ends = {e["own"]: e["id"] for e in flow if e["type"] in ("delay", "function")}
        for id in ends.values():
            flow.wire(id, "new")
    kernel.restart()
    flow = kernel.cell(build(after), "a", show=False)
    assert not flow._edit_mode.tracker.conflicts
    for entry in flow:
        if entry.get("own") is not None:
            drawn = f"drawn {entry['own']}" if entry["own"] in edited else ""
            assert entry.get("info", "") == drawn
            leads = any("new" in port for port in entry["wires"])
            assert leads == (entry["own"] in ends)
    flow.edits.drop()
    assert flow.canonical() == build(after)().canonical()


@quick
@given(
    st.lists(st.sampled_from("abcde"), max_size=9), st.lists(st.sampled_from("abcde"), max_size=9)
)
def test_every_old_node_becomes_at_most_one_new_node_of_its_type(old, new):
    def marks(letters):
        return [Fingerprint(f"{i}{each}", each, "", "") for i, each in enumerate(letters)]

    ids = follow(marks(old), marks(new))
    assert len(set(ids.values())) == len(ids)
    assert all(one[-1] == other[-1] for one, other in ids.items())
    assert len(ids) == sum(min(old.count(each), new.count(each)) for each in "abcde")


def test_nodes_that_are_set_alike_follow_by_their_order():
    def marks(*ids):
        return [Fingerprint(id, id.split("-")[0], "", "") for id in ids]

    old = marks("inject", "debug", "delay", "debug-2")
    new = marks("debug", "inject", "debug-2", "delay", "debug-3")
    assert follow(old, new) == {
        "inject": "inject",
        "debug": "debug-2",
        "delay": "delay",
        "debug-2": "debug-3",
    }
