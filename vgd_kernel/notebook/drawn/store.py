"""Loads the canvas changes of a flow from its notebook, and stores them there again.

A kernel cannot write to a notebook that is open. So each new record goes to the page, for the
notebook's metadata; into the flow's output, for front ends without our extension and for executed
copies; and into a draft, until the notebook is saved. An unattended run changes nothing but its own
outputs.
"""

from __future__ import annotations

import atexit
import logging
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any
from weakref import WeakSet

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import document_lock
from vgd_kernel.notebook.drawn.claims import Claimant, Ownership
from vgd_kernel.notebook.drawn.contents import Contents
from vgd_kernel.notebook.drawn.drafts import Delivery, Draft, read_drafts, write_draft
from vgd_kernel.notebook.drawn.edits import count
from vgd_kernel.notebook.drawn.migrations.canvas_files import canvas_files, imported_file
from vgd_kernel.notebook.drawn.notebook import (
    Notebook,
    injected_values,
    launched_notebooks,
    notebook_shell,
    possible_notebooks,
    running_cell,
    this_notebook,
)
from vgd_kernel.notebook.drawn.overrides import listing
from vgd_kernel.notebook.drawn.ownership import (
    has_moved,
    in_any_of,
    in_notebook,
    own_record,
)
from vgd_kernel.notebook.drawn.record import Anchor, Record, Sheet
from vgd_kernel.notebook.front_ends import NOT_SAVED
from vgd_kernel.notebook.output import saved_output
from vgd_kernel.toolkit.security.secret_stripping import without_secrets

if TYPE_CHECKING:
    from vgd_kernel.notebook.drawn.canvas_merge import EditTracker


logger = logging.getLogger(__name__)

_QUIET_S, _LATEST_S = 0.3, 2.0
"""Changes are stored when the user pauses, and at least this often while they edit."""

_OUTPUT_QUIET_S, _OUTPUT_LATEST_S = 1.0, 30.0
"""The notebook's output is refreshed less often, because it is as large as the flow."""

_trackers: WeakSet[EditTracker] = WeakSet()
"""The flows of this kernel whose edits are stored."""

_created: Counter[tuple[str, str]] = Counter()
"""How many flows of a name each execution of a cell has created."""


