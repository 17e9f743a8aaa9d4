"""The parts ``retrieval-tuning`` and ``retrieval-held-out``: nDCG@10 of each search mode.

``XQUAD_FOLDER`` and ``CRANFIELD_FOLDER`` name checkouts of the data. Choose defaults on the first
part only; ``--quick`` never reads the second.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from functools import cache
from pathlib import Path

import snowballstemmer
from figures import Measure, Row

from retrieval import bm25
from retrieval.datasets import DEPTH, Dataset, embedded, read_cranfield, read_xquad
from vgd_kernel.features.documents.model import EmbeddingChoice

TUNING = {"English": "en", "German": "de", "Chinese": "zh", "Cranfield": ""}
HELD_OUT = {"Thai": "th", "Russian": "ru", "Spanish": "es", "Turkish": "tr"}
MODES = {"words": "keyword", "vectors": "semantic", "hybrid": "hybrid"}

MARGIN = 0.02
"""A full run fails if hybrid search scores more than this below BM25 on XQuAD."""

LEAST_ON_CRANFIELD = 0.389
"""It also fails below this score, which an earlier release had."""


def tuning_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Retrieval quality on the tuning data.

    `XQUAD_FOLDER` names a checkout of [XQuAD](https://github.com/google-deepmind/xquad) (Artetxe,
    Ruder and Yogatama, 2020; CC BY-SA 4.0), and `CRANFIELD_FOLDER` one of
    [Cranfield](https://github.com/oussbenk/cranfield-trec-dataset) (Cleverdon, 1967). Each
    paragraph or abstract is one passage, embedded with the default model, which knows only English.
    The score is the mean over all questions.

    BM25 is a separate implementation of Lucene's formula, and counts with the better of its scores
    with and without a Snowball stemmer. Hybrid is VGD's default mode, and its ranking was tuned on
    this data.
    """
    return _rows(TUNING, quick=quick)


def held_out_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Retrieval quality in other languages.

    The method is that of `retrieval-tuning`, on four languages of XQuAD that were not used for
    tuning. They are translations of the same paragraphs.
    """
    if not quick:
        yield from _rows(HELD_OUT, quick=False)


def _rows(languages: dict[str, str], *, quick: bool) -> Iterator[Row]:
    most = 20 if quick else None
    for name, language, dataset in _datasets(languages):
        scores = _scores(dataset, language, most)
        questions = len(dataset.questions[:most])
        peer = max(scores["bm25"], scores.get("stemmed", 0))
        least = LEAST_ON_CRANFIELD if name == "Cranfield" else round(peer - MARGIN, 3)
        for mode, label in MODES.items():
            row = Row(f"{name}, {label}", "nDCG@10", scores[mode], questions, "BM25", peer)
            if mode == "hybrid" and row.value < least and not quick:
                row = replace(row, failure=f"{row.value} is below the minimum of {least}")
            yield row


def _datasets(languages: dict[str, str]) -> Iterator[tuple[str, str, Dataset]]:
    for name, code in languages.items():
        variable = "XQUAD_FOLDER" if code else "CRANFIELD_FOLDER"
        folder = os.environ.get(variable)
        print(f"{name}: {folder or f'not measured; set {variable}'}", flush=True)
        if folder and code:
            yield f"XQuAD {name}", name.lower(), read_xquad(Path(folder), code)
        elif folder:
            yield name, "english", read_cranfield(Path(folder))


def _scores(dataset: Dataset, language: str, most: int | None) -> dict[str, float]:
    from vgd_kernel.features.documents.vectors.encoders import LocalEmbedder
    from vgd_kernel.features.documents.vectors.store import SqliteStore

    dataset = Dataset(dataset.passages[:most], dataset.questions[:most], dataset.relevant[:most])
    scores = {"bm25": dataset.ndcg(bm25.rankings(dataset))}
    if language in snowballstemmer.algorithms():
        stem = cache(snowballstemmer.stemmer(language).stemWord)
        scores["stemmed"] = dataset.ndcg(bm25.rankings(dataset, stem))
    embedder = LocalEmbedder(EmbeddingChoice())
    documents = [
        {"text": dataset.passages[index], "vector": vector, "metadata": {"index": index}}
        for index, vector in enumerate(embedded(embedder, dataset.passages))
    ]
    questions = list(zip(dataset.questions, embedded(embedder, dataset.questions), strict=True))
    with closing(SqliteStore(Path(":memory:"))) as store:
        store.write("bench", documents, model=embedder.model)
        for mode in MODES:
            results = (
                store.search("bench", text=text, vector=vector, count=DEPTH, mode=mode)
                for text, vector in questions
            )
            scores[mode] = dataset.ndcg(
                [hit["metadata"]["index"] for hit in each] for each in results
            )
    return {name: round(score, 3) for name, score in scores.items()}


PARTS: dict[str, Measure] = {"retrieval-tuning": tuning_rows, "retrieval-held-out": held_out_rows}
