"""The approximate faiss index of a large collection; it proposes candidates for exact ranking.

It is an inverted file (IVF) with 8 bits per dimension. usearch is smaller, but its wheel (2.26)
segfaults if onnxruntime is imported after it, and we cannot control a notebook's import order. An
inverted file also builds in seconds where a graph takes a minute, and supports removal.

The number of lists to probe depends on the data, so each build measures it by finding which lists
contain the true neighbors of sample rows.
"""

import math
import zlib
from collections.abc import Callable
from pathlib import Path
from typing import Any, Self

import faiss
import numpy as np
from numpy.typing import NDArray

from vgd_kernel.features.documents.vectors.thread_limits import one_core
from vgd_kernel.system.files import write_atomic

Ids = NDArray[np.int64]
ReadVectors = Callable[[Ids], tuple[Ids, NDArray[np.float32]]]
"""Returns those of some rows that are still there, and their unit vectors."""

BATCH_ROWS = 4096
TRAINING_ROWS_PER_LIST = 40
"""Fewer make faiss warn; more hardly move the centres."""

TRIAL_QUERIES = 200
TRIAL_RECALL = 0.995
MARGIN = 1.5
"""Real questions are farther from the passages than the trial queries, which are passages."""

MIN_PROBES = 8


class SideIndex:
    """An approximate faiss index over the rows `ids`.

    Attributes:
        ids: The rows that it holds, ascending.
        unsaved: Rows added or removed since it was saved or loaded.
    """

    def __init__(self, index: Any, ids: Ids, trained_until: int) -> None:
        """Wrap a faiss index; ``trained_until`` was the newest row when it was trained."""
        self._trained_until = trained_until
        self._index = index
        self._plain = faiss.SearchParametersIVF(nprobe=index.nprobe)
        self.ids = ids
        self.unsaved = 0

    @classmethod
    @one_core()
    def build(cls, ids: Ids, read: ReadVectors) -> Self:
        lists = int(2 * math.sqrt(len(ids)))  # faiss's guide has 4 √n: four times the training
        shuffled = np.random.default_rng(0).permutation(ids)
        _, sample = read(shuffled[: lists * TRAINING_ROWS_PER_LIST])
        dimension = sample.shape[1]
        index = faiss.index_factory(dimension, f"IVF{lists},SQ8", faiss.METRIC_INNER_PRODUCT)
        index.cp.niter, index.cp.min_points_per_centroid = 8, 1
        index.train(sample)
        del sample
        _, queries = read(shuffled[-TRIAL_QUERIES:])
        nearest = faiss.ResultHeap(len(queries), 11, keep_max=True)  # ten, and the row itself
        for start in range(0, len(ids), BATCH_ROWS):
            rows, vectors = read(ids[start : start + BATCH_ROWS])
            index.add_with_ids(vectors, rows)
            nearest.add_result(queries @ vectors.T, np.tile(rows, (len(queries), 1)))
        nearest.finalize()
        index.nprobe = _probes_needed(index, queries, nearest.I[:, 1:], read)
        built = cls(index, ids, int(ids[-1]))
        built.unsaved = len(ids)
        return built

    @classmethod
    def load(cls, path: Path, checksum: int | None) -> Self | None:
        """Return the index in a file; None when it is missing, damaged or of another database."""
        try:
            data = path.read_bytes()
            if zlib.crc32(data) != checksum:
                return None
            index = faiss.deserialize_index(np.frombuffer(data, np.uint8, offset=8))
        except OSError, RuntimeError:  # RuntimeError: another version of faiss wrote it
            return None
        lists = index.invlists
        sizes = {number: lists.list_size(number) for number in range(index.nlist)}
        ids = [faiss.rev_swig_ptr(lists.get_ids(at), size) for at, size in sizes.items() if size]
        trained_until = int.from_bytes(data[:8], "little")
        return cls(index, np.sort(np.concatenate(ids)), trained_until) if ids else None

    def save(self, path: Path) -> int:
        """Write the index and return its checksum. A file that a crash corrupts is rebuilt.

        Raises:
            OSError: It cannot be written.
        """
        data = self._trained_until.to_bytes(8, "little") + faiss.serialize_index(self._index).data
        write_atomic(path, data, sync=False)
        self.unsaved = 0
        return zlib.crc32(data)

    def suits(self, rows: int) -> bool:
        """Return whether the lists still fit: half of the rows existed at training time."""
        return bool(np.searchsorted(self.ids, self._trained_until, "right") * 2 >= rows)

    def add(self, ids: Ids, read: ReadVectors) -> None:
        """Add rows that are newer than all that it has."""
        for start in range(0, len(ids), BATCH_ROWS):
            rows, vectors = read(ids[start : start + BATCH_ROWS])
            self._index.add_with_ids(vectors, rows)
        self.ids = np.concatenate([self.ids, ids])
        self.unsaved += len(ids)

    def keep_only(self, ids: Ids) -> None:
        """Remove all other rows."""
        stays = np.isin(self.ids, ids, assume_unique=True)
        self.unsaved += self._index.remove_ids(self.ids[~stays])
        self.ids = self.ids[stays]

    def candidates(self, vector: NDArray[np.float32], count: int, among: Ids | None) -> list[int]:
        """Return rows that are probably the nearest; `among` limits them to those of a filter."""
        query, lists = vector[None], self._index.nlist
        if among is None:
            parameters = self._plain
        else:
            allowed = np.zeros(among.max() + 1, bool)
            allowed[among] = True
            bits = np.packbits(allowed, bitorder="little")
            selector = faiss.IDSelectorBitmap(bits)
            # as many allowed rows are compared as a search without a filter compares
            probes = min(lists, math.ceil(self._index.nprobe * len(self.ids) / len(among)))
            parameters = faiss.SearchParametersIVF(nprobe=probes, sel=selector)
        rows = self._index.search(query, count, params=parameters)[1][0]
        if rows[-1] < 0 and parameters.nprobe < lists:  # the near lists hold too few
            everywhere = faiss.SearchParametersIVF(nprobe=lists, sel=parameters.sel)
            rows = self._index.search(query, count, params=everywhere)[1][0]
        return [row for row in rows.tolist() if row >= 0]


def _probes_needed(
    index: Any, queries: NDArray[np.float32], nearest: Ids, read: ReadVectors
) -> int:
    """Return how many lists a search must probe to find nearly all true neighbors."""
    order = index.quantizer.search(queries, index.nlist)[1]
    depths: list[int] = []
    for lists, neighbours in zip(order, nearest, strict=True):
        homes = index.quantizer.search(read(neighbours)[1], 1)[1][:, 0]
        depths += (np.argsort(lists)[homes] + 1).tolist()
    needed = math.ceil(np.quantile(depths, TRIAL_RECALL) * MARGIN)
    return int(min(index.nlist, max(MIN_PROBES, needed)))
