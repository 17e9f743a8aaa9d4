"""Finds the flows file, credentials file and secret of a Node-RED project.

Source: Node-RED, ``storage/localfilesystem/projects``. Version control is left to git itself.
"""

import logging
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from vgd_kernel.features.community.user_folder import PROJECTS_CONFIG
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.json_text import read_json

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Project:
    """One project.

    Attributes:
        name: The name of its folder.
        packages: The version range of each package that it depends on.
        secret: Encrypts the credentials; empty if they are not encrypted.
    """

    name: str
    flows: Path
    credentials: Path
    packages: Mapping[str, str]
    secret: str = field(repr=False)

    def warn_of_missing(self, folders: Collection[Path]) -> None:
        """Log the dependencies that are in no ``node_modules`` of some folders."""
        missing = [
            f"'{name}@{versions}'"
            for name, versions in self.packages.items()
            if name != "node-red" and not any((f / "node_modules" / name).is_dir() for f in folders)
        ]
        if missing:
            logger.warning(
                "The project needs packages that are not installed. Run: vgd palette add %s",
                " ".join(missing),
            )


def find_project(
    folder: Path, file: Path | None, *, is_enabled: bool, root: Path | None = None, name: str = ""
) -> Project | None:
    """Return the project to serve; None for a plain flows file.

    Args:
        folder: The user directory.
        file: The command's argument, absolute: a flows file, or a project's name or folder.
        is_enabled: ``editorTheme.projects.enabled``. Without it, only a path selects a project.
        root: ``editorTheme.projects.path``.
        name: ``flowFile``, which may name a project.

    Raises:
        FlowError: The project's files are missing or invalid.
    """
    root = root or folder / "projects"
    inside = file.relative_to(root).parts if file and file.is_relative_to(root) else ()
    if not (is_enabled or (inside and (folder / PROJECTS_CONFIG).exists())):
        return None
    config = _read(folder / PROJECTS_CONFIG)
    if file is not None and inside:
        project = _load(root / inside[0], config)
        return project if file.is_dir() or file == project.flows else None
    name, active = file.name if file else name, config.get("activeProject")
    if name and (root / name).is_dir():
        return _load(root / name, config)
    if active and file is not None and file.exists():
        logger.warning(
            'Running %s instead of the active project "%s". To run the project: vgd serve %s',
            file.name, active, root / active,
        )  # fmt: skip
        return None
    return _load(root / active, config) if active else None


def _load(folder: Path, config: Mapping[str, Any]) -> Project:
    own = (config.get("projects") or {}).get(folder.name) or {}
    file = folder / str(own.get("rootPath") or "").lstrip("/") / "package.json"
    manifest = _read(file)
    try:
        names = manifest["node-red"]["settings"]
        paths = [(file.parent / names[key]).resolve() for key in ("flowFile", "credentialsFile")]
    except LookupError, TypeError:
        paths = []
    if not paths or not all(path.is_relative_to(folder.resolve()) for path in paths):
        raise FlowError(
            f'The project "{folder.name}" cannot be opened: {file} must name a flowFile and a '
            "credentialsFile inside the project, under node-red.settings. Fix or restore that file."
        )
    packages, secret = manifest.get("dependencies") or {}, own.get("credentialSecret") or ""
    return Project(folder.name, paths[0], paths[1], packages, str(secret))


def _read(file: Path) -> dict[str, Any]:
    try:
        value = read_json(file.read_bytes().removeprefix(b"\xef\xbb\xbf"), str(file))
    except FileNotFoundError:
        return {}
    except OSError as error:
        raise FlowError(
            f"Could not read {file}: {error.strerror}. Check its permissions."
        ) from None
    return value if isinstance(value, dict) else {}
