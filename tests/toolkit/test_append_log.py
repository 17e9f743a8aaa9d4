"""The log of a run says what it has appended to, also if the run was killed."""

import pytest

from vgd_kernel import Flow
from vgd_kernel.services.run_record import APPENDS_VARIABLE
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


def run_attempt(file, monkeypatch, build):
    monkeypatch.setenv(APPENDS_VARIABLE, str(file))
    store(file, [None])
    flow = Flow()
    build(flow)
    with flow.run() as run:
        assert run.wait(60)


def test_the_file_node_skips_the_lines_that_the_file_still_has(file, monkeypatch):
    out = file.with_name("out.txt")

    def attempt(*lines):
        def build(flow):
            node = flow.add("file", filename=str(out), overwriteFile="false", id="f", name="log")
            flow.inject(list(lines), once=True).split() >> node

        run_attempt(file, monkeypatch, build)
        return out.read_text().split(), run_appends(file)

    appended = [Append("log", "out.txt", True, False)]
    assert attempt("a", "a") == (["a", "a"], appended)
    assert attempt("a", "a", "a", "b") == (["a", "a", "a", "b"], appended)
    out.write_text("")
    assert attempt("a", "b") == (["a", "b"], appended)
    assert attempt("c") == (["a", "b", "c"], [Append("log", "out.txt", True, True)])


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("is_written", [False, True])
def test_write_table_finds_out_whether_a_killed_append_has_happened(file, monkeypatch, is_written):
    out = file.with_name("out.csv")

    def build(flow):
        flow.inject([{"id": 1}], once=True).write_table(str(out), append=True, id="w", name="save")

    out.write_text("id\n0\n")
    run_attempt(file, monkeypatch, build)
    lines = file.read_text().splitlines(keepends=True)
    file.write_text("".join(lines[:-2]))  # without the outcome, and the end of the announcement
    if not is_written:
        out.write_text("id\n0\n")
    for _ in range(2):
        run_attempt(file, monkeypatch, build)
        assert out.read_text().split() == ["id", "0", "1"]
    assert run_appends(file) == [Append("save", "out.csv", True, False)]
