"""The watermarks of incremental loads: how far a job has read each of its sources.

A source never stores its own watermark, since it cannot know whether its rows will arrive. The
scheduler lists the stored ones in a file in the run's folder, sources append their proposals, and
the scheduler commits those in the transaction that records the run's success. Only a job's run has
that file, so no other run, and no preview, can advance a watermark.
"""

import contextlib
import json
import shlex
from collections.abc import Mapping
from dataclasses import asdict, field
from pathlib import Path
from typing import Any

from vgd_kernel._dataclasses import dataclass

WATERMARKS = "watermarks.jsonl"
"""The file in the folder of a job's run."""

WATERMARKS_VARIABLE = "VGD_WATERMARKS"
"""The environment variable with the path of a run's watermarks, for the flows of its notebooks."""


@dataclass(frozen=True, slots=True)
class Watermark:
    """The newest value that a source has delivered.

    Attributes:
        step: The name of the source's node.
        value: As the source spells it. Empty if all its records so far were dated in the future.
        seen: Hashes of the delivered records with this very value, or within the look-back before
            it. More of those may appear later.
        schema: The columns and types that it has delivered, as an Arrow schema in Base64.
        node: The ID of the source's node, if it is known.
        future: Hashes of the delivered records after the value, whose times were in the future.
        columns: The columns that each increment is expected to have, with their types if known.
    """

    step: str
    column: str
    value: str
    seen: list[str]
    schema: str = ""
    node: str = ""
    future: list[str] = field(default_factory=list)
    columns: dict[str, str] = field(default_factory=dict)

    def details(self) -> dict[str, Any]:
        """Return the fields that have no column of their own in the store."""
        return {"node": self.node, "future": self.future, "columns": self.columns}


@dataclass(slots=True)
class RunWatermarks:
    """The watermarks of one run, by the key of their source.

    Attributes:
        stored: Where the job stood when the attempt began.
        proposed: Where it will stand if the run succeeds.
        held: For sources that must not advance, the step whose error was caught.
        may_overlap: The job allows several runs at once, which would load the same records.
        files: Hashed names of the files and tables that the run has created, and so may replace.
        overrides: A hash of the parameters in which the run differs from its job, or empty.
        doubts: Warnings that a watermark may have passed records which were never read.
        job: The ID of the job, for the commands that warnings suggest.
    """

    stored: dict[str, Watermark] = field(default_factory=dict)
    proposed: dict[str, Watermark] = field(default_factory=dict)
    held: dict[str, str] = field(default_factory=dict)
    may_overlap: bool = False
    files: list[str] = field(default_factory=list)
    overrides: str = ""
    doubts: list[str] = field(default_factory=list)
    job: str = ""

    def warnings(self) -> list[str]:
        """Return why watermarks stay although the run has succeeded, or may have skipped rows."""
        return list(dict.fromkeys(self.doubts)) + [
            f'The watermark of "{self.proposed[source].step}" did not advance, because "{step}" '
            "had an error. The next run reads the same records again."
            for source, step in self.held.items()
            if source in self.proposed
        ]

    def after_logged(self, logged: str) -> str:
        """Return the warnings of a run's log, followed by those of `warnings` that it lacks."""
        # a doubt begins with the name of its step, which the log's text does not have
        repeats = [doubt for doubt in self.doubts if doubt.split('": ', 1)[-1] in logged]
        others = [warning for warning in self.warnings() if warning not in repeats]
        return " ".join([logged, *others]).strip()

    def reset_command(self, source: str, step: str) -> str:
        """Return the command that resets a source's step, by its name if that identifies it."""
        named = watermarks_named(self.stored, step)
        is_unique = source in named and is_one_step(named) and not step.startswith("-")
        arguments = [self.job or "JOB", step if is_unique else source]
        return f"vgd job reset-watermarks {shlex.join(arguments)}"

    def to_line(self) -> bytes:
        # the line break comes first, because a killed process may have left half a line
        return b"\n" + json.dumps(asdict(self)).encode()


class OverriddenParameters:
    """The service of a run whose caller has given a parameter another value than its default."""


@dataclass(frozen=True, slots=True)
class WatermarkLog:
    """The service with the watermarks of a job's run. Several processes may append to its file.

    Attributes:
        is_partial: Only some steps of the flow run, so the records may never be stored.
    """

    file: Path
    is_partial: bool = False

    def read(self) -> RunWatermarks:
        """Return all lines, merged. The first proposal for a source counts."""
        merged = RunWatermarks()
        lines = self.file.read_bytes().splitlines() if self.file.is_file() else []
        for line in lines:
            with contextlib.suppress(ValueError):  # it is blank, or was cut off
                entry = json.loads(line)
                merged.stored |= _watermarks(entry["stored"])
                merged.proposed = _watermarks(entry["proposed"]) | merged.proposed
                merged.held |= entry["held"]
                merged.may_overlap |= entry["may_overlap"]
                merged.files += entry.get("files", ())
                merged.doubts += entry.get("doubts", ())
                merged.overrides = merged.overrides or entry.get("overrides", "")
                merged.job = merged.job or entry.get("job", "")
        return merged

    def add(self, entry: RunWatermarks) -> None:
        if not self.is_partial:
            with self.file.open("ab") as stream:
                stream.write(entry.to_line())


def watermarks_named(watermarks: Mapping[str, Watermark], name: str) -> dict[str, Watermark]:
    """Return the watermark with a key, or else those of the steps with an ID or a name."""
    if name in watermarks:
        return {name: watermarks[name]}
    by_id = {key: each for key, each in watermarks.items() if name and each.node == name}
    return by_id or {key: each for key, each in watermarks.items() if each.step == name}


def is_one_step(watermarks: Mapping[str, Watermark]) -> bool:
    """Return whether watermarks are known to belong to one node. Nodes may share a name."""
    return len({each.node or key for key, each in watermarks.items()}) == 1


def _watermarks(entries: dict[str, Any]) -> dict[str, Watermark]:
    return {key: Watermark(**fields) for key, fields in entries.items()}
