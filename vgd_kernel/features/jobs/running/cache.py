"""Caches notebook runs by their inputs: code, canvas changes, kernel, parameters and files.

The work before the notebook in its flow counts too. Outputs, Markdown cells and the file's
timestamp do not. The cache is in ``runs/cache`` next to the notebook, one small file per run. An
entry is invalid without its executed copy. No cache can see all that a notebook reads or writes,
so a run names every step that it reuses or repeats.

A notebook's files are as its latest run left them. So ``NAME.ipynb.latest`` lists the keys that
the notebook's latest flow run used; its other entries are *superseded*. A listed key without an
entry belongs to an attempt that did not finish, or to a job whose process is still running.
"""

import hashlib
import json
import os
import re
import threading
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from datetime import datetime
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.running.folder import RUNS, USED
from vgd_kernel.features.jobs.running.notebook_parameters import code_of, read_notebook
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.model.services import DUE_TIME_VARIABLE
from vgd_kernel.system.files import atomic_writer, file_stamp, locked_folder
from vgd_kernel.system.live_files import file_digest, is_side_file
from vgd_kernel.system.process import pid_exists
from vgd_kernel.toolkit.runtime.path_templates import DATE
from vgd_kernel.toolkit.security.guard import Guard
from vgd_kernel.toolkit.values.serialize import to_jsonable

_FLOW_MIME = "application/vnd.visualgriddev.flow+json"

MAX_ENTRIES = 1000
"""Maximum cached runs per folder, apart from those that the latest flow runs have needed."""

MAX_HASHED_BYTES = 50_000_000
"""A larger file that a step has used is compared by its size and time."""

_RECORDING = threading.Lock()

_DATING_NODES = re.compile(r"""(?i:(read|write)[ _]?(table|api))|\breport\\?["'(]|\bReport\(""")
"""The node types that fill in ``{date}``; without one, that text is part of an f-string."""


_USES = re.compile(
    r"\bimport(?:\b|_module)|__import__|%run\b|\bsource\(|sys\.path\b|\.flow\.json|^\s*!"
)
_SCRIPT = re.compile(r"(?<![\w./-])[\w./-]+\.(?:py|sh|R)\b")  # as in !python prep.py
_JSON_TEXT = re.compile(r'"(?:[^"\\]|\\.)*"')
_BYTECODE = re.compile(r"__pycache__.([^.]+)\..*")
_FOREIGN = re.compile(r"\.\w|(proc|sys|\w+-packages|python3\S+|vgd_kernel|runs|appends\.jsonl)$")
_NO_DATA = re.compile(r"\.|(runs|__pycache__|.*\.(ipynb|py|flow\.json|log))$")
_SUFFIXES = (".py", ".ipynb", ".R", ".sh", ".flow.json")


@dataclass(frozen=True, slots=True)
class CachedRun:
    """A run that succeeded.

    Attributes:
        output: Its executed copy.
        results: What it recorded.
        begun: When, in seconds since the epoch.
        duration_s: How long it took.
        files: The stamps of the files and folders that it is known to have used, at its end.
    """

    output: Path
    results: dict[str, Any]
    begun: float
    duration_s: float
    files: dict[str, str] = field(default_factory=dict)

    @property
    def id(self) -> str:
        """A unique ID of this execution."""
        return f"{self.output.parent.name}@{self.begun}"

    def changed_file(self) -> str:
        """Return the name of a file that has changed since this run, or an empty string."""
        changed = (Path(path) for path, stamp in self.files.items() if _stamp(Path(path)) != stamp)
        return next((path.name for path in changed), "")

    def written_files(self) -> list[str]:
        """Return the names of the files, outside ``runs/``, that it seems to have written."""
        names = []
        for path in map(Path, self.files):
            with suppress(OSError):
                if path.is_file() and path.stat().st_mtime >= self.begun:
                    names.append(path.name)
        return names


def reuse_warning(name: str, begun_s: float, *, is_memoized: bool = False) -> str:
    """Return the warning that a step was reused. Its second line is the same for all steps."""
    moment = datetime.fromtimestamp(begun_s).astimezone()
    in_job = 'remove reuse="always"' if is_memoized else "Run now for a job"
    return (
        f"{name} was reused from {moment:%Y-%m-%d %H:%M:%S %Z}.\n"
        "Data that a reused step read may have changed unnoticed, unless it is in the step's Input "
        f"files. To repeat everything, click Run all on the canvas, or {in_job}."
    )


