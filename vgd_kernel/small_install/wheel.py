"""Derives the wheel of a small install, whose metadata requires only what it installs.

So ``pip check`` passes there, and adding an extra does not bring JupyterLab.
"""

from __future__ import annotations

import hashlib
import re
from base64 import urlsafe_b64encode
from collections.abc import Iterable, Sequence
from pathlib import Path
from zipfile import ZIP_STORED, ZipFile

FULL = "full"
"""The extra that names the dependencies which a small install omits."""

_REQUIRES = "Requires-Dist: "


def _name(requirement: str) -> str:
    return re.sub(r"[-_.]+", "-", re.split(r"[^\w.-]", requirement)[0]).lower()


def _extra(requirement: str) -> str:
    return match[1] if (match := re.search(r"extra == ['\"]([^'\"]+)", requirement)) else ""


def omitted_names(requirements: Iterable[str]) -> set[str]:
    """Return the packages that a small install omits, given a wheel's ``Requires-Dist``."""
    return {_name(line) for line in requirements if _extra(line) == FULL}


def small_requirements(requirements: Sequence[str]) -> list[str]:
    """Move each omitted dependency, with its version range, into the extras that name it."""
    omitted, result = omitted_names(requirements), []
    for line in requirements:
        if _extra(line) or _name(line) not in omitted:
            result.append(line)
            continue
        package, _, marker = line.partition(";")
        condition = f"({marker.strip()}) and " if marker else ""
        extras = {_extra(other) for other in requirements if _name(other) == _name(line)} - {""}
        result += (f"{package}; {condition}extra == '{extra}'" for extra in sorted(extras))
    return result


def write_small_wheel(wheel: Path, folder: Path) -> Path:
    """Copy a wheel into another folder with `small_requirements`, and return the copy."""
    folder.mkdir(parents=True, exist_ok=True)
    with ZipFile(wheel) as source, ZipFile(folder / wheel.name, "x") as target:
        (path,) = (name for name in source.namelist() if name.endswith(".dist-info/METADATA"))
        metadata = _small_metadata(source.read(path).decode()).encode()
        digest = urlsafe_b64encode(hashlib.sha256(metadata).digest()).decode().rstrip("=")
        record, row = path.replace("METADATA", "RECORD"), f"{path},sha256={digest},{len(metadata)}"
        rows = re.sub(f"(?m)^{re.escape(path)},.*", row, source.read(record).decode())
        changed = {path: metadata, record: rows.encode()}
        for entry in source.infolist():
            target.writestr(entry, changed.get(entry.filename) or source.read(entry), ZIP_STORED)
    return folder / wheel.name


def _small_metadata(text: str) -> str:
    head, _, description = text.partition("\n\n")
    lines = head.splitlines()
    requirements = [line.removeprefix(_REQUIRES) for line in lines if line.startswith(_REQUIRES)]
    lines = [line for line in lines if not line.startswith(_REQUIRES)]
    lines += (_REQUIRES + line for line in small_requirements(requirements))
    return "\n".join([*lines, "", description])
