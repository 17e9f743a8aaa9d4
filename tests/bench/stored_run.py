"""The results of one run, and the rules for adding to the published one."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path

import facts
from figures import Row

FILE = "results/run.json"
"""Its path from the folder of the results page."""


class PublishingError(Exception):
    """New figures cannot be published, because the page could not say where they come from."""


@dataclass(frozen=True, slots=True)
class Origin:
    """What all figures of a run have in common."""

    commit: str
    machine: str
    peers: str


@dataclass(slots=True)
class Run:
    """The rows of the measured parts, and the names of the parts that ended with an error."""

    origin: Origin
    parts: dict[str, list[Row]] = field(default_factory=dict)
    failed: set[str] = field(default_factory=set)

    def record(self, part: str, rows: list[Row] | None) -> None:
        """Replace the results of a part. None stands for an error."""
        self.parts.pop(part, None)
        self.failed.discard(part)
        if rows is None:
            self.failed.add(part)
        elif rows:
            self.parts[part] = rows


def read(folder: Path) -> Run:
    stored = json.loads((folder / FILE).read_text("utf-8"))
    parts = {part: [Row(**row) for row in rows] for part, rows in stored["parts"].items()}
    return Run(Origin(**stored["origin"]), parts, set(stored["failed"]))


def write(folder: Path, run: Run) -> None:
    parts = {part: [_fields(row) for row in rows] for part, rows in run.parts.items()}
    stored = {"origin": asdict(run.origin), "failed": sorted(run.failed), "parts": parts}
    file = folder / FILE
    file.parent.mkdir(parents=True, exist_ok=True)
    draft = file.with_suffix(".draft")  # an interruption must not damage the earlier parts
    draft.write_text(json.dumps(stored, indent=2, ensure_ascii=False) + "\n", "utf-8")
    draft.replace(file)


def _fields(row: Row) -> dict[str, object]:
    fields = asdict(row)
    del fields["failure"]
    if not row.peer:
        del fields["peer"], fields["peer_value"]
    return fields


def private_run(root: Path, *, quick: bool) -> Run:
    """Return an empty run that is not going to be published."""
    commit = facts.commit(root) or "unknown"
    if facts.changes(root):
        commit += ", with uncommitted changes"
    if quick:
        commit += " (a quick run, which does less than the methods say)"
    return Run(Origin(commit, facts.machine(), facts.peers()))


def clean_origin(root: Path) -> Origin:
    """Return the origin of new figures, which must be exactly one commit."""
    commit = facts.commit(root)
    if not commit:
        raise PublishingError("Publishing needs a git checkout.")
    if changes := facts.changes(root):
        raise PublishingError(f"Commit these changes before you publish:\n{changes}")
    return Origin(commit, facts.machine(), facts.peers())


def run_to_publish(folder: Path, origin: Origin, *, replace: bool) -> Run:
    """Return the published run if it has this origin, or an empty one if it may be replaced."""
    if not (folder / FILE).exists():
        return Run(origin)
    published = read(folder)
    if published.origin == origin:
        return published
    if replace:
        return Run(origin)
    raise PublishingError(
        f"The published results are from commit {published.origin.commit} on "
        f"{published.origin.machine}, and figures from another commit or machine cannot be added. "
        "Add --replace to discard them all, or leave out --publish."
    )
