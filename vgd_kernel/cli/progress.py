"""How far something is that takes long: a widget in a notebook, a line in a terminal."""

from __future__ import annotations

import time
from types import TracebackType
from typing import Any, Self

from vgd_kernel.cli.terminal import visible

SHOWN_AFTER_S = 1.0
"""What ends sooner shows no bar, and does not import what draws it."""


class Progress:
    """A bar that appears when something takes long, and goes when it has ended.

        with Progress("training", unit="cells") as show:
            show(3, of=12)

    Nothing is shown where nobody looks (output into a file), or where tqdm is not installed.
    """

    def __init__(self, text: str, *, unit: str, after_s: float = SHOWN_AFTER_S) -> None:
        """Begin; nothing is shown yet.

        Args:
            text: What stands before the bar.
            unit: What is counted, in plural.
            after_s: How long it must take to be shown, in seconds.
        """
        self._text, self._unit = visible(text), unit
        self._shown_s = time.monotonic() + after_s
        self._bar: Any = None

    def __call__(self, done: float, *, of: float | None = None, text: str = "") -> None:
        """Show how much is done, of how much where that is known, and what is being done."""
        if self._bar is None:
            if time.monotonic() < self._shown_s:
                return
            self._bar = _bar(
                desc=self._text,
                unit=f" {self._unit}",
                total=of,
                initial=done,
                postfix=visible(text),
            )
        if self._bar is False:
            return
        if of != self._bar.total:
            self._bar.reset(of)
        self._bar.set_postfix_str(visible(text), refresh=False)
        self._bar.update(done - self._bar.n)

    def __enter__(self) -> Self:
        """Return itself."""
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Take the bar away; one that an error or a person stopped stays."""
        if self._bar is None or self._bar is False:  # tqdm's bar without an end has no truth
            return
        if kind is None and self._bar.total:  # the last steps were not told: a notebook would
            self._bar.n = self._bar.total  # keep the bar, in red
        self._bar.close()


def _bar(**options: Any) -> Any:
    """Return tqdm's bar for where this process shows its output; False where there is none."""
    try:
        from tqdm import auto
    except ImportError:  # comes with papermill, which an edge worker does not have
        return False
    in_notebook = auto.notebook_tqdm.__module__ == "tqdm.notebook"
    # None: only on a terminal; a kernel's output is none
    return auto.tqdm(**options, leave=False, disable=False if in_notebook else None)
