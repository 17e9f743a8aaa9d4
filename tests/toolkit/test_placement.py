"""Placements as tabs, groups and nodes write them."""

import pytest

from vgd_kernel.model.checks.validation import check, refuse
from vgd_kernel.model.errors import NodeConfigError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import Registry
from vgd_kernel.toolkit.distribution.placement import Placement, check_placements, placement_of


def tab(id="t", **placement):
    return {"id": id, "type": "tab", "vgd": {"placement": placement}}


def test_an_entry_that_says_nothing_has_no_placement():
    assert placement_of({"id": "t", "type": "tab", "vgd": {"queue": {"limit": 3}}}) is None


def test_what_stands_further_in_wins_and_labels_and_resources_are_merged():
    outer = Placement(labels={"site": "a", "arch": "arm64"}, resources={"GPU": 1}, replicas=3)
    inner = Placement(labels={"site": "b"}, resources={"RAM": 2})
    assert outer.around(inner) == Placement(
        labels={"site": "b", "arch": "arm64"}, resources={"GPU": 1, "RAM": 2}, replicas=3
    )
    assert outer.around(Placement(replicas=1)).replicas == 1


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("placement", "field"),
    [
        ({"labels": {"gpu": 1}}, "vgd.placement.labels.gpu"),
        ({"resources": {"GPU": "one"}}, "vgd.placement.resources.GPU"),
        ({"resources": {"GPU": -1}}, "vgd.placement.resources.GPU"),
        ({"replicas": 0}, "vgd.placement.replicas"),
        ({"site": "plant-1"}, "vgd.placement.site"),
    ],
)
def test_a_wrong_placement_names_its_field(placement, field):
    with pytest.raises(NodeConfigError) as caught:
        placement_of(tab(**placement))
    assert [problem.field for problem in caught.value.problems] == [field]


@pytest.mark.exhaustive
def test_check_names_what_is_wrong_and_lets_the_flow_run():
    document = FlowDocument(
        [
            tab("a", near="gone", apart="b"),
            tab("b", near="b"),
            tab("c", replicas="two"),
            {"id": "s", "type": "subflow"},
            {"id": "n", "type": "x", "z": "s", "vgd": {"placement": {"replicas": 2}}},
        ]
    )
    problems = check_placements(document)
    assert [(problem.node, problem.field) for problem in problems] == [
        ("a", "vgd.placement.near"),
        ("b", "vgd.placement.near"),
        ("c", "vgd.placement.replicas"),
        ("n", "vgd.placement"),
    ]
    assert '"gone", which is not in the flow' in problems[0].seen
    assert {p.node for p in check(document, Registry({})) if p.code == "placement"} == set("abcn")
    refuse(problems)
