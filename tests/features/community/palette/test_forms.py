"""An original form gets the files of the editor and of packages, and no others."""

import base64
import json

import pytest

from vgd_kernel.features.community.palette.forms import EDITOR
from vgd_kernel.features.community.palette.manager import PaletteManager
from vgd_kernel.features.community.palette.requests import PackageError
from vgd_kernel.features.community.settings import PaletteSettings


@pytest.fixture
def ask(tmp_path):
    package = tmp_path / "node_modules" / "@plant" / "shout"
    (package / "resources").mkdir(parents=True)
    (package / "package.json").write_text(json.dumps({"node-red": {"nodes": {"a": "a.js"}}}))
    (package / "resources" / "look.css").write_text("a { background: url('dot.svg?v=1') }")
    (package / "resources" / "dot.svg").write_text("<svg/>")
    (tmp_path / "private").write_text("secret")
    (package / "resources" / "link").symlink_to(tmp_path / "private")
    return PaletteManager(tmp_path, pytest.fail, PaletteSettings()).answer


def test_the_editor_is_named_while_it_is_not_installed(ask):
    assert ask("form", {"packages": ["@plant/shout"]}) == {"lacks": str(EDITOR)}
    with pytest.raises(PackageError, match="is not installed in"):
        ask("form", {"packages": ["other"]})


def test_a_style_sheet_comes_with_its_pictures(ask):
    file = ask("form-file", {"path": "resources/@plant/shout/look.css"})
    assert (file["status"], file["type"]) == (200, "text/css")
    assert b"url(data:image/svg+xml;base64," in base64.b64decode(file["body"])


@pytest.mark.parametrize(
    "path",
    [
        "resources/@plant/shout/../package.json",
        "resources/@plant/shout/link",
        "red/../../../../../../private",
        "red/\0",
    ],
)
def test_no_file_outside_is_read(ask, path):
    assert ask("form-file", {"path": path})["status"] == 404
