"""Logs and summarizes table nodes' warnings, and reports tables still waiting when a run ends."""

import contextlib
import re
import time
from collections.abc import Callable, Iterable, Sequence

from vgd_kernel.features.tables.model import Publishing
from vgd_kernel.features.tables.steps.table import counted
from vgd_kernel.model import Context
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.toolkit.runtime.platform_context import platform

_QUOTED_OR_NUMBER = re.compile(r'("[^"]*")|(?:rows? )?\d+(?:[.,] ?\d+| and [\d,]+ more)*')


def pattern_of(warning: str) -> str:
    """Return what similar warnings share: the text without its unquoted numbers."""
    return _QUOTED_OR_NUMBER.sub(lambda match: match[1] or "#", warning)


def summarize(warnings: Iterable[str]) -> list[str]:
    """Return one line for three or more warnings that differ only in numbers.

    >>> summarize(f'Row {row} has "n/a".' for row in (3, 8, 21))
    ['Row 3 has "n/a". (2 more like this.)']
    """
    groups: dict[str, list[str]] = {}
    for warning in dict.fromkeys(warnings):
        groups.setdefault(pattern_of(warning), []).append(warning)
    lines: list[str] = []
    for first, *others in groups.values():
        if len(others) > 1:
            lines.append(f"{first} ({len(others):,} more like this.)")
        else:
            lines += [first, *others]
    return lines


def show_result(
    ctx: Context, text: str, warnings: Sequence[str], began_s: float, *, highlight: str = ""
) -> None:
    """Log a step's warnings, and set its status with the time since a `time.perf_counter` value.

    Args:
        highlight: A part of the text that stands out on the canvas.
    """
    for warning in warnings:
        ctx.log(warning, level="warn")
    if warnings:
        text += f", {counted(len(warnings), 'warning')}"
    details: dict[str, object] = {"duration_s": time.perf_counter() - began_s}
    if highlight:
        details["highlight"] = highlight
    ctx.status("yellow" if warnings else "green", "dot", text, details=details)


def expect_inputs(
    ctx: Context, count: Callable[[], int], advice: str, lacking: Callable[[], str] = str
) -> None:
    """Fail a run that ends while tables wait for others, unless a branch was not taken.

    Args:
        lacking: Describes the missing parts of a sequence, which nothing excuses.
    """
    inner = platform(ctx)

    def missing_input() -> str:
        return lacking() or ("another table" if count() and not inner.may_lack_inputs else "")

    inner.watch_inputs(missing_input)
    warn_of_leftovers(ctx, count, "table", advice)


def warn_of_leftovers(ctx: Context, count: Callable[[], int], noun: str, advice: str) -> None:
    """Warn at the end of a job; this is no error, since a branch may send nothing on purpose."""

    def check() -> None:
        with contextlib.suppress(PlatformError):  # a run without this service is not a job
            if count() and ctx.service(Publishing).run_folder:  # type: ignore[type-abstract]
                held = counted(count(), noun)
                ctx.log(f"The job ended with {held} still waiting here. {advice}", level="warn")

    ctx.on_close(check)
