"""Fresh environments, and programs in them as a person's shell runs them."""

from __future__ import annotations

import contextlib
import os
import shutil
import subprocess
import sys
import sysconfig
import venv
from pathlib import Path

ROOT = Path(__file__).parents[2]
UV = Path(sys.executable).with_name("uv")


def shell_variables(programs: Path, **more: str) -> dict[str, str]:
    """Variables of a shell in which an environment is active, and Jupyter has not started it.

    Its pip compiles nothing: that takes a minute, and a test imports a small part.
    """
    kept = {k: v for k, v in os.environ.items() if not k.startswith(("JUPYTER", "VIRTUAL"))}
    path = f"{programs}{os.pathsep}{kept['PATH']}"
    return {**kept, "PATH": path, "PIP_COMPILE": "0", **more}


def call(
    *command: str | Path, cwd: Path, check: bool = True, programs: Path | None = None, **more: str
) -> str:
    """Run a command and return what it printed.

    Args:
        command: Program and arguments.
        cwd: Its folder.
        check: It must succeed.
        programs: Folder of the environment's programs; that of the command when absent.
        more: Further variables.
    """
    done = subprocess.run(
        [str(part) for part in command],
        cwd=cwd, env=shell_variables(programs or Path(command[0]).parent, **more),
        capture_output=True, text=True, check=False,
    )  # fmt: skip
    assert not check or done.returncode == 0, f"{command}: {done.stdout}\n{done.stderr}"
    return done.stdout + done.stderr


def copy_sources(folder: Path) -> Path:
    """Copy the tracked files into a folder, and return it."""
    for name in call("git", "ls-files", cwd=ROOT).splitlines():
        if (ROOT / name).exists():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(ROOT / name, folder / name)
    return folder


def install(programs: Path, *asked: str | Path) -> None:
    """Install packages by uv, in a tenth of pip's time: it links those that `make` installed."""
    call(UV, "pip", "install", "-q", "--python", programs / "python", *asked, cwd=programs)


def make_environment(folder: Path) -> Path:
    """Make an empty virtual environment and return the folder of its programs."""
    venv.create(folder, symlinks=True)
    return folder / "bin"


def share_bytecode(programs: Path) -> None:
    """Link our bytecode of the packages that an environment has too, to save compiling them again.

    Python uses a file only if the time and the size of its source match.
    """
    ours = Path(sysconfig.get_path("purelib"))
    theirs = programs.parent / ours.relative_to(sys.prefix)
    for file in ours.rglob(f"*.{sys.implementation.cache_tag}.pyc"):
        link = theirs / file.relative_to(ours)
        with contextlib.suppress(OSError):  # not installed there, or another file system
            link.parent.mkdir(exist_ok=True)
            link.hardlink_to(file)
