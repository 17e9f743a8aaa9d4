"""The worker's status file, which lets `vgd worker status` work without a network or server."""

import contextlib
import json
import os
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import psutil  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.system.files import read_json_object, write_private
from vgd_kernel.system.process import runs, start_time_s

FILE = "status.json"

REWRITE_S = 60.0
"""A report that has not changed is written this often: devices have SD cards, which wear out."""

SPARE_BYTES = 8192
"""Padding at the end of the file, which can be overwritten on a full disk to report that."""

Json = dict[str, Any]


class StatusFile:
    def __init__(self, folder: Path) -> None:
        self._path = folder / FILE
        self._facts: Mapping[str, Any] = {}
        self._written_s = 0.0
        self._process = {
            "pid": os.getpid(),
            "started": time.time(),
            "birth": _started_at(os.getpid()),
        }
        self.before = _read(self._path)

    def is_current(self, facts: Mapping[str, Any]) -> bool:
        """Return whether `write` would do nothing."""
        return facts == self._facts and time.monotonic() - self._written_s < REWRITE_S

    def write(self, facts: Mapping[str, Any], times: Mapping[str, Any]) -> None:
        """Write the file if ``facts`` changed; ``times`` alone triggers no write. Blocks."""
        if self.is_current(facts):
            return
        data = json.dumps({**self._process, **facts, **times, "written": time.time()}).encode()
        try:
            write_private(self._path, data + b" " * SPARE_BYTES)
        except OSError:
            with contextlib.suppress(OSError), self._path.open("r+b") as file:
                file.write(data.ljust(self._path.stat().st_size))
        self._facts, self._written_s = facts, time.monotonic()


def read_reports(workers: Path) -> list[Json]:
    """Return the status of each data directory, with ``home`` and ``is_running`` added."""
    reports = ((path.parent, _read(path)) for path in sorted(workers.glob(f"*/*/{FILE}")))
    return [
        {**report, "home": str(home), "is_running": _started_at(report["pid"]) == report["birth"]}
        for home, report in reports
        if report
    ]


def _read(path: Path) -> Json:
    report = read_json_object(path)
    return report if {"pid", "birth", "name", "flows"} <= report.keys() else {}


def _started_at(pid: int) -> int | None:
    """Return a start time that detects PID reuse, even after the clock was set."""
    try:
        process = psutil.Process(pid)
        return round(start_time_s(process)) if runs(process) else None
    except psutil.Error:
        return None