class EditStore:
    """Stores the edits of one flow in its notebook.

    Attributes:
        record: The latest version of the edits.
        error: Why the stored edits cannot be read; else empty.
        question: Why it is unclear which edits the flow has; else empty.
        choices: The edits that would answer the question, by their source.
    """

    def __init__(self, tracker: EditTracker, notebook: Notebook) -> None:
        self._tracker = tracker
        self._notebook = notebook
        self._cell = cell = tracker.flow._cell or running_cell()
        self._origin: Mapping[str, Any] = cell.origin if cell else {}
        self._is_unattended = cell is not None and cell.is_unattended
        self._index = 0
        if tracker.flow._cell is not None:
            creator = (tracker.flow._cell.execution, tracker.flow.name)
            self._index = _created[creator]
            _created[creator] += 1
        self._lock = threading.RLock()
        self._changed = False
        self._replaced = False  # a later run of the cell has the record now
        self._delivery: Delivery | None = None  # of the draft, if there is one
        self._is_reported = self._is_unidentified = False
        self._posted: Mapping[str, Any] = {}
        self._logged = ""
        self._save_timer = Debouncer(tracker.settle, quiet_s=_QUIET_S, latest_s=_LATEST_S)
        self._output_timer = Debouncer(
            self._show, quiet_s=_OUTPUT_QUIET_S, latest_s=_OUTPUT_LATEST_S
        )
        self.record = Record.first(Anchor(), Sheet(tracker.flow.name))
        self.error = self.question = ""
        self.choices: Mapping[str, Sheet] = {}

    # Loading

    def read(self) -> Sheet:
        """Return the flow's edits; an empty sheet when it has none, or they are unclear."""
        self._take_over()
        _trackers.add(self._tracker)
        _watch_cells()
        flow = replace(self._claimant(), unsaved=self._unsaved_records())
        contents, ownership = self._look_up(flow)
        draft = None if ownership.error else self._unsaved(flow, contents, ownership.record)
        if draft is not None:
            ownership = Ownership(draft.record)
        self.error, self.question = ownership.error, ownership.question
        self.choices, self._is_unidentified = ownership.choices, ownership.is_unidentified
        self.record = replace(ownership.record, anchor=flow.anchor(contents))
        if self.record != ownership.record and self.record.sheet.edits:
            self.record = replace(self.record, revision=self.record.revision + 1)
        for other in list(_trackers):  # the same flow under its former name
            if other.flow.name != flow.name and other.store.record.key == self.record.key:
                other.store.hand_over()
        if ownership.warning:
            _warn(ownership.warning)
        if not self.problem and self._needs_storing(contents):
            self._store(draft.delivery if draft else "output")
        return self.record.sheet

    def _same_name(self) -> list[EditTracker]:
        name = self._tracker.flow.name
        return [
            each for each in list(_trackers) if each is not self._tracker and each.flow.name == name
        ]

    def _take_over(self) -> None:
        """Retire the flow of an earlier run of this cell, or of the cell that the code was in."""
        cell = self._tracker.flow._cell
        page = Contents.from_json(self._origin.get("notebook") if self._has_page else None)
        for other in self._same_name():
            there = other.flow._cell
            if (
                cell is None
                or there is None
                or (
                    cell.execution != there.execution
                    and (cell.is_same(there) or (there.id and has_moved(other.store.record, page)))
                )
            ):
                other.store.hand_over()

    def _claimant(self) -> Claimant:
        flow = self._tracker.flow
        code = [without_secrets(entry, flow.registry) for entry in self._tracker.code]
        taken = frozenset(other.store.record.key for other in self._same_name())
        return Claimant(
            flow.name,
            flow._cell,
            self._index,
            code,
            self._tracker.marks(),
            taken,
            injected_values(),
        )

    def _unsaved_records(self) -> list[Record]:
        if self._is_unattended:
            return []
        saved = Contents.read(self._notebook.file) if self._notebook.file else None
        drafts = read_drafts(self._notebook, saved or Contents())
        return [*(draft.record for draft in drafts), *records_in_transit(self._origin)]

    def _look_up(self, flow: Claimant) -> tuple[Contents, Ownership]:
        """Return the contents of the notebook, and the edits that it has for the flow."""
        notebook = self._notebook
        if "notebook" in self._origin:
            contents: Contents | None = Contents.from_json(self._origin["notebook"])
        else:
            contents = Contents.read(notebook.file) if notebook.file else None
            if contents and self._is_unattended and not self._has_cell(contents):
                contents = None  # its name was inherited from the process that executes this one
                notebook = self._notebook = Notebook(Path.cwd())
        if contents is None and (possible := self._possible_notebooks()):
            file, contents = next(iter(possible.items()))
            # an unattended run may execute a notebook that is in no file, or not in one nearby
            is_among_them = bool(launched_notebooks()) or not self._is_unattended
            if is_among_them and len(possible) == 1:
                self._notebook = Notebook(file.parent, file).current()
            return contents, in_any_of(flow, possible, is_among_them=is_among_them)
        contents = contents or Contents()
        return contents, in_notebook(flow, contents, notebook.folder, notebook.name)

    def _possible_notebooks(self) -> dict[Path, Contents]:
        """Return the notebooks nearby that have the flow's cell; a console's cell is in none."""
        if self._cell is None or not (self._cell.id or self._is_unattended):
            return {}
        files = {file: Contents.read(file) for file in possible_notebooks(self._notebook.folder)}
        return {file: each for file, each in files.items() if each and self._has_cell(each)}

    def _has_cell(self, contents: Contents) -> bool:
        return contents.position_of(self._cell) is not None

    def _unsaved(self, flow: Claimant, contents: Contents, saved: Record) -> Draft | None:
        """Return the flow's draft if it is newer than the record in the notebook."""
        drafts = read_drafts(self._notebook, contents, flow.name)
        drafts += [Draft(each, "metadata") for each in records_in_transit(self._origin, flow.name)]
        record = own_record(flow, contents, [draft.record for draft in drafts])
        if record is None or record.revision <= saved.revision:
            return None
        draft = next(each for each in drafts if each.record is record)
        if self._is_unattended and draft.delivery == "metadata":
            if record.sheet.edits != saved.sheet.edits:
                _warn(
                    f'The canvas of "{flow.name}" has unsaved changes, which this run does not '
                    "use. Save the notebook to include them."
                )
            return None
        return draft

    def _needs_storing(self, contents: Contents) -> bool:
        """Return whether the notebook's metadata lacks the record that was just loaded."""
        if self._is_unattended or self.record.to_json() in contents.canvases:
            return False
        # an empty record keeps old files away from a notebook whose outputs are cleared
        is_exposed = self._has_page and canvas_files(self._notebook.folder, self._tracker.flow.name)
        return bool(self.record.revision or is_exposed)

    def retry(self) -> None:
        """Reload unreadable edits, in case their file has been fixed or removed."""
        _, ownership = self._look_up(self._claimant())
        self.error, self.question = ownership.error, ownership.question
        self.choices, self._is_unidentified = ownership.choices, ownership.is_unidentified
        if not self.error:
            self.record = ownership.record
            self._tracker.rejoin(ownership.record.sheet)
            self.schedule_save()

    # Unclear ownership

    @property
    def problem(self) -> str:
        """Why the flow cannot run, and what to do about it; empty when it can."""
        if self.error or not self.question:
            return self.error
        if self._is_unidentified and self._is_unattended:  # choosing on the canvas would not help
            return (
                f'The canvas changes for "{self._tracker.flow.name}" need your decision. '
                f"{self.question}"
            )
        calls = [f'flow.edits.use("{source}")' for source in self.choices]
        where = "Open the notebook in JupyterLab, run the cell, and choose"
        return (
            f'The canvas changes for "{self._tracker.flow.name}" need your decision. '
            f"{self.question} {where if self._is_unattended else 'Choose'} on the canvas, then "
            f"save the notebook. Alternatively, call {' or '.join([*calls, 'flow.edits.drop()'])} "
            "in the flow's cell."
        )

    def choose(self, source: str) -> Sheet:
        """Answer the question with the edits from a source, and return them.

        Raises:
            FlowError: There is no such choice.
        """
        if source not in self.choices:
            choices = ", ".join(f'"{each}"' for each in self.choices)
            raise FlowError(f'There are no canvas changes from "{source}". Choose from {choices}.')
        sheet = self.choices[source]
        if file := imported_file(source):
            self.record = replace(self.record, imported=file)
        self.forget()
        return sheet

    def forget(self) -> None:
        """Clear the open question, because the user has chosen which edits the flow has."""
        self.question, self.choices = "", {}
        self.schedule_save()

    def after_cell(self, result: Any) -> None:
        """Follow a renamed notebook or a reloaded page, and report unclear edits once.

        An unattended run fails here, even if its cells only look at the flow.
        """
        cell = running_cell()
        session = self._origin.get("session")
        if cell is not None and session and cell.origin.get("session") == session:
            self._origin, self._notebook = cell.origin, this_notebook() or self._notebook
        self.log_overrides()
        if not self.problem or self._is_reported:
            return
        self._is_reported = True
        if not self._is_unattended:
            _warn(self.problem)
        elif result is not None and result.success:
            result.error_in_exec = error = FlowError(self.problem)
            notebook_shell().showtraceback((FlowError, error, None), exception_only=True)

    def log_overrides(self) -> None:
        """Name the overrides in the log of an unattended run, whenever they have changed."""
        if not self._is_unattended or self._tracker.conflicts:
            return
        text = listing(self._tracker.overrides())
        if text and text != self._logged:
            _warn(f'The flow "{self._tracker.flow.name}" differs from its code.{text}')
        self._logged = text

    # Storing

    def hand_over(self) -> None:
        """Store what is pending, and leave the record to a later run of the cell."""
        self.flush()
        self._replaced = True
        self._save_timer.clear()
        self._output_timer.clear()
        _trackers.discard(self._tracker)

    def schedule_save(self) -> None:
        self._changed = True
        self._save_timer.set()

    def flush(self) -> None:
        """Store pending changes immediately, and update the canvas."""
        with document_lock, self._lock:
            if self._changed and self._replaced:
                self._changed = False
                self._notice(
                    "This canvas is from an earlier run of the cell, so changes made here are not "
                    "saved. Edit the canvas from the latest run."
                )
            elif self._changed and self.problem:  # storing would decide for the user
                self._notice(f"Your changes have not been saved yet. {self.error or self.question}")
            elif self._changed:
                self._changed = False
                self._save_timer.clear()
                # the time, so that revisions do not repeat after a checkout of an earlier one
                revision = max(self.record.revision + 1, time.time_ns() // 1_000_000)
                self.record = replace(self.record, revision=revision, sheet=self._tracker.sheet())
                self._store("none")
                self._output_timer.set()
        self.post_status()

    def save_notebook(self) -> None:
        """Have the page save the notebook with the latest record."""
        if self._has_page:
            send_record(self._origin, self.record, save=True)

    def for_output(self) -> dict[str, Any]:
        """Return the fields by which an output stores the record, or the open question."""
        with self._lock:
            if self.problem:
                choices = {source: sheet.to_json() for source, sheet in self.choices.items()}
                question = self.question or "They could not be read when the cell last ran."
                return {"unclear": {"question": question, "choices": choices}}
            if self._delivery == "none" and not self._replaced and running_cell() is not None:
                self._write_draft("output")
            return {"changes": self.record.to_json()}

    @property
    def _has_page(self) -> bool:
        return bool(self._origin.get("session"))

    def _store(self, delivery: Delivery) -> None:
        """Store the record; ``delivery`` says where a front end without the extension has it."""
        if self._is_unattended:
            return
        if self._has_page:
            send_record(self._origin, self.record)
        self._write_draft("metadata" if self._has_page else delivery)

    def _write_draft(self, delivery: Delivery) -> None:
        self._delivery = delivery
        try:
            write_draft(self._notebook.current(), Draft(self.record, delivery))
            self._posted = {**self._posted, "notice": ""}
        except OSError as error:
            step = "Save" if self._has_page else "Run the cell again and save"
            self._notice(
                f"Unsaved canvas changes cannot be backed up: {error.strerror or error}. {step} "
                "the notebook before you shut down the kernel."
            )

    # The canvas

    def _notice(self, text: str) -> None:
        if text != self._posted.get("notice"):
            logger.warning("%s", text)
            self._posted = {**self._posted, "notice": text}
            self._post({"kind": "notice", "level": "error", "message": text})

    def post_status(self, *, again: bool = False) -> None:
        """Send the canvas the number of edits and any open question, when they have changed."""
        frame: dict[str, Any] = {
            "kind": "kept",
            "edits": count(self._tracker.edits),
            "key": self.record.key,
            "missing": self.error or self.question,
        }
        if overrides := self._tracker.overrides():
            frame["overrides"] = [list(each) for each in overrides]
        if self.question:
            frame["choices"] = list(self.choices)
        if self._delivery == "none":
            frame["needsRun"] = True
        if self._is_unattended and not self.problem:
            frame = NOT_SAVED | ({"overrides": frame["overrides"]} if overrides else {})
        if again or frame != self._posted.get("frame"):
            self._posted = {**self._posted, "frame": frame}
            self._post(frame)

    def _show(self) -> None:
        begun = time.monotonic()
        if self._tracker.flow._canvas is not None:
            self._post({"kind": "output", "data": saved_output(self._tracker.flow)})
        self._output_timer.quiet_s = max(_OUTPUT_QUIET_S, 10 * (time.monotonic() - begun))

    def _post(self, frame: Mapping[str, Any]) -> None:
        if self._tracker.flow._canvas is not None:
            self._tracker.flow._canvas.widget.post(frame)


def _warn(text: str) -> None:
    sys.stderr.write(f"Warning: {text}\n")  # in the cell's output, and in a job's log


def _settle_all(result: Any = None) -> None:
    """Bring all flows up to date between two cells."""
    for tracker in list(_trackers):
        tracker.settle()
        tracker.store.after_cell(result)


def _flush_all() -> None:
    for tracker in list(_trackers):
        tracker.store.flush()


def _watch_cells() -> None:
    """Register the IPython ``post_run_cell`` hook and the exit hook, once."""
    shell = notebook_shell()
    if shell is None or _settle_all in shell.events.callbacks["post_run_cell"]:
        return
    shell.events.register("post_run_cell", _settle_all)
    atexit.register(_flush_all)


class Debouncer:
    """Calls a function on a timer thread once `set` has not been called for a while.

    Attributes:
        quiet_s: The pause that triggers the call.
    """

    def __init__(self, call: Callable[[], object], *, quiet_s: float, latest_s: float) -> None:
        """``latest_s`` is the longest delay, however often `set` is called."""
        self.quiet_s = quiet_s
        self._call = call
        self._latest_s = latest_s
        self._lock = threading.Lock()
        self._timer: threading.Timer | None = None
        self._first = self._last = 0.0

    def set(self) -> None:
        with self._lock:
            self._last = time.monotonic()
            if self._timer is None:
                self._first = self._last
                self._wait(self.quiet_s)

    def clear(self) -> None:
        with self._lock:
            if self._timer is not None:
                self._timer.cancel()
                self._timer = None

    def _wait(self, seconds: float) -> None:
        self._timer = threading.Timer(seconds, self._fire)
        self._timer.daemon = True
        self._timer.start()

    def _fire(self) -> None:
        with self._lock:
            now = time.monotonic()
            left = min(self._last + self.quiet_s, self._first + self._latest_s) - now
            if self._timer is None:
                return
            if left > 0:
                self._wait(left)
                return
            self._timer = None
        self._call()


# Sends records to JupyterLab's extension, which writes them into the notebook's metadata.
#
# This does not use the canvas's comm, since changes must arrive when no canvas is on screen. The
# origin of a request (see `notebook`) has the ``session`` that records are addressed to, an id of
# the ``page``, and the revision of each record that this page has ``received``.

COMM_ID = "vgd.changes"
"""A comm that is never opened, so every page receives it, even one that loaded later."""

_sent: dict[tuple[str, str], Record] = {}
"""The latest record that was sent, by page and key."""


def send_record(origin: Mapping[str, Any], record: Record, *, save: bool = False) -> None:
    """Have the page store a record; with ``save``, it also saves the notebook."""
    from comm import create_comm

    _sent[str(origin.get("page")), record.key] = record
    data = {"session": origin["session"], "record": record.to_json(), "save": save}
    create_comm(comm_id=COMM_ID, primary=False).send(data)


def records_in_transit(origin: Mapping[str, Any], flow: str | None = None) -> list[Record]:
    """Return the records that had not reached the page when it sent a request."""
    received = origin.get("received") or {}
    return [
        record
        for (page, key), record in list(_sent.items())
        if page == origin.get("page")
        and flow in (None, record.sheet.flow)
        and received.get(key) != record.revision
    ]
