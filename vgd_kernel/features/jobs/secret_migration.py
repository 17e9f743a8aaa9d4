"""Moves the secret parameters of earlier releases' notebook jobs to the secret store. Blocks."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.model import JobRun
from vgd_kernel.features.jobs.notebook_secrets import secrets_in, shown, with_references
from vgd_kernel.features.jobs.running.folder import LOG
from vgd_kernel.features.jobs.running.masking import masked, masked_output
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.services.run_record import read_record, write_record
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.shared_files import wait_until_shared
from vgd_kernel.services.store import Store
from vgd_kernel.system.files import write_atomic


def move_secrets(store: Store, secrets: SecretStore, root: Path) -> None:
    """Migrate jobs, their runs and the runs' files; an interrupted migration is repeated.

    Raises:
        PlatformError: The secrets or the database cannot be written.
    """

    def moved(values: Mapping[str, Any]) -> dict[str, Any]:
        references = with_references(secrets, values)
        wait_until_shared(secrets.folder)
        return {"parameters": references}

    if not (jobs := store[JobTable].unmigrated()):
        return
    for job in (job for job in jobs if job.target.endswith(".ipynb")):
        for run in store[RunTable].of(job.id):
            if values := secrets_in(run.parameters):
                changes = moved(run.parameters) | {"error": masked(run.error, values)}
                with contextlib.suppress(OSError, ValueError, KeyError):  # deleted or edited since
                    _mask_files(root, run, values)
                store[RunTable].save(run.model_copy(update=changes))
        if secrets_in(job.parameters):
            store[JobTable].change(job.model_copy(update=moved(job.parameters)))
    store[JobTable].finish_migration()


def _mask_files(root: Path, run: JobRun, secrets: list[str]) -> None:
    if not run.folder:
        return
    folder, parameters = root / run.folder, {"parameters": shown(run.parameters)}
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
