"""What was confirmed as saved is there after a power cut, name included."""

import os
from pathlib import Path

import pytest

from vgd_kernel.features.audit.log import AuditLog
from vgd_kernel.features.nodered.runtime.files import RuntimeFiles
from vgd_kernel.system.files import write_private


@pytest.fixture
def disk(monkeypatch):
    """What the disk holds of a folder's names: those that were there at its last sync."""
    held: dict[Path, dict[str, bytes]] = {}
    sync = os.fsync

    def synced(descriptor: int) -> None:
        path = Path(f"/proc/self/fd/{descriptor}").readlink()
        if path.is_dir():
            held[path] = {file.name: file.read_bytes() for file in path.iterdir()}
        sync(descriptor)

    monkeypatch.setattr(os, "fsync", synced)
    return held


def test_a_new_name_is_on_the_disk_when_the_call_returns(disk, tmp_path):
    write_private(tmp_path / "key", b"old")
    write_private(tmp_path / "key", b"new")
    assert disk[tmp_path]["key"] == b"new"
    files = RuntimeFiles(tmp_path)
    files.write(files.flows, [{"id": "a", "type": "tab"}])
    assert b'"tab"' in disk[tmp_path]["flows.json"]


@pytest.mark.asyncio
async def test_the_first_entry_of_an_audit_log_is_on_the_disk(disk, tmp_path):
    log = AuditLog(tmp_path)
    log.note("PUT /flows", 200, who="ada")
    await log.entries()
    assert b"ada" in disk[tmp_path]["audit.jsonl"]
