"""Task functions for Dask workers. The scheduler imports them too, so polars loads lazily.

Partitions travel as Arrow bytes, which Dask can measure and spill to disk.
"""

from __future__ import annotations

import io
import pickle
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from vgd_kernel.features.tables.plan.query_resources import scratch_folder
from vgd_kernel.model.errors import FlowError

if TYPE_CHECKING:
    import polars as pl

BUCKET = "__vgd_bucket"


class ClusterError(FlowError):
    """The cluster cannot run a query."""


class Slot(NamedTuple):
    """An argument of a `Call` that only the worker knows.

    The slots are the task's scratch folder, the results of other tasks, and those of its calls.
    """

    number: int


Call = tuple[bytes, Sequence[Any]]
"""A pickled function and its arguments."""


class Plan(NamedTuple):
    """The work of one task.

    Attributes:
        version: That of polars, for which alone its queries and hashes are valid.
        calls: Pickled `Call` tuples, so that the scheduler does not import what they need.
        outputs: The slots of the table, and then of the checks' measurements.
    """

    version: str
    calls: bytes
    outputs: Sequence[int]


class Report(NamedTuple):
    """The size of a task's table, and what the checks have measured on the way to it."""

    rows: int
    size_bytes: int
    measurements: Sequence[bytes]


def worker_name() -> str:
    from distributed import get_worker

    return f'Worker "{get_worker().name}"'


def _evaluate(plan: Plan, slots: list[Any]) -> list[Any]:
    """Make the calls of a plan, and return its outputs."""
    import polars as pl

    if pl.__version__ != plan.version:
        raise ClusterError(
            f"{worker_name()} has polars {pl.__version__}, but the flow uses {plan.version}. "
            "Install the same version on every worker."
        )
    calls: list[Call] = pickle.loads(plan.calls)  # noqa: S301 - Dask has unpickled the task itself
    uses = Counter(x.number for _, arguments in calls for x in arguments if isinstance(x, Slot))
    uses.update(plan.outputs)
    for function, arguments in calls:
        values = (slots[each.number] if isinstance(each, Slot) else each for each in arguments)
        result = pickle.loads(function)(*values)  # noqa: S301
        is_shared = isinstance(result, pl.LazyFrame) and uses[len(slots)] > 1
        slots.append(result.cache() if is_shared else result)
    return [slots[number] for number in plan.outputs]


def call(plan: Plan, *inputs: Any) -> Any:
    """Return the only output of a plan, which is no table."""
    with scratch_folder() as scratch:
        return _evaluate(plan, [scratch, *inputs])[0]


def store(plan: Plan, buckets: int, *inputs: Any) -> list[Any]:
    """Compute a partition and its checks in one pass; return its rows, and last a `Report`.

    With ``buckets``, the rows are divided by their `BUCKET`, and keep their order.
    """
    import polars as pl

    with scratch_folder() as scratch:
        frames = _evaluate(plan, [scratch, *inputs])
        table, *measurements = pl.collect_all(frames, engine="streaming")
    report = Report(table.height, int(table.estimated_size()), [*map(_packed, measurements)])
    if not buckets:
        return [_packed(table), report]
    groups = table.partition_by(BUCKET, as_dict=True, include_key=False)
    empty = table.clear().drop(BUCKET)
    return [*(_packed(groups.pop((number,), empty)) for number in range(buckets)), report]


def check_file(path: str, size: int, modified_ns: int) -> None:
    """Raise `ClusterError` unless this worker sees the file that the flow has planned to read."""
    try:
        Path(path).open("rb").close()
        stat = Path(path).stat()
    except OSError as error:
        problem = f"cannot read {path} ({error.strerror})"
    else:
        if (stat.st_size, stat.st_mtime_ns) == (size, modified_ns):
            return
        problem = f"has a different version of {path}"
    raise ClusterError(
        f"{worker_name()} {problem}. Put the files on storage that every worker mounts at the same "
        "path, or run the query on one machine, without run_in and VGD_TABLE_CLUSTER."
    )


def _packed(table: pl.DataFrame) -> bytes:
    return table.write_ipc(None, compression="lz4").getvalue()


def load(*pieces: bytes) -> pl.LazyFrame:
    """Return stored rows as one partition."""
    import polars as pl

    return pl.concat(pl.read_ipc(io.BytesIO(piece)) for piece in pieces).lazy()


def load_stored(result: Sequence[Any]) -> pl.LazyFrame:
    """Return the partition of a `store` task without buckets."""
    return load(result[0])


def row_counts(*reports: Report) -> list[int]:
    return [each.rows for each in reports]
