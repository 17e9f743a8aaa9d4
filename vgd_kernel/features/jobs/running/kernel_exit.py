"""Makes ``exit()`` in a notebook work as in a script, and explains why a kernel ended."""

import re
import signal
from typing import Any

EXIT_GUARD = """
import os, sys, time, warnings
from IPython import get_ipython

shell, kernel_pid = get_ipython(), os.getpid()

def exit(self, code=None, *, keep_kernel=False):
    __tracebackhide__ = True
    if not keep_kernel:
        sys.exit(code)

def showtraceback(*args, show=shell.showtraceback, **kwargs):
    error = sys.exc_info()[1]
    if isinstance(error, SystemExit):
        if error.code in (None, 0):
            error.args = ()  # papermill would take "None" and "False" for failures
        else:
            kwargs["exception_only"] = False
    show(*args, **kwargs)

def _exit(status, end=os._exit):
    try:
        frame, line = sys._getframe() if os.getpid() == kernel_pid else None, 0
        while frame:
            line = frame.f_lineno if frame.f_globals is shell.user_global_ns else line
            frame = frame.f_back
        if line:
            print(f"[vgd: line {line} called os._exit({status})]", file=sys.stderr, flush=True)
            time.sleep(0.2)  # ZeroMQ sends in the background
    finally:
        end(status)

type(shell.exiter).__call__, shell.showtraceback, os._exit = exit, showtraceback, _exit
warnings.filterwarnings("ignore", "To exit: use")
"""
"""Runs in an IPython kernel before the first cell. IPython's own ``exit`` and ``quit`` ignore their
status and let the cell continue, and it shows no traceback, and so no line, for `SystemExit`."""

_EXIT_LINE = re.compile(r"\[vgd: line (\d+) called os\._exit\(")

_KILLED = (-9, 128 + 9)
"""The exit status after SIGKILL, directly and through a shell."""


class KernelEndedError(Exception):
    """The kernel's process ended during a cell.

    Attributes:
        line: The line of the cell that ended it, from 1; 0 if that is unknown.
        source: The text of that line.
    """

    def __init__(self, status: int | None, cell: Any) -> None:
        super().__init__(_reason(status))
        printed = "".join(each.get("text", "") for each in cell.get("outputs", ()))
        match = _EXIT_LINE.search(printed)
        self.line = int(match[1]) if match else 0
        lines = cell.get("source", "").lstrip("\n").split("\n")  # as IPython counts them
        self.source = "".join(lines[self.line - 1 : self.line])


def _reason(status: int | None) -> str:
    if status is None:
        return "the kernel died while running the cell. See the run's log."
    if status in _KILLED:
        return (
            "the kernel was killed while running the cell. This usually means that the machine "
            "ran out of memory. Process less data at a time."
        )
    if status < 0:
        name = next((each.name for each in signal.Signals if each == -status), -status)
        return (
            f"the kernel was ended by the signal {name} while running the cell. See the run's log."
        )
    return (
        f"the kernel exited with status {status} while running the cell. To end a notebook early, "
        "call sys.exit()."
    )


def has_exited_cleanly(cell: Any) -> bool:
    """Return whether a cell ended its notebook with the exit status 0."""
    errors = [each for each in cell.get("outputs", ()) if each["output_type"] == "error"]
    return [(each["ename"], each["evalue"]) for each in errors] == [("SystemExit", "")]
