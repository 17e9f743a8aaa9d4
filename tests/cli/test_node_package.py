"""``vgd new node-package`` and ``vgd publish``."""

from __future__ import annotations

import ast
import json
import tomllib
from pathlib import Path

import pytest

from vgd_kernel.cli.main import main
from vgd_kernel.services.authoring.scaffold import package_files

CARELESS = '''\
import vgd_kernel.engine
import yaml
from vgd_kernel.model import Node, NodeSpec

class Delay(Node):
    """Waits."""
    spec = NodeSpec(type="delay", category="function", color="red", icon="function")
    seconds: int
'''


@pytest.fixture
def package(tmp_path: Path, monkeypatch, capsys) -> Path:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")  # ours take seconds to import
    assert main(["new", "node-package", "vgd-say-hello"]) == 0
    capsys.readouterr()
    return tmp_path / "vgd-say-hello"


def publish(package: Path, capsys) -> tuple[int, list[str], dict]:
    code = main(["publish", str(package), "--no-isolation", "--json"])
    *findings, end = map(json.loads, capsys.readouterr().out.splitlines())
    return code, ["{where}: {severity}: {text}".format(**each) for each in findings], end


@pytest.mark.integration
def test_a_new_package_builds_and_passes_all_checks_and_its_tests(package: Path, capsys) -> None:
    code, findings, end = publish(package, capsys)

    assert (code, findings) == (0, [])
    assert Path(end["wheel"]) == package / "dist/vgd_say_hello-0.1.0-py3-none-any.whl"
    assert Path(end["wheel"]).exists()


@pytest.mark.integration
def test_each_fault_of_a_package_is_named_and_no_wheel_is_left(package: Path, capsys) -> None:
    source, project = package / "src/vgd_say_hello", package / "pyproject.toml"
    (source / "delay.py").write_text(CARELESS)
    (source / "broken.py").write_text("1 / 0")
    (source / ".env").write_text("TOKEN=1")
    node = source / "say_hello.py"
    node.write_text(node.read_text().replace("{name}!", "{name}?"))
    lines = project.read_text().splitlines()
    project.write_text("\n".join(x for x in lines if not x.startswith(("license", "keywords"))))
    (package / "examples/cut.flow.json").write_text("[")

    code, findings, end = publish(package, capsys)

    beginnings = [
        "pyproject.toml: error: The project is missing a license",
        'pyproject.toml: warning: The keyword "vgd-nodes"',
        "vgd_say_hello/.env: error: This file looks like a secret",
        "vgd_say_hello/delay.py: warning: It imports vgd_kernel.engine",
        "vgd_say_hello/delay.py: warning: It imports yaml",
        "vgd_say_hello.broken: error: ",
        'node type "delay": error: another package already defines this type',
        'node type "delay": error: its docstring',
        'node type "delay": error: its color',
        'node type "delay": error: it cannot be added to a flow',
        'node type "delay": error: `delay` is not documented',
        "examples/cut.flow.json: error: ",
        "examples/say_hello.flow.json: error: ",
        'node type "delay": error: no example flow',
        "tests: error: the tests failed",
    ]
    assert [
        text[: len(start)] for text, start in zip(findings, beginnings, strict=True)
    ] == beginnings
    assert (code, end) == (1, {"errors": 12, "wheel": None})
    assert not (package / "dist").exists()


@pytest.mark.parametrize("name", ["json-tools", "node", "vgd_two_words", "a1"])
def test_any_name_that_is_taken_gives_files_that_parse(name: str) -> None:
    readers = {".py": ast.parse, ".json": json.loads, ".toml": tomllib.loads}
    texts = package_files(name, (), 2030)
    parsed = [
        readers[Path(p).suffix](text) for p, text in texts.items() if Path(p).suffix in readers
    ]
    assert len(parsed) == 5


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("../up", "Use at most 60 lowercase letters"),
        ("My Nodes", "Use at most 60 lowercase letters"),
        ("vgd-3d", "is not a valid module name"),
        ("class", "is not a valid module name"),
        ("vgd-delay", 'The node type "delay" already exists'),
        ("kernel", "is already installed"),
        ("vgd-say-hello", "is not empty. Choose a new or empty folder"),
    ],
)
def test_a_name_that_would_not_work_is_refused(package: Path, capsys, name, message) -> None:
    assert main(["new", "node-package", name]) == 2
    assert message in capsys.readouterr().err
    assert list(package.parent.iterdir()) == [package]


def test_a_folder_without_a_project_is_refused(tmp_path: Path, capsys) -> None:
    assert main(["publish", str(tmp_path)]) == 2
    assert "has no pyproject.toml" in capsys.readouterr().err
