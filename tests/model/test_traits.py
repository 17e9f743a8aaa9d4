"""The traits of node types: their defaults, and fields that have the same names."""

import re
from pathlib import Path

import pytest
from pydantic import create_model

import vgd_kernel
from vgd_kernel.features.tables.files.marker_comparisons import marker_comparisons
from vgd_kernel.model import Node, NodeSpec, installed
from vgd_kernel.model.catalog.traits import TRAITS, Traits, declares
from vgd_kernel.toolkit.runtime.repetition import effect_of, writes_or_runs_code


class Plain(Node):
    spec = NodeSpec(type="plain", category="function", color="#E2D96E", icon="function")


def files_matching(pattern):
    root = Path(vgd_kernel.__file__).parent
    paths = (path for path in root.rglob("*.py") if re.search(pattern, path.read_text("utf-8")))
    return {path.relative_to(root).as_posix() for path in paths}


def test_a_node_that_declares_nothing_has_the_defaults():
    node = Plain()
    assert (node.defers_done, node.passes_once, node.branch_names) == (False, False, ())
    assert node.takes_deferred("sender") is False
    assert not any(declares(Plain, name) for name in TRAITS)


def test_a_node_that_passes_messages_through_passes_them_once():
    junction = installed().get("junction")()
    assert junction.passes_once
    assert junction.sees_only_message


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize("name", TRAITS)
def test_a_package_may_have_a_field_with_the_name_of_a_trait(name):
    cls = create_model("Own", __base__=Plain, **{name: str})
    assert cls.model_fields[name].is_required()
    node = cls.parse({name: "NA"})
    assert getattr(node, name) == node.to_raw()[name] == "NA"
    assert not declares(cls, name)
    assert effect_of(node) == effect_of(Plain())
    assert writes_or_runs_code(node)
    assert marker_comparisons([node]) == ()


def test_built_in_types_override_methods_with_methods_and_no_trait_with_a_field():
    for cls in installed().classes.values():
        assert cls.model_fields.keys().isdisjoint(TRAITS), cls
        for name in (name for name in TRAITS if declares(cls, name)):
            default = vars(Traits)[name].__wrapped__
            assert callable(getattr(cls, name)) == callable(default), (cls, name)


def test_no_trait_of_a_node_is_read_by_its_name():
    names = "|".join(TRAITS)
    assert not files_matching(rf'(get|has)attr\((?!hook,|tap,)[^,]+, "({names})"')


def test_only_palettes_read_the_category():
    assert files_matching(r"spec\.category") == {
        "features/nodered/admin/node_sets.py",
        "model/catalog/palette.py",
        "model/registry.py",
    }
