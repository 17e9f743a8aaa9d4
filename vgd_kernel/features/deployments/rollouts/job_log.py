"""The log of the rollouts that a job's run has started, in the folder of that run.

A rollout runs on the server, so its verdict may come after the job's code has moved on or ended.
The server uses this log to give the warning about a rejected rollout to the right run.
"""

import json
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from vgd_kernel.services.run_record import FOLDER_VARIABLE, ROLLOUTS
from vgd_kernel.settings import whole_environment
from vgd_kernel.toolkit.runtime.append_log import add_warning


def log_rollout(deployment: Mapping[str, Any]) -> None:
    """Record the rollout that a request has started, if this process belongs to a job's run."""
    if (folder := _run_folder()) and (rollout := deployment.get("rollout")):
        with (folder / ROLLOUTS).open("a", encoding="utf-8", newline="\n") as file:
            file.write(json.dumps([deployment["name"], rollout["revision"]]) + "\n")


def logged_rollouts(folder: Path) -> list[tuple[str, int]]:
    """Return the deployment and revision of each rollout of a run and its notebook steps."""
    rollouts = []
    for file in sorted(folder.rglob(ROLLOUTS)):
        with suppress(OSError, TypeError, ValueError):  # the run's code can write anything here
            for name, number in map(json.loads, file.read_text("utf-8").splitlines()):
                rollouts.append((str(name), int(number)))
    return rollouts


def warn_own_run(name: str, number: int, text: str) -> None:
    """Add a warning to the job's run of this process, if that run has started the rollout.

    The job's server cannot do so for a deployment in another space, or one that the run removes.
    """
    if (folder := _run_folder()) and (name, number) in logged_rollouts(folder):
        add_warning(folder, text)


def _run_folder() -> Path | None:
    folder = whole_environment().get(FOLDER_VARIABLE)
    return Path(folder) if folder and Path(folder).is_dir() else None
