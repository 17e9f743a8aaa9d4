"""The items of a loop: `Item` is what a step sees of one, and `ItemRecord` what users see.

`KeptItems` has the finished ones, so that a later run repeats only those that it must.
"""

import hashlib
import json
import operator
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import field
from typing import Any, Literal

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.runtime.platform_context import platform

MAX_ITEMS = 100_000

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
        key: Identifies it by its values, in every attempt of a run.
        is_chosen: The user has asked to run it again, so its steps reuse nothing.
        accesses: Each `DatasetAccess` that its steps have recorded.
    """

    label: str
    values: Mapping[str, Any]
    variables: Mapping[str, Any]
    run_id: str
    count: int
    shared_writers: Collection[str]
    replaced: dict[tuple[str, ...], str]
    key: str = ""
    is_chosen: bool = False
    accesses: list[Any] = field(default_factory=list)


def item_keys(variables: Iterable[Mapping[str, Any]]) -> list[str]:
    """Return the `Item.key` of each item. Those with equal values are told apart by their order."""
    keys, counts = [], Counter[str]()
    for each in variables:
        text = json.dumps(each, sort_keys=True, default=str)
        counts[text] += 1
        keys.append(hashlib.sha256(f"{text}{counts[text]}".encode()).hexdigest()[:16])
    return keys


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
        data: Its `ItemData`, if that was retained for the data panel.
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
    data: Any = field(default=None, repr=False)

    def row(self) -> dict[str, Any]:
        """Return its row of ``run.items()``. A value keeps its name, and the fact gets a prefix."""
        names = ("state", "worker", "duration_s", "rows", "error")
        facts = {f"item_{x}" if x in self.values else x: getattr(self, x) for x in names}
        return {**self.values, **facts}


EARLIER_RUN = "earlier run"
"""The ``worker`` of an item that has not run again."""


@dataclass(frozen=True, slots=True)
class KeptItem:
    """An item that is done or has failed.

    Attributes:
        number: Its position in the loop, from 0.
        identity: A hash of its values and of its own input: its rows, or its file's version.
        basis: A hash of all else that its result depends on, such as the steps.
        outputs: The version of each file that it wrote; only True for one that others write too.
        accesses: Its lines in a job's record of datasets.
        results: The messages for each *collect*; None if they could not be stored.
    """

    number: int
    identity: str
    basis: str
    record: ItemRecord
    outputs: Mapping[str, Any]
    accesses: str
    results: Mapping[str, list[Message]] | None


@dataclass(frozen=True, slots=True)
class Chosen:
    """The items that a user wants to run again, by the ID of their loop and their numbers."""

    loop: str = ""
    numbers: Collection[int] = ()


def chosen_items(loop: str, numbers: int | Iterable[int], count: int) -> Chosen:
    """Check the numbers of some items of a loop that has ``count`` of them.

    Raises:
        FlowError: There is none, or one is not that of an item.
    """
    given: list[Any] = list(numbers) if isinstance(numbers, Iterable) else [numbers]
    for number in given or [None]:
        is_integer = hasattr(number, "__index__") and not isinstance(number, bool)
        if not is_integer or not 0 <= operator.index(number) < count:
            raise FlowError(
                f"There is no item {number!r}. Give the numbers of rows of items(), from 0."
            )
    return Chosen(loop, sorted(set(map(operator.index, given))))


@dataclass(eq=False)
class KeptItems:
    """The service of one run, with the items in memory. A job's subclass has them in files.

    Its methods may block.

    Attributes:
        is_continued: The run completes the work of an earlier one.
        loops: The latest items of each loop by identity, which successive runs share.
    """

    is_continued: bool = False
    chosen: Chosen = field(default_factory=Chosen)
    loops: dict[str, dict[str, KeptItem]] = field(default_factory=dict)
    _earlier: dict[str, dict[str, KeptItem]] = field(default_factory=dict)

    def continues(self, loop: str) -> bool:
        """Return whether the earlier items of a loop belong to the same work as this run."""
        return self.is_continued

    def take(self, loop: str, identities: Iterable[str], *, reuses: bool) -> list[KeptItem | None]:
        """Return what the continued run has of these items, or with ``reuses`` the last run."""
        if loop not in self._earlier:
            self._earlier[loop] = self._begin(loop, reuses=reuses)
        # A second message with the same items is new work.
        return [self._earlier[loop].pop(identity, None) for identity in identities]

    def _begin(self, loop: str, *, reuses: bool) -> dict[str, KeptItem]:
        earlier = self.loops.pop(loop, {})
        return earlier if reuses or self.is_continued else {}

    def keep(self, loop: str, items: Sequence[KeptItem]) -> None:
        self.loops.setdefault(loop, {}).update((item.identity, item) for item in items)
