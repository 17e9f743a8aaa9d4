"""Findings about models, agents and tools."""

from __future__ import annotations

from model_flows import ModelFlow

from vgd_kernel.features.deployments.partition_map import PartitionMap
from vgd_kernel.toolkit.distribution.placement import Placement

URL = "http://model.invalid/v1"  # checks connect to nothing


def findings(flow):
    flow.add("inject") >> flow["node"]
    return [problem.finding for problem in flow.check()]


def test_a_hosted_model_without_a_key_is_a_finding():
    [text] = findings(ModelFlow(URL, model={"provider": "openai"}))
    assert text.startswith("No API key is set for openai")
    flow = ModelFlow(URL, model={"provider": "openai", "credentials": {"key": "${KEY}"}})
    assert findings(flow) == []


def test_a_tool_must_be_there_and_lead_to_a_return():
    flow = ModelFlow(URL, "agent", tools=["gone", "mute", "removed"])
    flow.add_tool("junction")
    flow.add("tool", id="mute") >> flow.add("debug")
    flow.remove(flow.add("tool", id="removed").id)
    absent, silent = findings(flow)
    assert 'The tool "gone" is disabled or not in the flow' in absent
    assert "a link out node in return mode" in silent


def test_a_tool_and_its_return_stand_with_the_agent_wherever_its_work_is_placed():
    flow = ModelFlow(URL, "agent")
    flow.add_tool("json", id="far")
    for id in ("far", "json", "link-out"):
        flow.update(id, {"vgd": {"placement": {"labels": {"site": "hall"}}}})
    homes = PartitionMap(flow, Placement())
    assert homes.of("far") == homes.of("link-out") == homes.of("node") != homes.of("json")
