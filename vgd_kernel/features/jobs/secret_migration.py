"""Moves the secret parameters of earlier releases' jobs to the secret store. Blocks."""

from __future__ import annotations

import contextlib
import json
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.model import Job, JobRun
from vgd_kernel.features.jobs.notebook_secrets import secrets_in, shown
from vgd_kernel.features.jobs.running.folder import LOG
from vgd_kernel.features.jobs.running.masking import masked, masked_output
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.features.jobs.validation import stored_parameters
from vgd_kernel.services.run_record import read_record, write_record
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.secrets.intake import VALUE
from vgd_kernel.services.shared_files import wait_until_shared
from vgd_kernel.services.store import Store
from vgd_kernel.system.files import write_atomic


def move_secrets(store: Store, secrets: SecretStore, root: Path) -> None:
    """Migrate jobs, their runs and the runs' files; an interrupted migration is repeated.

    Raises:
        PlatformError: The secrets or the database cannot be written.
    """

    def moved(job: Job, values: dict[str, Any]) -> dict[str, Any]:
        if (references := stored_parameters(secrets, root / job.target, values)) != values:
            wait_until_shared(secrets.folder)
        return references

    if not (jobs := store[JobTable].unmigrated()):
        return
    for job in (job for job in jobs if job.target.endswith((".ipynb", ".json"))):
        for run in store[RunTable].of(job.id):
            if (new := moved(job, run.parameters)) != run.parameters:
                places = secrets.used_by([{"id": "", "type": "", "parameters": new}]).values()
                values = [*secrets_in(run.parameters), *(place[VALUE] for place in places)]
                recorded = shown(run.parameters) if job.target.endswith(".ipynb") else new
                with contextlib.suppress(OSError, ValueError, KeyError):  # deleted or edited since
                    _mask_files(root, run, values, {"parameters": recorded})
                changes = {"parameters": new, "error": masked(run.error, values)}
                store[RunTable].save(run.model_copy(update=changes))
        if (new := moved(job, job.parameters)) != job.parameters:
            store[JobTable].change(job.model_copy(update={"parameters": new}))
    store[JobTable].finish_migration()


def _mask_files(root: Path, run: JobRun, secrets: list[str], parameters: dict[str, Any]) -> None:
    if not run.folder:
        return
    folder = root / run.folder
    if record := read_record(folder):
        error = masked(record.get("error", ""), secrets)
        write_record(folder, record | parameters | {"error": error})
    for report in folder.glob(".page*"):  # it is rendered again
        report.unlink()
    for log in folder.glob(LOG):
        write_atomic(log, masked(log.read_text("utf-8", "replace"), secrets).encode())
    if run.output:
        copy = json.loads((root / run.output).read_bytes())
        copy["metadata"]["papermill"] |= parameters
        for cell in (cell for cell in copy["cells"] if "outputs" in cell):
            cell["outputs"] = [masked_output(each, secrets) for each in cell["outputs"]]
            if "injected-parameters" in cell["metadata"].get("tags", ()):
                cell["source"] = masked(cell["source"], secrets)
        write_atomic(root / run.output, json.dumps(copy, indent=1).encode())
