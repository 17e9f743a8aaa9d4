"""Deployments, revisions, messages, logs and status over REST."""

import pytest
from waiting import until_value

from vgd_kernel.equipment import runtime_services
from vgd_kernel.model.errors import FlowError

pytestmark = pytest.mark.integration

NAME = "/deployments/{name}"


async def deploy(call, flow, name="plant", **fields):
    deployed = await call("PUT", NAME, name=name, body={"flow": flow, **fields}, expect=201)
    await running(call, name)
    return deployed


async def running(call, name="plant"):
    after = 0
    while (await call("GET", NAME, name=name))["state"] != "running":
        query = {"after": after, "wait_s": 5}
        after = (await call("GET", NAME + "/logs", name=name, query=query))["next"]


async def test_a_flow_is_deployed_looked_at_stopped_started_and_removed(call, echo):
    assert (await call("GET", "/deployments"))["deployments"] == []
    deployed = await deploy(call, echo)
    assert (deployed["revision"], deployed["owner"]) == (1, "ada")
    assert [d["name"] for d in (await call("GET", "/deployments"))["deployments"]] == ["plant"]
    assert (await call("GET", NAME, name="plant"))["worker"] == "here"

    stopped = await call("POST", NAME + "/stop", name="plant")
    assert (stopped["desired"], stopped["state"]) == ("stopped", "stopped")
    assert (await call("GET", NAME + "/status", name="plant"))["nodes"] == {}
    await call("POST", NAME + "/start", name="plant")
    await running(call)

    await call("DELETE", NAME, name="plant", expect=204)
    await call("GET", NAME, name="plant", expect=404)


async def test_a_deployment_runs_on_if_its_context_cannot_be_cleared(call, echo, monkeypatch):
    def fail(*_):
        raise FlowError("The store is locked.")

    monkeypatch.setattr("vgd_kernel.features.deployments.saved_contexts._delete", fail)
    await deploy(call, echo)
    await call("POST", NAME + "/clear-context", name="plant", body={"keys": []}, expect=400)
    assert (await call("GET", NAME, name="plant"))["desired"] == "running"


@pytest.mark.exhaustive
@pytest.mark.parametrize("is_stopped", [False, True])
@pytest.mark.parametrize(
    ("keys", "counts", "unknown"),
    [([], [1, 1], 0), (["a", "global/b", "f/b"], [1, 2], 2), (["t/b"], [2, 1], 0)],
)
async def test_clearing_context_keys_starts_each_replica_once_without_them(
    call, keeper, is_stopped, keys, counts, unknown
):
    keeper.services.update(runtime_services())
    code = "".join(f"flow.set('{key}', (flow.get('{key}') || 0) + 1);" for key in "ab")
    code += "node.send({payload: [flow.get('a'), flow.get('b')]})"
    flow = [
        {"id": "t", "type": "tab"},
        {"id": "out", "z": "t", "type": "debug"},
        {"id": "f", "z": "t", "type": "function", "initialize": code, "wires": [["out"]]},
    ]

    async def values(count):
        seen, query = [], {"after": 0, "wait_s": 5}
        while len(seen) < count:
            page = await call("GET", NAME + "/messages", name="plant", query=query)
            seen += [message["value"] for message in page["messages"]]
            query["after"] = page["next"]
        return seen

    await deploy(call, flow, placement={"replicas": 2})
    await values(2)
    if is_stopped:
        await call("POST", NAME + "/stop", name="plant")
    cleared = await call("POST", NAME + "/clear-context", name="plant", body={"keys": keys})
    assert (len(cleared["deleted"]), len(cleared["warnings"])) == (counts.count(1), unknown)
    assert await values(4) == [[1, 1], [1, 1], counts, counts]


