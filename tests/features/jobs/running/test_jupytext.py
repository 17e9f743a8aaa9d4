"""Jupytext scripts as notebook steps."""

import json
import sys

import pytest

from vgd_kernel import Flow
from vgd_kernel.features.jobs.approvals import used_files
from vgd_kernel.features.jobs.model import FieldError
from vgd_kernel.features.jobs.running.cache import key_of
from vgd_kernel.features.jobs.running.kernels import kernel_of
from vgd_kernel.features.jobs.running.notebook_parameters import read_notebook
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.running.results import notebook_results

pytestmark = pytest.mark.integration  # importing Jupytext asks pandoc for its version

SCRIPT = """# %% tags=["parameters"]
count = 1

# %%
import rates
import vgd_kernel as vgd
vgd.result("total", count * rates.RATE)
"""
HEADER = "# ---\n# jupyter:\n#   kernelspec: {name: other, display_name: Other}\n# ---\n\n"


@pytest.fixture
def script(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "rates.py").write_text("RATE = 3")
    (tmp_path / "load.py").write_text(SCRIPT)
    return tmp_path / "load.py"


def test_a_step_runs_it_with_parameters_and_leaves_a_notebook(script):
    flow = Flow()
    flow.notebook("load.py", parameters={"count": "4"})
    flow.run(wait=True).stop()
    (copy,) = script.parent.glob("runs/*/load.ipynb")
    assert notebook_results(read_notebook(copy)) == {"total": 12}
    assert script.read_text() == SCRIPT


def test_its_header_chooses_the_kernel_and_only_a_change_outdates_its_cached_run(script):
    key = key_of(script, {}, ())
    assert (kernel_of(script), key_of(script, {}, ())) == ("python3", key)
    script.write_text(HEADER + SCRIPT)
    assert kernel_of(script) == "other"
    assert key_of(script, {}, ()) != key


def test_an_approval_covers_the_modules_that_it_imports(script):
    text = json.dumps([{"id": "n", "type": "notebook", "notebook": "load.py"}])
    files = used_files(script.with_name("a.flow.json"), text, script.parent)
    assert files == {script, script.with_name("rates.py")}


def test_without_jupytext_the_error_says_what_to_install(script, monkeypatch):
    monkeypatch.setitem(sys.modules, "jupytext", None)
    with pytest.raises(TargetError, match="pip install jupytext"):
        read_notebook(script)


@pytest.mark.asyncio
async def test_only_a_step_runs_it(schedule):
    with pytest.raises(FieldError, match=r"Choose a notebook .* or a flow"):
        await schedule.create({"target": "load.py"})
