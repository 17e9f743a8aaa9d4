"""Nodes are recognized when their generated IDs shift."""

import pytest

from vgd_kernel import Flow
from vgd_kernel.features.deployments.shifted_ids import shifted_ids, stable_ids


def branches(*steps):
    """Return a flow with a source and an unnamed delay for each path and number of seconds."""
    flow = Flow()
    for path, seconds in steps:
        source = flow.add("http in", url=path, id=f"in{path}")
        flow.connect(source, flow.add("delay", timeout=str(seconds)))
    return flow.entries()


A, B = ("/a", 5), ("/b", 10)


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ([A], [B, A], {"delay": "delay-2"}),
        ([A], [A, B], {}),
        ([A], [("/b", 5), A], {"delay": "delay-2"}),
        ([A], [B, ("/a", 6)], {"delay": "delay-2"}),
        ([A, B], [B, A], {"delay": "delay-2", "delay-2": "delay"}),
        ([A, B], [B], {"delay": "delay (removed)", "delay-2": "delay"}),
        ([A, B], [A], {}),
        ([A, B], [("/a", 10), ("/b", 20)], {}),
        ([A, B], [("/c", 1), ("/d", 2)], {}),
    ],
    ids=[
        "added before", "added after", "twin", "also edited", "swapped", "first removed",
        "last removed", "only edited", "all edited",
    ],
)  # fmt: skip
def test_a_node_is_found_under_its_new_id(old, new, expected):
    assert shifted_ids(branches(*old), branches(*new)) == expected


def test_a_stable_id_outlasts_a_shift_a_removal_and_their_rollbacks():
    first, second = branches(A), branches(B, A)
    ids = stable_ids(first, {}, second, {})
    assert ids["delay-2"] == "delay" != ids["delay"]
    assert stable_ids(second, ids, second, {}) == ids
    assert stable_ids(second, ids, first, {}) == {}
    assert stable_ids(first, {}, second, ids) == ids


def test_ids_that_the_user_has_chosen_never_shift():
    def steps(*names):
        return [{"id": f"step-{n}", "type": "delay", "name": x} for n, x in enumerate(names, 1)]

    assert shifted_ids(steps("a", "b"), steps("b", "a")) == {}


def test_the_copies_in_subflow_instances_follow():
    def flow(*steps):
        inner = [each | {"z": "sub"} for each in branches(*steps) if each["type"] != "tab"]
        return [{"id": "sub", "type": "subflow"}, *inner, {"id": "one", "type": "subflow:sub"}]

    assert shifted_ids(flow(A), flow(B, A)) == {"delay": "delay-2", "one-delay": "one-delay-2"}
