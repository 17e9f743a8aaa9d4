"""The parts that measure vector search.

The peers are not dependencies of the project, so they get an environment of their own.
"""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from figures import Measure, Row

from vectors import edge, own, trial

ROWS, QUICK_ROWS = 100_000, 11_000
DIMENSIONS = (384, 768)


def _rows(figures: dict) -> Iterator[Row]:
    for share, field in trial.FILTERS.items():
        if share in figures:
            scope = f"in {share} of the rows" if field else "without a filter"
            yield Row(f"search {scope}", "ms", figures[share]["p50_ms"], trial.QUESTIONS)
            yield Row(f"recall {scope}", "recall@10", figures[share]["recall"], trial.QUESTIONS)
    yield Row("CPU time of the build", "s", figures["build_s"])
    yield Row("size on disk", "MB", figures["disk_mb"])


def _peer_figures(package: str, count: int, dimension: int) -> dict:
    environment, uv = Path(sys.prefix, "cache", "vectors"), (sys.executable, "-m", "uv", "--quiet")
    python = environment / "bin" / "python"
    if not python.exists():
        subprocess.run([*uv, "venv", "--python", sys.executable, environment], check=True)
    subprocess.run([*uv, "pip", "install", "--python", python, package], check=True)
    script = Path(__file__).with_name("peers.py")
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as folder:
        printed = subprocess.check_output(
            [python, script, package, str(count), str(dimension), folder],
            env={**os.environ, "OMP_NUM_THREADS": "1"},
        )
    return json.loads(printed.splitlines()[-1])


def _compare(package: str, *, quick: bool) -> Iterator[Row]:
    count = QUICK_ROWS if quick else ROWS
    ours = {row.name: row for row in _rows(own.measure(count, DIMENSIONS[0]))}
    theirs = _peer_figures(package, count, DIMENSIONS[0])
    for row in _rows(theirs):
        yield replace(ours[row.name], peer=f"{package} {theirs['version']}", peer_value=row.value)


def store_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Vector search.

    The store holds 100,000 vectors in synthetic clusters, and each search returns the ten nearest
    passages with their text. Its build and size include the exact vectors and the indexes of words
    and metadata. The index keeps its recall and gives up speed, so real embeddings, which are less
    clustered, can take several times as long.
    """
    for dimension in DIMENSIONS[: 1 if quick else None]:
        for row in _rows(own.measure(QUICK_ROWS if quick else ROWS, dimension)):
            yield replace(row, name=f"{dimension} dimensions, {row.name}")


def edge_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """A worker with an embedding model.

    A deployed flow embeds, stores and searches 300 passages of about 800 characters with the
    default model. The worker's memory is read two seconds later.
    """
    yield Row("resident memory", "MB", asyncio.run(edge.idle_mb(10 if quick else 300)))


def faiss_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Vector search beside faiss.

    Each side finds the ten nearest of 100,000 synthetic vectors with 384 dimensions. faiss uses
    HNSW on one thread, returns only ids and gets its filters ready-made. VGD returns the passages
    with their text, and its build and size include the indexes of words and metadata.

    The vectors form clusters, which suit every index better than real embeddings do. VGD's index
    keeps its recall and gives up speed, so real embeddings can take several times as long.
    """
    return _compare("faiss-cpu", quick=quick)


def usearch_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Vector search beside usearch.

    Each side finds the ten nearest of 100,000 synthetic vectors with 384 dimensions, which are
    easier to index than real embeddings. usearch uses HNSW on 8-bit integers and returns only ids,
    whereas VGD returns the passages with their text.
    """
    return _compare("usearch", quick=quick)


def chroma_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Vector search beside Chroma.

    Each side returns the ten nearest of 100,000 passages with their text. The vectors have 384
    dimensions and form synthetic clusters, which are easier to index than real embeddings. Chroma
    uses HNSW.
    """
    return _compare("chromadb", quick=quick)


def lancedb_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Vector search beside LanceDB.

    Each side returns the ten nearest of 100,000 passages with their text. The vectors have 384
    dimensions and form synthetic clusters, which are easier to index than real embeddings. LanceDB
    uses HNSW and filters before it searches.
    """
    return _compare("lancedb", quick=quick)


PARTS: dict[str, Measure] = {
    "vectors-faiss": faiss_rows,
    "vectors-usearch": usearch_rows,
    "vectors-chroma": chroma_rows,
    "vectors-lancedb": lancedb_rows,
    "vectors-store": store_rows,
    "vectors-edge": edge_rows,
}
