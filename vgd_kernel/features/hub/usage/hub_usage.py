"""Aggregates the limits and usage of all spaces in the hub's service.

The service merges each running space's ledger into its own, so it also covers idle spaces and those
of removed users.
"""

import contextlib
import json
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from pydantic import BaseModel, ConfigDict, Field

from vgd_kernel.features.hub.space_lists import KNOWN, read_names
from vgd_kernel.features.hub.spaces.locks import SpaceLocks
from vgd_kernel.features.hub.usage.ledger import Ledger, days_of, report
from vgd_kernel.features.hub.usage.limits import FILE, RESOURCES, LimitFile, effective_limits
from vgd_kernel.features.hub.usage.policy import Kind
from vgd_kernel.system.files import write_private

COLLECT_EVERY_S = 30.0
"""How often the service asks the running spaces."""

MAX_ROWS = 200_000


class _Named(BaseModel):
    model_config = ConfigDict(allow_inf_nan=False, defer_build=True)

    kind: Kind
    name: str = Field(max_length=1000)


class _Row(_Named):
    now: dict[str, float]
    limits: dict[str, float]


class _Day(_Named):
    day: str = Field(pattern=r"^\d{4}-\d\d-\d\d$")
    cpu_s: float
    memory_byte_s: float
    worker_s: float
    runs: int = Field(ge=0, le=10**12)
    run_s: float
    memory_peak: float
    disk_peak: float
    note: str = Field(max_length=5000)


class SpaceReport(BaseModel):
    """A space's usage report, which is untrusted because its owner can run code there."""

    model_config = ConfigDict(defer_build=True)

    rows: list[_Row] = Field(max_length=MAX_ROWS)
    days: list[_Day] = Field(max_length=MAX_ROWS)


class HubUsage:
    """Hub-wide usage and limits. Methods block, and raise `PlatformError` on file errors."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self.limits = LimitFile(folder / FILE)
        self._ledger = Ledger(folder / "usage.sqlite")
        self._present = folder / "usage-now.json"

    def take(self, reports: Mapping[str, SpaceReport]) -> None:
        """Store the reports of running spaces; other spaces retain only their disk usage."""
        resting = {*read_names(self._folder / KNOWN), *SpaceLocks(self._folder).all()} - {*reports}
        present = [_as_idle(row) for row in self._read()[1] if row["space"] in resting]
        for space, answer in reports.items():
            self._ledger.merge({**day.model_dump(), "space": space} for day in answer.days)
            present += [{**row.model_dump(), "space": space} for row in answer.rows]
        with contextlib.suppress(OSError):  # the ledger reports folder errors
            write_private(self._present, json.dumps([time.time(), present]).encode())

    def report(self, begin_s: float, end_s: float) -> dict[str, Any]:
        """Return the ``/usage`` response for all spaces."""
        now_s, (asked_s, present) = time.time(), self._read()
        if now_s - asked_s > 4 * COLLECT_EVERY_S:  # the service does not run
            present = [_as_idle(row) for row in present]
        table = self.limits.read()
        for row in present:
            if row.get("rests"):
                flow = None if row["kind"] == "space" else row["name"]
                row["limits"] = effective_limits({}, table, row["space"], flow).to_json()
        span = days_of(begin_s, end_s, now_s)
        return report(span, self._ledger.between(*span), present)

    def _read(self) -> tuple[float, list[dict[str, Any]]]:
        try:
            asked_s, present = json.loads(self._present.read_bytes())
        except OSError, ValueError:
            return 0.0, []
        return asked_s, present


def _as_idle(row: dict[str, Any]) -> dict[str, Any]:
    now = {**dict.fromkeys(RESOURCES, 0), "disk": row["now"].get("disk", 0)}
    return {**row, "now": now, "rests": True}