def _stamp(path: Path) -> str:
    """Return a text that changes with a file's content, or with the data files in a folder."""
    with suppress(OSError):
        if path.is_dir():
            files = (each for each in sorted(path.iterdir()) if not _NO_DATA.match(each.name))
            listing = repr([(each.name, file_stamp(each)) for each in files])
            return hashlib.sha256(listing.encode()).hexdigest()
        if path.is_file() and path.stat().st_size <= MAX_HASHED_BYTES:
            return file_digest(path)
        if path.is_file():
            return str((file_stamp(path), file_stamp(Path(f"{path}-wal"))))
    return ""


@dataclass(frozen=True, slots=True)
class Use:
    """The earlier uses of a key, when a flow run needs it.

    Attributes:
        is_repeated: This flow run has already used it.
        is_superseded: The notebook has since run with other inputs.
        follows_attempt: It last ran in an attempt that failed, was interrupted or is continued.
        overlaps: It was last used by another job's run, which is still in progress.
    """

    is_repeated: bool
    is_superseded: bool
    follows_attempt: bool
    overlaps: bool = False


class NotebookCache:
    def __init__(self, folder: Path) -> None:
        self._folder = folder / RUNS / "cache"

    def find(self, key: str, since: float) -> CachedRun | None:
        """Return the cached run for a key, if it started at ``since`` or later."""
        try:
            entry = json.loads((self._folder / f"{key}.json").read_text(encoding="utf-8"))
            run = CachedRun(**entry | {"output": Path(entry["output"])})
        except OSError, ValueError, KeyError, TypeError:
            return None
        return run if run.begun >= since and run.output.is_file() else None

    def use(
        self,
        notebook: Path,
        key: str,
        flow_run: str,
        continued_s: float,
        is_job: bool = False,
        item_count: int = 0,
    ) -> Use:
        """Record that a flow run needs a notebook's run with a key, and return its earlier uses.

        ``continued_s`` is when the work began that the flow run continues.
        """
        file = self._folder / f"{notebook.name}.latest"
        overlaps = False
        with _RECORDING, locked_folder(self._folder):
            try:
                latest = json.loads(file.read_text(encoding="utf-8"))
                keys, before = list(latest["keys"]), list(latest["before"])
                follows = bool(latest.get("follows_attempt"))
                if latest["run"] != flow_run:
                    keys, before = [], keys
                    pid = latest.get("job_pid")
                    overlaps = pid not in (None, os.getpid()) and pid_exists(pid)
                    is_unfinished = not overlaps and not all(map(self._has, before))
                    follows = file.stat().st_mtime >= continued_s or is_unfinished
            except OSError, ValueError, KeyError, TypeError:
                keys, before, follows = [], [], False
            has_failed = key in keys and not self._has(key)
            is_superseded = key not in keys and key not in before
            use = Use(key in keys, is_superseded, follows or has_failed, overlaps)
            keys = list(dict.fromkeys([*keys, key]))[-MAX_ENTRIES - item_count :]
            latest = {"run": flow_run, "keys": keys, "before": before, "follows_attempt": follows}
            latest["job_pid"] = os.getpid() if is_job else None
            with atomic_writer(file, preserve=False, sync=False) as stream:
                stream.write(json.dumps(latest).encode())
        return use

    def _has(self, key: str) -> bool:
        return (self._folder / f"{key}.json").is_file()

    def latest(self, notebook: Path) -> tuple[str, list[CachedRun]]:
        """Return the ID of the last flow run that needed a notebook, if known, and its runs."""
        try:
            latest = json.loads((self._folder / f"{notebook.name}.latest").read_bytes())
            return latest["run"], [run for key in latest["keys"] if (run := self.find(key, 0))]
        except OSError, ValueError, KeyError, TypeError:
            return "", []

    def forget(self, key: str) -> None:
        """Remove an entry, because a new run that may fail is about to overwrite its files."""
        (self._folder / f"{key}.json").unlink(missing_ok=True)

    def keep(self, key: str, run: CachedRun) -> None:
        self._folder.mkdir(parents=True, exist_ok=True)
        entry = asdict(run) | {"output": str(run.output), "results": to_jsonable(run.results)}
        (self._folder / f"{key}.json").write_text(
            json.dumps(entry) + "\n", encoding="utf-8", newline="\n"
        )
        times = {}
        for file in self._folder.glob("*.json"):
            with suppress(FileNotFoundError):  # a step that runs in parallel has removed its entry
                times[file] = file.stat().st_mtime
        if oldest := sorted(times, key=times.__getitem__)[:-MAX_ENTRIES]:
            in_use = self._latest_keys()
            for old in (file for file in oldest if file.stem not in in_use):
                old.unlink(missing_ok=True)

    def _latest_keys(self) -> set[str]:
        """Return the keys that the latest two flow runs of each notebook have needed."""
        keys: set[str] = set()
        for file in self._folder.glob("*.latest"):
            with suppress(OSError, ValueError, KeyError, TypeError):
                latest = json.loads(file.read_bytes())
                keys.update(latest["keys"], latest["before"])
        return keys


