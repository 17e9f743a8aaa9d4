"""The revision of a job's steps: a digest without layout, outputs and Markdown. Blocks."""

import json
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.approvals import ApprovalTable, digest, text_of, used_files
from vgd_kernel.features.jobs.model import Job
from vgd_kernel.features.jobs.running.cache import (
    canvas_changes,
    has_dated_file_names,
    reads_due_time,
)
from vgd_kernel.model.document.staleness import definitions_of, settings_of
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.migrations import for_digest
from vgd_kernel.model.services import DUE_TIME_VARIABLE
from vgd_kernel.services.store import Store
from vgd_kernel.system.files import file_stamp

_cache: dict[Path, tuple[list[Path], object, str]] = {}
"""By target: its files, their stamps, and its revision. Every open map asks for all of them."""


def revision_of(job: Job, store: Store, root: Path, *, is_starting: bool = False) -> str:
    """Return the revision that a job would run now, with the local code that it uses."""
    target, approval = root / job.target, store[ApprovalTable].get(job.id)
    files, stamps, revision = _cache.get(target, ([target], None, ""))
    # a new file may have become a module of the job, which no stamp shows
    if is_starting or stamps != (approval, [*map(file_stamp, files)]):
        own_stamp = file_stamp(target)
        text = approval.text if approval else text_of(target)
        used = sorted(used_files(target, text, root))
        stamps = approval, [own_stamp, *map(file_stamp, used)]
        others = sorted(_steps(file, text_of(file)) for file in used)
        revision = digest(json.dumps([_steps(target, text), others]))
        _cache[target] = [target, *used], stamps, revision
    return digest(revision + job.kernel)[:16]


def uses_due_time(target: Path) -> bool:
    """Return whether a job's steps use the due time, also in query strings, formulas or code."""
    try:
        if target.suffix == ".ipynb":
            return reads_due_time(target)
        return has_dated_file_names(target) or DUE_TIME_VARIABLE in target.read_text("utf-8")
    except OSError, ValueError, VgdError:
        return False


def _steps(file: Path, text: str) -> str:
    """Return the part of a file's content that affects results."""
    with suppress(VgdError, ValueError, LookupError, TypeError, AttributeError):  # it cannot run
        if file.suffix == ".json":
            return json.dumps(list(_flow_steps(FlowDocument.from_json(text))), sort_keys=True)
        if file.suffix == ".ipynb":
            return json.dumps(list(_notebook_steps(file, json.loads(text))), sort_keys=True)
    return text


def _flow_steps(document: FlowDocument) -> Iterator[object]:
    flow = FlowDocument(document.canonical())
    for id, (settings, sources) in sorted(definitions_of(flow).items()):
        has_effect = settings.keys() - {"id", "type"} or settings["type"] not in ("group", "tab")
        if settings["type"] != "comment" and has_effect:
            yield id, for_digest(settings), sorted(sources)


def _notebook_steps(file: Path, notebook: dict[str, Any]) -> Iterator[object]:
    for cell in notebook["cells"]:
        if cell["cell_type"] == "code" and (source := "".join(cell["source"]).strip()):
            yield source, "parameters" in cell.get("metadata", {}).get("tags", ())
    # a record of canvas changes may be stored twice, and the newest version wins
    records = (x for x in canvas_changes(file, {"metadata": {}} | notebook) if isinstance(x, dict))
    newest = {x.get("key"): x for x in sorted(records, key=lambda x: x.get("revision", 0))}
    yield sorted(
        json.dumps([edit["id"], fields], sort_keys=True)
        for record in newest.values()
        for edit in record.get("edits", ())
        if any(fields := [_edited_fields(edit["code"]), _edited_fields(edit["canvas"])])
        if (edit["canvas"] or {}).get("type") not in ("comment", "group")
    )


def _edited_fields(fields: Mapping[str, Any] | None) -> dict[str, Any]:
    settings = settings_of({"type": "", **(fields or {})}) | {"wires": (fields or {}).get("wires")}
    return {key: value for key, value in settings.items() if value not in (None, "")}
