import sys

import pytest

from vgd_kernel.model import Node, NodeSpec, Registry, installed
from vgd_kernel.model.checks.validation import unknown_type
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.registry import NodePackages

NODE = """
from typing import ClassVar
from vgd_kernel.model import Node, NodeSpec

class Made(Node):
    '''A node.'''

    spec: ClassVar[NodeSpec] = NodeSpec(
        type={type!r}, category="function", color="#ffffff", icon="gear"
    )
"""


@pytest.fixture
def package(tmp_path, monkeypatch):
    """Return what writes a package of node types, a file by name, and gives a registry of it."""
    monkeypatch.syspath_prepend(tmp_path)
    before = set(sys.modules)

    def write(**types):
        (tmp_path / "plant" / "pumps").mkdir(parents=True)
        (tmp_path / "plant" / "__init__.py").touch()
        (tmp_path / "plant" / "pumps" / "__init__.py").touch()
        for name, type in types.items():
            text = NODE.format(type=type) if type else "import a_library_that_is_not_there"
            (tmp_path / "plant" / "pumps" / f"{name}.py").write_text(text)
        return Registry(packages=NodePackages(["plant"]))

    yield write
    for name in set(sys.modules) - before:
        del sys.modules[name]


def imported():
    return sorted(name for name in sys.modules if name.startswith("plant.pumps."))


def test_a_type_is_imported_alone_when_it_is_asked_for(package):
    registry = package(pump_in="pump in", pump_out="pump-out", valve="valve")
    assert imported() == []
    assert registry.get("pump-out").spec.type == "pump-out"
    assert imported() == ["plant.pumps.pump_out"]
    assert list(registry.classes) == ["pump in", "pump-out", "valve"]
    assert (
        registry.classes["pump-out"] is registry.get("pump-out") is registry.copy().get("pump-out")
    )


def test_a_type_in_a_file_of_another_name_is_found(package):
    registry = package(machines="pump", pump="valve")
    assert registry.get("pump").__module__ == "plant.pumps.machines"
    assert registry.get("valve").__module__ == "plant.pumps.pump"
    assert registry.get("tap") is None


def test_a_module_that_cannot_be_imported_is_named_and_hinders_no_other(package):
    registry = package(pump="pump", valve="")
    assert registry.get("pump") is not None
    assert registry.get("valve") is None
    assert list(registry.classes) == ["pump"]
    assert "ModuleNotFoundError: No module named" in registry.broken["plant.pumps.valve"]


def test_a_package_that_is_broken_as_a_whole_hinders_no_other(package):
    package(pump="pump")
    registry = Registry(packages=NodePackages(["not_there", "plant"]))
    assert registry.get("pump") is not None
    assert "not_there" in registry.broken
    assert "No module named 'not_there'" in unknown_type({"id": "a", "type": "b"}, registry).action


def test_the_program_of_a_package_is_not_run_and_a_script_ends_nothing(package, tmp_path):
    registry = package(pump="pump")
    (tmp_path / "plant" / "__main__.py").write_text("raise AssertionError('the program runs')")
    (tmp_path / "plant" / "script.py").write_text("import sys; sys.exit(1)")
    assert list(registry.classes) == ["pump"]
    assert list(registry.broken) == ["plant.script"]


def test_of_two_modules_with_one_type_the_first_counts_and_both_are_named(package):
    registry = package(first="pump", second="pump")
    assert registry.get("pump").__module__ == "plant.pumps.first"
    said = registry.broken["plant.pumps.second"]
    assert "by both plant.pumps.first and plant.pumps.second" in said


def test_a_class_that_was_added_comes_before_that_of_a_package(package):
    class Own(Node):
        """Defined in a notebook."""

        spec = NodeSpec(type="pump", category="function", color="#ffffff", icon="gear")

    registry = package(pump="pump", valve="valve")
    with pytest.raises(PlatformError, match="is defined by"):
        registry.add(Own)
    registry.add(Own, replace=True)
    assert registry.get("pump") is Own
    assert next(iter(registry.classes.values())) is Own


def test_what_a_person_may_place_includes_the_types_of_packages():
    shown = installed().shown
    assert "inject" in shown
    assert not any(cls.spec.hidden for cls in shown.values())
    assert len(shown) < len(installed().classes)
