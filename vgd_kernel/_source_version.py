"""The version of a source tree, which the build writes into the package's metadata.

pip upgrades only when versions differ, so different code must never share a version. The version in
``package.json`` is used as it is only for the tagged release:

=========================  ====================  ======================================
source tree                ``package.json``      version
=========================  ====================  ======================================
the tag ``v0.3.0``         ``0.3.0``             ``0.3.0``
a commit before it         ``0.3.0-dev``         ``0.3.0.dev20261226093000+g1a2b3c4d``
another commit             ``0.3.0``             ``0.3.0.post20261226093000+g1a2b3c4d``
modified, or without git   ``0.3.0-dev``         ``0.3.0.dev20261226093000+h5e6f7a8b``
an archive of the release  ``0.3.0``             ``0.3.0``
=========================  ====================  ======================================

The number is the time (UTC) of the commit or of the newest file: unlike a count of commits, it also
grows in shallow clones and source archives. The build loads this file alone, so it imports nothing
from the package.
"""

from __future__ import annotations

import hashlib
import json
import os
import subprocess
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

_SOURCES = ("labextension", "notebooks", "server_ext", "vgd_kernel")
_MANIFESTS = ("hatch_build.py", "package-lock.json", "package.json", "pyproject.toml")
_GENERATED = (
    "labextension/lib",
    "labextension/src/generated",
    "vgd_kernel/labextension",
    "vgd_kernel/notebook/static",
    "vgd_kernel/services/javascript/bundles",
)


def source_version(root: Path = Path(__file__).parents[1]) -> str:
    """Return the version of the source tree in a folder."""
    declared: str = json.loads((root / "package.json").read_bytes())["version"]
    release, is_development = declared.removesuffix("-dev"), declared.endswith("-dev")
    commit = _git(root, "log", "-1", "--no-show-signature", "--format=%ct %H")
    if commit and not _git(root, "status", "--porcelain", "--", *_SOURCES, *_MANIFESTS):
        if not is_development and f"v{release}" in _git(root, "tag", "--points-at").split():
            return release
        seconds, name = commit.split()
        time, label = float(seconds), f"g{name[:8]}"
    elif commit or is_development:
        files, digest = sorted(_source_files(root)), hashlib.sha256()
        for file in files:
            digest.update(file.relative_to(root).as_posix().encode() + b"\0" + file.read_bytes())
        time, label = max(file.stat().st_mtime for file in files), f"h{digest.hexdigest()[:8]}"
    else:
        return release
    kind = "dev" if is_development else "post"
    return f"{release}.{kind}{datetime.fromtimestamp(time, UTC):%Y%m%d%H%M%S}+{label}"


def _git(root: Path, *arguments: str) -> str:
    """Return git's output, or an empty string outside a checkout or without git."""
    if not (root / ".git").exists():  # git would describe a repository above the tree
        return ""
    try:
        command = ("git", *arguments)
        done = subprocess.run(command, cwd=root, capture_output=True, text=True, check=True)  # noqa: S603
    except (OSError, subprocess.CalledProcessError):
        return ""
    return done.stdout.strip()


def _source_files(root: Path) -> Iterator[Path]:
    yield from (root / name for name in _MANIFESTS if (root / name).is_file())
    for source in _SOURCES:
        for parent, folders, files in os.walk(root / source):
            folders[:] = [
                name
                for name in folders
                if not name.startswith((".", "__pycache__", "node_modules"))
                and Path(parent, name).relative_to(root).as_posix() not in _GENERATED
            ]
            paths = (Path(parent, name) for name in files if not name.endswith(".tsbuildinfo"))
            yield from filter(Path.is_file, paths)
