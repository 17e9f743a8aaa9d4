"""Records a notebook's pandas steps for a job with ``record_pandas``; the client's side.

The kernel is asked for its steps after each cell, so a run that is killed leaves a history too.
A problem with the recording is a warning of the run, never its error.
"""

from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.run_history.pandas_steps import PandasHistory
from vgd_kernel.features.jobs.running.masking import masked
from vgd_kernel.toolkit.runtime.append_log import add_warning
from vgd_kernel.toolkit.runtime.dataset_recording import unknown_access
from vgd_kernel.toolkit.runtime.datasets import DATASETS, append_accesses

_MODULE = "__import__('importlib').import_module('vgd_kernel.features.jobs.running.pandas_kernel')"


class PandasRecording:
    """Starts the recording in a kernel, and stores what it reports."""

    def __init__(
        self, folder: Path, evaluate: Callable[[str], Any], secrets: Collection[str]
    ) -> None:
        """Take the run's folder, and its secrets, which may grow while it runs.

        ``evaluate`` returns the value of an expression in the kernel, as JSON, or raises its error.
        """
        self._folder, self._evaluate, self._secrets = folder, evaluate, secrets
        self._history: PandasHistory | None = None
        self._cell_numbers: dict[str, int] = {}

    def start(self) -> None:
        with self._guarded():
            self._evaluate(f"{_MODULE}.start()")
            self._history = PandasHistory(self._folder)

    def after_cell(self, number: int) -> None:
        """Store the steps so far; the new ones are those of the cell with this number."""
        self._store("interrupted", number)

    def finish(self, number: int, *, has_failed: bool) -> None:
        """Compute the findings, and store the final history. ``number`` is the last cell's."""
        self._store("failed" if has_failed else "succeeded", number)

    def _store(self, state: str, number: int) -> None:
        if self._history is None:
            return
        with self._guarded():
            summary = self._evaluate(f"{_MODULE}.report(check={state != 'interrupted'})")
            for cell in summary["cell_names"]:  # a later step may be in one of its functions
                self._cell_numbers.setdefault(cell, number)
            for step in summary["steps"]:
                if step["cell"]:
                    step["cell"] = self._cell_numbers.setdefault(step["cell"], number)
                for key in ("code", "columns"):
                    step[key] = masked(step[key], self._secrets)
                for finding in step["findings"]:  # it may name a column
                    finding["text"] = masked(finding["text"], self._secrets)
            summary["fault"] = masked(summary["fault"], self._secrets)
            self._history.write(summary, state)
            if summary["fault"] and state != "interrupted":
                self._warn(summary["fault"])

    @contextmanager
    def _guarded(self) -> Iterator[None]:
        try:
            yield
        except Exception as error:  # noqa: BLE001 - a recording never fails a run
            self._history = None
            self._warn(str(error) or type(error).__name__)
            with suppress(OSError):
                access = unknown_access("pandas", "the recording has failed")
                append_accesses(self._folder / DATASETS, [access])

    def _warn(self, reason: str) -> None:
        reason = " ".join(masked(reason, self._secrets).split()).removesuffix(".")
        with suppress(OSError):
            add_warning(self._folder, f"The pandas steps were not fully recorded: {reason}.")
