"""Lists the flow files below a server's root folder."""

import logging
import os
from collections import deque
from pathlib import Path
from typing import Any

from jupyter_server.services.contents.filemanager import FileContentsManager
from jupyter_server.services.contents.manager import ContentsManager
from jupyter_server.utils import ensure_async
from tornado import web

SUFFIXES = (".flow.json", "flows.json")

MAX_FOLDERS = 50_000
"""The most folders that a listing scans on disk. That takes a few seconds."""

MAX_REQUESTS = 300
"""The most folders requested from another contents manager, which may call a cloud API."""

SKIPPED = frozenset({"node_modules", "__pycache__", "site-packages", "venv"})

Listing = tuple[list[dict[str, Any]], int]
"""The flow files, and the number of folders that were not scanned."""

logger = logging.getLogger(__name__)


def flows_on_disk(manager: FileContentsManager) -> Listing:
    """Scan the disk for flow files. A contents manager would also inspect all other files."""
    root = Path(manager.root_dir)
    files: list[dict[str, Any]] = []
    folders, scanned = deque([""]), set[tuple[int, int]]()
    while folders and len(scanned) < MAX_FOLDERS:
        path = folders.popleft()
        try:
            facts = (root / path).stat()
            if (facts.st_dev, facts.st_ino) in scanned:
                continue  # already reached through a link, maybe a cycle
            scanned.add((facts.st_dev, facts.st_ino))
            with os.scandir(root / path) as entries:
                for entry in entries:
                    name, below = entry.name, f"{path}/{entry.name}".lstrip("/")
                    hidden = not manager.allow_hidden and name.startswith(".")
                    if hidden or not manager.should_list(name):
                        continue
                    if name.endswith(SUFFIXES) and entry.is_file():
                        modified = entry.stat().st_mtime
                        files.append({"path": below, "name": name, "modified": modified})
                    elif name not in SKIPPED and entry.is_dir():
                        folders.append(below)
        except OSError as error:  # deleted, or not readable
            logger.debug("%s is not listed: %s", path, error)
    return files, len(folders)


async def flows_of(manager: ContentsManager) -> Listing:
    """List the flow files through a contents manager with any storage backend."""
    files: list[dict[str, Any]] = []
    folders, scanned = deque([""]), 0
    while folders and scanned < MAX_REQUESTS:
        scanned += 1
        path = folders.popleft()
        try:
            folder = await ensure_async(manager.get(path, type="directory", content=True))
        except web.HTTPError as error:
            logger.debug("%s is not listed: %s", path, error)
            continue
        for entry in folder["content"]:
            if entry["type"] == "directory" and entry["name"] not in SKIPPED:
                folders.append(entry["path"])
            elif entry["name"].endswith(SUFFIXES):
                modified = entry["last_modified"].timestamp()
                files.append({"path": entry["path"], "name": entry["name"], "modified": modified})
    return files, len(folders)
