"""Finds what a notebook's kernel has imported, and whether a warm parent could have done that.

Importing a library early is the same as importing it in a cell only if the notebook has changed
nothing that imports depend on: the environment, ``sys.path`` and the installed packages.
"""

import hashlib
import os
import re
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

PACKAGES = frozenset({
    # the kernel
    "IPython", "asttokens", "comm", "debugpy", "decorator", "executing", "ipykernel", "jedi",
    "parso", "pexpect", "prompt_toolkit", "ptyprocess", "pure_eval", "pygments", "stack_data",
    "wcwidth",
    # data, and what these libraries import
    "PIL", "_plotly_utils", "annotated_types", "bottleneck", "cloudpickle", "dateutil", "joblib",
    "narwhals", "numexpr", "numpy", "orjson", "packaging", "pandas", "plotly", "polars",
    "_polars_runtime_32", "pyarrow", "pydantic", "pydantic_core", "pytz", "scipy", "six",
    "sklearn", "threadpoolctl", "typing_extensions", "typing_inspection", "tzdata",
})  # fmt: skip
"""The packages that a warm parent may import. They work after a fork, and their import neither
reads the working directory nor registers anything with the kernel, as Matplotlib's does."""

OBSERVER = """
import os, sys

changes, variables = [], dict(os.environ)

def caller():
    frame = sys._getframe(2)
    while frame.f_back and frame.f_globals.get("__name__") in ("os", "collections.abc"):
        frame = frame.f_back
    return str(frame.f_globals.get("__name__")).partition(".")[0]

def hear(event, arguments):
    if event in ("os.putenv", "os.unsetenv", "os.chdir") and not changes:
        if caller() not in libraries:
            changes.append(event)

def report():
    from IPython.display import JSON

    files = {
        name: getattr(module, "__file__", None)
        for name, module in list(sys.modules.items())
        if name.partition(".")[0] in packages
        and getattr(getattr(module, "__spec__", None), "name", None) == name
    }
    path = [str(entry) for entry in sys.path if entry]
    return JSON({"changes": changes, "variables": variables, "path": path, "files": files})

sys.addaudithook(hear)
sys.vgd_imports = report
"""
"""Runs in a kernel before the first cell. `OBSERVED` then evaluates to the kernel's report."""

OBSERVER_NAMES = {
    "packages": sorted(PACKAGES),
    # They set variables in the parent too. IPython does so for the user, as with %env.
    "libraries": sorted(PACKAGES - {"IPython"}),
}

OBSERVED = "__import__('sys').vgd_imports()"

_KERNEL_VARIABLES = frozenset({
    "CLICOLOR", "CLICOLOR_FORCE", "FORCE_COLOR", "GIT_PAGER", "JPY_PARENT_PID", "MPLBACKEND",
    "PAGER", "PYDEVD_USE_FRAME_EVAL", "TERM",
})  # fmt: skip
"""The variables that every kernel sets as it starts."""

_INSTALLED = re.compile(r".*/(?:site|dist)-packages/([^/.]+)")
_STANDARD_LIBRARY = f"{Path(os.__file__).parent}/"


@dataclass(frozen=True, slots=True)
class Imports:
    """The modules that a warm parent imports, and where they come from.

    Attributes:
        path: ``sys.path``, without the working directory.
        stamp: The `package_stamp` of that path.
    """

    modules: tuple[str, ...]
    path: tuple[str, ...]
    stamp: str


def imports_of(
    report: Mapping[str, Any], environment: Mapping[str, str], stamp: str
) -> Imports | None:
    """Return the imports in a kernel's report, or None if later runs must start cold.

    Args:
        report: The value of `OBSERVED` after the last cell.
        environment: The variables that the kernel was started with.
        stamp: The `package_stamp` before the first cell.
    """
    files = {name: file for name, file in report["files"].items() if file}
    has_changed = (
        report["changes"]
        or differing_names(report["variables"], environment) - _KERNEL_VARIABLES  # startup files
        or report["path"] != sys.path
        or package_stamp(sys.path) != stamp
        or any(package_of(file) not in PACKAGES for file in files.values())
    )
    return None if has_changed else Imports(tuple(sorted(files)), tuple(sys.path), stamp)


def differing_names(one: Mapping[str, str], other: Mapping[str, str]) -> set[str]:
    """Return the variables in which two environments differ."""
    return {name for name, _ in one.items() ^ other.items()}


def package_of(file: str) -> str:
    """Return the installed package that has a file; "" for the standard library, else the file."""
    if match := _INSTALLED.match(file):
        return match[1]
    return "" if file.startswith(_STANDARD_LIBRARY) else file


def package_stamp(path: Sequence[str]) -> str:
    """Return a digest that changes when a package on an import path is installed or removed."""
    stamps = []
    for folder in path:
        with suppress(OSError), os.scandir(folder) as entries:
            stamps += [
                (entry.path, entry.inode(), entry.stat().st_mtime_ns)
                for entry in entries
                if entry.name.endswith((".dist-info", ".egg-info", ".pth"))
            ]
    return hashlib.sha256(repr(sorted(stamps)).encode()).hexdigest()
