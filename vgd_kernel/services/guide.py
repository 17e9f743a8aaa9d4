"""Locates the guide's notebooks in the checkout or the installed package."""

from importlib.metadata import files
from pathlib import Path

from vgd_kernel.model.errors import PlatformError

FIRST = "00_first_flow.ipynb"

_KINDS = (
    "*.ipynb", "*.flow.json", "*.csv", "*.xlsx", "hub/*.py", "pipeline/*.ipynb",
    "images/*.png", "images/*.gif", "reference/*.md", "shop_api.py",
)  # fmt: skip


def guide_folder() -> Path:
    """Return the guide's folder in the source checkout, or else in the installation.

    Raises:
        PlatformError: The guide is missing.
    """
    in_checkout = Path(__file__).parents[2] / "notebooks"
    if (in_checkout / FIRST).is_file():
        return in_checkout
    for file in files("visualgriddev") or ():
        if file.name == FIRST and (path := Path(str(file.locate()))).is_file():
            return path.resolve().parent
    raise PlatformError(
        "The guide (share/visualgriddev/guide) is missing from this installation. Reinstall the "
        "visualgriddev package."
    )


def guide_files() -> dict[str, Path]:
    """Return its notebooks and what they need, by their paths in it; raises as `guide_folder`."""
    folder = guide_folder()
    paths = sorted(path for kind in _KINDS for path in folder.glob(kind))
    return {path.relative_to(folder).as_posix(): path for path in paths}
