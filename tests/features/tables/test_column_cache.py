"""A cached read gives exactly what an uncached one gives, and parses only the new files."""

import errno
import gzip
import os
import pickle
import random
import shutil
import stat
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import psutil
import pytest
from csv_folders import write_folder
from pandas.testing import assert_frame_equal
from recorded_datasets import Record

from vgd_kernel import Flow, col
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.tables import column_cache, run_services
from vgd_kernel.features.tables.column_cache import ColumnCache
from vgd_kernel.features.tables.formats import parts, similar_files
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.formats.sources import local_files, local_sources
from vgd_kernel.features.tables.model import Caching
from vgd_kernel.features.tables.nodes.select_columns import SelectColumns
from vgd_kernel.features.tables.plan import cached_columns, delimited, sources
from vgd_kernel.features.tables.plan.files import (
    File,
    NotScannedError,
    may_change_unnoticed,
    wait_for_next_timestamp,
)
from vgd_kernel.features.tables.plan.planner import LazyPlanner
from vgd_kernel.features.tables.plan.process import close_idle
from vgd_kernel.features.tables.plan.query_resources import Work
from vgd_kernel.features.tables.plan.table import StepTable
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.features.tables.steps.planning import Planner
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services import palette_cache
from vgd_kernel.settings import read_settings
from vgd_kernel.toolkit.runtime.dataset_recording import stamps
from vgd_kernel.toolkit.security.confinement import SandboxError
from vgd_kernel.toolkit.security.guard import Guard

ROWS = "city,n,price\nBonn,120,1.5\nRome,230,2.25\nOslo,340,4.5\nLyon,111,0.75\n"


@pytest.fixture(autouse=True)
def small_files_are_cached(monkeypatch):
    monkeypatch.setattr(parts, "MIN_CACHED_BYTES", 0)


@pytest.fixture
def data(tmp_path):
    (folder := tmp_path / "data").mkdir()
    return folder


@pytest.fixture
def parsed(monkeypatch):
    """The names of the files that the reader has parsed, or a scan has checked."""
    names = []

    def note(module, function):
        original = getattr(module, function)

        def noting(source, *arguments):
            names.append(source.name)
            return original(source, *arguments)

        monkeypatch.setattr(module, function, noting)

    note(parts, "read_file")
    note(delimited, "read_file")
    note(similar_files, "_opened")
    return names


def settle(folder):
    """Wait until the files are old enough to be cached."""
    files = [File.of(each) for each in local_sources(str(folder), Guard())]
    while any(map(may_change_unnoticed, files)):
        wait_for_next_timestamp(files)
    return folder


def write(folder, **texts):
    for name, text in texts.items():
        (folder / f"{name}.csv").write_text(text, "utf-8")
    return settle(folder)


def cache_of(data, limit_bytes=1e9, code="1"):
    """Return the cache as a new process sees it."""
    return ColumnCache(data.parent / "cache", limit_bytes, code)


def read(data, cache=None, **fields):
    return read_table(str(data), Options(cache=cache or cache_of(data), **fields))


def entries(data):
    return sorted(x for x in (data.parent / "cache").glob("*/*") if x.name != "source.json")


def contents(frame):
    cells = {name: list(map(repr, column)) for name, column in frame.items()}
    return list(frame.dtypes.items()), cells, repr(frame.index), frame.attrs


def read_outcome(data, options):
    try:
        reading = read_table(str(data), options)
    except FlowError as error:
        return type(error), str(error)
    fields = ("notes", "warnings", "files", "parts", "guesses", "assumed_encoding")
    remarks = [getattr(reading, name) for name in fields]
    return contents(reading.frame), list(reading.lines), list(map(type, reading.warnings)), remarks


def query(data, options, step):
    """Return a step on a scan, as a new process plans it."""
    sources._recent.clear()
    paths, work = local_files(str(data), options.guard), Work(TableSettings())
    source = sources.plan_source(str(data), paths, "csv", options, work)
    table = StepTable(step, [source], work.settings)
    table.origin = SimpleNamespace(has_reported=False)
    frame = table.evaluate(work)
    assert not table.refusal
    return frame, source.scan.reading


