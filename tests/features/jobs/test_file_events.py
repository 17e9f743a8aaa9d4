"""What the system tells of files that jobs wait for."""

import asyncio

import pytest
from waiting import until
from watchfiles import Change

from vgd_kernel.features.jobs import file_trigger
from vgd_kernel.features.jobs.file_trigger import FileEvents, concerns, place_of


@pytest.mark.parametrize(
    ("pattern", "folder", "deep"),
    [
        ("*.csv", ".", False),
        ("data/in/*.csv", "data/in", False),
        ("data/**/*.csv", "data", True),
        ("data/*/new.csv", "data", True),
        ("data/missing/x.csv", "data", False),  # until the folder is there
    ],
)
def test_what_is_listened_to_is_the_folder_that_holds_the_files(tmp_path, pattern, folder, deep):
    (tmp_path / "data/in").mkdir(parents=True)
    place = place_of(tmp_path, pattern)
    assert (place.folder, place.deep) == ((tmp_path / folder).resolve(), deep)


def test_a_folder_that_took_the_place_of_another_is_listened_to_anew(tmp_path):
    (tmp_path / "data").mkdir()
    before = place_of(tmp_path, "data/*.csv")
    (tmp_path / "data").rename(tmp_path / "old")
    (tmp_path / "data").mkdir()
    assert place_of(tmp_path, "data/*.csv") != before


@pytest.mark.parametrize(
    ("change", "path", "matters"),
    [
        (Change.modified, "a/x.csv", True),
        (Change.modified, "a/x.log", False),
        (Change.added, "a", True),  # a folder may come with files in it
        (Change.deleted, "a", True),
        (Change.added, "runs/report-1/x.csv", False),
        (Change.added, "../x.csv", False),
    ],
)
def test_a_change_matters_when_it_may_be_one_of_the_files(tmp_path, change, path, matters):
    root = tmp_path / "runs" / "served"  # what lies above says nothing
    root.mkdir(parents=True)
    assert concerns(place_of(root, "**/*.csv"), change, (root / path).resolve()) == matters


@pytest.mark.asyncio
async def test_the_system_tells_who_waits_for_files_and_nobody_else(tmp_path):
    root, new = tmp_path / "root", tmp_path / "new"
    (root / "data/deeper").mkdir(parents=True)
    new.mkdir()
    (new / "x.csv").touch()
    heard = asyncio.Event()
    events = FileEvents(heard.set)
    events.follow({
        "deep": place_of(root, "data/**/*.csv"),
        "flat": place_of(root, "*.txt"),
    })  # fmt: skip

    async def quiet():
        while not (events.is_quiet("deep") and events.is_quiet("flat")):
            await heard.wait()
            heard.clear()
            events.start_scan("deep")
            events.start_scan("flat")

    async with asyncio.timeout(60):
        await quiet()
        new.rename(root / "data/deeper/new")  # one change: several may be told one by one
        await heard.wait()
        assert (events.is_quiet("deep"), events.is_quiet("flat")) == (False, True)
        await quiet()
        (root / "x.txt").touch()
        await heard.wait()
        assert (events.is_quiet("deep"), events.is_quiet("flat")) == (True, False)
    await events.close()
    assert not events.is_quiet("deep")


@pytest.mark.asyncio
async def test_where_others_may_change_files_nothing_is_ever_quiet(tmp_path, monkeypatch, caplog):
    monkeypatch.setattr(file_trigger, "LOCAL", frozenset())
    caplog.set_level("INFO")
    events = FileEvents(lambda: None)
    events.follow({"job": place_of(tmp_path, "*.csv")})
    await until(lambda: "other machines may change these files, so they are polled" in caplog.text)
    assert not events.is_quiet("job")
    await events.close()


@pytest.mark.asyncio
async def test_with_more_folders_than_the_system_watches_nothing_is_ever_quiet(
    tmp_path, monkeypatch, caplog
):
    def watch(*_, ignore_permission_denied, **__):
        if not ignore_permission_denied:  # the library ignores this error as well then
            raise OSError("OS file watch limit reached.")
        yield set()

    monkeypatch.setattr(file_trigger, "watch", watch)
    caplog.set_level("INFO")
    events = FileEvents(lambda: None)
    events.follow({"job": place_of(tmp_path, "**/*.csv")})
    await until(lambda: "watch limit reached" in caplog.text)
    events.start_scan("job")
    assert not events.is_quiet("job")
    await events.close()
