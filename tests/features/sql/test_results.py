"""Rows are built without scans by the garbage collector, which would take longer than the query."""

import gc

import pytest

from vgd_kernel.features.sql.drivers.results import Fetched
from vgd_kernel.features.sql.model import Database


@pytest.fixture
def collections():
    """The generation of each collection from now on, at Python's default threshold."""
    generations = []

    def record(phase, info):
        if phase == "start":
            generations.append(info["generation"])

    thresholds = gc.get_threshold()
    gc.set_threshold(2000)
    gc.callbacks.append(record)
    yield generations
    gc.callbacks.remove(record)
    gc.set_threshold(*thresholds)


@pytest.mark.parametrize("engine", ["sqlite", "duckdb"])
def test_collections_do_not_grow_with_the_rows(engine, collections):
    fetched = Fetched(["id", "name"], [(number, "bolt") for number in range(50_000)])
    gc.collect()
    collections.clear()

    result = fetched.result(Database(engine))

    assert len(collections) < 5  # one for every 2,000 rows would be 25
    assert gc.isenabled()
    assert result.rows[-1] == {"id": 49_999, "name": "bolt"}
