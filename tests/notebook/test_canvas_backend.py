"""A canvas shows the first events of a run, and its end however it was stopped."""

import asyncio

import pytest
from waiting import wait_until

from vgd_kernel import Flow, LiveRun
from vgd_kernel.notebook.canvas_backend import CanvasBackend


def leave_block(flow):
    with flow.live:
        pass


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "stop", [Flow.stop, leave_block, lambda flow: asyncio.run(flow.live.astop())]
)
@pytest.mark.parametrize("is_shown_first", [True, False])
def test_the_canvas_is_told_once_that_the_run_has_stopped(stop, is_shown_first):
    flow, frames = Flow(), []
    flow.add("inject") >> flow.add("debug")
    steps = [lambda: flow.serve(CanvasBackend(flow, frames.append)), flow.run]
    for step in steps if is_shown_first else reversed(steps):
        step()
    stop(flow)
    assert [frame["running"] for frame in frames if frame["kind"] == "state"] == [True, False]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("is_shown_first", [True, False])
def test_a_canvas_gets_the_events_from_before_it_followed_the_run(is_shown_first, monkeypatch):
    flow, frames = Flow(), []
    start = flow.add("inject", once=True, onceDelay=0.001, payload="first", payloadType="str")
    start >> flow.add("python", code="node.warn('careful')\nreturn msg") >> flow.add("debug")
    stream = LiveRun.stream

    def stream_late(run, *arguments):  # as on a busy machine
        wait_until(run.messages)
        stream(run, *arguments)

    monkeypatch.setattr(LiveRun, "stream", stream_late)
    steps = [lambda: flow.serve(CanvasBackend(flow, frames.append)), flow.run]
    for step in steps if is_shown_first else reversed(steps):
        step()
    flow.stop()
    events = [event for frame in frames for event in frame.get("events", ())]
    assert [event.get("value") or event["text"] for event in events] == ["careful", "first"]
