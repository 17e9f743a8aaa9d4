"""Only what a run left in its own folder is removed."""

import pytest

from vgd_kernel.features.jobs.launcher import remove_copies
from vgd_kernel.features.jobs.model import JobRun


def run(**fields):
    return JobRun(id="r", job="j", scheduled=0.0, **fields)


def test_the_folder_of_a_run_goes(tmp_path):
    folder = tmp_path / "a" / "runs" / "x-1"
    folder.mkdir(parents=True)
    (folder / "x.ipynb").touch()
    remove_copies(tmp_path, [run(folder="a/runs/x-1")])
    assert list((tmp_path / "a" / "runs").iterdir()) == []


@pytest.mark.parametrize("named", ["", "a", "a/runs", "../outside/runs/x", "a/runs/link", "runs"])
def test_what_lies_elsewhere_stays(tmp_path, named):
    root = tmp_path / "root"
    outside = tmp_path / "outside" / "runs" / "x"
    for folder in (root / "a" / "runs", root / "runs", outside):
        folder.mkdir(parents=True)
    (root / "a" / "runs" / "link").symlink_to(outside)
    before = sorted(tmp_path.rglob("*"))
    remove_copies(root, [run(folder=named), run(output=named)])
    assert sorted(tmp_path.rglob("*")) == before
