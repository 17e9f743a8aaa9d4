"""``vgd.watch``: records the pandas code of a script, a notebook or this kernel."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable, Sequence
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pandas as pd

from vgd_kernel.features.tables.steps.table import counted
from vgd_kernel.features.tables.watching import questions
from vgd_kernel.features.tables.watching.findings import (
    Finding,
    check_before_dropping,
    findings_of,
)
from vgd_kernel.features.tables.watching.recording.kernel import watch_kernel
from vgd_kernel.features.tables.watching.recording.programs import run_notebook, run_script
from vgd_kernel.features.tables.watching.relations import relation_of
from vgd_kernel.features.tables.watching.relations.unwatched import REASONS
from vgd_kernel.features.tables.watching.steps import Recording, Step, turn_text
from vgd_kernel.features.tables.watching.summary import summary_of
from vgd_kernel.model.errors import FlowError

if TYPE_CHECKING:
    from vgd_kernel.features.tables.lineage.tracing import Side
    from vgd_kernel.features.tables.notebook.watch_canvas import WatchCanvas
    from vgd_kernel.notebook.rows_by_source import RowsBySource

NOT_CHECKED = "not checked"

_NO_STEPS = "Nothing was checked, because no step of pandas was recorded."


class WatchedStep:
    """One table that watched code made. Each method returns copies."""

    def __init__(self, step: Step) -> None:
        self._step = step

    def __repr__(self) -> str:
        step = self._step
        return f"<WatchedStep at line {step.place.line}: {counted(step.row_count, 'row')}>"

    def output(self) -> pd.DataFrame | pd.Series[Any]:
        """Return the table as it was after this step."""
        return questions.output(self._step)

    def dropped_rows(self) -> pd.DataFrame:
        """Return the rows of the step's first input that are not in its result."""
        return questions.dropped_rows(self._step)

    def unmatched_rows(self, side: Side = "left") -> pd.DataFrame:
        """Return the rows of a merge's ``"left"`` or ``"right"`` table that have no match."""
        return questions.unmatched_rows(self._step, side)

    def source_rows(self, position: int | Iterable[int]) -> RowsBySource:
        """Return the rows behind the row at a position, or at several, by the name of each source.

        The ``notes`` of the result say where the trace stops.
        """
        return questions.source_rows(self._step, position)


class WatchedCode:
    """The recorded steps of pandas code. `watch` returns it, and a notebook shows it as a canvas.

    ``seen["totals"]`` is the step whose table that variable holds, and ``seen[3]`` is a step by its
    index in `steps`. A function's variable can be used if no other call has one of that name.
    """

    def __init__(self, recording: Recording, title: str) -> None:
        self._recording = recording
        self._title = title
        self._is_held_by_code = False

    @property
    def is_watching(self) -> bool:
        """Whether further cells are recorded."""
        return self._recording.is_active

    @property
    def error(self) -> BaseException | None:
        """The exception that ended the script or notebook, if it failed."""
        error = self._recording.error
        return None if isinstance(error, SystemExit) and not error.code else error

    def stop(self) -> None:
        """Stop watching the kernel. The steps so far stay available."""
        self._recording.stop()

    def steps(self) -> pd.DataFrame:
        """Return a row for each step, with its line, code, relation and number of rows.

        The relation says how its rows relate to those of its inputs: ``source``, ``same``,
        ``chosen``, ``paired``, ``grouped``, ``reshaped``, ``appended`` or ``unknown``. ``file`` and
        ``function`` say where the line is. In a loop, ``turn`` is a text such as ``"29"``.
        """
        rows = [
            (
                step.place.line,
                step.code,
                relation_of(step).name,
                step.row_count,
                step.variable or "",
                step.is_stale,
                step.place.file,
                step.place.function,
                turn_text(step),
            )
            for step in self._complete().steps
        ]
        columns = [
            "line",
            "code",
            "relation",
            "rows",
            "variable",
            "stale",
            "file",
            "function",
            "turn",
        ]
        return pd.DataFrame(rows, columns=columns).rename_axis("step")

    def findings(self) -> pd.DataFrame:
        """Return a row for each finding, with its line, kind, number of rows, text and step.

        A step whose findings cannot be computed has a row of the kind ``not checked``, and so has
        a recording that has ended without a step. ``file`` and ``function`` say where the line is.
        """
        rows: list[tuple[Any, ...]] = []
        for number, step, finding in self._findings():
            place = step.place
            facts = (
                (finding.kind, finding.count, finding.text)
                if finding
                else (NOT_CHECKED, None, _why_unchecked(step))
            )
            rows.append((place.line, *facts, number, place.file, place.function))
        if self._has_seen_nothing():
            rows.append((None, NOT_CHECKED, None, _NO_STEPS, None, "", ""))
        columns = ["line", "kind", "rows", "text", "step", "file", "function"]
        table = pd.DataFrame(rows, columns=columns)
        return table.astype({"rows": "Int64"})

    def finding_rows(self, index: int) -> pd.DataFrame:
        """Return the rows that a finding is about, given its index in `findings`."""
        findings = self._findings()
        if self._has_seen_nothing():
            raise FlowError(_NO_STEPS)
        if not -len(findings) <= index < len(findings):
            raise IndexError(
                f"There is no finding {index}; findings() has {counted(len(findings), 'row')}."
            )
        _, step, finding = findings[index]
        if finding is None:
            raise FlowError(_why_unchecked(step))
        return finding.rows()

    def __getitem__(self, key: str | int) -> WatchedStep:
        recording = self._complete()
        if isinstance(key, str):
            named = recording.named()
            if key in named:
                return WatchedStep(named[key])
            if any(name == key for name, _ in recording.local_variables):
                raise KeyError(f"Several tables are named {key!r}. Use a step's number in steps().")
            names = ", ".join(named) or "none"
            raise KeyError(f"No recorded table is named {key!r}. The names are: {names}.")
        steps = recording.steps
        if not -len(steps) <= key < len(steps):
            raise IndexError(f"There is no step {key}; steps() has {counted(len(steps), 'row')}.")
        return WatchedStep(steps[key])

    def __contains__(self, variable: object) -> bool:
        return variable in self._recording.named()

    def _ipython_key_completions_(self) -> list[str]:
        return list(self._recording.named())

    def __repr__(self) -> str:
        return f"<WatchedCode of {self._title}: {counted(len(self._recording.steps), 'step')}>"

    def _repr_mimebundle_(self, **_: Any) -> tuple[dict[str, Any], dict[str, Any]]:
        """Show the canvas, falling back to an SVG and then to plain text."""
        from vgd_kernel.features.tables.notebook.watch_output import saved_output
        from vgd_kernel.notebook.output import canvas_output

        saved = saved_output(summary_of(self._recording, check=True), self._title)
        return canvas_output(lambda: self._canvas.mimebundle(), lambda: saved)

    @cached_property
    def _canvas(self) -> WatchCanvas:
        from vgd_kernel.features.tables.notebook.watch_canvas import WatchCanvas

        return WatchCanvas(self._recording, self._title)

    def _complete(self) -> Recording:
        """Return the recording, unless a fault has ended it: a test must not pass on half of it."""
        if self._recording.fault:
            raise FlowError(f"The recording is incomplete: {self._recording.fault}")
        return self._recording

    def _has_seen_nothing(self) -> bool:
        return not (self._recording.is_active or self._recording.steps)

    def _findings(self) -> list[tuple[int, Step, Finding | None]]:
        """Return each finding with its step and that step's number; None for an unchecked node."""
        items: list[tuple[int, Step, Finding | None]] = []
        unchecked_nodes: set[str] = set()
        for number, step in enumerate(self._complete().steps):
            findings = findings_of(step)
            if findings is None and step.node not in unchecked_nodes:
                unchecked_nodes.add(step.node)
                items.append((number, step, None))
            items += [(number, step, each) for each in findings or ()]
        return items


