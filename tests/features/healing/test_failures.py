"""Which failed messages a worker holds for setting aside, and in what form."""

import datetime

from vgd_kernel.engine.counters import NodeCounters
from vgd_kernel.features.healing.failures import Failures
from vgd_kernel.model.wires import PoisonError
from vgd_kernel.services import exact
from vgd_kernel.services.dead_letters import MOST_BYTES


def held(failures, received):
    failures.report({"n": NodeCounters(received, (), 0)})
    return [message for batch in iter(failures.take, []) for message in batch]


def test_failures_that_are_no_exception_are_counted_and_not_held():
    failures = Failures()
    for _ in range(50):
        failures.hear("n", "n", "no", {"payload": 1}, False)
    assert held(failures, received=100) == []
    errors = failures.report({})["errors"]["n"]
    assert (errors["all"], errors["uncaught"], errors["text"]) == (50, 50, "no")


def test_a_node_that_has_recovered_has_its_rare_failures_held_again():
    failures = Failures()
    for _ in range(50):
        failures.hear("n", "n", "no", {}, False)
    assert held(failures, received=50) == held(failures, received=60) == []
    failures.hear("n", "n", "no", {}, False)
    assert len(held(failures, received=80)) == 1


def test_a_message_that_ended_workers_is_held_for_its_wire_also_when_it_was_caught():
    failures = Failures()
    failures.hear("wire", "n", PoisonError("deadly"), {"payload": 1}, True)
    (message,) = held(failures, received=1)
    assert (message["node"], message["author"], message["ends_workers"]) == ("wire", "n", True)


def test_a_message_is_held_exactly_or_else_as_a_preview():
    failures, loop = Failures(), {}
    loop["payload"] = loop
    msg = {"payload": b"\xff", "at": datetime.date(2026, 1, 1)}
    for each in (
        {**msg, "req": object()},
        {"payload": "x" * 2 * MOST_BYTES},
        loop,
        {"a": object()},
    ):
        failures.hear("n", "n", "no", each, False)
    whole, *previews = held(failures, received=1000)
    assert exact.read(whole["msg"]) == msg
    assert [message["is_whole"] for message in previews] == [False] * 3
    assert len(str(previews)) < 10_000
