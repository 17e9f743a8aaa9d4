"""The vector store through its public class, with vectors that the tests make."""

from __future__ import annotations

import shutil
import sqlite3
from contextlib import closing

import numpy as np
import pytest

from vgd_kernel import VectorStore
from vgd_kernel.features.documents.vectors import nearest
from vgd_kernel.features.documents.vectors.side_index import SideIndex
from vgd_kernel.model.errors import FlowError

VECTORS = np.random.default_rng(0).standard_normal((3000, 24), "f4")


def rows(start, stop):
    return [
        {"text": f"row {n}", "vector": VECTORS[n], "metadata": {"source": n, "n": n, "odd": n % 2}}
        for n in range(start, stop)
    ]


def numbers(passages):
    return [passage["metadata"]["n"] for passage in passages]


def exact(vector, among):
    among = np.array(among)
    similarity = VECTORS[among] @ vector / np.linalg.norm(VECTORS[among], axis=1)
    return among[np.argsort(-similarity)[:10]].tolist()


@pytest.fixture
def store(tmp_path):
    with VectorStore(tmp_path / "v.db") as store:
        yield store


@pytest.fixture
def builds(monkeypatch):
    """Collections are large from 500 rows on; lists the sizes of the side indexes built."""
    sizes, build = [], SideIndex.build
    monkeypatch.setattr(nearest, "EXACT_ROWS", 500)
    monkeypatch.setattr(
        SideIndex, "build", lambda ids, read: sizes.append(len(ids)) or build(ids, read)
    )
    return sizes


@pytest.mark.exhaustive
def test_the_statements_of_sqlite_vec_run_as_they_are(store):
    vectors = np.random.default_rng(0).standard_normal((3, 768))
    store.execute(
        "CREATE VIRTUAL TABLE embeddings USING vec0(id INTEGER PRIMARY KEY, embedding FLOAT[768])"
    )
    for id, vector in enumerate([vectors[0] + vectors[1] / 3, vectors[2], vectors[0].tolist()]):
        store.execute("INSERT INTO embeddings VALUES (?, ?)", (id, vector))
    near = store.execute(
        "SELECT id, vec_distance_cosine(embedding, ?) AS distance FROM embeddings "
        "WHERE distance < 0.2 ORDER BY distance",
        [vectors[0]],
    ).fetchall()
    assert [id for id, _ in near] == [2, 0]
    with pytest.raises(FlowError, match="Expected 768 dimensions but received 2"):
        store.execute("INSERT INTO embeddings VALUES (9, ?)", [[1, 2]])
    with pytest.raises(FlowError, match="not authorized"):
        store.execute("SELECT load_extension('other')")


def test_distance_stays_the_column_where_that_is_meant(store):
    store.execute(
        "CREATE VIRTUAL TABLE e USING vec0(embedding FLOAT[2]); CREATE TABLE t (distance)"
    )
    store.execute("INSERT INTO e (embedding) VALUES (?); INSERT INTO t VALUES (1)", [[3, 4]])
    nearest = "SELECT distance AS distance FROM e WHERE embedding MATCH ? AND k = 1"
    assert store.execute(nearest, [[0, 0]]) == [(5,)]
    assert store.execute("SELECT distance * 9 AS distance FROM t WHERE distance < 2") == [(9,)]
    spelt = """select 'distance', vec_distance_l2(embedding, :distance) "Distance" from e
        where DISTANCE > 1"""
    assert store.execute(spelt, {"distance": [0, 0]}) == [("distance", 5)]


def test_a_small_collection_is_searched_exactly_by_vec0(store):
    store.add(rows(0, 400))
    assert numbers(store.search(VECTORS[999], count=10)) == exact(VECTORS[999], range(400))
    assert store.execute("SELECT count(*) FROM vgd_vec_1") == [(400,)]


def test_a_source_is_replaced_as_a_whole_and_never_doubled(store):
    def chunks(*texts):
        return [{"text": t, "vector": [1, len(t)], "metadata": {"source": "a"}} for t in texts]

    assert store.add(chunks("old", "same", "same"))["added"] == 1
    assert store.add(chunks("same", "old"))["unchanged"] == 1
    assert store.add(chunks("same", "newer"))["updated"] == 1
    assert store.execute("SELECT id, text FROM vgd_chunks") == [(2, "same"), (3, "newer")]
    assert store.search("old", mode="words") == []
    assert store.remove("a", "b") == 1
    assert store.execute("SELECT * FROM vgd_fields") == store.search([1, 1]) == []


