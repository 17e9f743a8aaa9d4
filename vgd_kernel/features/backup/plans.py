"""Backup schedules: the job's flow for a folder or space, and the plan file for a hub.

A folder or space uses an ordinary job with a *backup* node. A hub backup needs the service's
privileges, which no job has, so the service follows a plan file in its folder.
"""

from pathlib import Path

from pydantic import BaseModel, ConfigDict, ValidationError

from vgd_kernel.features.backup.manifest import BackupError
from vgd_kernel.features.backup.model import BackupOrder
from vgd_kernel.features.jobs.timetable import next_cron
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import installed
from vgd_kernel.system.files import write_private

JOB = "backup"
FLOW_FILE = "backup.flow.json"

_PLAN = "backup-plan.json"


def backup_flow(order: BackupOrder) -> list[Entry]:
    """Return the flow of the job."""
    fields = {**order.model_dump(), "exclude": ", ".join(order.exclude)}
    return [
        {"id": "tab", "type": "tab", "label": "backup"},
        {"id": "start", "type": "inject", "z": "tab", "name": "start", "props": [],
         "x": 120, "y": 80, "wires": [["backup"]]},
        {"id": "backup", "type": installed().builtin_name("backup"), "z": "tab", **fields,
         "x": 300, "y": 80, "wires": [["result"]]},
        {"id": "result", "type": "debug", "z": "tab", "name": "backup", "complete": "payload",
         "x": 480, "y": 80, "wires": []},
    ]  # fmt: skip


class HubPlan(BaseModel):
    """The schedule and options of a hub's backups.

    Attributes:
        cron: See `vgd_kernel.toolkit.units.cron`.
        timezone: The IANA time zone of the schedule.
        order: Relative paths in it start at the hub's folder.
        since: The time of the plan's creation or last run, in seconds since the epoch.
    """

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    cron: str
    timezone: str
    order: BackupOrder
    since: float

    def due(self) -> float | None:
        """Return the next backup's time, which is in the past if it was missed.

        Raises:
            CronError: The schedule or the time zone is invalid.
        """
        return next_cron(self.cron, self.timezone, self.since)


def read_plan(spaces: Path) -> HubPlan | None:
    """Return the plan in the folder of a service; None: there is none.

    Raises:
        BackupError: It cannot be read.
    """
    try:
        return HubPlan.model_validate_json((spaces / _PLAN).read_bytes())
    except FileNotFoundError:
        return None
    except (OSError, ValidationError) as error:
        raise BackupError(
            f"Cannot read {spaces / _PLAN}: {error}. Run `vgd backup --schedule` again."
        ) from None


def write_plan(spaces: Path, plan: HubPlan | None) -> None:
    """Save a hub's plan, or delete it if None; raise `BackupError` on failure."""
    try:
        if plan is None:
            (spaces / _PLAN).unlink(missing_ok=True)
        else:
            write_private(spaces / _PLAN, plan.model_dump_json(indent=1).encode())
    except OSError as error:
        raise BackupError(
            f"Cannot write {spaces / _PLAN}: {error.strerror}. Start the hub once, and run this "
            "as its account."
        ) from None
