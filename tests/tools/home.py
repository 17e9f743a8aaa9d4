"""Gives the tests a temporary home folder, so that they neither read nor write the user's."""

import atexit
import os
import shutil
import tempfile
from pathlib import Path

CACHE = Path(__file__).parents[2] / ".venv/cache"
"""Packages and models that tests download. The Makefile's installation uses it too."""

INSTALLER_SETTINGS = (
    ".condarc", ".config/pip", ".config/uv", ".gitconfig", ".mambarc", ".npmrc", ".pip",
)  # fmt: skip
"""These stay visible, because they may name a company's package index or proxy."""


def replace() -> None:
    """Replace the home folder of this process and its children."""
    real, home = Path.home(), Path(tempfile.mkdtemp(prefix="vgd-home-"))
    atexit.register(shutil.rmtree, home, ignore_errors=True)
    (home / ".config").mkdir()
    for name in INSTALLER_SETTINGS:
        if (real / name).exists():
            (home / name).symlink_to(real / name)
    for name in ("XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_STATE_HOME", "IPYTHONDIR"):
        os.environ.pop(name, None)
    for name in ("JUPYTER_CONFIG_DIR", "JUPYTER_DATA_DIR", "VGD_STATE_DIR"):
        os.environ.pop(name, None)
    os.environ.update(
        HOME=str(home),
        XDG_CACHE_HOME=str(CACHE),
        npm_config_cache=str(CACHE / "npm"),
        CONDA_PKGS_DIRS=str(CACHE / "conda"),
    )