def test_a_text_that_many_sources_have_is_found_once(store):
    copies = [{"text": "copy", "vector": [1, 0], "metadata": {"source": f"{n}"}} for n in range(60)]
    store.add([*copies, {"text": "other", "vector": [1, 1]}])
    assert [each["text"] for each in store.search([1, 0], count=2)] == ["copy", "other"]
    assert store.search([1, 0], count=1)[0]["citation"].endswith("; and 48 more")


def test_a_repeated_text_cites_each_place_that_passes_the_filter(store):
    names = ["acme.md", "globex.md", "secret.md"]
    store.add([{"text": "30 days", "vector": [1, 0], "metadata": {"source": n}} for n in names])
    (passage,) = store.search("Days of Globex?", mode="words", where={"source": names[:2]})
    assert passage["citation"] == "globex.md; acme.md"
    assert passage["metadata"]["source"] == "globex.md"


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("where", "expected"),
    [
        ({"year": 2020}, "a"),
        ({"year": {"$gt": 2019, "$lte": 2024}}, "ab"),
        ({"year": {"$gte": 2021}}, "b"),
        ({"year": {"$ne": 2020}}, "bc"),
        ({"tags": "oil", "new": True}, "b"),
        ({"tags": {"$nin": ["oil"]}}, "c"),
        ({"$or": [{"year": [2020, 1]}, {"source": {"$glob": "c*"}}]}, "ac"),
        ({'it\'s "odd"': "'; --"}, "c"),
        ({"absent": 1}, ""),
    ],
)
def test_filters_choose_by_metadata_in_every_mode(store, where, expected):
    metadata = {
        "a": {"year": 2020, "tags": ["oil", "seal"], "nested": {"x": 1}},
        "b": {"year": 2024, "tags": ["oil"], "new": True},
        "c": {"year": "unknown", 'it\'s "odd"': "'; --", "none": None},
    }
    store.add([
        {"text": f"pump {name}", "vector": [1, 1], "metadata": {"source": name, **fields}}
        for name, fields in metadata.items()
    ])  # fmt: skip
    for passages in (
        store.search([1, 1], where=where),
        store.search("pump", where=where, mode="words"),
    ):
        assert "".join(sorted(each["citation"] for each in passages)) == expected


@pytest.mark.exhaustive
def test_a_filter_that_is_none_or_too_large_is_refused(store):
    store.add(rows(0, 1))
    deep = {}
    for _ in range(5000):
        deep = {"$or": [deep]}
    refusals = {
        "one of \\$eq": {"n": {"$near": 1}},
        "a list after": {"n": {"$in": 1}},
        "a string, a number": {"n": None},
        "an object": "n = 1",
        "at most 8 levels": deep,
        "at most 100": {str(n): 1 for n in range(101)},
        "at most 10,000": {"n": list(range(10_001))},
    }
    for reason, where in refusals.items():
        with pytest.raises(FlowError, match=reason):
            store.search(VECTORS[0], where=where)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("question", ['"row', "row* OR NEAR(", "text: row -x ^\0", "row \ud83d"])
def test_a_question_is_never_syntax(store, question):
    store.add(rows(0, 1))
    assert numbers(store.search(question, mode="words")) == [0]


def test_a_wrong_dimension_is_named_and_nothing_is_written(store):
    store.add(rows(0, 2))
    refusal = 'a vector with 2 dimensions, but the collection "documents" has vectors with 24'
    with pytest.raises(FlowError, match=refusal):
        store.add([*rows(2, 4), {"text": "short", "vector": [1, 2]}])
    with pytest.raises(FlowError, match=refusal):
        store.search([1, 2])
    assert store.collections() == {"documents": 2}


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("vector", [[], [0, 0], [1, float("nan")], [1e99], [[1]], ["a"], b"abc"])
def test_what_is_no_vector_is_refused(store, vector):
    with pytest.raises(FlowError, match="finite numbers that are not all zero"):
        store.add({"text": "a", "vector": vector})


