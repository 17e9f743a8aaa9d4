"""Names as Windows and macOS read them."""

from pathlib import PurePath, PureWindowsPath
from types import SimpleNamespace

import pytest

from vgd_kernel.system import paths


@pytest.fixture
def on(monkeypatch):
    return lambda platform: monkeypatch.setattr(paths, "sys", SimpleNamespace(platform=platform))


@pytest.mark.parametrize("name", ["a.", "a ", "a::$DATA", "C:", "a\\b", "NUL", "com1.txt", "a?"])
def test_a_name_with_another_meaning_on_windows_is_not_plain_there(on, name):
    on("linux")
    assert paths.is_plain_name(name)
    on("win32")
    assert not paths.is_plain_name(name)
    assert all(map(paths.is_plain_name, ("console.txt", ".env", "my file", "null")))


def test_another_spelling_does_not_lead_into_a_forbidden_folder_on_macos(on):
    path, folder = PurePath("/users/rene\u0301/STATE/key"), PurePath("/Users/Ren\xe9/state")
    on("linux")
    assert not paths.may_be_inside(path, folder)
    on("darwin")
    assert paths.may_be_inside(path, folder)
    assert not paths.may_be_inside(PurePath("/Users/Ren\xe9/states"), folder)


def test_the_uri_of_a_network_share_has_no_host():
    assert paths.file_uri(PureWindowsPath(r"\\host\share\a b")) == "file:////host/share/a%20b"
    assert paths.file_uri(PureWindowsPath(r"C:\a#")) == "file:///C:/a%23"
    assert paths.file_uri(PurePath("/a?")) == "file:///a%3F"


def test_a_backslash_escapes_except_on_windows(on):
    on("linux")
    assert paths.split_command(r"run a\ b") == ["run", "a b"]
    on("win32")
    assert paths.split_command(r'run C:\a "\\host\b c"') == ["run", r"C:\a", r"\\host\b c"]
