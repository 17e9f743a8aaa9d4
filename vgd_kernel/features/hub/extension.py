"""Jupyter server hook that finds the flows and jobs whose secrets are hidden from viewers."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Callable, Hashable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

from vgd_server.hooks import ExtensionHooks

from vgd_kernel.app import Platform
from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.features.jobs.run_history.stored import INDEX
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.services.run_record import HISTORY
from vgd_kernel.services.secrets.secret_store import flow_in


def _definitions(
    platform: Platform, names: list[str]
) -> Iterator[tuple[Hashable, Callable[[], Any]]]:
    """Yield all deployments and jobs, and the code as it ran in the runs that a request names."""
    table, runs = platform.store[DeploymentTable], platform.store[RunTable]

    def revisions(name: str) -> list[Any]:
        flows = (revision.flow for revision in table.revisions(name))
        return [{"name": name}, *(entry for flow in flows for entry in flow)]

    for row in table.all():
        yield (row.name, row.created, row.revision), partial(revisions, row.name)
    jobs = [row.job for row in platform.store[JobTable].all()]
    files = {platform.root / job.target for job in jobs}
    named = [run for name in names if (run := runs.get(name) or runs.last_of(name))]
    for text in (each.model_dump_json() for each in (*jobs, *named)):
        yield hash(text), partial(json.loads, f"[{text}]")
    for folder in (platform.root / run.folder for run in named if run.folder):
        files |= {*folder.rglob("*.ipynb"), *folder.rglob(INDEX)}
    for file in files:
        with contextlib.suppress(OSError):
            yield (file, file.stat().st_mtime_ns), partial(code_in, file)


def code_in(file: Path) -> list[Any]:
    """Return the entries of a flow or run history, or the source of each cell of a notebook."""
    with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
        content = file.read_bytes()
        if file.suffix == ".ipynb":
            return ["".join(cell["source"]) for cell in json.loads(content)["cells"]]
        is_history = file.name == INDEX and HISTORY in file.parts
        return list(json.loads(content)["flow"]) if is_history else flow_in(content, file)
    return []


HOOKS = ExtensionHooks(definitions=_definitions)