def test_collections_are_apart_and_a_missing_one_names_the_others(store):
    store.add(rows(0, 1), collection="a")
    store.add({"text": "row b", "vector": [1]}, collection="b")
    assert numbers(store.search("row", collection="a", mode="words")) == [0]
    store.drop("b")
    with pytest.raises(FlowError, match='no collection "b"; expected one of a'):
        store.search([1], collection="b")


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("where", "among"),
    [(None, range(2000)), ({"odd": 1}, range(1, 2000, 2)), ({"n": {"$lt": 20}}, range(20))],
)
def test_a_large_collection_finds_the_true_neighbours(store, builds, where, among):
    store.add(rows(0, 2000))
    hits = [
        len({*numbers(store.search(vector, count=10, where=where))} & {*exact(vector, among)})
        for vector in VECTORS[-50:]
    ]
    assert np.mean(hits) >= 9.9


@pytest.mark.exhaustive
def test_the_side_index_follows_other_writers_and_goes_when_the_collection_shrinks(
    store, builds, tmp_path
):
    store.add(rows(0, 600))
    assert numbers(store.search(VECTORS[5], count=1)) == [5]
    with VectorStore(tmp_path / "v.db") as other:
        other.add(rows(600, 610))
    with closing(sqlite3.connect(tmp_path / "v.db")) as plain, plain:
        plain.execute("DELETE FROM vgd_chunks WHERE source = '5'")
    assert numbers(store.search(VECTORS[605], count=1)) == [605]
    assert 5 not in numbers(store.search(VECTORS[5]))
    assert builds == [600]
    store.add(rows(610, 1300))
    store.search(VECTORS[0])
    assert builds == [600, 1299]
    store.remove(*map(str, range(100, 1300)))
    assert numbers(store.search(VECTORS[7], count=1)) == [7]
    assert list(tmp_path.glob("*.index")) == []


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("harm", ["none", "missing", "torn", "flipped", "foreign"])
def test_a_side_index_that_cannot_be_trusted_is_rebuilt(tmp_path, builds, harm):
    for name, start in (("v.db", 0), ("other.db", 1000)):
        with VectorStore(tmp_path / name) as store:
            store.add(rows(start, start + 600))
            store.search(VECTORS[0])
    index = tmp_path / "v.db.1.index"
    data = index.read_bytes()
    harms = {
        "missing": index.unlink,
        "torn": lambda: index.write_bytes(data[:100]),
        "flipped": lambda: index.write_bytes(data[:-9] + bytes([data[-9] ^ 1]) + data[-8:]),
        "foreign": lambda: shutil.copy(tmp_path / "other.db.1.index", index),
    }
    harms.get(harm, tuple)()
    with VectorStore(tmp_path / "v.db") as store:
        assert numbers(store.search(VECTORS[5], count=1)) == [5]
    assert len(builds) == (2 if harm == "none" else 3)


@pytest.mark.exhaustive
def test_a_damaged_vec0_table_is_rebuilt(store):
    store.add(rows(0, 20))
    store.search(VECTORS[0])
    store.execute("DELETE FROM vgd_vec_1_vector_chunks00")
    for _ in range(2):
        assert numbers(store.search(VECTORS[5], count=1)) == [5]
    assert store.execute("SELECT count(*) FROM vgd_vec_1_vector_chunks00") == [(1,)]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("start", [0, 16384])
def test_a_damaged_database_is_named_and_a_copy_is_kept(tmp_path, start):
    file = tmp_path / "v.db"
    with VectorStore(file) as store:
        store.add(rows(0, 20))
    damaged = file.read_bytes()[:start].ljust(file.stat().st_size, b"x")
    file.write_bytes(damaged)
    for _ in range(2):
        with pytest.raises(
            FlowError, match=r"v\.db is corrupted.*copy was saved as v\.db\.damaged-"
        ):
            VectorStore(file)
    assert [copy.read_bytes() for copy in tmp_path.glob("*.damaged-*[0-9]")] == [damaged]
    assert file.read_bytes() == damaged


def test_a_store_of_a_newer_format_is_left_alone(store, tmp_path):
    store.execute("UPDATE vgd_format SET version = 2")
    with pytest.raises(FlowError, match="format 2, but this version supports format 1"):
        VectorStore(tmp_path / "v.db")
