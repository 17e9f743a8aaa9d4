"""Caches notebook runs by their inputs: code, canvas changes, kernel, parameters and files.

The work before the notebook in its flow counts too. Outputs, Markdown cells and the file's
timestamp do not. The cache is in ``runs/cache`` next to the notebook, one small file per run. An
entry is invalid without its executed copy.

A notebook's files are as its latest run left them. So ``NAME.ipynb.latest`` lists the keys that
the notebook's latest flow run used; its other entries are *superseded*.

An entry is touched whenever a step of the flow run that uses it ends. So a file that is newer than
the entry was not written by that pipeline.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
import threading
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.running.folder import RUNS, USED
from vgd_kernel.features.jobs.running.nearby import change_times
from vgd_kernel.features.jobs.running.notebook_parameters import code_of, read_notebook
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.model.security.guard import Guard
from vgd_kernel.model.services import DATE_PLACEHOLDER, DUE_TIME_VARIABLE
from vgd_kernel.system.files import atomic_writer, file_stamp, read_json_object
from vgd_kernel.system.live_files import file_digest, is_side_file

_FLOW_MIME = "application/vnd.visualgriddev.flow+json"

MAX_ENTRIES = 1000
"""Maximum cached runs per folder."""

_RECORDING = threading.Lock()

_DATING_NODES = re.compile(r"""write table|WriteTable|\breport\\?["']|\bReport\(""")
"""The node types that fill in `DATE_PLACEHOLDER`; without one, that text is part of an f-string."""


_USES = re.compile(
    r"\bimport(?:\b|_module)|__import__|%run\b|\bsource\(|sys\.path\b|\.flow\.json|^\s*!"
)
_SCRIPT = re.compile(r"(?<![\w./-])[\w./-]+\.(?:py|sh|R)\b")  # as in !python prep.py
_JSON_TEXT = re.compile(r'"(?:[^"\\]|\\.)*"')
_BYTECODE = re.compile(r"__pycache__.([^.]+)\..*")
_FOREIGN = re.compile(r"\.\w|(proc|sys|\w+-packages|python3\S+|vgd_kernel|runs|appends\.jsonl)$")
_SUFFIXES = (".py", ".ipynb", ".R", ".sh", ".flow.json")


@dataclass(frozen=True, slots=True)
class CachedRun:
    """A run that succeeded.

    Attributes:
        output: Its executed copy.
        results: What it recorded.
        begun: When, in seconds since the epoch.
        duration_s: How long it took.
        files: The stamps of the files that it wrote, imported or named in its results.
        read: Those of other files that it read; later steps may change them, so that only warns.
        made: The other files in its folder that changed while it ran.
        changed: The files in its folder that have changed since, but not through its pipeline.
    """

    output: Path
    results: dict[str, Any]
    begun: float
    duration_s: float
    files: dict[str, str] = field(default_factory=dict)
    read: dict[str, str] = field(default_factory=dict)
    made: list[str] = field(default_factory=list)
    changed: list[str] = field(default_factory=list)

    @property
    def id(self) -> str:
        """Tells this execution from all others."""
        return f"{self.output.parent.name}@{self.begun}"

    def changed_file(self) -> str:
        """Return the name of a file that is not as this run left it; else nothing."""
        made = (path for path in self.made if path in self.changed or not Path(path).exists())
        return next((Path(path).name for path in (*_differing(self.files), *made)), "")

    def warning(self) -> str:
        """Return the warning for its reuse, if files that it may have read have changed."""
        names = [
            *dict.fromkeys(Path(path).name for path in (*_differing(self.read), *self.changed))
        ]
        if not names:
            return ""
        files = ", ".join(names[:5]) + (f" and {len(names) - 5} more" if names[5:] else "")
        return (
            f"{self.output.name} was reused, but {files} {'have' if names[1:] else 'has'} changed. "
            "If the notebook reads such a file, add it to Input files and run again."
        )


def _differing(stamps: Mapping[str, str]) -> list[str]:
    return [path for path in stamps if str(file_stamp(Path(path))) != stamps[path]]


@dataclass(frozen=True, slots=True)
class Use:
    """The earlier uses of a key, when a flow run needs it.

    Attributes:
        is_repeated: This flow run has already used it.
        is_superseded: The notebook has since run with other inputs.
    """

    is_repeated: bool
    is_superseded: bool