def _why_unchecked(step: Step) -> str:
    reason = REASONS.get(step.operation.kind) or relation_of(step).reason
    reason = reason or "a table that it needs is no longer in memory"
    return f"This step was not checked, because {reason}."


_kernel_watch: WatchedCode | None = None


def watch(
    path: str | os.PathLike[str] | None = None, args: Sequence[str] = (), *, strict: bool = True
) -> WatchedCode:
    """Record pandas code as it runs, to see its steps, its findings and the rows behind a result.

    Args:
        path: A script or notebook, which is run in this process. Without it, this kernel is
            watched from the next cell on.
        args: The script's command-line arguments.
        strict: Raise the exception of a script that fails. Otherwise, the result has the steps up
            to the failure, and the exception as its ``error``.

    Raises:
        FlowError: There is no such file, no kernel to watch, or the script exited with an error.
    """
    if path is None:
        if args or not strict:
            raise FlowError("`args` and `strict` apply only to a file. Pass its path as well.")
        seen = kernel_watch()
        seen._is_held_by_code = True
        return seen
    file = Path(path)
    if not file.is_file():
        raise FlowError(f"{file} was not found in {Path.cwd()}.")
    if isinstance(args, str):
        raise FlowError(f"`args` must be a list of strings, such as {args.split()!r}.")
    run = run_notebook if file.suffix == ".ipynb" else run_script
    seen = WatchedCode(run(file, args, prepare=check_before_dropping), file.name)
    error = seen.error
    if isinstance(error, SystemExit) and strict:  # raising it would end the caller's process
        raise FlowError(f"{file.name} exited with {error.code!r}.") from error
    if isinstance(error, KeyboardInterrupt) or (error is not None and strict):
        raise error
    return seen


def kernel_watch() -> WatchedCode:
    """Start watching this kernel, unless it is watched. The notebook's toolbar calls this."""
    global _kernel_watch
    shell = sys.modules["IPython"].get_ipython() if "IPython" in sys.modules else None
    if shell is None:
        raise FlowError(
            'There is no IPython kernel to watch. Pass a script, as in vgd.watch("clean.py").'
        )
    recording = watch_kernel(shell)
    if _kernel_watch is None or _kernel_watch._recording is not recording:
        check_before_dropping(recording)
        _kernel_watch = WatchedCode(recording, "this notebook")
    return _kernel_watch


def release_kernel_watch() -> None:
    """Stop watching for the toolbar, and free the tables, unless a cell has asked for them too."""
    global _kernel_watch
    if _kernel_watch is not None and not _kernel_watch._is_held_by_code:
        _kernel_watch.stop()
        if canvas := vars(_kernel_watch).get("_canvas"):
            canvas.widget.close()
        _kernel_watch = None
