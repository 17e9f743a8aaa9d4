"""``vgd palette``: nothing is installed or run without a person's word."""

import io
import json

import pytest
from npm_registry import NpmRegistry, pretended_runtime

from vgd_kernel.cli.main import main
from vgd_kernel.features.community.installed import own_palette

pytestmark = pytest.mark.integration


class Terminal(io.StringIO):
    def isatty(self):
        return True


@pytest.fixture(autouse=True)
def registry(tmp_path, monkeypatch):
    registry = NpmRegistry()
    mark = "node -e \"require('fs').writeFileSync('ran', '')\""
    registry.publish("node-red-node-random", node="random", scripts={"install": mark})
    for name, value in registry.variables(tmp_path / "npm").items():
        monkeypatch.setenv(name, value)
    monkeypatch.setenv("VGD_PALETTE_DIR", str(tmp_path / "palette"))
    monkeypatch.setenv("VGD_NODE_RED_DIR", str(pretended_runtime(tmp_path)))
    own_palette.cache_clear()
    yield registry
    own_palette.cache_clear()
    registry.close()


def test_without_a_terminal_it_shows_the_package_and_asks_for_yes(capsys, tmp_path):
    assert main(["palette", "add", "node-red-node-random"]) == 2
    printed = capsys.readouterr()
    assert printed.out.splitlines()[1].split()[:4] == [
        "node-red-node-random",
        "1.0.0",
        "MIT",
        "1234",
    ]
    assert "Add --yes" in printed.err
    assert not (tmp_path / "palette").exists()


def test_yes_installs_what_a_flow_lacks_and_scripts_need_a_word_of_their_own(
    capsys, tmp_path, monkeypatch
):
    flow = tmp_path / "a.flow.json"
    flow.write_text(json.dumps([{"id": "r", "type": "random"}]))
    mark = tmp_path / "palette/node_modules/node-red-node-random/ran"
    assert main(["palette", "add", "--yes", "--flow", str(flow)]) == 0
    assert "--scripts node-red-node-random@1.0.0" in capsys.readouterr().err
    assert not mark.exists()

    monkeypatch.setattr("sys.stdin", Terminal("y\nyes\n"))
    assert main(["palette", "add", "node-red-node-random"]) == 0
    assert mark.exists()

    capsys.readouterr()
    assert main(["palette", "list", "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["version"] == "1.0.0"
    monkeypatch.setattr("sys.stdin", Terminal("\n"))
    assert main(["palette", "remove", "node-red-node-random"]) == 2
    assert main(["palette", "remove", "-y", "node-red-node-random"]) == 0
    assert not mark.exists()


def test_in_a_user_directory_it_installs_where_node_red_looks(tmp_path, monkeypatch):
    (tmp_path / ".config.nodes.json").write_text("{}")
    monkeypatch.chdir(tmp_path)
    assert main(["palette", "add", "--yes", "node-red-node-random"]) == 0
    assert (tmp_path / "node_modules/node-red-node-random/package.json").exists()
