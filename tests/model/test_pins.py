"""Pinned messages."""

import pytest

from vgd_kernel import Flow
from vgd_kernel.model.document.cases import FlowCase
from vgd_kernel.model.document.pins import pins_of, with_pins
from vgd_kernel.testing import run_case


@pytest.fixture
def flow():
    made = Flow("pinned")
    start = made.add("inject", name="start")
    work = made.add("python", name="work", code="return {'payload': 'real'}")
    start >> work >> made.add("debug", name="out")
    made.update("work", {"vgd": {"pin": [[{"payload": 1}, {"payload": {"deep": [2]}}]]}})
    yield made
    made.stop()


def test_a_run_in_the_kernel_sends_what_is_pinned_in_place_of_the_work(flow):
    run = flow.run(pins=True)
    run.send("start", "given")
    run.wait()
    assert run.values("out") == [1, {"deep": [2]}]


def test_each_message_is_a_copy_and_keeps_the_id_of_the_one_that_came(flow):
    run = flow.run(pins=True)
    run.send("work", {"_msgid": "x"})
    run.send("work", {"_msgid": "y"})
    run.wait()
    messages = run.messages("out")
    assert [msg["_msgid"] for msg in messages] == ["x", "x", "y", "y"]
    assert messages[1]["payload"] is not messages[3]["payload"]


def test_a_pinned_node_with_a_mistake_in_it_runs_all_the_same(flow):
    flow.update("start", {"vgd": {"pin": [[{"payload": 5}]]}})
    run = flow.run(pins=True)
    run.send("start")
    run.wait()
    assert run.counters()["out"].received == 2


@pytest.mark.asyncio
async def test_test_cases_ignore_pins(flow):
    case = FlowCase.model_validate(
        {
            "name": "the work is done",
            "given": [{"node": "work"}],
            "expect": [{"node": "out", "messages": [{"payload": "real"}]}],
        }
    )
    assert (await run_case(flow, case)).failures == ()


def test_the_check_warns_of_pins(flow):
    (problem,) = [found for found in flow.check() if found.code == "pinned"]
    assert (problem.severity, problem.node) == ("warning", "work")


@pytest.mark.parametrize("own", [None, {}, {"pin": []}, {"pin": [[]]}, {"pin": "text"}, "text"])
def test_what_is_no_pin_changes_nothing(flow, own):
    flow.update("work", {"vgd": own})
    assert pins_of(flow.entry("work")) is None
    assert with_pins(flow) is flow
