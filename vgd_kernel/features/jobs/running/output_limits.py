"""Limits on the outputs that an executed notebook keeps."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from vgd_kernel.features.jobs.running.results import RESULT_TYPE

MOST_PRINTED = 5_000_000
"""Characters that one cell may print to stdout and stderr."""

MOST_OUTPUT = 100_000_000
"""Characters of all outputs of a notebook: text, tables, charts. GitHub's limit for a file."""

_OVERHEAD = 1000
"""What a display costs in memory besides its data, so that many empty ones count too."""

KERNEL_GUARD = """
import sys
from IPython import get_ipython

shell, printed = get_ipython(), 0

def limited(write):
    def write_limited(text):
        global printed
        if not isinstance(text, str):
            return write(text)
        if printed <= limit:
            room = limit + 1 - printed
            printed += len(text)
            write(text[:room])
        return len(text)
    return write_limited

def reset(*_):
    global printed
    printed = 0

def clear_output(*args, clear=shell.display_pub.clear_output, **kwargs):
    clear(*args, **kwargs)
    reset()

sys.stdout.write, sys.stderr.write = limited(sys.stdout.write), limited(sys.stderr.write)
shell.display_pub.clear_output = clear_output
shell.events.register("pre_run_cell", reset)
"""
"""Runs in an IPython kernel before the first cell, with ``limit`` set. A loop prints faster than a
client reads, so text beyond the limit must be dropped there, or it piles up in the sockets. One
character more gets through, by which `OutputBudget` knows that something is missing."""


class OutputBudget:
    """Decides which output messages of a kernel are kept."""

    def __init__(self) -> None:
        self._earlier = self._cell = self._printed = self._results = 0

    def next_cell(self) -> None:
        """Start to count for another cell."""
        self._earlier += self._cell
        self.clear_cell()

    def clear_cell(self) -> None:
        """Forget the outputs of the current cell."""
        self._cell = self._printed = 0

    def admit(self, kind: str, content: Mapping[str, Any]) -> tuple[Mapping[str, Any] | None, str]:
        """Return the content to keep (None: nothing), and the notice to show after it, if any."""
        if kind == "stream":
            return self._admit_text(content)
        if kind not in ("display_data", "execute_result"):
            return content, ""
        size = _size(content["data"]) + _OVERHEAD
        if RESULT_TYPE in content["data"] and self._results <= MOST_OUTPUT:
            self._results += size  # results are not lost because other output was too large
            return content, ""
        return self._charge(content, size)

    def _admit_text(self, content: Mapping[str, Any]) -> tuple[Mapping[str, Any] | None, str]:
        room = MOST_PRINTED - self._printed
        if room < 0:
            return None, ""
        self._printed += len(content["text"])
        text = content["text"][:room]
        admitted, notice = self._charge({**content, "text": text}, len(text))
        if admitted is not None and self._printed > MOST_PRINTED:
            notice = _notice(f"a cell may print {MOST_PRINTED / 1e6:g} MB")
        return admitted, notice

    def _charge(
        self, content: Mapping[str, Any], size: int
    ) -> tuple[Mapping[str, Any] | None, str]:
        if self._earlier + self._cell > MOST_OUTPUT and self._cell:
            return None, ""  # this cell has its notice
        self._cell += size
        if self._earlier + self._cell <= MOST_OUTPUT:
            return content, ""
        return None, _notice(f"a notebook may have {MOST_OUTPUT / 1e6:g} MB of output")


def _notice(limit: str) -> str:
    return f"\n[vgd: output truncated: {limit}. Write large results to a file.]\n"


def _size(value: Any) -> int:
    if isinstance(value, str):
        return len(value)
    if isinstance(value, dict):
        return sum(len(key) + _size(item) for key, item in value.items())
    return sum(map(_size, value)) if isinstance(value, list) else 8