async def test_messages_go_in_and_come_out_in_order(call, echo):
    await deploy(call, echo)
    where = NAME + "/messages"
    for payload in ("one", "two"):
        body = {"node": "shown", "msg": {"payload": payload}}
        assert await call("POST", where, name="plant", body=body, expect=202) == {"node": "out"}
    await call("POST", where, name="plant", body={"node": "button"}, expect=202)

    seen, after = [], 0
    while len(seen) < 3:
        query = {"after": after, "wait_s": 5, "node": "shown"}
        page = await call("GET", where, name="plant", query=query)
        seen += [message["value"] for message in page["messages"]]
        after = page["next"]
    assert seen == ["one", "two", "pressed"]

    nothing = await call("GET", where, name="plant", query={"after": after, "wait_s": 0.05})
    assert nothing == {"messages": [], "next": after}
    nodes = (await call("GET", NAME + "/status", name="plant"))["nodes"]
    assert nodes["out"]["received"] == 3


async def test_the_log_tells_what_became_of_a_deployment(call, echo):
    await deploy(call, echo)
    texts = [line["text"] for line in (await call("GET", NAME + "/logs", name="plant"))["logs"]]
    assert texts[-1] == "running on here, revision 1"


async def test_a_message_for_a_deployment_that_does_not_run_is_refused_with_its_state(call, echo):
    await deploy(call, echo)
    await call("POST", NAME + "/stop", name="plant")
    body = {"node": "shown", "msg": {}}
    error = await call("POST", NAME + "/messages", name="plant", body=body, expect=409)
    assert error["reason"] == "DeploymentStateError"
    assert "is stopped" in error["message"]


async def test_a_message_for_an_unknown_node_names_the_nodes_there_are(call, echo):
    await deploy(call, echo)
    body = {"node": "nobody", "msg": {}}
    error = await call("POST", NAME + "/messages", name="plant", body=body, expect=404)
    assert error["reason"] == "UnknownNodeError"
    assert '"out"' in error["message"]


async def test_revisions_only_grow_and_a_rollback_is_a_new_one(call, echo):
    await deploy(call, echo)
    body = {"flow": echo[:1], "environment": {"KEY": "secret"}}
    second = await call("PUT", NAME, name="plant", body=body)
    assert second["revision"] == 2
    back = await call("POST", NAME + "/rollback", name="plant", body={"revision": 1})
    assert back["revision"] == 3

    listed = (await call("GET", NAME + "/revisions", name="plant"))["revisions"]
    assert [(r["number"], r["nodes"]) for r in listed] == [(1, 3), (2, 1), (3, 3)]
    assert listed[1]["environment"] == ["KEY"]
    one = await call("GET", NAME + "/revisions/{revision}", name="plant", revision=3)
    assert one["flow"] == echo
    await call("GET", NAME + "/revisions/{revision}", name="plant", revision=9, expect=404)
    await call("GET", NAME + "/revisions/{revision}", name="plant", revision="x", expect=404)
    await call("POST", NAME + "/rollback", name="plant", body={"revision": 9}, expect=404)


async def test_what_is_not_a_flow_is_refused_and_nothing_is_deployed(call, echo):
    error = await call("PUT", NAME, name="plant", body={"flow": [{"id": 1}]}, expect=400)
    assert error["reason"] == "FlowSyntaxError"
    error = await call("PUT", NAME, name="plant", body={"flw": []}, expect=400)
    assert {problem["field"] for problem in error["problems"]} == {"flow", "flw"}
    error = await call("PUT", NAME, name="plant", body="{", expect=400)
    assert "not valid JSON" in error["message"]
    error = await call("PUT", NAME, name="-plant-", body={"flow": echo}, expect=400)
    assert "name" in error["message"]
    assert (await call("GET", "/deployments"))["deployments"] == []


async def test_the_owner_is_who_is_logged_in_whatever_the_body_says(call, echo):
    body = {"flow": echo, "owner": "root"}
    error = await call("PUT", NAME, name="plant", body=body, expect=400)
    assert error["problems"][0]["field"] == "owner"


async def test_a_node_of_an_unknown_type_is_reported_and_the_rest_runs(call, echo):
    strange = {"id": "odd", "type": "no such type", "z": "tab", "wires": []}
    await deploy(call, [*echo, strange])
    found = await call("GET", NAME, name="plant")
    assert [problem["node"] for problem in found["problems"]] == ["odd"]


