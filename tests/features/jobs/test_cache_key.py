"""What decides whether an earlier run of a notebook is reused."""

import json

import pytest

from vgd_kernel.features.jobs.running.cache import key_of

DATED = 'flow.add("write table", path="out-{date}.csv")'


def write_notebook(file, source, outputs=()):
    cell = {"cell_type": "code", "metadata": {}, "source": source, "outputs": outputs}
    metadata = {"kernelspec": {"name": "python3"}}
    file.write_text(json.dumps({"cells": [cell], "metadata": metadata, "nbformat": 4}))
    return file


@pytest.mark.parametrize(
    ("source", "keys"), [(DATED, 2), ('Flow.load("f.flow.json")', 2), ('print(f"{date}")', 1)]
)
def test_a_notebook_that_dates_its_files_runs_for_each_due_time(tmp_path, source, keys):
    (tmp_path / "f.flow.json").write_text('[{"id": "r", "type": "report", "path": "{date}"}]')
    notebook = write_notebook(tmp_path / "n.ipynb", source)
    assert len({key_of(notebook, {}, (), day) for day in ("2026-03-28", "2026-03-29")}) == keys


@pytest.mark.parametrize(
    ("source", "changed", "counts"),
    [
        ("import helpers", "helpers.py", True),
        ("import helpers", "rates.py", True),  # which helpers imports
        ("import n", "n.py", True),
        ("from package.sub import (\n    x)", "package/sub/x.py", True),
        ("sys.path.append('lib')\nimport x", "lib/x.py", True),
        ("importlib.import_module('rates')", "rates.py", True),
        (r"flow.add('python', code='x = 1\nimport rates')", "rates.py", True),
        ("import helpers", "other.py", False),
        ("import package", "package/runs/1/copy.py", False),
    ],
)
def test_local_modules_count_if_the_notebook_imports_them(tmp_path, source, changed, counts):
    notebook, file = write_notebook(tmp_path / "n.ipynb", source), tmp_path / changed
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text("K = 1")
    (tmp_path / "helpers.py").write_text("from rates import K")
    before = key_of(notebook, {}, ())
    file.write_text("K = 2")
    assert (key_of(notebook, {}, ()) != before) == counts


def test_of_a_notebook_that_it_runs_only_the_code_counts(tmp_path):
    notebook = write_notebook(tmp_path / "n.ipynb", "%run setup.ipynb")
    keys = []
    for source, outputs in (("K = 1", []), ("K = 1", [{"text": "1"}]), ("K = 2", [])):
        write_notebook(tmp_path / "setup.ipynb", source, outputs)
        keys.append(key_of(notebook, {}, ()))
    assert keys[0] == keys[1] != keys[2]
