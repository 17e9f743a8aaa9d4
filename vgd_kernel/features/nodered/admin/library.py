"""``/library/local``: the editor's saved flows and snippets, stored in ``lib/TYPE``.

A file of any type except ``flows`` starts with its metadata as comments: ``// name: value``.
Source: Node-RED, ``storage/localfilesystem/library.js``.
"""

import asyncio
import re
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.request import AdminRequest, empty_answer, json_answer
from vgd_kernel.features.nodered.runtime.errors import RefusedError
from vgd_kernel.services.json_text import make_pretty, write_json
from vgd_kernel.services.network.responses import Answer

LIBRARY = "local"

_FACT = re.compile(r"// (\w+): (.*)")


async def read(api: AdminApi, request: AdminRequest) -> Answer:
    """Return a file, or a folder's subfolder names followed by its files' metadata."""
    return await asyncio.to_thread(_read, api, request)


async def save(api: AdminApi, request: AdminRequest) -> Answer:
    return await asyncio.to_thread(_save, api, request)


def _read(api: AdminApi, request: AdminRequest) -> Answer:
    root, path = _place(api, request)
    flows = request.params["type"] == "flows"
    if flows and not path.exists() and path.with_name(f"{path.name}.json").is_file():
        path = path.with_name(f"{path.name}.json")
    if path.is_file():
        text = path.read_text("utf-8")
        kind = "application/json" if flows else "text/plain"
        body = text if flows else "".join(_split(text)[1])
        return 200, (("Content-Type", kind),), body.encode()
    if path.is_dir():
        return json_answer(_listed(path))
    if path == root:
        return json_answer([])
    raise RefusedError(f"Nothing is stored under {request.params.get('0', '')!r}.", code="ENOENT")


def _save(api: AdminApi, request: AdminRequest) -> Answer:
    root, path = _place(api, request)
    if path == root:
        raise RefusedError("No name was provided; expected /library/local/TYPE/NAME.")
    if request.params["type"] == "flows":
        path = path if path.suffix == ".json" else path.with_name(f"{path.name}.json")
        content = make_pretty(write_json(request.data()))
    else:
        facts = request.fields()
        text = str(facts.pop("text", ""))
        content = "".join([*map(_metadata_line, facts.items()), text]).encode()
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
    except OSError as error:
        raise RefusedError(
            f"Could not save {request.params['0']!r}: {error.strerror}. Use a different name.",
            code="EIO",
        ) from None
    return empty_answer()


def _place(api: AdminApi, request: AdminRequest) -> tuple[Path, Path]:
    """Return the library folder for the request's type, and the requested path inside it.

    Raises:
        RefusedError: No such library, or the path leads out of it.
    """
    library = request.params["library"]
    if library != LIBRARY:
        raise RefusedError(f'Unknown library: "{library}"; expected "{LIBRARY}".')
    top = (api.files.folder / "lib").resolve()
    root = (top / request.params["type"]).resolve()
    path = (root / unquote(request.params.get("0") or "").strip("/")).resolve()
    if root.parent != top or (path != root and root not in path.parents):
        text = "The path is outside the library."
        raise RefusedError(text, status=403, code="forbidden")
    return root, path


def _listed(folder: Path) -> list[Any]:
    shown = sorted(item for item in folder.iterdir() if not item.name.startswith("."))
    folders: list[Any] = [item.name for item in shown if item.is_dir()]
    files = [{**_split(item.read_text("utf-8"))[0], "fn": item.name} for item in shown
             if item.is_file()]  # fmt: skip
    return folders + files


def _split(text: str) -> tuple[dict[str, str], list[str]]:
    """Split a file into its leading metadata and the remaining lines."""
    lines = text.splitlines(keepends=True)
    facts: dict[str, str] = {}
    for index, line in enumerate(lines):
        match = _FACT.match(line)
        if match is None:
            return facts, lines[index:]
        facts[match[1]] = match[2]
    return facts, []


def _metadata_line(pair: tuple[str, Any]) -> str:
    name, value = pair
    return f"// {name}: {' '.join(str(value).splitlines())}\n"