async def test_a_deployment_that_no_worker_fits_waits_and_says_why(call, echo):
    body = {"flow": echo, "placement": {"labels": {"site": "plant-1"}}}
    await call("PUT", NAME, name="plant", body=body, expect=201)
    reason = ""
    while "here (" not in reason:  # "the workers … are starting", until the first one has joined
        reason = (await call("GET", NAME, name="plant"))["reason"]
    assert reason.startswith("no worker has site=plant-1; workers: here (no labels)")


async def test_a_new_revision_keeps_placement_and_environment_unless_it_has_others(call, echo):
    placement = {"labels": {"site": "plant-1"}}
    body = {"flow": echo, "placement": placement, "environment": {"LINE": "3"}}
    await call("PUT", NAME, name="plant", body=body, expect=201)
    again = await call("PUT", NAME, name="plant", body={"flow": echo})
    assert (again["revision"], again["placement"]) == (2, placement)
    revisions = (await call("GET", f"{NAME}/revisions", name="plant"))["revisions"]
    assert [revision["environment"] for revision in revisions] == [["LINE"], ["LINE"]]
    other = await call("PUT", NAME, name="plant", body={"flow": echo, "placement": {}})
    assert other["labels"] == {}


async def test_the_workers_are_listed_with_what_they_host(call, echo):
    await deploy(call, echo)
    (worker,) = (await call("GET", "/workers"))["workers"]
    assert (worker["name"], worker["deployments"]) == ("here", ["plant"])
    assert "token" not in worker


def in_two_parts(echo):
    """Return the flow with a second tab whose placement makes it a partition of its own."""
    placement = {"placement": {"replicas": 2}}
    tab = {"id": "more", "type": "tab", "label": "More", "vgd": placement}
    debug = {**echo[2], "id": "far", "name": "far", "z": "more"}
    return [*echo, tab, debug]


async def test_a_flow_in_parts_is_one_deployment_with_partitions(call, echo):
    await deploy(call, in_two_parts(echo))
    found = await call("GET", NAME, name="plant")
    parts = [(p["name"], p["replica"], p["state"], p["worker"]) for p in found["partitions"]]
    where = ("running", "here")
    assert parts == [("main", 0, *where), ("More", 0, *where), ("More", 1, *where)]
    for node in ("far", "far", "shown"):
        body = {"node": node, "msg": {"payload": node}}
        await call("POST", NAME + "/messages", name="plant", body=body, expect=202)
        asked = {"node": body["node"], "question": "why"}
        error = await call("POST", NAME + "/questions", name="plant", body=asked, expect=400)
        assert "does not support 'why'" in error["message"]
    seen, after = [], 0
    while len(seen) < 3:
        query = {"after": after, "wait_s": 5}
        page = await call("GET", NAME + "/messages", name="plant", query=query)
        seen += [message["value"] for message in page["messages"]]
        after = page["next"]
    assert sorted(seen) == ["far", "far", "shown"]
    nodes = (await call("GET", NAME + "/status", name="plant"))["nodes"]
    assert {id: node["received"] for id, node in nodes.items()} == {"in": 0, "out": 1, "far": 2}


async def test_each_node_is_told_its_partitions_unless_there_is_one(call, echo):
    where = NAME + "/nodes"
    await deploy(call, in_two_parts(echo))
    nodes = (await call("GET", where, name="plant"))["nodes"]
    assert {id: nodes[id] for id in ("in", "far")} == {"in": ["main"], "far": ["More"]}
    placement = {"labels": {}, "replicas": 1}
    deployed = await call("PUT", NAME, name="plant", body={"flow": echo, "placement": placement})
    assert deployed["placement"] == placement
    assert (await call("GET", where, name="plant"))["nodes"] == {}


