"""A chat runs as one copy, with its way out beside it."""

import pytest

from vgd_kernel import Flow
from vgd_kernel.features.deployments.control.catalog import check_placement
from vgd_kernel.features.deployments.partitions import cut, replica_warnings
from vgd_kernel.model.errors import NodeConfigError
from vgd_kernel.toolkit.distribution.placement import Placement


def chat(**placements):
    flow = Flow()
    flow.add("chat in", id="in") >> flow.add("change", id="work") >> flow.add("chat out", id="out")
    for id, placement in placements.items():
        flow.update(id, {"vgd": {"placement": placement}})
    return flow


def test_chat_out_stands_with_chat_in_while_the_work_has_copies():
    flow = chat(work={"replicas": 3}, out={"labels": {"site": "b"}})
    homes = {e["id"]: p.name for p in cut(flow, Placement()).partitions for e in p.entries}
    assert homes["in"] == homes["out"] != homes["work"]
    assert flow.check() == ()


def test_copies_of_a_chat_are_refused_in_the_flow_at_deployment_and_in_scaling():
    (problem,) = chat(tab={"replicas": 2}).check()
    assert (problem.node, problem.expected) == ("in", "one replica")
    for placement, scaled in ((Placement(replicas=2), {}), (Placement(), {"main": 2})):
        with pytest.raises(NodeConfigError, match="2 replicas"):
            check_placement(chat().entries(), placement, scaled)


@pytest.mark.parametrize(
    ("where", "key", "expected"),
    [
        ("tab", "", ["own conversation memory", "2 times as much"]),
        ("tab", "session", ["has no effect", "own conversation memory", "2 times as much"]),
        ("work", "", ["own conversation memory", "2 times as much"]),
        ("work", "session", ["2 times as much"]),
    ],
)
def test_what_replicas_do_not_share_is_reported(where, key, expected):
    flow = Flow()
    model = flow.chat_model("m", budget_tokens=9)
    flow.http_in("/ask").agent(model=model, id="work").http_response()
    flow.update(where, {"vgd": {"placement": {"replicas": 2, "partition_key": key}}})
    whole = cut(flow, Placement())
    warnings = replica_warnings(whole, {p.name: p.placement.replicas for p in whole.partitions})
    for part, warning in zip(expected, warnings, strict=True):
        assert part in warning
    assert not list(replica_warnings(whole, {}))
