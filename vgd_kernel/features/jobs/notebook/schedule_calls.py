"""Tracks which cell's ``schedule()`` call created a job, so that a rerun updates that job.

A receipt in the user's state folder links each job to a notebook and a cell. It is not in the
notebook, so a copy of the notebook has no jobs. Receipts hold only digests of a call's arguments,
which may contain secrets.
"""

import json
import logging
import re
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any
from uuid import uuid4

from vgd_kernel.features.jobs.notebook.generated_files import source_fields
from vgd_kernel.features.jobs.receipts import JOBS, is_same_source, read_receipt, receipts_folder
from vgd_kernel.notebook.drawn.notebook import Cell, kernel_id, running_cell, this_notebook
from vgd_kernel.notebook.drawn.record import digest
from vgd_kernel.system.files import read_json_object, write_atomic

_WORD = re.compile(r"""(?<=["'])[^"'\n]+(?=["'])|\b\d+\b""")
"""Matches strings and numbers in both Python and JSON."""

_CALL = re.compile(r"^(?!\s*#).*\bschedule\(", re.MULTILINE)
_CALL_IN_LOOP = re.compile(r"\bfor\b.*(?:\n+[ \t].*)*\bschedule\(|\bschedule\(.*\bfor\b")

_SESSION = uuid4().hex

_executions: dict[str, tuple[str, list[str]]] = {}
"""For each cell that scheduled in this kernel: its latest execution, and the IDs of its jobs."""


@dataclass(frozen=True, slots=True)
class Receipt:
    """The call that created a job or last updated it.

    Attributes:
        cell: The cell's key; see `_key_of`.
        position: How many jobs the cell had scheduled before.
        arguments: Digests of the name, the target, the parameters and the trigger.
        literals: Digests of the cell's literals that the arguments contain, with their counts.
        settings: The names of the further job settings that the call gave.
    """

    job: str
    space: str
    cell: str
    position: int
    arguments: list[str]
    literals: dict[str, int]
    settings: list[str]


