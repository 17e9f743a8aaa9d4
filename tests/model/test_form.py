import json
from collections.abc import Callable
from typing import Any

import pytest

from vgd_kernel.model import Node, NodeSpec
from vgd_kernel.model.catalog.palette import describe
from vgd_kernel.model.form import apply_form, hint
from vgd_kernel.model.registry import installed

SCHEMA = {
    "$defs": {"Rule": {"properties": {"t": {"title": "T"}, "v": {"title": "V"}}}},
    "properties": {
        "name": {"title": "Name"},
        "late": {"title": "Late", "x-vgd": {"widget": "typed"}},
        "early": {"title": "Early"},
        "rules": {"items": {"$ref": "#/$defs/Rule"}},
    },
}


def test_hints_stand_beside_what_the_field_says_itself():
    made = apply_form(SCHEMA, {"late": hint("Later", when={"early": [1]})})
    assert made["properties"]["late"] == {
        "title": "Later",
        "x-vgd": {"widget": "typed", "when": {"early": [1]}},
    }


def test_fields_come_in_the_order_of_the_form_after_the_name():
    made = apply_form(SCHEMA, {"rules": hint(), "early": hint()})
    assert list(made["properties"]) == ["name", "rules", "early", "late"]


def test_a_path_leads_into_the_rows_of_a_list():
    made = apply_form(SCHEMA, {"rules.t": hint(labels={"eq": "=="})})
    assert made["$defs"]["Rule"]["properties"]["t"]["x-vgd"] == {"labels": {"eq": "=="}}
    assert "x-vgd" not in SCHEMA["$defs"]["Rule"]["properties"]["t"]


def test_a_hint_for_a_field_that_is_not_there_is_a_mistake():
    with pytest.raises(KeyError):
        apply_form(SCHEMA, {"lost": hint()})


def test_a_class_without_a_schema_says_so_in_its_place_of_the_catalogue():
    class Sorted(Node):
        """Sorts by a function."""

        spec = NodeSpec(type="sorted", category="function", color="#fff", icon="sort")
        key: Callable[[Any], Any] | None = None

    described = describe(Sorted)
    assert described["help"] == "Sorts by a function."
    assert "CallableSchema" in described["schema"]["x-vgd"]["broken"]


@pytest.mark.exhaustive_after(20)
@pytest.mark.parametrize("cls", installed().classes.values(), ids=lambda cls: cls.spec.type)
def test_conditions_of_the_catalogue_name_neighbours_and_possible_values(cls):
    schema = describe(cls)["schema"]
    assert "x-vgd" not in schema  # there would stand why the form is broken
    owners = [schema, *schema.get("$defs", {}).values()]
    for properties in (owner.get("properties", {}) for owner in owners):
        for name, declared in properties.items():
            for other, values in declared.get("x-vgd", {}).get("when", {}).items():
                assert other in properties, (name, other)
                choices = properties[other].get("enum")
                assert choices is None or set(values) <= {*choices}, (name, other)
            labels = declared.get("x-vgd", {}).get("labels")
            if labels and "enum" in declared:
                spelled = {c if isinstance(c, str) else json.dumps(c) for c in declared["enum"]}
                assert {*labels} <= spelled, name  # the form looks them up in JavaScript
