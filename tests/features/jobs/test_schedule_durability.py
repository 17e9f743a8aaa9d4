"""A schedule that is killed with 9 at any point neither loses nor doubles a run."""

import json
import subprocess
import sys
from pathlib import Path

import pytest


@pytest.fixture(scope="module")
def runs(tmp_path_factory):
    """What came of a due time for each point at which the process died."""
    command = [sys.executable, Path(__file__).with_name("mortal.py"), tmp_path_factory.mktemp("m")]
    ended = subprocess.run(command, capture_output=True, text=True, check=False)
    assert ended.returncode == 0, ended.stderr
    return [json.loads(line) for line in ended.stdout.splitlines()]


@pytest.mark.integration
def test_each_due_time_has_one_run_that_succeeded_in_the_end(runs):
    assert [(run["due"], run["state"]) for run in runs] == [(n, "succeeded") for n in range(1, 8)]


@pytest.mark.integration
def test_what_had_not_begun_is_begun_once_and_what_went_on_is_tried_again(runs):
    assert [(run["attempt"], run["begun"]) for run in runs] == [
        (1, 1),  # died before the run was written down
        (1, 1),  # after
        (1, 1),  # before it said that it runs
        (2, 1),  # after
        (2, 2),  # while it went on
        (2, 2),  # before its end was written down
        (1, 1),  # after
    ]
