"""What the tests share: one checkout, built once, and installed once as a Binder does it."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from importlib.metadata import version
from pathlib import Path

import pytest
from environments import ROOT, UV, call, install, make_environment, share_bytecode


@pytest.fixture(scope="session")
def constraints(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The lock's versions without hashes, which pip refuses for a folder."""
    text = (ROOT / "requirements.lock").read_text("utf-8")
    pins = re.findall(r"^([\w.\-\[\]]+==[^\s\\]+)( ;[^\\\n]*)?", text, re.M)
    file = tmp_path_factory.mktemp("lock") / "constraints.txt"
    file.write_text("".join(f"{pin}{marker}\n" for pin, marker in pins), "utf-8")
    return file


@pytest.fixture(scope="session")
def checkout(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The tracked files, and npm's packages as `make` installed them: nothing is built."""
    folder = tmp_path_factory.mktemp("checkout")
    listed = subprocess.run(
        ["git", "ls-files"], cwd=ROOT, capture_output=True, text=True, check=True
    )
    for name in listed.stdout.splitlines():
        if (ROOT / name).exists():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(ROOT / name, folder / name)
    packages = ROOT / "node_modules"
    may_link = packages.stat().st_dev == folder.stat().st_dev
    subprocess.run(["cp", "-al" if may_link else "-a", packages, folder], check=True)
    # what a build writes into must not be the files of the project
    shutil.rmtree(folder / "node_modules/.cache", ignore_errors=True)
    (folder / "node_modules/.package-lock.json").unlink()
    shutil.copy(packages / ".package-lock.json", folder / "node_modules")
    return folder


@pytest.fixture(scope="session")
def wheel(checkout: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The wheel that pip builds from the checkout; `installed` has it fetch its tools, too."""
    folder = tmp_path_factory.mktemp("wheel")
    options = ("-q", "--no-deps", "--no-build-isolation", "-w", folder)
    call(sys.executable, "-m", "pip", "wheel", *options, checkout, cwd=folder)
    return next(folder.glob("*.whl"))


@pytest.fixture(scope="session")
def installed(
    wheel: Path, checkout: Path, constraints: Path, tmp_path_factory: pytest.TempPathFactory
) -> Path:
    """Programs of a fresh environment in which ``binder/postBuild`` has installed the checkout.

    The front end that `wheel` built still lies in the checkout and is not built again. What the
    wheel asks for is there already; pip looks whether it is all, and would get the rest. So are
    the packages of npm that `make` has installed by the same script.
    """
    programs = make_environment(tmp_path_factory.mktemp("fresh"))
    extras = "ai,agents,nodejs,serving,sql,tables"
    asked = (f"pip=={version('pip')}", f"visualgriddev[{extras}] @ {wheel.as_uri()}")
    install(programs, "-c", constraints, *asked)
    call(UV, "pip", "uninstall", "--python", programs / "python", "visualgriddev", cwd=programs)
    share_bytecode(programs)
    shared = programs.with_name("share") / "visualgriddev"
    shared.mkdir(parents=True, exist_ok=True)
    for packages in Path(sys.prefix).glob("share/visualgriddev/*/node_modules"):
        (shared / packages.parent.name).symlink_to(packages.parent)
    call(
        checkout / "binder/postBuild",
        cwd=checkout, programs=programs, PIP_CONSTRAINT=str(constraints),
    )  # fmt: skip
    return programs
