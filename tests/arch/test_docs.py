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
from method_examples import methods
from nbformat import reads, v4
from vgd_server.routes import templates

from vgd_kernel import Flow
from vgd_kernel.features.tables.formulas.catalog import catalog
from vgd_kernel.model import errors, installed
from vgd_kernel.notebook.node_methods import method_names, signature_in
from vgd_kernel.toolkit.builder.parameters import ANNOTATIONS
from vgd_kernel.toolkit.builder.step_parameters import STEP_PARAMETERS

pytestmark = pytest.mark.exhaustive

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


def test_every_formula_function_has_one_entry_with_its_example(pages: Path) -> None:
    text = (pages / "reference/formulas.md").read_text("utf-8")
    found = re.findall(r"^### `(?:x\.|col\.when\(\)\.)?(.+?)`$(.*?)(?=^##|\Z)", text, re.M | re.S)
    assert sorted(name for name, _ in found) == sorted([*methods(), "expr.env"])
    assert [name for name, entry in found if "```pycon\n>>> " not in entry] == []
    assert [each.name for each in catalog().values() if text.count(f"`{each.usage}`") != 1] == []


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
    files = [ROOT / "README.md", ROOT / "CONTRIBUTING.md", *notebooks.topics()]
    text = "\n".join([*cells, *(file.read_text("utf-8") for file in files)])
    text = text.replace("VGD_SECRET_VALUE_WAREHOUSE", "VGD_SECRET_VALUE_NAME")  # an example of it
    variables = set(re.findall(r"\bVGD_[A-Z_]*[A-Z]\b", text))
    assert expected("setting", variables) <= entries(pages, "setting")
    commands = set(re.findall(r"(?:`|^|%)vgd ([a-z][a-z0-9]*)", text, re.M))
    assert expected("command", commands) <= entries(pages, "command")


def test_every_node_entry_has_its_method_and_parameters(pages: Path) -> None:
    text = "\n".join(file.read_text("utf-8") for file in (pages / "reference/nodes").glob("*.md"))
    sections = dict(re.findall(r"^\((node-[^)]+)\)=$(.*?)^</details>", text, re.M | re.S))
    shared = (*ANNOTATIONS, *STEP_PARAMETERS.values())
    for method, type in method_names(installed(), Flow, chained=False).items():
        section = sections[anchor("node", type)]
        assert f"flow.{method}(" in section
        below_help = section.partition("<details>")[0].rpartition("```")[2]
        listed = re.findall(r"^\| `\**(\w+)` \|", below_help, re.M)
        parameters = signature_in(installed(), type).parameters
        assert listed == [name for name, each in parameters.items() if each not in shared]
    everything = "\n".join(file.read_text("utf-8") for file in (pages / "reference").rglob("*.md"))
    common = everything.partition("## Common parameters")[2].partition("\n#")[0]
    assert all(f"| `{each.name}` |" in common for each in shared)


def test_the_sidebar_starts_with_installation_and_has_each_page_once() -> None:
    listed = re.findall(r"^notebooks/.*", build.sidebar(()), re.M)
    indexes = [notebooks.INDEX, notebooks.FOLDER / "reference/README.md"]
    files = [*indexes, *notebooks.guide(), *notebooks.topics()]
    assert listed[0] == "notebooks/reference/installation"
    assert sorted(listed) == sorted(f.relative_to(ROOT).with_suffix("").as_posix() for f in files)


def test_a_page_describes_its_diagrams_and_omits_the_warnings_of_the_build() -> None:
    warning = v4.new_output("stream", text="No server is running for /tmp/a, so a private one…\n")
    data = {"image/svg+xml": "<svg/>", "text/plain": repr(Flow("sales"))}
    cell = v4.new_code_cell(outputs=[warning, diagram := v4.new_output("display_data", data)])
    notebooks.for_page(page := v4.new_notebook(cells=[cell]))
    assert page.cells[0].outputs == [diagram]
    assert 'the flow "sales"' in page.cells[0].metadata["mystnb"]["image"]["alt"]


def test_the_pipeline_guide_shows_the_code_of_its_first_step() -> None:
    guide = reads((notebooks.FOLDER / "2_data/5_pipelines.ipynb").read_text("utf-8"), 4)
    step = reads((notebooks.FOLDER / "2_data/pipeline/extract.ipynb").read_text("utf-8"), 4)
    assert any(step.cells[-1].source in cell.source for cell in guide.cells)


def test_the_index_of_the_reference_lists_every_page() -> None:
    index = (notebooks.FOLDER / "reference/README.md").read_text("utf-8")
    assert [file.name for file in notebooks.topics() if f"]({file.name})" not in index] == []


@pytest.mark.integration
def test_the_pages_of_the_site_hold_together(tmp_path: Path) -> None:
    command = [sys.executable, str(ROOT / "tests/tools/docs/build.py"), "--check"]
    done = subprocess.run(
        [*command, "--output", str(tmp_path / "site")], capture_output=True, text=True, check=False
    )
    assert (done.returncode, done.stderr) == (0, "")
    index = (tmp_path / "site/llms.txt").read_text("utf-8")
    assert index.startswith("# VisualGridDev\n\n> VisualGridDev is ")
    links = re.findall(r"^- \[.+?\]\((.+?)\)", index, re.MULTILINE)
    pages = {link: (tmp_path / "site" / link).read_text("utf-8") for link in links}
    assert {f"notebooks/reference/{page.name}" for page in notebooks.topics()} <= pages.keys()
    assert "notebooks/reference/recipes.md" in links[:5]
    assert "```python\n" in pages["notebooks/1_start/1_first_flow.md"]
