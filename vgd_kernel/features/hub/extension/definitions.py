"""Collects the secrets to hide from users who may only view.

It supplies the secret store's values, and the flows and code of deployments, jobs and runs.
"""

import contextlib
import json
from collections.abc import Callable, Hashable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

from vgd_server.viewers import StoredSecret

from vgd_kernel.app import Platform
from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.features.jobs.approvals import text_of, used_files
from vgd_kernel.features.jobs.run_history.stored import INDEX
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.run_record import HISTORY
from vgd_kernel.services.secrets.intake import VALUE
from vgd_kernel.services.secrets.secret_store import flow_in, is_plain_variable

_CELL = ("cell_type", "source")


def definitions(
    platform: Platform, names: list[str]
) -> Iterator[tuple[Hashable, Callable[[], Any]]]:
    """Yield all secrets, deployments and jobs, and the code of named and listed runs."""
    table, runs = platform.store[DeploymentTable], platform.store[RunTable]

    def revisions(name: str) -> list[Any]:
        flows = (revision.flow for revision in table.revisions(name))
        return [{"name": name}, *(entry for flow in flows for entry in flow)]

    def secret(place: str, name: str, value: str) -> list[Any]:
        with contextlib.suppress(PlatformError):  # then no run gets it either
            value = (name == VALUE and platform.secrets.get(place)) or value
        password = "" if "user" in name.lower() else value
        return StoredSecret([{"headers": value, "password": password}, value])

    def with_steps(file: Path) -> list[Any]:
        steps = steps_of(file, text_of(file), platform.root) if file in targets else []
        return [each for path in (file, *steps) for each in code_in(path)]

    def copies(folder: str) -> list[Path]:
        return [f for name in ("*.ipynb", INDEX) for f in (platform.root / folder).rglob(name)]

    def listed(id: str) -> list[Any]:  # lists of runs have their errors and results
        if not (run := runs.get(id)) or not (run.folder and (run.error or run.results)):
            return []
        code = (each for file in copies(run.folder) for each in code_in(file))
        return [{"parameters": run.parameters}, *code]

    yield from (((id, state), partial(listed, id)) for id, state in runs.states())
    stored = {}
    with contextlib.suppress(PlatformError):  # then no flow has them either
        stored = platform.secrets.export() or {}
    for place, values in stored.items():
        if is_plain_variable(place, values):
            continue
        for name, value in values.items():
            is_external = name == VALUE and "${" in value  # each run may get another value
            seen = [(run.id, run.state) for run in runs.last().values()] if is_external else []
            yield hash((name, value, *seen)), partial(secret, place, name, value)
    for row in table.all():
        yield (row.name, row.created, row.revision), partial(revisions, row.name)
    jobs = [row.job for row in platform.store[JobTable].all()]
    files = targets = frozenset(platform.root / job.target for job in jobs)
    last = runs.last()
    latest = {platform.root / job.target: last.get(job.id) for job in jobs}
    named = [run for name in names if (run := runs.get(name) or runs.last_of(name))]
    for text in (each.model_dump_json() for each in (*jobs, *named)):
        yield hash(text), partial(json.loads, f"[{text}]")
    files |= {file for run in named if run.folder for file in copies(run.folder)}
    for file in files:
        with contextlib.suppress(OSError):
            run_id = run.id if (run := latest.get(file)) else ""  # its modules may have changed
            yield (file, file.stat().st_mtime_ns, run_id), partial(with_steps, file)


def steps_of(file: Path, text: str, root: Path) -> list[Path]:
    """Return the notebooks, flows and modules below ``root`` that a file's content refers to."""
    suffixes = (".ipynb", ".json", ".py")
    used = (path for path in used_files(file, text, root) if path.suffix in suffixes)
    return sorted(path for path in used if path.resolve().is_relative_to(root.resolve()))


def code_in(file: Path) -> list[Any]:
    """Return the entries of a flow or run history, or the source of a module or of each cell."""
    with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
        content = file.read_bytes()
        if file.suffix == ".py":
            return [{"cell_type": "code", "source": content.decode(errors="replace")}]
        if file.suffix == ".ipynb":
            return [{key: cell[key] for key in _CELL} for cell in json.loads(content)["cells"]]
        is_history = file.name == INDEX and HISTORY in file.parts
        return list(json.loads(content)["flow"]) if is_history else flow_in(content, file)
    return []
