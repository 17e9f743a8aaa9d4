"""Notebooks as nodes run them: which values they get, and when an earlier run will do."""

import asyncio
import json
import os
from pathlib import Path

import pytest

from vgd_kernel.features.jobs.model import Progress
from vgd_kernel.features.jobs.running import Outcome, cache
from vgd_kernel.features.jobs.running.notebooks import Notebooks
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.running.results import read_results
from vgd_kernel.model.parameters import ParameterError
from vgd_kernel.model.services import StepRun
from vgd_kernel.toolkit.security.guard import NO_GUARD
from vgd_kernel.toolkit.security.redaction import conceal


class FakeRunner:
    """Writes down what it is asked for; ends each run when the test lets it."""

    def __init__(self):
        self.asked = []
        self.ends = asyncio.Event()
        self.ends.set()

    async def run(self, target, parameters, *, run, folder, progress, **_):
        self.asked.append(dict(parameters))
        progress(Progress(done=0, of=2, text="cell 1: n"))
        await self.ends.wait()
        folder.mkdir(parents=True, exist_ok=True)
        output = folder / target.name
        output.touch()
        return Outcome(output, {"sum": len(self.asked)}, [])


@pytest.fixture
def report(tmp_path):
    path = tmp_path / "report.ipynb"
    write(path, "n = 1")
    return path


def write(path, source, outputs=()):
    cell = {"cell_type": "code", "metadata": {"tags": ["parameters"]}, "source": source}
    path.write_text(json.dumps({"cells": [{**cell, "outputs": list(outputs)}], "metadata": {}}))


@pytest.fixture
def runner():
    return FakeRunner()


@pytest.fixture
def notebooks(runner):
    return Notebooks(runner, 1, {})


@pytest.mark.asyncio
async def test_of_offered_values_it_gets_its_parameters_and_given_ones_win(
    notebooks, runner, report
):
    await notebooks.run(report, {}, offered={"n": 2, "other": 3})
    await notebooks.run(report, {"n": 4}, offered={"n": 2})
    await notebooks.run(report, {"other": 3})  # one that is not declared, but meant for it
    assert runner.asked == [{"n": 2}, {"n": 4}, {"other": 3}]


@pytest.mark.asyncio
async def test_a_default_in_place_of_the_flow_s_variable_is_reported(notebooks, report):
    warnings = []
    step = StepRun(warn=warnings.append, is_variable=lambda name: name == "n")
    await notebooks.run(report, {"n": 2}, step=step)
    assert warnings == []
    await notebooks.run(report, {}, step=step)
    assert "set the parameter to ${n}" in warnings[0]


@pytest.mark.asyncio
async def test_a_run_stands_for_the_next_one_until_something_changes(notebooks, runner, report):
    data = report.with_name("data.csv")
    data.write_text("1")

    async def run(**values):
        done = await notebooks.run(report, values, inputs=["*.csv"], since=0.0)
        return done.cached, done.results["sum"]

    assert [await run(n=1), await run(n=1)] == [(False, 1), (True, 1)]
    write(report, "n = 1", outputs=[{"output_type": "stream", "text": "printed"}])
    assert await run(n=1) == (True, 1), "what was printed does not count"
    assert await run(n=2) == (False, 2)
    data.write_text("2")
    assert await run(n=1) == (False, 3)
    write(report, "n = 0")
    assert await run(n=1) == (False, 4)
    for copy in report.parent.glob("runs/*/report.ipynb"):
        copy.unlink()
    assert await run(n=1) == (False, 5), "a run whose copy is gone is none"


@pytest.mark.asyncio
async def test_only_runs_since_a_moment_count(notebooks, report):
    first = await notebooks.run(report, {})
    found = [await notebooks.run(report, {}, since=since) for since in (None, 9e9, 0.0)]
    assert [first.cached, *(run.cached for run in found)] == [False, False, False, True]


@pytest.mark.asyncio
async def test_in_the_flow_of_a_job_runs_and_results_belong_to_that_of_the_job(
    runner, report, tmp_path
):
    job = tmp_path / "job"
    job.mkdir()
    notebooks = Notebooks(runner, 1, {"VGD_RUN_FOLDER": str(job)})
    for _ in range(2):
        await notebooks.run(report, {})
    assert read_results(job) == {"sum": 2}
    assert sorted(path.name for path in job.glob("*/")) == ["report", "report-2"]


@pytest.mark.asyncio
async def test_only_so_many_run_at_once_and_the_others_say_that_they_wait(
    notebooks, runner, report, tmp_path
):
    runner.ends.clear()
    told = []
    runs = [
        asyncio.ensure_future(notebooks.run(report, {"n": n}, progress=told.append)) for n in (1, 2)
    ]
    async with asyncio.timeout(30):
        while "queued" not in told:
            await asyncio.sleep(0)
    assert told == ["starting", "cell 1 of 2: n", "queued"]
    assert len(runner.asked) == 1
    runner.ends.set()
    await asyncio.gather(*runs)
    assert len(runner.asked) == 2


