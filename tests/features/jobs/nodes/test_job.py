from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.services import JobStarter, NotebookResult
from vgd_kernel.testing import NodeOutcome

Play = Callable[..., NodeOutcome]


class FakeStarter:
    def __init__(self) -> None:
        self.asked: list[tuple[str, dict[str, Any], dict[str, Any]]] = []

    async def run(
        self, job: str, parameters: Mapping[str, Any], *, offered: Any = None, progress: Any = None
    ) -> NotebookResult:
        self.asked.append((job, dict(parameters), dict(offered)))
        progress("queued")
        if job == "bad":
            raise FlowError('job "bad" failed')
        return NotebookResult(Path("runs/x/report.ipynb"), {"sum": 3}, 2.0)


def test_a_message_starts_the_job_and_gets_its_results(play: Play) -> None:
    starter = FakeStarter()
    config = {"job": "nightly", "parameters": {"n": 1}}
    outcome = play("job", config, {"payload": {"m": 2}}, services={JobStarter: starter})
    assert starter.asked == [("nightly", {"n": 1}, {"m": 2})]
    sent = outcome.outputs[0][0]
    assert (sent["payload"], sent["steps"]) == ({"sum": 3}, {"node": {"sum": 3}})
    assert [status.text for status in outcome.statuses] == ["queued", "2.0 s"]


def test_a_run_that_does_not_succeed_is_an_error_of_the_node(play: Play) -> None:
    services = {JobStarter: FakeStarter()}
    outcome = play("job", {}, {"job": "bad"}, {}, services=services)
    assert outcome.errors[0] == 'job "bad" failed'
    assert outcome.errors[1].startswith("No job is selected")
