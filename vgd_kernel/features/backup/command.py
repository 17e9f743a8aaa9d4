"""Runs ``vgd backup`` as a subprocess, for callers that have databases open."""

import asyncio
import json
import signal
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from vgd_kernel.features.backup.manifest import BackupError
from vgd_kernel.features.backup.model import BackupOrder
from vgd_kernel.system.process import PIPE, last_lines, signal_child, start

COMMAND = (sys.executable, "-P", "-m", "vgd_kernel.cli.main", "backup", "--json")


class BackupCommand:
    def __init__(self, folder: Path, environment: Mapping[str, str]) -> None:
        self._folder = folder
        self._environment = environment

    async def make(self, order: BackupOrder) -> dict[str, Any]:
        process = await start(
            [*COMMAND, *order.arguments(), self._folder],
            stdout=PIPE,
            stderr=PIPE,
            cwd=self._folder,
            env=self._environment,
            start_new_session=False,
        )
        try:
            output, errors = await process.communicate()
        except asyncio.CancelledError:
            signal_child(process.popen, signal.SIGTERM)  # it removes its partial archive
            await process.communicate()
            raise
        if process.returncode in (0, 1) and output:
            summary: dict[str, Any] = json.loads(output)
            return summary
        last_line = last_lines(errors)
        try:
            reason = str(json.loads(last_line)["error"])
        except ValueError, TypeError, KeyError:
            reason = (
                f"`vgd backup` exited with code {process.returncode} "
                f"({last_line or 'no message'}). Run it in a terminal to see why."
            )
        raise BackupError(reason)
