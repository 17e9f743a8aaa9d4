"""Finds the Node-RED user directory that a flow file belongs to, and the nodes in it."""

import json
import os
import re
from collections.abc import Iterator, Sequence
from functools import lru_cache
from pathlib import Path

from vgd_kernel.features.community.installation import Installation
from vgd_kernel.features.community.js_literals import Tokens, expressions, literal, tokenize
from vgd_kernel.features.community.packages import (
    Package,
    modified_ns,
    package_at,
    packages_below,
    read_only,
)
from vgd_kernel.model.errors import PlatformError

PROJECTS_CONFIG = ".config.projects.json"

_SKIPPED = re.compile(r"\..*|lib|icons|node_modules|test|locales")
_SETS_NODES_DIR = re.compile(rb"^(?![ \t]*(//|/?\*)).*\bnodesDir\b", re.MULTILINE)
_PRINT_NODES_DIR = """
const folders = [require(process.argv[1]).nodesDir || []].flat();
process.stdout.write(`\\n${JSON.stringify(folders)}`, () => process.exit());
"""


def user_folder_of(folder: Path) -> Path:
    """Return the user directory of a flow's folder: itself, unless it is in a project."""
    if "projects" not in folder.parts:  # the usual case, and every lookup of a type asks
        return folder
    for parent in folder.parents:
        if parent.name == "projects" and modified_ns(parent.with_name(PROJECTS_CONFIG)):
            return parent.parent
    return folder


def may_have_nodes(folder: Path) -> bool:
    """Check cheaply whether a folder is worth searching."""
    names = ("node_modules", "nodes", "settings.js")
    return any(modified_ns(f"{folder}{os.sep}{name}") for name in names)  # faster than paths


def find_packages(
    folders: Sequence[Path], nodes_dirs: Sequence[Path], watched: list[Path]
) -> Iterator[Package]:
    """Yield what Node-RED would load, in order of precedence.

    Args:
        folders: The user directory, if there is one, and then the palette's folder.
        nodes_dirs: Node-RED's ``nodesDir``.
        watched: Receives paths, one of which is written whenever the result changes.
    """
    for folder in folders:
        modules = folder / "node_modules"
        watched += (folder / "package.json", modules, modules / ".package-lock.json")
        yield from _single_files(folder / "nodes", watched, skips_packages=False)
        yield from packages_below(modules)
        if folder != folders[0]:
            continue
        for other in nodes_dirs:
            modules = other / "node_modules"
            watched += (other / "package.json", modules)
            yield from _single_files(other, watched, skips_packages=True)
            if package := package_at(other):
                yield package
            else:
                yield from packages_below(modules if modified_ns(modules) else other)


def _single_files(root: Path, watched: list[Path], *, skips_packages: bool) -> Iterator[Package]:
    """Yield each script that has a form beside it, as a package that is named by its path."""
    watched.append(root)
    visited = set()
    for place, folders, files in os.walk(root, followlinks=True):
        folder = Path(place)
        if folder.resolve() in visited or (skips_packages and package_at(folder)):
            folders.clear()
            continue
        visited.add(folder.resolve())
        folders[:] = sorted(name for name in folders if not _SKIPPED.fullmatch(name))
        watched.append(folder)
        for script in (folder / name for name in sorted(files) if name.endswith((".js", ".cjs"))):
            if (form := script.with_suffix(".html")).name in files:
                watched += (script, form)
                name = script.relative_to(root.parent).as_posix()
                written_ns = max(modified_ns(script), modified_ns(form))
                yield Package(name, "", folder.resolve(), written_ns, True, script.name)


def nodes_dirs_of(folder: Path, installation: Installation, *, may_run: bool) -> tuple[Path, ...]:
    """Return the ``nodesDir`` of a folder's ``settings.js``, for commands that do not apply it.

    Raises:
        PlatformError: The file sets it, and cannot be evaluated.
    """
    file = folder / "settings.js"
    if not _sets_nodes_dir(file, modified_ns(file)):
        return ()
    try:
        if not may_run:
            return tuple((folder / name).resolve() for name in _written_nodes_dirs(file))
        output = read_only(installation, ("-e", _PRINT_NODES_DIR, file), (folder,))
        return tuple((folder / name).resolve() for name in json.loads(output))
    except (OSError, ValueError, TypeError) as error:
        raise PlatformError(
            f"Could not read nodesDir from {file} ({error}). Run these flows with vgd serve, or "
            f"move the nodes to {folder / 'nodes'}."
        ) from None


def _written_nodes_dirs(file: Path) -> Iterator[str]:
    tokens = tokenize(file.read_text("utf-8", errors="replace"))
    for at in (at for at, word in enumerate(tokens) if word.strip("'\"") == "nodesDir"):
        if tokens[at + 2 : at + 3] == ["["]:
            yield from map(_written_path, expressions(tokens, at + 3))
        else:
            yield _written_path(next(expressions(tokens, at + 2), ()))


def _written_path(tokens: Tokens) -> str:
    match tokens:
        case ["__dirname", "+", text]:
            parts = [".", literal([text])]
        case ["path", ".", "join" | "resolve", "(", "__dirname", *rest]:
            parts = [".", *map(literal, expressions(rest, 0))]
        case _:
            parts = [literal([word.replace("${__dirname}", ".") for word in tokens])]
    if not all(isinstance(part, str) for part in parts):
        raise ValueError("it is computed, and this command does not run the folder's code")
    return "/".join(parts)


@lru_cache(maxsize=32)
def _sets_nodes_dir(file: Path, _modified_ns: int) -> bool:
    try:
        return bool(_SETS_NODES_DIR.search(file.read_bytes()))
    except OSError:
        return False