async def test_a_partition_is_scaled_while_it_runs(call, echo):
    await deploy(call, in_two_parts(echo))
    where = NAME + "/scale"
    await call("POST", where, name="plant", body={"partition": "More", "replicas": 1})
    scaled = await call("POST", where, name="plant", body={"replicas": 3})
    assert [(p["name"], p["replica"]) for p in scaled["partitions"]] == [
        ("main", 0), ("main", 1), ("main", 2), ("More", 0)
    ]  # fmt: skip
    assert scaled["partitions"][0]["state"] == "running"
    await running(call)
    error = await call("POST", where, name="plant", expect=400,
                       body={"replicas": 2, "partition": "Mere"})  # fmt: skip
    assert "Specify 1 to 1000 replicas of main or More. To run none, stop" in error["message"]


async def test_a_wrong_placement_is_refused_and_nothing_is_deployed(call, echo):
    wrong = [{**echo[0], "vgd": {"placement": {"replicas": "many"}}}, *echo[1:]]
    error = await call("PUT", NAME, name="plant", body={"flow": wrong}, expect=400)
    assert "vgd.placement.replicas" in error["message"]
    body = {"flow": echo, "placement": {"resources": {"GPU": -1}}}
    error = await call("PUT", NAME, name="plant", body=body, expect=400)
    assert error["problems"][0]["field"] == "placement.resources.GPU"
    assert (await call("GET", "/deployments"))["deployments"] == []


async def test_a_worker_is_drained_and_used_again(call, echo):
    await deploy(call, echo)
    drained = await call("POST", "/workers/{name}/drain", name="here")
    assert (drained["draining"], drained["deployments"]) == (True, ["plant"])
    used = await call("POST", "/workers/{name}/drain", name="here", body={"on": False})
    assert used["draining"] is False
    error = await call("POST", "/workers/{name}/drain", name="there", expect=404)
    assert 'Worker "there" was not found. Available workers: here' in error["message"]


async def test_a_wrong_query_is_refused(call, echo):
    await deploy(call, echo)
    error = await call("GET", NAME + "/logs", name="plant", query={"after": "x"}, expect=400)
    assert error["problems"][0]["field"] == "after"


async def test_what_is_wrong_is_left_out_unless_all_or_nothing_is_asked_for(call, echo):
    broken = {"id": "js", "type": "function", "z": "tab", "func": "return {{", "wires": [[]]}
    wrong = {"id": "d", "type": "debug", "z": "tab", "active": "maybe", "wires": []}
    body = {"flow": [*echo, broken, wrong], "strict": True}
    error = await call("PUT", NAME, name="plant", body=body, expect=400)
    assert error["reason"] == "FlowInvalidError"
    fields = [(problem["node"], problem["field"]) for problem in error["problems"]]
    assert fields == [("js", "func"), ("d", "active")]
    assert (await call("GET", "/deployments"))["deployments"] == []
    await deploy(call, body["flow"])
    await running(call)
    problems = (await call("GET", NAME, name="plant"))["problems"]
    assert {problem["node"] for problem in problems} == {"js", "d"}


async def test_strict_refuses_what_is_tolerated_else_and_keeps_to_the_revision(call, echo):
    unknown = [*echo, {"id": "odd", "type": "no such type", "z": echo[0]["id"], "wires": []}]
    body = {"flow": unknown, "strict": True}
    refused = await call("PUT", NAME, name="plant", body=body, expect=400)
    assert "no such type" in str(refused)
    await call("GET", NAME, name="plant", expect=404)

    deployed = await deploy(call, unknown)
    assert deployed["revision"] == 1
    assert [p["node"] for p in (await call("GET", NAME, name="plant"))["problems"]] == ["odd"]
    await call("PUT", NAME, name="plant", body={"flow": echo, "strict": True, "kind": "flows"})
    found = await until_value(
        lambda: call("GET", NAME, name="plant"), lambda it: it["running"] == 2
    )
    assert (found["revision"], found["running"], found["problems"]) == (2, 2, [])
    listed = (await call("GET", NAME + "/revisions", name="plant"))["revisions"]
    assert [revision["strict"] for revision in listed] == [False, True]

    body = {"flow": echo, "kind": "some"}
    await call("PUT", NAME, name="plant", body=body, expect=400)
