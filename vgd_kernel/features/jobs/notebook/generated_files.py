"""Chooses the file for a flow that has none, when it is scheduled or shared.

That is ``NAME.flow.json``, or ``NAME-2.flow.json`` and so on if the name belongs to another flow or
another job runs that file. A receipt in the user's state folder says which notebook or script wrote
a file, so that running it again updates the file instead of adding one.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.jobs.receipts import (
    FLOWS,
    current_source,
    is_same_source,
    read_receipt,
    receipts_folder,
)
from vgd_kernel.notebook.drawn.notebook import notebook_elsewhere, this_notebook
from vgd_kernel.notebook.drawn.record import digest
from vgd_kernel.services.server_discovery import path_on_server
from vgd_kernel.system.files import write_atomic

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client

Json = Mapping[str, Any]

_SUFFIX = ".flow.json"


def flow_folder() -> Path:
    """Return the folder in which this notebook or script writes the files of its flows."""
    return (notebook_elsewhere() or Path()).parent


def scheduled_file(file: Path) -> Path:
    """Return the file that jobs run when they cannot run the flow file itself."""
    return file.with_name(f"{file.name.removesuffix(_SUFFIX)}.scheduled{_SUFFIX}")


def runs_file(job: Json, file: Path, server: Client, space: str) -> bool:
    target = Path(job["target"])
    if space.startswith("@"):  # a group's space has a copy
        return target.name == file.name
    path = Path(path_on_server(file.resolve(), server.url))
    # the path stays absolute if the server's root folder is unknown
    is_same = path.parts[-len(target.parts) :] == target.parts if path.root else path == target
    return is_same or (bool(space) and target == file)


def jobs_by_file(servers: Mapping[str, Client]) -> Callable[[Path], list[Json]]:
    """Return a function that lists the jobs that run a file, given the servers by their space."""
    jobs = [{**job, "space": space} for space, server in servers.items() for job in server.jobs()]
    return lambda file: [
        job for job in jobs if runs_file(job, file, servers[job["space"]], job["space"])
    ]


class GeneratedFiles:
    """The files that a flow may be written to; each includes its `scheduled_file`."""

    def __init__(self, folder: Path, name: str, entries: Sequence[Json]) -> None:
        self._stem = folder / name
        self._name = name
        self._tabs = _tabs(entries)
        self._version = digest(json.dumps(entries, sort_keys=True, default=repr))
        self._source = source_fields()

    def choose(
        self,
        jobs_of: Callable[[Path], Sequence[Json]],
        job: str = "",
        *,
        is_named: bool = False,
        ids: Collection[str] | None = None,
    ) -> tuple[Path, list[Json]]:
        """Return the file to write, and the jobs that must switch to it.

        These are the flow's own jobs whose present file another job also runs.

        Args:
            jobs_of: Returns the jobs that run a file.
            job: Name of the job that is scheduled. Without one, no job's file is changed.
            is_named: The user gave that name, so it is the same job in any notebook or script.
            ids: The IDs of the jobs that may change, if they are not identified by their name.
        """
        switching: list[Json] = []
        usable: list[Path] = []
        for file in self._candidates():
            jobs = [*jobs_of(file), *jobs_of(scheduled_file(file))]
            receipt = _receipt(file)
            own = [each for each in jobs if each["name"] == job]
            if own and not self._may_update(file, receipt, is_named=is_named):
                own = []
            if ids is not None:
                own = [each for each in jobs if each["id"] in ids]
            is_ours = self._wrote(file, receipt)
            is_current = is_ours and receipt.get("version") == self._version
            if own and (len(own) == len(jobs) or is_current):
                return file, switching
            switching += own
            if is_current or (not jobs and (is_ours or not _contents(file))):
                usable.append(file)
            if usable and not jobs and not receipt and not _contents(file):
                break
        return usable[0], switching

    def own(self) -> Path | None:
        """Return the first file that this notebook or script wrote for the flow, if any."""
        return next(self.all_own(), None)

    def all_own(self) -> Iterator[Path]:
        """Yield the files that this notebook or script wrote for the flow."""
        for file in self._candidates():
            receipt = _receipt(file)
            if self._is_own(receipt):
                yield file
            if not receipt and not _contents(file):
                break

    def _is_own(self, receipt: Json) -> bool:
        return receipt.get("flow") == self._name and is_same_source(receipt, self._source)

    def note(self, file: Path, origin: Json) -> None:
        """Record that the flow was written to a file. `renamed_flows` explains the origin."""
        receipt = {**self._source, "flow": self._name, "version": self._version}
        if origin:
            receipt["origin"] = origin
        with suppress(OSError):  # without a receipt, the job's name still identifies the file
            place = _receipt_file(file)
            place.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            write_atomic(place, json.dumps(receipt | {"contents": _contents(file)}).encode())

    def _candidates(self) -> Iterator[Path]:
        yield Path(f"{self._stem}{_SUFFIX}")
        yield from (Path(f"{self._stem}-{number}{_SUFFIX}") for number in count(2))

    def _wrote(self, file: Path, receipt: Json) -> bool:
        """Return whether this notebook or script wrote a file that is still unchanged."""
        return self._is_own(receipt) and is_unchanged(file, receipt)

    def _may_update(self, file: Path, receipt: Json, *, is_named: bool) -> bool:
        """Return whether the file of a job with the same name belongs to this flow."""
        if receipt:
            source = current_source(receipt)
            is_missing = source is not None and not source.is_file()  # it may have moved here
            return is_named or is_missing or is_same_source(receipt, self._source)
        for each in (file, scheduled_file(file)):  # without a receipt, as after a move
            with suppress(OSError, ValueError, TypeError, AttributeError):
                if self._tabs & _tabs(json.loads(each.read_bytes())):
                    return True
        return not _contents(file)


def _tabs(entries: Sequence[Json]) -> set[str]:
    return {str(entry.get("id")) for entry in entries if entry.get("type") == "tab"}


def source_fields() -> dict[str, Any]:
    """Return the ``source`` notebook or script of this process (or empty), and its ``inode``."""
    notebook = this_notebook()
    file = notebook.file if notebook else getattr(sys.modules.get("__main__"), "__file__", None)
    fields: dict[str, Any] = {"source": str(Path(file).resolve()) if file else ""}
    with suppress(OSError):
        fields["inode"] = Path(file).stat().st_ino if file else 0
    return fields


def files_of_source() -> Iterator[tuple[Path, Json]]:
    """Yield the files that this notebook or script wrote for any flow, with their receipts."""
    source, folder = source_fields(), flow_folder()
    for place in sorted(receipts_folder(FLOWS).glob("*.json")):
        receipt = read_receipt(place)
        if receipt.get("contents") and is_same_source(receipt, source):
            name = next(iter(receipt["contents"])).replace(f".scheduled{_SUFFIX}", _SUFFIX)
            if _receipt_file(folder / name) == place:
                yield folder / name, receipt


def is_unchanged(file: Path, receipt: Json) -> bool:
    """Return whether a file is as it was when its receipt was written."""
    return receipt.get("contents") == _contents(file)


def _contents(file: Path) -> dict[str, str]:
    """Return the digests of a file and its scheduled file, as far as they exist."""
    contents = {}
    for each in (file, scheduled_file(file)):
        try:
            contents[each.name] = digest(each.read_text("utf-8", "replace"))
        except OSError:
            if each.is_symlink() or each.exists():
                contents[each.name] = ""
    return contents


def _receipt_file(file: Path) -> Path:
    return receipts_folder(FLOWS) / f"{digest(str(file.resolve()))}.json"


def _receipt(file: Path) -> Json:
    return read_receipt(_receipt_file(file))
