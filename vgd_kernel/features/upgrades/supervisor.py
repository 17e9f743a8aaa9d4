"""Runs a new version as a child of the old one, which keeps it or rolls it back.

After a successful trial the old version stays as an idle parent until the next restart, so that
the flows are interrupted only once.
"""

import asyncio
import logging
import signal
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress

import msgspec

from vgd_kernel.features.upgrades.trial import REPORT_S, Report, TrialMonitor
from vgd_kernel.features.upgrades.versions import State, Trial, Versions
from vgd_kernel.system import process
from vgd_kernel.system.tasks import cancel_and_wait

RESTART_CODE = 75
"""The exit code with which the child asks for a restart."""

STOP_GRACE_S = 20.0
"""Time for a failed version to stop its flows and save their state."""

INTERRUPTED = "The device lost power or the worker was stopped before the new version was verified."

_TAIL_BYTES = 4096

logger = logging.getLogger(__name__)


def roll_back(versions: Versions, state: State, cause: str) -> None:
    """End the trial. If that cannot be stored, its version still does not start again."""
    if state.trial is not None:
        new = state.trial.installation
        logger.error("Rolling back the upgrade to %s. %s", new.version, cause)
        state.trial, state.rollbacks = None, {new.id: cause}
        with suppress(OSError):
            versions.write(state)


class Supervisor:
    """Runs a new version through its trial, and then stays as its parent process."""

    def __init__(self, versions: Versions, state: State, trial: Trial) -> None:
        """``state`` must already record that the trial has started."""
        self._versions, self._state, self._trial = versions, state, trial
        self._is_stopping = False
        self._tail = b""

    async def run(self, command: Sequence[str], environment: Mapping[str, str]) -> int | None:
        """Return the worker's exit code, or None if it has to start again."""
        try:
            child = await process.start(command, env=environment, stderr=process.PIPE)
        except OSError as error:
            roll_back(self._versions, self._state, f"The new version cannot start: {error}.")
            return None

        def stop(*_: object) -> None:
            self._is_stopping = True
            child.popen.terminate()

        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, stop)
        relay = asyncio.ensure_future(self._relay_log(child))
        with process.parent_watch(child.pid):
            if failure := await self._monitor(child, relay) or self._commit():
                roll_back(self._versions, self._state, failure)
                leftovers = process.descendants(child.pid)
                await child.stop(STOP_GRACE_S)
                process.kill_all(leftovers)
            code = await child.wait()
            process.kill_group(child.popen)
        await asyncio.wait([relay], timeout=REPORT_S)
        await cancel_and_wait(relay)
        child.close()
        if failure or code == RESTART_CODE:
            return 0 if self._is_stopping else None
        return code if code >= 0 else 128 - code

    async def _monitor(self, child: process.Process, relay: asyncio.Future[None]) -> str:
        monitor, began_s = TrialMonitor(self._trial), time.monotonic()
        while not (monitor.has_passed or monitor.failure):
            await asyncio.sleep(REPORT_S / 4)
            if self._is_stopping or child.returncode == RESTART_CODE:
                return INTERRUPTED
            if child.returncode is not None:
                await asyncio.wait([relay], timeout=REPORT_S)
                ending = process.describe_exit(child.returncode, explain_signal=True)
                line = process.last_lines(self._tail)[:500]
                return f"The new version {ending}." + (line and f" Its last output was: {line}")
            monitor.observe(self._read_report(), time.monotonic() - began_s)
        return monitor.failure

    def _read_report(self) -> Report | None:
        with suppress(OSError, msgspec.DecodeError):
            return msgspec.json.decode(self._versions.report_file.read_bytes(), type=Report)
        return None

    def _commit(self) -> str:
        try:
            self._versions.write(State(active=self._trial.installation))
        except OSError as error:
            return f"The upgrade cannot be saved: {error}."
        logger.info("Upgraded to %s", self._trial.installation.version)
        return ""

    async def _relay_log(self, child: process.Process) -> None:
        assert child.stderr is not None
        while data := await child.stderr.read(_TAIL_BYTES):
            self._tail = (self._tail + data)[-_TAIL_BYTES:]
            with suppress(OSError), open(2, "wb", closefd=False) as log:  # noqa: ASYNC230
                log.write(data)
