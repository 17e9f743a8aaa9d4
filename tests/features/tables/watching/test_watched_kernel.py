"""Watching the cells of IPython."""

import re
from types import ModuleType

import nbformat
import pytest
from jupyter_client.manager import run_kernel

from vgd_kernel.features.tables.watching.recording import programs
from vgd_kernel.features.tables.watching.recording.kernel import watch_kernel

START = "import pandas as pd\ndf = pd.DataFrame({'x': [1, 2, 3]})"
WATCH = (
    "from vgd_kernel.features.tables.watching.recording.kernel import watch_kernel\n"
    "recording = watch_kernel(get_ipython())"
)


@pytest.fixture
def shell():
    module = ModuleType("__main__")
    with programs._as_main(module, [""], "."), programs._shell(module) as shell:
        yield shell


@pytest.fixture
def run(shell):
    def run(cell, code):
        result = shell.run_cell(code, store_history=True, cell_id=cell)
        result.raise_error()
        return result.result

    return run


@pytest.fixture
def recording(shell, run):
    recording = watch_kernel(shell)
    run("a", START)
    yield recording
    assert recording.fault is None


def test_a_rerun_replaces_its_steps_and_makes_those_after_it_stale(recording, run):
    run("b", "large = df[df.x > 1]")
    run("c", "top = large.head(1)")
    run("d", "other = df.tail(1)")
    run("b", "extra = df.head()\nlarge = df[df.x > 2]")
    _, extra, large, top, other = recording.steps
    assert (large.row_count, len(large.previous.table), extra.previous) == (1, 2, None)
    assert (large.is_stale, top.is_stale, other.is_stale) == (False, True, False)
    assert (top.inputs[0].row_count, recording.wires(top)) == (2, [large])
    run("c", "top = large.head(1)")
    assert not any(step.is_stale for step in recording.steps)


def test_a_cell_that_reads_its_own_result_is_not_wired_to_itself(recording, run):
    run("b", "df = df.iloc[1:]")
    run("c", "df['y'] = 1")
    run("b", "df = df.iloc[1:]")
    _, shortened, assigned = recording.steps
    assert recording.wires(shortened) == [assigned]
    assert recording.wires(assigned) == recording.steps[:1]


@pytest.mark.parametrize(
    ("code", "line", "column"),
    [
        ("%%time\n\ntop = df.head(1)\ntop", 3, 6),
        ("\n\ntop = df.head(1)", 3, 6),
        ("x = 1\n%time top = df.head(1)", 2, 12),
        ("%%capture\ntop = df.head(1)", 2, 6),
        ("import asyncio\ntop = await asyncio.sleep(0, df.head(1))", 2, 29),
    ],
)
def test_a_step_has_its_place_in_the_cell_as_it_was_typed(recording, run, code, line, column):
    run("b", code)
    (step,) = recording.cells["b"]
    assert (step.code, step.variable) == ("df.head(1)", "top")
    assert (step.place.line, step.place.column) == (line, column)


@pytest.mark.parametrize("magic", ["", "%%time\n"])
def test_a_function_of_another_cell_is_watched(recording, run, magic):
    run("b", f"{magic}import pandas as pd\ndef twice(t):\n    return pd.concat([t, t])")
    run("c", "both = twice(df)")
    (step,) = recording.cells["c"]
    assert (step.code, step.place.cell) == ("pd.concat([t, t])", "b")
    assert (step.place.line, step.place.function) == (4 if magic else 3, "twice")


def test_a_function_from_before_watching_began_is_watched(shell, run):
    run("a", f"{START}\ndef top(t):\n    return t.head(1)")
    recording = watch_kernel(shell)
    run("b", "top(df)")
    assert (recording.steps[-1].code, recording.steps[-1].place.cell) == ("t.head(1)", "")


def test_timeit_is_not_watched(recording, run):
    run("b", "%%timeit -n 2 -r 1\ndf.head()")
    assert recording.cells["b"] == []


def test_the_last_assignment_is_displayed_if_ipython_is_set_to(recording, run, shell):
    shell.ast_node_interactivity = "last_expr_or_assign"
    assert run("b", "count = len(df)") == 3


