"""Notes which files a run writes: a job that waits for files must not start itself by them.

The processes of the run hear of it by Python's audit events. What other programs write, which a
run starts (a shell, the kernel of another language), is not known; that there were some is noted.
Only Python's own modules are loaded: the kernel of a notebook runs this before its first cell.
"""

from __future__ import annotations

import os
import sys
from pathlib import Path
from typing import Any

WRITTEN = "written.txt"
"""File in the folder of a run: a path per line. Runs whose files matter have it from the start."""

VARIABLE = "VGD_WRITTEN"
"""Environment variable that tells all processes of a run where that file is."""

PROGRAM, NOTING = "*", "-"
"""Lines that stand for a program that was started, and for one that notes what it writes."""

_STARTS = frozenset({"subprocess.Popen", "os.system", "os.fork", "os.forkpty"})

KERNEL_START = Path(__file__).with_name("kernel_start.py")


def begin(folder: Path) -> dict[str, str]:
    """Note what this process writes, where that matters.

    Args:
        folder: Of the run.

    Returns:
        Variables that have the kernels do the same which this process starts.
    """
    if not (folder / WRITTEN).exists():
        return {}
    _add(folder / WRITTEN, PROGRAM)
    note(str(folder / WRITTEN))
    return {VARIABLE: str(folder / WRITTEN), "PYTHONSTARTUP": str(KERNEL_START)}


def note(written: str) -> None:
    """Note in a file from now on what this process opens for writing, or gives another name."""
    _add(written, NOTING)
    known = {written}

    def hear(event: str, arguments: tuple[Any, ...]) -> None:
        if event in _STARTS:
            _add(written, PROGRAM)
            return
        if event == "open" and arguments[2] & (os.O_WRONLY | os.O_RDWR):
            path = arguments[0]
        elif event == "os.rename":
            path = arguments[1]
        else:
            return
        if isinstance(path, (str, bytes, os.PathLike)):
            text = os.path.abspath(os.fsdecode(path))  # noqa: PTH100 - a Path would cost more
            if text not in known:
                known.add(text)
                _add(written, text)

    sys.addaudithook(hear)


def _add(written: Path | str, line: str) -> None:
    # opened anew: who forks may close all files that he does not know
    with open(written, "ab") as file:  # noqa: PTH123 - a Path would cost more
        file.write(os.fsencode(line + "\n"))


def written_in(folder: Path) -> tuple[frozenset[str], bool]:
    """Return the files that a run has written, and whether it may have written others."""
    try:
        lines = os.fsdecode((folder / WRITTEN).read_bytes()).splitlines()
    except OSError:
        return frozenset(), False
    files = (line for line in lines if line not in (PROGRAM, NOTING))
    return frozenset(map(os.path.realpath, files)), lines.count(PROGRAM) > lines.count(NOTING)
