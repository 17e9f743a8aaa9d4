"""The audit log: in order, only appended to, and what was changed shows."""

import json

import pytest

from vgd_kernel.features.audit.chain import first_break, link
from vgd_kernel.features.audit.log import AuditLog
from vgd_kernel.model.errors import PlatformError


def chain(*names):
    entries = []
    for name in names:
        entries.append(link({"who": name}, entries[-1] if entries else None))
    return entries


def test_a_chain_that_nobody_touched_is_whole_from_wherever_it_is_read():
    entries = chain("ada", "ben", "eve")
    assert first_break(entries) is None
    assert first_break(entries[1:]) is None


def test_a_changed_entry_is_found():
    entries = chain("ada", "ben", "eve")
    entries[1] = {**entries[1], "who": "mallory"}
    assert first_break(entries) == 2


def test_a_changed_entry_with_a_new_hash_is_found_by_the_next_one():
    entries = chain("ada", "ben", "eve")
    entries[1] = link({"who": "mallory"}, entries[0])
    assert first_break(entries) == 3


def test_a_missing_entry_is_found():
    first, _, third = chain("ada", "ben", "eve")
    assert first_break([first, third]) == 3


async def noted(log, *names):
    for name in names:
        log.note("POST /x", 200, who=name)
    return await log.entries()


@pytest.mark.asyncio
async def test_two_servers_of_one_folder_write_one_chain(tmp_path):
    first, second = AuditLog(tmp_path), AuditLog(tmp_path)
    await noted(first, "ada")
    await noted(second, "ben")
    entries = await noted(first, "eve")
    assert [entry["who"] for entry in entries] == ["ada", "ben", "eve"]
    assert first_break(entries) is None
    assert [entry["who"] for entry in await first.entries(after=1, limit=1)] == ["ben"]


@pytest.mark.asyncio
async def test_nobody_else_can_read_the_file(tmp_path):
    await noted(AuditLog(tmp_path), "ada")
    assert (tmp_path / "audit.jsonl").stat().st_mode & 0o077 == 0


@pytest.mark.asyncio
async def test_a_file_that_somebody_broke_is_named_and_not_written_over(tmp_path, caplog):
    log = AuditLog(tmp_path)
    await noted(log, "ada")
    with (tmp_path / "audit.jsonl").open("a") as file:
        file.write("{\n")
    log.note("POST /x", 200, who="ben")
    with pytest.raises(PlatformError, match=r"audit\.jsonl"):
        await log.entries()
    assert "ben" in caplog.text
    assert json.loads((tmp_path / "audit.jsonl").read_text().splitlines()[0])["who"] == "ada"


@pytest.mark.asyncio
async def test_a_process_that_died_while_it_wrote_does_not_end_the_log(tmp_path):
    await noted(AuditLog(tmp_path), "ada")
    with (tmp_path / "audit.jsonl").open("a") as file:
        file.write('{"seq": 2, "who": "b')
    entries = await noted(AuditLog(tmp_path), "eve")
    assert [entry["who"] for entry in entries] == ["ada", "eve"]
    assert first_break(entries) is None


@pytest.mark.asyncio
async def test_an_endless_address_does_not_end_the_log(tmp_path):
    """Who asks for a path of 60 kB leaves an entry of that size, and what comes then is noted."""
    entries = await noted(AuditLog(tmp_path), "ada", "x" * 60_000, "eve")
    assert [len(entry["who"]) for entry in entries] == [3, 60_000, 3]
    assert first_break(entries) is None
