"""`Flow.pin` and `Flow.unpin` on nodes that were pinned on the canvas."""

import pytest
from drawing import Hand

from vgd_kernel import Flow
from vgd_kernel.services.pins import write_pin

pytestmark = pytest.mark.exhaustive


def build():
    flow = Flow("pins")
    fetch = flow.add("python", name="fetch", code="msg['payload'] = 'fresh'\nreturn msg")
    flow.add("inject", name="go") >> fetch >> flow.add("debug", name="out")
    return flow


def pin_on_canvas(flow, **options):
    pin = write_pin([[{"payload": "canvas"}]], used_bytes=0)
    Hand(flow).set("fetch", vgd={**options, "pin": pin})
    assert output(flow) == ["canvas"]


def output(flow):
    with flow.run(pins=True) as run:
        run.send("go")
        run.wait()
        return run.values("out")


@pytest.mark.parametrize("arguments", [(), ("fetch",)])
@pytest.mark.parametrize("is_pinned_in_code", [False, True])
def test_unpin_removes_a_canvas_pin_for_good(kernel, arguments, is_pinned_in_code):
    flow = kernel.cell(build, "a")
    if is_pinned_in_code:
        flow.pin("fetch", "code")
    pin_on_canvas(flow)
    flow.unpin(*arguments)
    assert output(flow) == ["fresh"]
    assert len(flow.edits) == 0
    kernel.restart()
    assert output(kernel.cell(build, "a")) == ["fresh"]


def test_pin_replaces_a_canvas_pin_of_an_earlier_kernel(kernel):
    pin_on_canvas(kernel.cell(build, "a"))
    kernel.restart()
    flow = kernel.cell(build, "a")
    flow.pin("fetch", "code")
    assert output(flow) == ["code"]
    assert len(flow.edits) == 0


def test_other_canvas_changes_of_the_node_stay(kernel):
    flow = kernel.cell(build, "a")
    pin_on_canvas(flow, note="mine")
    flow.pin("fetch", "code")
    assert output(flow) == ["code"]
    flow.unpin()
    assert output(flow) == ["fresh"]
    kernel.restart()
    assert kernel.cell(build, "a").entry("fetch")["vgd"] == {"note": "mine"}
