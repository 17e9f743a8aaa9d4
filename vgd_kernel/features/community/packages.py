"""Finds the Node-RED packages in a folder, and reads the node types that they declare.

Forms are scripts, so Node.js evaluates them (``scripts/describe.js``). The result is cached in a
file per package version, so later palette loads do not start Node.js.
"""

import hashlib
import json
import os
import re
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.community.installation import SCRIPTS, Installation
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.process import run

DESCRIBE_S = 60.0
"""The timeout for all forms of one package. Each of their scripts gets one second."""

_DESCRIBE = SCRIPTS / "describe.js"


@dataclass(frozen=True, slots=True)
class Package:
    """An installed package.

    Attributes:
        modified_ns: When its ``package.json`` or a form was last modified.
        has_nodes: False if it has only plugins.
        script: The file name of a node that is only a script and a form. Such a node is named by
            its path, which npm would not accept, and has no version.
    """

    name: str
    version: str
    folder: Path
    modified_ns: int
    has_nodes: bool
    script: str = ""

    @property
    def source(self) -> Path:
        """The path that Node.js loads: the folder, or the single script."""
        return self.folder / self.script


def package_at(folder: Path) -> Package | None:
    """Return the package in a folder, if its manifest has a ``node-red`` section."""
    file = folder / "package.json"
    try:
        data = file.read_bytes()
        manifest = json.loads(data) if b'"node-red"' in data else {}
        sets = manifest["node-red"].get("nodes") or {}
        forms = [(folder / path).with_suffix(".html") for path in sets.values()]
        name, version = str(manifest["name"]), str(manifest.get("version", ""))
    except OSError, ValueError, LookupError, TypeError, AttributeError:
        return None  # Node-RED skips it too
    written_ns = max(map(modified_ns, (file, *forms)))
    return Package(name, version, folder.resolve(), written_ns, bool(sets))


def packages_below(modules: Path) -> Iterator[Package]:
    """Yield the packages for Node-RED in a folder such as ``node_modules``."""
    files = sorted((*modules.glob("[!.@]*/package.json"), *modules.glob("@*/*/package.json")))
    return filter(None, (package_at(file.parent) for file in files))


def packages_in(folder: Path) -> Iterator[Package]:
    return packages_below(folder / "node_modules")


def modified_ns(path: Path | str) -> int:
    """Return when a path was last written; 0 if it cannot be found."""
    try:
        return os.stat(path).st_mtime_ns  # noqa: PTH116 - every lookup of a type asks this
    except OSError:
        return 0


def read_only(
    installation: Installation, arguments: Sequence[str | Path], readable: Sequence[Path]
) -> bytes:
    """Run Node.js with no permission to write or spawn; return its last line of output.

    Raises:
        PlatformError: There is no Node.js.
        ValueError: It failed; the text is the reason.
    """
    nodejs = installation.nodejs()
    roots = {path for path in readable if not any(other in path.parents for other in readable)}
    allowed = (f"--allow-fs-read={path}" for path in roots)
    options = ("--permission", *allowed)
    try:
        result = run((nodejs.path, *options, *arguments), timeout_s=DESCRIBE_S)
        result.check_returncode()
    except (OSError, subprocess.SubprocessError) as error:
        output = (getattr(error, "stderr", None) or b"").decode(errors="replace")
        thrown = re.search(r"^\w*Error\b.*", output, re.MULTILINE)
        raise ValueError(thrown[0] if thrown else output.strip()[-300:] or error) from None
    return bytes(result.stdout).rpartition(b"\n")[2]


def describe(
    package: Package, installation: Installation, *, may_run: bool = True
) -> Mapping[str, Any]:
    """Return the ``describe.js`` output for a package. Without ``may_run``, only if cached.

    Raises:
        PlatformError: It is not in the cache, and there is no Node.js or that fails.
    """
    key = hashlib.sha256(repr(package).encode() + _DESCRIBE.read_bytes()).hexdigest()[:32]
    file = installation.cache / "types" / f"{key}.json"
    with suppress(OSError, ValueError):
        return dict(json.loads(file.read_bytes()))
    if not may_run:
        return {}
    libraries = (path for path in package.folder.parents if path.name == "node_modules")
    readable = (package.folder, SCRIPTS, *libraries)  # a subflow module may need its dependencies
    try:
        output = read_only(installation, (_DESCRIBE, package.folder, package.script), readable)
        description = dict(json.loads(output))
    except ValueError as reason:
        raise PlatformError(
            f"Could not read the forms of {package.name} ({reason}). Reinstall the package."
        ) from None
    with suppress(OSError):  # read-only folder: the next process tries again
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(output)  # a partial write is invalid JSON, and is redone
    return description
