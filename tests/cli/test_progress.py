"""Progress bars on a terminal; those of a notebook are tested with the kernel."""

from __future__ import annotations

import contextlib
import os
import subprocess
import sys
import termios
from typing import Any

import nbformat
import pytest
from nbclient import NotebookClient

from vgd_kernel.cli import progress
from vgd_kernel.features.jobs.cli import progress as watching

SCRIPT = """
from vgd_kernel.cli.progress import Progress
with Progress("training", unit="cells", after_s={after_s}) as show:
    show(3, of=12, text="fit")
    show(12, of=12, text="done")
"""


def shown_on_a_terminal(after_s: float) -> str:
    """What the script writes to a terminal."""
    ours, theirs = os.openpty()
    termios.tcsetwinsize(theirs, (24, 100))
    code = SCRIPT.format(after_s=after_s)
    subprocess.run([sys.executable, "-c", code], stderr=theirs, check=True)
    os.set_blocking(ours, False)
    parts = []
    with contextlib.suppress(BlockingIOError):  # all is read
        while True:
            parts.append(os.read(ours, 4096))
    os.close(theirs)
    os.close(ours)
    return b"".join(parts).decode()


@pytest.mark.starts("python")
def test_a_terminal_shows_how_much_of_how_much_is_done() -> None:
    text = shown_on_a_terminal(0)
    assert "training:  25%" in text
    assert "3/12" in text
    assert "fit" in text


@pytest.mark.exhaustive
@pytest.mark.starts("python")
def test_a_script_that_imports_ipykernel_prints_no_widget() -> None:
    code = "import ipykernel.zmqshell" + SCRIPT.format(after_s=0)
    assert subprocess.check_output([sys.executable, "-c", code]) == b""


@pytest.mark.starts("python")
def test_what_ends_soon_shows_nothing() -> None:
    assert shown_on_a_terminal(60) == ""


@pytest.mark.starts("python")
def test_a_file_gets_no_bar() -> None:
    code = SCRIPT.format(after_s=0)
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stderr == ""


def test_a_run_of_a_job_is_waited_for_and_its_progress_shown(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    shown: list[tuple[int, int | None, str]] = []
    monkeypatch.setattr(
        progress.Progress, "__call__",
        lambda self, done, *, of=None, text="": shown.append((done, of, text)),
    )  # fmt: skip

    class Server:
        answers = iter(
            (
                {"state": "queued", "progress": None},
                {"state": "running", "progress": {"done": 3, "of": 12, "text": "cell 4: fit"}},
                {"state": "succeeded", "progress": None},
            )
        )

        def wait_run(self, job: str, run: str, *, timeout_s: float) -> Any:
            return next(self.answers)

    done = watching.watch_run(Server(), "j", "r", timeout_s=9)  # type: ignore[arg-type]
    assert done["state"] == "succeeded"
    assert shown == [(0, None, "queued"), (3, 12, "cell 4: fit")]


@pytest.mark.integration
def test_a_finished_bar_leaves_no_widget_in_a_notebook(tmp_path) -> None:
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(SCRIPT.format(after_s=0))])
    NotebookClient(notebook, resources={"metadata": {"path": tmp_path}}).execute()
    assert [output.data for output in notebook.cells[0].outputs] == [{}]