class NotebookCache:
    """The cached runs of the notebooks in one folder."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder / RUNS / "cache"

    def find(self, key: str, since: float) -> CachedRun | None:
        """Return the cached run for a key, if it started at ``since`` or later."""
        try:
            entry = json.loads((self._folder / f"{key}.json").read_text(encoding="utf-8"))
            run = CachedRun(**entry | {"output": Path(entry["output"])})
        except (OSError, ValueError, KeyError, TypeError):
            return None
        return run if run.begun >= since and run.output.is_file() else None

    def check(
        self, key: str, run: CachedRun, notebook: Path, own: tuple[float, float]
    ) -> CachedRun:
        """Return a run with its ``changed`` files; its pipeline was at work during ``own``."""
        stamp = file_stamp(self._folder / f"{key}.json")
        since_s = (stamp[1] / 1e9 if stamp else run.begun) + 1e-6  # times are rounded
        times = change_times(notebook).items()
        new = (path for path, at in times if at > since_s and not own[0] <= at <= own[1])
        return replace(run, changed=sorted({*run.changed, *new}))

    def note_overwritten(self, key: str, notebook: Path) -> None:
        """Record which of an entry's own files a step that has just failed has changed."""
        if run := self.find(key, 0):
            changed = self.check(key, run, notebook, (0, 0)).changed
            if own := {*changed} & {*run.made}:
                self.keep(key, replace(run, changed=sorted({*run.changed, *own})))

    def note_appends(self, notebook: Path, report: Path, *, has_failed: bool) -> None:
        """Record the data files to which a run has appended, from its report of files."""
        used = json.loads(report.read_bytes()) if report.is_file() else {}
        files = change_times(notebook) if None in used.values() else ()
        if names := [Path(path).name for path in files if used.get(path, False) is None]:
            self._folder.mkdir(parents=True, exist_ok=True)
            record = json.dumps({"names": names, "has_failed": has_failed})
            (self._folder / f"{notebook.name}.appended").write_bytes(record.encode())

    def take_appends(self, notebook: Path, *, is_repeat: bool) -> str:
        """Return a warning if the next run repeats the appends of the last one, and forget them."""
        record = read_json_object(file := self._folder / f"{notebook.name}.appended")
        file.unlink(missing_ok=True)
        if not record or not (is_repeat or record.get("has_failed")):
            return ""
        names = ", ".join(record["names"])
        return f"An earlier attempt of {notebook.name} appended to {names}. Check for duplicates."

    def touch(self, key: str) -> None:
        """Record that the files as they are now are the work of the entry's pipeline."""
        with suppress(OSError):
            os.utime(self._folder / f"{key}.json")

    def use(self, notebook: Path, key: str, flow_run: str) -> Use:
        """Record that a flow run needs a notebook's run with a key, and return its earlier uses."""
        file = self._folder / f"{notebook.name}.latest"
        with _RECORDING:
            try:
                latest = json.loads(file.read_text(encoding="utf-8"))
                keys, before = list(latest["keys"]), list(latest["before"])
                if latest["run"] != flow_run:
                    keys, before = [], keys
            except FileNotFoundError:  # earlier versions did not record this
                keys, before = [], [key]
            except (OSError, ValueError, KeyError, TypeError):
                keys, before = [], []
            use = Use(key in keys, key not in keys and key not in before)
            keys = list(dict.fromkeys([*keys, key]))[-MAX_ENTRIES:]
            file.parent.mkdir(parents=True, exist_ok=True)
            with atomic_writer(file, preserve=False, sync=False) as stream:
                stream.write(json.dumps({"run": flow_run, "keys": keys, "before": before}).encode())
        return use

    def latest(self, notebook: Path, own: tuple[float, float]) -> tuple[str, list[CachedRun]]:
        """Return the ID of the last flow run that needed a notebook, if known, and its runs."""
        try:
            latest = json.loads((self._folder / f"{notebook.name}.latest").read_bytes())
            runs = {key: run for key in latest["keys"] if (run := self.find(key, 0))}
            return latest["run"], [self.check(key, runs[key], notebook, own) for key in runs]
        except (OSError, ValueError, KeyError, TypeError):
            return "", []

    def forget(self, key: str) -> None:
        """Remove an entry, because a new run that may fail is about to overwrite its files."""
        (self._folder / f"{key}.json").unlink(missing_ok=True)

    def keep(self, key: str, run: CachedRun) -> None:
        """Remember a run under its key."""
        self._folder.mkdir(parents=True, exist_ok=True)
        entry = asdict(run) | {"output": str(run.output)}
        (self._folder / f"{key}.json").write_text(
            json.dumps(entry) + "\n", encoding="utf-8", newline="\n"
        )
        files = sorted(self._folder.glob("*.json"), key=lambda file: file.stat().st_mtime)
        for old in files[:-MAX_ENTRIES]:
            old.unlink(missing_ok=True)


