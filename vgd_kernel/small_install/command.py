"""Installs VisualGridDev for a worker or `vgd serve`, without Jupyter, pandas, Plotly and uv."""

from __future__ import annotations

import argparse
import subprocess
import sys
import sysconfig
from pathlib import Path
from tempfile import TemporaryDirectory

from vgd_kernel.small_install.trimming import (
    remove_tests_and_sources,
    strip_libraries,
    zip_packages,
)
from vgd_kernel.small_install.wheel import write_small_wheel

_MARKER = "vgd-small-install"
"""A file in the environments that this command has created, and may therefore change."""

# This also compiles what a worker imports; its service account may be unable to write here.
_CHECK = """
import sys, vgd_kernel.app, vgd_kernel.cli.main, vgd_kernel.features.deployments.worker.worker
from vgd_kernel.model import installed
vgd_kernel.app.deployment_services()
installed().classes
sys.exit(str(installed().broken) if installed().broken else 0)
"""


def main(source: Path) -> int:
    """Install from a wheel or a source tree, and return the exit code."""
    parser = argparse.ArgumentParser(f"python {sys.argv[0]}", description=__doc__)
    parser.add_argument("folder", type=Path, help="the virtual environment to create or upgrade")
    folder = parser.parse_args().folder.resolve()
    if not source.is_file() and not (source / "pyproject.toml").is_file():
        parser.error("Run this from a wheel or a clone: python WHEEL/vgd_kernel/small_install DIR")
    try:
        folder.mkdir(parents=True, exist_ok=True)
        if any(folder.iterdir()) and not (folder / _MARKER).exists():
            parser.error(f"{folder} is neither empty nor a small install. Choose a new folder.")
        (folder / _MARKER).touch()
        _install(source, folder)
    except OSError as error:
        sys.exit(f"Cannot install: {error}. Choose a writable folder with 300 MB of free space.")
    return 0


def _install(source: Path, folder: Path) -> None:
    paths = sysconfig.get_paths("venv", {"base": str(folder), "platbase": str(folder)})
    programs, site = Path(paths["scripts"]), Path(paths["purelib"])
    python = (programs / "python", "-I")
    pip = (*python, "-B", "-m", "pip", "--disable-pip-version-check", "--no-cache-dir")
    if not any(site.glob("pip-*.dist-info")):
        if any(folder.glob("lib/*/site-packages/pip-*.dist-info")):
            sys.exit(f"{folder} was created with another version of Python. Choose a new folder.")
        _step(f"Creating {folder}", sys.executable, "-I", "-m", "venv", folder)
    with TemporaryDirectory() as work:
        if source.is_dir():
            _step("Building the wheel", *pip, "wheel", "--no-deps", "-w", work, source)
            (source,) = Path(work).glob("*.whl")
        wheel = write_small_wheel(source, Path(work, "small"))
        _step("Installing the packages", *pip, "install", "--no-compile", "--prefer-binary", wheel)
    remove_tests_and_sources(site)
    strip_libraries(site)
    zip_packages(site)
    # Bytecode without column numbers is smaller, and tracebacks still show their lines.
    _step("Checking the installation", *python, "-X", "no_debug_ranges", "-c", _CHECK)
    sys.stdout.write(
        f"Installed. Add {programs} to your PATH, and then run `vgd serve flows.json`, or the "
        "command that `vgd ca token NAME` prints on the server.\n"
    )


def _step(title: str, *command: str | Path) -> None:
    print(f"{title}...", flush=True)  # noqa: T201 - a command line
    if subprocess.run(command, check=False).returncode:  # noqa: S603 - Python and pip
        sys.exit(f"{title} failed. Fix the error above, and run this command again.")
