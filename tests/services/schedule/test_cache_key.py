"""What decides whether an earlier run of a notebook is reused."""

import json
from types import SimpleNamespace

import pytest

from vgd_kernel.services.schedule.running.cache import key_of
from vgd_kernel.services.schedule.running.old_workers import refuse_unsupported
from vgd_kernel.services.schedule.running.parameters import TargetError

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


def test_an_old_worker_is_refused_a_dated_file_of_another_day(tmp_path):
    target = write_notebook(tmp_path / "n.ipynb", DATED)
    order = SimpleNamespace(target=target, environment={"VGD_DUE_TIME": "2020-03-28T06:00+01:00"})
    with pytest.raises(TargetError, match="today's date in file names"):
        refuse_unsupported(order)
