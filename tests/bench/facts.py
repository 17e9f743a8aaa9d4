"""The commit, the machine and the peers' versions that figures are measured with."""

from __future__ import annotations

import json
import os
import platform
import subprocess
from importlib.metadata import version
from pathlib import Path

import psutil
from nodered.install import nodejs

LIBRARIES = ("pandas", "polars", "duckdb", "apsw", "psycopg", "langchain-openai", "langgraph")
GENERATED = ("README.md", "tests/bench/README.md", "tests/bench/RESULTS.md", "tests/bench/results")
"""Publishing writes these, so their changes do not count as changes of the checkout."""


def machine() -> str:
    """Return the processor, cores, memory, operating system and Python."""
    cpu = platform.processor() or platform.machine()
    facts = Path("/proc/cpuinfo")
    if facts.is_file():
        models = [line for line in facts.read_text().splitlines() if line.startswith("model name")]
        cpu = models[0].partition(":")[2].strip() if models else cpu
    try:
        system = platform.freedesktop_os_release()["PRETTY_NAME"]
    except OSError, KeyError:
        system = platform.system()
    memory_gib = psutil.virtual_memory().total / 2**30
    return (
        f"{cpu}, {os.cpu_count()} cores, {memory_gib:.0f} GiB of memory, {system}, "
        f"Python {platform.python_version()}"
    )


def peers() -> str:
    """Return the versions of the locked peers and Node.js. Other peers are named by their parts."""
    lock = json.loads((Path(__file__).parent / "nodered/package-lock.json").read_text("utf-8"))
    node_red = lock["packages"]["node_modules/node-red"]["version"]
    node = ".".join(map(str, nodejs().version))
    libraries = ", ".join(f"{name} {version(name)}" for name in LIBRARIES)
    return f"Node-RED {node_red} on Node.js {node}, {libraries}"


def commit(root: Path) -> str:
    """Return the commit of a checkout, or an empty string outside of one."""
    return _git(root, "rev-parse", "HEAD")[:10]


def changes(root: Path) -> str:
    """Return the uncommitted changes of a checkout, as git lists them."""
    return _git(root, "status", "--porcelain", "--", ".", *(f":!{path}" for path in GENERATED))


def _git(root: Path, *arguments: str) -> str:
    command = ["git", "-C", root, *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.rstrip()
