"""Saving replaces a file's content and nothing else."""

import os
import stat

import pytest

from vgd_kernel import Flow
from vgd_kernel.notebook.whole_files import write_whole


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
    write_whole(tmp_path / "link", b"x")
    assert (tmp_path / "new").read_bytes() == b"x"
    assert (tmp_path / "new").stat().st_mode == (tmp_path / "plain").stat().st_mode


def test_content_and_name_are_synced_and_a_failure_leaves_the_old_file(tmp_path, monkeypatch):
    file, synced = tmp_path / "a", []
    monkeypatch.setattr(os, "fsync", lambda descriptor: synced.append(os.fstat(descriptor).st_ino))
    write_whole(file, b"old")
    assert synced == [file.stat().st_ino, tmp_path.stat().st_ino]

    def fail(descriptor):
        raise OSError("no space left")

    monkeypatch.setattr(os, "fsync", fail)
    with pytest.raises(OSError, match="no space"):
        write_whole(file, b"new")
    assert [(each.name, each.read_bytes()) for each in tmp_path.iterdir()] == [("a", b"old")]


def test_a_pipe_is_written_to_and_not_replaced(tmp_path):
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    with os.fdopen(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK), "rb") as reader:
        write_whole(pipe, b"x")
        assert (reader.read(), pipe.is_fifo()) == (b"x", True)
