"""Which switches need not take turns."""

from types import SimpleNamespace

from vgd_kernel.engine.planning.switch_shortcuts import OrderAnalysis
from vgd_kernel.model.document.step_settings import NO_SETTINGS


def free(wires, *, sources="i", sees="f", hears="", turns="abcd"):
    """Return which nodes are free; a node's id is one letter, and `sees` more than its message."""

    def config(id):
        spec = SimpleNamespace(
            inputs=int(id not in sources), passes_through=False, hears=id in hears
        )
        only = id not in sees + sources
        return SimpleNamespace(spec=spec, sees_only_message=only, takes_turns=only and id in turns)

    nodes = {
        id: SimpleNamespace(
            id=id, entry={}, wires=(tuple(to),), config=config(id), settings=NO_SETTINGS
        )
        for id, to in wires.items()
    }
    return "".join(sorted(OrderAnalysis(nodes).free))


def test_switches_before_the_only_node_that_sees_more_are_free():
    assert free({"i": "a", "a": "b", "b": "f", "f": ""}) == "ab"


def test_two_nodes_that_see_more_may_see_each_others_work():
    assert free({"i": "a", "a": "fb", "b": "g", "f": "", "g": ""}, sees="fg") == ""
    assert free({"i": "a", "a": "f", "f": "g", "g": ""}, sees="fg") == ""


def test_nodes_equally_far_behind_one_switch_keep_their_order():
    assert free({"i": "a", "a": "fg", "f": "", "g": ""}, sees="fg") == "a"
    assert free({"i": "a", "a": "bc", "b": "f", "c": "fg", "f": "", "g": ""}, sees="fg") == "abc"


def test_nodes_behind_two_switches_do_not():
    wires = {"i": "j", "j": "ab", "a": "f", "b": "g", "f": "", "g": ""}
    assert free(wires, sees="fg", turns="ab") == ""


def test_where_wires_end_somebody_may_look():
    assert free({"i": "a", "a": "fb", "b": "c", "f": "", "c": ""}) == ""


def test_what_one_source_calls_by_a_chain_is_called_from_outside():
    assert free({"i": "j", "j": "g", "g": "a", "a": "f", "f": ""}, sees="fg", turns="a") == "a"
    assert free({"i": "jf", "j": "g", "g": "a", "a": "f", "f": ""}, sees="fg", turns="a") == ""


def test_who_is_called_from_outside_alone_does_not_count():
    assert free({"i": "g", "g": "a", "a": "f", "f": ""}, sees="fg") == "a"
    assert free({"i": "ag", "g": "a", "a": "fg", "f": ""}, sees="fg") == ""


def test_ways_that_meet_again_have_an_order():
    assert free({"i": "a", "a": "bc", "b": "d", "c": "d", "d": "f", "f": ""}) == "d"


def test_a_circle_has_an_order():
    assert free({"i": "a", "a": "b", "b": "af", "f": ""}) == ""


def test_what_hears_errors_may_tell_when_they_came():
    assert free({"i": "a", "a": "f", "f": "", "c": ""}, sources="ic", hears="c") == ""
