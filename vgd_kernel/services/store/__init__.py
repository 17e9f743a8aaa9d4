"""What survives a restart: one SQLite file with deployments, their journals, jobs and runs."""

from vgd_kernel.features.deployments.store.copies import CopyTable, PlacedCopy
from vgd_kernel.features.deployments.store.deployments import Deployment, DeploymentTable, Revision
from vgd_kernel.features.deployments.store.journal import Cursor, JournalTable, Record
from vgd_kernel.features.deployments.store.state import StateChanges, StateKey, StateTable
from vgd_kernel.features.jobs.store.job_files import JobFileTable, Marks
from vgd_kernel.features.jobs.store.jobs import DueJob, JobTable, Turn
from vgd_kernel.features.jobs.store.notices import NoticeTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.services.store.config import StoreSettings
from vgd_kernel.services.store.database import Database, UnwritableError
from vgd_kernel.services.store.store import StateInUseError, Store

__all__ = (
    "CopyTable",
    "Cursor",
    "Database",
    "Deployment",
    "DeploymentTable",
    "DueJob",
    "JobFileTable",
    "JobTable",
    "JournalTable",
    "Marks",
    "NoticeTable",
    "PlacedCopy",
    "Record",
    "Revision",
    "RunTable",
    "StateChanges",
    "StateInUseError",
    "StateKey",
    "StateTable",
    "Store",
    "StoreSettings",
    "Turn",
    "UnwritableError",
)
