"""Handles the ``files.*`` requests, with which a canvas browses, locates and uploads files.

The process that runs the flow answers them, because only it knows where relative paths start.
"""

import asyncio
import base64
import filecmp
import os
import shutil
import tempfile
from collections.abc import Callable, Mapping
from itertools import count, islice
from pathlib import Path, PurePath
from typing import IO, Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection.questions import Ask
from vgd_kernel.system.paths import relative_path
from vgd_kernel.toolkit.runtime.folders import absolute_file, folder_of

MAX_LISTED = 2000
"""Entries of one folder that are sent; a search finds the others."""

MAX_UPLOAD_BYTES = 2**30

_MAX_SCANNED = 200_000
_MAX_OPEN_UPLOADS = 8


class FlowFiles:
    """Answers the ``files.*`` questions for one flow."""

    def __init__(self, services: Callable[[], Mapping[type, Any]]) -> None:
        """``services`` returns the run's services, which define the base of relative paths."""
        self._services = services
        self._uploads: dict[str, IO[bytes]] = {}

    def questions(self) -> dict[str, Ask]:
        def threaded(answer: Callable[..., Any]) -> Ask:
            async def ask(**args: Any) -> Any:
                try:
                    return await asyncio.to_thread(answer, **args)
                except OSError as error:
                    place = f"{error.filename}: " if error.filename else ""
                    raise FlowError(f"{place}{error.strerror or error}.") from None

            return ask

        answers = {"list": self.list_folder, "locate": self.locate, "upload": self.upload}
        return {f"files.{name}": threaded(answer) for name, answer in answers.items()}  # type: ignore[arg-type]  # their signatures differ

    def _folder(self) -> Path:
        return folder_of(self._services().__getitem__).path.absolute()

    def _base(self) -> Path | None:
        """Return where relative paths start; None if a setting makes that depend on the node."""
        data_folder = absolute_file(self._services().__getitem__, "", checked=False)
        return data_folder if data_folder.resolve() == self._folder().resolve() else None

    def list_folder(self, path: str = "", beside: str = "", search: str = "") -> dict[str, Any]:
        """Return the nearest existing folder of a field's path, and that folder's entries.

        Args:
            path: The value; it may be a pattern or name a file that does not exist.
            beside: A file in whose folder the field's paths start, if not in the flow's.
            search: Only entries with this text in their name are listed.
        """
        base = (self._folder() / beside).parent if beside else self._base()
        start = Path(os.path.expanduser("" if "://" in path else path))  # noqa: PTH111 - never raises
        start = ((base or self._folder()) / start).resolve() if ".." in start.parts else start
        start = (base or self._folder()) / start
        folder = next(each for each in (start, *start.parents) if os.path.isdir(each))  # noqa: PTH112 - never raises
        with os.scandir(folder) as listing:
            entries = [
                (not os.path.isdir(each), each.name)  # noqa: PTH112 - never raises
                for each in islice(listing, _MAX_SCANNED)
                if search.casefold() in each.name.casefold()
                and (search.startswith(".") or not each.name.startswith((".", "__pycache__")))
            ]
        entries.sort(key=lambda entry: (entry[0], entry[1].casefold()))
        return {
            "folder": _named(folder, base),
            "parent": None if folder == folder.parent else _named(folder.parent, base),
            "entries": [
                {"name": name, "path": _named(folder / name, base), "isFolder": not is_file}
                for is_file, name in entries[:MAX_LISTED]
            ],
            "more": max(0, len(entries) - MAX_LISTED),
        }

    def locate(self, root: str, path: str) -> str:
        """Convert a path from JupyterLab's file browser to the path that the flow should use.

        Args:
            root: The root folder of the Jupyter server.
            path: The file's path below it, with or without the name of a drive.

        Raises:
            FlowError: The kernel does not see that file.
        """
        for name in (path, path.partition(":")[2]):
            if (file := Path(root).expanduser() / name).is_file():
                return _named(file, self._base(), Path(root).expanduser())
        raise FlowError(
            f"The kernel cannot find {path} in {root}. Download the file and drop it from your "
            "desktop instead."
        )

    def upload(self, id: str, name: str, size: int, offset: int, data: str) -> str | None:
        """Receive a chunk of a file; after the last one, store it and return the flow's path to it.

        No file is ever replaced: one with the same content is used, or the new one gets a number.

        Args:
            id: The same for all chunks of a file.
            offset: Where the chunk belongs.
            data: The chunk in base64.

        Raises:
            FlowError: The file is too large, or a chunk is missing.
        """
        if size > MAX_UPLOAD_BYTES:
            raise FlowError(
                f"{name} is larger than 1 GiB. Copy it to the server, then drag it from the file "
                "browser."
            )
        if offset == 0:
            if len(self._uploads) >= _MAX_OPEN_UPLOADS:  # their pages were closed
                self._uploads.pop(next(iter(self._uploads))).close()
            self._uploads[id] = tempfile.TemporaryFile(dir=self._folder())  # noqa: SIM115 - spans calls
        draft = self._uploads.get(id)
        if draft is None or draft.tell() != offset:
            raise FlowError(f"The upload of {name} was interrupted. Drop the file again.")
        draft.write(base64.b64decode(data))
        if draft.tell() < size:
            return None
        with self._uploads.pop(id):
            return _named(_store(draft, self._folder(), PurePath(name).name), self._base())


def _store(draft: IO[bytes], folder: Path, name: str) -> Path:
    stem, dot, suffixes = name.partition(".")
    taken = []
    for number in count(1):
        file = folder / (name if number == 1 else f"{stem}-{number}{dot}{suffixes}")
        try:
            with file.open("xb") as target:
                try:
                    draft.seek(0)
                    shutil.copyfileobj(draft, target)
                    target.flush()
                except OSError:
                    file.unlink()
                    raise
            break
        except FileExistsError:
            taken.append(file)
    for other in taken:
        if other.is_file() and filecmp.cmp(other, file, shallow=False):
            file.unlink()
            return other
    return file


def _named(file: Path, base: Path | None, *roots: Path) -> str:
    """Return a file's path relative to ``base``, or absolute if they share no top-level folder."""
    if base is None:
        return file.as_posix()
    if not file.is_relative_to(base):  # the system resolves links before it applies ".."
        file, base = file.parent.resolve() / file.name, base.resolve()
        is_served = any(base.is_relative_to(root.resolve()) for root in roots)
        if file.anchor != base.anchor or (not is_served and file.parts[:2] != base.parts[:2]):
            return file.as_posix()
    name = relative_path(file, base)
    return f"./{name}" if name.startswith(("~", " ", '"')) else name
