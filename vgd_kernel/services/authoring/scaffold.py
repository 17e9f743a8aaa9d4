"""Generates a new node package from the files in ``template``."""

import keyword
import re
from collections.abc import Container
from importlib.metadata import version
from importlib.resources import files
from importlib.util import find_spec
from pathlib import Path
from string import Template

from vgd_kernel.model.document.wiring import is_structural
from vgd_kernel.model.errors import FlowError

MAX_NAME_LENGTH = 60

_FILES = {
    "pyproject.toml": "pyproject.toml",
    "README.md": "README.md",
    "LICENSE": "LICENSE",
    ".gitignore": "gitignore",
    ".github/workflows/ci.yml": "ci.yml",
    "docs/index.md": "index.md",
    "examples/@file.flow.json": "example.flow.json",
    "src/@module/__init__.py": "package.py",
    "src/@module/@file.py": "node.py",
    "tests/test_@file.py": "test.py",
}
"""Maps each path in the package to its template's name, without the ``.in`` suffix."""

_TAKEN_CLASSES = frozenset({"Context", "Message", "Node", "Receive", "None", "True", "False"})


class _Template(Template):
    delimiter = "@"  # GitHub's workflows and the shell use the dollar sign


def package_files(name: str, known_types: Container[str], year: int) -> dict[str, str]:
    """Return the files of a new package with one node type, by path.

    The module is ``vgd_NAME`` and the node type is ``NAME``; ``year`` is for the license.

    Raises:
        FlowError: The name is invalid, installed, or among ``known_types``.
    """
    if not re.fullmatch(r"[a-z][a-z0-9]*([-_][a-z0-9]+)*", name) or len(name) > MAX_NAME_LENGTH:
        raise FlowError(
            f"Invalid name {name!r}. Use at most {MAX_NAME_LENGTH} lowercase letters, digits and "
            "hyphens, starting with a letter, such as vgd-weather."
        )
    node_type = name.replace("_", "-").removeprefix("vgd-")
    file = node_type.replace("-", "_")
    module, class_name = f"vgd_{file}", file.title().replace("_", "")
    if not file.isidentifier() or keyword.iskeyword(file):
        raise FlowError(
            f"Invalid name {name!r}: {file!r} is not a valid module name. Choose another."
        )
    if node_type in known_types or is_structural(node_type):
        raise FlowError(f'The node type "{node_type}" already exists. Choose another name.')
    if find_spec(module) or name == "visualgriddev":
        raise FlowError(f"{name} or its module {module} is already installed. Choose another name.")
    installed = version("visualgriddev")
    major, minor = map(int, installed.split(".")[:2])
    oldest = f"{major}.{minor}.0.dev0" if ".dev" in installed else f"{major}.{minor}"
    values = {
        "name": name,
        "module": module,
        "type": node_type,
        "file": file,
        "Class": f"{class_name}Node" if class_name in _TAKEN_CLASSES else class_name,
        "versions": f">={oldest},<{major + 1}",
        "year": year,
    }
    templates = files(__package__) / "template"
    return {
        _Template(path).substitute(values): _Template(
            templates.joinpath(f"{template}.in").read_text("utf-8")
        ).substitute(values)
        for path, template in _FILES.items()
    }


def write_package(folder: Path, texts: dict[str, str]) -> None:
    """Write files into a folder that is new or empty; a fresh clone counts as empty.

    Raises:
        FlowError: Something is there already, or it cannot be written.
    """
    try:
        if folder.exists() and any(each.name != ".git" for each in folder.iterdir()):
            raise FlowError(f"{folder} is not empty. Choose a new or empty folder.")
        for path, text in texts.items():
            (folder / path).parent.mkdir(parents=True, exist_ok=True)
            (folder / path).write_text(text, "utf-8", newline="\n")
    except OSError as error:
        raise FlowError(
            f"Cannot write to {folder}: {error.strerror}. Choose a writable folder."
        ) from None
