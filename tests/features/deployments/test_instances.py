"""The placement machine with one instance on each device of a group."""

import cProfile
import pstats
import random
from dataclasses import replace

import pytest
from placing import Bench, card, hosted, part

from vgd_kernel.features.deployments.control.placement_events import (
    Drain,
    Expired,
    FollowOn,
    Joined,
    Lost,
    Move,
    Restart,
    Retire,
    SetDesiredState,
    Started,
    StartOn,
    StopOn,
)
from vgd_kernel.features.deployments.group_status import group_status

METERS = part(labels={"role": "meter"}, each=True)


def meter(number, port=None, role="meter"):
    return replace(card(f"m{number}", port or number, gpu=1, role=role), home=f"home-{number}")


def running(count=2):
    bench = Bench()
    bench.want("f", 1, METERS)
    for number in range(1, count + 1):
        bench.do(Joined(meter(number)))
        bench.do(Started(f"f#{1000 + number}", 11))
    return bench


@pytest.mark.parametrize("ended", [False, True])
def test_an_offline_instance_stays_and_is_adopted_under_a_new_address(ended):
    bench = running()
    assert bench.do(Lost("h:1", "silent", 0, ended)) == bench.do(Expired("h:1", 0)) == []
    assert group_status(bench.machine.items["f"])[1] == "healthy on 1 of 2 devices; 1 offline (m1)"
    assert bench.do(Joined(meter(1, 9), (hosted("f#1001", 11),))) == [FollowOn("h:9", "f#1001", 11)]


def test_a_stop_reaches_an_offline_device_when_it_returns():
    bench = running()
    bench.do(Lost("h:1", "silent", 0, False))
    bench.want("f", 1, METERS, running=False)
    assert "keep running it until they reconnect: m1" in group_status(bench.machine.items["f"])[1]
    assert bench.do(Joined(meter(1), (hosted("f#1001", 11),))) == [StopOn("h:1", "f#1001", 11)]
    assert group_status(bench.machine.items["f"])[1] == ""


def test_no_device_gets_the_instance_of_another():
    bench = running()
    bench.do(Lost("h:1", "silent", 0, False))
    assert StopOn("h:3", "f#1001", 11) in bench.do(Joined(meter(3), (hosted("f#1001", 11),)))
    assert bench.places() == {"f#1001": "missing", "f#1002": "h:2", "f#1003": "h:3"}


def test_a_worker_without_a_fixed_name_keeps_its_instance():
    bench = running(1)
    bench.do(Joined(replace(meter(1, 9), name="host-77"), (hosted("f#1001", 11),)))
    assert bench.places() == {"f#1001": "h:9"}


def test_a_device_that_lacks_a_module_keeps_the_revision_that_it_runs():
    bench = running(1)
    assert bench.want("f", 2, replace(METERS, modules=frozenset({"serial"}))) == []
    counts, why = group_status(bench.machine.items["f"])
    assert (counts["failing"], counts["updated"]) == (1, 0)
    assert "m1 lacks serial" in why


def test_an_instance_starts_when_its_resources_are_freed():
    bench = Bench()
    bench.do(Joined(meter(1)))
    bench.want("g", 1, part(resources={"GPU": 1}))
    bench.want("f", 1, part(labels={"role": "meter"}, resources={"GPU": 1}, each=True))
    assert bench.places()["f#1001"] == "waiting"
    bench.want("g", 2)
    assert bench.places()["f#1001"] == "h:1"


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize("seed", range(20))
def test_every_connected_member_has_exactly_its_own_instance(seed):
    chance, bench, owners = random.Random(seed), running(0), {}
    machine = bench.machine
    for step in range(150):
        number, id = chance.randint(1, 4), f"f#{chance.randint(1001, 1005)}"
        address, copy = chance.choice([*machine.workers, "h:0"]), machine.copy(id)
        port, role = number + chance.choice((0, 10)), chance.choice(("meter", "meter", "pump"))
        parts = chance.choice([(METERS,), (METERS,), (METERS, part("sink")), (part(),)])
        events = [
            Joined(meter(number, port, role)), Lost(address, "silent", step, False),
            SetDesiredState("f", step + 2, parts, chance.random() < 0.8, 10), Retire(f"m{number}"),
            Started(id, copy.epoch if copy else 0), Move(id), Restart(id, address), Drain(address),
        ]  # fmt: skip
        for effect in bench.do(chance.choice(events)):
            if isinstance(effect, StartOn) and "#" in effect.name:
                name = machine.workers[effect.address].name
                assert owners.setdefault(effect.name, name) == name
        item = machine.items["f"]
        for worker in machine.workers.values():
            instances = [
                c for c in item.copies.values() if c.device and c.address == worker.address
            ]
            is_member = bool(item.group_parts) and worker.labels["role"] == "meter"
            assert [c.ordered for c in instances] == [item.revision] * (
                is_member and item.is_wanted
            )


@pytest.mark.exhaustive
def test_the_work_grows_linearly_with_the_devices():
    def calls(count):
        machine, parts = Bench().machine, (METERS, part("sink"))
        events = [
            SetDesiredState("f", 1, parts, True),
            *(Joined(meter(n + 1)) for n in range(count)),
        ]
        events += [SetDesiredState("f", 2, parts, True)]
        events += [Lost(f"h:{count - n}", "silent", 0, False) for n in range(count)]
        with cProfile.Profile() as profile:
            for event in events:
                for effect in machine.handle(event):
                    if isinstance(effect, StartOn):
                        machine.handle(Started(effect.name, effect.epoch))
                        assert list(machine.copies_on(effect.address))
        return pstats.Stats(profile).total_calls

    assert calls(1000) < 10.5 * calls(100)