def key_of(
    notebook: Path,
    values: Mapping[str, Any],
    inputs: Sequence[str],
    due_time: str = "",
    lineage: Sequence[str] = (),
) -> str:
    """Return the digest of all that a run depends on, 64 hex digits.

    Args:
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
    except TargetError, OSError, ValueError, NotImplementedError:  # an absolute pattern
        return []
    return [*map(notebook.parent.joinpath, code), *declared]


def with_files(run: CachedRun, notebook: Path, inputs: Sequence[str], guard: Guard) -> CachedRun:
    """Add to a finished run the stamps of the files that it used and its key does not cover."""
    report, folder = run.output.with_name(USED), notebook.parent
    used = json.loads(report.read_bytes()) if report.is_file() else []
    texts = map(json.loads, _JSON_TEXT.findall(json.dumps(list(run.results.values()))))
    paths = {folder / _BYTECODE.sub(r"\1.py", name) for name in used}
    paths |= {*map(folder.joinpath, texts)} - {folder}
    paths -= {notebook, *files_in_key(notebook, inputs)}
    paths |= {*map(folder.joinpath, _SCRIPT.findall("\n".join(code_of(read_notebook(notebook)))))}
    files = {}
    for path in sorted(paths):
        is_foreign = any(map(_FOREIGN.match, {*path.parts} - {*folder.parts}))
        is_foreign |= Path(os.path.normpath(path)) in folder.parents
        if not is_foreign and os.path.exists(path) and guard.allows_path(path):  # noqa: PTH110 - any text
            files[str(path)] = _stamp(path)
    return replace(run, files=files)


def _matches(notebook: Path, pattern: str) -> list[Path]:
    paths = notebook.parent.glob(pattern)
    return sorted(path for path in paths if path.is_file() and not is_side_file(path))


def reads_due_time(notebook: Path) -> bool:
    """Return whether a notebook or its `local_code` uses the due time or dates a file."""
    text = _all_code(notebook)
    return DUE_TIME_VARIABLE in text or _has_dated_file_names(text)


def has_dated_file_names(target: Path) -> bool:
    """Return whether a notebook or flow seems to use the due date in a path or a formula."""
    is_notebook = target.suffix == ".ipynb"
    return _has_dated_file_names(
        _all_code(target) if is_notebook else target.read_text(encoding="utf-8")
    )


def _has_dated_file_names(code: str) -> bool:
    return "due_date(" in code.lower() or bool(DATE.search(code) and _DATING_NODES.search(code))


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
    # files that `notebook.drawn.migrations` assigns to a notebook by its name
    files = [
        file.read_text("utf-8", "replace") for file in sorted(notebook.parent.glob("*.canvas.json"))
    ]
    return [*changes, notebook.name, *files] if files else changes


def local_code(notebook: Path, sources: list[str]) -> dict[str, str]:
    """Return the source of each local file that a notebook may use, by its relative path.

    These are the modules, packages, scripts, flows and notebooks in its folder that are named on a
    line that imports or runs something, there or in another such file. So it errs toward too many.

    Args:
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
    except OSError, TargetError:
        return ""  # if the notebook does use it, its run says so
