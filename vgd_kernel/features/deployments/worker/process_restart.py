"""Restarts a worker's process in place, so that a terminal or systemd sees no exit."""

import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from vgd_kernel.system.process import replace_process


@dataclass(slots=True)
class ProcessRestart:
    """The command that started this process, and whether to run it again after shutdown.

    Attributes:
        environment: Its variables, including the secrets that the worker drops.
        folder: Its working directory, which a flow may change.
        stop: Stops the worker; `serve` sets it.
        is_requested: Whether a server has asked for a restart.
        is_canceled: Whether the worker was also asked to exit, which takes precedence.
    """

    environment: Mapping[str, str] = field(repr=False)
    command: Sequence[str] = field(default_factory=lambda: (sys.executable, *sys.orig_argv[1:]))
    folder: Path = field(default_factory=Path.cwd)
    stop: Callable[[], None] = lambda: None
    is_requested: bool = False
    is_canceled: bool = False

    def request(self) -> None:
        """Drain and stop the worker, and then start it again."""
        self.is_requested = True
        self.stop()

    def carry_out(self) -> None:
        """Replace this process if that was requested. Call it when the worker has stopped."""
        if self.is_requested and not self.is_canceled:
            replace_process(self.command, self.environment, self.folder)
