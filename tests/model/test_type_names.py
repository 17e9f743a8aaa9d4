"""Packages whose node types have the names of built-in ones."""

from __future__ import annotations

import json
import sys
from types import SimpleNamespace

import pytest

import vgd_kernel as vgd
from vgd_kernel.app import check_flow, start_run
from vgd_kernel.cli.main import main
from vgd_kernel.engine.planning.compile import compile_flow
from vgd_kernel.features.deployments.notebook.portable import portable
from vgd_kernel.features.deployments.worker_requirements import (
    needed_modules,
    with_qualified_types,
)
from vgd_kernel.features.jobs.running.node_types import missing_package, text_for_worker
from vgd_kernel.features.jobs.running.orders import Order
from vgd_kernel.features.tables.nodes.forecast import Forecast
from vgd_kernel.model import FlowDocument, Node, NodeSpec, installed
from vgd_kernel.model.catalog.palette import palette
from vgd_kernel.model.errors import PlatformError, UnknownNodeError
from vgd_kernel.model.registry import NodePackages, builtin_packages, has_type
from vgd_kernel.services.confinement.entries import asked_by, confined
from vgd_kernel.services.starters import starters
from vgd_kernel.toolkit.security.confinement import Policy
from vgd_kernel.toolkit.security.confinement_rules import refused_nodes

pytestmark = pytest.mark.exhaustive

NODE = '''
from vgd_kernel.model import function_node

@function_node(category="function", type={type!r})
def grow(payload: float, growth: float = 1.5) -> float:
    """Multiplies the payload."""
    return payload * growth
'''

FLOW = [
    {"id": "f", "type": "forecast", "growth": 2, "wires": [["out"]]},
    {"id": "out", "type": "debug", "wires": []},
]


@pytest.fixture
def install(tmp_path, monkeypatch):
    """Return what installs a package with some types for the length of the test."""
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(installed(), "_classes", {})

    def write(*types, **files):
        (tmp_path / "plant").mkdir()
        sources = {f"type_{n}": NODE.format(type=type) for n, type in enumerate(types)}
        for name, source in {"__init__": "", **sources, **files}.items():
            (tmp_path / "plant" / f"{name}.py").write_text(source)
        monkeypatch.setattr(installed(), "_packages", NodePackages(["plant"]))

    yield write
    for name in [name for name in sys.modules if name.partition(".")[0] == "plant"]:
        del sys.modules[name]


def types_of(entries):
    return [entry["type"] for entry in entries if entry["type"] != "tab"]


def own_class(type):
    class Own(Node):
        """Defined by a program."""

        spec = NodeSpec(type=type, category="function", color="#ffffff", icon="gear")

    return Own


def test_the_package_runs_and_check_mentions_it_without_failing(install, tmp_path, capsys):
    install("forecast")
    start = {"id": "go", "type": "inject", "wires": [["f"]]}
    (tmp_path / "a.flow.json").write_text(json.dumps([start, *FLOW]))
    assert main(["run", "a.flow.json", "--inject", "f=100", "--until-idle"]) == 0
    assert "payload: 200.0" in capsys.readouterr().out
    assert main(["check", "a.flow.json", "--strict"]) == 0
    assert 'plant overrides the built-in one. Use "vgd:forecast"' in capsys.readouterr().out
    assert main(["check", "a.flow.json", "--json"]) == 0
    output = capsys.readouterr()
    assert (output.out, "vgd:forecast" in output.err) == ("", True)


def test_the_builtin_type_is_reached_by_its_qualified_name_and_by_its_class(install):
    install("forecast")
    flow = vgd.Flow("both")
    own, *builtin = map(flow.add, ("forecast", "vgd:forecast", Forecast, Forecast()))
    assert own.config.growth == 1.5
    assert [type(node.config) for node in builtin] == [Forecast] * 3
    assert types_of(flow) == ["forecast", *["vgd:forecast"] * 3]
    listed = {item["type"]: item for item in palette(installed())}
    assert listed["forecast"]["qualified"] == "plant:forecast"
    assert listed["vgd:forecast"]["label"] == "forecast (built-in)"
    assert "vgd:cache" not in listed
    assert installed().get("vgd:cache") is installed().get("cache")


def test_every_builtin_type_is_in_a_file_named_after_it():
    packages = builtin_packages()
    assert all(packages.in_own_file(name) is cls for name, cls in packages.classes.items())


def test_a_class_that_is_added_overrides_and_never_leaves_as_the_builtin_type(install):
    flow, own = vgd.Flow("own"), own_class("cache")
    with pytest.raises(UnknownNodeError, match="is not registered"):
        flow.add(own)
    installed().add(own)
    flow.add("cache")

    @vgd.node
    def report(payload):
        """Does nothing."""
        return payload

    flow.add("report")
    flow.add("vgd:report")
    expected = ["tests:cache", "python", "vgd:report"]
    assert types_of(portable(flow, flow.registry)) == expected
    with pytest.raises(PlatformError, match="is defined by"):
        installed().add(own_class("cache"))


