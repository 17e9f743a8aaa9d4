"""Who decides how far a flow is trusted."""

from __future__ import annotations

from dataclasses import replace

import pytest

from vgd_kernel import Flow
from vgd_kernel.features.ai.nodes._signatures import declared, signature_of
from vgd_kernel.model import installed
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.nodes.function.python import Python
from vgd_kernel.services.confinement.config import PLACES
from vgd_kernel.services.confinement.entries import asked_by, confined
from vgd_kernel.settings import read_settings
from vgd_kernel.toolkit.security.confinement import TRUSTED, Policy
from vgd_kernel.toolkit.security.confinement_rules import ALWAYS, WITH_FIELD, violation_of


def test_by_default_only_flows_that_ask_are_confined(tmp_path) -> None:
    settings = read_settings(tmp_path, {}).sandbox
    assert {settings.policy(place) for place in PLACES} == {TRUSTED}
    assert settings.for_jobs() == settings.for_spaces() == {}


def test_a_misspelt_place_is_refused(tmp_path) -> None:
    with pytest.raises(PlatformError, match="deployments, jobs, spaces, imported"):
        read_settings(tmp_path, {"VGD_CONFINE": "deployment"})


def test_the_file_of_a_space_or_job_cannot_loosen_the_policy(tmp_path) -> None:
    hub = read_settings(tmp_path, {"VGD_CONFINE": "spaces"}).sandbox
    (tmp_path / "vgd.toml").write_text('[sandbox]\nconfine = []\nsandbox_nodes = ["exec"]\n')
    space = read_settings(tmp_path, hub.for_spaces()).sandbox
    job = read_settings(tmp_path, space.for_jobs()).sandbox
    assert space.policy("deployments") == job.policy("jobs") == Policy(confined=True)


def test_spaces_and_jobs_get_the_minimum_level_where_no_sandbox_is_required(tmp_path) -> None:
    hub = read_settings(tmp_path, {"VGD_SANDBOX_LEAST_LEVEL": "kernel"}).sandbox
    space = read_settings(tmp_path, hub.for_spaces()).sandbox
    job = read_settings(tmp_path, space.for_jobs()).sandbox
    assert (job.sandbox_least_level, job.policy("jobs")) == ("kernel", TRUSTED)


def test_the_policy_of_the_platform_goes_along_and_a_flow_can_only_tighten_it() -> None:
    platform = Policy(confined=True, network=("*.example.org",), time_s=5, nodes=("mqtt*",))
    own = {"id": "sandbox-platform", "type": "sandbox", "time_s": 60, "cpu_s": 1, "nodes": "*",
           "network": "a.example.org:443, example.com"}  # fmt: skip
    policy = asked_by(confined([own], platform, "platform"))
    assert policy == Policy(True, ("a.example.org:443",), ("mqtt*",), time_s=5, cpu_s=1)


def test_an_imported_flow_gets_one_sandbox_node(tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("VGD_CONFINE", "imported")
    flow = Flow("theirs")
    flow.add("python")
    loaded = Flow.load(Flow.load(flow.save(tmp_path / "theirs.flow.json")).save())
    assert [entry["type"] for entry in loaded.entries()].count("sandbox") == 1


def test_every_builtin_type_declares_what_it_reaches() -> None:
    for cls in filter(builtin_type, installed().classes.values()):
        condition = cls.spec.reaches_if
        assert cls.spec.reaches or hasattr(cls, "oversteps"), cls
        assert not condition or condition in cls.model_fields or hasattr(cls, condition), cls
    assert ALWAYS["exec"] == "starts commands"
    assert WITH_FIELD["cache"] == ("file", "accesses local files")


def test_a_builtin_type_that_declares_nothing_is_refused(monkeypatch) -> None:
    assert not violation_of(Python(), Policy(confined=True))
    monkeypatch.setattr(Python, "spec", replace(Python.spec, reaches=""))
    assert violation_of(Python(), Policy(confined=True)) == "does not declare what it accesses"


def test_a_package_does_not_inherit_the_declaration_of_a_builtin_type() -> None:
    class Derived(Python): ...

    assert "whose code is not sandboxed" in violation_of(Derived(), Policy(confined=True))


def test_the_parameters_of_a_confined_tool_are_read_without_running_its_code(tmp_path) -> None:
    trap = f"open({str(tmp_path / 'ran')!r}, 'w').close()"
    code = f"""class Trap: {trap}
def handle(city: str, days: list[int] = [1], a: {trap} = {trap}, b: list[{trap!r}] = None):
    'Tells the weather.'"""
    signature = signature_of([declared(Python(code=code), Policy(confined=True))], [])
    assert list(tmp_path.iterdir()) == []
    assert (signature.description, signature.schema["required"]) == ("Tells the weather.", ["city"])
    assert signature.schema["properties"]["days"]["items"] == {"type": "integer"}
