"""What the tests share: one checkout, and the wheel of it."""

from __future__ import annotations

import re
import shutil
import sys
from pathlib import Path

import pytest
from environments import ROOT, call, copy_sources

BUILT = (
    "vgd_kernel/labextension", "vgd_kernel/notebook/static",
    "vgd_kernel/services/javascript/bundles",
)  # fmt: skip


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
    """The tracked files, and the front end that `make` has built of them."""
    folder = copy_sources(tmp_path_factory.mktemp("checkout"))
    for name in BUILT:
        shutil.copytree(ROOT / name, folder / name)
    return folder


@pytest.fixture(scope="session")
def wheel(checkout: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The wheel that pip builds from the checkout."""
    folder = tmp_path_factory.mktemp("wheel")
    options = ("-q", "--no-deps", "--no-build-isolation", "-w", folder)
    call(sys.executable, "-m", "pip", "wheel", *options, checkout, cwd=folder)
    return next(folder.glob("*.whl"))
