"""A progress bar for slow operations: a widget in a notebook, a line in a terminal."""

import sys
import threading
import time
from types import TracebackType
from typing import Any, Self

from vgd_kernel.cli.terminal import visible

SHOWN_AFTER_S = 1.0
"""Faster operations show no bar, and do not import tqdm."""


class Progress:
    """A progress bar that appears after a delay, and disappears when the work is done.

        with Progress("training", unit="cells") as show:
            show(3, of=12)

    Nothing is shown if the output is redirected, or if tqdm is not installed.
    """

    def __init__(self, text: str, *, unit: str, after_s: float = SHOWN_AFTER_S) -> None:
        """``text`` labels the bar, ``unit`` is plural, and ``after_s`` delays its display."""
        self._text, self._unit = visible(text), unit
        self._shown_s = time.monotonic() + after_s
        self._bar: Any = None

    def __call__(
        self, done: float, *, of: float | None = None, text: str = "", unit: str = ""
    ) -> None:
        """Update the amount done, the total if known, the current step and its own unit."""
        if self._bar is None:
            if time.monotonic() < self._shown_s:
                return
            self._bar = _bar(
                desc=self._text,
                unit=f" {unit or self._unit}",
                total=of,
                initial=done,
                postfix=visible(text),
            )
        if self._bar is False:
            return
        self._bar.unit = f" {unit or self._unit}"
        if of != self._bar.total:
            self._bar.total = of  # reset() takes None to mean no change
            self._bar.reset(of)
        self._bar.set_postfix_str(visible(text), refresh=False)
        self._bar.update(done - self._bar.n)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Remove the bar, unless an error or an interrupt stopped the work."""
        if self._bar is None or self._bar is False:  # bool() raises for a bar without a total
            return
        if kind is None and self._bar.total:  # a notebook would leave an incomplete
            self._bar.n = self._bar.total  # bar on screen, in red
        self._bar.close()
        if kind is None and self._bar.output:  # a closed widget is an error in a reopened notebook
            self._bar.output.update({}, raw=True)


def _bar(**options: Any) -> Any:
    """Return a tqdm bar for the notebook or terminal; False if none can be shown."""
    shell = sys.modules["IPython"].get_ipython() if "IPython" in sys.modules else None
    if shell is None and not (sys.stderr and sys.stderr.isatty()):
        return False
    try:
        from tqdm import auto, tqdm
    except ImportError:  # comes with papermill, which an edge worker does not have
        return False
    # tqdm takes any process that has imported ipykernel for a notebook, and prints the widget
    is_widget = hasattr(shell, "kernel") and auto.notebook_tqdm.__module__ == "tqdm.notebook"
    # tqdm's own lock would fix multiprocessing's start method, and its monitor thread would stay
    own = {"_lock": threading.RLock(), "monitor_interval": 0, "output": None}
    kind = type("Bar", (auto.tqdm if is_widget else tqdm,), own)
    if not is_widget:
        return kind(**options, leave=False, disable=None)  # None: only on a terminal
    from IPython.display import display

    bar = kind(**options, leave=False, disable=False, display=False)
    bar.output = display(bar.container, display_id=True)
    return bar