@pytest.mark.asyncio
async def test_a_copy_goes_where_it_is_wanted(notebooks, report, tmp_path):
    wanted = tmp_path / "new" / "copy.ipynb"
    done = await notebooks.run(report, {}, output=wanted)
    assert done.output == wanted
    assert wanted.is_file()


@pytest.mark.asyncio
async def test_an_input_file_that_is_not_there_is_named(notebooks, report):
    with pytest.raises(TargetError, match=r"input file 'data/\*\.csv'"):
        await notebooks.run(report, {}, inputs=["data/*.csv"])
    assert Path(report).exists()


def test_only_the_newest_runs_are_remembered(tmp_path, monkeypatch):
    monkeypatch.setattr(cache, "MAX_ENTRIES", 2)
    known = cache.NotebookCache(tmp_path)
    copy = tmp_path / "copy.ipynb"
    copy.touch()
    for number in range(3):
        known.keep(str(number), cache.CachedRun(copy, {}, 1.0, 1.0))
        os.utime(tmp_path / "runs" / "cache" / f"{number}.json", (number, number))
    assert [known.find(str(number), 0) is not None for number in range(3)] == [False, True, True]


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("source", "runs"),
    [("n = 1", 1), ("day = ''", 2), ("n = os.environ['VGD_DUE_TIME']", 2), ("import dates", 2)],
)
async def test_a_run_is_reused_for_another_due_time_only_if_it_does_not_read_it(
    runner, report, source, runs
):
    write(report, source)
    report.with_name("dates.py").write_text("import os\nday = os.getenv('VGD_DUE_TIME')")
    for day in (1, 2, 2):
        due = {"VGD_DUE_TIME": f"2026-01-0{day}T06:00:00+01:00", "VGD_DUE_PARAMETER": "day"}
        await Notebooks(runner, 1, due).run(report, {}, since=0)
    assert len(runner.asked) == runs


@pytest.mark.asyncio
async def test_a_forgotten_tag_is_reported_if_a_value_comes_in(notebooks, report):
    report.write_text(report.read_text().replace('"parameters"', ""))
    warnings, statuses = [], []
    for offered in ({"other": 7}, {"n": 7}):
        done = await notebooks.run(report, {}, offered=offered, step=StepRun(warn=warnings.append))
        statuses.append(done.warning)
    assert statuses == ["", "inputs ignored: no parameters tag"]
    (warning,) = warnings
    assert "sets n itself and ignores the incoming value" in warning
    with pytest.raises(ParameterError, match="would ignore the value for 'n'"):
        await notebooks.run(report, {"n": 7})


def test_a_folder_that_a_result_names_must_keep_its_listing(report):
    (parts := report.with_name("parts")).mkdir()
    run = cache.CachedRun(report, {"folder": "parts", "here": "."}, 0.0, 1.0)
    run = cache.with_files(run, report, (), NO_GUARD)
    report.with_name("other.csv").touch()
    assert run.changed_file() == ""
    (parts / "total.csv").touch()
    assert run.changed_file() == "parts"


def test_a_script_that_the_code_names_must_be_unchanged(report):
    write(report, "!python prep.py")
    (script := report.with_name("prep.py")).touch()
    run = cache.with_files(cache.CachedRun(report, {}, 0.0, 1.0), report, (), NO_GUARD)
    script.write_text("fixed = True")
    assert run.changed_file() == "prep.py"


def test_an_entry_that_a_parallel_step_removes_does_not_fail_a_step(report, monkeypatch):
    monkeypatch.setattr(Path, "glob", lambda folder, pattern: [folder / "removed.json"])
    known = cache.NotebookCache(report.parent)
    known.keep("key", cache.CachedRun(report, {"total": 3}, 1.0, 1.0))
    assert known.find("key", 0).results == {"total": 3}


@pytest.mark.asyncio
async def test_a_result_with_a_secret_is_computed_again_instead_of_reused(report):
    class Signing(FakeRunner):
        async def run(self, *args, **options):
            output = (await super().run(*args, **options)).output
            conceal("Zq7-cached")
            return Outcome(output, {"url": "k=[secret]"}, [], {"url": "k=Zq7-cached"})

    notebooks, warnings = Notebooks(Signing(), 1, {}), []
    for _ in range(2):
        done = await notebooks.run(report, {}, since=0, step=StepRun(warn=warnings.append))
        assert (done.results, done.cached) == ({"url": "k=Zq7-cached"}, False)
    assert warnings == ["report.ipynb runs again: its result 'url' contains a secret."]
    assert not any("Zq7" in file.read_text() for file in report.parent.glob("runs/cache/*"))