class ScheduleCall:
    """One ``schedule()`` call in a cell of an interactive kernel."""

    def __init__(
        self, cell: Cell, space: str, targets: Sequence[str], plan: Mapping[str, Any]
    ) -> None:
        """``targets`` has the file, the flow's name or both, and ``plan`` has the other fields."""
        self._cell, self._key, self._space = cell, _key_of(cell), space
        self._settings = sorted(plan)
        self._has_name, self._has_file = bool(plan["name"]), bool(Path(targets[0]).suffix)
        self._targets = {digest(json.dumps(each, ensure_ascii=False)) for each in targets}
        arguments = plan["name"], targets[0], plan.get("parameters", {}), plan["trigger"]
        texts = [json.dumps(each, default=repr, ensure_ascii=False) for each in arguments]
        self._arguments = [digest(text) for text in texts]
        words = Counter(_WORD.findall(cell.source))
        self._words = {digest(word): count for word, count in words.items()}
        self._literals = {digest(w): n for w, n in words.items() if any(w in t for t in texts)}
        if _executions.get(self._key, ("",))[0] != cell.execution:
            _executions[self._key] = cell.execution, []
        self._scheduled = _executions[self._key][1]
        stored = {file: each for file, each in _receipts().items() if each.space == space}
        self._files, self.receipts = list(stored), list(stored.values())

    @classmethod
    def current(
        cls, space: str, targets: Sequence[str], plan: Mapping[str, Any]
    ) -> ScheduleCall | None:
        """Return the running call, or None in a script or a notebook that runs unattended."""
        cell = running_cell()
        return None if cell is None or cell.is_unattended else cls(cell, space, targets, plan)

    def previous(self, jobs: Collection[str]) -> Receipt | None:
        """Return the receipt of this call's job, given the IDs of the jobs that exist."""
        receipts = [each for each in self.receipts if each.job not in self._scheduled]
        own = [each for each in receipts if each.cell == self._key]
        source = self._cell.source
        can_repeat = source.count("schedule(") > 1 or _CALL_IN_LOOP.search(source)
        if has_several := can_repeat or len(own) + len(self._scheduled) > 1:
            own = [each for each in own if not self._is_of_another_call(each, len(own))]
        if has_several or self._has_file:  # otherwise the cell's only flow may have been renamed
            own = [each for each in own if self._shares_name_or_target(each)]
        best = max(own or self._orphans(receipts), key=self._similarity, default=None)
        if best is not None and best.job not in jobs:  # the job was deleted
            self._forget(best)
            return None
        return best

    def _forget(self, receipt: Receipt) -> None:
        with suppress(OSError):
            self._files[self.receipts.index(receipt)].unlink()

    def _similarity(self, receipt: Receipt) -> tuple[list[bool], int]:
        return self._equal_arguments(receipt), -receipt.position

    def _equal_arguments(self, receipt: Receipt) -> list[bool]:
        equal = [a == b for a, b in zip(self._arguments, receipt.arguments, strict=True)]
        equal[1] = receipt.arguments[1] in self._targets
        return equal

    def _shares_name_or_target(self, receipt: Receipt) -> bool:
        name, target, *_ = self._equal_arguments(receipt)
        return target or (name and self._has_name)

    def _is_of_another_call(self, receipt: Receipt, remaining: int) -> bool:
        """Return whether a later call of the cell, or another item of its loop, owns a job."""
        name, target, parameters, trigger = self._equal_arguments(receipt)
        if name and target and parameters and trigger:
            return False
        if remaining > 1 and not name and not (target and parameters):
            return True
        is_intact = all(self._words.get(word, 0) >= n for word, n in receipt.literals.items())
        return is_intact and bool(receipt.literals.keys() - self._literals.keys())

    def _orphans(self, receipts: list[Receipt]) -> list[Receipt]:
        """Return the receipts of the same job from cells that are gone or have a new ID."""
        cells = {*_executions, *_cell_ids(self._cell)}
        orphans = [
            each
            for each in receipts
            if each.cell not in cells and all(self._equal_arguments(each)[:2])
        ]
        identical = [each for each in orphans if all(self._equal_arguments(each))]
        return identical or (orphans if len(orphans) == 1 else [])

    def record(self, job: str, previous: Receipt | None) -> None:
        """Link a job to this call, in place of its previous receipt."""
        position = len(self._scheduled)
        self._scheduled.append(job)
        receipt = Receipt(
            job, self._space, self._key, position, self._arguments, self._literals, self._settings
        )
        file = receipts_folder(JOBS) / f"{uuid4().hex}.json"
        if previous is not None:
            file = self._files[self.receipts.index(previous)]
        try:
            file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            write_atomic(file, json.dumps({**_notebook(), "call": asdict(receipt)}).encode())
        except OSError as error:
            logging.getLogger(__name__).warning(
                "Could not record which cell scheduled this job (%s). Pass replace=True so that "
                "running the cell again does not add another job.",
                error,
            )


def orphaned_jobs(sources: Mapping[str, str]) -> set[str]:
    """Return the jobs whose calls are gone, given the text of the notebook's cells by ID."""
    calling = {id for id, source in sources.items() if _CALL.search(source)}
    if any("def " in sources[id] for id in calling):  # any cell may call that function
        calling = set(sources)
    return {
        each.job
        for each in _receipts().values()
        if each.cell not in calling
        or (each.cell in _executions and each.job not in _executions[each.cell][1])
    }


def _key_of(cell: Cell) -> str:
    """Return the cell's ID. One that is only a position is valid in this kernel alone."""
    if cell.has_stable_id and not cell.id.startswith("vscode-notebook-cell:"):
        return cell.id
    return f"{_SESSION} {cell.id or digest(cell.source)}"


def _cell_ids(cell: Cell) -> list[str]:
    """Return the IDs of the notebook's cells, from the front end or else from the saved file."""
    if cell.notebook_sources:
        return list(cell.notebook_sources)
    notebook = this_notebook()
    cells = read_json_object(notebook.file).get("cells", ()) if notebook and notebook.file else ()
    return [str(each.get("id")) for each in cells]


def _notebook() -> dict[str, Any]:
    fields = source_fields()
    return fields if fields["source"].endswith(".ipynb") else {"source": kernel_id()}


def _receipts() -> dict[Path, Receipt]:
    """Return the receipts of this notebook, by their files."""
    notebook, receipts = _notebook(), {}
    for file in sorted(receipts_folder(JOBS).glob("*.json")):
        if is_same_source(stored := read_receipt(file), notebook):
            with suppress(KeyError, TypeError):  # a damaged receipt is ignored
                receipts[file] = Receipt(**stored["call"])
    return receipts
