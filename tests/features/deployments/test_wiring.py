"""Where wires lead, as copies are told."""

from dataclasses import replace

import pytest
from placing import Bench, card, part

from vgd_kernel.features.deployments.control.placement_events import Joined, Lost, Started
from vgd_kernel.features.deployments.control.wiring import wiring_of, without_peers
from vgd_kernel.features.deployments.partitions import Crossing
from vgd_kernel.features.deployments.wires import TO_ALL

CROSSING = Crossing("c", "a", 0, "main", "p", ("b",))


def worker(name, port):
    return replace(card(name, port), wires_address=f"tcp://h:{port}0", wires_key=f"key-{name}")


def wired(key=""):
    """Return a machine with a main part on one worker and two copies of a part on others."""
    bench = Bench()
    for name, port in (("a", 1), ("b", 5), ("c", 9)):
        bench.do(Joined(worker(name, port)))
    bench.want("f", 1, part(), part("p", replicas=2, partition_key=key))
    for id in ("f", "f/p", "f#1/p"):
        bench.do(Started(id, 11))
    return bench


def told(bench, copy):
    machine = bench.machine
    return wiring_of(copy, machine.items["f"], [CROSSING], machine.workers)


def test_the_sender_knows_each_copy_and_the_receivers_know_the_sender():
    bench = wired()
    (out,) = told(bench, "f")["out"]
    assert out["peers"] == [["tcp://h:90", "key-c", 0], ["tcp://h:50", "key-b", 1]]
    for id in ("f/p", "f#1/p"):
        found = told(bench, id)
        assert (found["out"], found["senders"]) == ([], {"key-a": "a"})
        assert found["in"][0]["id"] == "c"
    assert without_peers(told(bench, "f"))["out"][0]["peers"] == []


def test_what_answers_connections_comes_to_every_copy():
    bench = wired("topic")
    to_all = replace(CROSSING, to_all=True)
    machine = bench.machine
    (out,) = wiring_of("f", machine.items["f"], [to_all], machine.workers)["out"]
    assert (out["key"], len(out["peers"])) == (TO_ALL, 2)


@pytest.mark.parametrize(("key", "others"), [("", []), ("topic", [None])])
def test_messages_pass_by_a_copy_that_is_away_unless_their_key_is_for_it(key, others):
    bench = wired(key)
    bench.do(Lost("h:5", "killed", 0.0))  # its copy starts elsewhere, and is not there yet
    assert told(bench, "f")["out"][0]["peers"] == [["tcp://h:90", "key-c", 0], *others]
