"""What a Python user writes by habit either works or is rejected."""

import re

import pandas as pd
import pytest
from patience import PATIENCE_S

from vgd_kernel import Flow, msg
from vgd_kernel.model import function_node
from vgd_kernel.model.errors import CallError, UnknownNodeError

pytestmark = pytest.mark.exhaustive


def test_a_node_can_be_passed_instead_of_its_name():
    flow = Flow()
    start = flow.inject()
    high, low = start.switch(msg.payload > 5, otherwise=True)
    out = flow.gather(high, low).debug()
    with flow.run() as run:
        run.send(start, 9)
        assert run.call(1, input=start, output=out)["payload"] == 1
        assert (run.output(high), flow.output(low), run.input(low, sender=start)) == (9, 1, 1)
        assert run.values(out) == [9, 1]
    flow.pin(start, 7)
    assert "pin" in start.entry["vgd"]


def test_a_wire_to_another_flow_is_rejected_even_if_the_id_exists():
    flow = Flow()
    flow.debug()
    with pytest.raises(UnknownNodeError, match="different flows"):
        flow.inject() >> Flow().debug()


@pytest.mark.parametrize("language", ["python", "javascript"])
def test_a_result_that_is_no_message_fails_the_call_without_a_timeout(language):
    flow = Flow()
    start = flow.inject()
    out = start.function("return 5", language=language).debug()
    with pytest.raises(CallError, match=r"received no response.* of type (int|number)"):
        flow.call(1, timeout_s=PATIENCE_S)
    start.delay(0.02) >> out
    assert flow.call(1)["payload"] == 1


def test_a_call_explains_why_split_messages_are_no_response():
    flow = Flow()
    flow.inject().split().join().debug()
    with pytest.raises(CallError, match="different _msgid"):
        flow.call([1, 2], timeout_s=0.5)


def test_map_rejects_a_table():
    flow = Flow()
    flow.inject().debug()
    with pytest.raises(CallError, match="each row"):
        flow.map(pd.DataFrame({"a": [1]}))
    assert flow.map(pd.Series([1, 2])) == [1, 2]


def test_length_is_the_same_alone_and_in_a_formula():
    flow = Flow()
    flow.inject().change(alone=msg.payload.length, more=msg.payload.length + 1).debug()
    values = [[], [7], [[1, 2]], "abc", {"length": 5}]
    results = flow.map({"payload": value} for value in values)
    assert [(r["alone"], r["more"]) for r in results] == [(n, n + 1) for n in (0, 1, 1, 3, 5)]
    assert "more=msg.payload.length + 1" in flow.to_python("flow")
    names = {}
    exec(flow.to_python("flow"), names)
    assert names["flow"].to_json() == flow.to_json()


@pytest.mark.parametrize("new", [r"\2-\1", r"\g<1>0", r"<\g<0>>", r"\\1"])
def test_a_compiled_pattern_takes_python_group_references(new):
    flow, pattern = Flow(), re.compile(r"([a-z])(\d)")
    flow.inject().change(msg.payload.replace(pattern, new)).debug()
    assert flow.map(["a1 b2"]) == [pattern.sub(new, "a1 b2")]


def test_function_node_needs_no_parentheses():
    @function_node
    def triple(payload):
        """Triples the payload."""
        return payload * 3

    flow = Flow()
    flow.registry = flow.registry.copy()
    flow.registry.add(triple)
    flow.inject().triple().debug()
    assert flow.map([2]) == [6]