def query_outcome(data, options):
    try:
        frame, reading = query(data, options, SelectColumns())
    except NotScannedError:
        return None
    except FlowError as error:
        return type(error), str(error)
    return contents(frame), reading.notes, reading.warnings, reading.files


def days(data, seed, *, is_tidy):
    """Yield the reader's options each time that untidy files have arrived, changed or gone."""
    rng = random.Random(seed)
    (stock := data.with_name("stock")).mkdir()
    options = write_folder(stock, seed, is_tidy=is_tidy)
    versions = sorted(stock.iterdir())
    for path in versions[:3]:
        shutil.copy(path, data)
    for change in (
        "nothing",
        "nothing",
        "arrive",
        "arrive",
        "change",
        "go",
        "cell",
        "go",
        "option",
    ):
        victim = rng.choice(sorted(data.iterdir()))
        if change == "arrive":
            shutil.copy(rng.choice(versions[3:]), data / f"{rng.choice(['0', '9'])}-{victim.name}")
        elif change == "change":
            victim.write_bytes(rng.choice(versions).read_bytes())
        elif change == "cell":
            before = victim.stat()
            head, _, tail = victim.read_bytes().rpartition(b"1")
            victim.write_bytes(head + b"0" + tail)
            os.utime(victim, ns=(before.st_atime_ns, before.st_mtime_ns))
        elif change == "go":
            victim.unlink()
        elif change == "option":
            options = replace(options, is_strict=not options.is_strict, file_column="from")
        settle(data)
        yield options


def check_reads(data, seed, monkeypatch):
    for options in days(data, seed, is_tidy=seed % 4 == 3):
        with monkeypatch.context() as patch:
            patch.setattr(parts, "MIN_CACHED_BYTES", 2**20)  # all files may be read together
            expected = read_outcome(data, options)
        monkeypatch.setattr(parts, "MIN_CACHED_BYTES", (0, 0, 300)[seed % 3])
        assert read_outcome(data, replace(options, cache=cache_of(data))) == expected


def check_queries(data, seed):
    """Return on how many days the files were streamed."""
    streamed = 0
    for options in days(data, seed, is_tidy=True):
        expected = query_outcome(data, options)
        assert query_outcome(data, replace(options, cache=cache_of(data))) == expected
        streamed += expected is not None
    return streamed


def test_the_second_day_parses_only_the_new_file_and_repeats_the_notes(data, parsed):
    first = read(write(data, a=ROWS, b=ROWS + "Total,801,9\n"))
    parsed.clear()
    second = read(write(data, c=ROWS))
    assert parsed == ["c.csv"]
    assert second.notes == first.notes == ["b.csv: Row 6 is a total and was skipped."]
    assert_frame_equal(second.frame, read_table(str(data), Options()).frame)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("seed", range(4))
def test_untidy_files_that_change_read_the_same(data, seed, monkeypatch):
    check_reads(data, seed, monkeypatch)


@pytest.mark.long
@pytest.mark.parametrize("seed", range(4, 40))
def test_more_untidy_files_read_the_same(data, seed, monkeypatch):
    check_reads(data, seed, monkeypatch)


def test_a_new_code_makes_the_cached_numbers_text_until_it_goes(data, parsed):
    write(data, a="n,code\n1,10\n", b="n,code\n2,20\n")
    assert read(data).frame["code"].tolist() == [10, 20]
    assert read(write(data, c="n,code\n3,007\n")).frame["code"].tolist() == ["10", "20", "007"]
    parsed.clear()
    assert read(data).frame["code"].tolist() == ["10", "20", "007"]
    (data / "c.csv").unlink()
    assert (read(data).frame["code"].tolist(), parsed) == ([10, 20], [])


