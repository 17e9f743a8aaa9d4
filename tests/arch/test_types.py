"""The type checks for the platforms that `make check` leaves out."""

import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = [pytest.mark.long, pytest.mark.timeout(1200)]


@pytest.mark.parametrize("platform", ["win32", "darwin"])
def test_the_types_are_right_on_another_platform(platform):
    options = (f"--platform={platform}", f"--cache-dir=.mypy_cache/{platform}")
    mypy = subprocess.run(
        [sys.executable, "-m", "mypy", *options],
        cwd=Path(__file__).parents[2], capture_output=True, text=True,
    )  # fmt: skip
    assert mypy.returncode == 0, mypy.stdout + mypy.stderr
