"""Runs in a job's child process: reads the task, and reports progress and results to the parent."""

import contextlib
import io
import json
import os
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, NoReturn

from vgd_kernel.features.jobs.running import written
from vgd_kernel.features.jobs.running.parameters import failure_of
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.interrupts import STOP_GRACE_S
from vgd_kernel.services.redacted_output import print_no_secrets
from vgd_kernel.system.process import BROKEN_PIPE, descendants, kill_all, kill_descendants, runs
from vgd_kernel.system.selector import wait_for_end_of_input
from vgd_kernel.toolkit.security.confinement import SandboxError
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.values.serialize import to_unredacted


class ParentChannel:
    """Writes lines of JSON to the parent process.

    Attributes:
        on_stop: Interrupts the user's code when the run is stopped. It is called in another thread
            and returns whether there is code that needs time to clean up.
        is_stopping: The run is being stopped.
    """

    def __init__(self) -> None:
        """Reserve standard output for the JSON lines, and redirect printed text to the log."""
        sys.stdout.flush()
        self._lines = os.fdopen(os.dup(1), "w", encoding="utf-8", newline="\n")
        os.dup2(2, 1)
        if isinstance(sys.stdout, io.TextIOWrapper):
            sys.stdout.reconfigure(line_buffering=True)
        self.on_stop: Callable[[], bool] = lambda: False
        self.is_stopping = False
        self._children: list[Any] = []

    def wait_for_stop(self) -> None:
        """Wait until the standard input closes; then interrupt the run, and exit in time."""
        wait_for_end_of_input()
        deadline = time.monotonic() + STOP_GRACE_S
        try:
            # an interrupt may orphan some of them
            self._children = descendants(os.getpid())
            self.is_stopping = True
            _write_log_line(f"stopping the run; it has {STOP_GRACE_S:g} s to clean up")
            if self.on_stop():
                time.sleep(max(0.0, deadline - time.monotonic()))
                _write_log_line("the run did not stop in time and is being killed")
        finally:
            self.exit()

    def exit(self) -> NoReturn:
        """End this process now, with all that it started."""
        try:
            kill_descendants(os.getpid())
            for child in filter(runs, self._children):
                kill_descendants(child.pid)
            kill_all(self._children)
        finally:
            os._exit(1)

    def progress(self, done: int, of: int, text: str) -> None:
        """Report progress; see `vgd_kernel.features.jobs.model.Progress`."""
        self._write({"done": done, "of": of, "text": redact(text)})

    def imports(self, imports: dict[str, Any] | None) -> None:
        """Report what a notebook has imported; see `series.Series.learn`."""
        self._write({"imports": imports})

    def end(self, answer: dict[str, Any]) -> None:
        """Report the outcome: ``{"results": …}`` or ``{"error": TEXT, "failure": …}``."""
        self._write(answer)

    def _write(self, line: dict[str, Any]) -> None:
        with contextlib.suppress(BROKEN_PIPE):  # the parent is gone, and the run is stopping
            self._lines.write(json.dumps(line, default=repr) + "\n")
            self._lines.flush()


def serve(carry_out: Callable[[dict[str, Any], ParentChannel], dict[str, Any]]) -> None:
    """Read this process's task, call ``carry_out``, and report the results that it returns.

    A `VgdError` becomes the run's error. Any other exception is logged and ends the process.
    """
    print_no_secrets()
    reports = ParentChannel()
    line = sys.stdin.readline()
    if not line:
        return  # the process was started for a run that did not come
    task = json.loads(line)
    os.environ.update(task.pop("environment"))
    os.environ.update(written.begin(Path(task["folder"])))
    os.chdir(Path(task["target"]).parent)  # relative paths work as they did for the author
    threading.Thread(target=reports.wait_for_stop, daemon=True).start()
    try:
        answer: dict[str, Any] = {"results": carry_out(task, reports)}
        answer["secrets"] = to_unredacted(answer["results"])[1]
    except VgdError as error:
        answer = {"error": redact(str(error)), "failure": failure_of(error)}
        if isinstance(error, SandboxError):
            answer["violation"] = error.kind
    finally:
        if reports.is_stopping:
            reports.exit()
    reports.end(answer)


def _write_log_line(text: str) -> None:
    """Write a line to the log. If its reader is gone, keep prints in cleanup code working."""
    try:
        os.write(2, f"--- {text}\n".encode())
    except BROKEN_PIPE:
        nowhere = os.open(os.devnull, os.O_WRONLY)
        os.dup2(nowhere, 1)
        os.dup2(nowhere, 2)
