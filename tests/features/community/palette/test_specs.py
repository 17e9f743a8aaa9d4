"""Only packages of the registry are asked for, and only those of the administrator's list."""

import pytest

from vgd_kernel.features.community.palette.requests import PackageError
from vgd_kernel.features.community.palette.specs import as_allowed, is_allowed, parse_spec
from vgd_kernel.settings import read_settings


@pytest.mark.parametrize(
    "text",
    [
        "", "--global", "../up", "/a/folder", "a/b", "x.tgz", "x@1.TGZ", "x@npm:other", "x@file:.",
        "x@..", "x@user/repo", "git+ssh://127.0.0.1/x", "a b", "x;ls", "@a/../b", "x\n--y", "ä",
        "x" * 215, None, 3,
    ],
)  # fmt: skip
def test_what_is_not_a_name_with_a_version_is_refused(text):
    with pytest.raises(PackageError, match="not a valid package name"):
        parse_spec(text)


@pytest.mark.parametrize(
    ("name", "version", "expected"),
    [
        ("node-red-node-ping", "1.0.0", True),
        ("node-red-contrib-ping", None, False),
        ("@plant/a", "2.0.0", True),
        ("@plants/a", "2.0.0", False),
        ("@x/pinned", "1.2.9", True),
        ("@x/pinned", "1.3.0", False),
        ("@x/pinned", None, True),
    ],
)
def test_a_list_has_names_and_versions(name, version, expected):
    patterns = ["node-red-node-*", "@plant/*", "@x/pinned@1.2.*"]
    assert is_allowed(name, version, patterns) is expected


def test_a_package_without_a_version_is_taken_in_the_one_of_the_list():
    assert str(as_allowed(parse_spec("a"), ["a@1.2.*"])) == "a@1.2.*"
    assert str(as_allowed(parse_spec("a"), ["a@1.2.*", "*"])) == "a@latest"


@pytest.mark.parametrize(("text", "patterns"), [("a, b-*", ("a", "b-*")), ("none", ())])
def test_the_list_can_stand_in_a_variable(tmp_path, text, patterns):
    assert read_settings(tmp_path, {"VGD_PALETTE_ALLOW": text}).palette.palette_allow == patterns
