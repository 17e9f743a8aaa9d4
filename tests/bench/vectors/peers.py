"""One other engine, in a process and an environment of its own; prints its figures as JSON.

    python peers.py PACKAGE ROWS DIMENSION FOLDER

Each engine has its HNSW index with the default settings, and looks at 64 candidates or more.
"""

from __future__ import annotations

import json
import sys
from importlib.metadata import version
from pathlib import Path

import numpy as np
import trial


class Faiss:
    has_filters = True

    def __init__(self, folder):
        import faiss

        self.faiss, self.file = faiss, str(folder / "index")

    def build(self, data):
        index = self.faiss.IndexHNSWFlat(data.shape[1], 32, self.faiss.METRIC_INNER_PRODUCT)
        index.add(data)
        self.faiss.write_index(index, self.file)

    def open(self):
        faiss, index = self.faiss, self.faiss.read_index(self.file)
        rows = np.arange(index.ntotal)
        selectors = {
            (field, value): faiss.IDSelectorBatch(rows[value::groups].copy())
            for field, groups in trial.GROUPS.items()
            for value in range(groups)
        }

        def search(question, field, value):
            parameters = faiss.SearchParametersHNSW(efSearch=64, sel=selectors.get((field, value)))
            return index.search(question[None], 10, params=parameters)[1][0].tolist()

        return search


class Usearch:
    has_filters = False

    def __init__(self, folder):
        from usearch.index import Index

        self.kind, self.file = Index, str(folder / "index")

    def build(self, data):
        index = self.kind(ndim=data.shape[1], metric="cos", dtype="i8")
        index.add(np.arange(len(data)), data, threads=1)
        index.save(self.file)

    def open(self):
        index = self.kind.restore(self.file)
        return lambda question, *_: index.search(question, 10).keys.tolist()


class Chroma:
    has_filters = True

    def __init__(self, folder):
        import chromadb

        settings = chromadb.Settings(anonymized_telemetry=False)
        self.collection = chromadb.PersistentClient(str(folder), settings).get_or_create_collection(
            "bench", metadata={"hnsw:space": "cosine"}, embedding_function=None
        )

    def build(self, data):
        for start in range(0, len(data), 5000):
            rows = range(start, min(len(data), start + 5000))
            self.collection.add(
                [str(row) for row in rows],
                data[start : start + 5000],
                [{field: row % groups for field, groups in trial.GROUPS.items()} for row in rows],
                [f"passage {row}" for row in rows],
            )

    def open(self):
        def search(question, field, value):
            result = self.collection.query([question], n_results=10, where=field and {field: value})
            return [int(id) for id in result["ids"][0]]

        return search


class Lancedb:
    has_filters = True

    def __init__(self, folder):
        import lancedb

        self.database = lancedb.connect(folder)

    def build(self, data):
        import pyarrow as pa
        from lancedb.index import Bitmap, HnswSq

        rows = np.arange(len(data))
        columns = {field: rows % groups for field, groups in trial.GROUPS.items()}
        columns |= {"row": rows, "text": [f"passage {row}" for row in rows]}
        columns["vector"] = pa.FixedSizeListArray.from_arrays(data.ravel(), data.shape[1])
        table = self.database.create_table("bench", pa.table(columns))
        table.create_index("vector", config=HnswSq(distance_type="cosine"))
        for field in trial.GROUPS:
            table.create_index(field, config=Bitmap())

    def open(self):
        table = self.database.open_table("bench")

        def search(question, field, value):
            query = table.search(question).distance_type("cosine").ef(64).limit(10)
            query = query.where(f"{field} = {value}", prefilter=True) if field else query
            return query.select(["row", "text", "_distance"]).to_arrow()["row"].to_pylist()

        return search


ENGINES = {"faiss-cpu": Faiss, "usearch": Usearch, "chromadb": Chroma, "lancedb": Lancedb}


def main(package: str, rows: str, dimension: str, folder: str) -> None:
    data, questions = trial.vectors(int(rows), int(dimension))
    engine = ENGINES[package](Path(folder))
    build_s = trial.timed(lambda: engine.build(data))
    figures = {"build_s": build_s, "disk_mb": trial.size_mb(Path(folder))}
    figures |= trial.searches(engine.open(), data, questions, filters=engine.has_filters)
    print(json.dumps({"version": version(package), **figures}))


if __name__ == "__main__":
    main(*sys.argv[1:])
