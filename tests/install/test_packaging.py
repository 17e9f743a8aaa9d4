"""The wheel in fresh environments. `test_binder.py` also builds its front end anew."""

from __future__ import annotations

import json
import re
import sys
import tomllib
from pathlib import Path

import pytest
from environments import ROOT, UV, call, install, make_environment, share_bytecode

from vgd_kernel._source_version import source_version
from vgd_kernel.services.guide import guide_files

EDGE = {
    *("pydantic", "msgspec", "mini-racer", "cronsim", "tzdata"),
    *("psutil", "selectolax"),
}
"""What a process that only runs flows needs; all of it is in pyproject's dependencies."""

pytestmark = [pytest.mark.install, pytest.mark.timeout(1500)]


@pytest.fixture(scope="module")
def installed(wheel: Path, constraints: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Programs of a fresh environment that has the wheel and what it asks for."""
    programs = make_environment(tmp_path_factory.mktemp("fresh"))
    install(programs, "-c", constraints, wheel)
    share_bytecode(programs)
    return programs


def test_pip_install_gives_extensions_kernelspec_widget_and_guide(
    installed: Path, tmp_path: Path
) -> None:
    jupyter = installed / "jupyter"
    listed = call(jupyter, "labextension", "list", cwd=tmp_path)
    assert re.search("@visualgriddev/labextension.*OK", listed)
    assert re.search("vgd_server.*OK", call(jupyter, "server", "extension", "list", cwd=tmp_path))
    kernels = json.loads(call(jupyter, "kernelspec", "list", "--json", cwd=tmp_path))
    assert kernels["kernelspecs"]["vgd"]["spec"]["display_name"] == "VGD (Python 3)"
    widget = (
        "from vgd_kernel import Flow; f = Flow(); f.add('inject'); "
        "data, _ = f._repr_mimebundle_(); print(sorted(data))"
    )
    shown = call(installed / "python", "-c", widget, cwd=tmp_path)
    assert "application/vnd.jupyter.widget-view+json" in shown
    assert "image/svg+xml" in shown
    guide = "from vgd_kernel.services.guide import guide_files; print(*guide_files(), sep='\\n')"
    brought = call(installed / "python", "-c", guide, cwd=tmp_path).splitlines()
    assert brought == [*guide_files()]
    assert {"1_start/sales.csv", "images/first_flow.png", "reference/canvas.md"} <= {*brought}
    call(UV, "pip", "check", "--python", installed / "python", cwd=tmp_path)


def test_once_installed_the_bare_name_adds_an_extra_without_being_on_an_index(
    installed: Path, tmp_path: Path
) -> None:
    """The installation page says so, and error messages give this command."""
    pip = (sys.executable, "-m", "pip", "--python", installed / "python", "install", "--no-index")
    printed = call(*pip, "--dry-run", "visualgriddev[notify]", cwd=tmp_path, check=False)
    assert "Requirement already satisfied: visualgriddev[notify]" in printed
    assert re.findall(r"No matching distribution found for (\w+)", printed) == ["apprise"]


def test_the_wheel_has_the_version_of_its_sources(
    wheel: Path, checkout: Path, installed: Path
) -> None:
    # without git, the digest identifies the code; the time moves when a build touches a file
    version = re.sub(r"\d{14}", r"\\d{14}", re.escape(source_version(checkout)))
    assert re.fullmatch(f"visualgriddev-{version}-py3-none-any.whl", wheel.name)
    assert re.fullmatch(f"vgd {version}\n", call(installed / "vgd", "--version", cwd=installed))


def test_flows_run_in_an_environment_without_jupyter(
    wheel: Path, constraints: Path, tmp_path: Path
) -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    names = {re.split(r"[^\w-]", line)[0] for line in project["dependencies"]}
    assert names >= EDGE
    bin_folder = make_environment(tmp_path / "edge")
    install(bin_folder, "-c", constraints, *sorted(EDGE))
    install(bin_folder, "--no-deps", wheel)
    flow = [
        {"id": "in", "type": "inject", "wires": [["js"]]},
        {"id": "js", "type": "function", "outputs": 1, "wires": [["yaml"]],
         "func": "msg.payload = util.format('%d', msg.payload * 2); return msg;"},
        {"id": "yaml", "type": "yaml", "wires": [["out"]]},  # both need bundles, and no Node.js
        {"id": "out", "type": "debug", "complete": "true", "active": True, "wires": []},
    ]  # fmt: skip
    (tmp_path / "flow.json").write_text(json.dumps(flow), "utf-8")
    printed = call(
        bin_folder / "vgd", "run", "flow.json", "--inject", 'js={"payload": 21}',
        "--until-idle", "--json", cwd=tmp_path,
    )  # fmt: skip
    warnings = [line for line in printed.splitlines() if line.startswith("vgd: warn")]
    (engine,) = (line for line in warnings if "vgd palette runtime" in line)
    assert 'node "function (js)"' in engine
    lines = [json.loads(line) for line in printed.splitlines() if line not in warnings]
    assert [(line["node"], line["msg"]["payload"]) for line in lines] == [("out", 42)]
    missing = call(
        bin_folder / "python", "-c", "import jupyter_server", cwd=tmp_path, check=False
    )  # fmt: skip
    assert "ModuleNotFoundError" in missing
