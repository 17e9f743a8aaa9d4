"""The data and the questions that every engine gets; needs only NumPy.

The vectors are synthetic: 500 clusters in 48 dimensions, spread over all dimensions with noise, as
embeddings have far fewer degrees of freedom than numbers. The questions are none of the rows.
"""

from __future__ import annotations

import statistics
import time
from collections.abc import Callable
from pathlib import Path

import numpy as np

QUESTIONS = 200
FILTERS = {"all": None, "10 %": "tenth", "1 %": "hundredth"}
"""Share of the rows that pass, to the field that is compared."""

GROUPS = {"tenth": 10, "hundredth": 100}
"""A row has each field, with its number modulo this."""

Search = Callable[[np.ndarray, str | None, int], list[int]]
"""Returns the ten nearest rows of those whose field has a value; of all rows without a field."""


def vectors(rows: int, dimension: int) -> tuple[np.ndarray, np.ndarray]:
    """Return rows and questions, as unit vectors."""
    rng = np.random.default_rng(0)
    spread, centres = (
        rng.standard_normal((48, dimension), "f4"),
        rng.standard_normal((500, 48), "f4"),
    )
    count = rows + QUESTIONS
    inner = centres[rng.integers(0, 500, count)] + 0.7 * rng.standard_normal((count, 48), "f4")
    points = inner @ spread + 0.5 * rng.standard_normal((count, dimension), "f4")
    points /= np.linalg.norm(points, axis=1, keepdims=True)
    return points[:rows], points[rows:]


def timed(work: Callable[[], object]) -> float:
    """Return the seconds of CPU that some work takes, over all its threads."""
    began = time.process_time()
    work()
    return round(time.process_time() - began, 1)


def size_mb(folder: Path) -> int:
    """Return the size of all files below a folder."""
    return round(sum(file.stat().st_size for file in folder.rglob("*") if file.is_file()) / 1e6)


def searches(search: Search, data: np.ndarray, questions: np.ndarray, *, filters: bool) -> dict:
    """Return p50 and recall@10 for each filter; each question filters by the next value."""
    similarity, figures = questions @ data.T, {}
    for share, field in FILTERS.items():
        if field and not filters:
            continue
        groups = GROUPS.get(field, 1)
        for number, question in enumerate(questions[:20]):
            search(-question, field, number % groups)
        times_ms, results = [], []
        for number, question in enumerate(questions):
            began = time.perf_counter()
            results.append(search(question, field, number % groups))
            times_ms.append((time.perf_counter() - began) * 1000)
        hits = 0
        for number, result in enumerate(results):
            first = number % groups
            true = np.argpartition(-similarity[number, first::groups], 10)[:10] * groups + first
            hits += len({*true.tolist()} & {*result})
        figures[share] = {
            "p50_ms": round(statistics.median(times_ms), 2),
            "recall": round(hits / 10 / len(questions), 4),
        }
    return figures
