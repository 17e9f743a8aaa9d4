"""Which failed messages a worker holds for setting aside, and in what form."""

import datetime
from collections import deque

import pandas as pd
import polars as pl
import pytest

from vgd_kernel.engine.measurement.counters import NodeCounters
from vgd_kernel.features.healing.failures import FULL, MAX_HELD, Failures
from vgd_kernel.services import typed_json
from vgd_kernel.toolkit.distribution.wires import PoisonError

MAX_BYTES = 1_000_000


@pytest.fixture(autouse=True)
def _small_limit(monkeypatch):
    monkeypatch.setattr("vgd_kernel.services.dead_letters.MAX_BYTES", MAX_BYTES)


def held(failures, received):
    failures.report({"n": NodeCounters(received, (), 0)})
    messages, batch = [], []
    while batch := failures.letters([letter["key"] for letter in batch]):
        messages += batch
    return messages


def test_every_uncaught_failure_is_held_until_the_server_has_stored_it():
    failures = Failures()
    for number in range(50):
        failures.record("n", "n", "no", {"payload": number}, False)
    report = failures.report({"n": NodeCounters(100, (), 0)})
    assert (report["errors"]["n"]["uncaught"], report["poison"]) == (50, None), "they are not rare"
    first = failures.letters(most=30)
    assert failures.letters(most=30) == first
    rest = failures.letters([letter["key"] for letter in first])
    assert [letter["msg"]["payload"] for letter in first + rest] == list(range(50))


def test_a_failure_beyond_the_limit_is_reported_as_lost():
    lost = []
    failures = Failures(deque([{"bytes": 1}] * (MAX_HELD - 1)), lambda: lost.append(1))
    for _ in range(3):
        failures.record("n", "n", "no", {}, False)
    assert len(lost) == 2


def test_a_full_worker_holds_back_the_failing_node_unless_it_may_drop():
    holds, lost = set(), []

    def hold_back(node, cause):
        holds.add(node)
        return lambda: holds.remove(node)

    letters = deque({"key": str(n), "bytes": 1} for n in range(FULL - 1))
    failures = Failures(letters, lambda: lost.append(1), hold_back=hold_back)
    failures.record("n", "n", "no", {}, False)
    failures.record("m", "m", "no", {}, False)
    failures.letters(["0"])
    assert (holds, lost) == ({"n", "m"}, [])
    failures.letters(["1"])
    assert not holds
    failures.may_drop = True
    for _ in range(2):
        failures.record("n", "n", "no", {}, False)
    assert (holds, lost) == (set(), [1])


def test_a_message_that_ended_workers_is_held_for_its_wire_also_when_it_was_caught():
    failures = Failures()
    failures.record("wire", "n", PoisonError("deadly"), {"payload": 1}, True)
    (message,) = held(failures, received=1)
    assert (message["node"], message["author"], message["ends_workers"]) == ("wire", "n", True)


def test_a_message_is_held_exactly_or_else_as_a_preview():
    failures, loop = Failures(), {}
    loop["payload"] = loop
    msg = {"payload": b"\xff", "at": datetime.date(2026, 1, 1)}
    for each in (
        {**msg, "req": object()},
        {"payload": "x" * 2 * MAX_BYTES},
        loop,
        {"a": object()},
    ):
        failures.record("n", "n", "no", each, False)
    whole, *previews = held(failures, received=1000)
    assert typed_json.read(whole["msg"]) == msg
    assert [message["is_whole"] for message in previews] == [False] * 3
    assert len(str(previews)) < 10_000


def test_a_table_is_held_whole_up_to_the_size_limit():
    failures = Failures()
    table = pd.DataFrame({"n": range(2 * typed_json.MAX_CELLS)})
    for payload in (table, pd.DataFrame({"n": range(MAX_BYTES // 8)})):
        failures.record("n", "n", "no", {"payload": payload}, False)
    whole, too_large = held(failures, received=1000)
    assert (whole["is_whole"], too_large["is_whole"]) == (True, False)
    assert typed_json.read(whole["msg"])["payload"].equals(table)


def test_the_first_rows_of_a_polars_table_do_not_count_as_whole():
    failures = Failures()
    failures.record("n", "n", "no", {"payload": pl.DataFrame({"n": range(201)})}, False)
    (message,) = held(failures, received=1000)
    assert not message["is_whole"]
