"""The log on a real disk: crashes, damage, and a disk that takes nothing."""

import os
import random
from contextlib import closing

import pytest

from vgd_kernel.system.durable_log import HEADER_BYTES, DurableLog, LogInUseError, Record, is_in_use


def record(number):
    return Record(number, number, b"item %05d" % number)


def numbers(log):
    return [each.first for each in log.read(log.released, 1 << 30)]


def segments(folder):
    return sorted(folder.glob("*.segment"))


@pytest.fixture
def folder(tmp_path):
    """A closed log with the items 1 to 9, three in each segment."""
    with closing(DurableLog(tmp_path / "log", b"mine", segment_bytes=100)) as log:
        for number in range(1, 10):
            log.append([record(number)])
    return tmp_path / "log"


@pytest.mark.exhaustive
def test_random_appends_releases_and_reopenings_keep_exactly_what_is_not_released(tmp_path):
    rng, folder, expected = random.Random(1), tmp_path / "log", []
    log = DurableLog(folder, segment_bytes=200)
    for _ in range(300):
        match rng.choice(["append", "append", "release", "reopen", "read"]):
            case "append":
                new = [record(log.last + 1 + index) for index in range(rng.randint(1, 4))]
                log.append(new)
                expected += new
            case "release":
                log.release(log.released + rng.randint(0, 9))
                expected = [each for each in expected if each.first > log.released]
            case "reopen":
                log.close()
                log = DurableLog(folder, segment_bytes=200)
            case "read":
                skip = rng.randint(0, len(expected))
                assert log.read(log.released + skip, 1 << 30, 3) == expected[skip : skip + 3]
        assert log.size_bytes == sum(HEADER_BYTES + len(each.data) for each in expected)
        assert len(segments(folder)) <= len(expected) // 5 + 2, "space is freed"
    log.close()


def test_a_write_that_a_crash_cut_anywhere_is_removed_and_the_log_goes_on(folder):
    tail, cursor = segments(folder)[-1], (folder / "cursor").read_bytes()
    size = tail.stat().st_size
    with closing(DurableLog(folder)) as log:
        log.append([record(10)])
    whole = tail.read_bytes()
    for end in range(size, len(whole), 3):
        for rest in (b"", bytes(100)):
            tail.write_bytes(whole[:end] + rest)
            (folder / "cursor").write_bytes(cursor)
            with closing(DurableLog(folder)) as log:
                assert (log.last, log.label) == (9, b"mine")
                log.append([record(10)])
                assert numbers(log) == list(range(1, 11))


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize("offset", [0, 6, HEADER_BYTES + 2])
@pytest.mark.parametrize("number", [1, 5, 8, 9])
def test_a_damaged_record_is_a_gap_and_the_others_are_read(folder, number, offset):
    path = segments(folder)[(number - 1) // 3]
    data = bytearray(path.read_bytes())
    data[(number - 1) % 3 * len(data) // 3 + offset] ^= 1
    path.write_bytes(data)
    with closing(DurableLog(folder)) as log:
        assert (numbers(log), log.last) == ([n for n in range(1, 10) if n != number], 9)


def test_a_damaged_cursor_repeats_items_and_loses_none(folder):
    with closing(DurableLog(folder)) as log:
        log.release(4)
    (folder / "cursor").write_bytes(bytes(20))
    with closing(DurableLog(folder)) as log:
        assert numbers(log) == [4, 5, 6, 7, 8, 9]


def test_many_records_cost_one_fsync_and_a_failed_one_adds_nothing(folder, monkeypatch):
    def refuse(descriptor):
        raise OSError(28, "No space left on device")

    with closing(DurableLog(folder)) as log:
        monkeypatch.setattr(os, "fsync", refuse)
        with pytest.raises(OSError, match="No space"):
            log.append([record(10), record(11)])
        assert (log.last, numbers(log)[-1]) == (9, 9)
        monkeypatch.setattr(os, "fsync", (synced := []).append)
        log.append([record(number) for number in range(10, 100)])
        assert (len(synced), numbers(log)) == (1, list(range(1, 100)))


def test_items_that_were_never_appended_leave_no_gap_after_a_power_failure(folder, monkeypatch):
    cursor = folder / "cursor"
    on_disk = [cursor.read_bytes()]

    def fsync(descriptor):
        if os.path.samestat(os.fstat(descriptor), cursor.stat()):
            on_disk.append(cursor.read_bytes())

    monkeypatch.setattr(os, "fsync", fsync)
    with closing(DurableLog(folder)) as log:
        log.append([record(10)])
        log.release(10)
        log.release(20)
        log.append([record(21)])
    cursor.write_bytes(on_disk[-1])
    with closing(DurableLog(folder)) as log:
        assert (log.released, numbers(log)) == (20, [21])


def test_a_log_has_one_user_and_is_private(folder):
    assert not is_in_use(folder)
    log = DurableLog(folder)
    assert is_in_use(folder)
    with pytest.raises(LogInUseError):
        DurableLog(folder)
    assert [path.stat().st_mode & 0o077 for path in (folder, *segments(folder))] == [0] * 4
    log.close(delete=True)
    assert not folder.exists()
