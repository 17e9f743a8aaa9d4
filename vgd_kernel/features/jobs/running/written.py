"""Records the files that a run writes, so that a file trigger ignores the job's own output.

The run's processes use Python's audit events. Writes by other programs that a run starts (a shell,
a kernel for another language) are unknown, so only their start is recorded. A notebook's kernel
runs this module before its first cell, so it imports only the standard library.
"""

import os
import sys
from pathlib import Path
from typing import Any

WRITTEN = "written.txt"
"""File in the folder of a run: a path per line. Runs whose files matter have it from the start."""

VARIABLE = "VGD_WRITTEN"
"""Environment variable with the path of that file."""

PROGRAM, NOTING = "*", "-"
"""Lines that stand for a program that was started, and for one that notes what it writes."""

_STARTS = frozenset({"subprocess.Popen", "os.system", "os.fork", "os.forkpty"})

KERNEL_START = Path(__file__).with_name("kernel_start.py")


def begin(folder: Path) -> dict[str, str]:
    """Start recording if the run's folder asks for it; return the variables for its kernels."""
    if not (folder / WRITTEN).exists():
        return {}
    _add(folder / WRITTEN, PROGRAM)
    note(str(folder / WRITTEN))
    return {VARIABLE: str(folder / WRITTEN), "PYTHONSTARTUP": str(KERNEL_START)}


def note(written: str) -> None:
    """Record in a file each path that this process opens for writing or renames from now on."""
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
    # reopened each time, because forking code may close unknown descriptors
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