def test_watching_starts_once_and_stops(shell, run):
    run(None, START)
    recording = watch_kernel(shell)
    changes = []
    recording.on_change.append(lambda: changes.append(len(recording.steps)))
    assert watch_kernel(shell) is recording
    run(None, "df.head()")
    assert [(s.id, s.operation.kind) for s in recording.steps] == [
        ("In[2]:1", "unseen"),
        ("In[2]:2", "method"),
    ]
    shell.user_ns["recording"] = recording
    assert len(run(None, "recording.stop()\ndf.head()")) == 3
    assert (changes, shell.ast_transformers) == ([2, 2], [])


def test_a_notebook_runs_in_its_folder_until_a_cell_fails(tmp_path):
    codes = [START, "df.to_csv('out.csv')", "df.head(1).nothing", "df.tail()"]
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(each) for each in codes])
    nbformat.write(notebook, tmp_path / "report.ipynb")
    recording = programs.run_notebook(tmp_path / "report.ipynb")
    assert [step.place.cell for step in recording.steps] == [c.id for c in notebook.cells[:3]]
    assert list(recording.cell_names.values()) == ["cell 1", "cell 2", "cell 3"]
    assert isinstance(recording.error, AttributeError)
    assert (tmp_path / "out.csv").exists()


CELLS = [
    START,
    "df.head(2)",
    "df.head(1);",
    "_.shape, sorted(Out)",
    "%%time\ndf['y'] = df.x * 2\ndf.tail(1)",
    "import asyncio\nawait asyncio.sleep(0, df.head(1))",
    "df['x'][0] = 5\ndf[df.x > 1]['y'] = 0",
    "(df\n  .head()\n  .groupby('nothing')\n  .sum())",
    "df['z'] = df.head()['nothing'] + 1",
    "%%time\ndf.head().nothing",
    "for name in ['x', 'nothing']:\n    df[name]",
    "if True:\n    df.head()",
    "def fail(t):\n    t['x'][0] = 5\n    return [t.head()[name] for name in ['x', 'nothing']]",
    "fail(df)",
    "[name for name in dir() if name not in ('recording', 'watch_kernel')]",
]


def outputs_of(first_cell):
    outputs = []

    def keep(message):
        if message["msg_type"] in ("stream", "execute_result", "error"):
            content = message["content"]
            outputs.append(str(content.get("text") or content.get("data") or content["traceback"]))

    with run_kernel() as client:
        for code in [first_cell, *CELLS]:
            client.execute_interactive(code, output_hook=keep, stop_on_error=False, timeout=120)
        state = client.execute_interactive(
            "", user_expressions={"state": "recording.fault, len(recording.steps) > 8"}
        )
    text = re.sub(r"(CPU times|Wall time).*|ipykernel_\d+", "", "".join(outputs))
    return text, state["content"]["user_expressions"]["state"].get("data")


@pytest.mark.integration
def test_a_kernels_outputs_are_the_same():
    watched, state = outputs_of(WATCH)
    assert state == {"text/plain": "(None, True)"}
    assert watched == outputs_of("pass")[0]


OPTIONS = """import pandas as pd
names = sorted(pd._config.config._registered_options)
print({name: pd._config.config._get_root(name)[0][name.rpartition(".")[2]] for name in names})"""
TOOLBAR = "__import__('importlib').import_module('vgd_kernel.features.tables.notebook.watch')"


def options_after(code="", expression="None"):
    """Return all options of pandas in a new kernel, after a cell and a request outside of it."""
    texts = []
    with run_kernel() as client:
        reply = client.execute_interactive(code, user_expressions={"it": expression}, timeout=120)
        assert reply["content"]["user_expressions"]["it"]["status"] == "ok"
        client.execute_interactive(
            OPTIONS, output_hook=lambda each: texts.append(each["content"].get("text", ""))
        )
    return "".join(texts)


@pytest.mark.integration
def test_pandas_has_the_same_options_whoever_imports_it(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    nbformat.write(nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(START)]), "a.ipynb")
    plain = options_after()
    assert "'display.max_columns': 20" in plain
    assert options_after(expression=f"{TOOLBAR}.kernel_watch()") == plain
    assert options_after("import vgd_kernel as vgd\nseen = vgd.watch('a.ipynb')") == plain
    # as a flow's thread does
    assert options_after("import vgd_kernel", "__import__('pandas').__name__") == plain
