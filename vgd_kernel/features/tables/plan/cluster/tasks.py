"""Task functions for Dask workers. The scheduler imports them too, so polars loads lazily.

Partitions travel as Arrow bytes, which Dask can measure and spill to disk.
"""

from __future__ import annotations

import io
import pickle
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.model.errors import FlowError

if TYPE_CHECKING:
    import polars as pl

BUCKET = "__vgd_bucket"


class ClusterError(FlowError):
    """The cluster cannot run a query."""


def _worker() -> str:
    from distributed import get_worker

    return f'Worker "{get_worker().name}"'


def apply(version: str, function: bytes, *arguments: Any) -> Any:
    """Call a pickled function; its plans and hashes are valid for one version of polars."""
    import polars as pl

    if pl.__version__ != version:
        raise ClusterError(
            f"{_worker()} has polars {pl.__version__}, but the flow uses {version}. Install the "
            "same version on every worker."
        )
    return pickle.loads(function)(*arguments)  # noqa: S301 - Dask has unpickled the task itself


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
        f"{_worker()} {problem}. Put the files on storage that every worker mounts at the same "
        "path, or turn off VGD_TABLE_CLUSTER."
    )


def store(frame: pl.LazyFrame) -> bytes:
    """Compute a partition."""
    return _packed(frame.collect(engine="streaming"))


def split(frame: pl.LazyFrame, count: int) -> list[bytes]:
    """Compute a partition, and divide its rows by their `BUCKET`, keeping their order."""
    table = frame.collect(engine="streaming")
    buckets = table.partition_by(BUCKET, as_dict=True, include_key=False)
    empty = table.clear().drop(BUCKET)
    return [_packed(buckets.get((number,), empty)) for number in range(count)]


def _packed(table: pl.DataFrame) -> bytes:
    return table.write_ipc(None, compression="lz4").getvalue()


def load(*pieces: bytes) -> pl.LazyFrame:
    """Return stored rows as one partition."""
    import polars as pl

    return pl.concat(pl.read_ipc(io.BytesIO(piece)) for piece in pieces).lazy()


def count_rows(frame: pl.LazyFrame) -> int:
    import polars as pl

    return int(frame.select(pl.len()).collect(engine="streaming").item())