def test_other_options_or_code_parse_the_file_again(data, parsed):
    read(write(data, a=ROWS))
    assert read(data, types={"n": "text"}).frame["n"][0] == "120"
    read(data, cache_of(data, code="2"))
    read(data, cache_of(data, code=None))
    assert (len(parsed), len(entries(data))) == (4, 3)


def test_a_file_that_may_change_without_a_new_stamp_is_not_cached(data, monkeypatch):
    write(data, a=ROWS)
    monkeypatch.setattr("vgd_kernel.features.tables.plan.files._TICK_S", 3600)
    monkeypatch.setattr("vgd_kernel.features.tables.plan.files._COARSE_TICK_S", 3600)
    read(data)
    assert not entries(data)


def test_a_file_that_changes_while_it_is_parsed_is_not_cached(data, monkeypatch):
    def read_and_change(source, options, read_file=parts.read_file):
        reading = read_file(source, options)
        source.path.write_text(ROWS + "Bern,5,1.5\n")
        return reading

    monkeypatch.setattr(parts, "read_file", read_and_change)
    read(write(data, a=ROWS))
    assert not entries(data)


def test_a_link_that_is_redirected_during_a_read_spoils_no_entry(data, monkeypatch):
    def redirect_and_read(source, options, read_file=parts.read_file):
        link.unlink()
        link.symlink_to(data / "b.csv")
        return read_file(source, options)

    write(data, a=ROWS, b=ROWS.replace("Bonn", "Bern"))
    (link := data.with_name("latest.csv")).symlink_to(data / "a.csv")
    monkeypatch.setattr(parts, "read_file", redirect_and_read)
    read(link)
    assert not entries(data)


def test_a_process_that_cannot_inspect_itself_reads_without_the_cache(data, monkeypatch):
    def refuse():
        raise psutil.AccessDenied

    monkeypatch.setattr(palette_cache, "code_fingerprint", refuse)
    settings = read_settings(data, {"VGD_STATE_DIR": str(data.parent / "state")})
    cache = run_services.services(settings)[Caching].columns
    assert len(read(write(data, a=ROWS), cache).frame) == 4
    assert not (data.parent / "state").exists()


def test_small_files_and_unpacked_copies_leave_no_cache(data, monkeypatch):
    (data / "b.csv.gz").write_bytes(gzip.compress(ROWS.encode()))
    read(settle(data))
    write(data, a=ROWS)
    monkeypatch.setattr(parts, "MIN_CACHED_BYTES", len(ROWS) * 2)
    read_table(str(data / "a.csv"), Options(cache=cache_of(data)))
    assert not (data.parent / "cache").exists()


def test_entries_go_with_their_file(data):
    read(write(data, a=ROWS, b=ROWS.replace("Bonn", "Secret"), c=ROWS.replace("Bonn", "Secret")))
    assert sum(b"Secret" in path.read_bytes() for path in entries(data)) == 2
    (data / "b.csv").unlink()
    read(write(data, c=ROWS))
    assert [b"Secret" in path.read_bytes() for path in entries(data)] == [False, False]


def test_a_table_above_the_limit_keeps_the_files_that_fit(data, parsed):
    read(write(data, a=ROWS))
    limit_bytes = 2.5 * entries(data)[0].stat().st_size
    write(data, b=ROWS, c=ROWS, d=ROWS)
    for _ in range(2):
        parsed.clear()
        read(data, cache_of(data, limit_bytes))
    assert (parsed, len(entries(data))) == (["c.csv", "d.csv"], 2)


def test_the_entry_that_was_unused_longest_makes_room(data, parsed):
    read(write(data, a=ROWS, b=ROWS))
    limit_bytes = 2.5 * entries(data)[0].stat().st_size
    for path in entries(data):
        os.utime(path, (1, 1))
    write(data, c=ROWS)
    for name in "acac":
        read_table(str(data / f"{name}.csv"), Options(cache=cache_of(data, limit_bytes)))
    assert (parsed, len(entries(data))) == (["a.csv", "b.csv", "c.csv"], 2)
    read(data, cache_of(data, limit_bytes=1))
    assert not entries(data)