def key_of(
    notebook: Path,
    values: Mapping[str, Any],
    inputs: Sequence[str],
    due_time: str = "",
    lineage: Sequence[str] = (),
) -> str:
    """Return the digest of all that a run depends on, 64 hex digits.

    Args:
        notebook: The notebook.
        values: Its parameters.
        inputs: Files that it reads, relative to its folder; ``*`` and ``**`` stand for several.
        due_time: Of the job's run. It counts if the notebook `reads_due_time`.
        lineage: Describes the work before it in a flow.

    Raises:
        TargetError: There is no such input file.
    """
    data = read_notebook(notebook)
    cells = code_of(data)
    kernel = data["metadata"].get("kernelspec", {}).get("name", "")
    digest = hashlib.sha256(
        json.dumps([cells, kernel, dict(values)], sort_keys=True, default=repr).encode()
    )
    if lineage:
        digest.update(json.dumps(list(lineage)).encode())
    if due_time and reads_due_time(notebook):
        digest.update(due_time.encode())
    if changes := canvas_changes(notebook, data):
        digest.update(json.dumps(changes, sort_keys=True).encode())
    if code := local_code(notebook, _sources(notebook, data)):
        digest.update(json.dumps(code, sort_keys=True).encode())
    for pattern in inputs:
        if not (files := _matches(notebook, pattern)):
            raise TargetError(
                f"The input file {pattern!r} of notebook {notebook.name} was not found in "
                f"{notebook.parent}. Correct the node's input files; for a folder, write NAME/*."
            )
        for file in files:
            digest.update(f"{file.relative_to(notebook.parent)}\0{file_digest(file)}\0".encode())
    return digest.hexdigest()


def files_in_key(notebook: Path, inputs: Sequence[str]) -> list[Path]:
    """Return the other files that `key_of` covers; none if the notebook cannot run."""
    try:
        code = local_code(notebook, _sources(notebook, read_notebook(notebook)))
        declared = [file for pattern in inputs for file in _matches(notebook, pattern)]
    except (TargetError, OSError, ValueError, NotImplementedError):  # an absolute pattern
        return []
    return [*map(notebook.parent.joinpath, code), *declared]


def with_files(
    run: CachedRun, notebook: Path, inputs: Sequence[str], guard: Guard, before: Mapping[str, float]
) -> CachedRun:
    """Return a run that has just ended, with the files that it has used beyond its key.

    ``before`` has the `change_times` from its start.
    """
    report, folder = run.output.with_name(USED), notebook.parent
    used = json.loads(report.read_bytes()) if report.is_file() else {}
    texts = _JSON_TEXT.findall(json.dumps(list(run.results.values())))
    used |= dict.fromkeys(map(json.loads, texts), True)
    scripts = _SCRIPT.findall("\n".join(code_of(read_notebook(notebook))))
    used |= dict.fromkeys(scripts, True)
    covered, run = {notebook, *files_in_key(notebook, inputs)}, replace(run, files={}, read={})
    covered -= {*map(folder.joinpath, scripts)}  # a retry from a node computes no key
    for name, is_output in used.items():
        path = folder / _BYTECODE.sub(r"\1.py", name)
        skip = path in covered or any(map(_FOREIGN.match, {*path.parts} - {*folder.parts}))
        skip |= is_output is None  # a log
        skip |= not is_output and os.path.isdir(path)  # noqa: PTH112 - any text
        skip |= folder.is_relative_to(os.path.normpath(path))  # it holds the runs too
        if not skip and os.path.exists(path) and guard.allows_path(path):  # noqa: PTH110 - any text
            stamps = run.files if is_output or path.name.endswith(_SUFFIXES) else run.read
            stamps[str(path)] = str(file_stamp(path))
    made = (path for path, at in change_times(notebook).items() if at != before.get(path))
    return replace(run, made=[path for path in made if used.get(path, False) is False])


