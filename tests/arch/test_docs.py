"""The site of `make docs`: all that the code declares has its entry, and nothing else has one."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

import pytest
from docs import build, notebooks
from docs.tables import anchor
from vgd_server.routes import templates

from vgd_kernel.model import errors, installed

ROOT = Path(__file__).parents[2]


@pytest.fixture(scope="module")
def pages(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("site")
    build.write_sources(folder)
    return folder


def entries(pages: Path, kind: str) -> set[str]:
    """Anchors of one kind in all generated pages."""
    text = "\n".join(file.read_text("utf-8") for file in (pages / "reference").rglob("*.md"))
    found = re.findall(rf'^\(({kind}-[^)]+)\)=$|<span id="({kind}-[^"]+)">', text, re.M)
    return {one or other for one, other in found}


def expected(kind: str, names: Iterable[str]) -> set[str]:
    return {anchor(kind, name) for name in names}


def test_every_node_type_has_its_entry_and_every_entry_is_a_node_type(pages: Path) -> None:
    shown = [name for name, cls in installed().classes.items() if not cls.spec.hidden]
    assert entries(pages, "node") == expected("node", shown)


def test_every_route_has_its_entry_and_every_entry_is_a_route(pages: Path) -> None:
    methods = ("get", "put", "post", "patch", "delete")
    routes = (f"{m} {path}" for path, cls in templates() for m in methods if m in vars(cls))
    assert entries(pages, "rest") == expected("rest", routes)


def test_every_variable_that_the_code_names_has_its_entry(pages: Path) -> None:
    files = [*(ROOT / "vgd_kernel").rglob("*.py"), *(ROOT / "server_ext").rglob("*.py")]
    named = {
        name
        for file in files
        for name in re.findall(r"\bVGD_[A-Z_]*[A-Z]\b", file.read_text("utf-8"))
    }
    assert expected("setting", named - {"VGD_NAME"}) <= entries(pages, "setting")


def test_every_error_has_its_entry(pages: Path) -> None:
    found = entries(pages, "error")
    assert expected("error", (name for name in vars(errors) if name.endswith("Error"))) <= found


def test_what_is_written_by_hand_names_only_what_there_is(pages: Path) -> None:
    guide = [json.loads(file.read_text("utf-8")) for file in notebooks.guide()]
    cells = ["".join(cell["source"]) for notebook in guide for cell in notebook["cells"]]
    text = "\n".join(
        [*cells, *((ROOT / name).read_text("utf-8") for name in ("README.md", "CONTRIBUTING.md"))]
    )
    variables = set(re.findall(r"\bVGD_[A-Z_]*[A-Z]\b", text))
    assert expected("setting", variables) <= entries(pages, "setting")
    commands = set(re.findall(r"(?:`|^|%)vgd ([a-z][a-z0-9]*)", text, re.M))
    assert expected("command", commands) <= entries(pages, "command")


def test_the_pages_of_the_site_hold_together(tmp_path: Path) -> None:
    command = [sys.executable, str(ROOT / "tests/tools/docs/build.py"), "--check"]
    done = subprocess.run(
        [*command, "--output", str(tmp_path / "site")], capture_output=True, text=True, check=False
    )
    assert (done.returncode, done.stderr) == (0, "")
