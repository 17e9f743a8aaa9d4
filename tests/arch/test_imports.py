"""What may import what, and how light an import is."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.integration

ROOT = Path(__file__).parents[2]


def python(code: str) -> str:
    done = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, check=False, cwd=ROOT
    )
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def test_importing_the_package_loads_nothing_heavy() -> None:
    heavy = (
        "pandas numpy plotly distributed dask jupyter_server IPython anywidget pycrdt py_mini_racer"
    )
    code = (
        "import sys, vgd_kernel, vgd_kernel.engine, vgd_kernel.model; "
        f"print(sorted(set('{heavy}'.split()) & set(sys.modules)))"
    )
    assert python(code) == "[]"


def test_the_palette_loads_nothing_heavy() -> None:
    heavy = "pandas plotly distributed jupyter_server IPython anywidget py_mini_racer papermill"
    code = (
        "import sys; from vgd_kernel.model import installed; installed().classes; "
        f"print(sorted(set('{heavy}'.split()) & set(sys.modules)))"
    )
    assert python(code) == "[]"


def test_the_routes_of_the_server_load_no_library_for_tables() -> None:
    code = (
        "import sys; sys.modules['rfc3987_syntax'] = None; "
        "from vgd_server.routes import routes; routes(); "
        "print(sorted({'numpy', 'pandas', 'plotly', 'httpx'} & set(sys.modules)))"
    )
    assert python(code) == "[]"


@pytest.mark.parametrize(
    ("module", "call"),
    [
        ("nodes.parser._schema", "compile_schema({'type': 'string'})('x')"),
        ("system.json_schema", "schema_validator({'type': 'string'}).mismatch('x')"),
        ("system.json_schema", """parse_schema('{"type": "object"}')"""),
    ],
)
def test_a_json_schema_loads_no_grammar_of_addresses(module: str, call: str) -> None:
    loaded = "{'lark', 'rfc3987_syntax'} & set(sys.modules)"
    assert python(f"import sys, vgd_kernel.{module} as m; m.{call}; print({loaded})") == "set()"


def test_a_flow_runs_where_jupyter_is_not_installed() -> None:
    code = """
import asyncio, sys
class NoJupyter:
    def find_spec(self, name, path=None, target=None):
        parts = ("jupyter", "IPython", "ipykernel", "anywidget", "ipywidgets")
        if name.split(".")[0].startswith(parts):
            raise ModuleNotFoundError(name)
sys.meta_path.insert(0, NoJupyter())
from vgd_kernel import Flow
flow = Flow("edge")
rule = {"t": "set", "p": "payload", "pt": "msg", "to": "42", "tot": "num"}
middle = flow.add("inject", name="in") >> flow.add("change", rules=[rule])
middle >> flow.add("debug", name="out")
with flow.run() as run:
    run.send("in")
    assert run.wait()
    print(run.values("out"))
"""
    assert python(code) == "[42]"


def test_the_help_of_the_command_comes_from_the_index() -> None:
    code = """
import sys
from vgd_kernel.cli.start import start
sys.argv = ["vgd", "--help"]
start()
ours = (name.split(".") for name in sys.modules if name.startswith(("vgd_", "pydantic")))
print(*sorted(".".join(words[1:]) for words in ours if words[1:2] != ["features"]))
"""
    text, _, modules = python(code).rpartition("\n")
    assert modules == " cli cli.index cli.overview cli.start feature"
    assert text == python("from vgd_kernel.cli.main import main; main(['--help'])")


def test_listing_deployments_loads_neither_settings_nor_nodes() -> None:
    code = (
        "import sys, vgd_kernel.cli.start, vgd_kernel.services.client; "
        "from vgd_kernel.cli.main import make_parser; make_parser('ps'); "
        "print({'vgd_kernel.settings', 'vgd_kernel.model.node'} & set(sys.modules))"
    )
    assert python(code) == "set()"


def test_the_import_that_checks_an_upgrade_loads_the_settings() -> None:
    code = "import sys, vgd_kernel.cli.main; print('vgd_kernel.settings' in sys.modules)"
    assert python(code) == "True"


def test_the_node_api_has_all_its_names_whatever_was_imported_before() -> None:
    code = (
        "import vgd_kernel.model as m; m.errors.FlowError; import vgd_kernel.model.function_node; "
        "[getattr(m, name) for name in m.__all__]; print(callable(m.function_node))"
    )
    assert python(code) == "True"


def test_a_script_imports_only_the_node_types_that_it_uses(tmp_path) -> None:
    (tmp_path / "in.csv").write_text("day,units\n2024-01-31,3\n")
    code = f"""
import os, sys
from vgd_kernel import Flow, col
from vgd_kernel.model.registry import node_classes
os.chdir({str(tmp_path)!r})
flow = Flow("small")
rows = flow.read_table("in.csv").filter_rows("units > 2").dates_and_text("day", action="period")
rows.group_rows("day", units=col("units").sum()).write_table("out.csv")
with flow.run() as run:
    assert run.wait()
ours = [module for name, module in [*sys.modules.items()] if name.startswith("vgd_")]
types = {{cls.spec.type for module in ours for cls in node_classes(module)}}
print(len(ours), *sorted(types), sep=",")
"""
    count, *types = python(code).splitlines()[-1].split(",")
    used = {"dates and texts", "filter rows", "group rows", "read table", "write table"}
    assert set(types) - {"notebook variable", "python", "sandbox", "vgd-pinned"} == used
    assert int(count) <= 580