def test_a_community_node_overrides_our_types_but_not_those_of_node_red():
    guests = {type: own_class(type) for type in ("table", "rbe", "inject")}
    guests["table"].origin = SimpleNamespace(name="node-red-contrib-table")
    registry = installed().with_guests(SimpleNamespace(classes=guests))
    assert [name for name, cls in guests.items() if registry.get(name) is cls] == ["table"]
    [entry] = registry.pinned([{"id": "t", "type": "table"}])
    assert entry["type"] == "node-red-contrib-table:table"
    assert compile_flow(FlowDocument([entry]), registry, {}).nodes["t"].type == "table"


def test_a_reserved_name_stays_with_the_builtin_type_and_check_says_so(install, tmp_path, capsys):
    install("debug")
    (tmp_path / "a.flow.json").write_text(json.dumps(FLOW[1:]))
    assert main(["check", "a.flow.json"]) == 0
    assert '"debug" is reserved' in capsys.readouterr().out
    assert installed().get("debug").__name__ == "Debug"


def test_the_builtin_type_does_not_run_in_place_of_one_that_fails_to_import(install):
    install(forecast=f"import not_there\n{NODE.format(type='forecast')}", cache="import not_there")
    problem = check_flow(FlowDocument(FLOW), installed())[0]
    assert (problem.code, "not_there" in problem.action) == ("unknown-type", True)
    assert installed().get("cache") is installed().get("vgd:cache")


def test_a_process_without_the_package_reports_it_missing(install):
    without = installed().copy()
    install("forecast")
    problem = check_flow(FlowDocument(installed().pinned(FLOW)), without)[0]
    assert problem.code == "unknown-type"
    assert "install the package plant" in problem.action


def test_workers_get_names_that_they_cannot_mistake(install):
    install("forecast")
    flow = confined([*FLOW, {"id": "b", "type": "vgd:forecast"}], Policy(confined=True), "all")
    expected = ["plant:forecast", "debug", "vgd:forecast", "vgd:sandbox"]
    assert types_of(with_qualified_types(flow)) == expected
    assert "plant" in needed_modules(flow)


def test_a_job_fails_on_a_worker_that_would_run_the_builtin_type(install, tmp_path, monkeypatch):
    install("forecast")
    target = tmp_path / "a.flow.json"
    target.write_text(json.dumps(FLOW))
    order = Order("run", str(target), text_for_worker(target), str(tmp_path), {})
    assert missing_package(target, order.text) == ""
    monkeypatch.setattr(installed(), "_packages", NodePackages(()))
    assert "The package plant, which provides" in missing_package(target, order.text)


@pytest.mark.asyncio
async def test_a_package_cannot_take_the_place_of_the_sandbox(install):
    install("sandbox")
    entries = [{"id": "own", "type": "sandbox"}, {"id": "shell", "type": "vgd:exec"}]
    assert not asked_by(entries).confined
    entries = confined(entries, Policy(confined=True, nodes=("sandbox",)), "all")
    assert asked_by(entries).confined
    run = await start_run(FlowDocument(entries), installed())
    await run.stop()
    assert {p.node for p in run.problems if "is sandboxed" in str(p)} == {"own", "shell"}


@pytest.mark.parametrize(
    ("allowed", "refused"),
    [("load", ["load"]), ("vgd:load", ["load"]), ("plant:load", ["vgd:load"])],
)
def test_allowing_a_type_in_a_sandbox_does_not_allow_its_namesake(install, allowed, refused):
    install("load")
    entries = [{"id": type, "type": type} for type in ("load", "vgd:load")]
    policy = Policy(confined=True, nodes=(allowed,))
    assert [problem.node for problem in refused_nodes(entries, installed(), policy)] == refused


def test_starters_keep_their_builtin_nodes_whatever_is_overridden(install):
    plain = {name: starter.entries(installed()) for name, starter in starters().items()}
    scripts = {name: vgd.Flow(name, flow).to_python() for name, flow in plain.items()}
    problems = {name: check_flow(FlowDocument(flow), installed()) for name, flow in plain.items()}
    install(*{type for flow in plain.values() for type in types_of(flow)})
    for name, starter in starters().items():
        flow = starter.entries(installed())
        assert all(has_type(new, old["type"]) for new, old in zip(flow, plain[name], strict=True))
        codes = [problem.code for problem in check_flow(FlowDocument(flow), installed())]
        assert codes == [problem.code for problem in problems[name]]
        script = vgd.Flow(name, flow).to_python()
        assert script == scripts[name] or "flow = Flow(" in scripts[name]


def test_the_package_is_not_written_as_pandas(install):
    install("read table", "report")
    flow = vgd.Flow("own")
    flow.add("read table") >> flow.add("report")
    assert "pandas" not in flow.to_python()


def test_functions_become_builtin_tool_nodes(install):
    install("offer", "tool")
    flow = vgd.Flow("desk")
    flow.add("offer", growth=3)
    flow.add("vgd:agent", tools=[types_of])
    assert types_of(flow) == ["offer", "python", "vgd:tool", "link out", "vgd:agent"]
