"""The benchmark of the canvas: its flows are what is promised."""

import pytest
from canvas.flows import busy_flow, large_flow

from vgd_kernel.app import check_flow
from vgd_kernel.model import FlowDocument, installed


def test_the_large_flow_has_one_and_a_half_wires_a_node():
    nodes = [entry for entry in large_flow(1000) if entry["type"] != "tab"]
    assert len(nodes) == 1000
    assert sum(len(targets) for node in nodes for targets in node["wires"]) == 1500


@pytest.mark.parametrize("entries", [large_flow(50), busy_flow(20, 10_000)])
def test_the_flows_are_sound(entries):
    found = check_flow(FlowDocument(entries), installed())
    assert [problem for problem in found if problem.severity == "error"] == []
