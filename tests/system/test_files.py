"""Atomic writes keep links and modes; locks exclude each other."""

import os
import stat
import threading

import pytest

from vgd_kernel import Flow
from vgd_kernel.system.files import atomic_writer, lock_file, locked, write_atomic, write_private


@pytest.mark.parametrize("mode", [0o600, 0o664, 0o755])
def test_saving_through_links_keeps_them_and_the_mode(tmp_path, mode):
    (tmp_path / "shared").mkdir()
    real = Flow("a").save(tmp_path / "shared/real.flow.json")
    real.chmod(mode)
    (tmp_path / "first").symlink_to("shared/real.flow.json")
    link = tmp_path / "link.flow.json"
    link.symlink_to("first")
    flow = Flow.load(link)
    flow.add("debug", name="two")
    flow.save()
    assert link.readlink().name == "first"
    assert (tmp_path / "first").is_symlink()
    assert Flow.load(real).to_json() == flow.to_json()
    assert stat.S_IMODE(real.stat().st_mode) == mode
    assert list(real.parent.iterdir()) == [real]


def test_a_new_file_gets_the_usual_mode_also_behind_a_dangling_link(tmp_path):
    (tmp_path / "link").symlink_to("new")
    (tmp_path / "plain").touch()
    write_atomic(tmp_path / "link", b"x")
    assert (tmp_path / "new").read_bytes() == b"x"
    assert (tmp_path / "new").stat().st_mode == (tmp_path / "plain").stat().st_mode


def test_content_and_name_are_synced_and_a_failure_leaves_the_old_file(tmp_path, monkeypatch):
    file, synced = tmp_path / "a", []
    monkeypatch.setattr(os, "fsync", lambda descriptor: synced.append(os.fstat(descriptor).st_ino))
    write_atomic(file, b"old")
    assert synced == [file.stat().st_ino, tmp_path.stat().st_ino]

    def fail(descriptor):
        raise OSError("no space left")

    monkeypatch.setattr(os, "fsync", fail)
    with pytest.raises(OSError, match="no space"):
        write_atomic(file, b"new")
    assert [(each.name, each.read_bytes()) for each in tmp_path.iterdir()] == [("a", b"old")]


def test_a_pipe_is_written_to_and_not_replaced(tmp_path):
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    with os.fdopen(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK), "rb") as reader:
        write_atomic(pipe, b"x")
        assert (reader.read(), pipe.is_fifo()) == (b"x", True)


def test_a_private_file_is_replaced_whole_and_stays_private(tmp_path):
    path = tmp_path / "key"
    path.write_bytes(b"old")
    path.chmod(0o644)
    write_private(path, b"new")
    assert path.read_bytes() == b"new"
    assert path.stat().st_mode & 0o777 == 0o600
    assert [file.name for file in tmp_path.iterdir()] == ["key"]


def test_writers_take_turns(tmp_path):
    lock, order = tmp_path / "made" / "lock", []

    def write():
        with locked(lock):
            order.append("second")

    with locked(lock):
        writer = threading.Thread(target=write)
        writer.start()
        order.append("first")
    writer.join()
    assert order == ["first", "second"]


def test_a_private_file_replaces_a_planted_link_and_spares_its_target(tmp_path):
    victim, path = tmp_path / "victim", tmp_path / "token"
    victim.write_bytes(b"untouched")
    path.symlink_to(victim)
    write_private(path, b"secret")
    assert (victim.read_bytes(), path.read_bytes()) == (b"untouched", b"secret")


def test_a_draft_has_its_mode_before_any_content_and_replaces_a_leftover(tmp_path):
    (tmp_path / "draft").write_bytes(b"left by a crash")
    with atomic_writer(tmp_path / "key", mode=0o600, draft_name="draft") as file:
        assert (tmp_path / "draft").stat().st_mode & 0o777 == 0o600
        file.write(b"new")
    assert [(each.name, each.read_bytes()) for each in tmp_path.iterdir()] == [("key", b"new")]


def test_syncing_can_be_turned_off(tmp_path, monkeypatch):
    synced = []
    monkeypatch.setattr(os, "fsync", synced.append)
    write_atomic(tmp_path / "hint", b"x", sync=False)
    assert ((tmp_path / "hint").read_bytes(), synced) == (b"x", [])


def test_a_lock_is_refused_until_its_holder_closes_the_file(tmp_path):
    with (tmp_path / "lock").open("ab") as second:
        with (tmp_path / "lock").open("ab") as first:
            assert lock_file(first)
            assert not lock_file(second)
        assert lock_file(second)
