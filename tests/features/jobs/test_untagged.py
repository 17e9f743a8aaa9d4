"""A parameter that is passed to a notebook is used or refused."""

import json

import pytest

import vgd_kernel as vgd
from vgd_kernel.features.jobs.model import FieldError
from vgd_kernel.features.jobs.running.notebook_parameters import UntaggedError, notebook_parameters
from vgd_kernel.features.jobs.running.runner import Runner
from vgd_kernel.features.jobs.running.targets import typed_values

SOUTH = {"region": "South"}


def write(file, *sources, tagged=None):
    cells = [
        {"cell_type": "code", "metadata": {"tags": ["parameters"] * (n == tagged)}, "source": code}
        for n, code in enumerate(sources)
    ]
    file.write_text(json.dumps({"cells": cells, "metadata": {"kernelspec": {"name": "python3"}}}))
    return file


@pytest.mark.parametrize(
    ("sources", "tagged", "cell"),
    [
        (["import os", "%time 1\nregion = 'North'", "print(region)"], None, 1),
        (["rows['region']", "region: str = None"], None, 1),
        (["region = lookup()"], None, 0),
        (["region = 'North'\nprint(region)"], None, None),
        (["region, n = 'North', 1"], None, None),
        (["n = 1", "region = 'North'"], 0, None),
    ],
)
def test_a_value_that_a_cell_overwrites_is_refused(tmp_path, sources, tagged, cell):
    notebook = write(tmp_path / "a.ipynb", *sources, tagged=tagged)
    with pytest.raises(UntaggedError, match="Move" if cell is None else "Tag that") as refusal:
        typed_values(notebook, SOUTH)
    assert refusal.value.cell == cell


@pytest.mark.parametrize(
    "source",
    [
        "print(region)",
        "region = region.upper()",
        "region = globals().get('region', 'North')",
        "if 'region' not in dir():\n    region = 'North'",
        "rows.query('region == @region')\nregion = 'North'",
        "!echo $region\nregion = 'North'",
        "def f():\n    region = 'North'",
        "region: str",
    ],
)
def test_a_value_that_is_read_needs_no_tag(tmp_path, source):
    assert typed_values(write(tmp_path / "a.ipynb", source), SOUTH) == SOUTH


@pytest.mark.asyncio
async def test_it_is_refused_when_it_is_scheduled_and_the_form_names_the_cell(schedule, root):
    write(root / "a.ipynb", "import os", "region = 'North'")
    flow = vgd.Flow("steps")
    flow.notebook("a.ipynb", parameters=SOUTH)
    flow.save(root / "steps.flow.json")
    into = {"kind": "cron", "cron": "@daily", "parameter": "region"}
    for fields in ({"parameters": SOUTH}, {"trigger": into}, {"target": "steps.flow.json"}):
        with pytest.raises(FieldError, match="would ignore the value for 'region'"):
            await schedule.create({"target": "a.ipynb", **fields})
        preview = await schedule.preview({"target": "a.ipynb", **fields})
        assert preview.cell_to_tag == (None if "target" in fields else 1)
    job = await schedule.create({"target": "a.ipynb"})
    with pytest.raises(FieldError, match="would ignore"):
        await schedule.run_now(job.id, SOUTH)


@pytest.mark.asyncio
async def test_a_run_is_refused_if_the_tag_was_removed_since(tmp_path):
    notebook = write(tmp_path / "a.ipynb", "region = 'North'")
    with pytest.raises(UntaggedError):
        await Runner((), {}).run(notebook, SOUTH, run="r", folder=tmp_path / "r", progress=print)


def test_a_notebook_that_was_saved_before_its_kernel_answered_has_its_parameters():
    cell = {"cell_type": "code", "source": "town = 'Oslo'", "metadata": {"tags": ["parameters"]}}
    notebook = {"cells": [cell], "metadata": {"language_info": {"name": ""}}}
    assert list(notebook_parameters(notebook)) == ["town"]
