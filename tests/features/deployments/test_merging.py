"""The live frames of several copies as those of one run."""

from vgd_kernel.features.deployments.control.replica_router import FrameMerger


def node(received, *sent, status=None):
    return {"received": received, "sent": list(sent), "errors": 0, "status": status}


def frame(*events, **nodes):
    return {"kind": "live", "nodes": nodes, "events": list(events)}


def test_counters_of_a_node_in_several_copies_are_added():
    merger, busy = FrameMerger(), {"fill": "red", "shape": "dot", "text": "busy"}
    merger.frames([("f", frame(a=node(1, 1), b=node(5)))], {"a", "b"})
    found = merger.frames([("f#1", frame(a=node(2, 0, 3, status=busy), wire=node(9)))], {"a", "b"})
    assert found["nodes"] == {"a": node(3, 1, 3, status=busy)}
    merger.keep({"f#1"})
    assert merger.frames([("f#1", frame(a=node(4, 4)))], {"a"})["nodes"] == {"a": node(4, 4)}


def test_a_value_that_is_shown_in_part_is_found_in_its_copy():
    merger = FrameMerger()
    refs = [
        merger.frames([(copy, frame({"kind": "debug", "ref": 7}))], set())["events"][0]["ref"]
        for copy in ("f", "f/part")
    ]
    assert refs[0] != refs[1]
    assert [merger.untagged(ref) for ref in refs] == [("f", 7), ("f/part", 7)]


def measured(rate, p99_us):
    port = {"wires": ["b"], "sent": 5, "bytes": 100, "rate": rate}
    times = {"p50_us": 3.0, "p99_us": p99_us, "max_us": p99_us, "cpu_share": 0.5}
    return frame() | {"metrics": {"a": {"rate": rate, **times, "ports": [port]}, "hidden": {}}}


def test_rates_of_a_node_are_added_and_its_longest_times_count():
    merger = FrameMerger()
    merger.frames([("f", measured(2.5, 9.0))], {"a"})
    (found,) = merger.frames([("f#1", measured(1.5, 20.0))], {"a"})["metrics"].values()
    assert (found["rate"], found["p50_us"], found["p99_us"]) == (4.0, 3.0, 20.0)
    assert found["ports"] == [{"wires": ["b"], "sent": 10, "bytes": 200, "rate": 4.0}]


def test_the_engines_of_all_partitions_are_shown():
    merger, python, node_red = FrameMerger(), {"engine": "python"}, {"engine": "node-red"}
    merger.frames([("a", {"engines": {"one": node_red}})], ())
    frame = merger.frames([("b", {"engines": {"one": python, "two": node_red}})], ())
    assert frame["engines"] == {"one": node_red, "two": node_red}
