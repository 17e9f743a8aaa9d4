"""A canvas shows that a run has ended, however it was stopped."""

import asyncio

import pytest

from vgd_kernel import Flow
from vgd_kernel.notebook.desk import Desk


def leave_block(flow):
    with flow.live:
        pass


@pytest.mark.parametrize(
    "stop", [Flow.stop, leave_block, lambda flow: asyncio.run(flow.live.astop())]
)
@pytest.mark.parametrize("is_shown_first", [True, False])
def test_the_canvas_is_told_once_that_the_run_has_stopped(stop, is_shown_first):
    flow, frames = Flow(), []
    flow.add("inject") >> flow.add("debug")
    steps = [lambda: flow.serve(Desk(flow, frames.append)), flow.run]
    for step in steps if is_shown_first else reversed(steps):
        step()
    stop(flow)
    assert [frame["running"] for frame in frames if frame["kind"] == "state"] == [True, False]
