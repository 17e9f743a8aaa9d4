"""Installs the packages by ``vgd palette add``, and has a process of its own run their flows."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from figures import Measure, Row

from community.flows import FLOWS

PALETTE = Path(__file__).parents[2] / "artifacts" / "community"
"""Stays between runs: only what is missing is installed."""


def add_packages(packages: list[str]) -> None:
    """Install packages into `PALETTE`."""
    command = [sys.executable, "-m", "vgd_kernel.cli.main", "palette", "add", "--yes", *packages]
    variables = {**os.environ, "VGD_PALETTE_DIR": str(PALETTE)}
    subprocess.run(command, env=variables, check=True, stdout=subprocess.DEVNULL)


def community_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Popular packages.

    `vgd palette add` installs each package into `tests/artifacts/community`, without install
    scripts, and a small flow uses it against local servers. The figure is the elapsed time from the
    start of the flow, including Node.js, to the expected result. Any other result fails the run.
    """
    packages = list(FLOWS)[-2:] if quick else list(FLOWS)
    with tempfile.TemporaryDirectory() as state:
        variables = {
            **os.environ,
            "VGD_PALETTE_DIR": str(PALETTE),
            "VGD_STATE_DIR": state,
            "VGD_HTTP_PORT": "0",
        }
        if missing := [name for name in packages if not (PALETTE / "node_modules" / name).is_dir()]:
            add_packages(missing)
        variables["PYTHONPATH"] = str(Path(__file__).parents[2] / "tools")
        command = [sys.executable, "-m", "community.flows", *packages]
        with subprocess.Popen(
            command, env=variables, cwd=Path(__file__).parents[1], stdout=subprocess.PIPE
        ) as process:
            for line in process.stdout or ():
                name, seconds = json.loads(line)
                yield Row(name, "s", seconds)
        if process.returncode:
            raise subprocess.CalledProcessError(process.returncode, command)


PARTS: dict[str, Measure] = {"community": community_rows}
"""Part to what measures it."""
