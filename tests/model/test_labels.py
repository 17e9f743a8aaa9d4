"""What stands on nodes without a name; the cases were recorded from Node-RED 5.0.7's editor."""

import json
from pathlib import Path

import pytest

from vgd_kernel.model import installed
from vgd_kernel.model.catalog.labels import node_label
from vgd_kernel.model.catalog.palette import describe

FILE = Path(__file__).parents[1] / "web/fixtures/labels.json"
SHARED = json.loads(FILE.read_text("utf-8"))


@pytest.mark.exhaustive_after(10)
@pytest.mark.parametrize("case", SHARED["cases"], ids=lambda case: case["label"])
def test_a_node_says_what_it_does_as_in_node_red(case):
    entry = case["entry"]
    assert node_label(entry, installed().classes[entry["type"]]) == case["label"]


def test_the_browser_is_tested_with_the_types_of_today():
    for name, known in SHARED["types"].items():
        described = describe(installed().classes[name])
        assert {key: described[key] for key in known} == known


def test_an_unknown_type_has_its_name_and_long_values_are_cut():
    assert node_label({"id": "a", "type": "alien"}, None) == "alien"
    long = {"id": "e", "type": "exec", "command": "x" * 50}
    assert node_label(long, installed().classes["exec"]) == "x" * 31 + "…"
