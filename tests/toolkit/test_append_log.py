"""The log of a run says what it has appended to, also if the run was killed."""

import pytest

from vgd_kernel.toolkit.runtime.append_log import Append, AppendLog, run_appends, store


@pytest.fixture
def file(tmp_path):
    return tmp_path / "appends.jsonl"


def next_attempt(file):
    store(file, [None])
    return AppendLog.of_job(file, is_strict=False)


def test_an_append_is_listed_before_it_ends_and_doubled_by_the_next_attempt(file):
    assert run_appends(file) == []
    for is_doubled in (False, True):
        log = next_attempt(file)
        for _ in range(2):
            with log.appending("load", "orders"):
                assert run_appends(file) == [Append("load", "orders", False, is_doubled)]


def test_an_append_that_was_rolled_back_does_not_count(file):
    with pytest.raises(ConnectionError), next_attempt(file).appending("load", "orders"):
        raise ConnectionError
    assert run_appends(file) == []
    with next_attempt(file).appending("load", "orders"):
        assert run_appends(file) == [Append("load", "orders", False, False)]


def test_a_failed_append_does_not_hide_one_that_overlaps_it(file):
    log = next_attempt(file)
    withdraw, _ = (log.begin_append("load", "orders", is_guarded=True) for _ in range(2))
    withdraw()
    assert run_appends(file) == [Append("load", "orders", True, False)]
