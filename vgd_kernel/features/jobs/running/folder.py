"""The folder of a job's run, and the environment variables that the run's process receives.

The folder holds the executed copy, log, record, results and files; `begin_appends` merges the logs
of file appends from earlier attempts into it, so that a retry can detect duplicate rows.
"""

import itertools
import secrets
from datetime import datetime
from pathlib import Path

from vgd_kernel.features.jobs.running.results import RESULTS
from vgd_kernel.features.jobs.running.written import WRITTEN
from vgd_kernel.services.run_record import HISTORY, RECORD, ROLLOUTS, read_record
from vgd_kernel.system.process import last_lines
from vgd_kernel.toolkit.runtime.append_log import (
    UNKNOWN,
    WARNINGS,
    joined_warnings,
    last_attempt,
    read_writes,
    store,
)
from vgd_kernel.toolkit.runtime.datasets import DATASETS
from vgd_kernel.toolkit.runtime.watermarks import WATERMARKS

RUNS = "runs"
"""Name of the folder, beside a target, that holds the folders of its runs."""

LOG = "log.txt"
"""The file with everything that the run printed: cells, nodes and the process itself."""


APPENDS = "appends.jsonl"
"""The file with the `AppendLog` of a run."""

USED = "used.json"
"""The file that lists the files and folders that a step's kernel has used."""

RETRIED = "retried"
"""The folder, in the history of a retry, with the history of the run that it continues."""

NO_SECRETS_IN_SANDBOX = (
    "A sandboxed notebook cannot read the secret store. Pass ${secret:NAME} to it in a parameter "
    "with a secret's name, or run it outside the sandbox: `vgd sandbox grant NAME --node notebook` "
    "(for a job, add --job)."
)

SECRETS_VARIABLE = "VGD_NOTEBOOK_SECRETS"
"""The variable with the named secrets of a notebook that runs on a worker, as a JSON object."""

TYPED_FIELDS_VARIABLE = "VGD_TYPED_FIELDS"
"""The variable with the `typed_fields` of a flow whose secrets were filled in for a worker."""

RETRY_VARIABLE = "VGD_RETRY_OF"
"""Environment variable of a retry from a node: the id of the run that it continues."""

REPEAT_VARIABLE = "VGD_REPEAT_ITEMS"
"""Environment variable of a run that repeats chosen items: their numbers by loop, as JSON."""

FILLS_VARIABLE = "VGD_FILLS"
"""Environment variable of a run for a past due time: the ids of the failed runs for that time."""

NEW_RUN_VARIABLE = "VGD_NEW_RUN"
"""Environment variable set with `FILLS_VARIABLE`, except in a backfill.

It means that the run may append different rows than the failed runs did.
"""

NOTEBOOK_VARIABLE = "VGD_NOTEBOOK"
"""Environment variable with the absolute path of the notebook that a kernel runs."""

RECORD_PANDAS_VARIABLE = "VGD_RECORD_PANDAS"
"""Environment variable of the runs of a job with ``record_pandas``."""

SERIES = "series"
"""Among the variables for a runner: the ID of the backfill or loop that repeats the notebook."""

WITH_TABLES = "--with-tables"
"""The option with which a flow's process imports the table libraries before its task arrives."""

KERNEL_START_VARIABLE = "VGD_KERNEL_START_S"


def new_folder(target: Path) -> Path:
    """Return a fresh folder for a run: ``runs/NAME-DATE-TIME-XXXX`` beside its target."""
    moment = datetime.now().astimezone().strftime("%Y%m%d-%H%M%S")
    name = target.stem.removesuffix(".flow")
    return target.parent / RUNS / f"{name}-{moment}-{secrets.token_hex(2)}"


def step_folder(job: Path, target: Path) -> Path:
    """Make a fresh folder for a notebook that a flow runs, in the folder of the flow's run."""
    for number in itertools.count(1):
        folder = job / (target.stem if number == 1 else f"{target.stem}-{number}")
        try:
            folder.mkdir()
        except FileExistsError:
            continue
        return folder
    raise AssertionError("numbers do not end")


def files_of(folder: Path) -> list[Path]:
    """Return what a run left in its folder besides its log and record, in order of name."""
    own = {APPENDS, DATASETS, LOG, RECORD, RESULTS, ROLLOUTS, USED, WARNINGS, WATERMARKS, WRITTEN}
    paths = (path for path in folder.rglob("*") if HISTORY not in path.relative_to(folder).parts)
    return sorted(path for path in paths if path.is_file() and path.name not in own)


def begin_appends(folder: Path, *, is_incomplete: bool = False) -> None:
    """Start an attempt in a run's log of file appends, with those of earlier runs of this work.

    ``is_incomplete`` says that the record of an earlier attempt is lost.
    """
    record, own = read_record(folder), folder / APPENDS
    origins = set(record.get("origins", ()))
    files, retried = [own], own  # a worker may only have the log that its server has begun
    is_first = origins <= {record.get("run")} and record.get("since") == record.get("started")
    if not is_first:
        for each in folder.parent.glob("*"):
            other = read_record(each)
            if origins.intersection(other.get("origins", ())):
                files.append(each / APPENDS)
                retried = each / APPENDS if other["run"] == record["retried"] else retried
    # a retry from a node does not repeat the finished appends, so it would never reach them
    reached = [each for each in last_attempt(retried) if record["retried"] and not each.is_nested]
    reached = [each for each in reached if not each.item]  # a failed item runs again as a whole
    writes = read_writes(files)
    if is_incomplete:
        writes = [*writes, UNKNOWN]
    if writes:
        store(own, [None, *writes, None, *reached])  # copies, since the other runs may expire


def warning_of(folder: Path) -> str:
    """Return the warnings of a run, such as about files that may have duplicate rows."""
    file = folder / WARNINGS
    return joined_warnings(file.read_text("utf-8")) if file.is_file() else ""


def repeat_warning(name: str) -> str:
    """Return the warning that a notebook runs again. Its second line is the same for all."""
    return (
        f"{name} ran again.\nWhat an earlier attempt wrote (files, database rows) was not undone; "
        "check for duplicates and leftovers."
    )


def last_line(folder: Path) -> str:
    """Return the last line of a run's log, empty when there is none."""
    return last_lines((folder / LOG).read_bytes())
