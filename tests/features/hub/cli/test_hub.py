"""``vgd hub`` before a hub runs; `tests/integration/test_hub.py` lives with one."""

import socket

import pytest
from traitlets.config import PyFileConfigLoader

from vgd_kernel.cli.main import main
from vgd_kernel.features.hub import creating
from vgd_kernel.settings import read_settings


@pytest.fixture
def hub(tmp_path, monkeypatch):
    """A hub whose port is taken."""
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = f"http://127.0.0.1:{taken.getsockname()[1]}"
        assert main(["hub", "init", str(tmp_path), "--accounts", "one", "--address", address]) == 0
        monkeypatch.chdir(tmp_path)
        yield tmp_path


def configuration(hub):
    return PyFileConfigLoader("jupyterhub_config.py", str(hub)).load_config()


def test_a_new_hub_is_private_confines_code_and_names_neither_its_path_nor_people(hub):
    settings = read_settings(hub, {})
    assert (settings.sandbox.confine, settings.hub.when_role_is_lost) == ("spaces", "stop")
    assert (hub / "guide/09_run_a_hub.ipynb").is_file()
    for file in (*hub.glob("keys/*"), hub / "vgd.toml", hub / "jupyterhub_config.py"):
        assert file.stat().st_mode & 0o077 == 0
        assert str(hub) not in file.read_text()
    assert not any("users" in role for role in configuration(hub).JupyterHub.load_roles)


def test_a_log_in_of_the_administrators_choice_takes_the_place_of_the_shared_password(hub):
    file = hub / "jupyterhub_config.py"
    own = 'c.JupyterHub.authenticator_class = "pam"\n'
    own += 'configure_folder(c, here, groups={"admin": ["it"]})'
    file.write_text(file.read_text().replace("configure_folder(c, here)", own))
    c = configuration(hub)
    assert (c.JupyterHub.authenticator_class, c.SharedPasswordAuthenticator) == ("pam", {})
    with_it = [role["name"] for role in c.JupyterHub.load_roles if "it" in role.get("groups", ())]
    assert with_it == ["vgd-admin", "vgd-admin-page"]


@pytest.mark.parametrize(
    ("command", "advice"),
    [
        ("init --accounts one", "is there already"),
        ("init new --address hub.example.org", "an address with a port"),
        ("--folder guide start", "vgd hub init"),
        ("user list", "Run: vgd hub start"),
        ("start", "change hub_address in vgd.toml"),
        ("exec ada", "saw no command"),
        ("exec ../ada true", "no space can have the name"),
    ],
)
def test_what_cannot_be_done_says_what_to_do(hub, capsys, monkeypatch, command, advice):
    monkeypatch.setattr("shutil.which", lambda name, path: name)  # the proxy is installed
    assert main(["hub", *command.split()]) == 2
    assert advice in capsys.readouterr().err


def test_only_root_gives_people_accounts(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(creating, "is_root", lambda: False)
    assert main(["hub", "init", str(tmp_path), "--accounts", "system"]) == 2
    assert "--accounts one" in capsys.readouterr().err


def test_a_broken_configuration_is_refused_before_anything_is_changed(hub, capsys):
    token = (hub / "keys/admin-token").read_text()
    (hub / "jupyterhub_config.py").write_text("c.JupyterHub.port = = 1")
    assert main(["hub", "rotate"]) == 2
    assert "nothing was stopped" in capsys.readouterr().err
    assert (hub / "keys/admin-token").read_text() == token
    assert main(["hub", "status"]) == 1
