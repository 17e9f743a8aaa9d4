"""Activates a flow's Python environment in a worker, after any lockdown is applied."""

from __future__ import annotations

import importlib
import os
import pkgutil
import site
import sys
import traceback
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path
from types import ModuleType
from typing import Any

_replaced: list[ModuleType] = []
"""Modules removed from ``sys.modules``, which the platform's code still uses."""


class _RevisionFinder:
    """Loads a revision's modules as if they were in the flow's folder.

    Code finds its data through ``__file__``, and what it wrote into the cache would be lost.
    """

    def __init__(self, modules: Path, folder: Path) -> None:
        self._modules, self._folder = modules, folder

    def find_spec(
        self, name: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        entries = []
        for entry in sys.path if path is None else path:
            if (place := Path(entry).resolve()).is_relative_to(self._folder):
                entries.append(str(self._modules / place.relative_to(self._folder)))
            entries.append(entry)
        spec = PathFinder.find_spec(name, entries, target)
        file = Path(spec.origin or "") if spec else Path()
        if spec and file.suffix == ".py" and file.is_relative_to(self._modules):
            original = self._folder / file.relative_to(self._modules)
            # A package that is only in the cache has its data there
            if original.parent == self._folder or original.is_file():
                spec.origin = str(original)
        return spec


def activate(packages: str, modules: str, names: list[str], folder: str = "") -> None:
    """Put packages and modules after the standard library, and before what is installed here."""
    installed = (index for index, entry in enumerate(sys.path) if entry.endswith("-packages"))
    first = next(installed, len(sys.path))
    sys.path[first:first] = filter(None, (packages, modules))
    sys.dont_write_bytecode = True  # it would miss an edit within the same second
    own = {*names, *(module.name for module in pkgutil.iter_modules([modules] if modules else []))}
    own -= {*sys.stdlib_module_names, "vgd_kernel", "__main__"}
    _replaced.extend(sys.modules.pop(n) for n in tuple(sys.modules) if n.partition(".")[0] in own)
    if folder and modules != folder:
        finder = _RevisionFinder(Path(modules), Path(folder).resolve())
        sys.meta_path.insert(sys.meta_path.index(PathFinder), finder)
    importlib.invalidate_caches()
    if packages:
        site.addsitedir(packages)


def mismatch_advice(error: BaseException) -> str:
    """Return what to append to an error that arose in the import of an undeclared package."""
    for frame, _ in traceback.walk_tb(error.__traceback__):
        code = frame.f_code
        is_installed = any(part.endswith("-packages") for part in Path(code.co_filename).parts)
        if code.co_name == "<module>" and is_installed:
            name = frame.f_globals["__name__"].partition(".")[0]
            return (
                f" ({name} comes from the machine, and may not work with the declared versions. "
                "Add its package to the python environment node.)"
            )
    return ""


def move_in(path: str, directory: str, former: dict[str, Any], variables: dict[str, str]) -> None:
    """Set the working directory, import path and variables of an unsandboxed worker."""
    from vgd_kernel.engine.folder import RunFolder
    from vgd_kernel.model.runtime.folders import current
    from vgd_kernel.system import patches

    os.environ.update(variables)
    os.chdir(directory)
    sys.path += [path, *former]
    if former and directory == path:
        folder = RunFolder(Path(path), {Path(old): tuple(kinds) for old, kinds in former.items()})
        patches.runs.acquire()  # for the life of this worker
        folder.prepare_code()
        current.folder = folder