def test_a_damaged_entry_is_replaced(data, parsed):
    read(write(data, a=ROWS))
    (entry,) = entries(data)
    entry.write_bytes(entry.read_bytes().replace(b"Bonn", b"Bern"))
    assert [read(data).frame["city"][0] for _ in range(2)] == ["Bonn", "Bonn"]
    assert len(parsed) == 2


def test_a_full_disk_costs_only_the_entry(data, monkeypatch):
    def fill_disk(value, stream, protocol):
        stream.write(b"half")
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(
        column_cache, "pickle", SimpleNamespace(**vars(pickle) | {"dump": fill_disk})
    )
    assert len(read(write(data, a=ROWS)).frame) == 4
    assert not entries(data)


def test_the_cache_leaves_most_of_the_free_space(data, monkeypatch):
    monkeypatch.setattr(shutil, "disk_usage", lambda path: SimpleNamespace(free=1000))
    read(write(data, a=ROWS))
    assert not entries(data)


def test_readers_that_fill_and_empty_one_cache_agree(data):
    expected = read_outcome(write(data, a=ROWS, b=ROWS + "Total,801,9\n"), Options())
    caches = [cache_of(data, limit_bytes) for limit_bytes in (1e9, 1e9, 1) * 4]
    with ThreadPoolExecutor(4) as threads:
        outcomes = threads.map(lambda cache: read_outcome(data, Options(cache=cache)), caches)
        assert list(outcomes) == [expected] * len(caches)


def test_the_folder_is_private_and_marked_for_backups(data, parsed):
    read(write(data, a=ROWS))
    folder = data.parent / "cache"
    assert (folder / "CACHEDIR.TAG").read_text().startswith("Signature: 8a477f597d28d172")
    if sys.platform != "win32":
        assert stat.S_IMODE(folder.stat().st_mode) == 0o700
        folder.chmod(0o777)  # anyone could have replaced an entry
        read(data)
        assert parsed == ["a.csv", "a.csv"]


def test_a_sandbox_is_asked_before_the_cache(data):
    class Refusing(Guard):
        def check_path(self, path, *, write=False):
            raise SandboxError("refused", "files")

    read(write(data, a=ROWS))
    (source,) = local_sources(str(data), Guard())
    with pytest.raises(SandboxError):
        parts.read_source(source, Options(cache=cache_of(data), guard=Refusing()))


def test_a_flow_uses_the_cache_in_the_state_folder_and_owns_its_table(data, parsed, monkeypatch):
    def services(**variables):
        variables["VGD_STATE_DIR"] = str(data.parent / "state")
        return run_services.services(read_settings(data, variables))

    def doubled(table):
        table.loc[0, "n"] *= 2
        return table

    assert services(VGD_TABLE_CACHE_MB="0")[Caching].columns is None
    monkeypatch.setattr(palette_cache, "code_fingerprint", lambda: "1")
    monkeypatch.setitem(runtime_services(), Caching, services()[Caching])
    write(data, a=ROWS)
    for name in ("first", "second", "third"):
        table = Flow(name).read_table(str(data)).pipe(doubled).output()
        assert table["n"].tolist() == [240, 230, 340, 111]
    assert parsed == ["a.csv"]
    assert list(data.parent.glob("state/.table-cache/*/source.json"))


def test_a_job_records_the_cached_files_as_its_input_too(data, parsed, monkeypatch):
    monkeypatch.chdir(data.parent)
    monkeypatch.setitem(runtime_services(), Caching, Caching(cache_of(data)))
    record = Record(monkeypatch)
    for name in "ab":
        write(data, **{name: ROWS})
        flow = Flow(name)
        flow.read_table("data").write_table("out.csv")
        access, _ = record.run(flow)
    assert parsed == ["a.csv", "b.csv"]
    assert (access.rows, access.files) == (8, stamps(["data/a.csv", "data/b.csv"]))


