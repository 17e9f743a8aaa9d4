"""Executes one run of a job: notebooks with papermill, flows with the engine.

Every run has its own process and `folder`. The process reads its task as a line of JSON and writes
its progress and results as lines of JSON (`child`); what it prints goes to the run's log. When its
standard input closes, because the run is stopped or its parent is gone, it interrupts the user's
code and then exits with all of its descendants.

The later runs of a notebook in a backfill or a loop are forked from a warm parent (`series`).
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol, runtime_checkable

if TYPE_CHECKING:  # notebooks that record a result import this package
    from vgd_kernel.features.jobs.model import Progress
    from vgd_kernel.toolkit.distribution.placement import Placement

OnProgress = Callable[["Progress"], None]


@dataclass(frozen=True, slots=True)
class Outcome:
    """The outcome of a successful run.

    Attributes:
        output: The executed copy of a notebook; None for a flow.
        results: The values recorded by ``vgd_kernel.result(name, value)``.
        files: The other files in its folder.
        unmasked: The real values of the results in which a secret is masked; never stored as is.
    """

    output: Path | None = None
    results: dict[str, Any] = field(default_factory=dict)
    files: list[Path] = field(default_factory=list)
    unmasked: dict[str, Any] = field(default_factory=dict, repr=False)


@runtime_checkable
class JobRunner(Protocol):
    async def run(
        self,
        target: Path,
        parameters: Mapping[str, Any],
        *,
        run: str,
        folder: Path,
        progress: OnProgress,
        placement: Placement | None = None,
        resume: str | None = None,
        kernel: str = "",
        traceparent: str = "",
        variables: Mapping[str, str] | None = None,
        source: Path | None = None,
        sandbox: Mapping[str, Any] | None = None,
    ) -> Outcome:
        """Run a target once. Cancellation interrupts it, and kills it after a grace period.

        Args:
            target: A ``.ipynb`` or a ``.flow.json``.
            parameters: Values for its parameters; see `targets`.
            folder: The run's folder, created if needed. It gets the executed copy, the log
                (`folder.LOG`), the record and the files of the run.
            progress: Called on the loop.
            placement: Labels and resources of the worker that runs it; None to run it here.
            resume: Id of an earlier run, whose folder is next to ``folder``. Unchanged notebooks of
                the flow that succeeded since it started are not run again.
            kernel: Name of the kernel that runs a notebook; empty for the notebook's own.
            traceparent: The trace that the run belongs to; it gets it as ``TRACEPARENT``.
            sandbox: The `kernel_launcher.Rules` for the kernel of a notebook that runs here.
            variables: Extra environment variables of the run; see `model.services`.
            source: A file of the same name that is run in place of the target, in its folder.

        Raises:
            VgdError: It cannot run, or failed; the message says where and why.
        """

    def expect(self, targets: Sequence[Path]) -> None:
        """Prestart processes for these targets, which will run within seconds."""

    async def close(self) -> None:
        """Stop the prestarted processes and the warm parents."""
