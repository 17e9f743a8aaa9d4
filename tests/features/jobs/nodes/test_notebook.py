"""Notebook nodes: single ones, and workflows of them, with a runner that only writes down."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import pytest

from vgd_kernel.engine import Run, RunOptions, start
from vgd_kernel.features.jobs.nodes import _joiner
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.errors import FlowError, FlowInvalidError, NodeConfigError
from vgd_kernel.model.services import RESUMED_SINCE, NotebookResult, NotebookRunner, StepMemory
from vgd_kernel.testing import NodeOutcome

Play = Callable[..., NodeOutcome]


class FakeRunner:
    """Writes down what it is asked for; a notebook called ``bad`` fails."""

    def __init__(self, together: tuple[str, ...] = ()) -> None:
        """The notebooks in ``together`` finish only when all of them are running."""
        self.together = together
        self.barrier = asyncio.Barrier(len(together) or 1)
        self.asked: list[tuple[str, dict[str, Any]]] = []
        self.more: list[dict[str, Any]] = []
        self.steps = StepMemory()

    async def run(
        self,
        notebook: Path,
        parameters: Mapping[str, Any],
        *,
        offered: Mapping[str, Any] | None = None,
        **more: Any,
    ) -> NotebookResult:
        self.asked.append((notebook.stem, {**(offered or {}), **parameters}))
        number = len(self.asked)
        self.more.append(more)
        if notebook.stem in self.together:
            await self.barrier.wait()
        await asyncio.sleep(0)
        if notebook.stem == "bad":
            raise FlowError("cell 2 raised ValueError")
        cached = more["since"] == 0.0
        return NotebookResult(Path("out.ipynb"), {notebook.stem: number}, 1.5, cached)


def test_a_message_runs_the_notebook_with_its_parameters(play: Play) -> None:
    runner = FakeRunner()
    config = {
        "notebook": "n.ipynb", "output": "o.ipynb", "inputs": ["*.csv"],
        "parameters": [{"p": "a", "v": "1", "vt": "num"}, {"p": "c", "v": "topic", "vt": "msg"}],
    }  # fmt: skip
    msg = {"payload": {"a": 5, "b": 3}, "topic": "t"}
    outcome = play("notebook", config, msg, services={NotebookRunner: runner})
    assert runner.asked == [("n", {"a": 1, "b": 3, "c": "t"})]
    assert (runner.more[0]["output"], runner.more[0]["inputs"]) == (Path("o.ipynb"), ["*.csv"])
    sent = outcome.outputs[0][0]
    assert sent["payload"] == {"n": 1}
    assert sent["run"] == {"output": "out.ipynb", "duration": 1.5, "cached": False}
    assert [status.text for status in outcome.statuses] == ["1.5 s"]


def test_a_failing_notebook_is_an_error_of_the_node(play: Play) -> None:
    services = {NotebookRunner: FakeRunner()}
    outcome = play("notebook", {"notebook": "bad.ipynb"}, {}, services=services)
    assert outcome.errors == ["cell 2 raised ValueError"]
    assert outcome.statuses[-1].text == "failed"


def test_without_a_runner_the_node_does_not_start(play: Play) -> None:
    with pytest.raises(FlowInvalidError, match="NotebookRunner"):
        play("notebook", {"notebook": "n.ipynb"}, {})


def test_parameters_may_be_an_object_or_its_text() -> None:
    notebook = installed().get("notebook")
    assert notebook is not None
    wanted = [
        {"p": "a", "v": "true", "vt": "bool"}, {"p": "b", "v": "1.5", "vt": "num"},
        {"p": "c", "v": "x", "vt": "str"}, {"p": "d", "v": "[1]", "vt": "json"},
    ]  # fmt: skip
    for given in (
        {"a": True, "b": 1.5, "c": "x", "d": [1]},
        '{"a": true, "b": 1.5, "c": "x", "d": [1]}',
    ):
        node = notebook.parse({"id": "n", "parameters": given})
        assert node.to_raw()["parameters"] == wanted


@pytest.mark.parametrize("text", ["{", "[1]"])
def test_other_texts_are_refused(play: Play, text: str) -> None:
    with pytest.raises(NodeConfigError, match="parameters"):
        play("notebook", {"parameters": text}, {})


def workflow(**wires: list[str]) -> list[dict[str, Any]]:
    """A flow of notebooks named by their ids, and an inject node ``go``."""
    entries: list[dict[str, Any]] = [{"id": "tab", "type": "tab"}]
    for id, targets in wires.items():
        kind = "inject" if id.startswith("go") else "notebook"
        entry = {"id": id, "type": kind, "z": "tab", "wires": [targets], "notebook": f"{id}.ipynb"}
        entries.append(entry | ({"props": []} if kind == "inject" else {}))
    return entries


DIAMOND = workflow(go=["load"], load=["fit", "plot"], fit=["report"], plot=["report"], report=[])


async def begin(entries: list[dict[str, Any]], runner: FakeRunner, **environment: str) -> Run:
    services = {NotebookRunner: runner, StepMemory: runner.steps}
    options = RunOptions(services=services, environment=environment)
    return await start(FlowDocument(entries), installed(), options)


@pytest.mark.asyncio
async def test_a_step_waits_for_all_before_it_and_gets_their_results_by_name() -> None:
    runner = FakeRunner(together=("fit", "plot"))
    run = await begin(DIAMOND, runner)
    run.send("go", {})
    assert await run.idle(60), "side by side where the wires allow"
    names = [name for name, _ in runner.asked]
    assert names[0] == "load"
    assert sorted(names[1:3]) == ["fit", "plot"]
    assert names[3:] == ["report"], "once, for both"
    assert runner.asked[3][1] == {name: number for number, name in enumerate(names[:3], 1)}
    await run.stop()


@pytest.mark.asyncio
async def test_a_step_says_that_it_runs_without_a_disabled_input() -> None:
    runner, events = FakeRunner(), []
    entries = with_nodes(workflow(a=["z"], b=["z"], z=[]), b={"d": True, "name": "units"})
    run = await begin(entries, runner)
    run.observe(lambda event: events.append(event))
    run.start_first_steps({})
    assert await run.idle(60)
    warnings = [(each.node, each.text) for each in events if getattr(each, "level", "") == "warn"]
    assert warnings == [("z", "It runs without input from units, which is disabled.")]
    await run.stop()


@pytest.mark.asyncio
async def test_two_messages_are_not_mixed_and_a_failed_branch_stops_its_own() -> None:
    runner = FakeRunner()
    flow = workflow(go=["a", "b"], a=["c"], b=["c"], c=[])
    run = await begin(flow, runner)
    run.send("a", {"_msgid": "1"})
    run.send("b", {"_msgid": "2"})
    assert await run.idle(60)
    assert [name for name, _ in runner.asked] == ["a", "b"], "c waits for the rest of both"
    assert run.statuses()["c"].text == "waiting for 1 more"
    run.send("b", {"_msgid": "1"})
    assert await run.idle(60)
    assert runner.asked[-1] == ("c", {"a": 1, "b": 3})
    await run.stop()


@pytest.mark.asyncio
async def test_run_again_from_a_step_on_the_others_count_as_they_were() -> None:
    runner = FakeRunner()
    run = await begin(DIAMOND, runner)
    run.send("go", {"_msgid": "1"})
    assert await run.idle(60)
    run.send("fit", {"_msgid": "1"})  # what a canvas offers: the last input of the node
    assert await run.idle(60)
    assert [name for name, _ in runner.asked[4:]] == ["fit", "report"]
    assert runner.asked[-1][1] == {"load": 1, "fit": 5, "plot": runner.asked[3][1]["plot"]}
    await run.stop()
    for entry in (part := [dict(entry) for entry in DIAMOND]):
        entry["d"] = entry["id"] not in ("tab", "report")
    run = await begin(part, runner, **{RESUMED_SINCE: "inf"})
    run.send("report", {})
    assert await run.idle(60)
    assert runner.asked[-1][1] == runner.asked[-2][1], "the flow begins at the report"
    await run.stop()


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("reuse", "environment", "since"),
    [
        ("resumed", {}, None), ("resumed", {RESUMED_SINCE: "12.5"}, 12.5), ("always", {}, 0.0),
        ("never", {RESUMED_SINCE: "12.5"}, None),
    ],
)  # fmt: skip
async def test_an_earlier_run_stands_for_this_one_when_the_node_says_so(
    reuse: str, environment: dict[str, str], since: float | None
) -> None:
    runner = FakeRunner()
    (tab, go, only) = workflow(go=["only"], only=[])
    run = await begin([tab, go, {**only, "reuse": reuse}], runner, **environment)
    run.send("go", {})
    assert await run.idle(60)
    assert runner.more[0]["since"] == since
    assert run.statuses()["only"].text == ("cached (1.5 s)" if since == 0.0 else "1.5 s")
    await run.stop()


def with_nodes(entries: list[dict[str, Any]], **nodes: dict[str, Any]) -> list[dict[str, Any]]:
    """Return a `workflow` in which some entries have another type or further fields."""
    return [entry | nodes.get(entry["id"], {}) for entry in entries]


def python(code: str) -> dict[str, Any]:
    return {"type": "python", "code": code}


def change(value: int) -> dict[str, Any]:
    rule = {"t": "set", "p": "payload", "pt": "msg", "to": f'{{"n": {value}}}', "tot": "json"}
    return {"type": "change", "rules": [rule]}


SWITCH = {"type": "switch", "rules": [{"t": "else"}, {"t": "false"}], "outputs": 2}
SLOW = {"type": "delay", "pauseType": "delay", "timeout": "60", "timeoutUnits": "milliseconds"}
JOIN = {"type": "join", "mode": "custom", "build": "merged", "count": "2"}
FORK = workflow(go=["a", "x"], a=["z"], x=["b"], b=["z"], z=[])
MERGE = workflow(go=["a", "b"], a=["x"], b=["x"], x=["z"], z=[])
PAIR = workflow(go=["x", "y"], x=["z"], y=["z"], z=[])


@pytest.mark.asyncio
async def test_a_step_runs_once_whenever_the_last_branch_arrives(monkeypatch) -> None:
    monkeypatch.setattr(_joiner, "POLL_S", 0)  # so that it checks in every turn of the loop
    for turns in range(8):
        runner = FakeRunner()
        slow = python(
            f"import asyncio\nfor _ in range({turns}): await asyncio.sleep(0)\nreturn msg"
        )
        branches = workflow(go1=["a"], go2=["x"], x=["b"], a=["z"], b=["z"], z=[])
        run = await begin(with_nodes(branches, x=slow), runner)
        for id in ("go1", "go2"):
            run.inject(id, {"_msgid": "1"})
        assert await run.idle(60)
        await run.stop()
        assert [name for name, _ in runner.asked] == ["a", "b", "z"]


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("entries", "expected"),
    [
        pytest.param(workflow(a=["z"], b=["z"], z=[]), "a b z", id="first steps"),
        pytest.param(workflow(go=["a", "z"], a=["z"], z=[]), "a z", id="a shortcut"),
        pytest.param(with_nodes(FORK, x=SLOW), "a b z", id="a delay"),
        pytest.param(with_nodes(FORK, x=python("return None")), "a z", id="a filter"),
        pytest.param(with_nodes(FORK, x={"d": True}), "a z", id="a disabled branch"),
        pytest.param(with_nodes(FORK, x=python("1 / 0")), "a", id="a failed branch"),
        pytest.param(with_nodes(FORK, x={"type": "unknown"}), "a", id="a skipped node"),
        pytest.param(with_nodes(MERGE, x={"type": "junction"}), "a b z", id="a junction"),
        pytest.param(with_nodes(MERGE, x=JOIN), "a b z", id="a join"),
        pytest.param(with_nodes(PAIR, x=python("return msg"), y=SLOW), "z", id="no steps"),
        pytest.param(with_nodes(PAIR, x=change(1), y=change(2)), "z z", id="other parameters"),
        pytest.param(workflow(go1=["z"], go2=["z"], z=[]), "z z", id="two injects"),
        pytest.param(workflow(go1=["a"], go2=["b"], a=["z"], b=["z"], z=[]), "a b z", id="a job"),
        pytest.param(
            with_nodes(
                workflow(go=["x"], x=[], a=["z"], b=["z"], z=[]),
                x=SWITCH | {"wires": [["a"], ["b"]]},
            ),
            "a z",
            id="a switch",
        ),
        pytest.param(
            with_nodes(
                workflow(go=["a"], a=["b"], b=["x"], x=["a"]),
                x=python("if not msg.get('again'):\n    return {**msg, 'again': True}"),
            ),
            "a b a b",
            id="a loop",
        ),
    ],
)
async def test_a_step_runs_once_after_the_branches_that_are_taken(
    entries: list[dict[str, Any]], expected: str
) -> None:
    runner = FakeRunner()
    run = await begin(entries, runner)
    for entry in entries:
        if entry["type"] == "inject":
            run.inject(entry["id"], {"_msgid": "1"})
    run.start_first_steps({"_msgid": "1"})
    assert await run.idle(60)
    assert " ".join(name for name, _ in runner.asked) == expected
    is_waiting = any("waiting" in status.text for status in run.statuses().values())
    assert is_waiting == (expected == "a")
    await run.stop()


@pytest.mark.asyncio
@pytest.mark.parametrize("trigger", ["inject", "link in"])
async def test_independent_triggers_start_a_step_separately(trigger: str) -> None:
    runner = FakeRunner()
    entries = workflow(go1=["a"], go2=["b"], a=["z"], b=["z"], z=[])
    run = await begin(with_nodes(entries, go1={"type": trigger}, go2={"type": trigger}), runner)
    for node in ("go1", "go2", "go1"):
        run.send(node, {})
    assert await run.idle(60)
    assert sorted(name for name, _ in runner.asked) == ["a", "a", "b", "z", "z", "z"]
    await run.stop()
