"""What the processes of a run write is noted."""

import os
import subprocess
import sys

import pytest

from vgd_kernel.features.jobs.running.written import KERNEL_START, WRITTEN, written_in

pytestmark = pytest.mark.starts("python")

WORK = """
import os, pathlib
open("new.csv", "w").close()
pathlib.Path("old.csv").read_text()
pathlib.Path("draft").write_text("x")
os.replace("draft", "report.csv")
print(sorted(name for name in globals() if not name.startswith("__")))
"""


def test_a_process_notes_what_it_writes_and_nothing_that_it_reads(tmp_path):
    (tmp_path / "old.csv").touch()
    code = f"exec(open({str(KERNEL_START)!r}).read(), {{'__file__': {str(KERNEL_START)!r}}})"
    done = subprocess.run(
        [sys.executable, "-c", code + WORK],
        cwd=tmp_path, env={**os.environ, "VGD_WRITTEN": str(tmp_path / WRITTEN)},
        capture_output=True, text=True, check=True,
    )  # fmt: skip
    assert done.stdout == "['os', 'pathlib']\n"
    names = {"new.csv", "draft", "report.csv"}
    assert written_in(tmp_path) == ({str(tmp_path / name) for name in names}, False)
    assert written_in(tmp_path / "none") == (set(), False)


def test_that_another_program_was_at_work_is_noted(tmp_path):
    (tmp_path / WRITTEN).touch()
    code = "from vgd_kernel.features.jobs.running import written\nfrom pathlib import Path\n"
    code += "import os\nwritten.begin(Path.cwd())\nos.system('echo 1 > new.csv')"
    subprocess.run([sys.executable, "-c", code], cwd=tmp_path, check=True)
    assert written_in(tmp_path) == (set(), True)
