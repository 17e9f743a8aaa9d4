"""Collects the code and fields of a job, deployment or flow, to list the values hidden in them."""

import asyncio
import itertools
import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from vgd_kernel.app import Platform
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.hub.extension.definitions import code_in, steps_of
from vgd_kernel.features.jobs.approvals import text_of
from vgd_kernel.features.jobs.service import Schedule

JOB_FIELDS = {
    "notify": "a notification",
    "parameters": "the job's parameters",
    "trigger": "the job's trigger",
}


@dataclass(frozen=True, slots=True)
class Part:
    """A node, a cell, a job's field or a step's file.

    Attributes:
        place: Its description for the user.
        content: Its JSON data.
        flow: The entries or cells that it belongs to.
        is_rewritable: Secrets can be moved out of it with the item.
    """

    place: str
    content: Any
    flow: list[Any]
    is_rewritable: bool


async def parts_of(platform: Platform, kind: str, name: str) -> tuple[str, list[Part]]:
    """Return the path of an item's file, and the item's parts."""
    parts: list[Part] = []
    rows, path, text = [], name, ""
    if kind == "job":
        job = (await platform[Schedule].get(name)).model_dump(mode="json")
        path = job["target"]
        for field, place in JOB_FIELDS.items():
            parts.append(Part(place, {field: job[field]}, [], is_rewritable=field != "trigger"))
    if kind == "deployment":
        revisions = await platform[Deployments].revisions(name)
        rows = [entry for revision in revisions for entry in revision.flow]
        file = platform.root / revisions[-1].origin.folder / f"{name}.flow.json"
        text = json.dumps(revisions[-1].flow)
    elif (file := (platform.root / path).resolve()).is_relative_to(platform.root):
        rows = await asyncio.to_thread(code_in, file)
        text = await asyncio.to_thread(text_of, file)
    cells = itertools.count(1)
    for row in rows:
        if "cell_type" in row:
            place = f"cell {next(cells)} of the notebook"
        else:
            label = row.get("name") or row.get("label") or row.get("notebook") or row.get("id")
            place = f'{row["type"]} "{label}"'
        parts.append(Part(place, row, rows, is_rewritable=kind != "job"))
    if text:
        parts += await asyncio.to_thread(list, _steps(file, text, platform.root))
    return path, parts


def _steps(file: Path, text: str, root: Path) -> Iterator[Part]:
    for step in steps_of(file, text, root):
        kind = "module" if step.suffix == ".py" else "step"
        code = code_in(step)
        yield Part(f"the code in the {kind} {step.name}", code, code, is_rewritable=False)
