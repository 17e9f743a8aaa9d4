"""What the figures were measured on."""

from __future__ import annotations

import os
import platform
import subprocess
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

HERE = Path(__file__).parent


def machine() -> dict[str, Any]:
    """Return processor, cores, Python and operating system."""
    cpu = platform.processor() or platform.machine()
    facts = Path("/proc/cpuinfo")
    if facts.is_file():
        models = [line for line in facts.read_text().splitlines() if line.startswith("model name")]
        cpu = models[0].partition(":")[2].strip() if models else cpu
    try:
        system = platform.freedesktop_os_release()["PRETTY_NAME"]
    except (OSError, KeyError):
        system = platform.system()
    return {
        "cpu": cpu,
        "cores": os.cpu_count(),
        "python": platform.python_version(),
        "implementation": platform.python_implementation(),
        "os": system,
    }


def commit() -> str:
    """Return the commit of the checkout, empty outside of one."""
    command = ["git", "-C", str(HERE), "rev-parse", "--short", "HEAD"]
    try:
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()
    except OSError:
        return ""


def stamp() -> dict[str, str]:
    """Return what each row records of its measurement, since a run replaces only some rows."""
    return {"commit": commit(), "cpu": machine()["cpu"]}


def origin(rows: Iterable[Mapping[str, Any]], usual_cpu: str) -> str:
    """Return the commits of some rows, each with its processor if that is not the usual one."""
    stamps = dict.fromkeys((row["commit"], row["cpu"]) for row in rows)
    return ", ".join(id if cpu == usual_cpu else f"{id} on {cpu}" for id, cpu in stamps)
