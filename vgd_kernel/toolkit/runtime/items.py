"""The items of a loop: `Item` is what a step sees of one, and `ItemRecord` what users see."""

import hashlib
import json
from collections.abc import Collection, Mapping
from dataclasses import field
from typing import Any, Literal

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.context import Context
from vgd_kernel.toolkit.runtime.platform_context import platform

ItemState = Literal["waiting", "running", "done", "failed", "canceled"]


class ItemStates(dict[str, Any]):
    """The ``items`` of a loop's status for the canvas: ``total``, ``counts``, ``states``."""


@dataclass(frozen=True, slots=True)
class Item:
    """The subject of a batch that runs the body of a loop once.

    Attributes:
        label: Names it in messages.
        values: As Python code gets them, by name.
        variables: The same as JSON values, which formulas and notebooks get.
        run_id: The ID of the run that has the loop.
        count: The number of the loop's items.
        shared_writers: The steps that write partitions into a folder that other items have too.
        replaced: The label of the item that has replaced each file in this process.
    """

    label: str
    values: Mapping[str, Any]
    variables: Mapping[str, Any]
    run_id: str
    count: int
    shared_writers: Collection[str]
    replaced: dict[tuple[str, ...], str]

    @property
    def key(self) -> str:
        """Identifies the item by its values, in every attempt of a run."""
        text = json.dumps(self.variables, sort_keys=True, default=str)
        return hashlib.sha256(text.encode()).hexdigest()[:16]


def item_of(ctx: Context) -> Item | None:
    """Return the item that a step is working on, if it is in a loop."""
    batch = platform(ctx).batch
    return batch.subject if batch is not None and isinstance(batch.subject, Item) else None


@dataclass(eq=False, slots=True)
class ItemRecord:
    """The state of one item, which outlasts its run in `SharedRunState.items`.

    Attributes:
        worker: The thread, process or machine that has run it.
        rows: Those that it has sent to *collect*; None without one.
        step: The ID of the step that has failed, if it is known.
        notebooks: The executed copy of each notebook step, by ID.
    """

    label: str
    values: Mapping[str, Any]
    state: ItemState = "waiting"
    worker: str = ""
    duration_s: float | None = None
    rows: int | None = None
    error: str = ""
    step: str = ""
    notebooks: Mapping[str, str] = field(default_factory=dict)

    def row(self) -> dict[str, Any]:
        """Return its row of ``run.items()``. A value keeps its name, and the fact gets a prefix."""
        names = ("state", "worker", "duration_s", "rows", "error")
        facts = {f"item_{x}" if x in self.values else x: getattr(self, x) for x in names}
        return {**self.values, **facts}