def _matches(notebook: Path, pattern: str) -> list[Path]:
    paths = notebook.parent.glob(pattern)
    return sorted(path for path in paths if path.is_file() and not is_side_file(path))


def reads_due_time(notebook: Path) -> bool:
    """Return whether a notebook or its `local_code` uses the due time or dates a file."""
    text = _all_code(notebook)
    return DUE_TIME_VARIABLE in text or _dates_files(text)


def dates_files(target: Path) -> bool:
    """Return whether a notebook or flow seems to have a node that dates a file's name."""
    is_notebook = target.suffix == ".ipynb"
    return _dates_files(_all_code(target) if is_notebook else target.read_text(encoding="utf-8"))


def _dates_files(code: str) -> bool:
    return DATE_PLACEHOLDER in code and _DATING_NODES.search(code) is not None


def _all_code(notebook: Path) -> str:
    data = read_notebook(notebook)
    sources = _sources(notebook, data)
    return "\n".join([*sources, *local_code(notebook, sources).values()])


def _sources(notebook: Path, data: Mapping[str, Any]) -> list[str]:
    """Return the cells of a notebook, and its canvas changes, which may hold code too."""
    changes = json.dumps(canvas_changes(notebook, data), indent=0, ensure_ascii=False)
    return [*code_of(data), changes]


def canvas_changes(notebook: Path, data: Mapping[str, Any]) -> list[Any]:
    """Return the canvas changes of a notebook, from every place that may store them."""
    outputs = [output for cell in data["cells"] for output in cell.get("outputs", ())]
    flows = [output.get("data", {}).get(_FLOW_MIME, {}) for output in outputs]
    changes = list(data["metadata"].get("vgd", {}).get("canvases", {}).values())
    changes += [flow.get("changes", flow) for flow in flows if "kept" in flow or "unclear" in flow]
    # version 0.2.0 stored them in files that belong to a notebook by its name
    files = [
        file.read_text("utf-8", "replace") for file in sorted(notebook.parent.glob("*.canvas.json"))
    ]
    return [*changes, notebook.name, *files] if files else changes


def local_code(notebook: Path, sources: list[str]) -> dict[str, str]:
    """Return the source of each local file that a notebook may use, by its relative path.

    These are the modules, packages, scripts, flows and notebooks in its folder that are named on a
    line that imports or runs something, there or in another such file. So it errs toward too many.

    Args:
        notebook: The notebook.
        sources: Its own code.
    """
    folder, pending = notebook.parent, list(sources)
    code: dict[str, str] = {}
    seen, children = {RUNS}, {child.name for child in folder.iterdir()}
    while pending:
        # the code of a node is a string in the code of its flow
        lines = pending.pop().replace("\\\n", " ").replace("\\n", "\n").splitlines()
        uses = " ".join(filter(_USES.search, lines))
        for name in set(re.findall(r"[\w-]+", uses)) - seen:
            seen.add(name)
            package = folder.glob(f"{name}/**/*") if name in children else ()
            for file in (*folder.glob(f"{name}.*"), *package):
                path = file.relative_to(folder)
                if file != notebook and _is_code(path) and file.is_file():
                    code[path.as_posix()] = source = _source_of(file)
                    pending.append(source)
    return code


def _is_code(path: Path) -> bool:
    is_copy = any(part == RUNS or part.startswith(".") for part in path.parent.parts)
    return path.name.endswith(_SUFFIXES) and not is_copy


def _source_of(file: Path) -> str:
    try:
        if file.suffix == ".ipynb":  # without its outputs
            return "\n".join(code_of(read_notebook(file)))
        return file.read_bytes().decode(errors="backslashreplace")
    except (OSError, TargetError):
        return ""  # if the notebook does use it, its run says so
