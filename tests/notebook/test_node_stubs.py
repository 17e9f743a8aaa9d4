"""What type checkers, Tab and Shift+Tab know of the node methods."""

from __future__ import annotations

import ast
import json
import re
import runpy
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
import stubs
from IPython.core.completer import provisionalcompleter
from IPython.core.interactiveshell import InteractiveShell

from vgd_kernel import Flow, col, msg
from vgd_kernel.model import installed
from vgd_kernel.notebook import completion
from vgd_kernel.toolkit.builder.signatures import signature_of

pytestmark = pytest.mark.exhaustive

ROOT = Path(__file__).parents[2]


def test_the_generated_files_are_current():
    def without_docstrings(text: str) -> list[str]:
        tree = ast.parse(text)
        for node in ast.walk(tree):
            if isinstance(node, ast.FunctionDef):
                node.body = [ast.Pass()]
        return ast.unparse(tree).splitlines()

    for path, text in stubs.generated().items():
        has_examples = path.name == "column_stubs.pyi"
        compared = str.splitlines if has_examples else without_docstrings
        assert compared(path.read_text("utf-8")) == compared(text), (
            f"{path.name} is out of date. Run `make fix`."
        )


PROGRAM = """from datetime import timedelta
from pathlib import Path

import vgd_kernel as vgd
from vgd_kernel import col, expr, msg, rule

flow = vgd.Flow("sales")
node = table = chart = orders = inside = outside = (
    flow.read_table(Path("sales.csv"))
    .filter_rows(col("units") > 40)
    .add_column(revenue=col("units") * col("price"))
    .group_rows("region", revenue=col("revenue").sum())
    .plot(kind="bar", x="region", y="revenue")
)
hot, normal = flow.mqtt_in("plant/+/temp", broker="localhost").switch(
    msg.payload > 80, otherwise=True
)
hot.change(expr.flow("last").set(msg.payload.value), topic="alarm").debug()
"""
MISTAKES = """flow.read_table(pth="a.csv")  # wrong
node.plot(kind="pie chart")  # wrong
node.delay("soon")  # wrong
node.filter_rows(msg.payload > 1)  # wrong
node.http_in("/a")  # wrong
flow.read_tabel()  # wrong
"""


def examples() -> str:
    return "".join(f"{signature_of(cls).example}\n" for cls in installed().shown.values())


def test_the_examples_in_the_help_run(tmp_path):
    program = tmp_path / "program.py"  # a function in an example needs its source
    program.write_text(PROGRAM + examples())
    runpy.run_path(str(program))


@pytest.mark.integration
@pytest.mark.parametrize("checker", ["basedpyright", pytest.param("mypy", marks=pytest.mark.long)])
def test_a_type_checker_accepts_the_examples_and_reports_each_mistake(checker, tmp_path: Path):
    program = PROGRAM + examples() + MISTAKES
    (tmp_path / "program.py").write_text(program)
    settings = {"typeCheckingMode": "standard", "extraPaths": [str(ROOT)]}
    (tmp_path / "pyrightconfig.json").write_text(json.dumps(settings))
    options = ["--pythonpath", sys.executable]
    if checker == "mypy":
        options = ["--config-file", str(ROOT / "pyproject.toml"), "--follow-imports=silent"]
    done = subprocess.run(
        [sys.executable, "-m", checker, *options, str(tmp_path / "program.py")],
        cwd=ROOT if checker == "mypy" else tmp_path, capture_output=True, text=True, check=False,
    )  # fmt: skip
    reported = {int(line) for line in re.findall(r"program\.py:(\d+).*error", done.stdout)}
    wrong = {n for n, line in enumerate(program.splitlines(), 1) if line.endswith("# wrong")}
    assert reported == wrong, done.stdout + done.stderr


@pytest.fixture(scope="module")
def shell():
    shell = InteractiveShell()
    shell.kernel = SimpleNamespace(do_inspect=lambda *_: {"found": False})
    flow = Flow()

    @flow.node
    def scale(payload: float, factor: float = 2.0) -> float:
        """Multiplies the payload."""
        return payload * factor

    shell.user_ns.update(
        flow=flow, Flow=Flow, col=col, msg=msg, table=flow.read_table("a.csv"), path_of_mine=1
    )
    completion.register(shell)
    return shell


@pytest.mark.parametrize(
    ("source", "completed"),
    [
        ("flow.read_t", "read_table"),
        ("table.sca", "scale"),
        ('flow.read_table("a).csv").sca', "scale"),
        ('(\n    flow.read_table("a.csv")  # all\n    .filter_rows("a > 1")\n    .rep', "report"),
        ('table.report("Sales", pa', "path="),
        ("table.report(path_", "path_of_mine"),
        ('table.sort_rows("a").plot(kind="b', "bar"),
        ('new = Flow("hook")\nnew.http_in("/a", method="po', "post"),
        ('new = Flow("hook")\na, b = new.http_in("/a").switch()\nb.http_resp', "http_response"),
        ("flow.junction().scale(fa", "factor="),
    ],
)
def test_tab_completes_a_chain_that_has_not_run(shell, source, completed):
    with provisionalcompleter():
        offers = list(shell.Completer.completions(source, len(source)))
    results = [source[: each.start] + each.text for each in offers]
    assert results.count(re.sub(r"\w*$", completed, source, count=1)) == 1, results


def test_jedi_knows_the_signature_of_built_in_and_added_types(shell):
    import jedi

    for source, parameter in (("flow.read_table(", "sheet"), ("flow.scale(", "factor")):
        (signature,) = jedi.Interpreter(source, [shell.user_ns]).get_signatures()
        assert parameter in [each.name for each in signature.params]


@pytest.mark.parametrize(
    ("source", "shows"),
    [
        ("flow.read_table(|", "sheet: str"),
        ('table.filter_rows("a > 1").group_r|ows()', 'group_rows("region"'),
        ("(\n  table\n  .scale(factor=|", "Multiplies the payload."),
        ('table.filter_rows(col("a").is_between(1, |', "is_between(low"),
        ('col("a").round|', "In polars, whole is"),
        ('table.add_column(b=col("a").str.extract(|', '>>> table.add_column(number=col("code")'),
        ('col("a").dt.trunc|ate("1d")', ">>> table = Flow()"),
        ('col("a").ne(|', "ne(other"),
        ("table.change(a=(msg.a + 1).to_str|ing())", "Convert the value"),
        ("table.delay(|", '"delayv": '),
        ("msg.payload|", "Combine conditions with"),
        ("flow.run(|", None),
        ("table.plot(len|(", None),
    ],
)
def test_shift_tab_shows_the_signature_and_the_help(shell, source, shows):
    reply = shell.kernel.do_inspect(source.replace("|", ""), source.index("|"), 0, set())
    assert shows in reply["data"]["text/plain"] if shows else not reply["found"]


@pytest.mark.parametrize(
    ("cell", "shows"),
    [
        ('col("a").round?', "In polars, whole is"),
        ('?col("a").str.contains', 'str.contains("tea$")'),
        ('limit = 3\n(col("a") + 1).dt.year??\n', ".dt.year()).output()"),
        ("col.when?", '.then("high")'),
        ("round?", "Round a number to a given precision"),
    ],
)
def test_a_question_mark_shows_the_help_of_the_method(shell, cell, shows, monkeypatch):
    pages = []
    monkeypatch.setattr("IPython.core.page.page", pages.append)
    monkeypatch.setitem(shell.user_ns, "get_ipython", shell.get_ipython)
    exec(shell.transform_cell(cell), shell.user_ns)
    assert shows in pages[0]["text/plain"]
