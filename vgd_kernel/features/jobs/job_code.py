"""The code of a job: its notebook or flow, and the local files that it uses.

Outputs, formatting and data files do not count.
"""

from __future__ import annotations

import hashlib
import json
import os
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.running.cache import canvas_changes, local_code
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.flow import FlowDocument

CODE_SUFFIXES = (".json", ".ipynb", ".py", ".R", ".sh")


def text_of(file: Path) -> str:
    """Return the content of a file; an empty string if it cannot be read."""
    try:
        return file.read_text("utf-8")
    except (OSError, ValueError):
        return ""


def listing(file: Path, text: str) -> str:
    """Return only the code in a file's content, in lines that can be diffed."""
    try:
        if file.suffix == ".json":
            entries = FlowDocument.from_json(text).canonical()
            return json.dumps([*map(_without_credentials, entries)], indent=1, ensure_ascii=False)
        if file.suffix == ".ipynb":
            return "\n".join(_notebook_lines(file, json.loads(text)))
    except (FlowSyntaxError, ValueError, LookupError, TypeError, AttributeError):
        pass  # it does not run, either
    return text


def _without_credentials(entry: dict[str, Any]) -> dict[str, Any]:
    return (
        {**entry, "credentials": sorted(entry["credentials"])} if "credentials" in entry else entry
    )


def _notebook_lines(file: Path, notebook: dict[str, Any]) -> list[str]:
    notebook.setdefault("metadata", {})
    lines = [f"# kernel: {notebook['metadata'].get('kernelspec', {}).get('name', '')}"]
    for cell in notebook["cells"]:
        tags = cell.get("metadata", {}).get("tags", ())
        lines += [" ".join(("# %%", cell["cell_type"], *tags)), "".join(cell["source"])]
    if changes := canvas_changes(file, notebook):
        lines += ["# %% canvas", json.dumps(changes, indent=1, ensure_ascii=False)]
    return lines


def digest(text: str) -> str:
    """Return the SHA-256 of a text."""
    return hashlib.sha256(text.encode(errors="backslashreplace")).hexdigest()


def file_digest(file: Path) -> str:
    """Return the digest of the code in a file."""
    try:
        return digest(listing(file, file.read_bytes().decode(errors="backslashreplace")))
    except OSError:
        return ""


def used_files(target: Path, text: str, root: Path) -> set[Path]:
    """Return the modules, scripts, flows and notebooks that a content of a target seems to use."""
    files, pending = {target}, [(target, text)]
    while pending:
        file, content = pending.pop()
        if not file.parent.is_dir():
            continue
        named = {file.parent / name for name in local_code(file, [listing(file, content)])}
        for step in _steps(content) if file.suffix == ".json" else ():
            named |= {Path(os.path.normpath(folder / step)) for folder in (file.parent, root)}
        for other in named - files:
            files.add(other)
            if other.suffix in (".json", ".ipynb"):  # `local_code` follows modules itself
                pending.append((other, text_of(other)))
    return {file for file in files - {target} if os.path.isfile(file)}  # noqa: PTH113


def _steps(text: str) -> list[str]:
    try:
        entries = FlowDocument.from_json(text)
    except FlowSyntaxError:
        return []
    return [str(entry.get("notebook")) for entry in entries if entry["type"] == "notebook"]
