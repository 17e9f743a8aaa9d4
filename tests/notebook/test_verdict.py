"""How a run starts and ends: first steps, states, and the verdict that all callers share."""

import pytest

from vgd_kernel import Flow
from vgd_kernel.model import Node, NodeSpec, installed
from vgd_kernel.model.runtime.platform_context import platform


class Step(Node):
    """Passes on the ID of its message, or waits for an input that never comes."""

    spec = NodeSpec(type="step", category="function", color="#DDDDDD", icon="cog")
    waits_for: str = ""

    def can_be_first_step(self):
        return True

    def start(self, ctx):
        platform(ctx).watch_inputs(lambda: self.waits_for)
        return lambda msg: ctx.send({**msg, "payload": msg["_msgid"]})


def flow_of(*entries):
    registry = installed().copy()
    registry.add(Step)
    nodes = [{"z": "tab", "wires": [[]], **entry} for entry in entries]
    return Flow("test", [{"id": "tab", "type": "tab"}, *nodes], registry=registry)


@pytest.fixture
def steps():
    return flow_of(
        {"id": "a", "type": "step", "wires": [["c"]]},
        {"id": "b", "type": "step"},
        {"id": "c", "type": "step"},
    )


def received(run):
    return {id: node.received for id, node in run.counters().items()}


def test_the_first_wait_starts_the_first_steps_once_with_one_id(steps):
    assert not steps.check()
    with steps.run() as run:
        assert received(run) == {"a": 0, "b": 0, "c": 0}
        assert run.output("a") == run.output("b")
        run.wait()
        assert received(run) == {"a": 1, "b": 1, "c": 1}


def test_a_program_that_sends_to_a_first_step_starts_no_other(steps):
    with steps.run() as run:
        run.send("a")
        run.wait()
        assert received(run) == {"a": 1, "b": 0, "c": 1}


def test_running_up_to_a_node_starts_the_first_steps_before_it(steps):
    with steps.run_part("c", "to") as run:
        run.wait()
        assert (received(run)["a"], received(run)["c"]) == (1, 1)