@pytest.mark.integration
def test_another_process_finds_the_entries(data, parsed):
    code = f"""
import sys
from pathlib import Path
from {column_cache.__name__} import ColumnCache, Options
from vgd_kernel.features.tables.formats import parts, reader
parts.MIN_CACHED_BYTES = 0
reader.read_table(sys.argv[1], Options(cache=ColumnCache(Path(sys.argv[2]), 1e9, "1")))
"""
    write(data, a=ROWS, b=ROWS)
    subprocess.run([sys.executable, "-c", code, data, data.parent / "cache"], check=True)
    assert (len(read(data).frame), parsed) == (8, [])


@pytest.mark.integration
class TestStreamedFiles:
    @pytest.fixture(autouse=True, scope="class")
    @classmethod
    def query_process(cls):
        yield
        close_idle()

    @pytest.fixture
    def stored(self, monkeypatch):
        """The names of the files whose columns a query has stored."""
        names, store = [], cached_columns._store

        def noting(parts, *arguments):
            names.extend(entry.file.name for entry in parts)
            store(parts, *arguments)

        monkeypatch.setattr(cached_columns, "_store", noting)
        return names

    def test_only_the_new_file_is_checked_and_parsed(self, data, parsed, stored, monkeypatch):
        monkeypatch.setitem(
            runtime_services(), Planner, LazyPlanner(TableSettings(table_lazy_rows=1))
        )
        monkeypatch.setitem(runtime_services(), Caching, Caching(cache_of(data)))

        def totals(name):
            rows = Flow(name).read_table(str(data)).filter_rows(col("n") > 200)
            return rows.group_rows("city", price=col("price").sum()).output()["price"].tolist()

        write(data, a=ROWS, b=ROWS, c=ROWS)
        assert (totals("first"), stored) == ([13.5, 6.75], ["a.csv", "b.csv", "c.csv"])
        del parsed[:], stored[:]
        write(data, d=ROWS)
        plans, spool = [], cached_columns.spool
        monkeypatch.setattr(
            "vgd_kernel.features.tables.plan.table.spool",
            lambda frames, *rest: plans.extend(x.explain() for x in frames) or spool(frames, *rest),
        )
        assert (totals("second"), parsed, stored) == ([18, 9], ["d.csv"], ["d.csv"])
        assert plans
        assert not any(".csv" in plan for plan in plans)

    def test_columns_that_a_query_skips_are_stored_on_its_second_run(self, data, stored):
        options, step = Options(cache=cache_of(write(data, a=ROWS))), SelectColumns(columns=["n"])
        for names in ([], ["a.csv"], ["a.csv"]):
            assert query(data, options, step)[0]["n"].tolist() == [120, 230, 340, 111]
            assert stored == names

    def test_the_markers_of_another_file_apply_to_cached_text(self, data):
        def empty_cities():
            frame, _ = query(data, Options(cache=cache_of(data)), SelectColumns())
            return frame["city"].isna().sum()

        write(data, a=ROWS.replace("Rome", "NA"))
        assert empty_cities() == 0
        write(data, b=ROWS.replace("230", "NA"))
        assert empty_cities() == 1
        (data / "b.csv").unlink()
        assert empty_cities() == 0

    def test_a_query_reads_the_files_if_their_columns_cannot_be_stored(self, data, monkeypatch):
        def fill_disk(source, target):
            Path(target).write_bytes(b"half")
            raise OSError(errno.ENOSPC, "No space left on device")

        monkeypatch.setattr(shutil, "move", fill_disk)
        expected = query_outcome(write(data, a=ROWS, b=ROWS), Options())
        assert query_outcome(data, Options(cache=cache_of(data))) == expected is not None
        assert not any(path.read_bytes() == b"half" for path in entries(data))

    @pytest.mark.exhaustive_after(1)
    @pytest.mark.parametrize("seed", [1, 2])
    def test_files_that_change_are_queried_the_same(self, data, seed):
        assert check_queries(data, seed) > 5

    @pytest.mark.long
    @pytest.mark.parametrize("seed", range(3, 20))
    def test_more_files_are_queried_the_same(self, data, seed):
        check_queries(data, seed)
