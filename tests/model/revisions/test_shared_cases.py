"""Differences and merges are those that the browser finds: the cases are shared with vitest."""

import json
from pathlib import Path

import pytest

from vgd_kernel.model.revisions.difference import differences
from vgd_kernel.model.revisions.three_way import merge

CASES = json.loads(Path(__file__).parents[2].joinpath("web/fixtures/revisions.json").read_text())


def named(cases):
    return [pytest.param(case, id=case["name"]) for case in cases]


@pytest.mark.parametrize("case", named(CASES["differences"]))
def test_the_difference_of_two_flows(case):
    found = differences(case["before"], case["after"])
    assert json.loads(json.dumps([each.to_json() for each in found])) == case["expected"]


@pytest.mark.parametrize("case", named(CASES["merges"]))
def test_a_merge(case):
    merged = merge(case["base"], case["ours"], case["theirs"])
    assert merged.entries == case["expected"]["entries"]
    assert [conflict.to_json() for conflict in merged.conflicts] == case["expected"]["conflicts"]


def test_a_long_value_is_told_in_one_short_line():
    before = {"id": "n", "type": "change", "rules": []}
    after = {**before, "rules": [{"t": "set", "p": f"field{number}"} for number in range(99)]}
    told = str(differences([before], [after])[0])
    assert [len(line) < 150 for line in told.splitlines()] == [True, True]
    assert told.endswith("...")


def test_a_diff_names_unnamed_nodes_as_the_canvas_does():
    reader = {"id": "3f2a9c1e0b7d4a55", "type": "read table", "path": "a.csv", "wires": [[]]}
    sort = {"id": "sort-rows", "type": "sort rows", "by": [{"column": "day"}], "wires": [[]]}
    changed, added = differences([reader], [reader | {"wires": [["sort-rows"]]}, sort])
    assert str(changed) == "~ read table a.csv\n    wires: [[]] -> [['sort by day']]"
    assert str(added) == "+ sort rows sort by day"
