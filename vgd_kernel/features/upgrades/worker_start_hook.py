"""Starts the active or trial version of ``vgd worker`` after an upgrade.

The base installation starts the active version, and whichever of them ran last supervises a trial.
Every restart begins at the base again, so that it has the same result as a reboot.
"""

from __future__ import annotations

import asyncio
import logging
import sys
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.features.upgrades.supervisor import (
    INTERRUPTED,
    RESTART_CODE,
    Supervisor,
    roll_back,
)
from vgd_kernel.features.upgrades.versions import PROJECT, Base, Installation, State, Versions
from vgd_kernel.system.process import replace_process

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.worker.data_directory import DataDirectory
    from vgd_kernel.features.deployments.worker.process_restart import ProcessRestart

logger = logging.getLogger(__name__)


def launch(home: DataDirectory, restart: ProcessRestart) -> None:
    """Replace this process with another version if needed; return if it is to be the worker."""
    versions = Versions(home.folder)
    state = versions.read()
    own = versions.running(state)
    if own is not None and own is not state.active:  # on trial: the parent restarts it
        restart.command = (sys.executable, "-I", "-c", f"raise SystemExit({RESTART_CODE})")
        return
    if own is not None:
        restart.command = _command(own.base.python)
    elif state.active is not None:
        cause = _why_obsolete(state.active) or _hand_over(versions, state.active, restart)
        logger.warning(
            "Discarding the server's upgrade to %s and running the installed version %s. %s",
            state.active.version, Base.of_process().version_of(PROJECT), cause,
        )  # fmt: skip
        state.active = None
        with suppress(OSError):
            versions.write(state)
    if state.trial is not None:
        roll_back(versions, state, _try(versions, state, home, restart))
    versions.prune()


def _command(python: Path | str) -> tuple[str, ...]:
    return (str(python), "-P", "-m", "vgd_kernel.cli.main", *sys.argv[1:])


def _why_obsolete(installation: Installation) -> str:
    if installation.fingerprint == Base.of_process().fingerprint():
        return ""
    return "VisualGridDev or Python was reinstalled on this machine after the upgrade."


def _hand_over(versions: Versions, active: Installation, restart: ProcessRestart) -> str:
    """Replace this process with the active version, or return why that is impossible."""
    logger.info("Starting version %s, which the server installed", active.version)
    for name, before in active.hidden.items():
        if (now := active.base.version_of(name)) not in ("", before):
            logger.warning(
                "%s %s is not used, because the server's upgrade has its own version of it. To use "
                "only what is installed on this machine, stop the worker and delete %s.",
                name, now, versions.folder,
            )  # fmt: skip
    try:
        replace_process(_command(versions.python(active.id)), restart.environment, restart.folder)
    except OSError as error:
        return f"The upgrade cannot start: {error}."


def _try(versions: Versions, state: State, home: DataDirectory, restart: ProcessRestart) -> str:  # noqa: RET503
    """Supervise the trial, or return why it has ended."""
    trial = state.trial
    assert trial is not None
    if trial.has_started:
        return INTERRUPTED
    if state.active is None and (cause := _why_obsolete(trial.installation)):
        return cause
    trial.has_started = True
    try:
        versions.report_file.unlink(missing_ok=True)
        versions.write(state)
    except OSError as error:
        return f"The upgrade cannot be saved: {error}."
    home.close()
    logger.info("Trying version %s", trial.installation.version)
    command = _command(versions.python(trial.installation.id))
    code = asyncio.run(Supervisor(versions, state, trial).run(command, restart.environment))
    if code is not None:
        raise SystemExit(code)
    replace_process(restart.command, restart.environment, restart.folder)
