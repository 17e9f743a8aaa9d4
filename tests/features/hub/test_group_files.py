"""The files of a group stay within its folder."""

import pytest

from vgd_kernel.features.hub import group_files
from vgd_kernel.features.hub.group_files import GroupFiles
from vgd_kernel.model.errors import FlowError


@pytest.fixture
def files(tmp_path):
    root = tmp_path / "plant"
    (root / "data").mkdir(parents=True)
    for file in (tmp_path / "outside.txt", root / "vgd.toml", root / ".env", root / "a.csv"):
        file.write_text("x")
    (root / "link.txt").symlink_to(tmp_path / "outside.txt")
    (root / "settings.txt").symlink_to(root / "vgd.toml")
    return GroupFiles(root)


def test_a_listing_has_folders_first_and_nothing_that_is_out_of_reach(files):
    assert [file["path"] for file in files.listing("")["files"]] == ["data", "a.csv"]


@pytest.mark.parametrize(
    "path",
    ["../outside.txt", "link.txt", "settings.txt", "VGD.toml", ".env", "a\0b", "x" * 300, ""],
)
def test_what_is_out_of_reach_is_neither_read_nor_written(files, path):
    with pytest.raises(FlowError, match="Invalid path"):
        files.read(path)
    with pytest.raises(FlowError, match="Invalid path"):
        files.write(path, b"y")


@pytest.mark.parametrize("path", ["data", "a.csv/b.csv"])
def test_a_file_does_not_take_the_place_of_a_folder_nor_lie_in_a_file(files, path):
    with pytest.raises(FlowError, match="Cannot write"):
        files.write(path, b"y")


def test_a_file_that_is_too_large_is_refused(files, monkeypatch):
    monkeypatch.setattr(group_files, "MAX_BYTES", 1)
    with pytest.raises(FlowError, match="are limited to"):
        files.write("a.csv", b"yy")
    assert files.read("a.csv") == b"x"
