"""The numbered migrations of stored jobs and runs; a server runs them once, before it starts.

A new one goes at the end of `MIGRATIONS`. It reads and writes rows as JSON, because today's models
may not fit them yet.
"""

import contextlib
import json
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.notebook_secrets import secrets_in, shown
from vgd_kernel.features.jobs.running.folder import LOG
from vgd_kernel.features.jobs.running.masking import masked, masked_output
from vgd_kernel.features.jobs.validation import stored_parameters
from vgd_kernel.services.run_record import read_record, write_record
from vgd_kernel.services.secrets.intake import VALUE
from vgd_kernel.services.shared_files import wait_until_shared
from vgd_kernel.services.store.stored_data import StoredData
from vgd_kernel.system.files import write_atomic


def _save(data: StoredData, table: str, body: dict[str, Any]) -> None:
    with data.store.database.transaction() as connection:
        update = f"UPDATE {table} SET body = ? WHERE id = ?"  # noqa: S608 - the name is our own
        connection.execute(update, (json.dumps(body, ensure_ascii=False), body["id"]))


def _move_secrets(data: StoredData) -> None:
    """Move secret parameters to the secret store, out of jobs, runs and the runs' files."""
    database, secrets, root = data.store.database, data.secrets, data.root

    def moved(target: str, values: dict[str, Any]) -> dict[str, Any]:
        if (references := stored_parameters(secrets, root / target, values)) != values:
            wait_until_shared(secrets.folder)
        return references

    rows = database.read("SELECT body FROM scheduled_job WHERE NOT secretless")
    for job in (json.loads(body) for (body,) in rows):
        if not (target := job["target"]).endswith((".ipynb", ".json")):
            continue
        for (body,) in database.read("SELECT body FROM scheduled_run WHERE job = ?", (job["id"],)):
            run = json.loads(body)
            old = run.get("parameters", {})
            if (new := moved(target, old)) != old:
                places = secrets.used_by([{"id": "", "type": "", "parameters": new}]).values()
                values = [*secrets_in(old), *(place[VALUE] for place in places)]
                recorded = shown(old) if target.endswith(".ipynb") else new
                with contextlib.suppress(OSError, ValueError, KeyError):  # deleted or edited since
                    _mask_files(root, run, values, {"parameters": recorded})
                changes = {"parameters": new, "error": masked(run["error"], values)}
                _save(data, "scheduled_run", run | changes)
        if (new := moved(target, job["parameters"])) != job["parameters"]:
            _save(data, "scheduled_job", job | {"parameters": new})
    if rows:
        database.erase_old_content()


def _mask_files(
    root: Path, run: dict[str, Any], secrets: list[str], parameters: dict[str, Any]
) -> None:
    if not run.get("folder"):
        return
    folder = root / run["folder"]
    if record := read_record(folder):
        error = masked(record.get("error", ""), secrets)
        write_record(folder, record | parameters | {"error": error})
    for report in folder.glob(".page*"):  # it is rendered again
        report.unlink()
    for log in folder.glob(LOG):
        write_atomic(log, masked(log.read_text("utf-8", "replace"), secrets).encode())
    if run.get("output"):
        copy = json.loads((root / run["output"]).read_bytes())
        copy["metadata"]["papermill"] |= parameters
        for cell in (cell for cell in copy["cells"] if "outputs" in cell):
            cell["outputs"] = [masked_output(each, secrets) for each in cell["outputs"]]
            if "injected-parameters" in cell["metadata"].get("tags", ()):
                cell["source"] = masked(cell["source"], secrets)
        write_atomic(root / run["output"], json.dumps(copy, indent=1).encode())


def _add_revisions(data: StoredData) -> None:
    """Say which parameters each run was given, and that the steps behind a result are not known."""
    database = data.store.database
    rows = database.read(
        "SELECT j.body, r.body FROM scheduled_run r JOIN scheduled_job j ON j.id = r.job"
    )
    for job, run in ((json.loads(job), json.loads(run)) for job, run in rows):
        usual, own = job.get("parameters", {}), run.get("parameters", {})
        differing = (name for name in own if name not in usual or own[name] != usual[name])
        if supplied := [name for name in differing if name != run.get("due_parameter")]:
            _save(data, "scheduled_run", {"supplied": supplied} | run)
    for id, body in database.read("SELECT job, body FROM job_datasets"):
        record = json.loads(body)
        for run in (each for each in record["runs"].values() if "revision" not in each):
            run["unknown"] = run["unknown"] or "its run is older than the record of its steps"
        with database.transaction() as connection:
            update = "UPDATE job_datasets SET body = ? WHERE job = ?"
            connection.execute(update, (json.dumps(record, ensure_ascii=False), id))


MIGRATIONS = (_move_secrets, _add_revisions)
