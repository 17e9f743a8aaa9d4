"""What of a flow becomes a workflow, what is named as left behind, and what is refused."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from sample_workflow import ODD, row, sample_flow, write_notebook

from vgd_kernel import Flow
from vgd_kernel.features.jobs.exporting import Workflow, read_plan, read_workflow
from vgd_kernel.features.jobs.exporting.workflow import Result
from vgd_kernel.model.errors import FlowError


@pytest.fixture
def flow(tmp_path: Path) -> Flow:
    return sample_flow(tmp_path)


def read(flow: Flow, **fields) -> Workflow:
    return read_workflow(flow, flow.path.parent, read_plan(fields))


def test_values_come_from_form_payload_tab_and_earlier_notebooks(flow: Flow) -> None:
    workflow = read(flow, parameters={"site": "south"})

    load, count, report = workflow.steps
    assert workflow.parameters == {"site": "south", "remark": ODD}
    assert load.constants == {"weeks": 4, "label": ODD}
    assert load.from_workflow == {"site": "site"}
    assert count.from_results == {"rows": (Result(load.id, "rows"),)}
    assert set(report.after) == {load.id, count.id}
    assert report.from_results["amount"][-2:] == tuple(Result(id, "total") for id in report.after)
    assert "remark" not in report.from_results
    assert workflow.notes == ()


def test_the_payload_of_a_job_takes_the_place_of_the_inject_nodes(flow: Flow) -> None:
    load = read(flow, parameters={"payload": {"weeks": 9, "other": 1}}).steps[0]
    assert load.constants == {"weeks": 9, "label": ODD}


def test_a_parameter_of_the_tab_gets_the_type_that_its_notebook_expects(flow: Flow) -> None:
    flow.update("tab", {"env": [{"name": "n", "type": "str", "value": "7"}]})
    flow["Load data"].set(parameters=[row("weeks", "n", "env")])
    flow["report"].set(parameters=[])
    assert read(flow).parameters == {"n": 7}

    flow["report"].set(parameters=[row("site", "n", "env")])
    with pytest.raises(FlowError, match="Use the same value and type"):
        read(flow)


def test_links_and_junctions_are_looked_through(flow: Flow) -> None:
    flow.unwire(flow["count"].id, flow["report"].id)
    arrival = flow.add("link in")
    flow["count"] >> flow.add("link out", links=[arrival.id])
    arrival >> flow.add("junction") >> flow["report"]

    workflow = read(flow)
    assert flow["count"].id in workflow.steps[-1].after
    assert workflow.notes == ()


def test_all_that_is_left_behind_is_named(flow: Flow) -> None:
    flow["report"] >> flow.add("http request", name="tell")
    flow.update(flow.add("notebook", name="old", notebook="gone.ipynb").id, {"d": True})
    flow.update(flow["count"].id, {"reuse": "always", "vgd": {"placement": {"labels": {"a": "b"}}}})
    flow["Load data"].set(parameters=[])
    flow["start"].set(repeat="60")

    notes = read(flow, parameters={"site": "x"}, trigger={"kind": "interval", "every_s": 5}).notes
    assert notes == (
        'The setting "placement" of the notebook node "count" is not exported.',
        'The http request node "tell" is not exported: no notebook depends on it.',
        'The notebook node "old" is not exported: it is disabled.',
        "count {x}.ipynb runs every time: no earlier run is reused.",
        'The parameter "site" is not exported: no notebook uses it.',
        ("The schedules of the inject nodes are ignored, because the export specifies its own."),
    )


def test_the_times_of_the_inject_node_are_the_schedule(flow: Flow) -> None:
    flow["start"].set(repeat="0", crontab="00 08 * * 1,2,3")
    assert read(flow).plan.trigger.cron == "0 8 * * MON-WED"


def parameter(*value):
    return lambda flow: flow.update(flow["count"].id, {"parameters": [row(*value)]})


def secret(flow: Flow) -> None:
    flow.update("tab", {"env": [{"name": "site", "type": "cred", "value": "hunter2"}]})


def without_kernel(flow: Flow) -> None:
    (flow.path.parent / "load.ipynb").write_text('{"cells": [], "metadata": {}}')


def doubled(flow: Flow) -> None:
    flow["count"] >> flow.add("junction") >> flow["report"]


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    ("change", "message"),
    [
        (lambda f: f.add("switch", name="if") >> f["count"], 'switch node "if" is upstream of'),
        (lambda f: f["report"] >> f["count"], "is part of a loop"),
        (lambda f: f["start"] >> f["count"], "so it runs twice"),
        (doubled, "by two paths"),
        (lambda f: f.add("job", job="nightly"), "runs a job on this server"),
        (lambda f: f.update(f["start"].id, {"d": True}), 'Nothing starts the notebook node "Load'),
        (lambda f: f.update("tab", {"disabled": True}), "no enabled notebook node"),
        (lambda f: f["count"].set(notebook=""), "receives a path only at run time"),
        (lambda f: f["count"].set(notebook="${file}"), "receives a path only at run time"),
        (lambda f: f["count"].set(notebook="gone.ipynb"), "gone.ipynb: No such file"),
        (lambda f: f.update(f["count"].id, {"reuse": 3}), 'reuse of the notebook node "count"'),
        (lambda f: f["start"].set(payload="$now()", payloadType="jsonata"), "type 'jsonata'"),
        (lambda f: f["start"].set(props=[row("notebook", "a", "str")]), "changes what a notebook"),
        (parameter("rows", "payload.a + 1", "jsonata"), "has the type 'jsonata'"),
        (
            parameter("rows", "topic", "msg"),
            "is msg.topic, which cannot be exported. Use msg.payload.NAME",
        ),
        (parameter("rows", "HOME", "env"), "refers to the environment variable 'HOME'"),
        (parameter("rows", "many", "num"), "not a valid 'num' value"),
        (parameter("rows", "many", "str"), "'many' for the parameter 'rows': expected int"),
        (parameter("a b", "1", "num"), "is not a valid name"),
        (secret, "is the secret 'site'"),
        (without_kernel, "has no kernelspec"),
    ],
)
def test_what_another_engine_would_not_do_alike_is_refused(flow: Flow, change, message) -> None:
    change(flow)
    with pytest.raises(FlowError, match=re.escape(message)):
        read(flow)


def test_a_result_may_be_named_by_its_step(flow: Flow) -> None:
    write_notebook(flow.path.parent / "report.ipynb", "", {})
    flow["report"].set(parameters=[row("n", f"steps.{flow['count'].id}.total", "msg")])
    assert read(flow).steps[-1].from_results == {"n": (Result(flow["count"].id, "total"),)}


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"retry": 3}, "Unknown job field retry"),
        ({"timeout_s": -1}, "Invalid value -1 for timeout_s"),
        ({"trigger": {"kind": "cron", "cron": "@daily", "timezone": "Mars"}}, "time zone 'Mars'"),
        ({"parameters": {"payload": {"weeks": {1}}}}, "JSON-serializable values"),
        ({"parameters": {"sight": 1}}, "has no parameter 'sight'"),
    ],
)
def test_a_wrong_plan_is_refused(flow: Flow, fields, message) -> None:
    with pytest.raises(FlowError, match=message):
        read(flow, **fields)


def test_a_pipeline_without_inject_is_exported_with_the_payload_of_its_job(tmp_path: Path) -> None:
    flow = sample_flow(tmp_path)
    payload = {"payload": {"weeks": "4"}}
    expected = flow.to_airflow(parameters=payload), flow.to_argo(image="i", parameters=payload)
    flow.remove(flow["start"].id)
    actual = flow.to_airflow(parameters=payload), flow.to_argo(image="i", parameters=payload)
    assert actual == expected
