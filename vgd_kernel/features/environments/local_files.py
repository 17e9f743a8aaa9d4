"""Finds files in a flow's folder: by pattern, or because its code imports them."""

import glob
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path

from vgd_kernel.toolkit.python.code_analysis import python_paths


def matching_paths(folder: Path, pattern: str) -> list[Path]:
    names = glob.iglob(pattern, root_dir=folder, recursive=True)  # noqa: PTH207 - skips hidden files
    return [folder / name for name in names if "__pycache__" not in name]


def files_in(path: Path, pattern: str = "**") -> list[Path]:
    return list(filter(Path.is_file, [path, *matching_paths(path, pattern)]))


def imported_files(folder: Path, sources: Iterable[str]) -> Iterator[Path]:
    """Return the files of the folder's modules and packages that the sources import directly."""
    names = {name for source in sources for name in python_paths(source).modules}
    for name in names - sys.stdlib_module_names - {"vgd_kernel"}:
        is_package = (folder / name / "__init__.py").is_file()
        yield from files_in(folder / f"{name}.py")
        if (folder / name).is_dir():
            yield from files_in(folder / name, "**" if is_package else "**/*.py")
