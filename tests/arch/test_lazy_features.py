"""A feature's methods, services and questions load on first use, and none is lost that way."""

import inspect
import subprocess
import sys
from types import SimpleNamespace

import pytest

from vgd_kernel import Flow
from vgd_kernel.equipment import make_services
from vgd_kernel.feature import feature_of, features, parts
from vgd_kernel.model import installed
from vgd_kernel.notebook.base_flow import BaseFlow
from vgd_kernel.services.inspection import Inspection
from vgd_kernel.settings import Settings
from vgd_kernel.toolkit.builder.names import method_of_type, methods
from vgd_kernel.toolkit.runtime.service_lookup import find_service

USES_METHODS = """
import inspect, sys
from vgd_kernel import Flow

def loaded():
    return sorted(name.split(".")[2] for name in sys.modules if name.endswith(".flow_methods"))

class Own(Flow):
    def set_history(self, **limits):
        super().set_history(**limits)
        return "extended"

assert {"deploy", "offer", "schedule"} <= set(vars(Flow))
assert loaded() == []
assert inspect.isfunction(Flow.offer)
assert loaded() == ["agents"]
assert Own("own").set_history() == "extended"
assert Own.from_notebook.__self__ is Own
assert loaded() == ["agents", "history", "jobs"]
assert "deploy" in dir(Own("own"))
assert inspect.isfunction(vars(Flow)["deploy"])
"""


def test_flow_is_an_ordinary_class():
    assert Flow.__mro__[1:] == BaseFlow.__mro__
    assert inspect.isfunction(Flow.deploy)
    assert "replicas" in inspect.signature(Flow("flow").deploy).parameters


@pytest.mark.integration
def test_a_method_imports_its_feature_when_it_is_used():
    done = subprocess.run((sys.executable, "-c", USES_METHODS), capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("part", list(parts("run_services")), ids=lambda p: feature_of(p.__name__))
def test_each_service_is_found_if_it_is_asked_for_first(part):
    for protocol, expected in part.services(Settings()).items():
        services = make_services(Settings())
        found = find_service(services, protocol)
        assert type(found) is type(expected)
        assert find_service(dict(services), protocol) is found


def test_an_unknown_service_is_missing():
    with pytest.raises(KeyError):
        find_service(make_services(Settings()), complex)


@pytest.mark.parametrize("name", ["questions", "notebook.canvas"])
def test_a_feature_declares_the_prefixes_of_all_its_questions(name):
    for part in parts(name):
        if prefixes := features()[feature_of(part.__name__)].questions:
            owner, added = Inspection(), {}
            owner.flow = Flow("flow")
            owner.questions = SimpleNamespace(add=added.update)
            part.attach(owner)
            assert added
            assert [each for each in added if not each.startswith(prefixes)] == []


def test_sugar_is_in_the_feature_of_its_node_type():
    for part in parts("sugar"):
        homes = {feature_of(installed().get(name).__module__) for name in part.SUGAR}
        assert homes == {feature_of(part.__name__)}


def test_the_method_of_one_type_is_the_one_in_the_list_of_all():
    for name, node_type in methods(installed()).items():
        assert method_of_type(installed(), node_type) == name
