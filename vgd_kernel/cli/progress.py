"""How far something is that takes long: a widget in a notebook, a line in a terminal."""

from __future__ import annotations

import time
from types import TracebackType
from typing import TYPE_CHECKING, Any, Self

from vgd_kernel.cli.terminal import visible
from vgd_kernel.features.jobs.model import ENDED

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client

SHOWN_AFTER_S = 1.0
"""What ends sooner shows no bar, and does not import what draws it."""


LOOK_S = 0.5
"""How often the server is asked how far a run is."""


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


def watch_run(client: Client, job: str, run: str, *, timeout_s: float) -> dict[str, Any]:
    """Wait until a run of a job has ended and return it; a bar shows how far it is.

    Args:
        client: Talks to the server of the job.
        job: Id of the job.
        run: Id of the run.
        timeout_s: Longest wait in seconds; then the run is returned as it is.
    """
    deadline = time.monotonic() + timeout_s
    with Progress("run", unit="steps") as show:
        while True:
            left_s = max(0.0, deadline - time.monotonic())
            found = client.wait_run(job, run, timeout_s=min(LOOK_S, left_s))
            if found["state"] in ENDED or left_s == 0:
                return found
            told = found["progress"] or {"done": 0, "of": None, "text": found["state"]}
            show(told["done"], of=told["of"], text=told["text"])


def watch_backfill(client: Client, status: dict[str, Any]) -> dict[str, Any]:
    """Wait until all runs of a backfill have ended and return its status; a bar counts them."""
    with Progress("backfill", unit="runs") as show:
        while status["state"] == "running":
            failed = status["counts"].get("failed")
            show(status["done"], of=status["total"], text=f"{failed} failed" if failed else "")
            time.sleep(LOOK_S)
            status = client.backfill_status(status["job"], status["id"])
    return status


def _bar(**options: Any) -> Any:
    """Return tqdm's bar for where this process shows its output; False where there is none."""
    try:
        from tqdm import auto
    except ImportError:  # comes with papermill, which an edge worker does not have
        return False
    in_notebook = auto.notebook_tqdm.__module__ == "tqdm.notebook"
    # None: only on a terminal; a kernel's output is none
    return auto.tqdm(**options, leave=False, disable=False if in_notebook else None)


__all__ = ("LOOK_S", "SHOWN_AFTER_S", "Progress", "watch_backfill", "watch_run")
